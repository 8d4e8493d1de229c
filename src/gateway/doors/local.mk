sbin_PROGRAMS += govfs-doors
govfs_doors_SOURCES = src/gateway/doors/doors.c \
	src/gateway/doors/supervisor.c src/gateway/doors/supervisor.h
govfs_doors_LDADD = $(GATE_LIBS) -lgssapi_krb5 -lkrb5
GATE_LIBS = libgateway.a libcommon.a $(UV_LIBS) $(GNUTLS_LIBS) $(NGHTTP2_LIBS) \
	$(HTTP_PARSER_LIBS) $(XXHASH_LIBS) $(INIH_LIBS) $(PROTOBUF_C_LIBS) $(JANSSON_LIBS) \
	$(SODIUM_LIBS)
