#!/usr/bin/env bash
# Only the object store's own reply shows that an archive is absent.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need python3
make_tmp
export AWS_ACCESS_KEY_ID=govfs-test AWS_SECRET_ACCESS_KEY=govfs-test-secret no_proxy=127.0.0.1
mkdir -p "$tmp/s3/buckets/gov"
python3 "$GOV_SRC/tests/s3.py" "$tmp/s3" {tap_out}>&- {tap_err}>&- &
wait_for 5 test -s "$tmp/s3/port"
# exists BUCKET [REPLY...]: the replies replace the store's own
exists() {
	printf '%s\n' "${@:2}" | grep . > "$tmp/s3/replies"
	govfs-archive -c /dev/null exists \
	    "s3://$1/prod?endpoint=http://127.0.0.1:$(cat "$tmp/s3/port")" 2> /dev/null
}
page='GET:.* 404 <html>no route</html>'

exits 4 'an empty prefix holds no archive' exists gov
exits 4 'nor does a missing bucket' exists missing
exits 4 'a 404 without an error code counts if a listing confirms it' exists gov "$page"
exits 1 "a proxy's 404 for every request is no answer" exists gov "$page" "$page" "$page" "$page"
exits 1 'nor is a refusal of the second request' exists gov \
    'GET:.* 404 <Error><Code>NoSuchKey</Code></Error>' \
    'GET:.* 403 <Error><Code>AccessDenied</Code></Error>'
exits 1 'nor a missing directory' govfs-archive -c /dev/null exists "file://$tmp/disk" 2> /dev/null
done_testing
