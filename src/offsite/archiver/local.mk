sbin_PROGRAMS += govfs-archive
liboffsite_a_SOURCES += \
	src/offsite/archiver/archiver.h \
	src/offsite/archiver/daemon.c \
	src/offsite/archiver/exists.c \
	src/offsite/archiver/fence.c \
	src/offsite/archiver/fetch.c \
	src/offsite/archiver/follow.c \
	src/offsite/archiver/retire.c \
	src/offsite/archiver/ship.c \
	src/offsite/archiver/upkeep.c \
	src/offsite/archiver/verify.c
govfs_archive_SOURCES = src/offsite/archiver/archiver.c
govfs_archive_LDADD = liboffsite.a $(COMMON_LIBS) $(GNUTLS_LIBS) $(EXPAT_LIBS)
