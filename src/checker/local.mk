sbin_PROGRAMS += govfs-check
govfs_check_SOURCES = \
	src/checker/checker.c src/checker/checker.h \
	src/checker/formats.c \
	src/checker/keep.c \
	src/checker/sandbox.c
govfs_check_LDADD = libgovfs.a $(SODIUM_LIBS) $(JANSSON_LIBS) $(YAML_LIBS) \
	$(EXPAT_LIBS)
