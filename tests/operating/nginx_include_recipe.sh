# "Reload nginx" as docs/services.md printed it up to 0.7.0: nginx reads its files from the mount.
# Hosts that followed it must keep working.
# shellcheck shell=bash
mkdir -p /gov/config/web /etc/govfs/reload
echo 'include /gov/config/web/*.conf;' > /etc/nginx/conf.d/govfs.conf
cat > /etc/govfs/reload/nginx.conf <<'END'
PATHS=/gov/config/web
COMMAND='govfs-reload-service nginx'
END
systemctl enable --now govfs-reload@nginx
