//! Confirms a change for an Unbound with local data, where the usual queries cannot: a CNAME record may have become
//! addresses, and a view may give devices other answers than loopback gets.

use super::compare::Comparer;
use crate::lan::{DEVICE_PORT, localhost};
use dns::check::{asked, mismatch};
use dns::compare::{Compared, NAMES_MAX};
use dns::local_data::is_flattened;
use dns::samples::Hosts;
use dns::ways::Ways;
use dns::{View, rcode};
use hosts::{Projection, RecordName, RecordType, Revision, sort};
use proto::cluster::lan_test::Outcome;
use raft_store::blocking::run_blocking;
use std::collections::BTreeSet;
use std::net::SocketAddr;
use tokio::task::JoinError;

impl Comparer {
    /// The `names` whose CNAME record the resolver does not have, because it gets the records of the target.
    pub(super) fn flattened(
        &self,
        view: &View,
        names: &BTreeSet<RecordName>,
    ) -> BTreeSet<RecordName> {
        if self.paths.hosts != Hosts::LocalData {
            return BTreeSet::new();
        }
        let lacks_cname =
            |name: &&RecordName| asked(name).is_some_and(|asked| is_flattened(view, &asked));
        names.iter().filter(lacks_cname).cloned().collect()
    }

    /// The further wildcards that the `changed` names may have taken out of the local data, because they are their domains.
    pub(super) fn displaceable_wildcards(
        &self,
        rows: &Projection,
        changed: &[RecordName],
    ) -> Vec<RecordName> {
        if self.paths.hosts != Hosts::LocalData {
            return Vec::new();
        }
        let wildcards = changed.iter().map(|name| RecordName {
            hostname: name.hostname.clone(),
            wildcard: true,
        });
        let exists = |name: &RecordName| rows.stored_at(name).iter().any(|row| row.enabled);
        wildcards
            .filter(|name| exists(name) && !changed.contains(name))
            .collect()
    }

    /// The first records of `revision` without a way, apart from the `samples`. Whether local data can have a record depends
    /// on its target and its size, so a sample does not stand for its domain.
    pub(super) async fn unreached_beside(
        &self,
        samples: &[RecordName],
        revision: Revision,
    ) -> Result<Vec<RecordName>, JoinError> {
        let paths = self.paths();
        if paths.hosts != Hosts::LocalData || self.applied.borrow().projection.records_len() == 0 {
            return Ok(Vec::new());
        }
        let (_, view) = self.view().await?;
        let samples = samples.to_vec();
        let find = move || {
            let ways = Ways {
                paths,
                zones: view.zones(),
                settings: None,
            };
            let rows = view.visible().records().filter(|row| {
                row.enabled
                    && row.version == revision
                    && ways.obstacle(&view, &row.hostname, row).is_some()
            });
            let mut names = sort::set(rows.map(|row| row.name()));
            names.retain(|name| !samples.contains(name));
            Vec::from_iter(names.into_iter().take(NAMES_MAX / 2))
        };
        run_blocking(self.work, find).await
    }

    /// What is wrong with the answer for a `changed` name, as the end of a sentence whose subject is the resolver.
    pub(super) async fn unbound_mismatch(
        &self,
        changed: &Compared,
        is_flattened: bool,
    ) -> Option<String> {
        let lan = self.lan_address();
        if self.paths.hosts != Hosts::LocalData || (lan.is_none() && !is_flattened) {
            return None;
        }
        let resolver = self.state.as_ref()?.borrow().address;
        let name = asked(&changed.name)?;
        let mut rows = changed.rows.iter();
        let row = rows.find(|row| row.kind != RecordType::CNAME && !row.cluster.data.is_empty())?;

        let own = match self.ask(resolver, &name, row.kind).await {
            Ok(answer) => answer,
            Err(cause) => return Some(cause.to_string()),
        };
        if own.data.is_disjoint(&row.cluster.data) {
            // The usual queries judge all other names.
            return is_flattened.then(|| mismatch(&changed.name, &own, &row.cluster.data));
        }

        let lan = lan?;
        // A missing reply is shown as "no answer".
        let of_devices = self.ask(lan, &name, row.kind).await.unwrap_or_default();
        if !of_devices.data.is_disjoint(&own.data) {
            return None;
        }
        // The status reports an Unbound that serves no device, which may be intended.
        let built_in = self.ask(lan, &localhost(), RecordType::A).await.ok()?;
        if built_in.code == Some(rcode::REFUSED) {
            return None;
        }
        Some(format!(
            "{} at {}, where devices ask: look for a `view:` that lacks `view-first: yes`, or has that name",
            mismatch(&changed.name, &of_devices, &own.data),
            lan.ip()
        ))
    }

    /// Where devices get replies from a resolver that the check asks on loopback.
    fn lan_address(&self) -> Option<SocketAddr> {
        let state = self.state.as_ref()?.borrow();
        let lan = state.lan.as_ref()?;
        if !state.address.ip().is_loopback()
            || matches!(lan.outcome(), Outcome::Closed | Outcome::Silent)
        {
            return None;
        }
        Some(SocketAddr::new(lan.ip.parse().ok()?, DEVICE_PORT))
    }
}
