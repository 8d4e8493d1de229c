libcluster_a_SOURCES += \
	src/cluster/catchup/catchup.c src/cluster/catchup/catchup.h \
	src/cluster/catchup/give.c src/cluster/catchup/give.h \
	src/cluster/catchup/jump.c src/cluster/catchup/jump.h \
	src/cluster/catchup/share.c src/cluster/catchup/share.h
