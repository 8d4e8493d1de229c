libgateway_a_SOURCES += src/gateway/etcd/limits_etcd.h \
	src/gateway/etcd/alloc.h src/gateway/etcd/auth.c src/gateway/etcd/call.c \
	src/gateway/etcd/call.h src/gateway/etcd/election.c src/gateway/etcd/errors.def \
	src/gateway/etcd/etcd.c src/gateway/etcd/etcd.h src/gateway/etcd/interest.c \
	src/gateway/etcd/interest.h \
	src/gateway/etcd/keys.c src/gateway/etcd/keys.h src/gateway/etcd/kv.c \
	src/gateway/etcd/lease.c src/gateway/etcd/methods.c src/gateway/etcd/methods.h \
	src/gateway/etcd/members.c src/gateway/etcd/metrics.c src/gateway/etcd/metrics.h \
	src/gateway/etcd/mvcc.c src/gateway/etcd/mvcc.h src/gateway/etcd/output.c \
	src/gateway/etcd/proto.c src/gateway/etcd/proto.h src/gateway/etcd/proto_json.c \
	src/gateway/etcd/proto_json.h src/gateway/etcd/range.c src/gateway/etcd/range.h \
	src/gateway/etcd/reply.c src/gateway/etcd/reply.h src/gateway/etcd/span.h \
	src/gateway/etcd/status.c src/gateway/etcd/validate.c src/gateway/etcd/validate.h \
	src/gateway/etcd/watch.c

ETCD_GENERATED = src/gateway/etcd/rpc.pb-c.c src/gateway/etcd/rpc.pb-c.h
nodist_libgateway_a_SOURCES = $(ETCD_GENERATED)
EXTRA_DIST += src/gateway/etcd/rpc.proto
CLEANFILES += $(ETCD_GENERATED)

src/gateway/etcd/rpc.pb-c.h: src/gateway/etcd/rpc.proto
	@$(MKDIR_P) $(@D)
	$(AM_V_GEN)$(PROTOC_C) -I$(top_srcdir)/src/gateway --c_out=src/gateway etcd/rpc.proto
src/gateway/etcd/rpc.pb-c.c: src/gateway/etcd/rpc.pb-c.h ;
# BUILT_SOURCES would not cover `make govfs-doors`.
$(libgateway_a_OBJECTS): | src/gateway/etcd/rpc.pb-c.h
src/gateway/etcd/%.$(OBJEXT): AM_CPPFLAGS += -Isrc/gateway
