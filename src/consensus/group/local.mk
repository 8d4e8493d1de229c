libgovfs_a_SOURCES += src/consensus/group/group.h src/consensus/group/internal.h \
	src/consensus/group/frame.h
libgovfs_a_SOURCES += src/consensus/group/blank.c
libgovfs_a_SOURCES += src/consensus/group/change.c
libgovfs_a_SOURCES += src/consensus/group/disk.c
libgovfs_a_SOURCES += src/consensus/group/group.c
libgovfs_a_SOURCES += src/consensus/group/heal.c
libgovfs_a_SOURCES += src/consensus/group/health.c
libgovfs_a_SOURCES += src/consensus/group/io.c
libgovfs_a_SOURCES += src/consensus/group/io_peer.c
libgovfs_a_SOURCES += src/consensus/group/member.c
libgovfs_a_SOURCES += src/consensus/group/readindex.c
libgovfs_a_SOURCES += src/consensus/group/resume.c
libgovfs_a_SOURCES += src/consensus/group/logbase.c
libgovfs_a_SOURCES += src/consensus/group/services.c src/consensus/group/services.h
