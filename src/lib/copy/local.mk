libcommon_a_SOURCES += \
	src/lib/copy/access.c src/lib/copy/access.h \
	src/lib/copy/copy.h src/lib/copy/copy_internal.h \
	src/lib/copy/keys.c \
	src/lib/copy/link.c \
	src/lib/copy/users.c src/lib/copy/users.h \
	src/lib/copy/versions.c src/lib/copy/versions.h \
	src/lib/copy/window.c \
	src/lib/copy/wire.h
