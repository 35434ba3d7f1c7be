//! Answers `ClusterService.RotateAuthority` on the leader: the nodes and routers that have followed, and who keeps access.

use super::ClusterApi;
use crate::api::grpc_status;
use hosts::trust::{KeyName, LoginKind};
use hosts::{Actor, Projection, Role, Sha256};
use proto::certificates::DiscoverRequest;
use proto::certificates::certificate_service_client::CertificateServiceClient;
use proto::cluster::{RotateAuthorityRequest, RotateAuthorityResponse};
use proto::concurrent::join_all;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{Instant, sleep, timeout_at};
use tonic::Status;

/// How long the nodes that answer may take for their new certificates.
const FOLLOW_TIME: Duration = Duration::from_secs(10);

/// How long the routers may take for their new keys. Another node may have to take them over first.
const ROUTER_TIME: Duration = Duration::from_secs(15);

/// The part of the caller's time that is left for the answer.
const ANSWER_TIME: Duration = Duration::from_secs(1);

/// Pause between two questions to a node.
const PAUSE: Duration = Duration::from_millis(100);

impl ClusterApi {
    pub(super) async fn rotate_from_here(
        &self,
        RotateAuthorityRequest {
            check_only,
            generation,
        }: RotateAuthorityRequest,
        by: Actor,
        deadline: Instant,
    ) -> Result<RotateAuthorityResponse, Status> {
        let answering = self.enrolment.answering().await;
        let mut routers = Vec::new();
        if !check_only {
            let tls = Arc::clone(&self.handles.tls.borrow());
            let enrolment = &self.enrolment;
            let rotated = async {
                enrolment
                    .rotate(generation, by.clone(), &answering, &tls, deadline)
                    .await?;
                enrolment.replace_router_keys(&by, deadline).await
            };
            routers = rotated
                .await
                .map_err(|error| grpc_status::enrolment_failed(&error))?;
        }
        let view = self.enrolment.reads.linearizable(deadline).await;
        let view = view.map_err(|error| grpc_status::read_failed(&error))?;
        let mut response = describe(&view.projection);
        let signing = view.projection.authorities().next_back().cloned();
        drop(view);

        let signing = signing.as_ref().map(|one| one.certificate.as_der());
        let left = deadline.saturating_duration_since(Instant::now());
        let until = Instant::now() + left.saturating_sub(ANSWER_TIME).min(FOLLOW_TIME);
        let nodes = self.enrolment.members.nodes().into_iter();
        let nodes = nodes.map(|(id, member)| {
            let answers = answering.contains(&id);
            async move {
                let is_ready = answers
                    && (check_only || timeout_at(until, self.followed(id, signing)).await.is_ok());
                (member.name, is_ready)
            }
        });
        for (name, is_ready) in join_all(nodes).await {
            match is_ready {
                true => response.renewed.push(name),
                false => response.pending.push(name),
            }
        }

        let left = deadline.saturating_duration_since(Instant::now());
        let time = left.saturating_sub(ANSWER_TIME).min(ROUTER_TIME);
        let pending = self.routers_with_former_key(&routers, time).await;
        routers.retain(|name| !pending.contains(name));
        response.renewed_routers = routers;
        response.pending_routers = pending;
        Ok(response)
    }

    /// Those of the routers with these `names` that have not installed their new key within `time`.
    async fn routers_with_former_key(&self, names: &[String], time: Duration) -> Vec<String> {
        let until = Instant::now() + time;
        let mut applied = self.enrolment.reads.follow();
        loop {
            let state = Arc::clone(&applied.borrow_and_update());
            let mut routers = state.projection.routers_and_access_points();
            routers.retain(|router| names.contains(&router.name) && router.has_former_key());
            // No node logs in to a router without a host key.
            let mut logins = routers.iter().flat_map(|router| &router.login);
            let is_expected = logins.any(|login| !login.host_key.is_empty());
            let pending = Vec::from_iter(routers.iter().map(|router| router.name.clone()));
            if !is_expected || !matches!(timeout_at(until, applied.changed()).await, Ok(Ok(()))) {
                return pending;
            }
        }
    }

    /// Returns when node `id` applies the rule for the authority `signing`, and uses no certificate of a replaced one.
    async fn followed(&self, id: u64, signing: Option<&[u8]>) {
        loop {
            let newest = match self.handles.peers.get(id) {
                _ if id == self.handles.id => {
                    let tls = Arc::clone(&self.handles.tls.borrow());
                    let newest = tls.revocation().open_authorities().pop();
                    newest
                        .filter(|_| !tls.has_replaced_issuer())
                        .map(|der| der.to_vec())
                }
                Some(peer) => {
                    let mut service = CertificateServiceClient::new(peer.forwarded_calls());
                    let answer = service.discover(DiscoverRequest {}).await.ok();
                    answer.and_then(|answer| {
                        Some(answer.into_inner().open_authorities.pop()?.to_vec())
                    })
                }
                None => None,
            };
            if newest.as_deref() == signing {
                return;
            }
            sleep(PAUSE).await;
        }
    }
}

/// The authority that signs, and all that has access besides the nodes.
fn describe(hosts: &Projection) -> RotateAuthorityResponse {
    let mut response = RotateAuthorityResponse {
        has_web_root: hosts.web_root().is_some(),
        keeps_other_authority: hosts.open_authorities().count() > 1,
        ..RotateAuthorityResponse::default()
    };
    if let Some(signing) = hosts.authorities().next_back() {
        response.generation = signing.generation;
        response.fingerprint = Sha256::of(signing.certificate.as_der()).to_string();
    }
    for pinned_key in hosts
        .pinned_keys()
        .filter(|pinned_key| pinned_key.key.is_some())
    {
        match KeyName::of(&pinned_key.identity) {
            Some(name) => response.dns_keys.push(name.to_string()),
            None if pinned_key.identity.role == Role::Node => {}
            None => response.clients.push(pinned_key.identity.to_string()),
        }
    }
    for login in hosts.logins() {
        match login.kind() == LoginKind::Token {
            true => response.tokens.push(login.identity.to_string()),
            false => response.accounts.push(login.identity.to_string()),
        }
    }
    hosts::sort::ascending(&mut response.clients);
    hosts::sort::ascending(&mut response.accounts);
    hosts::sort::ascending(&mut response.tokens);
    hosts::sort::ascending(&mut response.dns_keys);
    response
}
