# What grows in long runs: ROWS="write 1000000 hosts 1000000" for some of it.
# 26 million heartbeats are a day's of 1,000 services, three in each ten seconds.
LONG = hosts 1000000 replace 1000000 files 1000000 names 100000 handles 10000 \
	watches 100000 beats 26000000
long: govfsd gov tests/pace
	$(SOAK) $(abs_top_srcdir)/tests/long/long.t $${ROWS:-$(LONG)}
.PHONY: long

# Each hundredth of a million moments, from an archive.
check_PROGRAMS += tests/long/steps
tests_long_steps_SOURCES = tests/long/steps.c
tests_long_steps_LDADD = $(TEST_LIBS)
moments: all tests/pace tests/long/steps
	$(SOAK) CHANGES=$${CHANGES:-1000000} $(abs_top_srcdir)/tests/long/moments.t
.PHONY: moments

EXTRA_DIST += tests/long/heap.c

# For the tests of an aged cluster.
EXTRA_DIST += tests/long/shift_clock.c
check_PROGRAMS += tests/long/age_backup tests/long/govfsd
tests_long_age_backup_SOURCES = tests/long/age_backup.c
tests_long_age_backup_LDADD = $(TEST_LIBS)
tests_long_govfsd_SOURCES = $(govfsd_SOURCES) tests/long/aged_session.c
tests_long_govfsd_LDADD = $(govfsd_LDADD)
tests_long_govfsd_LDFLAGS = -Wl,--wrap=order_restart
