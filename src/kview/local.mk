libgovfs_a_SOURCES += \
	src/kview/change.c \
	src/kview/deferred.c \
	src/kview/freed.c \
	src/kview/kview.c src/kview/kview.h \
	src/kview/kview_carry.c \
	src/kview/kview_internal.h \
	src/kview/lag.c \
	src/kview/node.c
