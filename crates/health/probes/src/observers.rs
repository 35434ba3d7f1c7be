//! Gets the opinions of the members, for the judge and for `failover show`. This needs no leader and no quorum.

use super::doubt::Doubt;
use super::report::Report;
use super::rule::{Member, observations};
use cluster::members::Members;
use cluster::peers::CallError;
use findings::faults::failover::last_known;
use futures::stream::{self, BoxStream, StreamExt as _, TryStreamExt as _};
use hosts::failover::{Site, Target};
use hosts::{Hostname, Projection};
use proto::concurrent::join_all;
use proto::failover::{self as wire, ShowFailoverResponse};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;
use tokio::time::{Instant, timeout};

/// The way to the reports of all members, this node included.
#[derive(Clone, Debug)]
pub struct Observers {
    pub(super) members: Members,
    pub(super) report: watch::Receiver<Arc<Report>>,
}

/// The present report of a member, and each later one.
pub(super) type Reports = BoxStream<'static, Result<Arc<Report>, CallError>>;

impl Observers {
    /// The observers among `members`. `report` is that of this node.
    pub const fn new(members: Members, report: watch::Receiver<Arc<Report>>) -> Self {
        Self { members, report }
    }

    /// The reports of this node. A slow reader gets only the newest one.
    pub fn own_reports(&self) -> BoxStream<'static, Arc<Report>> {
        let mut report = self.report.clone();
        report.mark_changed();
        let reports = stream::unfold(report, |mut report| async move {
            report.changed().await.ok()?;
            let newest = Arc::clone(&report.borrow_and_update());
            Some((newest, report))
        });
        reports.boxed()
    }

    /// The reports of member `id`.
    pub(super) fn reports(&self, id: u64) -> Reports {
        if id == self.members.id {
            return self.own_reports().map(Ok).boxed();
        }
        let peers = Arc::clone(&self.members.peers);
        let opened = async move { peers.watch_checks(id, Instant::now() + OPEN_TIME).await };
        let reports = stream::once(opened).try_flatten();
        let reports = reports.map_ok(|report| Arc::new(Report::from_wire(report)));
        reports.boxed()
    }

    /// Asks the members, and adds them and their opinions to `shown`. Marks the answers of sites of which no member answers.
    pub async fn add_opinions(&self, shown: &mut ShowFailoverResponse) {
        let answers = self.ask_all().await;
        let members = answers.iter().map(|(_, name, answer)| Member {
            name,
            report: answer.as_deref().ok(),
        });
        let members: Vec<_> = members.collect();
        for candidate in shown.names.iter_mut().flat_map(|name| &mut name.candidates) {
            if let Some(Ok(target)) = candidate.target.clone().map(Target::try_from) {
                let observed = members.iter().filter_map(|member| {
                    if let Some(failing) = member.report?.failing.get(&target) {
                        return Some(failing.observation(member.name));
                    }
                    let status = member.report?.statuses.get(&target).copied();
                    Some(wire::Observation {
                        status: status.unwrap_or(0),
                        ..observations(&target, &[*member]).first()?.into()
                    })
                });
                candidate.observations = observed.collect();
            }
        }
        let observers = answers.iter().map(|(id, name, answer)| {
            let site = answer.as_ref().ok().and_then(|report| report.site.as_ref());
            wire::Observer {
                id: *id,
                name: name.clone(),
                site: site.map_or("", Site::as_str).to_owned(),
                problem: answer.as_ref().err().cloned().unwrap_or_default(),
            }
        });
        shown.observers = observers.collect();
        let has_silent = members.iter().any(|it| it.report.is_none());
        for name in shown
            .names
            .iter_mut()
            .filter(|it| has_silent && !it.site.is_empty())
        {
            if shown.observers.iter().all(|it| it.site != name.site)
                && name.candidates.iter().any(|it| it.target.is_some())
                && let Some(answer) = &mut name.answer
            {
                answer.explanation = last_known(&answer.explanation, &name.site);
                answer.last_known = true;
            }
        }
    }

    /// Asks the members, and returns the first of `sites` whose answer for `name` may not be the one in `hosts`.
    pub async fn doubt(
        &self,
        hosts: &Projection,
        name: &Hostname,
        sites: Vec<Site>,
    ) -> Option<(Site, Doubt)> {
        let answers = self.ask_all().await;
        let reports = Vec::from_iter(answers.iter().map(|(.., it)| it.as_deref().ok()));
        let mut sites = sites.into_iter();
        sites.find_map(|site| Doubt::of(hosts, name, &site, &reports).map(|it| (site, it)))
    }

    /// The id, the name and the present report of each member.
    async fn ask_all(&self) -> Vec<(u64, String, Result<Arc<Report>, String>)> {
        let nodes = self.members.nodes().into_iter();
        let asked = nodes.map(|(id, node)| async move { (id, node.name, self.present(id).await) });
        join_all(asked).await
    }

    /// The present report of member `id`, or why there is none.
    async fn present(&self, id: u64) -> Result<Arc<Report>, String> {
        let first = async {
            match self.reports(id).next().await {
                // A channel continues the connection that an earlier call has begun, and the member may have closed it since.
                Some(Err(_)) => self.reports(id).next().await,
                answer => answer,
            }
        };
        match timeout(SHOW_TIME, first).await {
            Ok(Some(answer)) => answer.map_err(|error| error.to_string()),
            Ok(None) => Err("the node is stopping".into()),
            Err(_) => Err(format!("no answer within {SHOW_TIME:?}")),
        }
    }
}

/// How long a member has to open its stream: the timeout of a connection, and as much for the call.
const OPEN_TIME: Duration = Duration::from_secs(2);

/// How long `failover show` waits for a member. It is often used while one is dead.
const SHOW_TIME: Duration = Duration::from_secs(1);
