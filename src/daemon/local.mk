libdaemon_a_SOURCES += \
	src/daemon/import_settings.c \
	src/daemon/import_settings.h \
	src/daemon/archive_sync.c src/daemon/archive_sync.h \
	src/daemon/hook.c src/daemon/hook.h \
	src/daemon/importer.c src/daemon/importer.h \
	src/daemon/leap.c src/daemon/leap.h \
	src/daemon/async_file.c src/daemon/async_file.h \
	src/daemon/left_promises.c src/daemon/left_promises.h \
	src/daemon/options.c src/daemon/options.h \
	src/daemon/outlets.c src/daemon/outlets.h \
	src/daemon/restart_guard.c src/daemon/restart_guard.h \
	src/daemon/rollout_agent.c src/daemon/rollout_agent.h \
	src/daemon/served.c src/daemon/served.h \
	src/daemon/service.c src/daemon/service.h \
	src/daemon/signals.c src/daemon/signals.h \
	src/daemon/successor.c src/daemon/successor.h
govfsd_SOURCES = src/daemon/govfsd.c
govfsd_LDADD = libdaemon.a libfs.a $(COMMON_LIBS) $(FUSE_LIBS) $(RAFT_LIBS) $(SYSTEMD_LIBS) \
	$(URING_LIBS) $(PROTOBUF_C_LIBS)
