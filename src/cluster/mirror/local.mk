libcluster_a_SOURCES += src/cluster/mirror/mirror.c src/cluster/mirror/mirror.h
