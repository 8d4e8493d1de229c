sbin_PROGRAMS += govfs-check
govfs_check_SOURCES = \
	src/check/checker/checker.c src/check/checker/checker.h \
	src/check/checker/formats.c \
	src/check/checker/keep.c \
	src/check/checker/sandbox.c
govfs_check_LDADD = libgovfs.a $(SODIUM_LIBS) $(JANSSON_LIBS) $(YAML_LIBS) \
	$(EXPAT_LIBS)
