libfs_a_SOURCES += \
	src/fs/kview/change.c \
	src/fs/kview/deferred.c \
	src/fs/kview/freed.c \
	src/fs/kview/kview.c src/fs/kview/kview.h \
	src/fs/kview/kview_carry.c \
	src/fs/kview/kview_internal.h \
	src/fs/kview/lag.c \
	src/fs/kview/node.c
