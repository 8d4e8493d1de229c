# "Reload HAProxy" as docs/services.md printed it up to 0.10.0: one file, and no govfs-render@.
# Hosts that followed it must keep working.
# shellcheck shell=bash
mkdir -p /gov/config/lb /etc/govfs/reload
test -e /gov/config/lb/haproxy.cfg || gov put /gov/config/lb/haproxy.cfg < /etc/haproxy/haproxy.cfg
cat > /etc/govfs/reload/haproxy.conf <<'END'
PATHS=/gov/config/lb
RENDER='cat /gov/config/lb/haproxy.cfg'
OUTPUT=/etc/haproxy/haproxy.cfg
CHECK='haproxy -c -f "$GOV_CANDIDATE"'
COMMAND='govfs-reload-service haproxy'
END
systemctl enable --now govfs-reload@haproxy
