# `make fuzzers' needs `configure --enable-fuzzing CC=clang'; see stage_fuzzers in tests/run.
FUZZERS = $(patsubst $(top_srcdir)/%.c,%,$(wildcard $(top_srcdir)/tests/fuzz/*.c))
EXTRA_DIST += $(FUZZERS:=.c)
CLEANFILES += $(FUZZERS)

.PHONY: fuzzers
if FUZZING
fuzzers: $(FUZZERS)
FUZZ_ARCHIVES = tests/libtest.a $(filter-out libcli.a liboffsite.a libcheck.a,$(noinst_LIBRARIES))
$(FUZZERS): %: %.c $(FUZZ_ARCHIVES)
	@$(MKDIR_P) $(@D)
	$(AM_V_CCLD)$(COMPILE) -Isrc/gateway -fsanitize=fuzzer -o $@ $< \
	    $(filter-out libcli.a liboffsite.a,$(TEST_LIBS)) $(govfs_doors_LDADD)
endif
