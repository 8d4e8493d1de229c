libdaemon_a_SOURCES += \
	src/daemon/ctl/connection.c \
	src/daemon/ctl/ctl.c \
	src/daemon/ctl/ctl.h \
	src/daemon/ctl/ctl_internal.h \
	src/daemon/ctl/dispatch.c \
	src/daemon/ctl/identify.c \
	src/daemon/ctl/login.c \
	src/daemon/ctl/messages.c \
	src/daemon/ctl/places.c \
	src/daemon/ctl/query.c \
	src/daemon/ctl/scope.c \
	src/daemon/ctl/sight.c \
	src/daemon/ctl/sight.h \
	src/daemon/ctl/sign_on.c \
	src/daemon/ctl/submit.c \
	src/daemon/ctl/watches.c
