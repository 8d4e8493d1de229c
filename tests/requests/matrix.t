#!/usr/bin/env bash
# Permissions, token scopes and rules give the same verdict on every interface: see matrix.py.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/nacos/helpers.sh"
. "$GOV_SRC/tests/apollo/helpers.sh"
need_mounts
need curl python3 setfacl
need_h2
patient_up 1
install "$GOV" "$tmp/gov" # the build directory may be closed to other users
WEB_LINK=$(cluster web 1) || bail_out "the web server does not start"
export WEB_LINK
gateway=$(cluster zookeeper) || bail_out "the gateway does not start"
echo 'nacos_auth = password' >> "$DIR/1/govfs.conf"
NACOS=$(cluster nacos) || bail_out "the Nacos gateway does not start"
echo 'etcd_auth = password' >> "$DIR/1/govfs.conf"
ETCD=$(cluster etcd) || bail_out "the etcd gateway does not start"
chmod 755 "$(host 1)"/{etcd,nacos}
apollo_up
export NACOS ETCD
PYTHONPATH=$PYTHONPATH:$GOV_SRC/tests/etcd run_actors requests/matrix.py "$gateway"
done_testing
