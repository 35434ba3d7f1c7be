//! Issues the certificates of new members.

use super::{EnrolError, Enrolment, Joined, Joining, administrator, node_id, open_certificates};
use crate::certificates::wanted_names;
use hosts::trust::TrustCommand;
use hosts::{Actor, ActorName, Projection};
use identity::issue::{RequestedKey, Subject};
use identity::pem_files::to_pem;
use identity::uri_name::{Caller, Peer, Principal};
use raft_store::raft::Member;
use tokio::time::Instant;

impl Enrolment {
    pub(super) async fn certify(
        &self,
        joining: &Joining,
        identity: Actor,
        name: ActorName,
        deadline: Instant,
    ) -> Result<Joined, EnrolError> {
        let view = self.reads.linearizable(deadline).await?;
        let authority = self.authorities.signing(&view.projection, deadline).await?;
        let now = self.now(&view.projection);
        let sign = |subject, key: &RequestedKey| {
            let signed = authority.sign(&subject, &key.public_key(), now);
            signed.inspect(|pem| self.seen.note_signed(pem))
        };
        let (certificate, administrator_certificate) = match (&joining.node, node_id(&identity)) {
            (Some(node), Some(id)) => {
                let administrator = administrator(name.as_str(), id);
                let administrator = administrator.ok_or(EnrolError::UnexpectedAnswer)?;
                // Its first call may be forwarded before its node has written the pinned key.
                if view.projection.was_rotated() {
                    let (identity, key) = (administrator.clone(), node.administrator.hash());
                    let pinned_key = TrustCommand::RenewPinnedKey {
                        identity,
                        old: key,
                        new: key,
                    };
                    self.change_as_node(pinned_key, None, deadline).await?;
                }
                let administrator = self.client_subject(administrator);
                let member = Member {
                    name: name.as_str().to_owned(),
                    address: node.address.clone(),
                };
                (
                    sign(
                        self.node_subject(id, &member, &view.projection),
                        &joining.key,
                    )?,
                    sign(administrator, &node.administrator)?,
                )
            }
            _ => {
                let subject = self.client_subject(identity.clone());
                (sign(subject, &joining.key)?, String::new())
            }
        };
        Ok(Joined {
            identity,
            name,
            certificate,
            administrator_certificate,
            authorities: to_pem(&open_certificates(&view.projection)),
            members: self.members.nodes(),
        })
    }

    pub(super) fn node_subject(&self, id: u64, member: &Member, hosts: &Projection) -> Subject {
        let node = Peer {
            cluster: self.own.cluster,
            node: id,
        };
        Subject {
            identity: node.into(),
            addresses: wanted_names(id, member, hosts, &[]),
        }
    }

    pub(super) fn client_subject(&self, client: Actor) -> Subject {
        Subject {
            identity: Caller {
                cluster: self.own.cluster,
                principal: Principal::Client(client),
            },
            addresses: Vec::new(),
        }
    }
}
