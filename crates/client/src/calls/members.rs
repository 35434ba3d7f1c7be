//! Calls of `ClusterService` that change the leader and the members.
//!
//! They are sent as reads, because they change no hosts, and repeating them has no further effect.

use super::Cluster;
use crate::{CHANGE, Client};
use hosts::{Role, SessionState};
use identity::clock::{Clock as _, SystemClock};
use proto::cluster as pb;
use proto::cluster::invite_request::Purpose;
use proto::convert::timestamp_from_wire;
use reports::failure::{Exit, Failure, reasons};
use reports::member_changes::{Leader, secrets_left_on};
use reports::members::{ClusterNode, Invitation, find};
use std::time::Duration;

/// Timeout of an invitation. The first one also sets up the authorities of the cluster.
const INVITE: Duration = Duration::from_secs(30);

/// How often a leadership transfer is tried. The successor has only one election timeout, which a single slow flush can
/// exceed. Each failed attempt delays changes for that long.
const TRANSFER_ATTEMPTS_MAX: u32 = 3;

/// Pause between two attempts, in which the successor's disk can recover.
const TRANSFER_PAUSE: Duration = Duration::from_secs(1);

/// What an invitation is for.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Invitee {
    /// A node, which removes another one if that is named.
    Node {
        /// Whether it writes no hosts file.
        is_witness: bool,
        replaces: Option<ClusterNode>,
    },
    /// A client with this role.
    Client(Role),
}

impl Client {
    /// Creates an invitation. Without a `name`, the new node or client chooses its own. Needs the role admin.
    ///
    /// # Errors
    /// A node refuses it, or none answers.
    pub async fn invite(
        &mut self,
        invitee: &Invitee,
        name: Option<&str>,
    ) -> Result<Invitation, Failure> {
        let purpose = match invitee {
            Invitee::Node {
                is_witness: false, ..
            } => Purpose::Voter,
            Invitee::Node {
                is_witness: true, ..
            } => Purpose::Witness,
            Invitee::Client(Role::Admin) => Purpose::Admin,
            Invitee::Client(Role::Editor) => Purpose::Editor,
            Invitee::Client(Role::Viewer) => Purpose::Viewer,
            Invitee::Client(Role::Node) => Purpose::Unspecified,
        };
        let replaces = match invitee {
            Invitee::Node { replaces, .. } => replaces.as_ref().map_or(0, |node| node.id),
            Invitee::Client(_) => 0,
        };
        // A repeated call finds the invitation by its secret.
        let message = pb::InviteRequest {
            secret: SystemClock.seed().to_be_bytes().to_vec().into(),
            purpose: purpose.into(),
            name: name.unwrap_or_default().to_owned(),
            valid_seconds: 0,
            replaces,
        };
        let answer = self.read("create an invitation", INVITE, message, Cluster::invite);
        let pb::InviteResponse { token, ends_at } = answer.await?;
        let ends_at = timestamp_from_wire("ends_at", ends_at).ok();
        Ok(Invitation {
            token,
            ends_at: ends_at.map(|at| at.to_string()),
        })
    }

    /// Finds a node of the cluster by its name or id.
    ///
    /// # Errors
    /// There is none.
    pub async fn find_node(&mut self, wanted: &str) -> Result<ClusterNode, Failure> {
        find(&self.status_without_hashes().await?.nodes, wanted)
    }

    /// As [`Self::find_node`], with the warning about what its disk opens after a removal.
    pub async fn find_node_to_remove(
        &mut self,
        wanted: &str,
    ) -> Result<(ClusterNode, String), Failure> {
        let status = self.status_without_hashes().await?;
        let node = find(&status.nodes, wanted)?;
        let warning = secrets_left_on(&node, &status);
        Ok((node, warning))
    }

    /// Removes a node from the cluster, and returns the number of voters that are left. Only `without_spare` may no
    /// further voter fail afterwards.
    pub async fn remove_node(
        &mut self,
        node: &ClusterNode,
        without_spare: bool,
    ) -> Result<u32, Failure> {
        let id = node.id;
        let message = pb::RemoveNodeRequest { id, without_spare };
        let operation = format!("remove {}", node.name);
        let answer = self.read(&operation, CHANGE, message, Cluster::remove_node);
        let pb::RemoveNodeResponse { voters } = answer.await?;
        self.nodes.remove(&id);
        Ok(voters)
    }

    /// Transfers leadership to the node `to`, or else to the most suitable one. Returns the node that leads now.
    pub async fn transfer_leader(&mut self, to: Option<&ClusterNode>) -> Result<Leader, Failure> {
        let before = match self.list_sessions().await {
            Err(failure) if failure.exit == Exit::Interrupted => return Err(failure),
            // A leader that is too busy to list its sessions must still be replaceable.
            listed => listed,
        };
        let leader = self.move_leadership(to).await?;
        let warnings = match before {
            Ok(sessions) if sessions.is_empty() => Ok(Vec::new()),
            Ok(sessions) => self.discarded_sessions(sessions).await,
            Err(failure) => Err(failure),
        };
        let warnings = warnings.unwrap_or_else(|failure| {
            vec![format!(
                "it is unknown whether an edit session was discarded: {}",
                failure.message
            )]
        });
        Ok(Leader { leader, warnings })
    }

    /// A warning for each of these sessions that is no longer open. A transfer to the leader itself ends none.
    async fn discarded_sessions(
        &mut self,
        mut sessions: Vec<SessionState>,
    ) -> Result<Vec<String>, Failure> {
        let still_open = self.list_sessions().await?;
        sessions.retain(|session| still_open.iter().all(|open| open.id != session.id));
        let warnings = sessions.iter().map(|session| {
            format!(
                "the transfer has discarded edit session {} of {} (staged changes: {}); its owner must start a new one",
                session.id,
                session.by.label(),
                session.staged
            )
        });
        Ok(warnings.collect())
    }

    async fn move_leadership(&mut self, to: Option<&ClusterNode>) -> Result<ClusterNode, Failure> {
        let (operation, message) = match to {
            Some(to) => (
                format!("transfer leadership to {}", to.name),
                pb::TransferLeaderRequest { to: to.id, from: 0 },
            ),
            None => (
                "transfer leadership".to_owned(),
                // A repeated call would move it again otherwise.
                pb::TransferLeaderRequest {
                    to: 0,
                    from: self.leader().await?,
                },
            ),
        };
        let is_late = |failure: &Failure| failure.reason == reasons::NOT_TRANSFERRED.reason();
        let mut attempts = 0;
        loop {
            attempts += 1;
            let answer = self.read(&operation, CHANGE, message, Cluster::transfer_leader);
            match answer.await {
                Ok(pb::TransferLeaderResponse { id, name }) => return Ok(ClusterNode { id, name }),
                Err(failure) if is_late(&failure) && attempts < TRANSFER_ATTEMPTS_MAX => {
                    tokio::time::sleep(TRANSFER_PAUSE).await;
                }
                Err(failure) => return Err(failure),
            }
        }
    }

    /// The id of the leader; 0 if there is none now.
    async fn leader(&mut self) -> Result<u64, Failure> {
        let nodes = self.status().await?.nodes;
        let leaders = nodes
            .iter()
            .filter(|node| node.role == reports::status::Role::Leader);
        // A node that has lost its leadership may not know it yet.
        let newest = leaders.max_by_key(|node| node.term);
        Ok(newest.map_or(0, |node| node.id))
    }
}
