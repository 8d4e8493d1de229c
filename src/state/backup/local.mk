libstate_a_SOURCES += \
	src/state/backup/settings.c \
	src/state/backup/settings.h \
	src/state/backup/crew.c \
	src/state/backup/crew.h \
	src/state/backup/dump.c \
	src/state/backup/dump.h \
	src/state/backup/extract.c \
	src/state/backup/extract.h \
	src/state/backup/file.c \
	src/state/backup/file.h \
	src/state/backup/format.h \
	src/state/backup/import.c \
	src/state/backup/import.h \
	src/state/backup/load.c \
	src/state/backup/load.h \
	src/state/backup/pax.c \
	src/state/backup/pax.h \
	src/state/backup/pending.c \
	src/state/backup/pending.h \
	src/state/backup/sum.c
