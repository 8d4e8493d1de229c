libstate_a_SOURCES += \
	src/state/batch/batch.c src/state/batch/batch.h src/state/batch/batch_internal.h \
	src/state/batch/access.c src/state/batch/access.h \
	src/state/batch/apply.c \
	src/state/batch/fill.c \
	src/state/batch/plan_index.c \
	src/state/batch/reinstate.c \
	src/state/batch/restore.c \
	src/state/batch/restore_items.c
