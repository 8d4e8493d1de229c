libgovfs_a_SOURCES += \
	src/caller/caller.c src/caller/caller.h src/caller/caller_internal.h \
	src/caller/descriptors.c \
	src/caller/environ.c \
	src/caller/errand.c src/caller/errand_child.c \
	src/caller/look.c \
	src/caller/process.c \
	src/caller/who.c
