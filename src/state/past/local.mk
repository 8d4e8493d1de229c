libstate_a_SOURCES += \
	src/state/past/access.c src/state/past/access.h \
	src/state/past/change.c \
	src/state/past/evict.c \
	src/state/past/evicted.c src/state/past/evicted.h \
	src/state/past/follow.c src/state/past/follow.h \
	src/state/past/index.c src/state/past/index_rows.c \
	src/state/past/keep.c \
	src/state/past/leap.c \
	src/state/past/ledger.c \
	src/state/past/loss.c \
	src/state/past/lz.c src/state/past/lz.h \
	src/state/past/pack.c src/state/past/pack.h \
	src/state/past/past.c src/state/past/past.h src/state/past/past_internal.h \
	src/state/past/record.c src/state/past/record.h \
	src/state/past/record_cache.c src/state/past/record_store.c \
	src/state/past/reinstated.c src/state/past/reinstated.h \
	src/state/past/recorder.c src/state/past/recorder.h \
	src/state/past/retention.c src/state/past/retention.h \
	src/state/past/steps.c src/state/past/steps.h \
	src/state/past/undo.c src/state/past/undo.h src/state/past/undo_internal.h \
	src/state/past/undo_burst.c src/state/past/undo_effect.c \
	src/state/past/undo_link.c src/state/past/undo_path.c \
	src/state/past/versions.c src/state/past/versions.h
