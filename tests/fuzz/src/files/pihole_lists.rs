//! pihole.toml: an edited list is read back, and the other lists stay.

use pihole::{CNAME_RECORDS, DHCP_HOSTS, DNSMASQ_LINES, Document, HOSTS, RateLimit};

/// Gives each list the first lines of the text as its items.
pub(crate) fn run(bytes: &[u8]) {
    let text = String::from_utf8_lossy(bytes);
    let Ok(before) = Document::parse(&text) else {
        return;
    };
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
