libgovfs_a_SOURCES += src/wal/wal.c src/wal/wal.h src/wal/wal_internal.h \
	src/wal/wal_file.c \
	src/wal/wal_format.c src/wal/wal_format.h \
	src/wal/wal_reader.c src/wal/wal_reader.h \
	src/wal/wal_recover.c src/wal/wal_room.c src/wal/wal_salvage.c \
	src/wal/wal_writer.c
