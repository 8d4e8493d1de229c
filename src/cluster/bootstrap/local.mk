libcluster_a_SOURCES += \
	src/cluster/bootstrap/forget.c \
	src/cluster/bootstrap/invitation.c \
	src/cluster/bootstrap/bootstrap.c src/cluster/bootstrap/bootstrap.h
libcluster_a_SOURCES += src/cluster/bootstrap/scrub.c src/cluster/bootstrap/scrub.h
