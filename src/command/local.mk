libgovfs_a_SOURCES += \
	src/command/apply.c \
	src/command/change.c \
	src/command/command.c src/command/command.def src/command/command.h \
	src/command/deal.c src/command/deal.h \
	src/command/entry.c \
	src/command/outcome.c src/command/outcome.h \
	src/command/restore.c
