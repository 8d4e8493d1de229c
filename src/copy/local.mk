libdoors_a_SOURCES += \
	src/copy/copy.h src/copy/copy_internal.h \
	src/copy/keys.c \
	src/copy/link.c
