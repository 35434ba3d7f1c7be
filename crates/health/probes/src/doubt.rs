//! Whether the shared verdicts have what the probes of a site have found. After a cut, a site answers calls some seconds
//! before the leader judges its targets again.

use super::report::Report;
use super::rule::{Member, Rule};
use hosts::failover::{Candidate, Site, Standing};
use hosts::{Hostname, Projection};
use tokio::time::Instant;

/// Why the answer of a site may not be the one that the shared verdicts select.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Doubt {
    /// No node of the site answers.
    Silent,
    /// A verdict is due, or the site may decide alone and has no opinion yet.
    Pending,
}

impl Doubt {
    /// `reports` has an entry for each member; `None` for a silent one.
    pub(super) fn of(
        hosts: &Projection,
        name: &Hostname,
        site: &Site,
        reports: &[Option<&Report>],
    ) -> Option<Self> {
        let heard = || reports.iter().flatten().copied();
        let of_site = || heard().filter(|it| it.site.as_ref() == Some(site));
        if of_site().next().is_none() {
            return reports.contains(&None).then_some(Self::Silent);
        }
        let members = Vec::from_iter(heard().map(|report| Member {
            name: "",
            report: Some(report),
        }));
        let due = Rule::default().due(hosts, &hosts.targets(), &members, Instant::now());
        let is_pending = |candidate: &Candidate| {
            candidate.target().is_some_and(|target| {
                let has_probed = |it: &Report| {
                    it.opinions.contains_key(&target)
                        || it.booting.contains(&target)
                        || it.failing.contains_key(&target)
                };
                due.iter().any(|it| it.target == target)
                    || (candidate.host.needs_no_quorum() && !of_site().all(has_probed))
            })
        };
        let candidates = hosts.select(name, Some(site)).candidates;
        let mut used = (candidates.iter()).filter(|it| it.standing != Standing::OtherSite);
        used.any(is_pending).then_some(Self::Pending)
    }
}
