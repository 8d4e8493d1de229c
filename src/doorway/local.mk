libgovfs_a_SOURCES += \
	src/doorway/asks.c \
	src/doorway/doorway.c src/doorway/doorway.h src/doorway/doorway_internal.h \
	src/doorway/snapshot.c \
	src/doorway/wire.h
