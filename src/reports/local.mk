libgovfs_a_SOURCES += src/reports/reports.c src/reports/reports.h
