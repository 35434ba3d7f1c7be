//! Unbound, Pi-hole and OpenWrt as the followed resolver.

use super::{
    addresses, commits, end_quorum, follow, form, machine, until_addresses, until_problem,
    with_dnsmasq,
};
use crate::dns_connect::{OPENWRT, pihole};
use crate::support::Switch;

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
}

const UNBOUND: &str = r#"rm -rf /etc/unbound; mkdir -p /etc/unbound/unbound.conf.d /var/lib/unbound; chown unbound /var/lib/unbound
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
    a.run("router-hosts migrate --share --yes");
    follow(&a);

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
