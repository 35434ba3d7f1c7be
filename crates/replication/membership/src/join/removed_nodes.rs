//! Revokes the certificates of removed nodes if the leader that has removed them could not.
//!
//! The members and the trust table are in different log entries, and the leader may die between them. So every node
//! remembers who has left, and the next leader completes the removal.

use super::{Enrolment, administrator};
use hosts::Actor;
use hosts::trust::node_identity;
use raft_store::Applied;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use third_vote::is_third_vote;
use tokio::time::{Instant, sleep};

/// The names of nodes, by id.
type Names = BTreeMap<u64, String>;

/// How long a leader has for the revocation before another attempt.
const REVOCATION_TIME: Duration = Duration::from_secs(5);

impl Enrolment {
    /// Completes removals while this node leads, until the state machine ends. A revocation that fails is tried again.
    pub async fn complete_removals(self: Arc<Self>) {
        let mut applied = self.reads.follow();
        let (mut members, mut left) = (Names::new(), Names::new());
        loop {
            let newest = Arc::clone(&applied.borrow_and_update());
            let nodes = newest.membership.nodes();
            // The third vote is a file, without certificates.
            let nodes = nodes.filter(|(id, _)| !is_third_vote(**id));
            let now: Names = nodes.map(|(id, node)| (*id, node.name.clone())).collect();
            let seen = *newest.membership.log_id();
            // It would keep replaced hosts in memory.
            drop(newest);
            note_left(&mut left, members, &now);
            members = now;
            if left.is_empty() {
                let have_changed = |newest: &Arc<Applied>| *newest.membership.log_id() != seen;
                if applied.wait_for(have_changed).await.is_err() {
                    return;
                }
            } else {
                sleep(REVOCATION_TIME).await;
                self.revoke_left(&mut left).await;
            }
        }
    }

    /// Revokes the certificates of nodes that have left, if this node leads. Forgets those that are revoked.
    async fn revoke_left(&self, left: &mut Names) {
        if !self.uses_trust_table() {
            left.clear();
            return;
        }
        let state = self.reads.local();
        left.retain(|id, name| {
            let mut identities = identities(*id, Some(name.as_str()));
            identities.any(|identity| !state.projection.is_revoked(&identity))
        });
        drop(state);
        if left.is_empty() || !self.forwarder.leads_here().await {
            return;
        }
        for (id, name) in &*left {
            let deadline = Instant::now() + REVOCATION_TIME;
            match self.revoke_node(*id, Some(name.as_str()), deadline).await {
                Ok(()) => tracing::info!(node = %name, id, "the removal of this node is complete"),
                Err(error) => {
                    tracing::info!(node = %name, id, %error, "this node is removed and not revoked yet");
                }
            }
        }
    }
}

/// Adds the earlier `members` that are none `now` to those that have `left`. A machine that has repeated its request to
/// join after its removal is a member again, and must not be revoked.
fn note_left(left: &mut Names, members: Names, now: &Names) {
    left.extend(members);
    left.retain(|id, _| !now.contains_key(id));
}

/// The identities that end with a node: its own, and that of its administrator if the name of the node is known.
pub(crate) fn identities(id: u64, name: Option<&str>) -> impl Iterator<Item = Actor> + use<> {
    // The administrator comes last: it may wait for the answer, and its connection closes soon.
    let all = [
        Some(node_identity(id)),
        name.and_then(|name| administrator(name, id)),
    ];
    all.into_iter().flatten()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_node_that_is_a_member_again_has_not_left() {
        let names =
            |ids: &[u64]| -> Names { ids.iter().map(|id| (*id, format!("n{id}"))).collect() };
        let mut left = Names::new();
        note_left(&mut left, names(&[1, 2, 41]), &names(&[1, 2]));
        assert_eq!(left, names(&[41]));
        note_left(&mut left, names(&[1, 2]), &names(&[1, 41]));
        assert_eq!(left, names(&[2]));
    }
}
