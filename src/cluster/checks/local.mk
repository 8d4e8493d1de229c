libcluster_a_SOURCES += src/cluster/checks/checks.c src/cluster/checks/checks.h \
	src/cluster/checks/heartbeat.c src/cluster/checks/heartbeat.h src/cluster/checks/veto.h
