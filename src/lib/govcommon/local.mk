libcommon_a_SOURCES += \
	src/lib/govcommon/govcommon.h \
	src/lib/govcommon/brief_status.h \
	src/lib/govcommon/client.c \
	src/lib/govcommon/delegate.c src/lib/govcommon/delegate.h \
	src/lib/govcommon/fail.c \
	src/lib/govcommon/file.c \
	src/lib/govcommon/find.c \
	src/lib/govcommon/follow.c \
	src/lib/govcommon/job.c \
	src/lib/govcommon/json_output.c \
	src/lib/govcommon/message.c \
	src/lib/govcommon/outside.c src/lib/govcommon/outside.h \
	src/lib/govcommon/person.c \
	src/lib/govcommon/result.c src/lib/govcommon/result.h \
	src/lib/govcommon/revision.c \
	src/lib/govcommon/run.c src/lib/govcommon/run.h \
	src/lib/govcommon/subprocess.c src/lib/govcommon/subprocess.h \
	src/lib/govcommon/tunnel.c src/lib/govcommon/tunnel.h
libcommon_a_SOURCES += src/lib/govcommon/connection.c src/lib/govcommon/connection.h
libcommon_a_SOURCES += src/lib/base/limits_remote.h \
	src/lib/govcommon/remote.c src/lib/govcommon/remote.h \
	src/lib/govcommon/remote_call.c src/lib/govcommon/remote_call.h \
	src/lib/govcommon/remote_http.c src/lib/govcommon/remote_http.h \
	src/lib/govcommon/remote_relay.c
