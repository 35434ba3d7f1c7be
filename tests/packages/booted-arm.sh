#!/bin/bash
# Boots the arm64 package on an emulated machine with the CPU and the 16 KiB pages of a Raspberry Pi 5, beside an x86-64 node:
# setup, a moving virtual IP, a power cut under writes, and a purge. It needs root:
#
#   tests/packages/booted-arm.sh ARM64-DEB AMD64-DEB
#
# Both machines run Debian 13 in a network without a way out. A killed emulator loses the cache of its kernel, but unlike an
# SD card, nothing that has reached the disk.
set -euo pipefail
arm_package=$(realpath "${1:?which package for arm64}")
pc_package=$(realpath "${2:?which package for amd64}")
cd "$(dirname "$0")/../.."
systems=$(realpath -m "${CARGO_TARGET_DIR:-target}/debian")
router=192.168.1.1 pi=192.168.1.11 pc=192.168.1.12 vip=192.168.1.53

if [ $$ != 1 ]; then
    tests/setup/debian-root.sh trixie
    tests/setup/arm-root.sh
    # The kernel ends both machines with the first process of the namespaces.
    exec unshare --net --pid --fork --kill-child --mount-proc tests/packages/booted-arm.sh "$arm_package" "$pc_package"
fi

main() {
    work=$(mktemp -d)
    trap clean_up EXIT
    trap 'exit 130' HUP INT TERM

    chapter boot
    make_network
    make_disk_of_pi
    power_on_pi
    boot_pc
    wait_for on_pi systemctl is-active dnsmasq
    on_pi getconf PAGESIZE | grep -x 16384

    chapter setup
    on_pi apt-get install -qy /srv/package.deb
    on_pc apt-get install -qy --no-install-recommends dnsmasq keepalived /srv/package.deb
    on_pi router-hosts init --vip $vip -f table
    invitation=$(on_pi router-hosts cluster invite -f json | jq -r .token)
    on_pc router-hosts join "$invitation" --vip $vip -f table
    wait_for is_redundant
    on_pi router-hosts host add nas.lan 192.168.1.8 -f table
    for server in $pi $pc $vip; do wait_for answers "$server" nas.lan 192.168.1.8; done

    chapter "the virtual IP moves"
    move_vip on_pi on_pc
    move_vip on_pc on_pi

    chapter "power cut under writes"
    cut_power_under_writes

    chapter purge
    on_pi apt-get purge -qy router-hosts
    left=$(on_pi "find /etc /usr /var/lib -name '*router-hosts*'; ip -o address show to $vip; sed -n /nas.lan/p /etc/hosts")
    [ -z "$left" ] || fail "the purge has left: $left"
    on_pi "cat /etc/hosts.local-names /etc/dnsmasq.d/* | grep -q '^[^#]*nas.lan'" || fail "the purge has lost the names"
    on_pi systemctl restart dnsmasq
    wait_for answers $pi example.com 192.0.2.1
    wait_for answers $vip nas.lan 192.168.1.8
    chapter passed
}

# move_vip FROM TO: by an outage of the resolver.
move_vip() {
    "$1" systemctl stop dnsmasq
    wait_for holds_vip "$2"
    wait_for answers $vip nas.lan 192.168.1.8
    "$1" systemctl start dnsmasq
    wait_for is_redundant
}

cut_power_under_writes() {
    on_pc systemd-run --unit writers --uid root router-hosts bench --writers 3 --for 1h --acked /root/acked
    # shellcheck disable=SC2016 # the machine expands it
    wait_for on_pc 'test $(wc -l </root/acked) -ge 50'
    kill -KILL "$emulator"
    wait "$emulator" || [ $? = 137 ]
    on_pc systemctl stop writers
    wait_for holds_vip on_pc
    wait_for answers $vip nas.lan 192.168.1.8

    power_on_pi
    wait_for on_pi router-hosts status
    wait_for is_redundant
    on_pc router-hosts bench verify --acked /root/acked -f table
    wait_for has_same_written_hosts
    on_pi router-hosts host add tv.lan 192.168.1.7 -f table
    for server in $pi $pc; do wait_for answers "$server" tv.lan 192.168.1.7; done
}

has_same_written_hosts() {
    hosts=$(on_pi grep -F .test /etc/hosts) && [ "$hosts" = "$(on_pc grep -F .test /etc/hosts)" ]
}

# Whether the cluster is healthy, and the virtual IP has a holder and a proven standby. Prints both reports.
is_redundant() {
    on_pc router-hosts status -f json | jq -e '., .verdict == "healthy"' &&
        on_pc router-hosts vip list -f json | jq -e '., any(.state == "holds") and any(.state == "standby" and .proven)'
}

# holds_vip MACHINE
holds_vip() {
    "$1" ip -o address show to $vip | grep .
}

# answers SERVER NAME ADDRESS
answers() {
    [ "$(dig +short +tries=1 +time=2 "@$1" "$2")" = "$3" ]
}

# A switch, and a router whose DNS server knows one public name.
make_network() {
    ip link set lo up
    ip link add switch up address 02:00:00:00:00:01 type bridge mcast_snooping 0
    ip address add $router/24 dev switch
    ip tuntap add tap0 mode tap
    ip link set tap0 master switch up
    dnsmasq --conf-file=/dev/null --pid-file= --user=nobody --no-resolv --no-hosts --local=/#/ --host-record=example.com,192.0.2.1
}

# write_settings ROOT NAME ADDRESS PACKAGE
write_settings() {
    mkdir -p "$1"/{srv,etc/systemd/system}
    cp "$4" "$1/srv/package.deb"
    echo "$2" >"$1/etc/hostname"
    printf '127.0.0.1 localhost\n127.0.1.1 %s\n' "$2" >"$1/etc/hosts"
    echo "nameserver $router" >"$1/etc/resolv.conf"
    echo "ip link set eth0 up && ip address add $3/24 dev eth0 && ip route add default via $router" >"$1/etc/start-network"
}

make_disk_of_pi() {
    cp -a "$systems/arm64/root" "$work/pi"
    write_settings "$work/pi" pi $pi "$arm_package"
    # apt fails with the signals that `nc` ignores.
    cat >"$work/pi/etc/run-command" <<'END'
read -r command
env --default-signal HOME=/root DEBIAN_FRONTEND=noninteractive sh -ec "$command" </dev/null 2>&1
printf '\n%s\n' $?
END
    cat >"$work/pi/etc/systemd/system/commands.service" <<END
[Unit]
Before=network.target network-online.target
Wants=network.target
[Service]
ExecStartPre=sh /etc/start-network
ExecStart=busybox nc -ll -p 23 -e /bin/sh /etc/run-command
END
    ln -s ../commands.service "$work/pi/etc/systemd/system/multi-user.target.wants"
    mkfs.ext4 -q -d "$work/pi" "$work/pi.disk" 2G
}

# Sets `emulator`, a process id.
power_on_pi() {
    qemu-system-aarch64 -M virt -cpu cortex-a76 -m 512 -nodefaults -display none -serial "file:$work/console" \
        -kernel "$systems/arm64/kernel" -initrd "$systems/arm64/initrd" \
        -append 'quiet cryptomgr.notests systemd.journald.forward_to_console' \
        -drive "file=$work/pi.disk,format=raw,if=virtio,cache=unsafe" \
        -netdev tap,id=lan,ifname=tap0,script=no,downscript=no -device virtio-net-pci,netdev=lan,romfile= &
    emulator=$!
}

# Sets `systemd_of_pc`, a process id.
boot_pc() {
    write_settings "$work/pc/upper" pc $pc "$pc_package"
    coproc container { tests/system/support/boot-debian "$systems/trixie" "$work/pc"; }
    read -r systemd_of_pc <&"${container[0]}"
    ip link add pc up master switch type veth peer eth0 netns "$systemd_of_pc"
    wait_for on_pc systemctl is-active multi-user.target
    on_pc sh /etc/start-network
}

# on_pi COMMAND...: the last line of the reply is the exit status.
on_pi() {
    local reply
    reply=$({ echo "$*" >&0 && timeout 900 cat; } <>/dev/tcp/$pi/23) || return
    sed '$d' <<<"$reply"
    [ "${reply##*$'\n'}" = 0 ]
}

on_pc() {
    nsenter --all --target "$systemd_of_pc" env -i PATH=/usr/sbin:/usr/bin HOME=/root DEBIAN_FRONTEND=noninteractive sh -ec "$*" </dev/null
}

# wait_for COMMAND...: until it succeeds.
wait_for() {
    local deadline=$((SECONDS + 300))
    until "$@" >"$work/last" 2>&1; do
        [ $SECONDS -lt $deadline ] || fail "not within 5 minutes: $*: $(cat "$work/last")"
        sleep 2
    done
}

chapter() {
    echo "== $SECONDS s: $1"
}

fail() {
    echo "$*" >&2
    exit 1
}

clean_up() {
    local status=$? power=${container[1]:-} process=${container_PID:-}
    set +e
    [ $status = 0 ] || tail -n 40 "$work/console" >&2
    # boot-debian has to delete its control group.
    if [ -n "$power" ]; then
        exec {power}>&-
        wait "$process"
    fi
    rm -rf "$work"
}

main
