libgovfs_a_SOURCES += \
	src/govdir/alarms.c \
	src/govdir/allows.c \
	src/govdir/govdir.c src/govdir/govdir.h \
	src/govdir/govdir_internal.h \
	src/govdir/locks.c \
	src/govdir/notify.c \
	src/govdir/of.c \
	src/govdir/old.c \
	src/govdir/proposals.c \
	src/govdir/rev.c \
	src/govdir/text.c
