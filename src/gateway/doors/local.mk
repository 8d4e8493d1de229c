sbin_PROGRAMS += govfs-doors
govfs_doors_SOURCES = src/gateway/doors/doors.c
govfs_doors_LDADD = libgateway.a libcommon.a $(UV_LIBS) $(OPENSSL_LIBS) $(XXHASH_LIBS) $(INIH_LIBS)
