libconsensus_a_SOURCES += src/consensus/logbase/alone.c src/consensus/logbase/aside.c src/consensus/logbase/list.c src/consensus/logbase/no_vote.c \
	src/consensus/logbase/logbase.c src/consensus/logbase/logbase.h
