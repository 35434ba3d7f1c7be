//! Who holds the virtual addresses.

use super::{NodeStatus, VipState, some};
use crate::table::{Table, or};
use crate::{Csv, Page, Report};
use diagnosis::dns::Judgement;
use diagnosis::rank::{CLAIMED, FULL};
use proto::cluster::{self as pb, virtual_address::State};
use serde::Serialize;
use std::collections::BTreeMap;

/// A virtual IP on one machine.
#[derive(Serialize, Clone, PartialEq, Eq, Debug, utoipa::ToSchema)]
pub struct Vip {
    /// The address; empty if the settings cannot be read.
    pub address: String,
    /// Its interface.
    pub interface: String,
    /// The second address, which moves with the first.
    pub ipv6: Option<String>,
    /// `holds`, `standby`, `unfit`, `stopped` or `unknown`.
    #[schema(value_type = String)]
    pub state: VipState,
    /// Why the machine is unfit or stopped, why its state is unknown, or why its proof has lapsed.
    pub cause: Option<String>,
    /// The code of `cause`, such as `VIP_NO_LINK`.
    pub code: Option<String>,
    /// The machine with the highest rank holds the address: 10 without a resolver, 60 to 91 without IPv6, else 100 to 224; 240 or 250 by a claim.
    pub rank: Option<u32>,
    /// Whether the machine stands by, and gets no answers from the address.
    pub unanswered: bool,
    /// Whether tests have shown that it answers devices, also for public names: at the address, or for a standby after a move.
    pub proven: bool,
    /// Whether the machine has the address. An unfit one keeps it while no machine is better.
    #[serde(skip)]
    pub is_here: bool,
}

impl Vip {
    /// Whether the machine passes all tests for the rank, including that of its node.
    pub fn has_full_rank(&self) -> bool {
        self.rank.is_some_and(|rank| rank >= FULL.into())
    }

    /// Adds what the reports of all machines show about that of the node `id`.
    pub(super) fn judged(self, id: u64, judgement: &Judgement<'_>) -> Self {
        let member = judgement.member(&self.address, id);
        let proven = member.is_some_and(|(_, member)| member.answers.is_seen());
        Self { proven, ..self }
    }

    /// The rank with its meaning.
    fn rank_cell(&self) -> String {
        match self.rank {
            None => "-".to_owned(),
            Some(rank) if rank >= CLAIMED.into() => format!("claim ({rank})"),
            Some(rank) if rank >= FULL.into() => format!("full ({rank})"),
            Some(rank) => format!("reduced ({rank} of {FULL})"),
        }
    }
}

impl From<pb::VirtualAddress> for Vip {
    fn from(message: pb::VirtualAddress) -> Self {
        Self {
            state: match message.state() {
                State::Holds => VipState::Holds,
                State::Standby => VipState::Standby,
                State::Unfit => VipState::Unfit,
                State::Stopped => VipState::Stopped,
                State::Unspecified => VipState::Unknown,
            },
            address: message.address,
            interface: message.interface,
            ipv6: some(message.ipv6),
            cause: some(message.cause),
            code: message.fault.map(|fault| fault.code),
            rank: Some(message.rank).filter(|rank| *rank > 0),
            unanswered: message.unanswered,
            proven: false,
            is_here: message.is_here,
        }
    }
}

/// The virtual addresses of all nodes, by address.
#[derive(Serialize, Debug)]
pub struct Vips<'a>(Vec<OnNode<'a>>);

#[derive(Serialize, Debug)]
struct OnNode<'a> {
    node: &'a str,
    #[serde(flatten)]
    vip: &'a Vip,
}

impl<'a> Vips<'a> {
    /// Those that `nodes` report.
    pub fn of(nodes: &'a [NodeStatus]) -> Self {
        let all = nodes.iter().flat_map(|it| {
            it.vips.iter().map(|vip| OnNode {
                node: &it.name,
                vip,
            })
        });
        let mut all: Vec<_> = all.collect();
        hosts::sort::by(&mut all, |a, b| a.vip.address.cmp(&b.vip.address));
        Self(all)
    }

    /// A line for each address.
    pub(super) fn lines(&self) -> String {
        let mut lines: BTreeMap<&str, Vec<String>> = BTreeMap::new();
        for OnNode { node, vip } in self.0.iter().filter(|it| !it.vip.address.is_empty()) {
            let parts = lines.entry(&vip.address).or_default();
            match vip.state {
                VipState::Holds => parts.insert(0, format!("{node} holds it")),
                VipState::Standby if vip.proven => parts.push(format!("{node} stands by")),
                VipState::Standby => parts.push(format!("{node} stands by, not proven")),
                state => parts.push(format!("{node} is {state}")),
            }
        }
        lines
            .iter()
            .map(|(address, parts)| format!("{address}: {}\n", parts.join("; ")))
            .collect()
    }
}

impl Report for Vips<'_> {
    const CSV: Csv = Csv::Keys(&["address", "node", "interface", "state", "cause"]);

    fn table(&self, page: Page) -> String {
        if self.0.is_empty() {
            return "no node that answers has a virtual IP: run `router-hosts vip add IP` on each\n".to_owned();
        }
        let is_alone = |one: &&OnNode<'_>| {
            let same = self.0.iter().filter(|it| it.vip.address == one.vip.address);
            one.vip.state == VipState::Holds && same.count() == 1
        };
        let untested = self.0.iter().filter(is_alone).map(|it| {
            format!(
                "Only one node reports {}, so no standby is known to test it from outside.\n",
                it.vip.address
            )
        });
        let table = Table::of(&self.0)
            .fixed("ADDRESS", |it| &it.vip.address)
            .fixed("NODE", |it| it.node)
            .fixed("INTERFACE", |it| &it.vip.interface)
            .fixed("STATE", |it| it.vip.state)
            .fixed("RANK", |it| it.vip.rank_cell())
            .flowing("NOTE", |it| match it.vip.unanswered {
                true => {
                    let cause = it.vip.cause.iter().map(|cause| format!("; {cause}"));
                    format!(
                        "gets no answers from the address{}",
                        String::from_iter(cause)
                    )
                }
                false if it.vip.state == VipState::Standby && !it.vip.proven => {
                    or(it.vip.cause.as_ref(), "not proven")
                }
                false => or(it.vip.cause.as_ref(), ""),
            })
            .text(page);
        table + &crate::escape_controls(&untested.collect::<String>())
    }

    fn quotes_commands(&self) -> bool {
        true
    }
}
