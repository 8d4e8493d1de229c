#!/usr/bin/env bash
# The package and the installer refuse an upgrade after which a gateway would not start.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
make_tmp
etc=$tmp/etc/govfs
mkdir -p "$etc/clusters"
check() {
	DPKG_ROOT=$tmp GOV_STATE=$tmp/none "$GOV_SRC/examples/check-upgrade" 2>&1
	echo "exit $?"
}
configure() { printf '%s\n' '[doors]' "${@:2}" > "$etc/$1"; } # FILE LINE...

is "$(check)" 'exit 0' 'a host without a configuration is ready'
for key in zookeeper etcd nacos apollo; do
	configure govfs.conf "$key = 2379" "# ${key}_auth = none"
	like "$(check)" "*set ${key}_auth*$etc/govfs.conf*exit 1" "$key needs its key"
	configure govfs.conf "$key=2379" "${key}_auth: local"
	is "$(check)" 'exit 0' 'and is ready with it'
done
configure govfs.conf '# etcd = 2379' 'nacos =' 'etcd_members = a=http://a:1'
is "$(check)" 'exit 0' 'a disabled gateway needs no key'
configure govfs.conf 'etcd = ""' 'nacos = # off' '[members]' 'apollo = 10.0.0.1:7440'
is "$(check)" 'exit 0' 'nor does an empty value in quotes, a comment, or a host of that name'
configure govfs.conf 'etcd = 2379' 'Etcd_Auth = "local" # or none'
is "$(check)" 'exit 0' 'the key may be in capitals'
for lines in 'ETCD = 2379' $'etcd = 2379\netcd_auth = # none' $'etcd = 2379\netcd_auth = \'\''; do
	configure govfs.conf "$lines"
	like "$(check)" '*set etcd_auth*exit 1' "the key is missing in ${lines@Q}"
done
for encoding in UTF-8 UTF-16LE UTF-16BE; do
	printf '\357\273\277[Doors]\r\n\tetcd = 2379\r\netcd_auth =\r\n' |
	    iconv -f UTF-8 -t $encoding > "$etc/govfs.conf"
	like "$(check)" '*set etcd_auth*exit 1' "a Windows file in $encoding is read"
done
printf '[doors]\retcd = 2379\r' > "$etc/govfs.conf"
like "$(check)" '*set etcd_auth*exit 1' 'a carriage return alone ends a line'
configure govfs.conf $'\302\240etcd\302\240= 2379'
like "$(check)" '*set etcd_auth*exit 1' 'a no-break space, as pasted from a web page, is a space'
printf '\357\273\277[doors]\n\302\240etcd\302\240= 2379\n' | iconv -f UTF-8 -t UTF-16LE \
    > "$etc/govfs.conf"
like "$(check)" '*set etcd_auth*exit 1' 'also in UTF-16'
configure govfs.conf 'etcd = 2379' $'etcd_auth\302\240= local'
is "$(check)" 'exit 0' 'and hides no key that is set'
rm "$etc/govfs.conf"
configure clusters/team.conf 'etcd = 2379' 'etcd_auth ='
like "$(check)" '*set etcd_auth*team.conf*exit 1' "a partition's gateway needs one"
done_testing
