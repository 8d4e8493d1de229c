libcluster_a_SOURCES += src/cluster/reports/reports.c src/cluster/reports/reports.h
