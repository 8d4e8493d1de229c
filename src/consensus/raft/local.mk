libgovfs_a_SOURCES += src/consensus/raft/compat.h src/consensus/raft/guard.h \
	src/consensus/raft/guard_internal.h src/consensus/raft/guard_op.h
libgovfs_a_SOURCES += src/consensus/raft/guard.c
libgovfs_a_SOURCES += src/consensus/raft/guard_blank.c
libgovfs_a_SOURCES += src/consensus/raft/guard_disk.c
libgovfs_a_SOURCES += src/consensus/raft/guard_member.c
libgovfs_a_SOURCES += src/consensus/raft/guard_recv.c
libgovfs_a_SOURCES += src/consensus/raft/guard_send.c
libgovfs_a_SOURCES += src/consensus/raft/guard_terms.c
libgovfs_a_SOURCES += src/consensus/raft/message.c src/consensus/raft/message.h
libgovfs_a_SOURCES += src/consensus/raft/step.c src/consensus/raft/step.h
