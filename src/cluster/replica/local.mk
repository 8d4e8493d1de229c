libgovfs_a_SOURCES += src/cluster/replica/begin.c
libgovfs_a_SOURCES += src/cluster/replica/replica.c src/cluster/replica/replica.h \
	src/cluster/replica/replica_internal.h
libgovfs_a_SOURCES += src/cluster/replica/jump.c
libgovfs_a_SOURCES += src/cluster/replica/next.c
