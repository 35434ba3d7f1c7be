//! What a machine cannot see itself: the nodes of an address ask each other's resolvers, and read the results in each
//! other's reports (ADR 49).

use super::questions::Asker;
use futures::future::join_all;
use monitoring::{CLAIMED_RANK, VIP_SHARED, narrower, talks_in_lan};
use proto::cluster::{NodeStatus, VirtualAddress, virtual_address::State};
use std::collections::BTreeMap;
use std::net::IpAddr;
use std::time::Duration;
use tokio::net::TcpStream;
use tokio::time::timeout;

/// Another machine of an address: the name of its node, and its report.
type Other<'a> = (&'a str, &'a VirtualAddress);

/// The observations for one address.
#[derive(Debug, Default)]
pub struct Witness {
    /// The resolvers to ask, each with its last result.
    asked: BTreeMap<IpAddr, (Asker, Option<bool>)>,
    /// The virtual address, while it answers this standby over UDP.
    tcp: Option<IpAddr>,
    /// The connections that have failed in a row, and the rounds until the next one.
    tcp_misses: u8,
    tcp_pause: u8,
    earlier_holder: String,
    /// The address that another machine holds while the own service is stopped, and the misses there in a row.
    untested: Option<(IpAddr, Asker, u8)>,
}

impl Witness {
    /// Completes the `report` of the node `own`, and notes whom to ask next.
    pub fn complete(
        &mut self,
        report: &mut VirtualAddress,
        pihole: bool,
        own: &NodeStatus,
        nodes: &[NodeStatus],
    ) {
        let others = others(report, own, nodes);
        // Two nodes that hold the address are a problem with another remedy.
        if report.cause.starts_with(VIP_SHARED) && others.iter().any(|(_, it)| it.is_here) {
            (report.state, report.cause) = (State::Holds.into(), String::new());
        }
        // The results of a machine with a fault say nothing about the others.
        let asked = others.iter().filter(|_| report.takes_part);
        let asked =
            asked.flat_map(|(_, it)| it.own_addresses.iter().take(report.own_addresses.len()));
        let asked = Vec::from_iter(asked.filter_map(|ip| ip.parse::<IpAddr>().ok()));
        self.asked.retain(|ip, _| asked.contains(ip));
        for ip in asked {
            let new = || (Asker::of_holder(pihole), None);
            if let (_, Some(answers)) = self.asked.entry(ip).or_insert_with(new) {
                report.answers.insert(ip.to_string(), *answers);
            }
        }
        // The node asks the holder in place of a stopped service.
        let is_held = !report.is_here && others.iter().any(|(_, it)| it.is_here);
        let is_untested =
            is_held && report.state() == State::Stopped && !report.own_addresses.is_empty();
        let address = report.address.parse().ok().filter(|_| is_untested);
        let known = self.untested.take();
        self.untested =
            address.map(|ip| known.unwrap_or_else(|| (ip, Asker::of_holder(pihole), 0)));
        if let Some((.., misses)) = self.untested {
            report.unanswered = misses >= UDP_MISSES;
        }
        let stands_by = report.state() == State::Standby;
        let is_served = stands_by && report.takes_part && !report.unanswered;
        self.tcp = report.address.parse().ok().filter(|_| is_served);
        self.tcp_misses *= u8::from(is_served);
        report.tcp_unanswered = self.tcp_misses >= TCP_MISSES;
        if !report.is_here && report.rank < CLAIMED_RANK.into() {
            let holder = others.iter().find(|(_, it)| it.is_here);
            self.earlier_holder = holder.map_or("", |(name, _)| name).to_owned();
        }
        report.earlier_holder.clone_from(&self.earlier_holder);
        report.proven &= others.iter().all(|(_, it)| narrower(report, it).is_none());
        if stands_by {
            judge(report, &others);
        }
    }

    /// One round of queries, which takes a second at most.
    pub async fn ask(&mut self) {
        let resolvers = self.asked.iter_mut().map(|(ip, (asker, answers))| async {
            *answers = Some(asker.ask((*ip, 53).into(), None).await.is_ok());
        });
        // A connection without a query is in no statistics of the resolver.
        let connection = async {
            self.tcp_pause = self.tcp_pause.saturating_sub(1);
            if let Some(ip) = self.tcp.filter(|_| self.tcp_pause == 0) {
                match timeout(TCP_TIME, TcpStream::connect((ip, 53))).await {
                    Ok(Ok(_)) => (self.tcp_misses, self.tcp_pause) = (0, TCP_ROUNDS),
                    _ => self.tcp_misses = self.tcp_misses.saturating_add(1),
                }
            }
        };
        let holder = async {
            if let Some((ip, asker, misses)) = &mut self.untested {
                let answer = asker.ask((*ip, 53).into(), None).await;
                *misses = misses.saturating_add(1) * u8::from(answer.is_err());
            }
        };
        tokio::join!(join_all(resolvers), connection, holder);
    }
}

/// The other machines in the LAN of `report`. At another site, the same numbers may belong to other devices.
fn others<'a>(
    report: &VirtualAddress,
    own: &NodeStatus,
    nodes: &'a [NodeStatus],
) -> Vec<Other<'a>> {
    let other = |node: &'a NodeStatus| {
        let vip = node.vips.iter().find(|it| it.address == report.address)?;
        let is_near =
            node.site == own.site || (talks_in_lan(own, report) && talks_in_lan(node, vip));
        (node.id != own.id && is_near).then_some((&*node.name, vip))
    };
    nodes.iter().filter_map(other).collect()
}

/// One machine that gets answers proves a standby. If all that ask get none, it is unfit.
fn judge(report: &mut VirtualAddress, others: &[Other<'_>]) {
    let with = |ip: &String, answers| {
        let mut all = others.iter();
        all.find(|(_, it)| it.answers.get(ip) == Some(&answers))
    };
    let own = &report.own_addresses;
    let unproven = own.iter().filter(|ip| with(ip, true).is_none());
    let mut missed = unproven.filter_map(|ip| Some((ip, with(ip, false)?.0)));
    let cause = missed.next().map(|(ip, name)| {
        format!("{name} gets no answers from it at {ip}, so its firewall may block port 53")
    });
    report.proven &= cause.is_none() && own.first().is_some_and(|ip| with(ip, true).is_some());
    // Machines that block each other take turns, and are one problem of the address.
    if let Some(cause) = cause.filter(|_| !report.unanswered) {
        (report.state, report.cause) = (State::Unfit.into(), cause);
    }
}

/// The unanswered queries in a row that count.
const UDP_MISSES: u8 = 3;
/// The rounds between two connections that succeed.
const TCP_ROUNDS: u8 = 5;
/// The failures in a row that count. A move of the address, or a claim, is over sooner.
const TCP_MISSES: u8 = 4;
const TCP_TIME: Duration = Duration::from_secs(1);

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_standby_is_proven_only_by_a_machine_of_its_lan() {
        // The site of the other nodes, and their results.
        for (site, results, state, proven) in [
            ("", &[][..], State::Standby, false),
            ("", &[true], State::Standby, true),
            ("", &[false], State::Unfit, false),
            ("", &[false, true], State::Standby, true),
            ("paris", &[true], State::Standby, false),
            ("paris", &[false], State::Standby, false),
        ] {
            let mut report = VirtualAddress {
                state: State::Standby.into(),
                proven: true,
                own_addresses: vec!["10.0.0.2".into()],
                ..Default::default()
            };
            let other = |answers: &bool| NodeStatus {
                id: 1,
                site: site.into(),
                vips: vec![VirtualAddress {
                    answers: [("10.0.0.2".into(), *answers)].into(),
                    ..Default::default()
                }],
                ..Default::default()
            };
            let nodes = Vec::from_iter(results.iter().map(other));
            Witness::default().complete(&mut report, false, &NodeStatus::default(), &nodes);
            assert_eq!(
                (report.state(), report.proven),
                (state, proven),
                "{site} {results:?}"
            );
        }
    }
}
