use super::*;

const PREFIX: &str = "address=/*.tv.lan/fallback.router-hosts.invalid/";

/// The addresses of the removed and the added lines.
fn changes(facts: &Facts<'_>) -> String {
    let wanted = Connect {
        copies_site: true,
        ..Connect::default()
    };
    let plan = Plan::new(facts, &wanted, &[]).unwrap();
    let changes = plan.steps.iter().filter_map(|step| match step {
        Step::RemoveLine { line, .. } => Some(line.replace(PREFIX, "-")),
        Step::Line { line, .. } if line.starts_with("address=") => Some(line.replace(PREFIX, "+")),
        _ => None,
    });
    Vec::from_iter(changes).join(" ")
}

#[test]
fn the_added_lines_follow_their_wildcard() {
    let added = &*format!("{PREFIX}10.0.0.9");
    let kept = "address=/tv.lan/10.0.0.9";
    let home = Home::new();
    for (settings, data, expected) in [
        ("", "A 10.0.0.9", "+10.0.0.9"),
        (added, "A 10.0.0.9", ""),
        (added, "A 10.0.0.8", "-10.0.0.9 +10.0.0.8"),
        (added, "A 10.0.0.9,TXT a", "-10.0.0.9"),
        (added, "", "-10.0.0.9"),
        (kept, "A 10.0.0.9", ""),
        (kept, "A 10.0.0.8", ""),
        (kept, "A 10.0.0.9,AAAA fd00::9", "+10.0.0.9 +fd00::9"),
        ("address=/tv.lan/0.0.0.0", "A 10.0.0.9", ""),
        ("servers-file=/etc/adblock", "A 10.0.0.9", ""),
    ] {
        let mut records = vec![record("*.blocked.lan", "A", "0.0.0.0")];
        let rows = data.split(',').filter_map(|row| row.split_once(' '));
        records.extend(rows.map(|(kind, data)| record("*.tv.lan", kind, data)));
        for kind in [Kind::Dnsmasq, Kind::OpenWrt, Kind::PiHole] {
            let mut facts = home.native(kind, settings);
            facts.remote.records = Some(Ok(records.clone()));
            assert_eq!(changes(&facts), expected, "{data} beside {settings}");
        }
    }
}

#[test]
fn a_wildcard_gets_its_line_although_its_domain_is_no_host() {
    let home = Home::new();
    let mut facts = home.native(Kind::Dnsmasq, "");
    facts.remote.records = Some(Ok(vec![record("*.no-host.lan", "A", "10.0.0.7")]));
    let line = "address=/*.no-host.lan/fallback.router-hosts.invalid/10.0.0.7";
    assert_eq!(changes(&facts), line);
}

#[test]
fn the_added_lines_stay_while_the_records_are_unknown() {
    let home = Home::new();
    let mut facts = home.native(Kind::Dnsmasq, &format!("{PREFIX}10.0.0.9"));
    facts.remote.records = Some(Err(Failure::usage("no node answers")));
    assert_eq!(changes(&facts), "");
}
