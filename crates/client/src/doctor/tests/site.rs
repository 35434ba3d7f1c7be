use super::*;

fn settings(node: &mut pb::NodeStatus) -> &mut pb::resolver_check::SiteSettings {
    node.resolver
        .get_or_insert_default()
        .site_settings
        .get_or_insert_default()
}

fn dangers(nodes: [&pb::NodeStatus; 2]) -> Vec<Advice> {
    let status = status(0, nodes.map(Clone::clone).into(), None);
    crate::doctor::site::dangers(&status.judgement().machines)
}

#[test]
fn a_router_that_forwards_back_is_a_danger() {
    let holder = node("a", "", Some(State::Holds));
    let mut standby = plain("b");
    settings(&mut standby).forwarding_back = vec![VIP.into()];
    assert!(dangers([&holder, &standby]).is_empty());
    settings(&mut standby)
        .forwarding_back
        .push("192.168.1.1".into());
    assert!(
        dangers([&holder, &standby])[0]
            .text
            .starts_with("b asks 192.168.1.1 ")
    );
}

#[test]
fn a_name_that_only_one_resolver_of_a_site_completes_is_a_danger() {
    let mut first = plain("a");
    settings(&mut first).domain_rules = vec!["domain=lan".into(), "expand-hosts".into()];
    settings(&mut first).completed_names = ["a b;c.lan", "--all.lan", "tv.lan"]
        .map(String::from)
        .into();
    for (site, rules, expected) in [
        // The status reports this one.
        ("", "", ""),
        (
            "",
            "domain=home",
            "router-hosts host update tv --add-alias tv.lan",
        ),
        ("", "domain=lan\nexpand-hosts", ""),
        ("paris", "", ""),
    ] {
        let mut second = node("b", site, None);
        second.resolver.get_or_insert_default().is_unbound = true;
        settings(&mut second).domain_rules = vec![rules.into()];
        let commands: String = dangers([&first, &second])
            .into_iter()
            .filter_map(|advice| advice.command)
            .collect();
        assert_eq!(commands, expected);
    }
}

#[test]
fn a_migration_ends_all_advice_about_adguard_home() {
    let mut first = plain("a");
    settings(&mut first).domain_rules = vec!["domain=lan".into(), "expand-hosts".into()];
    settings(&mut first).completed_names = vec!["tv.lan".into()];
    settings(&mut first).upstream_servers = vec!["203.0.113.1".into(), "192.168.1.1".into()];
    let mut second = plain("b");
    settings(&mut second).is_unread = false;
    assert_eq!(dangers([&first, &second]).len(), 1);

    second.shared_rewrites.push(pb::SharedList {
        is_resolver: true,
        ..pb::SharedList::default()
    });
    let found = dangers([&first, &second]);
    assert_eq!(
        found[0].command.as_deref(),
        Some("sudo router-hosts migrate")
    );
    settings(&mut second).domain_rules = settings(&mut first).domain_rules.clone();
    assert!(dangers([&first, &second]).is_empty());
}

#[test]
fn without_a_virtual_ip_a_host_gives_the_name_of_a_machine_to_its_site() {
    let add = "router-hosts host add a.lan 192.168.1.11 --alias a --tag address-of-node:a";
    for (site, vip, expected) in [
        ("", None, add),
        ("paris", None, ""),
        ("", Some(State::Holds), ""),
    ] {
        let mut first = node("a", "", vip);
        first.address = "192.168.1.11:50051".into();
        first.resolver.get_or_insert_default().machine_names = vec!["a".into(), "a.lan".into()];
        let status = status(0, vec![first, node("b", site, vip)], None);
        let commands: String = examine(&status, None)
            .todo
            .into_iter()
            .filter_map(|advice| advice.command)
            .filter(|command| command.contains("host add"))
            .collect();
        assert_eq!(commands, expected);
    }
}

#[test]
fn dns_is_not_promised_without_the_only_resolver_that_completes_a_name() {
    let mut first = node("a", "", Some(State::Holds));
    settings(&mut first).domain_rules = vec!["domain=lan".into(), "expand-hosts".into()];
    settings(&mut first).completed_names = vec!["tv.lan".into()];
    for (rules, expected) in [
        ("", Outcome::Unknown),
        ("domain=lan\nexpand-hosts", Outcome::Continues),
    ] {
        let mut second = node("b", "", Some(State::Standby));
        settings(&mut second).domain_rules = vec![rules.into()];
        let status = status(0, vec![first.clone(), second], None);
        let failures = examine(&status, None).failures;
        assert_eq!(failures[0].dns[0].outcome, expected);
    }
}
