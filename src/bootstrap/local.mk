libgovfs_a_SOURCES += \
	src/bootstrap/forget.c \
	src/bootstrap/invitation.c \
	src/bootstrap/bootstrap.c src/bootstrap/bootstrap.h
