libconsensus_a_SOURCES += src/consensus/group/group.h src/consensus/group/internal.h \
	src/consensus/group/frame.h
libconsensus_a_SOURCES += src/consensus/group/blank.c
libconsensus_a_SOURCES += src/consensus/group/change.c
libconsensus_a_SOURCES += src/consensus/group/disk.c
libconsensus_a_SOURCES += src/consensus/group/fitness.c
libconsensus_a_SOURCES += src/consensus/group/group.c
libconsensus_a_SOURCES += src/consensus/group/heal.c
libconsensus_a_SOURCES += src/consensus/group/health.c
libconsensus_a_SOURCES += src/consensus/group/io.c
libconsensus_a_SOURCES += src/consensus/group/io_peer.c
libconsensus_a_SOURCES += src/consensus/group/member.c
libconsensus_a_SOURCES += src/consensus/group/readindex.c
libconsensus_a_SOURCES += src/consensus/group/resume.c
libconsensus_a_SOURCES += src/consensus/group/logbase.c
libconsensus_a_SOURCES += src/consensus/group/stall.c
libconsensus_a_SOURCES += src/consensus/group/services.c src/consensus/group/services.h
