#!/bin/sh
# Tests the third vote on sshfs, as root: with its cache the error names the mount option, and with that option a node
# continues alone.
#
#   tests/nas/sshfs.sh
#
# Each node has its own mount, and that its own SFTP server, without SSH in between. Everything runs in namespaces of its
# own. `ROUTER_HOSTS_PROGRAM` is a program to test instead of a new build. Without root or a tool, the script prints
# `not run`, or fails with `ROUTER_HOSTS_REQUIRE_ROOT_TESTS=1`.
set -eu
server=/usr/lib/openssh/sftp-server

if [ "${1:-}" != inside ]; then
    missing=
    [ "$(id -u)" = 0 ] || missing=root
    [ -e /dev/fuse ] || missing=/dev/fuse
    for tool in ip setpriv "$server" sshfs unshare; do command -v "$tool" >/dev/null || missing=$tool; done
    if [ -n "$missing" ]; then
        echo "not run: there is no $missing"
        [ "${ROUTER_HOSTS_REQUIRE_ROOT_TESTS:-}" != 1 ]
        exit
    fi
    script=$(realpath "$0")
    cd "${script%/*}/../.."
    program=${ROUTER_HOSTS_PROGRAM:-$(dist/build.sh amd64 router)}
    work=$(mktemp -d)
    trap 'rm -rf "$work"' EXIT
    # The kernel ends all processes and mounts of the test with its first process.
    setpriv --pdeathsig KILL unshare --mount --propagation private --net --pid --fork --kill-child --mount-proc \
        "$script" inside "$work" "$(realpath "$program")"
    exit
fi

work=$2
program=$3
cd "$work"
ip link set lo up
# With loopback addresses, the nodes would also accept a local folder.
ip address add 10.9.0.1/24 dev lo

fail() {
    echo "sshfs: $*" >&2
    tail -n 20 ./*.log >&2
    exit 1
}

# wait_for COMMAND...: until it succeeds, or for 100 attempts.
wait_for() {
    for _ in $(seq 100); do
        ! "$@" >/dev/null 2>&1 || return 0
        sleep 0.3
    done
    fail "no success: $*"
}

# client COMMAND...: a command for the cluster.
client() {
    "$program" --config attic/client.toml "$@"
}

has_two_voters() {
    [ "$(client cluster status | grep -Ec '"role": *"(leader|voter)"')" = 2 ]
}

# add_vote OPTION: mounts one new folder for each node with this option, and tries it.
add_vote() {
    mkdir "$1" "$1/nas" "$1/attic" "$1/cellar"
    for node in attic cellar; do sshfs -o "ssh_command=$work/server,$1" "nas:$work/$1/nas" "$1/$node"; done
    # With the cache, this listing is the answer for the next 20 s.
    ls "$1/attic" "$1/cellar" >/dev/null
    client cluster vote add "attic=$work/$1/attic" "cellar=$work/$1/cellar" >printed 2>&1
}

printf '#!/bin/sh\nexec %s\n' "$server" >server
chmod +x server
"$program" cluster init --dir attic --name attic --address 10.9.0.1:50061 --no-service >/dev/null
"$program" serve --config attic/node.toml >attic.log 2>&1 &
wait_for client cluster status
token=$(client cluster invite | sed -n 's/.*"token": *"\([^"]*\)".*/\1/p')
"$program" cluster join "$token" --dir cellar --name cellar --address 10.9.0.1:50062 --no-service >/dev/null
"$program" serve --config cellar/node.toml >cellar.log 2>&1 &
cellar=$!
wait_for has_two_voters

! add_vote dir_cache=yes || fail "a folder with a cache is accepted"
grep -q dir_cache=no printed || fail "the error does not name the option: $(cat printed)"
add_vote dir_cache=no || fail "$(cat printed)"
kill -KILL "$cellar"
client host add --ip 10.9.0.7 --hostname nas.lan --timeout 30s >/dev/null || fail "attic does not continue alone"
echo "sshfs: passed"
