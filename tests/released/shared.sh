# shellcheck shell=sh
# A machine with shared lists, for make.sh, which provides the namespaces. Pi-hole, AdGuard Home and systemctl are the stand-ins of the
# system tests.

# make_shared WORK: writes WORK/shared.
make_shared() (
    unset ROUTER_HOSTS_CONFIG
    umask 022
    boot_machine "$1"
    add_shed
    router-hosts cluster init --name attic --address 127.0.0.1:50051
    share_pihole
    share_adguard
    # These write the line that answers the wildcard while the node is stopped.
    router-hosts host add apps.lan 192.168.7.60
    router-hosts dns connect --apply
    use_ending_certificate
    probe_lan

    mkdir "$1/shared"
    router-hosts backup create "$1/shared/cluster.backup"
    router-hosts backup key >"$1/shared/key.json"
    systemctl stop router-hosts
    systemctl stop router-hosts-root
    systemctl stop pihole-FTL
    kill "$adguard"
    cp -R /etc/router-hosts "$1/shared/attic"
    cp -R /var/lib/router-hosts "$1/shared/attic/data"
    cp -R /etc/pihole /etc/dnsmasq.router-hosts "$1/shared"
    umount --lazy /etc /var/lib /run
)

# boot_machine WORK: gives the machine an /etc, a /var/lib and a /run of its own.
boot_machine() {
    stand_ins=$(dirname "$0")/../system
    disk=$(mktemp -d -p "$1")
    cp -a /etc "$disk/etc"
    mkdir "$disk/lib"
    mount --bind "$disk/etc" /etc
    mount --bind "$disk/lib" /var/lib
    mount -t tmpfs -o mode=755 tmpfs /run
    rm -rf /etc/resolv.conf /etc/dnsmasq.* /etc/pihole /etc/router-hosts /etc/systemd/system/router-hosts*
    : >/etc/resolv.conf
    echo 127.0.0.1 localhost >/etc/hosts
    mkdir -p /run/tools /run/systemd/system /etc/systemd/system
    install "$stand_ins/support/systemctl" "$stand_ins/dns_connect/pihole-FTL" "$stand_ins/dns_connect/AdGuardHome" \
        "$(command -v router-hosts)" /run/tools
    PATH=/run/tools:$PATH
}

# AdGuard Home and the DHCP server are on another machine.
add_shed() {
    ip netns add shed
    ip link add lan type veth peer eth0 netns shed
    ip address add 192.168.7.2/24 dev lan
    ip link set lan up
    ip -n shed address add 192.168.7.3/24 dev eth0
    ip -n shed link set eth0 up
}

# The list ends with a replaced row and a refused edit.
share_pihole() {
    echo pihole:x:4321:4321::/:/bin/false >>/etc/passwd
    echo pihole:x:4321: >>/etc/group
    echo 0 >/proc/sys/net/ipv4/ip_unprivileged_port_start
    install -d -o pihole -g pihole /etc/pihole /var/lib/pihole
    install -D "$(command -v dnsmasq)" /run/pihole/engine
    pihole-FTL --config dns.hosts '["192.168.7.10 nas.lan", "192.168.7.30 tv.lan"]'
    systemctl restart pihole-FTL
    until dig @127.0.0.1 pi.hole; do sleep 0.1; done
    router-hosts dns connect --apply

    # Without its marker, the list is a copy.
    pihole-FTL --config dns.hosts '["192.168.7.11 nas.lan"]'
    until_problems 1 LIST_ROWS_REPLACED
    until grep -q tv.lan /etc/pihole/hosts/custom.list; do sleep 0.1; done
    router-hosts record add wiki.lan CNAME nas.lan
    pihole-FTL add-in-page '192.168.7.12 wiki.lan'
    until_problems 1 LIST_EDIT_REFUSED
}

# This list ends with a replaced row, too.
share_adguard() {
    url=http://192.168.7.3:3000
    echo '{"http": {"address": "192.168.7.3:3000"}, "users": [{"name": "admin"}], "dns": {"bind_hosts": ["192.168.7.3"]}}' >/run/adguard
    echo sesame >/run/password
    echo admin:sesame >/run/login
    ip netns exec shed AdGuardHome -c /run/adguard &
    adguard=$!
    until rewrites add --json '{"domain": "*.apps.lan", "answer": "192.168.7.60"}'; do sleep 0.1; done
    router-hosts dns follow --url $url --login-file /run/login --yes
    router-hosts record add out.lan CNAME example.org
    until rewrites list | grep -q out.lan; do sleep 0.1; done

    systemctl stop router-hosts
    rewrites list | jq -c '.[]' | while read -r row; do rewrites delete --json "$row"; done
    rewrites add --json '{"domain": "nas.lan", "answer": "192.168.7.11"}'
    systemctl restart router-hosts
    until_problems 2 LIST_ROWS_REPLACED
}

# rewrites VERB [OPTIONS]: calls AdGuard Home.
rewrites() {
    verb=$1
    shift
    curl --silent --fail --noproxy '*' --user admin:sesame "$url/control/rewrite/$verb" "$@"
}

use_ending_certificate() {
    pki=/var/lib/router-hosts/pki
    new_key /run/sink.key
    openssl req -new -key /run/sink.key -subj /CN=sink -days 20 -CA $pki/ca.pem -CAkey $pki/authority-*.key -out /run/sink.pem \
        -addext basicConstraints=CA:FALSE -addext extendedKeyUsage=clientAuth \
        -addext "subjectAltName=URI:router-hosts://$(router-hosts status | jq -r .cluster_id)/viewer/sink"
    router-hosts host list --cert /run/sink.pem --key /run/sink.key
    until_problems 1 CLIENT_CERTIFICATE_ENDS
}

# `doctor` probes no LAN for a node on loopback, so it gets another address to read.
probe_lan() {
    ip netns exec shed dnsmasq --conf-file=/dev/null --port=0 --pid-file=/run/dhcp.pid --leasefile-ro --no-ping \
        --dhcp-range=192.168.7.100,192.168.7.199 --dhcp-option=option:dns-server,192.168.7.4
    member=/var/lib/router-hosts/MEMBER
    sed -i.loopback s/127.0.0.1/192.168.7.2/ $member
    ROUTER_HOSTS_NO_LAN_PROBE='' router-hosts doctor | cat
    mv $member.loopback $member
    kill "$(cat /run/dhcp.pid)"
    until grep -q asked_from /var/lib/router-hosts/OBSERVED; do sleep 0.1; done
}
