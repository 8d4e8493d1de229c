# upgrades.sh: feature levels, for tests that run the last release.  Source it after lib.sh.
# shellcheck shell=bash

# newest_level [PROGRAM_DIRECTORY]: of this build, or of a release that need_release has built
newest_level() {
	local src=$GOV_SRC
	[ "${1:-$GOV_BUILD}" = "$GOV_BUILD" ] || src=$1/../src
	find "$src/src" -name command.h -exec sed -n 's/.*LEVEL_NEWEST = \([0-9]*\),/\1/p' {} +
}

# uses_newest_level HOST [PROGRAM_DIRECTORY]: the host has logged that level of those programs
uses_newest_level() {
	grep -q "level $(newest_level "${2:-}")\(: it is\| is now\) in use" "$DIR/$1/log"
}
