//! The verdicts of a node that decides alone, and the change with which it rejoins the cluster (ADR 46).
//!
//! Own verdicts are no part of the replicated state. [`Projection::served`] lays them over a copy of it.

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use super::policy::{Mode, Site};
use super::site_verdicts::all_have_mode;
use super::verdict::{Judgement, Target, Verdict};
use crate::change::Outcome;
use crate::counted;
use crate::digest::CanonicalEncoder;
use crate::host::Host;
use crate::projection::Projection;
use crate::trust::node_identity;
use crate::value::{Hostname, RequestId, Timestamp};

/// The own verdicts of a node; `None` while it follows the cluster.
pub type Own = Option<Arc<OwnVerdicts>>;

/// The verdicts that a node has copied when it lost its majority, and has continued since.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct OwnVerdicts {
    /// The id of the node.
    pub node: u64,
    pub name: String,
    pub site: Option<Site>,
    /// When it began to decide alone.
    pub since: Timestamp,
    /// A target without a verdict is up.
    pub verdicts: Vec<Arc<Verdict>>,
    /// How often its answers have moved. It adds this number to the serial.
    pub offset: u32,
    /// The request of the [`Rejoin`] with this offset. The own verdicts end when that request is applied.
    pub request: RequestId,
}

/// A node has served other answers than the cluster's, under higher serials. The change raises the serial of all nodes above
/// those. Displayed as a sentence.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Rejoin {
    /// The name of the node.
    pub node: String,
    /// [`OwnVerdicts::offset`]; 0 if the node has only got another site.
    pub moves: u32,
    /// How long it has decided alone.
    pub duration: Duration,
}

impl OwnVerdicts {
    pub(super) fn verdict(&self, target: &Target) -> Option<&Arc<Verdict>> {
        self.verdicts.iter().find(|it| it.target == *target)
    }

    /// Whether these verdicts select among `hosts`, which have one hostname, for the nodes of `site`: these nodes use the
    /// same priorities as this node, and all enabled hosts with such a priority need no quorum.
    pub(super) fn decide(&self, hosts: &[&Arc<Host>], site: Option<&Site>) -> bool {
        let mut enabled = hosts.iter().filter(|host| host.enabled);
        enabled.all(|host| host.priority_for(site) == host.priority_for(self.site.as_ref()))
            && all_have_mode(hosts, site, Mode::needs_no_quorum)
    }

    /// Whether `shared` has the change with which the node has rejoined.
    pub fn have_ended(&self, shared: &Projection) -> bool {
        let answered = shared.answered(&node_identity(self.node), &self.request);
        answered.is_some_and(|(_, answer)| matches!(answer.outcome, Outcome::Rejoined(_)))
    }

    /// The verdicts after these judgements, with the offset for their answers. `served` is the result of
    /// [`Projection::served`] before them.
    #[must_use]
    pub fn judged(&self, served: &Projection, due: &[Judgement], now: Timestamp) -> Self {
        // The selection compares the times of verdicts, whatever the clock does.
        let later = self
            .verdicts
            .iter()
            .map(|it| it.since.plus(Duration::from_millis(1)));
        let now = later.fold(now, Timestamp::max);
        let mut next = self.clone();
        for judgement in due {
            let old = self.verdict(&judgement.target).map(AsRef::as_ref);
            next.verdicts.retain(|it| it.target != judgement.target);
            next.verdicts.push(Arc::new(judgement.verdict(old, now)));
        }
        let has_moved = !due.is_empty() && {
            let after = served.with_own(&Arc::new(next.clone()), 0);
            !after.moved_names(served, self.site.as_ref()).is_empty()
        };
        next.offset = served.serial_offset().saturating_add(has_moved.into());
        next
    }
}

impl Projection {
    /// The state from which a node with these own verdicts answers; without any, this one.
    pub fn served(self: &Arc<Self>, own: &Own) -> Arc<Self> {
        let Some(own) = own.as_ref().filter(|own| !own.have_ended(self)) else {
            return Arc::clone(self);
        };
        // A shared verdict that arrives can make the answers differ, too.
        let differs = || {
            !self
                .with_own(own, 0)
                .moved_names(self, own.site.as_ref())
                .is_empty()
        };
        let offset = if own.offset > 0 {
            own.offset
        } else {
            differs().into()
        };
        Arc::new(self.with_own(own, offset))
    }

    /// The own verdicts of a result of [`Projection::served`].
    pub fn own_verdicts(&self) -> Option<&Arc<OwnVerdicts>> {
        self.failover().own.as_ref()
    }

    /// How far the serial is above the shared one. Above 0, the answers may differ from the shared ones.
    pub const fn serial_offset(&self) -> u32 {
        self.failover().offset
    }

    /// The names that the nodes of `site` answer otherwise in `other`.
    pub fn moved_names(&self, other: &Self, site: Option<&Site>) -> Vec<&Hostname> {
        let mut names = self.policy_names();
        names.retain(|it| self.select(it, site).addresses() != other.select(it, site).addresses());
        names
    }

    fn with_own(&self, own: &Arc<OwnVerdicts>, offset: u32) -> Self {
        let mut served = self.clone();
        let table = served.failover_mut();
        (table.own, table.offset) = (Some(Arc::clone(own)), offset);
        served
    }
}

impl CanonicalEncoder {
    pub(crate) fn rejoin(&mut self, rejoin: &Rejoin) -> &mut Self {
        let Rejoin {
            node,
            moves,
            duration,
        } = rejoin;
        self.text(node)
            .number((*moves).into())
            .number(duration.as_secs())
    }
}

impl fmt::Display for Rejoin {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (node, moves) = (&self.node, counted(self.moves, "move"));
        match (self.moves, self.duration.as_secs()) {
            (0, _) => write!(out, "{node} has another site"),
            (_, seconds @ ..120) => {
                write!(out, "{node} decided alone for {seconds} s, with {moves}")
            }
            (_, seconds) => write!(
                out,
                "{node} decided alone for {} min, with {moves}",
                seconds / 60
            ),
        }
    }
}
