libconsensus_a_SOURCES += src/consensus/wal/wal.c src/consensus/wal/wal.h src/consensus/wal/wal_internal.h \
	src/consensus/wal/wal_file.c \
	src/consensus/wal/wal_format.c src/consensus/wal/wal_format.h \
	src/consensus/wal/wal_reader.c src/consensus/wal/wal_reader.h \
	src/consensus/wal/wal_recover.c src/consensus/wal/wal_room.c src/consensus/wal/wal_salvage.c \
	src/consensus/wal/wal_vote.c src/consensus/wal/wal_writer.c
