# The links put the commands next to gov in the build directory too.
dist_bin_SCRIPTS = src/cli/reload/govfs-decrypt src/cli/reload/govfs-reload-service
noinst_DATA += govfs-decrypt govfs-reload-service
CLEANFILES += govfs-decrypt govfs-reload-service
govfs-decrypt govfs-reload-service:
	$(AM_V_GEN)ln -sfn '$(abs_top_srcdir)/src/cli/reload/$@' $@
