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
fn sharing_ends_all_advice_about_adguard_home() {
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
        Some("sudo router-hosts dns follow")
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

/// The doctor for `a` in Berlin and `b` in Paris, each with the address of its node and its network, if it reports one.
fn of_two_sites(places: [(&str, &str); 2], upstream_in_paris: &str) -> Doctor {
    let mut nodes = vec![node("a", "berlin", None), node("b", "paris", None)];
    for (node, (address, network)) in nodes.iter_mut().zip(places) {
        node.address = format!("{address}:50051");
        settings(node).networks = network.split_whitespace().map(String::from).collect();
    }
    // A node that has just started reports its servers only here.
    settings(&mut nodes[1]).upstream_servers =
        upstream_in_paris.split(' ').map(String::from).collect();
    doctor(&status(0, nodes, None))
}

#[test]
fn dns_does_not_stay_without_the_site_of_all_upstream_servers() {
    let routed = [("10.1.0.11", "10.1.0.0/16"), ("10.2.0.11", "10.2.0.0/16")];
    let earlier_version = [("10.1.0.11", ""), ("10.2.0.11", "")];
    let in_tunnel = [("10.9.0.1", "10.1.0.0/24"), ("10.9.0.2", "10.2.0.0/24")];
    let same_numbers = [("10.9.0.1", "10.1.0.0/24"), ("10.9.0.2", "10.1.0.0/24")];
    for (places, upstream, is_danger) in [
        (routed, "10.1.7.1", true),
        (earlier_version, "10.1.0.1", true),
        (in_tunnel, "10.1.0.1", true),
        (same_numbers, "10.1.0.1", false),
        (routed, "10.2.0.1", false),
        (routed, "10.1.0.1 203.0.113.1", false),
    ] {
        let doctor = of_two_sites(places, upstream);
        let expected = if is_danger {
            "only your names"
        } else {
            "stays"
        };
        let row = format!("site berlin,end,ends,{expected},end");
        assert_eq!(cells(&doctor)[3], row, "{places:?} {upstream}");
        // The router in Berlin outlasts the node there.
        assert_eq!(doctor.failures[0].dns[1].outcome, Outcome::Continues);

        let fact = format!("b asks only {upstream} at the site berlin");
        let is_named = doctor
            .todo
            .iter()
            .any(|advice| advice.text.starts_with(&fact));
        assert_eq!(is_named, is_danger, "{places:?} {upstream}");
    }
}
