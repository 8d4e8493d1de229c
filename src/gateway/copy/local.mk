libgateway_a_SOURCES += \
	src/gateway/copy/copy.h src/gateway/copy/copy_internal.h \
	src/gateway/copy/keys.c \
	src/gateway/copy/link.c
