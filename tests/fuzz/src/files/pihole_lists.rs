//! pihole.toml: an edited list is read back, and the other lists stay. The same bytes are also read as Pi-hole's environment.

use pihole::{
    CNAME_RECORDS, DHCP_HOSTS, DNSMASQ_LINES, Document, HOSTS, RateLimit, Variables, rows,
};
use std::collections::BTreeSet;

/// Gives each list the first lines of the text as its items.
pub(crate) fn run(bytes: &[u8]) {
    let text = String::from_utf8_lossy(bytes);
    read_as_environment(&text);
    respell(&Vec::from_iter(text.lines().take(100).map(str::to_owned)));
    let Ok(before) = Document::parse(&text) else {
        return;
    };
    respell(&Vec::from_iter(
        before.list(HOSTS).into_iter().take(100).map(str::to_owned),
    ));
    let keys = [HOSTS, CNAME_RECORDS, DHCP_HOSTS, DNSMASQ_LINES];
    let items: Vec<_> = text.lines().take(3).collect();
    for key in keys {
        let Ok(edited) = before.with_lists(&[(key, items.clone())]) else {
            continue;
        };
        let after = match Document::parse(&edited) {
            Ok(after) => after,
            Err(pihole::Invalid::Syntax { message, .. }) => panic!("{message}: {edited}"),
            // The new items have passed a limit.
            Err(_) => continue,
        };
        assert_eq!(after.list(key), items);
        for other in keys.into_iter().filter(|other| *other != key) {
            assert_eq!(after.list(other), before.list(other));
        }
        assert_eq!(RateLimit::of(&edited), RateLimit::of(&text));
    }
}

/// A variable counts after any others, and never as a part of a value.
fn read_as_environment(text: &str) {
    assert!(Variables::parse(&format!("{text}\0FTLCONF_dns_hosts=")).fix(HOSTS));
    let value = text.replace('\0', "");
    assert!(!Variables::parse(&format!("OTHER={value}FTLCONF_dns_hosts=")).fix(HOSTS));
}

/// Keeps every second pair of these rows. The written list has exactly those, and no marker.
fn respell(present: &[String]) {
    let pairs = present.iter().flat_map(|row| rows::pairs(row));
    let wanted = BTreeSet::from_iter(pairs.step_by(2).take(100));
    let spelled = rows::spelled(present, &wanted);
    assert!(rows::are_loaded(&spelled, &spelled.join("\n")));

    let empty = Document::parse("[dns]\n").expect("it is valid");
    let text = empty.with_rows(&spelled).expect("it has the table");
    let written = Document::parse(&text).expect("each row is escaped");
    let listed = written.list(HOSTS);
    assert!(!rows::is_shared(&listed));
    assert_eq!(
        BTreeSet::from_iter(listed.into_iter().flat_map(rows::pairs)),
        wanted
    );
}
