libcluster_a_SOURCES += src/cluster/fsck/archive.c src/cluster/fsck/fsck.c src/cluster/fsck/fsck.h
