libconsensus_a_SOURCES += \
	src/consensus/invite/callers.c src/consensus/invite/callers.h \
	src/consensus/invite/invite.c src/consensus/invite/invite.h \
	src/consensus/invite/join.c src/consensus/invite/join.h
