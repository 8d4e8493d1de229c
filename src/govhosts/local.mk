gov_SOURCES += \
	src/govhosts/govhosts.h src/govhosts/aside.c \
	src/govhosts/cmd_invite.c \
	src/govhosts/cmd_join.c \
	src/govhosts/cmd_leave.c \
	src/govhosts/cmd_member.c \
	src/govhosts/cmd_members.c \
	src/govhosts/cmd_recover.c \
	src/govhosts/cmd_transfer.c \
	src/govhosts/log.c
