#!/usr/bin/env bash
# The Containerfile compiles govfs and builds the image, from a base with only a minimal Debian.
# If GOV_PACKAGE names a package, the image installs that instead.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/deploy/minimal_root.sh"
need_minimal_root
flock "$GOV_SRC/examples/deps" "$GOV_SRC/examples/deps" deploy || bail_out 'cannot install buildah'
export BUILDAH_ISOLATION=chroot
deploy=$GOV_SRC/examples/deploy
builder() { buildah --root "$tmp/buildah" --runroot "$tmp/runroot" --storage-driver vfs "$@"; }

context=$GOV_SRC source=compiled
if [ -n "${GOV_PACKAGE:-}" ]; then
	context=$tmp/context source=prebuilt
	install -D "$GOV_PACKAGE" "$context/build/govfs_0.deb"
	install -D -t "$context/examples/deploy" "$deploy/govfs-container"
fi

build_image() {
	builder from --name base scratch && with_minimal_root builder add -q base "$minimal/12" / &&
	    builder config --env DEB_BUILD_OPTIONS=noopt --env DEB_CFLAGS_APPEND=-g0 base &&
	    builder commit -q --rm base base &&
	    builder build --pull-never -t govfs -f "$deploy/Containerfile" \
	    --ignorefile "$deploy/Containerfile.dockerignore" --build-arg BASE=localhost/base \
	    --build-arg PACKAGE=$source "$context" && builder from --pull-never --name host govfs
} > "$tmp/log" 2>&1
TMPDIR=/tmp build_image || bail_out "the image is not built: $(tail -n 30 "$tmp/log")"

is "$(builder run host id -u)" 7440 'the image runs as its own user'
nok 'it has no compiler' builder run host test -e /usr/bin/cc
for program in gov govfsd govfs-doors; do
	like "$(builder run host $program --version)" 'gov* [0-9]*' "$program runs in it"
done
done_testing
