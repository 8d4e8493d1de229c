libcluster_a_SOURCES += src/cluster/lease/breaks.c src/cluster/lease/breaks.h
libcluster_a_SOURCES += src/cluster/lease/ending.c src/cluster/lease/ending.h
libcluster_a_SOURCES += src/cluster/lease/lease.c src/cluster/lease/lease.h
libcluster_a_SOURCES += src/cluster/lease/notify.c src/cluster/lease/notify.h
libcluster_a_SOURCES += src/cluster/lease/renew.c src/cluster/lease/renew.h
libcluster_a_SOURCES += src/cluster/lease/reply.h
libcluster_a_SOURCES += src/cluster/lease/ttl.c src/cluster/lease/ttl.h
libcluster_a_SOURCES += src/cluster/lease/watch.c src/cluster/lease/watch.h
