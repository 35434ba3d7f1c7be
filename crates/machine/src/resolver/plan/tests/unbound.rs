//! The zones and the local data of Unbound.

use super::*;
use crate::resolver::editors::unbound::conf::Control;
use dns::local_domain::Served;

fn unbound(home: &Home) -> Facts<'_> {
    let mut facts = home.native(Kind::Unbound, "");
    facts.installation.unbound.reads_our_file = true;
    facts.installation.unbound.control = Control::Socket("/run/unbound.ctl".into());
    facts
}

fn transferred(plan: &Plan) -> Vec<&str> {
    plan.transferred.iter().map(Zone::as_str).collect()
}

#[test]
fn a_domain_of_the_upstream_router_becomes_a_zone_only_on_request() {
    let home = Home::new();
    let mut facts = unbound(&home);
    facts.remote.served = vec![Served {
        server: ([192, 168, 1, 1], 53).into(),
        domain: Hostname::parse("lan").unwrap(),
    }];
    facts.remote.records = Some(Ok(vec![
        record("*.apps.lan", "A", "10.0.0.9"),
        record("www.lan", "CNAME", "example.com"),
    ]));
    let unasked = plan(&facts);
    assert_eq!(transferred(&unasked), ["apps.lan"]);
    assert_notes(&unasked, "The name apps.lan no longer goes");

    let asked = plan_with_zones(&facts, &["lan"]);
    assert_eq!(transferred(&asked), ["lan"]);
    assert_notes(&asked, "The zone lan hides the names");
}

#[test]
fn a_zone_of_the_user_gets_no_second_one() {
    let home = Home::new();
    let mut facts = unbound(&home);
    facts.names.push(Hostname::parse("nas.home.arpa").unwrap());
    assert_eq!(transferred(&plan(&facts)), ["lan", "home.arpa"]);

    facts.installation.unbound.own_zones = vec!["home.arpa".into()];
    assert_eq!(transferred(&plan(&facts)), ["lan"]);
}

#[test]
fn an_unbound_without_loopback_may_transfer_from_its_own_address() {
    let home = Home::new();
    let mut facts = unbound(&home);
    facts.access.address = ([10, 1, 0, 1], 53).into();
    let port = home.after(&plan(&facts)).node.config.dns.unwrap();
    assert_eq!(port.transfer, [facts.access.address]);
    assert_eq!(port.listen, [DNS_PORT]);
}

#[test]
fn an_unbound_that_had_only_zones_gets_all_names_with_a_control_socket() {
    let home = Home::new();
    let mut facts = unbound(&home);
    facts.installation.unbound.control = Control::Tcp;
    let home = home.after(&plan(&facts));
    assert!(home.node.config.resolver_gets_only_zones);
    assert!(home.node.config.unbound.is_none());

    let config = home.after(&plan(&unbound(&home))).node.config;
    assert!(!config.resolver_gets_only_zones);
    assert!(config.unbound.is_some());
}

#[test]
fn the_tables_of_a_replaced_dnsmasq_are_removed() {
    let home = Home::new();
    let home = home.after(&plan(&home.native(Kind::Dnsmasq, DHCP)));
    assert!(home.node.config.reservations.is_some());

    let mut facts = unbound(&home);
    facts.system.idle_hooks = vec!["reload-dnsmasq"];
    let home = home.after(&plan(&facts));
    let config = &home.node.config;
    assert!(
        config
            .hooks
            .iter()
            .all(|hook| hook.name != "reload-dnsmasq")
    );
    assert!(config.reservations.is_none());
    assert!(config.dns.as_ref().unwrap().servers_file.is_none());
    assert!(config.unbound.is_some());
    assert_eq!(plan(&unbound(&home)).report().steps, []);
}
