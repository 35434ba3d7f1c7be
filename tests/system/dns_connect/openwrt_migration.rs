//! `migrate` on a node that runs on OpenWrt.

use super::{INIT, OPENWRT, has};
use crate::support::namespaces::Machine;

/// As with procd, `reload` misses a change of /etc/dnsmasq.conf.
const ENTRIES: &str = r#"
printf '%s\n' 'config dnsmasq' 'config domain' "option ip '192.168.1.8'" "option name 'nas.lan'" >/etc/config/dhcp
printf '%s\n' no-resolv dhcp-leasefile=/run/leases dhcp-range=192.168.1.50,192.168.1.99 host-record=tv.lan,192.168.1.7 \
    dhcp-host=00:00:5e:00:53:01,192.168.1.7 >/etc/dnsmasq.conf
touch /etc/mine; echo /etc/mine >/run/dhcphostsfile
mv /etc/init.d/dnsmasq /run/service
cat >/etc/init.d/dnsmasq <<'END'
#!/bin/sh
[ "$1" != enabled ] || exit 0
[ "$1" = reload ] && cmp -s /run/committed /run/applied && exit
touch /run/committed; cp /run/committed /run/applied
exec /run/service restart
END
chmod +x /etc/init.d/dnsmasq
/etc/init.d/dnsmasq restart"#;

#[test]
fn openwrt_forgets_its_entries_and_keeps_the_leases_that_it_cannot_get_from_the_node() {
    let machine = Machine::boot();
    machine.run(OPENWRT);
    machine.run(&format!("{ENTRIES}\n{INIT} --no-connect"));
    let printed = machine.run("router-hosts migrate --yes -f table");
    has(&printed, &["no difference"]);
    machine.run("grep ^dhcp-host= /etc/dnsmasq.conf");

    let answers = "dig @127.0.0.1 +short nas.lan tv.lan";
    assert_eq!(machine.run(answers), "192.168.1.8\n192.168.1.7\n");
    machine.run("router-hosts host delete nas.lan; router-hosts host delete tv.lan");
    machine.until(&format!("{answers} >/run/answer; test ! -s /run/answer"));
}

const SECTIONS: &str = r"
printf '%s\n' 'config dnsmasq' 'option domain home' 'list address /apps.lan/192.168.1.6' 'config dhcp lan' 'option dhcpv6 server' \
    'config domain' 'option ip 192.168.1.8' 'option name nas.lan' \
    'config host' 'option name tv' 'option mac 00:00:5e:00:53:01' 'option ip 192.168.1.7' >/etc/config/dhcp
printf '%s\n' no-resolv dhcp-leasefile=/run/leases dhcp-range=192.168.1.50,192.168.1.99 >/etc/dnsmasq.conf
/etc/init.d/dnsmasq restart";

/// A backup, a reset, a restore, and a boot in which only dnsmasq starts.
const RESTORE: &str = r#"
: >/run/kept
CONF_BACKUP=1 sh -c '. /run/hook; router_hosts_conffiles /run/kept'
tar -cPf /run/kept.tar -T /run/kept
/etc/init.d/router-hosts stop
rm -r /etc/router-hosts* /etc/init.d/router-hosts-names /etc/rc.d/* /tmp/hosts/*
tar -xPf /run/kept.tar
for script in /etc/rc.d/S*; do "$script" boot; done
/etc/init.d/dnsmasq start"#;

#[test]
fn the_names_outlast_a_restore_of_openwrt_and_return_to_its_sections() {
    let machine = Machine::boot();
    machine.run(OPENWRT);
    let program = machine.run("command -v router-hosts");
    let hook = include_str!("../../../deploy/openwrt/sysupgrade.sh")
        .replace("/usr/bin/router-hosts", program.trim())
        .replace("/lib/upgrade", "/run");
    machine.run(&format!(
        "cat >/run/hook <<'END'\n{hook}END\n{SECTIONS}
        {INIT} --no-connect; router-hosts migrate --yes; uci commit dhcp
        router-hosts host add radio.lan 192.168.1.9 --mac 00:00:5e:00:53:02 --wait"
    ));
    let odhcpd = "awk -v output=odhcpd -f /run/sections.awk /etc/config/dhcp";
    assert_eq!(machine.run(odhcpd), "fd00::7 tv\n");

    let answers = "dig @127.0.0.1 +short nas.lan radio.lan wiki.apps.lan";
    let expected = "192.168.1.8\n192.168.1.9\n192.168.1.6\n";
    machine.run(RESTORE);
    assert_eq!(machine.run(answers), expected);
    let restore = "--restore /etc/router-hosts/names/cluster.backup";
    machine.fails("router-hosts cluster rejoin", &[restore]);
    machine.run(&format!("{INIT} {restore}"));
    machine.run(
        "router-hosts host add newer.lan 192.168.1.10 --wait; /etc/init.d/router-hosts-names save
        test ! -e /etc/router-hosts/names/cluster.backup",
    );

    machine.run("router-hosts cluster leave --yes --keep-names");
    assert_eq!(machine.run(answers), expected);
    machine.run("grep 53:02 /etc/config/dhcp; test ! -e /etc/init.d/router-hosts-names");
}
