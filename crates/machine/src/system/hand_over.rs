//! Lends the virtual IPs of this machine to a standby while the resolver restarts (ADR 49).
//!
//! Nothing here fails a command: without a handover, the restart only leaves a short gap.

use crate::system::own_node::{config_path, load};
use client::Client;
use client::client_files::ClientFiles;
use client::command::in_one_thread;
use diagnosis::dns::{Evidence, Judgement, Member};
use findings::Doubt;
use node_config::image::system_directory;
use proto::cluster::virtual_address::State;
use reports::failure::Failure;
use std::fs::File;
use std::net::Ipv4Addr;
use std::time::{Duration, Instant};
use std::{panic, thread};
use vip::observations::Observations;
use vip::rank::{CLAIMED, FULL};
use vip::{Interfaces, hand_over};

/// Keeps the virtual IPs on other machines. Dropping it blocks until they are back, for [`RETURN_TIME`] at most, because the
/// next step may take names from the standby.
#[must_use]
#[derive(Default)]
pub(crate) struct HandOver {
    requests: Vec<File>,
    lent: Vec<Ipv4Addr>,
}

impl HandOver {
    /// Blocks until each address with a ready standby has left, for [`MOVE_TIME`] at most. Guards may be nested.
    pub(crate) fn begin() -> Self {
        Self::to_standby(Readiness::Ready)
    }

    /// As [`Self::begin`], for a machine that is about to give up its addresses. The standby need not have all its names.
    pub(crate) fn before_leaving() -> Self {
        Self::to_standby(Readiness::Behind)
    }

    /// Ends the requests of a machine that has given up its addresses.
    pub(crate) fn end_without_return(mut self) {
        self.lent.clear();
    }

    fn to_standby(needed: Readiness) -> Self {
        let mut guard = Self::default();
        if !vip::is_running() {
            return guard;
        }
        let mut held = Vec::new();
        let mut awaited = Vec::new();
        for (address, observation) in Observations::read().0 {
            // After a claim, the other machine is known not to answer at the address.
            if observation.rank >= CLAIMED || !hand_over::path(address).exists() {
                continue;
            }
            // A wait for this service would only delay the change.
            if vip::report::is_hung(&observation) {
                continue;
            }
            if !is_here(address) {
                // The address must not arrive during the restart.
                let is_first = !hand_over::is_requested(&hand_over::path(address));
                if guard.request(address) && is_first {
                    awaited.push(address);
                }
            } else if observation.rank >= FULL {
                // From a lower rank, a ready standby would have taken the address already.
                held.push(address);
            }
        }

        // Until the request takes effect, the holder may lend the address for a restart of its own.
        if !awaited.is_empty() {
            thread::sleep(REQUEST_TIME);
        }
        for address in with_standby(held, needed) {
            if guard.request(address) {
                guard.lent.push(address);
            }
        }
        let have_left = || !guard.lent.iter().chain(&awaited).copied().any(is_here);
        if !wait_until(MOVE_TIME, have_left) {
            tracing::warn!(
                "no standby has taken the virtual IP before the restart of the resolver"
            );
        }
        guard
    }

    /// Returns whether the request is made.
    fn request(&mut self, address: Ipv4Addr) -> bool {
        match hand_over::request(&hand_over::path(address)) {
            Ok(request) => {
                self.requests.push(request);
                true
            }
            Err(cause) => {
                tracing::warn!(%cause, %address, "cannot hand the virtual IP over");
                false
            }
        }
    }
}

impl Drop for HandOver {
    fn drop(&mut self) {
        self.requests.clear();
        if !wait_until(RETURN_TIME, || self.lent.iter().copied().all(is_here)) {
            tracing::info!("the standby still has the virtual IP");
        }
    }
}

fn is_here(address: Ipv4Addr) -> bool {
    Interfaces::list().have(address.into())
}

fn wait_until(limit: Duration, is_done: impl Fn() -> bool) -> bool {
    let deadline = Instant::now() + limit;
    while !is_done() {
        if Instant::now() >= deadline {
            return false;
        }
        thread::sleep(PAUSE);
    }
    true
}

/// Those of the `held` addresses whose standby has at least the `needed` readiness.
fn with_standby(held: Vec<Ipv4Addr>, needed: Readiness) -> Vec<Ipv4Addr> {
    if held.is_empty() {
        return held;
    }
    // The caller blocks its own runtime.
    let asked = thread::spawn(move || in_one_thread(ask_cluster(held, needed))).join();
    let ready = asked.unwrap_or_else(|cause| panic::resume_unwind(cause));
    ready.unwrap_or_else(|failure| {
        tracing::info!(cause = failure.message, "no standby is known to be ready");
        Vec::new()
    })
}

async fn ask_cluster(mut held: Vec<Ipv4Addr>, needed: Readiness) -> Result<Vec<Ipv4Addr>, Failure> {
    let own_id = load(&config_path())?.id;
    let settings = ClientFiles::new(system_directory()).settings(Vec::new())?;
    let mut client = Client::new(&settings, Some(STATUS_TIME))?;
    let begun = Instant::now();
    loop {
        let status = client.status_without_hashes().await?;
        let judgement = status.judgement();
        let at = |address: &Ipv4Addr| readiness(&judgement, &address.to_string(), own_id);
        let may_improve = held.iter().any(|address| match at(address) {
            Readiness::Recovering => begun.elapsed() < RECOVERY_TIME,
            Readiness::Behind => needed == Readiness::Ready && begun.elapsed() < CATCH_UP_TIME,
            Readiness::Unfit | Readiness::Ready => false,
        });
        if !may_improve {
            held.retain(|address| at(address) >= needed);
            return Ok(held);
        }
        tokio::time::sleep(PAUSE).await;
    }
}

/// Whether a standby can replace this machine, from worst to best.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Readiness {
    Unfit,
    /// It may be ready in a moment, as just after the same command on that machine.
    Recovering,
    /// It is healthy, but lacks names or the result of a test, as just after an import or a move.
    Behind,
    Ready,
}

/// The worst of the other machines with the full rank: any of them may get the address.
fn readiness(judgement: &Judgement<'_>, address: &str, own_id: u64) -> Readiness {
    let Some((service, own)) = judgement.member(address, own_id) else {
        return Readiness::Unfit;
    };
    // Devices would cache the standby's NXDOMAIN for longer than a restart takes.
    let unshared = service.unshared_names();
    let has_unshared_names = unshared.iter().any(|names| names.machine.node.id == own_id);

    let successors = service.members.iter().filter(|member| {
        let has_full_rank = member
            .report
            .is_some_and(|report| report.rank >= FULL.into());
        has_full_rank && member.machine.node.id != own_id
    });
    let of_each = successors.map(|member| {
        let check = member.machine.node.resolver.as_ref();
        let is_current =
            check.is_some_and(|check| check.answered_revision >= own.machine.node.revision);
        match member.serves() {
            Evidence::Seen if is_current && !has_unshared_names => Readiness::Ready,
            Evidence::Seen | Evidence::Unknown(Doubt::Unasked(_)) => Readiness::Behind,
            _ => Readiness::Unfit,
        }
    });
    let worst = of_each.min().unwrap_or(Readiness::Unfit);
    let mut members = service.members.iter();
    if worst != Readiness::Ready
        && members.any(|member| member.machine.node.id != own_id && may_be_recovering(member))
    {
        return Readiness::Recovering;
    }
    worst
}

/// Whether the machine lacks the full rank or a proof, but only for a few seconds so far, as after a restart.
fn may_be_recovering(member: &Member<'_>) -> bool {
    member.report.is_some_and(|report| {
        let is_fit = report.rank >= FULL.into() && member.serves().is_seen();
        let is_recent = report.seconds.max(report.unfit_seconds) < RECOVERY_TIME.as_secs();
        !is_fit && is_recent && report.state() != State::Stopped
    })
}

const STATUS_TIME: Duration = Duration::from_secs(2);

/// A node compares the entries of its resolver with the cluster every 2 s.
const CATCH_UP_TIME: Duration = Duration::from_secs(3);

/// After a restart, the rank and the tests of a standby need up to three reports, which are 2 s apart.
const RECOVERY_TIME: Duration = Duration::from_secs(10);

/// The service looks for a request twice a second, and keepalived then needs one advertisement.
const REQUEST_TIME: Duration = Duration::from_millis(800);

/// A move takes up to 1.2 s, and longer while the standby restarts its own resolver.
const MOVE_TIME: Duration = Duration::from_secs(5);

/// The return takes about 3 s, because the resolver must answer twice first.
const RETURN_TIME: Duration = Duration::from_secs(6);

const PAUSE: Duration = Duration::from_millis(100);

#[cfg(test)]
mod tests {
    use super::*;
    use diagnosis::dns::{Reports, judge};
    use proto::cluster::{NodeStatus, ResolverCheck, VirtualAddress, resolver_check};

    const ADDRESS: &str = "10.0.0.53";

    fn node(id: u64, state: State) -> NodeStatus {
        let report = VirtualAddress {
            address: ADDRESS.into(),
            state: state.into(),
            is_here: state == State::Holds,
            rank: FULL.into(),
            seconds: 60,
            takes_part: true,
            no_upstream_check: true,
            own_addresses: vec![format!("10.0.0.{id}")],
            answers: [("10.0.0.2".into(), true)].into(),
            ..VirtualAddress::default()
        };
        let check = ResolverCheck {
            state: resolver_check::State::Right.into(),
            answered_revision: 7,
            ..ResolverCheck::default()
        };
        NodeStatus {
            id,
            reachable: true,
            revision: 7,
            vips: vec![report],
            resolver: Some(check),
            ..NodeStatus::default()
        }
    }

    /// The readiness after a change of a healthy holder and its standby.
    fn after(change: fn(&mut NodeStatus, &mut NodeStatus)) -> Readiness {
        let mut holder = node(1, State::Holds);
        let mut standby = node(2, State::Standby);
        change(&mut holder, &mut standby);
        let reports = Reports {
            nodes: &[holder, standby],
            ..Reports::default()
        };
        readiness(&judge(&reports), ADDRESS, 1)
    }

    #[test]
    fn only_a_proven_standby_with_the_full_rank_is_ready() {
        assert_eq!(after(|_, _| ()), Readiness::Ready);
        assert_eq!(after(|_, standby| standby.vips.clear()), Readiness::Unfit);
        assert_eq!(
            after(|_, standby| standby.vips[0].rank -= 8),
            Readiness::Unfit
        );
        assert_eq!(
            after(|_, standby| standby.resolver = None),
            Readiness::Unfit
        );
    }

    #[test]
    fn a_standby_that_has_just_restarted_gets_time_to_recover() {
        let with_old_rank = after(|_, standby| {
            standby.vips[0].seconds = 0;
            standby.vips[0].rank = 164;
        });
        assert_eq!(with_old_rank, Readiness::Recovering);
        let unasked = after(|holder, standby| {
            standby.vips[0].seconds = 0;
            holder.vips[0].answers.clear();
        });
        assert_eq!(unasked, Readiness::Recovering);
        let stopped = after(|_, standby| {
            standby.vips[0].seconds = 0;
            standby.vips[0].rank = 0;
            standby.vips[0].state = State::Stopped.into();
        });
        assert_eq!(stopped, Readiness::Unfit);
        let proven = after(|_, standby| standby.vips[0].seconds = 0);
        assert_eq!(proven, Readiness::Ready);
    }

    #[test]
    fn a_standby_needs_the_last_change_and_the_entries_of_the_holder() {
        assert_eq!(after(|holder, _| holder.revision += 1), Readiness::Behind);
        let with_entry = after(|holder, _| {
            holder.resolver.as_mut().unwrap().unmigrated_names = vec!["nas.lan".into()];
        });
        assert_eq!(with_entry, Readiness::Behind);
    }
}
