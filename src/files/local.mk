libgovfs_a_SOURCES += \
	src/files/account.c \
	src/files/close.c \
	src/files/commit.c src/files/committed.c \
	src/files/draft.c src/files/draft.h \
	src/files/draft_carry.c \
	src/files/file.c \
	src/files/files.h src/files/files_internal.h \
	src/files/flush.c \
	src/files/handle.c src/files/handle.h \
	src/files/handle_carry.c \
	src/files/held.c \
	src/files/kept.c \
	src/files/large.c \
	src/files/listing.c \
	src/files/parts.c \
	src/files/past.c \
	src/files/read.c \
	src/files/reading.c \
	src/files/shown.c src/files/shown.h \
	src/files/version.c src/files/version.h
