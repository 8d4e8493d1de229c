# One Makefile, with one archive for each component of src/.  Each module adds its
# files to that archive in its own local.mk.

ACLOCAL_AMFLAGS = -I build-aux
# `make check` doesn't list what it needn't build; V=1 shows everything.
AM_MAKEFLAGS = $(AM_MAKEFLAGS_@AM_V@)
AM_MAKEFLAGS_ = --silent
AM_MAKEFLAGS_0 = --silent
COMPONENTS = lib state consensus cluster fs daemon gateway cli offsite check
AM_CPPFLAGS = $(COMPONENTS:%=-I$(top_srcdir)/src/%) -D_GNU_SOURCE -DFUSE_USE_VERSION=314
AM_CFLAGS = $(GOVFS_CFLAGS) $(FUSE_CFLAGS) $(UV_CFLAGS) $(RAFT_CFLAGS) \
	$(SODIUM_CFLAGS) $(GCRYPT_CFLAGS) $(XXHASH_CFLAGS) $(ZSTD_CFLAGS) \
	$(INIH_CFLAGS) $(JANSSON_CFLAGS) $(SMARTCOLS_CFLAGS) $(SASL_CFLAGS) \
	$(YAML_CFLAGS) $(EXPAT_CFLAGS) $(CURL_CFLAGS) $(URING_CFLAGS)

sbin_PROGRAMS = govfsd
bin_PROGRAMS = gov
check_PROGRAMS =
EXTRA_DIST = CONTRIBUTING LICENSE README .clang-format .python-version src/LAYERS src/README
CLEANFILES =
dist_man_MANS =

noinst_LIBRARIES = libcommon.a libstate.a libconsensus.a libcluster.a libfs.a libdaemon.a \
	libgateway.a libcli.a liboffsite.a libcheck.a
libcommon_a_SOURCES =
libstate_a_SOURCES =
libconsensus_a_SOURCES =
libcluster_a_SOURCES =
libfs_a_SOURCES =
libdaemon_a_SOURCES =
libgateway_a_SOURCES =
libcli_a_SOURCES =
liboffsite_a_SOURCES =
libcheck_a_SOURCES =
COMMON_LIBS = libcluster.a libconsensus.a libstate.a libcommon.a $(UV_LIBS) $(SODIUM_LIBS) \
	$(GCRYPT_LIBS) $(XXHASH_LIBS) $(ZSTD_LIBS) $(LMDB_LIBS) $(INIH_LIBS) $(JANSSON_LIBS) \
	-lpthread -lm

# The linker silently takes the first definition that it finds in an archive.  Linking all
# archives whole turns a symbol that is defined twice into a link error.
noinst_DATA = unique-symbols.o
unique-symbols.o: $(noinst_LIBRARIES)
	$(AM_V_CCLD)$(CC) -r -nostdlib -o $@ -Wl,-S,--whole-archive $(noinst_LIBRARIES)

include src/lib/base/local.mk
include src/lib/command/local.mk
include src/lib/changes/local.mk
include src/lib/protocol/local.mk
include src/lib/rules/local.mk
include src/lib/roles/local.mk
include src/lib/govcommon/local.mk
include src/lib/actions/local.mk
include src/lib/copy/local.mk
include src/lib/keyspace/local.mk
include src/lib/registration/local.mk
include src/state/store/local.mk
include src/state/tree/local.mk
include src/state/machine/local.mk
include src/state/batch/local.mk
include src/state/archive/local.mk
include src/state/backup/local.mk
include src/state/hosts/local.mk
include src/state/past/local.mk
include src/consensus/net/local.mk
include src/consensus/invite/local.mk
include src/consensus/wal/local.mk
include src/consensus/raft/local.mk
include src/consensus/logbase/local.mk
include src/consensus/group/local.mk
include src/cluster/fsck/local.mk
include src/cluster/replica/local.mk
include src/cluster/relay/local.mk
include src/cluster/observer/local.mk
include src/cluster/mirror/local.mk
include src/cluster/bootstrap/local.mk
include src/cluster/lease/local.mk
include src/cluster/catchup/local.mk
include src/cluster/clocks/local.mk
include src/cluster/engine/local.mk
include src/cluster/session/local.mk
include src/cluster/checks/local.mk
include src/cluster/reports/local.mk
include src/cluster/status/local.mk
include src/fs/attach/local.mk
include src/fs/caller/local.mk
include src/fs/fence/local.mk
include src/fs/kview/local.mk
include src/fs/replay/local.mk
include src/fs/requests/local.mk
include src/fs/files/local.mk
include src/fs/locks/local.mk
include src/fs/govdir/local.mk
include src/fs/mount/local.mk
include src/daemon/local.mk
include src/daemon/accounts/local.mk
include src/daemon/events/local.mk
include src/daemon/trace/local.mk
include src/daemon/ctl/local.mk
include src/daemon/operations/local.mk
include src/daemon/doorway/local.mk
include src/gateway/tls/local.mk
include src/gateway/gate/local.mk
include src/gateway/httpd/local.mk
include src/gateway/zk/local.mk
include src/gateway/apollo/local.mk
include src/gateway/etcd/local.mk
include src/gateway/nacos/local.mk
include src/gateway/doors/local.mk
include src/gateway/web/local.mk
include src/cli/gov/local.mk
include src/cli/govaccounts/local.mk
include src/cli/govpartitions/local.mk
include src/cli/govservices/local.mk
include src/cli/govhosts/local.mk
include src/cli/govhistory/local.mk
include src/cli/govrules/local.mk
include src/cli/govimport/local.mk
include src/cli/govtop/local.mk
include src/cli/reload/local.mk
include src/offsite/bucket/local.mk
include src/offsite/vault/local.mk
include src/offsite/archiver/local.mk
include src/check/checker/local.mk
include docs/local.mk
include man/local.mk
include examples/local.mk
include examples/portable/local.mk
include examples/systemd/local.mk
include tests/local.mk
include tests/frameworks/local.mk
include examples/fast-build.mk
