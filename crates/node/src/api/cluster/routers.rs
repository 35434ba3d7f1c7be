//! The calls that add and remove routers.

mod row;
mod warnings;

use super::ClusterApi;
use crate::api::auth::Permission;
use crate::api::call::{Call, CallResult};
use crate::api::grpc_status;
use cluster::network::Network;
use hosts::trust::{Router, RouterLogin, Setting, SettingChange, TrustCommand};
use hosts::{Address, Command};
use node_config::config::AllowedNetworks;
use proto::cluster::{
    AddRouterRequest, AddRouterResponse, RemoveRouterRequest, RemoveRouterResponse,
};
use proto::convert::{Consistency, router_to_wire};
use raft_store::blocking::run_blocking;
use resolving::copy::Copier;
use std::fmt;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;
use tonic::{Request, Status};

/// How a node reaches routers.
#[derive(Clone)]
pub struct RouterAccess {
    /// The addresses that a router may have.
    pub allowed: AllowedNetworks,
    /// Carries the DNS queries.
    pub network: Arc<dyn Network>,
    /// Logs in with SSH.
    pub copier: Arc<Copier>,
}

/// Time for another node to log in to a router.
const UNINSTALL_TIME: Duration = Duration::from_secs(30);

impl ClusterApi {
    pub(super) async fn put_router(
        &self,
        request: Request<AddRouterRequest>,
    ) -> CallResult<AddRouterResponse> {
        let (call, new) = Call::open(request, Permission::Manage)?;
        let view = self
            .hosts
            .view_reaching(&call.metadata, Consistency::Linearizable, None);
        let (view, status) = (view.await?, self.cluster.status(false).await);
        let allowed = self.routers.allowed.clone();
        let made = run_blocking(self.handles.work, move || {
            row::from_request(new, &view.projection, &status, &allowed)
        });
        let (mut router, omitted) = made.await.map_err(grpc_status::internal)??;

        // A retry has another random key, and must count as the same request.
        let fingerprint = put(&router).fingerprint();
        if let Some(login) = &mut router.login {
            login.key = identity::router_key::generate().map_err(grpc_status::internal)?;
        }
        let mut write = self.hosts.write_request(&call, Arc::new(put(&router)))?;
        write.fingerprint = Some(fingerprint);
        let written = self.hosts.submit(&call, write, call.deadline()).await;
        let revision = written
            .map_err(|error| grpc_status::write_failed(&error))?
            .revision;

        // The leader keeps the key of an earlier row.
        let view = self
            .hosts
            .view_reaching(&call.metadata, Consistency::Local, Some(revision));
        let hosts = &view.await?.projection;
        let stored = hosts
            .routers_and_access_points()
            .into_iter()
            .find(|it| it.name == router.name);
        let stored = stored.ok_or_else(|| Status::aborted("the router was removed meanwhile"))?;
        let warnings = if stored.kind.has_receiver() {
            Vec::new()
        } else {
            warnings::find(&*self.routers.network, stored, &omitted, hosts).await
        };
        let keys = stored.login.iter().flat_map(RouterLogin::keys);
        let mut public_keys = keys.map(|key| key.public().to_vec().into());
        let response = AddRouterResponse {
            router: Some(router_to_wire(stored)),
            public_key: public_keys.next().unwrap_or_default(),
            former_public_keys: public_keys.collect(),
            warnings,
        };
        Ok(self.hosts.respond_at(response, revision))
    }

    pub(super) async fn delete_router(
        &self,
        request: Request<RemoveRouterRequest>,
    ) -> CallResult<RemoveRouterResponse> {
        let (call, RemoveRouterRequest { name }) = Call::open(request, Permission::Manage)?;
        // Without a majority the row stays, so the receiver must stay, too.
        let view = self
            .hosts
            .view_reaching(&call.metadata, Consistency::Linearizable, None);
        let hosts = &view.await?.projection;
        let rows = hosts.routers_and_access_points();
        let Some(router) = rows.into_iter().find(|row| row.name == name) else {
            let left_because = "was removed by another request".to_owned();
            return Ok(self
                .hosts
                .respond_at(RemoveRouterResponse { left_because }, hosts.revision()));
        };
        let response = if router.kind.has_receiver() {
            self.uninstall(router).await
        } else {
            RemoveRouterResponse::default()
        };
        let command = Command::Trust(TrustCommand::Configure(router.removal()));
        let answer = self.hosts.write(&call, command).await?;
        Ok(self.hosts.respond_at(response, answer.revision))
    }

    /// Has the node that looks after `router` delete the receiver, or else this node.
    async fn uninstall(&self, router: &Router) -> RemoveRouterResponse {
        let status = self.cluster.status(false).await;
        let listed = status
            .routers_and_access_points()
            .find(|row| row.name == router.name)
            .cloned();
        let Some(other) = listed.filter(|it| ![0, self.handles.id].contains(&it.node_id)) else {
            return self.routers.uninstall(router).await;
        };
        let deadline = Instant::now() + UNINSTALL_TIME;
        let answer = self
            .handles
            .peers
            .uninstall_router(other.node_id, other.name, deadline);
        answer.await.unwrap_or_else(|error| RemoveRouterResponse {
            left_because: format!("was not reached through {}: {error}", other.node),
        })
    }
}

impl fmt::Debug for RouterAccess {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.debug_struct("RouterAccess").finish_non_exhaustive()
    }
}

impl RouterAccess {
    /// Deletes the receiver on `router`, if this node can.
    pub(in crate::api) async fn uninstall(&self, router: &Router) -> RemoveRouterResponse {
        let left_because = match self.allowed.contains(Address::new(router.address.ip())) {
            true => self
                .copier
                .uninstall(router)
                .await
                .err()
                .unwrap_or_default(),
            false => "is outside `[checks] allow`".to_owned(),
        };
        RemoveRouterResponse { left_because }
    }
}

fn put(router: &Router) -> Command {
    let setting = Setting::Router(Arc::new(router.clone()));
    Command::Trust(TrustCommand::Configure(SettingChange::Put(setting)))
}
