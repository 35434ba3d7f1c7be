//! Describes what an update has changed in a host.

use reports::host::{HostView, shown_tags};

/// The changed fields of a host, as lines for people.
pub(crate) struct UpdatedFields {
    /// Aliases, tags, the comment, the site, the TTL and the end that the host no longer has.
    pub(crate) removed: Vec<String>,
    pub(crate) others: Vec<String>,
}

impl UpdatedFields {
    pub(crate) fn of(before: &HostView, after: &HostView) -> Self {
        let (mut removed, mut others) = (Vec::new(), Vec::new());
        for (field, old, new) in [
            ("address", before.ip_address.as_str(), &*after.ip_address),
            ("name", &before.hostname, &after.hostname),
            ("state", before.state(), after.state()),
            ("lives in", before.home(), after.home()),
        ] {
            if old != new {
                others.push(format!("{field}: {old} → {new}"));
            }
        }
        for (what, old, new) in [
            ("alias", &before.aliases, &after.aliases),
            ("tag", &shown_tags(&before.tags), &shown_tags(&after.tags)),
        ] {
            let gone = old.iter().filter(|value| !new.contains(value));
            removed.extend(gone.map(|value| format!("removed {what} {value}")));
            let added = new.iter().filter(|value| !old.contains(value));
            others.extend(added.map(|value| format!("added {what} {value}")));
        }
        let comment = |host: &HostView| host.comment.as_ref().map(|text| format!("\"{text}\""));
        let site = |host: &HostView| host.policy.as_ref()?.policy_site.clone();
        for (field, old, new) in [
            ("comment", comment(before), comment(after)),
            ("site", site(before), site(after)),
            ("end", before.expires_at.clone(), after.expires_at.clone()),
            ("MAC address", before.mac.clone(), after.mac.clone()),
        ] {
            match (old, new) {
                (Some(old), None) => removed.push(format!("removed {field} {old}")),
                (None, Some(new)) => others.push(format!("added {field} {new}")),
                (Some(old), Some(new)) if old != new => {
                    others.push(format!("{field}: {old} → {new}"));
                }
                _ => {}
            }
        }
        match (before.ttl, after.ttl) {
            (Some(old), None) => removed.push(format!("removed TTL {old} s")),
            (old, Some(new)) if old != Some(new) => others.push(format!("set TTL {new} s")),
            _ => {}
        }
        Self { removed, others }
    }
}
