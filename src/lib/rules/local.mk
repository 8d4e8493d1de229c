libcommon_a_SOURCES += \
	src/lib/rules/cursor.h \
	src/lib/rules/demand.c src/lib/rules/demand.h \
	src/lib/rules/labels.c src/lib/rules/labels.h \
	src/lib/rules/pin.c src/lib/rules/pin.h \
	src/lib/rules/validators.c src/lib/rules/validators.h src/lib/base/limits_validators.h \
	src/lib/rules/rules.c src/lib/rules/rules.h \
	src/lib/rules/times.c \
	src/lib/rules/zone.c src/lib/rules/zone.h
libcommon_a_SOURCES += src/lib/rules/instances.c src/lib/rules/instances.h
libcommon_a_SOURCES += src/lib/rules/partitions.c src/lib/rules/partitions.h
