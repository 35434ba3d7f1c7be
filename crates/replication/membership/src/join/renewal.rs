//! Renews the certificate of a member or a client.

use super::error::EnrolError;
use super::{Enrolment, Sender, administrator};
use crate::certificates::{node_id, open_certificates};
use hosts::trust::TrustCommand;
use identity::issue::RequestedKey;
use identity::pem_files::to_pem;
use tokio::time::Instant;

impl Enrolment {
    /// Certifies a new key for a member, or for root on the node that asks. Returns the certificate and the trusted
    /// authorities, PEM.
    ///
    /// # Errors
    /// [`EnrolError`]. The request can be repeated with the same key.
    pub async fn renew(
        &self,
        key: &RequestedKey,
        is_for_root: bool,
        sender: &Sender,
        deadline: Instant,
    ) -> Result<(String, String), EnrolError> {
        let (identity, old) = sender.member.clone().ok_or(EnrolError::NoCertificate)?;
        // A cluster of one node issues certificates before its first invitation.
        self.found(deadline).await?;
        // Or an identity could get its first pinned key after the replacement of its authority.
        let _turn = self.founding.lock().await;
        let view = self.reads.linearizable(deadline).await?;
        // The connection may be older than the replacement, or be that of a node that lags behind.
        if view.projection.was_rotated() && view.projection.pinned_key(&identity).is_none() {
            return Err(EnrolError::NoCertificate);
        }
        let authority = self.authorities.signing(&view.projection, deadline).await?;
        let (members, new) = (self.members.nodes(), key.hash());
        let node =
            node_id(&identity).map(|id| members.get_key_value(&id).ok_or(EnrolError::NotAMember));
        let (subject, root) = match (node.transpose()?, is_for_root) {
            (Some((id, member)), false) => (self.node_subject(*id, member, &view.projection), None),
            (Some((id, member)), true)
                if view
                    .projection
                    .pinned_key(&identity)
                    .is_none_or(|pinned_key| pinned_key.permits(&old)) =>
            {
                let root = administrator(&member.name, *id).ok_or(EnrolError::UnexpectedAnswer)?;
                (self.client_subject(root.clone()), Some(root))
            }
            (None, false) => (self.client_subject(identity.clone()), None),
            (_, true) => return Err(EnrolError::NotAMember),
        };
        let certificate =
            authority.sign(&subject, &key.public_key(), self.now(&view.projection))?;
        // The last step, because it revokes the old key.
        let renew = match root {
            Some(identity) => TrustCommand::IssuePinnedKey { identity, key: new },
            None => TrustCommand::RenewPinnedKey { identity, old, new },
        };
        self.change_as_node(renew, sender.from, deadline).await?;
        self.seen.note_signed(&certificate);
        Ok((certificate, to_pem(&open_certificates(&view.projection))))
    }
}
