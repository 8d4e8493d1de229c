libdaemon_a_SOURCES += \
	src/daemon/accounts/login.c \
	src/daemon/accounts/login.h \
	src/daemon/accounts/nss_user.c \
	src/daemon/accounts/nss_user.h \
	src/daemon/accounts/password_ticket.c \
	src/daemon/accounts/throttle.c \
	src/daemon/accounts/throttle.h \
	src/daemon/accounts/ticket.c \
	src/daemon/accounts/ticket.h \
	src/daemon/accounts/tokens.c \
	src/daemon/accounts/tokens.h
