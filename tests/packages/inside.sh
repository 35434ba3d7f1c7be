#!/bin/sh
# One root file system of run.sh, in namespaces of its own:
#
#   tests/packages/inside.sh KIND WORK PROGRAM
#
# WORK has the folder `root` and, except for `lookup`, the packages of two versions.
set -eu
export ROUTER_HOSTS_NO_LAN_PROBE=1
kind=$1
work=$2
program=$3
root=$work/root
here=$(cd "$(dirname "$0")" && pwd)

fail() {
    echo "$kind: $*" >&2
    for log in "$root/tmp/log" "$root/tmp/errors"; do [ ! -e "$log" ] || tail -n 20 "$log" >&2; done
    exit 1
}

# The start of a command on the machine. As a variable, it leaves no shell between this one and a node in the background.
# A shell cannot trap a signal that is ignored at its start, as SIGHUP is under `nohup`.
machine="env --default-signal=HUP -i PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin HOME=/root DEBIAN_FRONTEND=noninteractive chroot $root"

# on COMMAND...: runs a command on the machine.
on() {
    $machine "$@"
}

# wait_for COMMAND...: until it succeeds, or for half a minute.
wait_for() {
    for _ in $(seq 150); do
        ! "$@" >/dev/null 2>&1 || return 0
        sleep 0.2
    done
    fail "not within 30 s: $*"
}

# A machine has an address, devices and /proc.
ip link set lo up
ip address add 10.9.0.1/24 dev lo
mkdir -p "$root/proc" "$root/dev" "$root/tmp" "$root/root" "$root/etc"
mount -t proc proc "$root/proc"
mount --rbind /dev "$root/dev"

# A program for development is not static: its libraries come along. Those of a compiler's own folder go to /lib.
for library in $(ldd "$program" 2>/dev/null | grep -o '/[^ ]*' || true); do
    case $library in /lib* | /usr/lib*) place=$library ;; *) place=/lib/${library##*/} ;; esac
    [ -e "$root$place" ] || install -D "$library" "$root$place"
done

# busybox_system: a system that has only busybox.
busybox_system() {
    mkdir -p "$root/bin" "$root/sbin" "$root/usr/bin" "$root/usr/sbin"
    cp "$(command -v busybox)" "$root/bin/busybox"
    on /bin/busybox --install -s
    echo "root:x:0:0:root:/root:/bin/sh" >"$root/etc/passwd"
    echo "root:x:0:" >"$root/etc/group"
    echo "127.0.0.1 localhost" >"$root/etc/hosts"
}

# Without a service manager, there is no root service.
serve='router-hosts serve --config /etc/router-hosts/node.toml'

# start: runs the node.
start() {
    # shellcheck disable=SC2086 # a command line
    $machine $serve >>"$root/tmp/log" 2>&1 &
    node=$!
    wait_for on router-hosts cluster status
}

# stop: ends the node as a service manager does.
stop() {
    kill "$node"
    wait "$node" || fail "the node ended with status $?"
}

# serves FILE NAME: the hosts file has the name.
serves() {
    wait_for grep -q "$2" "$root$1"
}

# set_up: creates a cluster where no service manager runs, and starts its node with the command that is printed.
set_up() {
    on router-hosts cluster init -f table >"$work/printed" || fail "cluster init"
    printed=$(sed -n 's/^  \(router-hosts serve .*\)/\1/p' "$work/printed")
    [ "$printed" = "$serve" ] || fail "cluster init printed: $(cat "$work/printed")"
    start
    on router-hosts host add --ip 10.9.0.7 --hostname nas.lan >/dev/null
    serves /etc/hosts nas.lan
}

# is_gone PATH...: nothing is left at these paths.
is_gone() {
    for path; do [ ! -e "$root$path" ] || fail "$path is left"; done
}

# shellcheck source=/dev/null
. "$here/$kind.sh"
echo "$kind: passed"
