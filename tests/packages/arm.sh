#!/bin/sh
# Lets a node for another processor join a cluster of two x86-64 nodes under emulation, as root:
#
#   tests/packages/arm.sh arm64|armhf [PROGRAM ARM-PROGRAM]
#
# Without programs, it builds and tests the normal one and the one for routers; rustup provides the standard library.
# The nodes are in a network namespace of their own. Without root or a tool, the script prints `not run`, or fails with
# `ROUTER_HOSTS_REQUIRE_ROOT_TESTS=1`.
set -eu
cd "$(dirname "$0")/../.."
arch=${1:?arm64 or armhf}
shift
case $arch in
arm64) emulator=qemu-aarch64-static linker=aarch64-linux-gnu-gcc ;;
armhf) emulator=qemu-arm-static linker=arm-linux-gnueabihf-gcc ;;
*)
    echo "$arch is not one of arm64, armhf" >&2
    exit 2
    ;;
esac

if [ "${1:-}" != inside ]; then
    missing=
    [ "$(id -u)" = 0 ] || missing=root
    if [ $# = 0 ]; then
        # shellcheck source=dist/processor.sh
        . dist/processor.sh
        choose_processor "$arch"
        command -v "$linker" >/dev/null || missing=$linker
        rustup target add "$target" || missing="standard library for $target"
    fi
    for tool in ip "$emulator" setpriv unshare; do
        command -v "$tool" >/dev/null || missing=$tool
    done
    if [ -n "$missing" ]; then
        echo "not run: there is no $missing"
        [ "${ROUTER_HOSTS_REQUIRE_ROOT_TESTS:-}" != 1 ]
        exit
    fi
    if [ $# = 0 ]; then
        here=$(dist/build.sh amd64 router)
        for profile in router release; do
            there=$(dist/build.sh "$arch" $profile)
            tests/packages/arm.sh "$arch" "$here" "$there"
            [ $profile != router ] || dist/router-size.sh "$arch" "$there"
        done
        exit
    fi
    work=$(mktemp -d)
    trap 'rm -rf "$work"' EXIT
    # The kernel ends the nodes with the first process of the namespaces.
    setpriv --pdeathsig KILL unshare --net --pid --fork --kill-child --mount-proc \
        "$0" "$arch" inside "$work" "$(realpath "$1")" "$(realpath "$2")"
    exit
fi

work=$2
program=$3
ip link set lo up

fail() {
    echo "$*" >&2
    tail -n 20 "$work"/log.* >&2
    exit 1
}

# wait_for COMMAND...: until it succeeds, or for a minute.
wait_for() {
    for _ in $(seq 120); do
        ! "$@" >/dev/null 2>&1 || return 0
        sleep 0.5
    done
    fail "not within a minute: $*"
}

# client COMMAND...: a command for the cluster.
client() {
    "$program" --config "$work/1/client.toml" "$@"
}

# is_healthy NODES: whether all answer, and so many have a vote.
is_healthy() {
    status=$(client cluster status)
    echo "$status" | grep -q '"verdict": *"healthy"' &&
        [ "$(echo "$status" | grep -Ec '"role": *"(leader|voter)"')" = "$1" ]
}

# invitation: for one more node.
invitation() {
    client cluster invite | sed -n 's/.*"token": *"\([^"]*\)".*/\1/p'
}

"$program" cluster init --dir "$work/1" --name attic --address 127.0.0.1:50061 --no-service >/dev/null
"$program" serve --config "$work/1/node.toml" >"$work/log.1" 2>&1 &
wait_for client cluster status
"$program" cluster join "$(invitation)" --dir "$work/2" --name cellar --address 127.0.0.1:50062 --no-service >/dev/null
"$program" serve --config "$work/2/node.toml" >"$work/log.2" 2>&1 &
wait_for is_healthy 2

arm="$emulator $4"
$arm cluster join "$(invitation)" --dir "$work/3" --name nas --address 127.0.0.1:50063 --no-service >/dev/null
$arm serve --config "$work/3/node.toml" >"$work/log.3" 2>&1 &
wait_for is_healthy 3
$arm --config "$work/3/client.toml" host add --ip 10.9.0.7 --hostname nas.lan >/dev/null
for node in 1 2 3; do wait_for grep -q nas.lan "$work/$node/hosts"; done
echo "$arch: passed"
