//! The opinions of one member, and their form in the stream `WatchChecks`.

use super::failing::Failing;
use hosts::failover::{Fault, Opinion, Site, Target};
use proto::peer::{CheckOpinion, CheckReport};
use std::collections::{BTreeMap, BTreeSet};

/// The opinions of one member. A target is missing until two probes have had the same result.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Report {
    pub(super) site: Option<Site>,
    /// Whether the member publishes no names.
    pub(super) is_witness: bool,
    pub(super) opinions: BTreeMap<Target, Opinion>,
    /// The HTTP status codes behind the opinions with [`Fault::Status`], and those of redirects that pass by default.
    pub(super) statuses: BTreeMap<Target, u32>,
    /// Targets whose probes have begun to fail. They keep their opinion meanwhile.
    pub(super) failing: BTreeMap<Target, Failing>,
    /// Targets without an opinion that fail in the first minute of the member: they may still be booting.
    pub(super) booting: BTreeSet<Target>,
    /// Targets that the member has judged up while it decides alone. It may answer them already.
    pub(super) recovered: BTreeSet<Target>,
    /// Targets that it has judged down during that time.
    pub(super) fallen: BTreeSet<Target>,
}

impl Report {
    /// The report of a member without opinions.
    pub fn new(site: Option<Site>, is_witness: bool) -> Self {
        Self {
            site,
            is_witness,
            ..Self::default()
        }
    }

    /// Gives the site of the member what its probes of the target `shared` show, for the verdict of that site.
    pub(super) fn repeat_for_site(&mut self, shared: &Target) {
        let of_site = shared.with_site(self.site.as_ref());
        if let Some(opinion) = self.opinions.get(shared) {
            self.opinions.insert(of_site.clone(), *opinion);
        }
        if let Some(status) = self.statuses.get(shared) {
            self.statuses.insert(of_site.clone(), *status);
        }
        if let Some(failing) = self.failing.get(shared) {
            self.failing.insert(of_site.clone(), *failing);
        }
        for targets in [&mut self.booting, &mut self.recovered] {
            if targets.contains(shared) {
                targets.insert(of_site.clone());
            }
        }
    }

    /// Whether the member observes `target`: that has no site, or the member's.
    pub(super) fn observes(&self, target: &Target) -> bool {
        target.site.is_none() || target.site == self.site
    }

    /// The report as a message for the leader.
    pub fn to_wire(&self) -> CheckReport {
        let Self {
            site,
            is_witness,
            opinions,
            statuses,
            failing,
            booting,
            recovered,
            fallen,
        } = self;
        let opinions = opinions.iter().map(|(target, opinion)| CheckOpinion {
            target: Some(target.into()),
            opinion: opinion.as_str().to_owned(),
            reason: Fault::name_of(opinion.fault()).to_owned(),
            status: statuses.get(target).copied().unwrap_or(0),
        });
        CheckReport {
            site: site.as_ref().map_or("", Site::as_str).to_owned(),
            is_witness: *is_witness,
            opinions: opinions.collect(),
            failing: failing.iter().map(Failing::to_wire).collect(),
            booting: booting.iter().map(Into::into).collect(),
            recovered: recovered.iter().map(Into::into).collect(),
            fallen: fallen.iter().map(Into::into).collect(),
        }
    }

    /// Leaves out targets and opinions that only a later version knows.
    pub(super) fn from_wire(report: CheckReport) -> Self {
        let CheckReport {
            site,
            is_witness,
            opinions,
            failing,
            booting,
            recovered,
            fallen,
        } = report;
        let mut statuses = BTreeMap::new();
        let opinions = opinions.into_iter().filter_map(|one| {
            let CheckOpinion {
                target,
                opinion,
                reason,
                status,
            } = one;
            let opinion = Opinion::from_name(&opinion, Fault::from_name(&reason))?;
            let target: Target = target?.try_into().ok()?;
            statuses.extend((status > 0).then(|| (target.clone(), status)));
            Some((target, opinion))
        });
        let booting = booting.into_iter().filter_map(|one| one.try_into().ok());
        Self {
            site: Site::parse(&site).ok(),
            is_witness,
            opinions: opinions.collect(),
            statuses,
            failing: failing.into_iter().filter_map(Failing::from_wire).collect(),
            booting: booting.collect(),
            fallen: fallen
                .into_iter()
                .filter_map(|target| target.try_into().ok())
                .collect(),
            recovered: recovered
                .into_iter()
                .filter_map(|one| one.try_into().ok())
                .collect(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::test_support::target;
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_report_arrives_as_it_was_sent_without_what_later_versions_add() {
        let failing = Failing {
            since: tokio::time::Instant::now(),
            fault: Fault::Content,
            status: 301,
            down_after_ms: 5000,
        };
        tokio::time::advance(std::time::Duration::from_secs(3)).await;
        let opinions = [
            (target("10.0.0.1", "tcp:22"), Opinion::Up),
            (
                target("fd00::2", "https:443/ status=200 host=a.lan contains=b c"),
                Opinion::Down(Fault::Tls),
            ),
            (
                target("10.0.0.3", "http:80/a"),
                Opinion::NeverUp(Fault::Status),
            ),
            (target("192.0.2.4", "tcp:22"), Opinion::NotAllowed),
        ];
        let report = Report {
            site: Some("berlin".parse().unwrap()),
            is_witness: true,
            opinions: opinions.into(),
            statuses: [(target("10.0.0.3", "http:80/a"), 404)].into(),
            failing: [(target("10.0.0.1", "tcp:22"), failing)].into(),
            booting: [target("10.0.0.5", "tcp:22")].into(),
            recovered: [target("10.0.0.1", "tcp:22")].into(),
            fallen: [target(
                "10.0.0.2",
                r"tcp:6379 send=ROLE\r\n contains=master",
            )]
            .into(),
        };
        let mut sent = report.to_wire();
        sent.opinions.push(CheckOpinion {
            target: Some((&target("10.0.0.6", "tcp:22")).into()),
            opinion: "slow".into(),
            reason: String::new(),
            status: 0,
        });
        assert_eq!(Report::from_wire(sent), report);
    }
}
