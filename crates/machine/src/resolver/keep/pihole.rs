//! Adds names to the lists in pihole.toml that the web UI of Pi-hole edits, and deletes them again.

use pihole::{CNAME_RECORDS, DHCP_HOSTS, DNSMASQ_LINES, Document, HOSTS, Lock, Variables};
use reports::failure::{Failure, reasons};
use resolver_export::kept::DnsmasqNames;
use std::collections::BTreeSet;
use std::fmt::Display;

/// The text of pihole.toml with the names. All other text stays.
pub(super) fn with_names(
    text: &str,
    names: DnsmasqNames,
    variables: &Variables,
) -> Result<String, Failure> {
    let mut cnames = Vec::new();
    let mut leases = Vec::new();
    let mut others = Vec::new();
    for line in names.directives {
        match line.split_once('=') {
            Some(("cname", value)) => cnames.push(value.to_owned()),
            Some(("dhcp-host", value)) => leases.push(value.to_owned()),
            _ => others.push(line),
        }
    }

    let mut text = text.to_owned();
    for (key, items) in [
        (HOSTS, names.hosts),
        (CNAME_RECORDS, cnames),
        (DHCP_HOSTS, leases),
        (DNSMASQ_LINES, others),
    ] {
        if items.is_empty() {
            continue;
        }
        text = with_items(&text, key, &items, variables).map_err(|why| {
            let message = format!("cannot add the names to {key} of Pi-hole: {why}");
            Failure::of(reasons::RESOLVER_MANUAL, message)
                .hint("enter the lists of `router-hosts export --to pihole` yourself")
        })?;
    }
    Ok(text)
}

fn with_items(
    text: &str,
    key: &str,
    items: &[String],
    variables: &Variables,
) -> Result<String, String> {
    let document = Document::parse(text).map_err(|cause| format!("pihole.toml: {cause}"))?;
    match document.lock(key, variables) {
        Some(Lock::ReadOnly) => return Err("its settings are read-only".into()),
        Some(Lock::Variable) => return Err("a variable of its container fixes that list".into()),
        None => {}
    }

    let mut all = document.list(key);
    let items = match key {
        // The node would take new rows for edits. They follow when it has stopped.
        HOSTS if pihole::rows::is_shared(&all) => Vec::new(),
        HOSTS => pihole::rows::missing(items, &all),
        _ => items.to_vec(),
    };
    let mut present: BTreeSet<_> = all.iter().copied().collect();
    all.extend(
        items
            .iter()
            .map(String::as_str)
            .filter(|item| present.insert(*item)),
    );
    document
        .with_lists(&[(key, all)])
        .map_err(|cause| format!("pihole.toml: {cause}"))
}

/// The `text` of pihole.toml with the Local DNS Records of an `other` one.
pub(super) fn with_hosts_of(text: &str, other: &str) -> Result<String, Failure> {
    let other = Document::parse(other).map_err(invalid)?;
    let document = Document::parse(text).map_err(invalid)?;
    let lists = [(HOSTS, other.list(HOSTS))];
    document.with_lists(&lists).map_err(invalid)
}

/// The items of the lists with names, each after the key of its list.
pub(super) fn entries(text: &str) -> Result<BTreeSet<String>, Failure> {
    let document = Document::parse(text).map_err(invalid)?;
    let mut entries = BTreeSet::new();
    for key in LISTS {
        entries.extend(
            document
                .list(key)
                .iter()
                .map(|item| format!("{key} {item}")),
        );
    }
    Ok(entries)
}

/// The `text` of pihole.toml without these [`entries`].
pub(super) fn without_entries(text: &str, entries: &BTreeSet<String>) -> Result<String, Failure> {
    let document = Document::parse(text).map_err(invalid)?;
    let mut lists = Vec::new();
    for key in LISTS {
        let mut items = document.list(key);
        items.retain(|item| !entries.contains(&format!("{key} {item}")));
        if items != document.list(key) {
            lists.push((key, items));
        }
    }
    document.with_lists(&lists).map_err(invalid)
}

fn invalid(cause: impl Display) -> Failure {
    Failure::of(reasons::RESOLVER_SETUP, format!("pihole.toml: {cause}"))
}

const LISTS: [&str; 4] = [HOSTS, CNAME_RECORDS, DHCP_HOSTS, DNSMASQ_LINES];

#[cfg(test)]
mod tests {
    use super::*;

    fn names() -> DnsmasqNames {
        DnsmasqNames::of_export("host-record=nas.lan,10.0.0.8\ncname=files.lan,nas.lan\n")
    }

    #[test]
    fn the_lists_get_each_name_once_after_those_of_the_user() {
        let kept = with_names(
            "[dns]\nhosts = ['10.0.0.1 gate'] # mine\ncnameRecords = []\n",
            names(),
            &Variables::default(),
        )
        .unwrap();
        assert_eq!(
            kept,
            "[dns]\nhosts = [\"10.0.0.1 gate\",\"10.0.0.8 nas.lan\"] # mine\ncnameRecords = [\"files.lan,nas.lan\"]\n"
        );
        assert_eq!(
            with_names(&kept, names(), &Variables::default()).unwrap(),
            kept
        );
    }

    #[test]
    fn added_names_are_deleted_again_unless_the_user_has_edited_them() {
        let before = "[dns]\nhosts = [\"10.0.0.1 gate\"]\ncnameRecords = []\n";
        let kept = with_names(before, names(), &Variables::default()).unwrap();
        let added = &entries(&kept).unwrap() - &entries(before).unwrap();
        assert_eq!(without_entries(&kept, &added).unwrap(), before);

        let rest = without_entries(&kept.replace("0.0.8", "0.0.9"), &added).unwrap();
        assert!(
            rest.contains("10.0.0.9 nas.lan") && !rest.contains("files.lan"),
            "{rest}"
        );
    }

    #[test]
    fn complete_lists_keep_the_layout_of_pi_hole() {
        let text = "[dns]\nhosts = [\n  '10.0.0.8 nas.lan'\n]\ncnameRecords = [\n  'files.lan,nas.lan'\n]\n";
        let kept = with_names(text, names(), &Variables::default()).unwrap();
        assert_eq!(kept, text);
    }

    #[test]
    fn a_list_that_pi_hole_would_overwrite_is_refused() {
        for (text, environment, why) in [
            ("[dns]\nhosts = [] ### CHANGED (env)\n", "", "a variable"),
            (
                "[dns]\nhosts = []\n",
                "TZ=UTC\0FTLCONF_DNS_HOSTS=\0",
                "a variable",
            ),
            ("[dns]\n[misc]\nreadOnly = true\n", "", "read-only"),
        ] {
            let failure = with_names(text, names(), &Variables::parse(environment)).unwrap_err();
            assert!(failure.message.contains(why));
        }
    }
}
