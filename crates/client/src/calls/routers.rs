//! Adds routers, waits for their answers, and removes them.

mod access_point;

use super::{Cluster, malformed};
use crate::{Client, READ, RequestKey, View};
use hosts::trust::RouterKind;
use hosts::{FormatLevel, shorten, sort};
use proto::cluster as pb;
use proto::cluster::router_copy::Fault;
use proto::cluster::router_report::State;
use proto::convert::router_address;
use reports::failure::{Exit, Failure, reasons};
use reports::lease::lost_reservations;
use reports::router::{RouterAdded, RouterRemoved, setup};
use reports::status::Status;
use std::net::{IpAddr, SocketAddr, UdpSocket};
use std::time::Duration;
use tokio::net::lookup_host;
use tokio::time::{Instant, sleep, timeout};

/// A router that the cluster has stored.
#[derive(Debug)]
pub struct StoredRouter {
    /// Its settings.
    pub router: pb::Router,
    /// For a receiver: the Ed25519 key that it must accept, and then those that this key has replaced.
    pub public_keys: Vec<Vec<u8>>,
    /// The report while it is unchecked.
    pub report: RouterAdded,
    /// Whether the cluster did not have it before.
    pub is_new: bool,
    revision: u64,
    /// Whether its copy had only hosts, as when its dnsmasq did not read the file with the records.
    lacked_records: bool,
}

/// Time for a call in which a node asks the router, or logs in to it.
const CALL: Duration = Duration::from_secs(60);

/// How long a router with a copy may take for its first answer, and another one, whose user types settings.
const COPY_WAIT: Duration = Duration::from_secs(30);
const SETTINGS_WAIT: Duration = Duration::from_mins(10);

/// How long a fault that no wait ends must have been reported. A first report can be about the earlier row.
const FAULT_TIME: Duration = Duration::from_secs(6);

/// How long a node may take to notice that the receiver was replaced, and to log in again.
const NEW_SESSION_TIME: Duration = Duration::from_secs(10);

const POLL_INTERVAL: Duration = Duration::from_millis(250);

const WARNING_INTERVAL: Duration = Duration::from_secs(10);

const LOOKUP_TIME: Duration = Duration::from_secs(2);

/// Runs on a router, and deletes the receiver.
const RECEIVER_REMOVAL: &str = "sh /etc/router-hosts-copy/setup remove";

impl Client {
    /// Stores a router, and finds the steps that it needs.
    pub async fn add_router(
        &mut self,
        new: pb::AddRouterRequest,
        key: &RequestKey,
    ) -> Result<StoredRouter, Failure> {
        // A node with 0.10.0 does not know the kind.
        if RouterKind::parse(&new.kind) == Some(RouterKind::AccessPoint) {
            self.require_format(FormatLevel::ACCESS_POINTS, "access points")
                .await?;
        }
        let status = self.status_for_router(&new.address).await?;
        let answer = self
            .change("add the router", key, CALL, new, Cluster::add_router)
            .await?;
        let pb::AddRouterResponse {
            router,
            public_key,
            former_public_keys,
            warnings,
        } = answer.value;
        let router = router.ok_or_else(|| malformed("it has no router"))?;
        let report = RouterAdded {
            steps: setup::steps(&router, &status),
            router: Some(router.clone().into()),
            warnings,
            ..RouterAdded::default()
        };
        let keys = [public_key].into_iter().chain(former_public_keys);
        let mut known = status.answer.routers.iter();
        Ok(StoredRouter {
            lacked_records: known.any(|old| old.name == router.name && lacks_records(old)),
            is_new: status
                .answer
                .routers_and_access_points()
                .all(|old| old.name != router.name),
            router,
            public_keys: keys.filter(|key| !key.is_empty()).map(Vec::from).collect(),
            report,
            revision: answer.revision.map_or(0, hosts::Revision::get),
        })
    }

    /// The settings for a FRITZ!Box at `address` in `site`.
    pub async fn fritzbox_settings(
        &mut self,
        address: &str,
        site: Option<&str>,
    ) -> Result<RouterAdded, Failure> {
        let steps = setup::fritzbox(site, &self.status_for_router(address).await?);
        Ok(RouterAdded {
            steps,
            ..RouterAdded::default()
        })
    }

    /// The status, with IP addresses instead of the names of nodes: the settings of a router take no names.
    async fn status_for_router(&mut self, router: &str) -> Result<Status, Failure> {
        let mut status = self.status_without_hashes().await?;
        for node in status.nodes.iter_mut().filter(|it| it.reachable) {
            if node.address.parse::<SocketAddr>().is_err()
                && let Some(address) = look_up(&node.address, router).await
            {
                node.address = address.to_string();
            }
        }
        Ok(status)
    }

    /// Waits until a router has answered a host, or has the copy of a cluster without one. `progress` gets a sentence about it after each poll, and `warn` the
    /// current warnings about a router without a copy, again and again.
    pub async fn wait_for_router(
        &mut self,
        stored: &StoredRouter,
        key: &RequestKey,
        progress: impl Fn(&str),
        mut warn: impl FnMut(&[String]),
    ) -> Result<RouterAdded, Failure> {
        if stored.router.is_access_point() {
            return self.wait_for_access_point(stored, progress).await;
        }
        let name = &stored.router.name;
        let is_copy = !stored.public_keys.is_empty();
        let began = Instant::now();
        let mut warned = began;
        let limit = self.limit(if is_copy { COPY_WAIT } else { SETTINGS_WAIT });
        let (router, report, conflicts) = loop {
            let router = match self.routers().await {
                // A printed step restarts a node.
                Err(failure) if failure.exit == Exit::Unavailable && began.elapsed() < limit => {
                    progress(&failure.message);
                    sleep(POLL_INTERVAL).await;
                    continue;
                }
                routers => find(routers?, name)?,
            };
            let report = router.report.clone().unwrap_or_default();
            let is_checked = report.answered_revision >= stored.revision;
            let fault = report
                .copy
                .as_ref()
                .map_or(Fault::None, pb::RouterCopy::fault);
            // A report from the earlier session would advise this very command.
            let may_be_outdated = stored.lacked_records
                && lacks_records(&router)
                && began.elapsed() < NEW_SESSION_TIME.min(limit / 2);
            let wrong;
            let detail = match (report.detail.as_str(), &report.copy) {
                (_, Some(copy)) if fault != Fault::None && router.node_id > 0 => &copy.detail,
                _ if may_be_outdated => "has not started its new receiver yet",
                _ if is_checked && report.state() == State::Right => {
                    match self.examine_router(name).await {
                        Ok(conflicts) => break (router, report, conflicts),
                        Err(found) => wrong = found,
                    }
                    &wrong
                }
                // The copy has arrived, and there is no host to ask for.
                (_, Some(copy))
                    if is_checked && copy.revision > 0 && report.state() == State::Unchecked =>
                {
                    break (router, report, Vec::new());
                }
                ("", _) => "has not answered yet",
                (detail, _) => detail,
            };
            let lasts = is_lasting(
                fault,
                is_checked && report.state() == State::Unchecked,
                is_copy,
            );
            let sentence = format!("the router {name} {detail}");
            if began.elapsed() >= if lasts { FAULT_TIME.min(limit) } else { limit } {
                return Err(match lasts {
                    true => Failure::of(reasons::ROUTER_UNCHECKED, sentence),
                    false => late(name, limit, detail, fault, is_copy),
                });
            }
            progress(&sentence);
            // A loop can fail the check, and shows only once the router forwards. The next poll reports a failed call.
            if !is_copy && warned.elapsed() >= WARNING_INTERVAL {
                if let Ok(now) = self.add_router(again(&router), key).await {
                    warn(&now.report.warnings);
                }
                warned = Instant::now();
            }
            sleep(POLL_INTERVAL).await;
        };
        let mut warnings = match is_copy {
            true => stored.report.warnings.clone(),
            // A loop shows only now that the router forwards.
            false => self.add_router(again(&router), key).await?.report.warnings,
        };
        warnings.extend(conflicts);
        warnings.extend(report.copy.map(|it| it.detail).filter(|it| !it.is_empty()));
        let answered = Some(report.answered_host).filter(|host| !host.is_empty());
        let mut steps = Vec::from_iter(answered.is_none().then(setup::first_names));
        let router = router.into();
        if is_copy {
            let status = self.status_without_hashes().await?;
            steps.extend(setup::give_virtual_address(&router, &status));
            warnings.extend(crate::doctor::short_name_warnings(&status.judgement()));
        }
        Ok(RouterAdded {
            steps,
            router: Some(router),
            has_copy: is_copy,
            answered,
            warnings,
        })
    }

    /// Has the router asked now, because its report can be 30 s old. Returns the warnings about the hosts that it answers
    /// otherwise, or else why it is not right, as the end of a sentence.
    async fn examine_router(&mut self, name: &str) -> Result<Vec<String>, String> {
        let nodes = self.compare(pb::CompareRequest {
            router: name.to_owned(),
            ..pb::CompareRequest::default()
        });
        let nodes = nodes
            .await
            .map_err(|it| format!("was not asked: {}", it.message))?;
        let found = nodes.into_iter().flat_map(|it| it.routers).next();
        let found = found.ok_or("waits for a node to take it over")?;
        if !found.not_compared.is_empty() {
            return Err(found.not_compared);
        }
        let conflict = |one: &pb::ComparedName| {
            let row = one.answers.iter().find(|it| it.differs)?;
            Some(format!(
                "the router answers {} with {} instead of {}: {}",
                one.name, row.resolver, row.cluster, one.problem
            ))
        };
        let skipped = (found.skipped > 0).then(|| {
            let names = hosts::counted(found.skipped, "name");
            format!("the router's answers for {names} are not checked yet: run `router-hosts status` later to see any differences")
        });
        Ok(Vec::from_iter(
            found.names.iter().filter_map(conflict).chain(skipped),
        ))
    }

    /// The router with this name or address.
    pub async fn router(&mut self, name: &str) -> Result<pb::Router, Failure> {
        find(self.routers().await?, name)
    }

    /// Removes the router with this name or address.
    pub async fn remove_router(
        &mut self,
        name: &str,
        key: &RequestKey,
    ) -> Result<RouterRemoved, Failure> {
        let router = self.router(name).await?;
        let lost = lost_reservations(&self.reservations_of(&router).await?);
        let lost = lost.map(|(text, lines)| setup::step(text, lines));
        let pb::Router { name, kind, .. } = router;
        let message = pb::RemoveRouterRequest { name: name.clone() };
        let answer = self.change(
            "remove the router",
            key,
            CALL,
            message,
            Cluster::remove_router,
        );
        let why = answer.await?.value.left_because;
        let had_copy = RouterKind::parse(&kind).is_some_and(RouterKind::is_copy);
        let names = (had_copy && why.is_empty()).then(|| setup::step(LOST_NAMES, EXPORT_AS_HOSTS));
        let step = match RouterKind::parse(&kind) {
            Some(kind) if kind.has_receiver() => (!why.is_empty()).then(|| {
                let text = format!("The router {why}, so it may keep the names. If it has the receiver, run there as root");
                setup::step(text, RECEIVER_REMOVAL)
            }),
            kind => Some(setup::removal(kind)),
        };
        Ok(RouterRemoved {
            removed: name,
            steps: step.into_iter().chain(names).chain(lost).collect(),
        })
    }

    /// The reservations that a router gets only from the cluster, as `MAC,ADDRESS`.
    async fn reservations_of(&mut self, router: &pb::Router) -> Result<Vec<String>, Failure> {
        let copy = router.report.as_ref().and_then(|it| it.copy.as_ref());
        let Some(file) = copy
            .and_then(|it| it.reservations.as_ref())
            .filter(|it| !it.is_unread)
        else {
            return Ok(Vec::new());
        };
        let overridden = sort::set(file.overridden.chunks(6));
        let hosts = self.search_hosts("mac:*", View::default()).await?.value;
        let pairs = hosts.iter().filter_map(|host| {
            let site = host.policy.as_ref().and_then(|it| it.site.as_ref());
            let (mac, address) = host.reservation()?;
            let is_here = site.is_none_or(|it| it.as_str() == router.site);
            (is_here && !overridden.contains(mac.octets().as_slice())).then_some((address, mac))
        });
        let pairs = sort::set(pairs).into_iter();
        let own = leases::DhcpSettings::parse(&file.settings, "");
        Ok(pairs
            .filter(|(address, mac)| own.same_entry(*mac, *address).is_none())
            .map(|(address, mac)| format!("{mac},{address}"))
            .collect())
    }

    async fn routers(&mut self) -> Result<Vec<pb::Router>, Failure> {
        let message = pb::StatusRequest {
            without_file_hash: true,
            reads_codes: true,
        };
        let status = self.read("ask for the routers", READ, message, Cluster::status);
        Ok(status.await?.routers_and_access_points().cloned().collect())
    }
}

/// Whether no wait helps. A router `lacks_host` if it is unchecked after a check. A copy needs no host: it only has to arrive.
fn is_lasting(fault: Fault, lacks_host: bool, is_copy: bool) -> bool {
    matches!(
        fault,
        Fault::NoClient
            | Fault::NotAllowed
            | Fault::TooLarge
            | Fault::ServesDhcp
            | Fault::LeasesInFlash
    ) || (fault == Fault::None && lacks_host && !is_copy)
}

/// The failure after a wait of `limit`. `detail` is the last state of the router.
fn late(name: &str, limit: Duration, detail: &str, fault: Fault, is_copy: bool) -> Failure {
    let limit = humantime::format_duration(limit);
    let message = format!("the wait for the router {name} has ended after {limit}: it {detail}");
    let next = match fault {
        Fault::LoginRefused => {
            "nodes log in as root: set `PermitRootLogin forced-commands-only` in its sshd_config, and admit root in \
             AllowUsers; or run its Dropbear without -w"
        }
        _ if is_copy => "see `router-hosts router list`, or wait longer with --timeout",
        _ => "enter the settings that --print shows, or wait longer with --timeout",
    };
    Failure::of(reasons::ROUTER_UNCHECKED, message).hint(format!("{next}; then add it again"))
}

/// The address at which `router` reaches the machine `NAME:PORT`; IPv4 if it has both.
async fn look_up(node: &str, router: &str) -> Option<SocketAddr> {
    let found = timeout(LOOKUP_TIME, lookup_host(node)).await.ok()?.ok()?;
    let best = found.min_by_key(|it| (it.ip().is_loopback(), it.is_ipv6()))?;
    if !best.ip().is_loopback() {
        return Some(best);
    }
    // Debian gives the machine's own name a loopback address. Connecting a UDP socket selects a route, and sends nothing.
    let router = router_address(router)?;
    let any = match router {
        SocketAddr::V4(_) => IpAddr::from([0u8; 4]),
        SocketAddr::V6(_) => IpAddr::from([0u8; 16]),
    };
    let socket = UdpSocket::bind((any, 0)).ok()?;
    socket.connect(router).ok()?;
    socket.local_addr().ok()
}

/// The request that changes nothing.
fn again(router: &pb::Router) -> pb::AddRouterRequest {
    pb::AddRouterRequest {
        address: router.address.clone(),
        kind: router.kind.clone(),
        site: Some(router.site.clone()),
        ..pb::AddRouterRequest::default()
    }
}

/// Whether a copy has arrived at `router`, and has no records.
fn lacks_records(router: &pb::Router) -> bool {
    let copy = router
        .report
        .as_ref()
        .and_then(|report| report.copy.as_ref());
    copy.is_some_and(|copy| copy.revision > 0 && !copy.takes_records)
}

fn find(mut routers: Vec<pb::Router>, wanted: &str) -> Result<pb::Router, Failure> {
    let (address, is_named) = (router_address(wanted), |it: &pb::Router| {
        it.name.eq_ignore_ascii_case(wanted)
    });
    match routers.iter().any(is_named) {
        true => routers.retain(is_named),
        false => routers.retain(|it| address.is_some() && router_address(&it.address) == address),
    }
    match <[_; 1]>::try_from(routers) {
        Ok([router]) => Ok(router),
        Err(none) if none.is_empty() => Err(Failure::of(
            reasons::ROUTER_NOT_FOUND,
            format!("there is no router {}", shorten(wanted)),
        )),
        Err(several) => {
            let names = Vec::from_iter(several.into_iter().map(|it| it.name)).join(", ");
            Err(Failure::usage(format!(
                "several routers have the address {wanted}: name one of {names}"
            )))
        }
    }
}

const LOST_NAMES: &str = "The router no longer answers the names of the cluster. If devices still ask it, take the lines \
    for records from `router-hosts export --to dnsmasq`, add the lines that this command prints to its /etc/hosts, and restart dnsmasq";

const EXPORT_AS_HOSTS: &str = "router-hosts host export";

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn in_a_cluster_without_hosts_only_a_copy_gets_the_whole_wait() {
        for is_copy in [false, true] {
            assert_eq!(is_lasting(Fault::None, true, is_copy), !is_copy);
        }
    }
}
