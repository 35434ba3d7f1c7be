//! The entries of an OpenWrt that runs a node.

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
fn openwrt_forgets_a_deleted_entry_and_keeps_the_leases_that_it_cannot_get_from_the_node() {
    let machine = Machine::boot();
    machine.run(OPENWRT);
    machine.run(&format!("{ENTRIES}\n{INIT} --connect"));
    let answers = "dig @127.0.0.1 +short nas.lan tv.lan | xargs";
    assert_eq!(machine.run(answers), "192.168.1.8 192.168.1.7\n");

    machine.until("router-hosts host delete nas.lan --move");
    machine.until(&format!("{answers} | grep -x 192.168.1.7"));
    machine.run("grep ^dhcp-host= /etc/dnsmasq.conf");
}

const SECTIONS: &str = r"
printf '%s\n' 'config dnsmasq' 'option domain home' 'list address /apps.lan/192.168.1.6' 'config dhcp lan' 'option dhcpv6 server' \
    'config domain' 'option ip 192.168.1.8' 'option name nas.lan' \
    'config host' 'option name tv' 'option mac 00:00:5e:00:53:01' 'option ip 192.168.1.7' >/etc/config/dhcp
printf '%s\n' no-resolv dhcp-leasefile=/run/leases dhcp-range=192.168.1.50,192.168.1.99 >/etc/dnsmasq.conf
touch /etc/init.d/odhcpd
/etc/init.d/dnsmasq restart";

/// The command that writes a script of the package to `path`, with the paths of `machine`.
pub(super) fn install(machine: &Machine, script: &str, path: &str) -> String {
    let program = machine.run("command -v router-hosts");
    let script = script
        .replace("/usr/bin/router-hosts", program.trim())
        .replace("/lib/upgrade", "/run");
    format!("cat >{path} <<'END'\n{script}END")
}

/// A backup, a reset, a restore, and a boot in which only dnsmasq starts.
const RESTORE: &str = r#"
: >/run/kept
CONF_BACKUP=1 sh -c '. /run/hook; router_hosts_conffiles /run/kept'
tar -cPf /run/kept.tar -T /run/kept
/etc/init.d/router-hosts stop
rm -r /etc/router-hosts* /etc/init.d/router-hosts-names /etc/rc.d/* /tmp/hosts/* /var/run/router-hosts-names
tar -xPf /run/kept.tar
for script in /etc/rc.d/S*; do "$script" boot; done
/etc/init.d/dnsmasq start"#;

#[test]
fn kept_records_answer_after_a_boot_of_openwrt_until_the_node_runs() {
    let machine = Machine::boot();
    machine.run(OPENWRT);
    machine.run(&format!(
        "{SECTIONS}\n{INIT} --connect --entries leave
        router-hosts host add mail.lan 192.168.1.9
        router-hosts record add mail.lan TXT old
        router-hosts record add post.lan MX 10 mail.lan
        router-hosts record add _imap._tcp.lan SRV 0 1 143 mail.lan
        router-hosts record add www.lan CNAME mail.lan
        router-hosts record add '*.new.lan' A 192.168.1.5 --wait
        /etc/init.d/router-hosts-names save
        router-hosts record delete mail.lan TXT --wait
        /etc/init.d/router-hosts stop
        rm -r /tmp/hosts/* /var/run/router-hosts-names
        /etc/init.d/router-hosts-names boot
        /etc/init.d/router-hosts-root restart
        /etc/init.d/dnsmasq start"
    ));
    let answers = "dig @127.0.0.1 +short mail.lan TXT post.lan MX _imap._tcp.lan SRV www.lan CNAME a.new.lan A";
    let current = "10 mail.lan.\n0 1 143 mail.lan.\nmail.lan.\n192.168.1.5";
    assert_eq!(machine.run(answers), format!("\"old\"\n{current}\n"));

    machine.run("/etc/init.d/router-hosts restart");
    machine.until(&format!("test \"$({answers})\" = '{current}'"));

    // An installation that was only upgraded lacks the permission.
    let port = machine.run(
        "kill $(cat /var/run/router-hosts-names/standby.pid) || true
        while ss -Hlun | grep -q :25353; do sleep 0.1; done
        rm /etc/router-hosts/names/standby-allowed
        /etc/init.d/router-hosts-names boot
        ss -Hlun sport = :25353",
    );
    assert_eq!(port, "");
}

#[test]
fn the_names_outlast_a_restore_of_openwrt_and_return_to_its_sections() {
    let machine = Machine::boot();
    machine.run(OPENWRT);
    machine.run(&install(
        &machine,
        include_str!("../../../deploy/openwrt/sysupgrade.sh"),
        "/run/hook",
    ));
    machine.run(&install(
        &machine,
        include_str!("../../../dist/openwrt/postinst"),
        "/run/postinst",
    ));
    machine.run(&format!(
        "{SECTIONS}
        {INIT} --connect --entries read-only; router-hosts dns follow --off
        sed -i '/^list address/d; /^config domain/,/nas.lan/d' /etc/config/dhcp; /etc/init.d/dnsmasq restart
        router-hosts record add note.lan TXT kept
        router-hosts host add radio.lan 192.168.1.9 --mac 00:00:5e:00:53:02 --wait"
    ));
    let odhcpd = "awk -v output=odhcpd -f /run/sections.awk /etc/config/dhcp";
    assert_eq!(machine.run(odhcpd), "fd00::7 tv\n");
    machine.until("router-hosts host get tv.home | grep 'its own entry'");
    let advice = machine.run(
        "for last in 17 7; do router-hosts host update tv.home --ip 192.168.1.$last --wait -f table; done 2>&1",
    );
    has(&advice, &["wins: change that entry"]);
    assert!(
        !advice.contains("delete"),
        "odhcpd needs the entry: {advice}"
    );

    let answers = "dig @127.0.0.1 +short nas.lan radio.lan wiki.apps.lan note.lan TXT";
    let expected = "192.168.1.8\n192.168.1.9\n192.168.1.6\n\"kept\"\n";
    machine.run(RESTORE);
    assert_eq!(machine.run(answers), expected);
    let restore = "--restore /etc/router-hosts/names/cluster.backup";
    machine.fails("router-hosts status", &[restore]);
    has(
        &machine.run("sh -c 'restore_settings() { :; }; . /run/postinst'"),
        &[restore],
    );
    machine.run(&format!("{INIT} {restore}"));
    machine.run(
        "router-hosts host add newer.lan 192.168.1.10 --wait; /etc/init.d/router-hosts-names save
        test ! -e /etc/router-hosts/names/cluster.backup",
    );

    machine.run("router-hosts cluster leave --yes --keep-names");
    assert_eq!(machine.run(answers), expected);
    machine.run("grep 53:02 /etc/config/dhcp; test ! -e /etc/init.d/router-hosts-names");
}
