//! Finds the entries that contradict a change in the files of a resolver that the node cannot query, as on macvlan.

use super::compare::Comparer;
use diagnosis::wire::set_difference;
use dns::compare::{Cause, NAMES_MAX};
use dns::own_lines::{Claim, OwnLine};
use findings::connection::ConnectObstacle;
use hosts::{Data, Host, Hostname, Names, Projection, RecordName, RecordType, Revision, sort};
use proto::cluster::ComparedName;
use publish::resolver_settings::foreign::Entries;
use raft_store::blocking::run_blocking;
use std::sync::Arc;
use tokio::task::JoinError;

impl Comparer {
    /// The first names that `revision` has changed or deleted, and that such a resolver has with other data.
    pub async fn contradicted(&self, revision: Revision) -> Result<Vec<ComparedName>, JoinError> {
        let state = Arc::clone(&self.applied.borrow().projection);
        let differences = state
            .change_at(revision)
            .and_then(|change| change.differences.as_deref())
            .unwrap_or_default();
        let former = differences
            .iter()
            .filter_map(|change| change.before.as_deref().cloned());
        let former = Vec::from_iter(former.take(NAMES_MAX));
        self.contradicted_in(state, revision, former).await
    }

    /// As [`Self::contradicted`], for a `state` that may be only planned. The change replaces the rows in `former`.
    pub async fn contradicted_in(
        &self,
        state: Arc<Projection>,
        revision: Revision,
        former: Vec<Host>,
    ) -> Result<Vec<ComparedName>, JoinError> {
        if self.state.is_some()
            || self.connection.obstacle != Some(ConnectObstacle::SeparateNetwork)
        {
            return Ok(Vec::new());
        }
        let settings = self.settings.borrow().clone();
        let site = self.site.clone();
        let second_file = self.second_file.clone();
        let own_entries = self.entries.borrow().clone();
        let find = move || {
            let mut entries = Entries::default();
            entries.update(settings, std::iter::empty());
            let names = Names::of(&state.for_resolver(site.as_ref(), &own_entries));
            let rows = names
                .rows()
                .filter(|row| row.version == revision && !row.is_record());
            let mut changed = sort::set(rows.flat_map(|row| row.names()).map(Hostname::as_str));
            for host in former.iter().filter(|row| !row.is_record()) {
                changed.extend(host.names().map(Hostname::as_str));
            }
            entries.all.retain(|line| {
                changed.contains(line.name.as_str())
                    && second_file.as_deref() != Some(&*line.place.file)
                    && contradicts(line, &names)
            });
            entries.all
        };

        let lines = run_blocking(self.work, find).await?;
        let reports = lines.iter().take(NAMES_MAX).map(|line| {
            let mut report = ComparedName {
                name: line.name.clone(),
                cause: Cause::OwnData.code().to_owned(),
                is_answered: true,
                ..ComparedName::default()
            };
            set_difference(&mut report, line.difference());
            report
        });
        Ok(reports.collect())
    }
}

/// Whether the line leads its name to an address that the cluster does not have for it.
fn contradicts(line: &OwnLine, names: &Names) -> bool {
    match line.claim {
        Claim::Address(ip) => line.name.parse::<RecordName>().is_ok_and(|name| {
            let data = names.data(&name);
            data.iter()
                .filter_map(Data::address)
                .all(|address| address.ip() != ip)
        }),
        Claim::Record(kind) => kind == Some(RecordType::CNAME),
        Claim::Domain => false,
    }
}
