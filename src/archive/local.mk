libgovfs_a_SOURCES += \
	src/archive/archive.h src/archive/archive_format.h \
	src/archive/checkpoints.c src/archive/checkpoints.h \
	src/archive/load.c \
	src/archive/part.c src/archive/part.h \
	src/archive/read.c \
	src/archive/segment.c src/archive/segment.h \
	src/archive/write.c
