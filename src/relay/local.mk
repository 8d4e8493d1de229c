libgovfs_a_SOURCES += \
	src/relay/asking.c \
	src/relay/backlog.c src/relay/backlog.h src/relay/elsewhere.c \
	src/relay/gossip.c \
	src/relay/relay.c src/relay/relay.h src/relay/relay_internal.h \
	src/relay/upstream.c src/relay/upstream.h \
	src/relay/wire.c src/relay/wire.h
