libgateway_a_SOURCES += \
	src/gateway/tls/credentials.c \
	src/gateway/tls/reload.c \
	src/gateway/tls/reload.h \
	src/gateway/tls/session.c \
	src/gateway/tls/tls.h \
	src/gateway/tls/x500.c \
	src/gateway/tls/x500.h
