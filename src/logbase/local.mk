libgovfs_a_SOURCES += src/logbase/alone.c src/logbase/aside.c src/logbase/list.c src/logbase/no_vote.c \
	src/logbase/logbase.c src/logbase/logbase.h
