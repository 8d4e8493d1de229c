# Shared by the tests of directory outputs.  Source it instead of lib.sh.
#
# A private output makes govfs-reload-service withhold messages on the whole machine, which would
# disturb other tests.  So the test gets its own /var/lib and /var/tmp.
# shellcheck shell=bash disable=SC2154
if [ -z "${GOV_OWN_MOUNTS:-}" ] && unshare --mount true 2> /dev/null; then
	GOV_OWN_MOUNTS=1 exec unshare --mount "$0"
fi
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/operating/reloaders.sh"
need_mounts
[ -n "${GOV_OWN_MOUNTS:-}" ] || skip_all 'mount namespaces are not permitted'
[[ ! "$GOV_SRC $GOV_BUILD ${TMPDIR:-}" =~ (^| )/var/(lib|tmp) ]] ||
    skip_all 'the sources, the build or TMPDIR are in /var/lib or /var/tmp'
mount -t tmpfs -o mode=755 none /var/lib
mount -t tmpfs -o mode=1777 none /var/tmp
umask 022

versions_of() { find "$(dirname "$1")/.${1##*/}.gov" -mindepth 1 -maxdepth 1 -type d | wc -l; }
