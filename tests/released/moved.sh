# shellcheck shell=sh
# A machine whose dnsmasq has lost a name to an edit in the cluster, for make.sh. `boot_machine` is in shared.sh.

# make_moved WORK: writes WORK/moved.
make_moved() (
    unset ROUTER_HOSTS_CONFIG
    umask 022
    boot_machine "$1"
    mkdir /etc/dnsmasq.d
    printf '%s\n' no-resolv domain=lan local=/lan/ expand-hosts >/etc/dnsmasq.conf
    printf '%s\n' host-record=nas.lan,10.0.0.7 cname=files.lan,nas.lan host-record=tv.lan,10.0.0.8 >/etc/dnsmasq.d/home.conf
    systemctl restart dnsmasq
    router-hosts cluster init --name attic --address 127.0.0.1:50051 --connect
    router-hosts dns follow --entries follow

    until router-hosts host update nas.lan --ip 10.0.0.17 --move; do sleep 0.1; done
    until router-hosts explain nas.lan -f table | grep -q 'disabled.*10.0.0.7'; do sleep 0.1; done
    until jq -e '.reading.disabled | has("nas.lan A 10.0.0.7")' /var/lib/router-hosts/FOLLOWING/*.json; do sleep 0.1; done
    for unit in router-hosts router-hosts-root dnsmasq; do systemctl stop $unit; done

    mkdir -p "$1/moved/etc/systemd/system"
    mv /etc/router-hosts "$1/moved/attic"
    mv /var/lib/router-hosts "$1/moved/attic/data"
    cp -R /etc/dnsmasq.* /etc/hosts /etc/router-hosts-* "$1/moved/etc"
    cp -R /etc/systemd/system/router-hosts* "$1/moved/etc/systemd/system"
    umount --lazy /etc /var/lib /run
)
