libstate_a_SOURCES += \
	src/state/tree/access_tag.c src/state/tree/access_tag.h \
	src/state/tree/credentials.c \
	src/state/tree/credentials.h \
	src/state/tree/approvers.c src/state/tree/approvers.h \
	src/state/tree/archiving.c src/state/tree/archiving.h \
	src/state/tree/attrs.c \
	src/state/tree/readers.c src/state/tree/readers.h \
	src/state/tree/check.c \
	src/state/tree/check_locks.c \
	src/state/tree/content.c \
	src/state/tree/fetches.c src/state/tree/fetches.h \
	src/state/tree/freezes.c src/state/tree/freezes.h \
	src/state/tree/key_journal.c src/state/tree/key_journal.h \
	src/state/tree/keys.c src/state/tree/keys.h \
	src/state/tree/lives.c \
	src/state/tree/locks.c \
	src/state/tree/fleet.c src/state/tree/fleet.h \
	src/state/tree/members.c \
	src/state/tree/meta.c \
	src/state/tree/name_map.c src/state/tree/name_map.h \
	src/state/tree/names.c \
	src/state/tree/nodes.c \
	src/state/tree/notices.c src/state/tree/notices.h \
	src/state/tree/shadow.c src/state/tree/shadow.h \
	src/state/tree/partitions.c src/state/tree/partitions.h \
	src/state/tree/pending.c src/state/tree/pending.h \
	src/state/tree/permission.c src/state/tree/permission.h \
	src/state/tree/proposals.c src/state/tree/proposals.h \
	src/state/tree/quotas.c src/state/tree/quotas.h \
	src/state/tree/reloaders.c src/state/tree/reloaders.h \
	src/state/tree/rules.c src/state/tree/rules.h \
	src/state/tree/schema.c src/state/tree/schema.h \
	src/state/tree/sessions.c \
	src/state/tree/tree.h \
	src/state/tree/trials.c src/state/tree/trials.h
libstate_a_SOURCES += src/state/tree/rollout_rings.c src/state/tree/rollouts.c \
	src/state/tree/rollouts.h
libstate_a_SOURCES += src/state/tree/life_text.c src/state/tree/life_text.h
libstate_a_SOURCES += src/state/tree/inodes.h
