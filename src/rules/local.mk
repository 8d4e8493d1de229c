libgovfs_a_SOURCES += \
	src/rules/demand.c src/rules/demand.h \
	src/rules/labels.c src/rules/labels.h \
	src/rules/rules.c src/rules/rules.h \
	src/rules/times.c
