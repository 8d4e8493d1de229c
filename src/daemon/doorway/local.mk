libdaemon_a_SOURCES += \
	src/daemon/doorway/asks.c \
	src/daemon/doorway/doorway.c src/daemon/doorway/doorway.h src/daemon/doorway/doorway_internal.h \
	src/daemon/doorway/snapshot.c \
	src/daemon/doorway/users.c
