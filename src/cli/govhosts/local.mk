libcli_a_SOURCES += \
	src/cli/govhosts/govhosts.h src/cli/govhosts/aside.c \
	src/cli/govhosts/cmd_invite.c \
	src/cli/govhosts/cmd_join.c \
	src/cli/govhosts/cmd_leave.c \
	src/cli/govhosts/cmd_member.c \
	src/cli/govhosts/cmd_members.c \
	src/cli/govhosts/cmd_recover.c \
	src/cli/govhosts/cmd_transfer.c \
	src/cli/govhosts/log.c
libcli_a_SOURCES += src/cli/govhosts/existing.c src/cli/govhosts/existing.h
libcli_a_SOURCES += src/cli/govhosts/health.c src/cli/govhosts/health.h
libcli_a_SOURCES += src/cli/govhosts/mount_advice.c src/cli/govhosts/mount_advice.h
libcli_a_SOURCES += src/cli/govhosts/replace.c src/cli/govhosts/replace.h
