//! The record formats that the members read.
//!
//! A record that one member cannot read would stop that member. So the leader uses a newer format only after every
//! member, learners included, has reported that it reads it. A third vote reads none: the node that holds it does.

use super::Peers;
use parking_lot::Mutex;
use proto::peer::PeerStatus;
use raft_store::raft::StoredMembership;
use raft_store::record::{OutdatedMembers, UNREPORTED};
use std::time::Duration;
use third_vote::is_third_vote;
use tokio::time::Instant;

/// The newest format that a peer reads, with the time of its last answer.
#[derive(Debug, Default)]
pub(super) struct ReportedFormat(Mutex<Option<(u32, Instant)>>);

/// How long a report counts. The peer monitor polls every eight seconds or more often; after a longer silence, the peer
/// may have been replaced by an older version.
const REPORT_AGE_MAX: Duration = Duration::from_secs(20);

impl ReportedFormat {
    pub(super) fn note(&self, status: &PeerStatus) {
        *self.0.lock() = Some((status.newest_format, Instant::now()));
    }

    /// A call to the node has failed.
    pub(super) fn forget(&self) {
        *self.0.lock() = None;
    }

    fn recent(&self) -> Option<u32> {
        let (format, at) = (*self.0.lock())?;
        (at.elapsed() <= REPORT_AGE_MAX).then_some(format)
    }
}

impl Peers {
    /// Whether node `id` has reported its format and no call to it has failed since.
    pub fn has_reported(&self, id: u64) -> bool {
        self.get(id)
            .is_some_and(|peer| peer.format.recent().is_some())
    }

    /// The newest format that this node, which reads `own`, and all these members read. A member without a recent
    /// answer may be of the oldest supported version.
    pub fn shared_format(&self, own: u32, members: impl IntoIterator<Item = u64>) -> u32 {
        let others = members
            .into_iter()
            .filter(|id| *id != self.own.node && !is_third_vote(*id));
        let formats = others.map(|id| {
            let known = self.get(id).and_then(|peer| peer.format.recent());
            known.unwrap_or(UNREPORTED)
        });
        formats.fold(own, u32::min)
    }

    /// The members that do not read `format`, or do not answer and may be of an earlier version. This node reads `own`.
    pub(crate) fn outdated(
        &self,
        format: u32,
        own: u32,
        membership: &StoredMembership,
    ) -> OutdatedMembers {
        let reads = |id: u64| match id == self.own.node {
            true => own,
            false => self.shared_format(u32::MAX, [id]),
        };
        let members = membership.nodes().filter(|(id, _)| !is_third_vote(**id));
        let outdated = members.filter(|(id, _)| reads(**id) < format);
        OutdatedMembers {
            nodes: outdated.map(|(_, member)| member.name.clone()).collect(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::test_peers::peers;
    use super::*;
    use raft_store::raft::{Member, RaftMembership};
    use std::collections::BTreeMap;
    use third_vote::VoteFileId;
    use tokio::time::advance;

    #[tokio::test(start_paused = true)]
    async fn a_third_vote_prevents_no_format() {
        let (peers, file) = (peers(1, &[2]), VoteFileId::new(7).voter_id());
        let status = PeerStatus {
            newest_format: 8,
            ..Default::default()
        };
        peers.get(2).unwrap().format.note(&status);
        assert_eq!(peers.shared_format(9, [1, 2, file]), 8);
        let member = |name: &str| Member {
            name: name.into(),
            address: String::new(),
        };
        let nodes = BTreeMap::from([(1, member("n1")), (2, member("n2")), (file, member("file"))]);
        let membership = RaftMembership::new(vec![[1, 2, file].into()], nodes).unwrap();
        let membership = StoredMembership::new(None, membership);
        assert!(peers.outdated(8, 9, &membership).nodes.is_empty());
        assert_eq!(peers.outdated(9, 9, &membership).nodes, ["n2"]);
    }

    #[tokio::test(start_paused = true)]
    async fn a_silent_member_holds_back_only_formats_that_a_supported_version_lacks() {
        let peers = peers(1, &[2]);
        let next = UNREPORTED + 1;
        let status = PeerStatus {
            newest_format: next,
            ..Default::default()
        };
        assert_eq!(peers.shared_format(next, [1, 2]), UNREPORTED);

        peers.get(2).unwrap().format.note(&status);
        assert_eq!(peers.shared_format(next, [1, 2]), next);
        advance(2 * REPORT_AGE_MAX).await;
        assert_eq!(peers.shared_format(next, [1, 2]), UNREPORTED);

        peers.get(2).unwrap().format.note(&status);
        peers.get(2).unwrap().format.forget();
        assert_eq!(peers.shared_format(next, [1, 2]), UNREPORTED);
    }
}
