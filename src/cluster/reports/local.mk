libcluster_a_SOURCES += src/cluster/reports/reports.c src/cluster/reports/reports.h
libcluster_a_SOURCES += src/cluster/reports/deltas.c src/cluster/reports/deltas.h
