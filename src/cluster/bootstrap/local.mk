libcluster_a_SOURCES += \
	src/cluster/bootstrap/forget.c \
	src/cluster/bootstrap/invitation.c \
	src/cluster/bootstrap/bootstrap.c src/cluster/bootstrap/bootstrap.h
