libgovfs_a_SOURCES += \
	src/replay/begin.c \
	src/replay/blind.c \
	src/replay/enact.c \
	src/replay/merge.c \
	src/replay/notify.c \
	src/replay/protocol.h \
	src/replay/prune.c \
	src/replay/readers.c \
	src/replay/reconcile.c \
	src/replay/replay.c src/replay/replay_carry.c src/replay/replay.h \
	src/replay/replay_child.c \
	src/replay/replay_helper.c \
	src/replay/replay_internal.h
