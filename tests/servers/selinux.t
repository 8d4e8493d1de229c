#!/usr/bin/env bash
# nginx reads its files from the mount, in a qemu guest that enforces Debian's SELinux policy.
# The guest has no network, and reports each result as a line "@NAME VALUE" on its console.
# shellcheck disable=SC2016,SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/servers/helpers.sh"
[ "$(uname -m)" = x86_64 ] || skip_all 'the guest is amd64'
need_container
"$GOV_SRC/examples/deps" kernel || bail_out 'cannot install qemu'
guest=$debians/selinux-$suite root=$tmp/root

# The cloud kernel mounts ext4 on NVMe without an initrd.
build_guest() {
	derive_root "$image" "$guest" \
	    'kmod, policycoreutils, selinux-policy-default, selinux-utils' '
		mkdir /tmp/kernel && cd /tmp/kernel
		apt-get -qq download $(apt-cache depends linux-image-cloud-amd64 |
		    sed -n "s/ *Depends: //p")
		dpkg-deb -x ./*.deb .
		mv boot/vmlinuz-* /vmlinuz
		find . -name "fuse.ko*" -exec mv {} /opt \;
		rm -r /tmp/kernel /var/lib/apt/lists/*
		apt-get clean'
}
cached "$guest" "$(cat "$image/complete")" build_guest

# The policy lets nginx listen on port 8080.
block() { guide_blocks services.md | awk -F '\t' -v n="$1" '$1 == "Reload nginx" && $2 == n' |
    cut -f 4- | sed 's/8000/8080/; s/--timeout 1m/--timeout 10m/'; }
mkdir -p "$tmp"/upper/{opt,etc/systemd/system}
cp "$GOV_SRC/tests/operating/nginx_include_recipe.sh" "$tmp/upper/opt/set-up"
block 2 > "$tmp/upper/opt/change"
cat > "$tmp/upper/opt/test" <<'END'
report() { echo "@$1 $(eval "$2" 2>&1 | tr '\n' ' ')"; }
change() { sed "s/hello/$1/" /opt/change | bash -e > /dev/null; curl -s 127.0.0.1:8080; }
insmod /opt/fuse.ko*
setenforce 1
report mode getenforce
advice=$(gov init --listen 127.0.0.1:7440 2>&1)
report advice 'echo "$advice"'
report untouched 'grep -c selinux /etc/govfs/govfs.conf; getsebool httpd_use_fusefs'
systemctl start nginx
report domain 'cat /proc/$(cat /run/nginx.pid)/attr/current | tr -d "\0"'
bash -e /opt/set-up
report none 'change none; echo $?'
$(grep -o "setsebool [^']*" <<< "$advice" | sed 's/ -P//')
report boolean 'change boolean'
setsebool httpd_use_fusefs off
sed -i "/^\[host\]/a $(grep -o "selinux_context = [^']*" <<< "$advice")" /etc/govfs/govfs.conf
systemctl stop govfs
systemctl start govfs
report context 'change context'
report label 'stat -c %C /gov/config/web/site.conf'
report end getenforce
END
cat > "$tmp/upper/etc/systemd/system/test.service" <<'END'
[Unit]
Wants=multi-user.target
After=multi-user.target
SuccessAction=poweroff-immediate
FailureAction=poweroff-immediate
[Service]
ExecStart=runcon unconfined_u:unconfined_r:unconfined_t:s0-s0:c0.c1023 /bin/bash /opt/test
Environment=HOME=/root
StandardOutput=tty
TTYPath=/dev/ttyS0
END

# This machine needs no SELinux to write the labels, and mke2fs copies them.
unshare --mount --pid --fork sh -ec '
	mount -t overlay -o "lowerdir=$0,upperdir=$1/upper,workdir=$1/work" root "$2"
	mount -t proc proc "$2/proc"
	chroot "$2" sh -ec "dpkg -i /govfs.deb; systemctl mask getty.target
	    setfiles -F -e /proc /etc/selinux/default/contexts/files/file_contexts /"
	umount "$2/proc"
	mke2fs -q -t ext4 -d "$2" "$1/disk" 4G' "$guest" "$tmp" "$root" > "$tmp/log" 2>&1 ||
    bail_out "cannot build the disk: $(tail -n 5 "$tmp/log")"
# -icount ties the guest's clock to its instructions, so slow emulation causes no timeouts.
options='root=/dev/nvme0n1 rootwait rw init=/lib/systemd/systemd systemd.unit=test.service'
options+=' security=selinux enforcing=0 console=ttyS0 quiet panic=-1 mitigations=off'
timeout --foreground 50m qemu-system-x86_64 -accel tcg -icount shift=0,sleep=off -m 1024 \
    -nodefaults -nic none -display none -serial stdio -no-reboot -kernel "$guest/vmlinuz" \
    -drive "file=$tmp/disk,format=raw,if=none,id=disk,cache=unsafe" \
    -device nvme,drive=disk,serial=1 -append "$options cryptomgr.notests" < /dev/null |
    tr -d '\r' > "$tmp/console"

reported() { sed -n "s/ $//; s/.*@$1 //p" "$tmp/console"; }
is "$(reported mode) $(reported end)" 'Enforcing Enforcing' 'the guest enforces the policy'
like "$(reported domain)" '*:httpd_t:*' 'nginx is confined'
like "$(reported advice)" '*SELinux*httpd_use_fusefs*selinux_context*' 'init names both remedies'
is "$(reported untouched)" '0 httpd_use_fusefs --> off' 'and applies neither'
is "$(reported none)" 7 'without a remedy, nginx does not open the port'
is "$(reported boolean)" boolean 'with the boolean, it serves a change'
is "$(reported context)" context 'with selinux_context, it does too'
is "$(reported label)" system_u:object_r:etc_t:s0 'and the files have that label'
[ "$tap_failed" = 0 ] || diag "$(tail -n 60 "$tmp/console")"
done_testing
