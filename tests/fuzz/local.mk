# `make fuzzers' needs `configure --enable-fuzzing CC=clang'; see stage_fuzzers in tests/run.
FUZZERS = $(patsubst $(top_srcdir)/%.c,%,$(wildcard $(top_srcdir)/tests/fuzz/*.c))
EXTRA_DIST += $(FUZZERS:=.c) tests/fuzz/input.h tests/fuzz/request.h
CLEANFILES += $(FUZZERS)

.PHONY: fuzzers
if FUZZING
fuzzers: $(FUZZERS)
# api.c includes router.c and replaces upstream.c, and web.c has main().
FUZZ_WEB = $(filter-out %/router.$(OBJEXT) %/upstream.$(OBJEXT) %/web.$(OBJEXT), \
    $(govfs_web_OBJECTS))
# A target that defines __wrap_NAME gets the calls of NAME.
FUZZ_WRAPS = $$(sed -n 's/^__wrap_\([a-z_]*\)(.*/-Wl,--wrap=\1/p' $<)
tests/fuzz/api: $(FUZZ_WEB) src/gateway/web/router.c
$(FUZZERS): %: %.c tests/fuzz/input.h tests/fuzz/request.h tests/libtest.a $(noinst_LIBRARIES)
	@$(MKDIR_P) $(@D)
	$(AM_V_CCLD)$(COMPILE) -Isrc/gateway -fsanitize=fuzzer -o $@ $< $(filter %.$(OBJEXT),$^) \
	    $(FUZZ_WRAPS) libcheck.a $(TEST_LIBS) $(govfs_doors_LDADD) $(YAML_LIBS)
endif
