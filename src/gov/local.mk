gov_SOURCES = \
	src/gov/cmd_backup.c \
	src/gov/cmd_cat.c \
	src/gov/cmd_checkpoint.c \
	src/gov/cmd_debug.c \
	src/gov/cmd_freeze.c \
	src/gov/cmd_fsck.c \
	src/gov/cmd_health.c \
	src/gov/cmd_init.c \
	src/gov/cmd_lock.c \
	src/gov/cmd_promote.c \
	src/gov/cmd_put.c \
	src/gov/cmd_restore.c \
	src/gov/cmd_status.c \
	src/gov/cmd_sync.c \
	src/gov/cmd_ttl.c \
	src/gov/cmd_watch.c \
	src/gov/cmd_web.c \
	src/gov/cmd_why.c \
	src/gov/everywhere.c \
	src/gov/gov.c \
	src/gov/gov.h \
	src/gov/guard.c \
	src/gov/guard.h \
	src/gov/operand.c \
	src/gov/remembered.c \
	src/gov/tarfile.c \
	src/gov/tarfile.h \
	src/gov/watch.c \
	src/gov/whole.c \
	src/gov/whole.h \
	src/gov/watch.h \
	src/gov/watch_since.c
gov_LDADD = libgovcommon.a $(COMMON_LIBS) $(SMARTCOLS_LIBS) $(NCURSES_LIBS) $(INOTIFYTOOLS_LIBS)
