libgovfs_a_SOURCES += \
	src/batch/batch.c src/batch/batch.h src/batch/batch_internal.h \
	src/batch/apply.c \
	src/batch/fill.c \
	src/batch/restore.c
