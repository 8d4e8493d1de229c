libcommon_a_SOURCES += \
	src/lib/protocol/operations.c \
	src/lib/protocol/operations.def \
	src/lib/protocol/operations.h \
	src/lib/protocol/schema.c \
	src/lib/protocol/schema.h \
	src/lib/protocol/types.def
