libgovfs_a_SOURCES += \
	src/tree/attrs.c \
	src/tree/check.c \
	src/tree/check_locks.c \
	src/tree/content.c \
	src/tree/freezes.c src/tree/freezes.h \
	src/tree/keys.c src/tree/keys.h \
	src/tree/lives.c \
	src/tree/locks.c \
	src/tree/members.c \
	src/tree/meta.c \
	src/tree/names.c \
	src/tree/nodes.c \
	src/tree/proposals.c src/tree/proposals.h \
	src/tree/rules.c src/tree/rules.h \
	src/tree/schema.c src/tree/schema.h \
	src/tree/sessions.c \
	src/tree/tree.h \
	src/tree/trials.c src/tree/trials.h
