//! A name that has left its resolver returns to it.

use super::resolver::Resolver;
use super::{A, deploy, form, until_addresses, until_problem, with_dnsmasq};
use crate::support::Switch;

#[test]
fn the_names_of_a_removed_node_go_to_the_resolver_that_gets_its_files_later() {
    let switch = Switch::boot();
    let [a, b] = [("a", 11), ("b", 12)].map(|(name, number)| with_dnsmasq(&switch, name, number));
    deploy(&b, &format!("{A} host-record=tv.lan,10.0.0.5"));
    form(&a, &[&b]);
    for machine in [&a, &b] {
        machine.run("router-hosts dns follow --entries read-only");
    }
    b.run("router-hosts cluster leave --yes");
    a.until("router-hosts host update tv.lan --comment mine");

    deploy(&a, &format!("{A} host-record=tv.lan,10.0.0.5"));
    for name in ["nas.lan", "tv.lan"] {
        a.until(&format!(
            "router-hosts host get {name} | grep applied-by:resolver=a"
        ));
    }
    a.run("router-hosts host get tv.lan | grep mine");
    deploy(&a, "");
    until_addresses(&a, "nas.lan files.lan wiki.apps.lan tv.lan", "");
}

#[test]
fn an_entry_that_is_loaded_after_an_edit_elsewhere_is_the_last_edit() {
    let switch = Switch::boot();
    let a = Resolver::Unbound.machine(&switch, "a", 11);
    Resolver::Unbound.deploy(&a, "host-record=nas.lan,10.0.0.7");
    form(&a, &[]);
    a.run("router-hosts dns follow; router-hosts host add tv.lan 10.0.0.1");

    let entry = Resolver::Unbound.text("host-record=tv.lan,10.0.0.3");
    let file = Resolver::Unbound.file();
    a.run(&format!("cat >>{file} <<'END'\n{entry}END"));
    until_problem(&a, "FOLLOW_WAITING", "tv.lan");
    a.run("router-hosts host update tv.lan --ip 10.0.0.2; systemctl restart unbound");
    a.until("router-hosts host get tv.lan | grep 10.0.0.3");
}

#[test]
fn an_enabled_line_counts_and_a_deployment_of_the_same_line_does_not() {
    let switch = Switch::boot();
    let a = with_dnsmasq(&switch, "a", 11);
    let nas = "host-record=nas.lan,10.0.0.7";
    deploy(&a, &format!("{nas} host-record=tv.lan,10.0.0.8"));
    form(&a, &[]);
    a.run("router-hosts dns follow");
    a.until("router-hosts host update nas.lan --ip 10.0.0.17 --move");
    let until_disabled = || {
        a.until("grep '^#host-record' /etc/dnsmasq.d/home.conf");
        a.until(
            r#"mark=$(grep -o 'hosts [0-9]*' /etc/dnsmasq.d/home.conf | cut -c7-)
            grep "10.0.0.7.:..number.:$mark" /var/lib/router-hosts/FOLLOWING/*.json"#,
        );
        until_addresses(&a, "nas.lan", "10.0.0.17");
    };
    until_disabled();

    // The job is faster than the deletion of tv.lan, which waits for a second reading.
    deploy(&a, nas);
    until_problem(&a, "FOLLOW_OLD_COPY", "nas.lan");
    until_addresses(&a, "tv.lan", "");
    until_disabled();
    deploy(&a, nas);
    until_disabled();

    a.run("sed -i 's/^#//' /etc/dnsmasq.d/home.conf; systemctl restart dnsmasq");
    a.until("router-hosts host get nas.lan | grep applied-by:resolver=a");
    until_addresses(&a, "nas.lan", "10.0.0.7");
}
