//! Removes nodes, and revokes their certificates.

use super::removed_nodes::identities;
use super::{EnrolError, Enrolment};
use hosts::trust::TrustCommand;
use tokio::time::Instant;

impl Enrolment {
    pub(super) async fn remove_all(
        &self,
        ids: &[u64],
        deadline: Instant,
    ) -> Result<(), EnrolError> {
        for id in ids {
            self.remove(*id, true, deadline).await?;
        }
        Ok(())
    }

    /// Removes node `id` as `Membership::remove` does, and revokes its certificates if the trust table is in use.
    /// Returns the number of voters that are left.
    ///
    /// # Errors
    /// [`EnrolError`]. The request can be repeated.
    pub async fn remove(
        &self,
        id: u64,
        without_spare: bool,
        deadline: Instant,
    ) -> Result<usize, EnrolError> {
        let name = self.name(id);
        let left = self.membership.remove(id, without_spare, deadline).await?;
        if !self.uses_trust_table() {
            return Ok(left);
        }
        self.revoke_node(id, name.as_deref(), deadline).await?;
        Ok(left)
    }

    /// Revokes the certificates of a removed node and of its administrator.
    pub(super) async fn revoke_node(
        &self,
        id: u64,
        name: Option<&str>,
        deadline: Instant,
    ) -> Result<(), EnrolError> {
        for identity in identities(id, name) {
            let revoke = TrustCommand::Revoke { identity };
            self.change_as_node(revoke, None, deadline).await?;
        }
        Ok(())
    }

    /// The name of a node. If an earlier request has removed it already, this node has seen it, or the invitation that it
    /// used still has the name.
    fn name(&self, id: u64) -> Option<String> {
        if let Some(member) = self.members.nodes().remove(&id) {
            return Some(member.name);
        }
        if let Some(name) = self.membership.seen_name(id) {
            return Some(name);
        }
        let applied = self.reads.local();
        let mut invitations = applied.projection.invitations();
        let invitation = invitations.find(|invitation| invitation.node() == Some(id))?;
        let used = invitation.used.as_ref()?;
        Some(used.name.as_str().to_owned())
    }

    pub(super) fn uses_trust_table(&self) -> bool {
        let applied = self.reads.local();
        let hosts = &applied.projection;
        hosts.authorities().next().is_some() || hosts.pinned_keys().next().is_some()
    }
}
