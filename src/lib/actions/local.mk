libcommon_a_SOURCES += \
	src/lib/actions/actions.h \
	src/lib/actions/blame.c \
	src/lib/actions/compare.c \
	src/lib/actions/confirm.c \
	src/lib/actions/difference.c src/lib/actions/difference.h \
	src/lib/actions/facts_access.c src/lib/actions/facts_access.h \
	src/lib/actions/freeze.c \
	src/lib/actions/loaded.c src/lib/actions/loaded.h \
	src/lib/actions/log.c \
	src/lib/actions/pager.c \
	src/lib/actions/patch.c \
	src/lib/actions/phrase.c \
	src/lib/actions/restore.c src/lib/actions/restore.h \
	src/lib/actions/restore_choice.c \
	src/lib/actions/restore_link.c \
	src/lib/actions/restore_report.c \
	src/lib/actions/restore_rollout.c \
	src/lib/actions/show.c \
	src/lib/actions/snapshot.c src/lib/actions/snapshot.h \
	src/lib/actions/submit.c src/lib/actions/submit.h \
	src/lib/actions/sync.c
