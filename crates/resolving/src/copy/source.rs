//! The own entries of a router, from the reply of its receiver.

use dnsmasq::Value;
use findings::faults::following::FollowFault;
use hosts::trust::RouterKind;
use migrate::entries::{SettingsFile, Syntax};

use super::own_entries::RULES_MAX;
use super::reply::Reply;
use crate::following::readings::Source;

/// The receiver sends no paths, so a place is one of these lists. A reply that is cut gives no entries at all: a part of a
/// block list could pass for wildcards.
pub(super) fn of(state: &Reply, kind: RouterKind) -> Source {
    let incomplete = |path: &str, why: &str| Source {
        gap: Some(FollowFault::Incomplete {
            path: path.to_owned(),
            why: why.to_owned(),
        }),
        ..Source::default()
    };
    let hosts = &state.own_hosts;
    let options = state.settings.directives();
    let rules = options.filter(|option| matches!(option.value(), Value::Rule(_)));
    let Some(machine) = hosts.machine.as_deref() else {
        return incomplete("its receiver", OUTDATED);
    };
    if !hosts.reports_gaps && rules.count() >= RULES_MAX {
        return incomplete("its receiver", OUTDATED);
    }
    if let Some(path) = &state.cut {
        return incomplete(path, "it is beyond the limits of the receiver");
    }
    if hosts.is_cut {
        return incomplete(
            "its own names",
            "they are beyond the limits of the receiver",
        );
    }
    if state.needs_restart {
        return Source {
            unloaded: Some("its settings".to_owned()),
            ..Source::default()
        };
    }

    // OpenWrt generates a host with its host name for each of its addresses.
    let generated = (kind == RouterKind::OpenWrt).then_some(machine);
    let options = state.settings.directives();
    let files = [
        (
            "its options",
            Syntax::Dnsmasq,
            options.map(|option| format!("{option}\n")).collect(),
        ),
        ("its hosts files", Syntax::Hosts, hosts.lines(generated)),
        (
            "its static leases",
            Syntax::Dnsmasq,
            lease_options(&state.entries),
        ),
    ];
    let files = files.map(|(path, syntax, text)| SettingsFile {
        path: path.to_owned(),
        syntax,
        text,
        is_writable: false,
    });
    let mut files = Vec::from(files);
    if hosts.has_dhcp_pool {
        files.push(SettingsFile::of_dhcp_pool());
    }
    Source {
        files: Some(files),
        gap: hosts.missing.clone().map(|path| FollowFault::Incomplete {
            path,
            why: "it is missing".to_owned(),
        }),
        ..Source::default()
    }
}

/// The lines of `dhcp-hostsfile` have commas, and those of /etc/ethers spaces.
fn lease_options(entries: &str) -> String {
    let mut text = String::new();
    for line in entries.lines() {
        let entry = line.split('#').next().unwrap_or_default();
        let separator = if entry.contains(',') { " " } else { "," };
        let words: Vec<_> = entry.split_whitespace().collect();
        text.extend(["dhcp-host=", &words.join(separator), "\n"]);
    }
    text
}

const OUTDATED: &str = "it is too old to send all entries; `router add` replaces it";
