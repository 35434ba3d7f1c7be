//! The metrics of failover names, and the counters behind them.

use super::exposition::Page;
use crate::cluster_status::failover::{is_contradicted, is_unheard, recovery_wait};
use cluster::members::is_witness;
use hosts::failover::{Fault, Site, Target};
use hosts::{Projection, sort};
use parking_lot::Mutex;
use proto::cluster::NodeStatus;
use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

/// Counts the probes of this node, and the verdicts that it has committed as the leader.
#[derive(Debug, Default)]
pub struct CheckCounts {
    /// By result; `None`: up.
    probes: Mutex<BTreeMap<Option<Fault>, u64>>,
    verdicts: AtomicU64,
}

impl CheckCounts {
    /// Counts a probe.
    pub fn probed(&self, result: Result<(), Fault>) {
        *self.probes.lock().entry(result.err()).or_default() += 1;
    }

    /// Counts the verdicts of a change.
    pub fn judged(&self, verdicts: u32) {
        self.verdicts.fetch_add(verdicts.into(), Relaxed);
    }

    /// Writes the counters, and the verdicts in `hosts`, except those of sites of which none of `nodes` answers.
    pub(super) fn write(&self, page: &mut Page, hosts: &Projection, nodes: &[NodeStatus]) {
        let is_known = |site: &Option<Site>| site.as_ref().is_none_or(|it| !is_unheard(nodes, it));
        let mut targets = hosts.targets();
        targets.retain(|target, _| is_known(&target.site));
        page.gauge("target_up", "The verdict on the target of a check.");
        for (target, state) in &targets {
            sample(page, target, state.is_up());
        }
        page.gauge(
            "target_passing",
            "Whether the target is up, or only waits for its return.",
        );
        for (target, state) in &targets {
            let waits = || recovery_wait(nodes, target).is_some();
            sample(page, target, state.is_up() || waits());
        }
        page.gauge(
            "target_drained",
            "Whether all hosts of the target are drained or disabled.",
        );
        for (target, state) in &targets {
            sample(
                page,
                target,
                state.hosts.iter().all(|it| !it.enabled || it.is_drained()),
            );
        }
        let names = hosts.policy_names().into_iter().filter(|name| {
            let mut sites = hosts.answering_sites(name).into_iter().filter(is_known);
            sites.any(|site| {
                let selection = hosts.select(name, site.as_ref());
                selection.is_down() || is_contradicted(nodes, name, &selection)
            })
        });
        page.gauge("names_down", "Failover names without a healthy address.")
            .value(names.count())
            .gauge(
                "deciding_alone",
                "Whether this node moves autonomous and elected names without quorum.",
            )
            .is(hosts.own_verdicts().is_some())
            .counter("probes_total", "Probes that this node has made.");
        let mut probes = self.probes.lock().clone();
        probes.entry(None).or_default();
        for (fault, count) in probes {
            page.sample(&[("result", fault.map_or("up", Fault::as_str))], count);
        }
        page.counter(
            "verdicts_total",
            "Changed verdicts that this node has committed as the leader.",
        )
        .value(self.verdicts.load(Relaxed));
    }
}

/// Writes the addresses that the node with the status `own` publishes for the failover names in `hosts`.
pub(super) fn write_answers(page: &mut Page, hosts: &Projection, own: &NodeStatus) {
    page.gauge(
        "failover_answer",
        "An address that this node answers for the failover name.",
    );
    if is_witness(own) {
        return;
    }
    let site = Site::parse(&own.site).ok();
    let members = hosts
        .policy_hosts()
        .filter(|host| host.failover().is_some());
    for name in sort::set(members.map(|host| &host.hostname)) {
        for address in hosts.select(name, site.as_ref()).addresses() {
            page.sample(
                &[("name", name.as_str()), ("address", &address.to_string())],
                1,
            );
        }
    }
}

fn sample(page: &mut Page, target: &Target, value: bool) {
    let (address, check) = (target.address.to_string(), target.probe.to_string());
    let mut labels = vec![("address", &*address), ("check", &*check)];
    // Targets can differ in these alone.
    labels.extend(target.hostname.iter().map(|name| ("name", name.as_str())));
    labels.extend(target.site.iter().map(|site| ("site", Site::as_str(site))));
    page.sample(&labels, u8::from(value));
}
