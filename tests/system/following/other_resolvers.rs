//! Unbound, Pi-hole and OpenWrt as the followed resolver.

use super::resolver::{Resolver, with_each_resolver};
use super::{
    addresses, bytes_read, commits, end_quorum, follow, form, machine, until_addresses,
    until_problem, with_dnsmasq,
};
use crate::dns_connect::{OPENWRT, pihole};
use crate::support::{Switch, wait_for};

#[test]
fn unbound_is_followed_once_it_has_loaded_an_entry() {
    let switch = Switch::boot();
    let a = machine(&switch, "a", 11);
    a.run(UNBOUND);
    let write = |lines: &str| {
        a.run(&format!(
            "printf '%s\n' server: {lines} >/etc/unbound/unbound.conf.d/home.conf"
        ));
    };
    let nas = |address: &str| format!("'local-data: \"nas.lan A {address}\"'");
    let apps = "'local-zone: \"apps.lan\" redirect' 'local-data: \"apps.lan A 10.0.0.9\"'";
    write(&format!("{} {apps}", nas("10.0.0.7")));
    a.run("systemctl restart unbound");
    let c = with_dnsmasq(&switch, "c", 13);
    let voter = with_dnsmasq(&switch, "voter", 14);
    form(&a, &[&c, &voter]);
    follow(&a);
    let names = "nas.lan wiki.apps.lan";
    until_addresses(&c, names, "10.0.0.7 10.0.0.9");
    assert_eq!(addresses(&a, names), "10.0.0.7 10.0.0.9");

    write(&nas("10.0.0.8"));
    until_problem(&a, "FOLLOW_WAITING", "the new name nas.lan");
    assert_eq!(commits(&a, "a"), 1);
    a.run("systemctl restart unbound");
    for machine in [&a, &c] {
        until_addresses(machine, names, "10.0.0.8");
    }

    end_quorum(&a, [&c, &voter]);
    write(&nas("10.0.0.18"));
    a.run("systemctl restart unbound");
    until_addresses(&a, names, "10.0.0.18");
    c.run("systemctl restart router-hosts");
    until_addresses(&c, names, "10.0.0.18");
}

#[test]
fn a_deleted_entry_of_unbound_ends_in_a_transferred_zone_without_the_node() {
    let switch = Switch::boot();
    let a = Resolver::Unbound.machine(&switch, "a", 11);
    let target = "host-record=nas.lan,10.0.0.7";
    let others = "host-record=cam.lan,10.0.0.8 address=/apps.lan/10.0.0.9";
    Resolver::Unbound.deploy(&a, &format!("{target} {others}"));
    form(&a, &[]);
    a.run("router-hosts dns connect --apply --zone lan");
    follow(&a);
    a.until("router-hosts host get cam.lan");
    a.run("router-hosts record add backup.lan CNAME nas.lan --wait=answering");
    let names = "backup.lan cam.lan wiki.apps.lan";
    assert_eq!(addresses(&a, names), "10.0.0.7 10.0.0.8 10.0.0.9");
    a.run("dig @127.0.0.1 -p 5300 lan AXFR | grep ^cam.lan");

    // This move changes no answer, so it leaves the serial of the cluster.
    a.run("router-hosts host update apps.lan --mac 02:00:00:00:00:09 --move");
    a.until("grep -F '*.apps.lan' /var/lib/unbound/router-hosts-lan.zone");
    a.run("systemctl stop router-hosts");
    Resolver::Unbound.deploy(&a, target);
    assert_eq!(addresses(&a, names), "10.0.0.7 10.0.0.9");
}

#[test]
fn the_block_list_of_unbound_is_not_followed_and_is_not_read_at_rest() {
    let switch = Switch::boot();
    let a = Resolver::Unbound.machine(&switch, "a", 11);
    a.run(r#"{ echo server:; echo 'local-data: "radio.lan A 10.0.0.30"'
        seq -f 'local-data: "ad%.0f.test A 0.0.0.0"' 50000
        seq -f 'local-zone: "ad%.0f.example" always_nxdomain' 50000; } >/etc/unbound/unbound.conf.d/blocked.conf
        systemctl restart unbound"#);
    form(&a, &[]);
    follow(&a);
    a.until("router-hosts host get radio.lan");

    wait_for("the node reads less than the list within 35 s", || {
        let before = bytes_read(&a);
        a.run("sleep 35");
        let bytes = bytes_read(&a) - before;
        (bytes < 4_000_000).then_some(()).ok_or(bytes.to_string())
    });
    let hosts = a.json("router-hosts host list -f json");
    assert_eq!(hosts.as_array().unwrap().len(), 1);
    assert_eq!(commits(&a, "a"), 1);
}

with_each_resolver!(a_pi_hole_gets_each_edit_without_a_restart);

fn a_pi_hole_gets_each_edit_without_a_restart(resolver: Resolver) {
    let switch = Switch::boot();
    let a = resolver.machine(&switch, "a", 11);
    let c = machine(&switch, "c", 13);
    pihole::install(&c, "");
    form(&a, &[&c]);
    follow(&a);
    let process = c.run("pgrep -ox engine");

    resolver.deploy(&a, super::A);
    let names = "nas.lan files.lan wiki.apps.lan";
    until_addresses(&c, names, "10.0.0.7 10.0.0.7 10.0.0.9");
    a.run("router-hosts record add backup.lan CNAME nas.lan");
    for machine in [&a, &c] {
        until_addresses(machine, "backup.lan", "10.0.0.7");
    }

    let changed = super::A.replace("10.0.0.", "10.0.1.");
    resolver.deploy(&a, &changed);
    until_addresses(&c, names, "10.0.1.7 10.0.1.7 10.0.1.9");
    until_addresses(&a, "backup.lan", "10.0.1.7");

    resolver.deploy(&a, &changed.replace(".lan", "2.lan"));
    let renamed = names.replace(".lan", "2.lan");
    until_addresses(&c, &renamed, "10.0.1.7 10.0.1.7 10.0.1.9");
    until_addresses(&c, names, "");

    resolver.deploy(&a, "");
    for machine in [&a, &c] {
        until_addresses(machine, &renamed, "");
    }
    assert_eq!(c.run("pgrep -ox engine"), process);
}

pub(super) const UNBOUND: &str = r#"rm -rf /etc/unbound; mkdir -p /etc/unbound/unbound.conf.d /var/lib/unbound; chown unbound /var/lib/unbound
printf '%s\n' 'include-toplevel: "/etc/unbound/unbound.conf.d/*.conf"' server: 'do-ip6: no' 'interface: 0.0.0.0' \
    'local-zone: "." static' >/etc/unbound/unbound.conf"#;

#[test]
fn the_cnames_of_a_pi_hole_are_followed_beside_its_shared_list() {
    let switch = Switch::boot();
    let a = machine(&switch, "a", 11);
    pihole::install(
        &a,
        r#"pihole-FTL --config dns.hosts '["10.0.0.8 nas.lan"]'"#,
    );
    let c = with_dnsmasq(&switch, "c", 13);
    form(&a, &[&c]);
    a.run("router-hosts dns follow; router-hosts dns follow --entries read-only");

    // The stand-in has no `dns.cnameRecords`, from which FTL generates the same line.
    let cnames = |lines: &str| {
        a.run(&format!(
            r#"pihole-FTL --config misc.dnsmasq_lines '["conf-file=/etc/pihole/lines.router-hosts"{lines}]'"#
        ));
    };
    cnames(r#", "cname=files.lan,nas.lan""#);
    for machine in [&a, &c] {
        until_addresses(machine, "files.lan", "10.0.0.8");
    }
    a.run("router-hosts host update nas.lan --ip 10.0.0.9");
    for machine in [&a, &c] {
        until_addresses(machine, "files.lan", "10.0.0.9");
    }
    cnames("");
    for machine in [&a, &c] {
        until_addresses(machine, "files.lan nas.lan", "10.0.0.9");
    }
    assert_eq!(commits(&a, "a"), 2);
}

#[test]
fn the_sections_of_openwrt_are_followed_and_stay() {
    let switch = Switch::boot();
    let a = machine(&switch, "a", 11);
    a.run(OPENWRT);
    a.run(
        "printf '%s\n' 'config dnsmasq' 'option domain home' 'list address /apps.lan/192.168.1.6' \
            'config domain' 'option ip 192.168.1.8' 'option name nas.lan' \
            'config host' 'option name tv' 'option mac 00:00:5e:00:53:01' 'option ip 192.168.1.7' >/etc/config/dhcp
        printf '%s\n' no-resolv dhcp-leasefile=/run/leases dhcp-range=192.168.1.50,192.168.1.99 >/etc/dnsmasq.conf
        /etc/init.d/dnsmasq restart",
    );
    let c = with_dnsmasq(&switch, "c", 13);
    form(&a, &[&c]);
    let sections = a.run("cat /etc/config/dhcp");
    a.run("sed -i '1i follow.resolver = true' /etc/router-hosts/node.toml; /etc/init.d/router-hosts restart");
    let names = "nas.lan wiki.apps.lan tv.home";
    until_addresses(&c, names, "192.168.1.8 192.168.1.6 192.168.1.7");
    assert_eq!(a.run("cat /etc/config/dhcp"), sections);

    a.run("sed -i 's/192.168.1.\\([678]\\)$/192.168.1.3\\1/' /etc/config/dhcp; /etc/init.d/dnsmasq restart");
    until_addresses(&c, names, "192.168.1.38 192.168.1.36 192.168.1.37");
    until_addresses(&a, "nas.lan wiki.apps.lan", "192.168.1.38 192.168.1.36");
}
