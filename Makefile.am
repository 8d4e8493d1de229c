# One Makefile.  Each room of src/ adds its files in its own local.mk; daemon,
# CLI and tests link the one convenience archive.

ACLOCAL_AMFLAGS = -I build-aux
# `make check` doesn't list what it needn't build; V=1 shows everything.
AM_MAKEFLAGS = $(AM_MAKEFLAGS_@AM_V@)
AM_MAKEFLAGS_ = --silent
AM_MAKEFLAGS_0 = --silent
AM_CPPFLAGS = -I$(top_srcdir)/src -D_GNU_SOURCE -DFUSE_USE_VERSION=314
AM_CFLAGS = $(GOVFS_CFLAGS) $(FUSE_CFLAGS) $(UV_CFLAGS) $(RAFT_CFLAGS) \
	$(SODIUM_CFLAGS) $(GCRYPT_CFLAGS) $(XXHASH_CFLAGS) $(ZSTD_CFLAGS) \
	$(INIH_CFLAGS) $(JANSSON_CFLAGS) $(SMARTCOLS_CFLAGS) $(OPENSSL_CFLAGS) \
	$(MHD_CFLAGS) $(YAML_CFLAGS) $(EXPAT_CFLAGS) $(CURL_CFLAGS) $(URING_CFLAGS)

sbin_PROGRAMS = govfsd
bin_PROGRAMS = gov
check_PROGRAMS =
EXTRA_DIST = CONTRIBUTING LICENSE README .clang-format src/LAYERS src/README
CLEANFILES =
dist_man_MANS =

noinst_LIBRARIES = libgovfs.a
libgovfs_a_SOURCES =
# What the doors alone need, and OpenSSL with them.
noinst_LIBRARIES += libdoors.a
libdoors_a_SOURCES =
# Likewise govfs-archive, and libcurl.
noinst_LIBRARIES += libarchiver.a
libarchiver_a_SOURCES =
COMMON_LIBS = libgovfs.a $(UV_LIBS) $(SODIUM_LIBS) $(GCRYPT_LIBS) $(XXHASH_LIBS) \
	$(ZSTD_LIBS) $(LMDB_LIBS) $(INIH_LIBS) $(JANSSON_LIBS) -lpthread -lm

include src/base/local.mk
include src/command/local.mk
include src/store/local.mk
include src/rules/local.mk
include src/tree/local.mk
include src/machine/local.mk
include src/batch/local.mk
include src/archive/local.mk
include src/fsck/local.mk
include src/backup/local.mk
include src/net/local.mk
include src/invite/local.mk
include src/wal/local.mk
include src/replica/local.mk
include src/raft/local.mk
include src/roles/local.mk
include src/hosts/local.mk
include src/past/local.mk
include src/relay/local.mk
include src/observer/local.mk
include src/mirror/local.mk
include src/logbase/local.mk
include src/bootstrap/local.mk
include src/group/local.mk
include src/lease/local.mk
include src/catchup/local.mk
include src/clocks/local.mk
include src/engine/local.mk
include src/session/local.mk
include src/checks/local.mk
include src/checker/local.mk
include src/reports/local.mk
include src/status/local.mk
include src/trace/local.mk
include src/attach/local.mk
include src/caller/local.mk
include src/kview/local.mk
include src/replay/local.mk
include src/requests/local.mk
include src/files/local.mk
include src/locks/local.mk
include src/govdir/local.mk
include src/mount/local.mk
include src/ctl/local.mk
include src/doorway/local.mk
include src/copy/local.mk
include src/zk/local.mk
include src/doors/local.mk
include src/govcommon/local.mk
include src/gov/local.mk
include src/govhosts/local.mk
include src/govhistory/local.mk
include src/govrules/local.mk
include src/govimport/local.mk
include src/govtop/local.mk
include src/web/local.mk
include src/bucket/local.mk
include src/vault/local.mk
include src/archiver/local.mk
include man/local.mk
include examples/local.mk
include tests/local.mk

govfsd_SOURCES = src/govfsd.c src/hook.c src/hook.h src/importer.c src/importer.h \
	src/leap.c src/leap.h \
	src/options.c src/options.h src/outlets.c src/outlets.h \
	src/signals.c src/signals.h src/successor.c src/successor.h
govfsd_LDADD = $(COMMON_LIBS) $(FUSE_LIBS) $(RAFT_LIBS) $(SYSTEMD_LIBS) $(URING_LIBS)
