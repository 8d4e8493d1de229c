libgovfs_a_SOURCES += src/checks/checks.c src/checks/checks.h
