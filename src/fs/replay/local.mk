libfs_a_SOURCES += \
	src/fs/replay/begin.c \
	src/fs/replay/blind.c \
	src/fs/replay/enact.c \
	src/fs/replay/merge.c \
	src/fs/replay/notify.c \
	src/fs/replay/protocol.h \
	src/fs/replay/prune.c \
	src/fs/replay/readers.c \
	src/fs/replay/reconcile.c \
	src/fs/replay/rename_event.c src/fs/replay/rename_event.h \
	src/fs/replay/replay.c src/fs/replay/replay_carry.c src/fs/replay/replay.h \
	src/fs/replay/replay_child.c \
	src/fs/replay/replay_helper.c \
	src/fs/replay/replay_internal.h \
	src/fs/replay/series.c
