#!/usr/bin/env bash
# Every file command gives the same output, exit status and tree with the mount and the control
# socket, with only the socket, with only the mount, and with a URL.
# shellcheck source=tests/lib.sh disable=SC2016
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
# shellcheck source=tests/requests/transports.sh
. "$GOV_SRC/tests/requests/transports.sh"
need_mounts
need getfattr jq perl setfacl setpriv unshare
patient_up 1
install -D "$GOV" "$tmp/bin/gov" # the build directory may be closed to other users
PATH=$tmp/bin:$PATH
M=$(host 1)
URL=$(cluster web 1 | cut -d/ -f1-3)
gov token --mount "$M" create transports > "$tmp/token"
cd "$tmp" || exit

mkdir -p source/sub
echo '{}' > source/a.json
echo secret > source/sub/key
chmod 600 source/sub/key
ln -s a.json source/link
tar -cf source.tar -C source .
printf '%s\n' '--- a/a.json' '+++ b/a.json' '@@ -1 +1 @@' '-{}' '+[]' > change.patch

# What only system calls can make, for the backups.
fill() {
	local d=$M/config/$1/saved
	mkdir -p "$d/sub" "$d/beats"
	echo one > "$d/file"
	ln "$d/file" "$d/sub/twin"
	setfattr -n user.binary -v 0x00ff "$d/file"
	chown 4001:4002 "$d/file"
	setfacl -m u:4003:r,o::- "$d/file"
	setfacl -d -m g:4004:rx "$d/sub"
	setfattr -n gov.check -v '*.json: json' "$d/sub"
	setfattr -n gov.lifetime -v ttl=1h "$d/beats"
	echo alive > "$d/beats/a"
	touch -d 2020-01-02 "$d/file" "$d/sub"
	mkdir "$d.large"
	for n in 1 2 3 4 5; do yes "$n" | head -c 1M > "$d.large/$n"; done
	ln "$d.large/1" "$d.large/twin"
}

# The session has one command per line.  R is the revision after the previous command.
cat > session <<'END'
gov mkdir -p $D/app/deep
gov mkdir $D/app
echo 1 | gov put --print-rev -m first $D/app/n
echo 2 | gov put --if-rev $R --json $D/app/n
echo 3 | gov put --if-rev 1 $D/app/n
echo 4 | gov put -p $D/app/new/n
gov cat --json $D/app/n
gov cat --strict $D/app/none
gov apply -n source $D/app
gov apply source $D/app
gov apply --json source.tar $D/tar
gov apply change.patch $D/tar
gov apply change.patch $D/tar
gov apply --delete --check 'test -e a.json' source $D/app
gov diff $((R - 1)) $D/app
gov restore -n --to $((R - 1)) $D/app
gov restore --json --to $((R - 1)) $D/app
VISUAL='sed -i s/2/5/' gov edit $D/app/n
gov blame --json $D/app/n
gov log --json $D/app/n | jq -c '[.rev, .message]'
gov rm --if-rev 1 $D/app/n
gov rm $D/app
gov rm -r $D/app/sub
gov undelete $D/app/sub
gov attr --mode 640 --owner 4001 $D/app/n
gov attr $D/app/n user.note hello
gov attr $D/app gov.check '*.json: json'
gov attr $D/app/deep gov.freeze '2001-01-01 - 2001-01-02 Europe/Berlin'
gov attr $D/app/deep gov.freeze '2001-01-01 - 2001-01-02 Nowhere/Atall'
gov attr $D/app/deep
gov rules --json $D/app/a.json | jq -c 'del(.path)' # relative without a mount
echo '{' | gov put $D/app/a.json
gov ttl $D/app/new 10m
gov ttl $D/app/new never
gov ls -r $D/app
echo 6 | gov put --confirm 1h $D/app/n
gov confirm --undo $D/app/n
gov attr $D/tar gov.approve '1 from root'
echo 7 | gov put $D/tar/n
gov restore $D/tar/a.json
gov proposals $WHERE --json | jq -sc "map(select(.path | contains(\"/$WAY/\")).state)"
gov approve $WHERE $(gov proposals $WHERE --json | jq -s 'map(.id) | max')
gov reject $WHERE -m no $(gov proposals $WHERE --json | jq -s 'map(.id) | max')
gov rm -r $D/saved/file $D/saved/sub $D/saved/beats
gov restore -n --from backup.tar $D/saved/file
gov restore --from backup.tar --confirm 1h $D/saved/file
gov attr $D/saved/file
gov confirm $D/saved/file
gov restore --from backup.tar $D/saved
for n in 1 2 3 4 5; do echo x | gov put $D/saved.large/$n; done
gov restore --from backup.tar $D/saved.large
gov restore --from backup.tar $D/none
echo 8 | gov put $D/app/n
gov note $WHERE $R why
gov show $WHERE --json $R | jq -c '[.rev, .diff, .message]'
gov watch --json --since $((R - 1)) --count 1 $D/app | jq .rev
gov sync $D
echo 9 | gov rollout --rings all --manual --detach $D/app/n - > /dev/null
gov rollout --abort $D/app/n > /dev/null
gov cat --strict $D/app/n
gov quota --json $D/app | jq -c 'del(.history)'
gov health $WHERE --json | jq .name
gov put $D/app/empty.json
echo '{' | gov put --json $D/app/a.json | jq -e '.refusal == "validation_failed"'
gov why --json $D/app/a.json | jq -e '.text | test("validator")'
gov cat --json $D/app/none | jq -e '.refusal == "not_found"'
gov rm $D/app/a.json; echo '[1]' | gov put $D/app/link && gov cat $D/app/a.json
gov ttl 5m $D/app/new
gov sync --all $D
gov sync --loaded --timeout 1s $D/app/n
echo 10 | gov rollout --rings all --wait 1s --health-check true $D/app/n - > /dev/null
echo 11 | gov rollout --rings all --wait 1s --health-check false $D/app/n - > /dev/null
gov rollout --status --json $D/app/n | jq -c '[.state, .cause]'
gov services $WHERE --json web | jq -c '[.name, .disabled]'
gov services $WHERE web --disable one && gov services $WHERE web --enable one
gov status $WHERE --json | jq -c '[.name, .health, (.hosts | length)]'
rm -f log; gov watch -n 1 $D/app 2> log > seen & await log; gov rm $D/app/n; wait $! && cat seen
END
cat > play <<'END'
# These need a host.
gov() {
	case ${GOV_URL:+url}:$1 in
	url:ttl | url:note | url:quota) socket_gov "$@" ;;
	url:why) echo '{' | socket_gov put "$3"; socket_gov "$@" ;; # it explains only local writes
	*) command gov "$@" ;;
	esac
}
socket_gov() { GOV_URL='' GOV_STATE=$STATE command gov "$@"; }
await() { for _ in {1..1000}; do [ -s "$1" ] || sleep 0.05; done; }
while IFS= read -r line <&3; do
	R=$(gov status --json "$D")
	R=${R#*\"rev\":} R=${R%%,*}
	echo "\$ $line"
	eval "$line" 2>> "errors.$WAY"
	echo "exit $?"
done 3< session
END

describe() {
	(cd "$1" && find . -printf '%p %y %m %U:%G %n %l\n' | sort &&
	    find . -type f -exec cksum {} + | sort -k 3 &&
	    find . ! -type l | sort | xargs getfattr -d -m - -e hex &&
	    find . ! -type l | sort | xargs getfattr -n gov.lifetime)
}
times() { (cd "$1" && find . ! -path './beats/*' -printf '%p %T@\n' | sort); }
# Revisions are counted from the start of the session.  History also names a token's owner.
normalize() {
	perl -pe 's/root \(root\)/root/; s/'"$1"'/WAY/g;
	    s/("(?:rev|was)":|revision |^\[|^(?=\d+$))(\d+)/
	    $1 . ($2 > '"$2"' ? "+" . ($2 - '"$2"') : $2)/ge;
	    s/(proposal |"proposal":)\d+/$1N/g; s/\d{4}-\d\d-\d\d[T ][\d:.]+( ?[-+]\d{4}|Z)?/TIME/g'
}

by_url() {
	STATE=$(state 1) socket_only env -u GOV_STATE GOV_URL="$URL" GOV_API_TOKEN_FILE=token "$@"
}
mkdir "$M/status/web"
gov ttl "$M/status/web" 1h
echo 192.0.2.1:80 > "$M/status/web/one"
ways=(both socket_only mount_only by_url)
for way in "${ways[@]}"; do fill "$way"; done
gov backup -m "$M" backup.tar > /dev/null
for way in "${ways[@]}"; do
	d=$M/config/$way
	saved=$(describe "$d/saved"; times "$d/saved"; describe "$d/saved.large")
	start=$(rev 1)
	where="--mount $M"
	[[ $way != socket_only && $way != by_url ]] || where=
	D=$d WAY=$way WHERE=$where "$way" bash play < /dev/null |
	    normalize "$way" "$start" > "output.$way"
	sync_host "$M"
	describe "$d" > "tree.$way"
	is "$(describe "$d/saved"; times "$d/saved"; describe "$d/saved.large")" "$saved" \
	    "$way: a restore from a backup brings back attributes, times and hard links"
done

is "$(sed -n 's/^exit //p' output.both | xargs)" "0 4 0 0 4 0 0 1 0 0 0 0 1 0 0 0 0 0 0 0 4 1 0 0 \
0 0 0 0 1 0 0 1 0 2 0 0 0 0 9 9 0 1 0 0 0 0 0 0 0 0 0 1 0 0 0 0 0 0 0 0 0 0 1 0 0 0 0 0 \
0 1 0 1 0 0 0 0 0" \
    "the exit statuses are the expected ones"
like "$(cat output.both)" '*Europe/Berlin\[CET*' "gov attr resolves the name of a time zone"
like "$(cat tree.both)" '*./app/sub/key f 600 *' "gov apply keeps a private file private"
for way in "${ways[@]:1}"; do
	is "$(diff output.both "output.$way")" '' "$way: the same output and exit statuses"
	is "$(diff tree.both "tree.$way")" '' "$way: the same tree"
done
done_testing
