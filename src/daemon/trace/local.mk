libdaemon_a_SOURCES += src/daemon/trace/otlp.c src/daemon/trace/otlp.h src/daemon/trace/trace.c src/daemon/trace/trace.h
libdaemon_a_SOURCES += src/daemon/trace/span.c src/daemon/trace/span.h
libdaemon_a_SOURCES += src/daemon/trace/milestone.c src/daemon/trace/milestone.h
libdaemon_a_SOURCES += src/daemon/trace/reloads.c src/daemon/trace/reloads.h

TRACE_GENERATED = src/daemon/trace/export.pb-c.c src/daemon/trace/export.pb-c.h
nodist_libdaemon_a_SOURCES = $(TRACE_GENERATED)
EXTRA_DIST += src/daemon/trace/export.proto
CLEANFILES += $(TRACE_GENERATED)

src/daemon/trace/export.pb-c.h: src/daemon/trace/export.proto
	@$(MKDIR_P) $(@D)
	$(AM_V_GEN)$(PROTOC_C) -I$(top_srcdir)/src/daemon --c_out=src/daemon trace/export.proto
src/daemon/trace/export.pb-c.c: src/daemon/trace/export.pb-c.h ;
$(libdaemon_a_OBJECTS): | src/daemon/trace/export.pb-c.h
src/daemon/trace/%.$(OBJEXT): AM_CPPFLAGS += -Isrc/daemon
