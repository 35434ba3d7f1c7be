//! A list that has the marker of this cluster before it is shared, as after a restored backup or a sync (ADR 78).
//!
//! The node replaces the outdated rows of such a copy. Their answers are meant to end, so the comparison leaves them out.

use super::sharing::Shareable as _;
use super::{Migration, Place, cluster};
use crate::User;
use dns_compare::SavedAnswers;
use dnsmasq::fallback::address_of;
use hosts::{Address, HostFields};
use reports::failure::Failure;
use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

/// How such a list differs from the cluster. The default is no difference.
#[derive(Default, PartialEq, Eq, Debug)]
pub(super) struct OldCopy {
    /// Its addresses for the names that the cluster lacks, or has with other addresses.
    outdated: BTreeSet<IpAddr>,
    /// Its other names.
    current: BTreeSet<String>,
}

impl<P: Place, U: User> Migration<'_, P, U> {
    /// Examines the list that this migration starts to share. Call it while the list still has its marker.
    pub(super) async fn old_copy(&mut self) -> Result<OldCopy, Failure> {
        let place = self.place;
        if !self.report.starts_sharing {
            return Ok(OldCopy::default());
        }
        let Some(list) = place.list()? else {
            return Ok(OldCopy::default());
        };
        let cluster_id = self.client.status_without_hashes().await?.answer.cluster_id;
        let copied = list.rows_copied_from(&cluster_id).await?;
        if copied.is_empty() {
            return Ok(OldCopy::default());
        }

        let (present, _) = cluster::rows(self.client).await?;
        let copy = OldCopy::of(&copied, present.iter().map(|row| &row.fields));
        if !copy.outdated.is_empty() {
            self.user.note(
                "The list is a copy from this cluster. Where they differ, the cluster's names replace its rows.",
            );
        }
        Ok(copy)
    }
}

impl OldCopy {
    fn of<'a>(copied: &[HostFields], cluster: impl IntoIterator<Item = &'a HostFields>) -> Self {
        let present = addresses_by_name(cluster);
        let mut copy = Self::default();
        for (name, addresses) in addresses_by_name(copied) {
            if present.get(&name) == Some(&addresses) {
                copy.current.insert(name);
            } else {
                copy.outdated.extend(addresses);
            }
        }
        copy
    }

    /// Drops the answers with an outdated address, also those of CNAMEs, and the reverse names of these addresses.
    pub(super) fn forget_outdated(&self, answers: &mut SavedAnswers) {
        for &address in &self.outdated {
            answers.forget(address, |name| !self.current.contains(name));
            answers.forget_name(&Address::new(address).reverse_name());
        }
    }
}

fn addresses_by_name<'a>(
    rows: impl IntoIterator<Item = &'a HostFields>,
) -> BTreeMap<String, BTreeSet<IpAddr>> {
    let mut by_name = BTreeMap::<_, BTreeSet<_>>::new();
    for row in rows.into_iter().filter(|row| row.enabled) {
        let prefix = if row.data.is_wildcard() { "*." } else { "" };
        let Some(address) = address_of(row) else {
            continue;
        };
        for name in row.names() {
            let addresses = by_name.entry(format!("{prefix}{}", name.as_str()));
            addresses.or_default().insert(address);
        }
    }
    by_name
}

#[cfg(test)]
mod tests {
    use super::*;

    fn row((name, address): (&str, &str)) -> HostFields {
        HostFields::parse_record(name, "A", address).unwrap()
    }

    #[test]
    fn moved_and_deleted_names_are_outdated() {
        let copied = [
            ("moved.lan", "10.0.0.1"),
            ("deleted.lan", "10.0.0.2"),
            ("*.apps.lan", "10.0.0.3"),
            ("same.lan", "10.0.0.4"),
        ];
        let cluster = [
            ("moved.lan", "10.0.0.9"),
            ("apps.lan", "10.0.0.3"),
            ("same.lan", "10.0.0.4"),
            ("new.lan", "10.0.0.5"),
        ];
        let outdated = ["10.0.0.1", "10.0.0.2", "10.0.0.3"];
        let expected = OldCopy {
            outdated: outdated.map(|address| address.parse().unwrap()).into(),
            current: ["same.lan".to_owned()].into(),
        };
        assert_eq!(OldCopy::of(&copied.map(row), &cluster.map(row)), expected);
    }
}
