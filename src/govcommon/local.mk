# govfs-web needs them, too.
noinst_LIBRARIES += libgovcommon.a
libgovcommon_a_SOURCES = \
	src/govcommon/govcommon.h \
	src/govcommon/client.c \
	src/govcommon/fail.c \
	src/govcommon/file.c \
	src/govcommon/find.c \
	src/govcommon/job.c \
	src/govcommon/message.c \
	src/govcommon/outside.c src/govcommon/outside.h \
	src/govcommon/person.c \
	src/govcommon/revision.c \
	src/govcommon/run.c
