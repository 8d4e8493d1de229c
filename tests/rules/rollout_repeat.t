#!/usr/bin/env bash
# A deployment that is run again, cancelled, or made from a copy.  h1 is the canary.
# shellcheck disable=SC2016,SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/operating/reloaders.sh"
. "$GOV_SRC/tests/upgrades.sh"
need_mounts
need jq setfattr setpriv
reloaders_up 3
wait_for 10 uses_newest_level 1
umask 022
cd "$tmp" || exit
app=$(on 1 app)
install -d -o 5001 "$app"
mkdir base && echo 0 | tee base/{f,g} > base/old
deployer() { quiet as_user 5001 5000 gov "$@"; }
deployer apply base "$app"
copy() { rm -rf work && cp -r base work && (cd work && eval "$1"); }
plan=(--rings 'host=h1,all' --wait 1h --manual)
roll() { deployer rollout --delete --replace "$app" work "${plan[@]}" "$@"; }
outcome() { # OPTION...
	local before
	before=$(field 1 app .id)
	roll "$@" || { cat out; return; }
	if [ "$(field 1 app .id)" = "$before" ]; then echo continued; else echo replaced; fi
}

# ---- Which rollout continues ----
for change in 'echo 1 | tee f > g' 'echo 1 | tee f > new; rm old; chmod +x g; ln -s f l; mkdir d'; do
	copy "$change" && roll --detach
	is "$(outcome --detach -m another)" continued "the same change continues its rollout: $change"
	for other in 'echo 2 > f' 'echo 0 > f' 'echo 1 > old' 'chmod +x f' 'touch more'; do
		copy "$change; $other"
		is "$(outcome --detach)" replaced "but not with: $other"
		copy "$change" && roll --detach
	done
done
for option in --rings=host=h2,all --wait=2h --confirm=1h --for=1h; do
	is "$(outcome --detach "$option") $(outcome --detach "$option") $(outcome --detach)" \
	    'replaced continued replaced' "$option makes another rollout"
done
plan=(--rings 'host=h1,all' --wait 1h)
is "$(outcome --detach)" replaced 'and so does the lack of --manual'
roll --dry-run
omits continuing 0 'a dry run continues nothing' cat out

# ---- --abort --own ----
exits 2 '--own needs --abort' deployer rollout --own "$app"
ok '--abort --own succeeds for another user' quiet gov rollout --abort --own "$app"
ok 'and for one file of the rollout' deployer rollout --abort --own "$app/f"
is "$(field 1 app .open)" true 'but neither ends it'
deployer rollout --abort --own "$app"
is "$? $(field 1 app .state)" '0 rolled_back' 'it ends your own'
ok 'and succeeds if there is none' deployer rollout --abort --own "$app"
ln -s app "$(on 1 alias)" && ln -s . "$(on 1 here)"
for path in alias/ here/app; do
	roll --detach
	deployer rollout --delete --replace "$(on 1 $path)" work "${plan[@]}" --detach
	said '*continuing*' "--replace finds the rollout through the link in $path"
	deployer rollout --abort --own "$(on 1 $path)"
	is "$? $(field 1 app .state)" '0 rolled_back' 'and so does --abort --own'
done

# ---- Approval ----
plan=(--rings 'host=h1,all' --wait 1s)
mkdir "$(on 1 ruled)" && mv "$app" "$(on 1 ruled)" && app=$(on 1 ruled/app)
setfattr -n gov.approve -v 1 "$app/.."
exits 9 'R2: the first run proposes' roll --health-check true
exits 9 'and so does the second' roll --health-check true
quiet gov approve --mount "$(host 2)" 1
ok 'after one approval, the next run finishes the rollout' roll --health-check 'true again'
is "$(versions ruled/app/new)" '1 1 1' 'on all hosts'
setfattr -x gov.approve "$app/.."
mv "$app" "$(on 1 '')" && app=$(on 1 app)

# ---- A rollout that cannot go on is still replaced ----
copy 'echo 3 > f'
roll --health-check 'kill -KILL $PPID' 2> /dev/null
is "$(field 1 app .open) $(outcome)" 'true replaced' 'if it awaits a health check that the run lacks'
plan=(--rings 'host=h1,all' --manual --detach)
copy 'echo 4 > f'
roll
setfattr -n gov.freeze -v Mon-Sun "$app"
is "$(outcome --break-glass -m outage) $(outcome --break-glass -m again)" 'replaced continued' \
    'or if only this run may bypass the freeze window'
setfattr -x gov.freeze "$app"
is "$(outcome)" replaced 'or only the earlier run'
deployer rollout --abort "$app"
app=$(on 3 app) roll
quiet gov member allow h3 config/app --mount "$(host 1)"
is "$(outcome)" continued 'a restricted host can have started a rollout that continues'
quiet gov member allow h3 config/other --mount "$(host 1)"
is "$(outcome)" replaced 'but not if that host may no longer write the files'
deployer rollout --abort "$app"
quiet gov member allow h3 config --mount "$(host 1)"
app=$(on 3 app) roll
cluster remove 3
is "$(outcome)" replaced 'or was removed'
deployer rollout --abort "$app"

# ---- Label links ----
label 2 env=prod
shop=$(on 1 shop)
mkdir -p "$shop"/{staging,prod,other} && touch "$shop"/{staging,prod}/db
ln -s '@{env:staging}' "$shop/current"
gov sync --all "$shop" > /dev/null
shop() { quiet gov rollout "$(on "$1" shop)" work --replace "${plan[@]}" "${@:2}"; }
for i in 1 2; do
	rm -r work && cp -r "$(on $i shop)" work
	for option in --delete --dry-run --message=content; do
		shop $i $option
		like "$?: $(cat out)" "1: *current*ln -sfn '@{env:staging}'*" \
		    "a link that h$i has expanded is refused with $option"
	done
done
ok 'another plain link passes' shop 1 --delete
ok 'also while the canary shows it' shop 1 --delete
quiet gov rollout --abort "$shop"
rm -r work
eval "$(sed -n "s|^ *\(cp -r \)/gov\(.*\)/web work.*|\1$(host 1)\2/shop work|p" \
    "$GOV_SRC/docs/changes.md")"
touch work/new
shop 1 --delete && quiet gov rollout --finish "$shop" && sync_host "$(host 2)"
is "$(readlink "$(on 2 shop/current)") $(ls "$(on 2 shop/new)")" "prod $(on 2 shop/new)" \
    "the guide's copy keeps the link"
tar -C "$shop" -cf copy.tar .
quiet gov apply copy.tar "$shop"
like "$?: $(cat out)" "1: *current*ln -sfn '@{env:staging}'*" 'gov apply refuses it too'
ln -sfn ./staging work/current
ok 'but accepts another spelling' quiet gov apply work "$shop"
is "$(getfattr -h --only-values -n gov.target "$shop/current" 2> /dev/null ||
    readlink "$shop/current")" ./staging 'and makes the link plain'

# ---- Old revisions ----
old=$(on 1 old) && mkdir "$old" && echo good > "$old/f" && cp -rp "$old" stale
good=$(gov sync "$old") && moment=$(date +%FT%T -d '+1 second')
has_passed() { [[ $(date +%FT%T) > $moment ]]; }
wait_for 10 has_passed
at_once=(--rings all --wait 1s --health-check true)
echo bad > "$old/f"
exits 4 'a stale copy does not revert a later change' quiet gov rollout "$old" stale "${at_once[@]}"
said '*changed since you copied it*--delete*' 'and the refusal names --delete'
ln -s "$(host 1)/.gov/rev/$good/config/old" linked
for source in "$(host 1)/.gov/"{"rev/$good","at/$moment"}/config/old linked/; do
	echo bad > "$old/f"
	quiet gov rollout "$old" "$source" "${at_once[@]}"
	is "$? $(< "$old/f")" '0 good' "an old revision is rolled out: ${source#"$(host 1)"/}"
done

mkdir "$old/open" && mkdir -m 700 "$old/closed"
for f in open/opened open/deleted closed/f; do echo secret > "$old/$f"; done
chmod 600 "$old/open/opened"
private=$(host 1)/.gov/rev/$(gov sync "$old")/config/old
echo clean > "$old/open/opened" && chmod 644 "$old/open/opened"
rm -r "$old/closed" && mkdir "$old/closed" && echo clean > "$old/closed/f"
for operands in open/opened open 'open --delete' closed; do
	read -r path option <<< "$operands"
	quiet gov rollout "$old/$path" "$private/$path" "${at_once[@]}" ${option:+"$option"}
	is "$? $(cat "$old"/{open/opened,closed/f} | xargs)" '1 clean clean' \
	    "a rollout publishes no old private content: $operands"
done
said "*gov restore --to*was private*cp -r*" 'and the refusal names the ways to go on'
chmod 600 "$old"/open/{opened,deleted} && rm "$old/open/deleted"
exits 1 'nor reopens a file that was restricted before its deletion' \
    quiet gov rollout "$old/open" "$private/open" --delete "${at_once[@]}"
quiet gov rollout "$old/open/opened" "$private/open/opened" "${at_once[@]}"
is "$? $(< "$old/open/opened")" '0 secret' 'a file that is private again gets its old content'
cp -r "$private/closed" accepted
quiet gov rollout "$old/closed" accepted "${at_once[@]}"
is "$? $(< "$old/closed/f")" '0 secret' 'and a copy is rolled out as it is'

# A restore of only the files in a would stop at the link, before it compared the readers of key.
linked=$old/linked
mkdir -p "$linked/a/b" && echo 1 > "$linked/a/b/f" && (umask 077 && echo secret > "$linked/key")
private=$(host 1)/.gov/rev/$(gov sync "$old")/config/old/linked
rm -r "$linked/a" && ln -s elsewhere "$linked/a"
echo clean > "$linked/key" && chmod 644 "$linked/key"
quiet gov rollout "$linked" "$private" --delete "${at_once[@]}"
is "$? $(< "$linked/key")" '1 clean' 'a directory that became a link hides no private content'
chmod 600 "$linked/key"
quiet gov rollout "$linked" "$private" --delete "${at_once[@]}"
is "$? $(cat "$linked"/{key,a/b/f} | xargs)" '0 secret 1' 'and returns if no content is published'

# ---- Large sources ----
truncate -s 4G large
# ASan cannot run in a limited address space, so it enforces the limit itself.
limited() (
	grep -qa __asan_init "$GOV" || ulimit -v 600000 || exit
	ASAN_OPTIONS=${ASAN_OPTIONS:-}:hard_rss_limit_mb=600 quiet gov "$@"
)
limited apply large "$shop"
said '*large: File too large*' 'gov apply refuses a 4 GB file without reading it'
limited rollout "$shop/new" large "${plan[@]}"
said '*exceeds*4 MiB*' 'and so does gov rollout'
limited rollout "$shop/new" - "${plan[@]}" < <(cat large)
said '*exceeds*4 MiB*' 'also from a pipe'
reloaders_done
