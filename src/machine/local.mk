libgovfs_a_SOURCES += \
	src/machine/attr.c \
	src/machine/cycle.c \
	src/machine/deal.c \
	src/machine/dir.c \
	src/machine/fence.c \
	src/machine/file.c \
	src/machine/host.c \
	src/machine/keys.c src/machine/keys.h \
	src/machine/life.c src/machine/life.h \
	src/machine/lock.c src/machine/lock.h \
	src/machine/lockset.c \
	src/machine/machine.c src/machine/machine.h \
	src/machine/member.c \
	src/machine/proposal.c \
	src/machine/rename.c \
	src/machine/rules.c src/machine/rules.h \
	src/machine/session.c \
	src/machine/steer.c \
	src/machine/step.c src/machine/step.h \
	src/machine/trial.c src/machine/trial.h \
	src/machine/unchecked.c \
	src/machine/withdraw.c
