libconsensus_a_SOURCES += src/consensus/raft/compat.h src/consensus/raft/guard.h \
	src/consensus/raft/guard_internal.h src/consensus/raft/guard_op.h
libconsensus_a_SOURCES += src/consensus/raft/accessors.c
libconsensus_a_SOURCES += src/consensus/raft/guard.c
libconsensus_a_SOURCES += src/consensus/raft/guard_blank.c
libconsensus_a_SOURCES += src/consensus/raft/guard_disk.c
libconsensus_a_SOURCES += src/consensus/raft/guard_member.c
libconsensus_a_SOURCES += src/consensus/raft/guard_recv.c
libconsensus_a_SOURCES += src/consensus/raft/guard_send.c
libconsensus_a_SOURCES += src/consensus/raft/guard_terms.c
libconsensus_a_SOURCES += src/consensus/raft/message.c src/consensus/raft/message.h
libconsensus_a_SOURCES += src/consensus/raft/step.c src/consensus/raft/step.h
