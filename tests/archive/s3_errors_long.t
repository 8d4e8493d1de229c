#!/usr/bin/env bash
# Expired tokens, throttling and truncated replies are retried, and turn no feature off.
# shellcheck source=tests/lib.sh disable=SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need jq openssl python3
STORE=s3.py
# shellcheck source=tests/archive.sh
. "$GOV_SRC/tests/archive.sh"

replies() { printf '%s\n' "$@" > "$tmp/replies" && mv "$tmp/replies" "$tmp/s3/replies"; }
error() { echo "<Error><Code>$1</Code></Error>"; }
survives() { replies "$@" && restores "$URL" 1 && [ ! -s "$tmp/s3/replies" ]; }
has_verdict() { [ -e "$(objects "$1")/owner" ] || reports 1 ".archive.trouble | test(\"400 $1\")"; }

store_up
patient_up 1
c=$(host 1)/config
echo text > "$c/file"
for code in ExpiredToken TokenRefreshRequired Throttling; do
	store_has "conditional=$code"
	ships "$code" 1
	ok "a lasting $code ends the attempt" wait_for 30 has_verdict "$code"
	nok '... and If-None-Match is not dropped' test -e "$(objects "$code")/owner"
done
for fault in plain conditional={,InvalidArgument}; do
	store_has "$fault"
	ships "${fault/=/-}" 1
	ok "a store without conditional writes works: $fault" \
	    wait_for 30 test -e "$(objects "${fault/=/-}")/head"
done

store_has
head -c 9M /dev/urandom | split -b 1M - "$c/large."
replies 'POST.*uploads= 200 <Result><Upl' 'POST.*uploadId 200   ' \
    'POST.*uploadId 200 <?xml version="1.0"?><CompleteMultipartUploadResult><Loc'
URL=$(url one)
ships one 1
wait_for 60 compgen -G "$(objects one)/tree/*" > /dev/null
# The store logs a request after it has created the object.
is_completion_retried() {
	grep '^POST.* /gov/one/.*uploadId' "$tmp/s3/requests" | uniq -c | grep '^ *3 ' > /dev/null
}
ok 'a truncated reply does not complete a multipart upload' wait_for 60 is_completion_retried
rm "$c"/large.*
checkpoints 1
archived 1
# From here on, only the restore makes requests.
sed -i '/^\[archive\]/,$d' "$DIR/1/govfs.conf"
cluster restart 1

codes=$(python3 -c 'from botocore.retries.standard import ThrottledRetryableChecker as checker
print(*checker._THROTTLED_ERROR_CODES)' 2> /dev/null) || codes='SlowDown Throttling'
for code in ExpiredToken TokenRefreshRequired $codes; do
	ok "a restore survives $code" survives "GET.*/tree/ 400 $(error "$code")"
done
ok 'and throttling with status 403' survives "GET 403 $(error RequestThrottled)"
ok 'and a truncated listing' survives 'list-type 200 <ListBucketResult><Contents>'
store_has listing=12
ok 'and listings that take 12 s' restores "$URL" 1
store_has
ok 'and a truncated error' survives 'GET 400 <Error><Code>Expi'
ok 'also one without any element' survives 'GET 400 <?xml version="1.0"?>'
for reply in "403 $(error AccessDenied)" "400 $(error InvalidToken)" '403 <html>' '307 '; do
	replies "GET.*/owner $reply"
	nok "this reply is final: $reply" fetched "$URL"
done
replies 'list-type 200 Welcome to this server'
fetched "$URL"
like "$(cat "$tmp/fetched.err")" '*not an S3 object listing*' 'so is a listing that is not XML'

store_has token=new
AWS_SESSION_TOKEN=old fetched "$URL"
like "$(cat "$tmp/fetched.err")" '*ExpiredToken; renew*' 'a token that stays expired is reported'
for token in old new; do
	jq -n --arg token $token '{Version: 1, AccessKeyId: env.AWS_ACCESS_KEY_ID,
	    SecretAccessKey: env.AWS_SECRET_ACCESS_KEY, SessionToken: $token}' > "$tmp/$token"
done
unset AWS_ACCESS_KEY_ID
export AWS_SHARED_CREDENTIALS_FILE=$tmp/credentials
(umask 077; echo "credential_process = cat $tmp/old && cp $tmp/new $tmp/old" > "$tmp/credentials")
ok 'credential_process replaces an expired token during a restore' restores "$URL" 1
done_testing
