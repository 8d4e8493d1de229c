libgovfs_a_SOURCES += \
	src/ctl/answer.c \
	src/ctl/backup.c \
	src/ctl/ctl.c \
	src/ctl/ctl.h \
	src/ctl/ctl_internal.h \
	src/ctl/digest.c \
	src/ctl/feed.c \
	src/ctl/steer.c \
	src/ctl/history.c src/ctl/history.h \
	src/ctl/history_change.c \
	src/ctl/history_compare.c \
	src/ctl/history_passing.c \
	src/ctl/history_tell.c \
	src/ctl/hosts.c \
	src/ctl/member.c \
	src/ctl/places.c \
	src/ctl/query.c \
	src/ctl/sight.c \
	src/ctl/sight.h \
	src/ctl/tell.c \
	src/ctl/tell.h \
	src/ctl/watching.c \
	src/ctl/why.c
