libstate_a_SOURCES += \
	src/state/archive/archive.h src/state/archive/archive_format.h \
	src/state/archive/checkpoints.c src/state/archive/checkpoints.h \
	src/state/archive/load.c \
	src/state/archive/part.c src/state/archive/part.h \
	src/state/archive/read.c \
	src/state/archive/segment.c src/state/archive/segment.h \
	src/state/archive/tail.c src/state/archive/tail.h \
	src/state/archive/write.c
