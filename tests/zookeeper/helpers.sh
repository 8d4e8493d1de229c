# shellcheck shell=bash
# Shared by the tests that mix ZooKeeper requests with file operations.

# Starts the gateways of the cluster in $DIR, and points client() at the first.
gateway_up() {
	gateway=$(cluster zookeeper) || bail_out "the gateway does not start"
	gateway=${gateway%%[[:space:]]*}
}

# client CODE: runs Python with a session `c'.  attempt() returns the error of a refused request.
client() {
	python3 -c "from zk import *
def attempt(request, *args):
    try: return request(*args)
    except Refused as e: return str(e)
def next_number(path):
    name = c.create(path + '/n-', b'', SEQUENTIAL)
    c.delete(name)
    return int(name[-10:])
gateway = '$gateway'
c = Client(gateway)
c.auth('anna:pw')
c.sync()
$1"
}
