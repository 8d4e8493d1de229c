libgateway_a_SOURCES += \
	src/gateway/zk/acl.c src/gateway/zk/acl.h \
	src/gateway/zk/ahead.c \
	src/gateway/zk/client.c \
	src/gateway/zk/decide.c \
	src/gateway/zk/kerberos.c src/gateway/zk/kerberos.h \
	src/gateway/zk/listing.c \
	src/gateway/zk/names.c src/gateway/zk/names.h \
	src/gateway/zk/read.c \
	src/gateway/zk/sasl.c src/gateway/zk/sasl.h \
	src/gateway/zk/server.c \
	src/gateway/zk/session.c \
	src/gateway/zk/sweep.c \
	src/gateway/zk/watch.c \
	src/gateway/zk/words.c \
	src/gateway/zk/write.c \
	src/gateway/zk/zk.h src/gateway/zk/zk_internal.h \
	src/gateway/zk/znode.c
