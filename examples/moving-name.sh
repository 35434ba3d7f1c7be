#!/bin/sh
# Shows a name that moves to a standby when its web server dies. Run it on Linux with
#
#   router-hosts dev --run sh examples/moving-name.sh [PORT]
#
# It starts two web servers on loopback with python3, gives them one name with a check,
# and kills the first one. It prints every step and stops at the first error.
set -eu

: "${ROUTER_HOSTS_DEV:?run this script with: router-hosts dev --run sh examples/moving-name.sh}"
port=${1:-8080}
export ROUTER_HOSTS_FORMAT=table

step() {
    printf '\n== %s\n' "$*"
}

# Starts a web server at this address, and prints its process id once it listens.
web_server() {
    python3 -c '
import http.server, os, socketserver, sys

class Health(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(200)
        self.end_headers()

socketserver.TCPServer.allow_reuse_address = True
server = socketserver.TCPServer((sys.argv[1], int(sys.argv[2])), Health)
process = os.fork()
if process:
    print(process)
else:
    for stream in (1, 2):
        os.dup2(os.open(os.devnull, os.O_WRONLY), stream)
    server.serve_forever()
' "$1" "$port"
}

# Waits for up to a minute until the hosts file of every node has this address for www.lan.
until_published() {
    tries=0
    for file in "$ROUTER_HOSTS_DEV"/n*/hosts; do
        until grep -qx "$1 www.lan" "$file"; do
            tries=$((tries + 1))
            if [ "$tries" -ge 600 ]; then
                echo "$file does not have $1" >&2
                exit 1
            fi
            sleep 0.1
        done
    done
    grep www.lan "$ROUTER_HOSTS_DEV"/n*/hosts
}

stop_servers() {
    for server in $primary $standby; do kill "$server"; done
}

step "start two web servers"
primary='' standby=''
trap stop_servers EXIT
trap 'exit 130' INT TERM
primary=$(web_server 127.0.0.2)
standby=$(web_server 127.0.0.3)

step "give them one name"
router-hosts failover set www.lan --to 127.0.0.2 --to 127.0.0.3 --check "http:$port/health" --wait
until_published 127.0.0.2

step "kill the first one"
kill -9 "$primary"
primary=''
until_published 127.0.0.3

step "the verdict, and the log"
router-hosts failover show www.lan
router-hosts log --failover www.lan
