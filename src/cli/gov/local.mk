libcli_a_SOURCES += \
	src/cli/gov/cmd_backup.c \
	src/cli/gov/cmd_cat.c \
	src/cli/gov/cmd_checkpoint.c \
	src/cli/gov/cmd_debug.c \
	src/cli/gov/cmd_freeze.c \
	src/cli/gov/cmd_fsck.c \
	src/cli/gov/cmd_health.c \
	src/cli/gov/cmd_init.c \
	src/cli/gov/cmd_lock.c \
	src/cli/gov/cmd_promote.c \
	src/cli/gov/cmd_put.c \
	src/cli/gov/suggest.c \
	src/cli/gov/cmd_restore.c \
	src/cli/gov/cmd_status.c \
	src/cli/gov/cmd_sync.c \
	src/cli/gov/cmd_ttl.c \
	src/cli/gov/cmd_watch.c \
	src/cli/gov/cmd_web.c \
	src/cli/gov/cmd_why.c \
	src/cli/gov/command_line.c \
	src/cli/gov/command_line.h \
	src/cli/gov/completion.c \
	src/cli/gov/gov.h \
	src/cli/gov/guard.c \
	src/cli/gov/guard.h \
	src/cli/gov/help.c \
	src/cli/gov/operand.c \
	src/cli/gov/restore_backup.c src/cli/gov/restore_backup.h \
	src/cli/gov/restore_large.c src/cli/gov/restore_opened.c \
	src/cli/gov/restore_stage.c \
	src/cli/gov/tarfile.c \
	src/cli/gov/tarfile.h \
	src/cli/gov/url.c \
	src/cli/gov/watch.c \
	src/cli/gov/whole.c \
	src/cli/gov/whole.h \
	src/cli/gov/watch.h \
	src/cli/gov/watch_since.c
gov_SOURCES = src/cli/gov/gov.c
gov_LDADD = libcli.a $(COMMON_LIBS) \
	$(SMARTCOLS_LIBS) $(NCURSES_LIBS) $(INOTIFYTOOLS_LIBS) $(YAML_LIBS)
libcli_a_SOURCES += src/cli/gov/cmd_change.c src/cli/gov/cmd_ls.c src/cli/gov/files.c \
	src/cli/gov/files.h src/cli/gov/watch_socket.c
libcli_a_SOURCES += src/cli/gov/replaced.c
