//! Replaces the authority of the cluster, on the leader (ADR 25).
//!
//! The new key is stored on a majority of the voters, and then one change names it. Until that change the old authority
//! signs, so an attempt can end anywhere. Each attempt has a key of its own: an earlier one may have reached a node that was
//! stolen since. The keys for routers follow, when the old authority can admit no node that would learn them.

use super::{EnrolError, Enrolment, administrator, open_certificates};
use cluster::forward::WriteError;
use hosts::trust::{AuthorityCertificate, RouterKeyChange, TrustCommand, node_identity};
use hosts::{Actor, Projection};
use identity::tls::{Tls, leads_to};
use proto::concurrent::join_all;
use raft_store::Applied;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{Instant, timeout_at};

/// How long the nodes that answer may take to write their missing pinned keys.
const PIN_TIME: Duration = Duration::from_secs(3);

impl Enrolment {
    /// This node, and the members that answer now.
    pub async fn answering(&self) -> BTreeSet<u64> {
        let members = self.members.nodes().into_keys();
        let asked = members.map(|id| async move {
            (id == self.own.node || self.membership.answers(id).await).then_some(id)
        });
        join_all(asked).await.into_iter().flatten().collect()
    }

    /// Replaces the authority that signs, unless one has replaced that of this `generation` already. `tls` has the
    /// certificate of this node.
    ///
    /// # Errors
    /// [`EnrolError`]. The request can be repeated.
    pub async fn rotate(
        &self,
        generation: u32,
        by: Actor,
        answering: &BTreeSet<u64>,
        tls: &Tls,
        deadline: Instant,
    ) -> Result<(), EnrolError> {
        self.membership.check_not_alone()?;
        self.found(deadline).await?;
        self.prepares_rotation.notify_one();
        self.await_pinned_keys(answering, deadline).await;
        let _turn = self.founding.lock().await;
        let view = self.reads.linearizable(deadline).await?;
        let hosts = &view.projection;
        let replaces = hosts
            .authorities()
            .next_back()
            .map_or(0, |newest| newest.generation);
        if hosts.was_rotated() && replaces > generation {
            return Ok(());
        }
        self.check_pinned_keys(hosts, tls)?;
        let old = self.authorities.signing(hosts, deadline).await?;
        let new = Arc::new(old.successor(self.now(hosts))?);
        drop(view);
        let link = new.links().first().ok_or(EnrolError::UnexpectedAnswer)?;
        let replace = TrustCommand::ReplaceAuthority {
            replaces,
            certificate: AuthorityCertificate::from_der(new.certificate())?,
            link: AuthorityCertificate::from_der(link)?,
        };
        self.authorities.spread(&new, deadline).await?;
        self.change(replace, by, None, deadline).await?;
        tracing::info!(replaces, "the cluster has a new CA");
        Ok(())
    }

    /// Gives each router with a copy a new key, which the node that looks after it installs. Returns the names of these
    /// routers: none while a member cannot read that change.
    ///
    /// # Errors
    /// [`EnrolError`]. The request can be repeated.
    pub async fn replace_router_keys(
        &self,
        by: &Actor,
        deadline: Instant,
    ) -> Result<Vec<String>, EnrolError> {
        let view = self.reads.linearizable(deadline).await?;
        let routers = view.projection.routers_and_access_points().into_iter();
        let copies = routers.filter(|router| router.login.is_some());
        let names = Vec::from_iter(copies.map(|router| router.name.clone()));
        drop(view);

        let mut replaced = Vec::new();
        for router in names {
            let change = TrustCommand::ChangeRouterKey(Box::new(RouterKeyChange {
                router: router.clone(),
                key: identity::router_key::generate().map_err(EnrolError::RouterKey)?,
                is_installed: false,
            }));
            match self.change(change, by.clone(), None, deadline).await {
                Ok(_) => replaced.push(router),
                Err(EnrolError::Write(WriteError::OutdatedMembers(_))) => break,
                Err(error) => return Err(error),
            }
        }
        Ok(replaced)
    }

    /// Gives the nodes that answer time for their pinned keys: the table may have got its first authority just now.
    async fn await_pinned_keys(&self, answering: &BTreeSet<u64>, deadline: Instant) {
        let mut members = self.members.nodes();
        members.retain(|id, _| answering.contains(id));
        let are_complete = |state: &Arc<Applied>| {
            let hosts = &state.projection;
            members
                .iter()
                .all(|(id, member)| match hosts.pinned_key(&node_identity(*id)) {
                    Some(_) => administrator(&member.name, *id)
                        .is_none_or(|root| hosts.pinned_key(&root).is_some()),
                    None => hosts.open_authorities().count() > 1,
                })
        };
        let (mut applied, until) = (self.reads.follow(), deadline.min(Instant::now() + PIN_TIME));
        if timeout_at(until, applied.wait_for(are_complete))
            .await
            .is_err()
        {
            // The certificate of an administrator may have been deleted. That must not keep a thief in.
            tracing::warn!("a node has not written the pass for itself or for its administrator");
        }
    }

    /// Checks that all members count afterwards. Beside an authority made by hand, those without a pinned key are of
    /// that one.
    fn check_pinned_keys(&self, hosts: &Projection, tls: &Tls) -> Result<(), EnrolError> {
        let mut members = self.members.nodes();
        members.retain(|id, _| hosts.pinned_key(&node_identity(*id)).is_none());
        if hosts.issues_all_certificates() && !members.is_empty() {
            let nodes = members.into_values().map(|member| member.name).collect();
            return Err(EnrolError::NoPinnedKey { nodes });
        }
        match members.contains_key(&self.own.node)
            && !leads_to(tls.chain(), &open_certificates(hosts))
        {
            true => Err(EnrolError::UnlistedAuthority),
            false => Ok(()),
        }
    }
}
