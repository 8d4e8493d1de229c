libgovfs_a_SOURCES += src/group/group.h src/group/internal.h \
	src/group/frame.h
libgovfs_a_SOURCES += src/group/blank.c
libgovfs_a_SOURCES += src/group/change.c
libgovfs_a_SOURCES += src/group/disk.c
libgovfs_a_SOURCES += src/group/group.c
libgovfs_a_SOURCES += src/group/heal.c
libgovfs_a_SOURCES += src/group/health.c
libgovfs_a_SOURCES += src/group/io.c
libgovfs_a_SOURCES += src/group/io_peer.c
libgovfs_a_SOURCES += src/group/member.c
libgovfs_a_SOURCES += src/group/readindex.c
libgovfs_a_SOURCES += src/group/resume.c
libgovfs_a_SOURCES += src/group/logbase.c
libgovfs_a_SOURCES += src/group/services.c src/group/services.h
