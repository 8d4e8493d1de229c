libstate_a_SOURCES += \
	src/state/machine/credential_commands.c \
	src/state/machine/credential_commands.h \
	src/state/machine/acl.c src/state/machine/acl.h \
	src/state/machine/archive_commands.c src/state/machine/archive_commands.h \
	src/state/machine/attr.c \
	src/state/machine/cycle.c \
	src/state/machine/deal.c \
	src/state/machine/dir.c \
	src/state/machine/fence.c \
	src/state/machine/file.c \
	src/state/machine/host.c \
	src/state/machine/keys.c src/state/machine/keys.h \
	src/state/machine/life.c src/state/machine/life.h \
	src/state/machine/lock.c src/state/machine/lock.h \
	src/state/machine/lockset.c \
	src/state/machine/machine.c src/state/machine/machine.h \
	src/state/machine/member.c \
	src/state/machine/precheck.c src/state/machine/precheck.h \
	src/state/machine/file.h \
	src/state/machine/proposal.c \
	src/state/machine/quota.c src/state/machine/quota.h \
	src/state/machine/reloader.c src/state/machine/reloader.h \
	src/state/machine/rename.c \
	src/state/machine/rules.c src/state/machine/rules.h \
	src/state/machine/session.c \
	src/state/machine/steer.c \
	src/state/machine/step.c src/state/machine/step.h \
	src/state/machine/trial.c src/state/machine/trial.h \
	src/state/machine/unchecked.c \
	src/state/machine/validated_links.c \
	src/state/machine/validated_links.h \
	src/state/machine/view.c \
	src/state/machine/view.h \
	src/state/machine/withdraw.c
libstate_a_SOURCES += src/state/machine/key_raise.c src/state/machine/key_tombs.c
libstate_a_SOURCES += \
	src/state/machine/dealing.h src/state/machine/flat_deal.c src/state/machine/flat_keys.c \
	src/state/machine/journal.c src/state/machine/journal.h
libstate_a_SOURCES += src/state/machine/rollout.c src/state/machine/rollout.h \
	src/state/machine/shadow_begin.c src/state/machine/shadow_move.c \
	src/state/machine/rollout_begin.c src/state/machine/rollout_move.c
