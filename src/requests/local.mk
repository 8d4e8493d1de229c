libgovfs_a_SOURCES += \
	src/requests/credentials.c src/requests/credentials.h \
	src/requests/moves.c \
	src/requests/park.c \
	src/requests/reply.c \
	src/requests/request_carry.c \
	src/requests/requests.c src/requests/requests.h \
	src/requests/ring.c src/requests/ring.h \
	src/requests/submit.c \
	src/requests/tid.c
