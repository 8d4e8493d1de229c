libgovfs_a_SOURCES += \
	src/status/activity.c \
	src/status/alarms.c src/status/alarms.h \
	src/status/archived.c \
	src/status/holders.c \
	src/status/labelled.c \
	src/status/monitor.c src/status/monitor.h src/status/monitor_internal.h \
	src/status/pace.c \
	src/status/rates.c \
	src/status/snapshot.c \
	src/status/status.c src/status/status.h \
	src/status/survey.c
