# make bench: govfs, etcd, ZooKeeper and the disk side by side on this machine; nothing
# is asserted.  PARTS="wake read": some of it alone, see run.  `examples/deps bench`
# installs what it compares with.
EXTRA_PROGRAMS = tests/bench/govbench tests/bench/follower tests/bench/hollow
tests_bench_govbench_SOURCES = tests/bench/govbench.c tests/bench/content.h
tests_bench_hollow_SOURCES = tests/bench/hollow.c
tests_bench_hollow_LDADD = $(FUSE_LIBS)
tests_bench_follower_SOURCES = tests/bench/follower.c src/daemon/options.c
tests_bench_follower_LDADD = $(govfsd_LDADD)
EXTRA_DIST += tests/bench/run tests/bench/growth tests/bench/observers tests/bench/partitions \
	tests/bench/caughtup.py tests/bench/crowd.py tests/bench/jobs.py tests/bench/http_api.py \
	tests/bench/faults tests/bench/fleet.py tests/bench/rows tests/bench/table.awk tests/bench/stages.awk \
	tests/bench/peers tests/bench/servers.sh tests/bench/etcdbench.go tests/bench/etcdloads.go \
	tests/bench/zkbench.c tests/bench/alike tests/bench/archive tests/bench/Recipes.java
CLEANFILES += tests/bench/govbench tests/bench/follower tests/bench/hollow

bench: govfsd govfs-web govfs-doors gov tests/pace tests/bench/govbench tests/bench/hollow
	GOV_SRC='$(abs_top_srcdir)' GOV_BUILD='$(abs_top_builddir)' \
	QUICK='$(QUICK)' '$(abs_top_srcdir)/tests/bench/run' $(PARTS)

# How long a small write waits beside somebody's big job: JOBS="stream waiters".
bench-jobs: govfsd gov tests/bench/govbench
	GOV_BUILD='$(abs_top_builddir)' \
	'$(abs_top_srcdir)/tests/bench/jobs.py' $(JOBS)

# The same with more and more files: FILES="1000 1000000".
bench-growth: govfsd gov tests/bench/govbench
	GOV_BUILD='$(abs_top_builddir)' \
	'$(abs_top_srcdir)/tests/bench/growth' $(FILES)

# The same with more and more hosts that observe: HOSTS="0 50".
bench-observers: govfsd gov tests/bench/govbench tests/bench/follower
	GOV_BUILD='$(abs_top_builddir)' \
	'$(abs_top_srcdir)/tests/bench/observers' $(HOSTS)

# With and without an archive; and back from it.
bench-archive: all tests/pace tests/bench/govbench
	GOV_SRC='$(abs_top_srcdir)' GOV_BUILD='$(abs_top_builddir)' \
	'$(abs_top_srcdir)/tests/bench/archive'

# ZooKeeper's own clients, at ZooKeeper and at govfs-doors.
alike: all tests/pace
	GOV_SRC='$(abs_top_srcdir)' GOV_BUILD='$(abs_top_builddir)' \
	'$(abs_top_srcdir)/tests/bench/alike'
.PHONY: alike bench bench-archive bench-jobs bench-growth bench-observers
