sbin_PROGRAMS += govfs-archive
govfs_archive_SOURCES = \
	src/archiver/archiver.c src/archiver/archiver.h \
	src/archiver/daemon.c \
	src/archiver/fence.c \
	src/archiver/fetch.c \
	src/archiver/follow.c \
	src/archiver/ship.c \
	src/archiver/upkeep.c \
	src/archiver/verify.c
govfs_archive_LDADD = libarchiver.a libgovcommon.a $(COMMON_LIBS) $(CURL_LIBS) $(EXPAT_LIBS)
