//! The records and the servers file of a copy. Both depend on the router's own settings.

use super::disabling::Outcome;
use super::reply::{End, Reply};
use super::session::{Failure, Session};
use super::source::RouterSource;
use super::{Keeper, Offer};
use dns::ShortNames;
use dns::routes::{directives, local_names};
use dnsmasq::{Settings, Switch};
use hosts::{ResolverEntries, Revision};
use monitoring::routers::{CopiedRecords, RecordsObstacle};
use proto::cluster::RouterEntries;
use proto::cluster::router_copy::Fault;
use raft_store::blocking::run_blocking;
use std::mem::replace;
use std::sync::Arc;
use std::time::Duration;

/// The two files for one state of the cluster and of the router.
pub(super) struct Rendered {
    source: Source,
    /// `None` if the router reads none.
    pub(super) servers: Option<Offer>,
    records: Result<Offer, RecordsObstacle>,
    has_records: bool,
    /// The first names that the router has only by `expand-hosts`.
    completed_names: Vec<String>,
    own_entries: RouterEntries,
}

#[derive(PartialEq)]
struct Source {
    revision: Revision,
    hosts_sum: String,
    entries: ResolverEntries,
    settings: Settings,
    own_hosts_sum: String,
    own_entries: Arc<RouterSource>,
    reads_servers: bool,
    obstacle: Option<RecordsObstacle>,
}

impl Keeper<'_> {
    /// The files that belong to the `hosts` of `revision`.
    pub(super) async fn render(
        &mut self,
        revision: Revision,
        hosts: &Offer,
        state: &Reply,
        own_entries: &Arc<RouterSource>,
    ) -> Result<Arc<Rendered>, Failure> {
        let source = Source {
            revision,
            hosts_sum: hosts.sum.clone(),
            entries: self.entries.borrow().clone(),
            settings: state.settings.clone(),
            own_hosts_sum: state.own_hosts_sum.clone(),
            own_entries: Arc::clone(own_entries),
            // An earlier dnsmasq would hide all names below a host, and a rule in a file that is cut would be passed over.
            reads_servers: state.reads_servers
                && state.version >= Some(WILDCARDS_SINCE)
                && state.cut.is_none(),
            obstacle: obstacle(state),
        };
        if let Some(last) = &self.rendered
            && last.source == source
        {
            return Ok(Arc::clone(last));
        }

        if let Some(last) = &self.rendered
            && (last.source.settings != source.settings
                || last.source.own_hosts_sum != source.own_hosts_sum)
        {
            self.comparer.note_new_settings();
        }
        if source.obstacle.is_none() {
            self.comparer
                .note_short_names(ShortNames::of(&source.settings));
        }
        let own = self.own.borrow().clone();
        let served = self.applied.borrow().projection.served(&own);
        let handles = &self.copier.handles;
        let lineage = handles.peers.lineage().unwrap_or(handles.cluster);
        let order = format!("{lineage} {revision}");
        let site = self.router.site.clone();
        let address = self.router.address.ip();
        let hosts_order = hosts.order.clone();
        let (_, view) = self.comparer.cluster_view().await?;
        let render = move || {
            let visible = served.visible(site.as_ref());
            let published = served.for_resolver(site.as_ref(), &source.entries);
            let (servers, records) = match source.obstacle {
                Some(obstacle) => (local_names(&published, &source.settings), Err(obstacle)),
                None => {
                    let files =
                        directives::for_router(&published, &source.settings, source.reads_servers);
                    (files.servers, Ok(files.records))
                }
            };
            Arc::new(Rendered {
                servers: source
                    .reads_servers
                    .then(|| Offer::new("servers", servers.into_bytes(), &hosts_order)),
                has_records: records.as_ref().is_ok_and(|lines| !lines.is_empty()),
                records: records.map(|lines| offer(&lines, &order)),
                completed_names: ShortNames::of(&source.settings)
                    .added_names(&visible, COMPLETED_NAMES_MAX),
                own_entries: source.own_entries.report(address, &view),
                source,
            })
        };
        let rendered = run_blocking(handles.work, render).await?;
        let lines = short_name_settings(&rendered.source.settings);
        self.report.send_if_modified(|copy| {
            replace(&mut copy.short_name_settings, lines.clone()) != lines
        });
        let names = &rendered.completed_names;
        self.report
            .send_if_modified(|copy| replace(&mut copy.completed_names, names.clone()) != *names);
        let entries = Some(rendered.own_entries.clone());
        self.report
            .send_if_modified(|copy| replace(&mut copy.own_entries, entries.clone()) != entries);
        self.rendered = Some(Arc::clone(&rendered));
        Ok(rendered)
    }

    /// The records of `rendered` for a router that has these `settings` instead.
    pub(super) async fn records_for(
        &self,
        rendered: &Rendered,
        settings: Settings,
    ) -> Result<Offer, Failure> {
        let own = self.own.borrow().clone();
        let served = self.applied.borrow().projection.served(&own);
        let handles = &self.copier.handles;
        let lineage = handles.peers.lineage().unwrap_or(handles.cluster);
        let order = format!("{lineage} {}", served.revision());
        let site = self.router.site.clone();
        let entries = rendered.source.entries.clone();
        let reads_servers = rendered.source.reads_servers;
        let render = move || {
            let published = served.for_resolver(site.as_ref(), &entries);
            let files = directives::for_router(&published, &settings, reads_servers);
            offer(&files.records, &order)
        };
        Ok(run_blocking(handles.work, render).await?)
    }

    /// Sends the records unless the router has them, and returns why it refuses them. `taken` is the sum of the last file
    /// that it has taken since `state`. They wait for the restart that is `Soon` due for `disabling`.
    pub(super) async fn deliver_records(
        &mut self,
        session: &mut Session,
        state: &Reply,
        rendered: &Rendered,
        taken: &mut Option<String>,
        disabling: Outcome,
    ) -> Result<Option<Failure>, Failure> {
        let offer = match &rendered.records {
            Ok(offer) => offer,
            Err(obstacle) => {
                self.comparer
                    .note_records(CopiedRecords::Lacking(*obstacle));
                return Ok(None);
            }
        };
        let current = CopiedRecords::At(rendered.source.revision);
        let is_there = match taken {
            Some(sum) => *sum == offer.sum,
            None => state.sums.contains(&offer.sum) || !(state.has_records || rendered.has_records),
        };
        if is_there {
            self.comparer.note_records(current);
            return Ok(None);
        }

        let last = self.comparer.copied_records();
        if matches!(last, CopiedRecords::At(_)) && last != current {
            self.disabler.note_new_records();
        }
        if last != CopiedRecords::Refused {
            self.comparer.note_records(CopiedRecords::Due);
        }
        if self.disabler.holds_records() || disabling == Outcome::Soon {
            return Ok(None);
        }
        let end = match session.ask(offer.request.as_bytes()).await?.end {
            End::Send => session.ask_within(&offer.bytes, RESTART_TIME).await?.end,
            other => other,
        };
        let refusal = match end {
            End::Ok => {
                *taken = Some(offer.sum.clone());
                self.comparer.note_records(current);
                return Ok(None);
            }
            // The caller offers the file again.
            End::Later | End::Older => return Ok(None),
            End::Full { medium, bytes_max } => {
                Failure::new(Fault::TooLarge, offer.too_large(&medium, bytes_max))
            }
            End::Rejected(why) => Failure::new(
                Fault::Receiver,
                format!(
                    "keeps its earlier records until the settings of its dnsmasq are corrected ({why})"
                ),
            ),
            other => return Err(Failure::unexpected(&other)),
        };
        self.comparer.note_records(CopiedRecords::Refused);
        Ok(Some(refusal))
    }
}

fn offer(lines: &str, order: &str) -> Offer {
    Offer::new("records", format!("{HEADER}{lines}").into_bytes(), order)
}

/// Why a router in this state gets no records.
pub(super) fn obstacle(state: &Reply) -> Option<RecordsObstacle> {
    if !state.reads_records {
        return Some(RecordsObstacle::Unread);
    }
    (state.version < Some(WILDCARDS_SINCE)).then_some(RecordsObstacle::OldDnsmasq)
}

/// The lines from which any node can tell how the router will complete a new short name.
fn short_name_settings(settings: &Settings) -> String {
    if !settings.is_on(Switch::ExpandHosts) {
        return String::new();
    }
    let domains = settings.only_domains();
    let mut lines = Vec::from_iter(domains.directives().map(ToString::to_string));
    // A later line wins.
    lines.drain(..lines.len().saturating_sub(DOMAIN_LINES_MAX));
    lines.push("expand-hosts".to_owned());
    lines.join("\n")
}

/// The most `domain=` lines in the report of a router.
const DOMAIN_LINES_MAX: usize = 64;

/// The most completed names in the report of a router.
const COMPLETED_NAMES_MAX: usize = 100;

const HEADER: &str = "# Written by router-hosts: the DNS records. Changes are overwritten.\n";

/// The first version of dnsmasq that knows `*.` in a rule.
const WILDCARDS_SINCE: (u32, u32) = (2, 86);

/// The time for a restart of dnsmasq that fails, and for another one with the earlier file.
const RESTART_TIME: Duration = Duration::from_secs(40);
