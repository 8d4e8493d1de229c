sbin_PROGRAMS += govfs-check
libcheck_a_SOURCES += \
	src/check/checker/checker.h \
	src/check/checker/formats.c \
	src/check/checker/keep.c \
	src/check/checker/sandbox.c
govfs_check_SOURCES = src/check/checker/checker.c
govfs_check_LDADD = libcheck.a libcommon.a $(SODIUM_LIBS) $(JANSSON_LIBS) $(YAML_LIBS) \
	$(EXPAT_LIBS)
