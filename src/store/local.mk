libgovfs_a_SOURCES += \
	src/store/digest.c src/store/digest.h src/store/digest_many.c \
	src/store/trust.c src/store/trust.h \
	src/store/store.c src/store/store.h src/store/store_internal.h \
	src/store/store_lmdb.c src/store/store_lmdb.h \
	src/store/store_lmdb_open.c src/store/store_lmdb_room.c \
	src/store/store_lmdb_shrink.c \
	src/store/cache.c src/store/cache.h src/store/first.c src/store/keep.c \
	src/store/audit.c src/store/audit.h src/store/scan.c src/store/scan.h \
	src/store/pages.c src/store/pages.h src/store/pages_internal.h \
	src/store/pages_walk.c
libgovfs_a_SOURCES += src/store/writeback.c src/store/writeback.h
