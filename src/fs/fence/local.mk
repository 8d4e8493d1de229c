libfs_a_SOURCES += \
	src/fs/fence/databases.c src/fs/fence/databases.h \
	src/fs/fence/fence.h src/fs/fence/fence_internal.h \
	src/fs/fence/grants.c \
	src/fs/fence/own_changes.c \
	src/fs/fence/verdict.c
