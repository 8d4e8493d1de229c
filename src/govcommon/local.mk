gov_SOURCES = \
	src/govcommon/govcommon.h \
	src/govcommon/client.c \
	src/govcommon/fail.c \
	src/govcommon/file.c \
	src/govcommon/find.c \
	src/govcommon/message.c \
	src/govcommon/revision.c \
	src/govcommon/run.c
