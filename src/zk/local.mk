libdoors_a_SOURCES += \
	src/zk/acl.c src/zk/acl.h \
	src/zk/ahead.c \
	src/zk/client.c \
	src/zk/decide.c \
	src/zk/jute.h \
	src/zk/names.c src/zk/names.h \
	src/zk/read.c \
	src/zk/server.c \
	src/zk/session.c \
	src/zk/sweep.c \
	src/zk/tls.c \
	src/zk/watch.c \
	src/zk/words.c \
	src/zk/write.c \
	src/zk/zk.h src/zk/zk_internal.h \
	src/zk/znode.c
