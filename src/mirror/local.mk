libgovfs_a_SOURCES += src/mirror/mirror.c src/mirror/mirror.h
