#!/usr/bin/env bash
# A real program that reloads its configuration, on each of three hosts: dnsmasq --hostsdir.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need dnsmasq python3 vim
patient_up 3
file=$(host 1)/config/dns/hosts

mkdir "${file%/*}"
echo '192.0.2.1 db.test' > "$file"
ports=()
for i in 1 2 3; do
	sync_host "$(host $i)"
	ports+=("$(free_port)")
	dnsmasq --no-daemon --conf-file=/dev/null --no-resolv --no-hosts --bind-interfaces \
	    --listen-address=127.0.0.1 --port="${ports[-1]}" --hostsdir="$(host $i)/config/dns" \
	    2> "$tmp/dnsmasq.$i" &
done

# all_answer ADDRESS: each dnsmasq resolves db.test to that address, and to no other
all_answer() {
	python3 - "$1" "${ports[@]}" <<-'PY'
	import socket, sys
	QUERY = b'\0\1\1\0\0\1\0\0\0\0\0\0\2db\4test\0\0\1\0\1'
	for port in sys.argv[2:]:
	    with socket.socket(type=socket.SOCK_DGRAM) as server:
	        server.settimeout(1)
	        server.sendto(QUERY, ('127.0.0.1', int(port)))
	        reply = server.recv(512)
	    if reply[6:8] != b'\0\1' or socket.inet_ntoa(reply[-4:]) != sys.argv[1]:
	        sys.exit(1)
	PY
}

ok "dnsmasq has loaded the file on every host" wait_for 5 all_answer 192.0.2.1
echo '192.0.2.2 db.test' > "$file"
ok "W4: it follows a redirection" wait_for 5 all_answer 192.0.2.2
sync_host "$(host 2)"
vim -u NONE -i NONE -N -es -c 's/2\.2/2.3/' -c wq "$(host 2)/config/dns/hosts"
ok "W4: an edit with vim on another host" wait_for 5 all_answer 192.0.2.3
gov put "$file" <<< '192.0.2.4 db.test'
ok "W4: gov put" wait_for 5 all_answer 192.0.2.4
gov restore "$(host 3)/config/dns/hosts" > /dev/null
ok "W4: and gov restore" wait_for 5 all_answer 192.0.2.3
done_testing
