#!/bin/sh
# An unchanged curl meets each fault of DNS, and follows a name that moves to a standby. Run it on Linux with
#
#   router-hosts dev --system-dns --require-faults --run sh examples/system-dns.sh [PORT]
#
# It starts two web servers on loopback with python3. It prints every step and stops at the first surprise.
# To test your own program, use `router-hosts dev --test`: docs/guides/ci.md.
set -eu

: "${ROUTER_HOSTS_DNS:?run this script with: router-hosts dev --system-dns --run sh examples/system-dns.sh}"
port=${1:-8080}
export ROUTER_HOSTS_FORMAT=table no_proxy='*'

step() {
    printf '\n== %s\n' "$*"
}

# Starts a web server at this address, and prints its process id once it listens. `dev` ends it.
web_server() {
    python3 -c '
import http.server, os, socketserver, sys

class Empty(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(200)
        self.end_headers()

socketserver.TCPServer.allow_reuse_address = True
server = socketserver.TCPServer((sys.argv[1], int(sys.argv[2])), Empty)
process = os.fork()
if process:
    print(process)
else:
    for stream in (1, 2):
        os.dup2(os.open(os.devnull, os.O_WRONLY), stream)
    server.serve_forever()
' "$1" "$port"
}

# Runs curl with any further options, and compares the result: the server that has answered, or the error.
expect() {
    expected=$1
    shift
    result=$(curl --silent --write-out '%{remote_ip}' "$@" "http://www.lan:$port/") || case $? in
        6) result='no address' ;;
        7) result='no connection' ;;
        28) result='too slow' ;;
        *) result="exit status $?" ;;
    esac
    echo "curl: $result"
    [ "$result" = "$expected" ] || { echo "expected: $expected" >&2 && exit 1; }
}

# Replaces the fault of the name.
fault() {
    step "$@"
    router-hosts chaos dns www.lan "$@"
}

step "two web servers with one name"
primary=$(web_server 127.0.0.2)
web_server 127.0.0.3 >/dev/null
router-hosts failover set www.lan --to 127.0.0.2 --to 127.0.0.3 --check "http:$port/" --interval 500ms --wait
expect 127.0.0.2

# One attempt of 2 s, where glibc would make two of 5 s.
export RES_OPTIONS='timeout:2 attempts:1'
for kind in --nxdomain --servfail --refused --timeout; do
    fault $kind
    expect 'no address'
    router-hosts assert queried www.lan --fault "${kind#--}"
    router-hosts chaos heal www.lan
    expect 127.0.0.2
done

fault --delay 500ms
expect 'too slow' --max-time 0.2
expect 127.0.0.2

fault --answer 127.0.0.66
expect 'no connection'

fault --truncate
expect 127.0.0.2

fault --stale
kill -9 "$primary"
# A node's own port has no faults.
node=$(python3 -c 'import json, sys; print(json.load(sys.stdin)["nodes"][0]["dns"])' <"$ROUTER_HOSTS_DEV/ready.json")
router-hosts assert resolves www.lan 127.0.0.3 --server "$node" --within 60s
expect 'no connection'

step "without a fault, curl follows the name to the standby"
router-hosts chaos heal www.lan
router-hosts assert resolves www.lan 127.0.0.3 --within 60s
expect 127.0.0.3

step "the queries"
router-hosts chaos dns --queries www.lan --type A
