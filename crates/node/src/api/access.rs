//! `router_hosts.access.v1.AccessService`: accounts, tokens, and the root for browsers.

use super::auth::{Permission, caller};
use super::call::{Call, CallResult};
use super::certificates::CertificateApi;
use super::cluster::sign_in_links::SignIn;
use super::grpc_status;
use super::hosts::HostsApi;
use hosts::error_chain::chain;
use hosts::trust::{LoginKind, LoginName, LoginRejection, TrustCommand, TrustOutcome};
use hosts::{Outcome, Projection, Rejection, Timestamp};
use identity::issue::new_web_root;
use identity::pem_files::{read_certificates, to_pem};
use membership::join::open_certificates;
use membership::recovery::sole_member::time_if_set;
use proto::access::access_service_server::AccessService;
use proto::access::{
    ChangeLoginRequest, ChangeLoginResponse, GetWebRootRequest, GetWebRootResponse,
    ListLoginsRequest, ListLoginsResponse,
};
use proto::convert::{Consistency, login_command, login_to_wire};
use raft_store::blocking::run_blocking;
use rustls_pki_types::CertificateDer;
use std::path::PathBuf;
use std::sync::Arc;
use tonic::{Request, Status};

/// The service of one node.
#[derive(Clone, Debug)]
pub struct AccessApi {
    /// Reads and changes the trust table.
    pub(crate) trust: CertificateApi,
    /// The CA file of this node, for a cluster whose trust table has no authority yet.
    pub(crate) ca: PathBuf,
}

impl AccessService for AccessApi {
    async fn list_logins(
        &self,
        request: Request<ListLoginsRequest>,
    ) -> CallResult<ListLoginsResponse> {
        let (call, ListLoginsRequest { tokens }) = Call::open(request, Permission::Manage)?;
        let api = &self.trust.hosts;
        let view = api.view(&call.metadata, Consistency::Linearizable).await?;
        let tls = &self.trust.handles.tls;
        let now = tls.borrow().time_of_day(Timestamp::default());
        let all = view.projection.logins();
        let wanted = all.filter(|login| (login.kind() == LoginKind::Token) == tokens);
        let mut logins: Vec<_> = wanted.map(|login| login_to_wire(login, now)).collect();
        hosts::sort::by(&mut logins, |a, b| a.name.cmp(&b.name));
        Ok(api.respond_at(ListLoginsResponse { logins }, view.projection.revision()))
    }

    async fn change_login(
        &self,
        request: Request<ChangeLoginRequest>,
    ) -> CallResult<ChangeLoginResponse> {
        let tls = &self.trust.handles.tls;
        let now = tls.borrow().time_of_day(Timestamp::default());
        // The leader's clock sets the end: that of this node may be wrong.
        let floor = time_if_set(&*self.trust.hosts.clock).map_or(now, |_| Timestamp::default());
        let command = login_command(request.get_ref(), floor);
        let need = match &command {
            Ok(command) if command.is_own() => Permission::Read,
            _ => Permission::Manage,
        };
        let (call, _) = Call::open(request, need)?;
        let command = TrustCommand::Login(command.map_err(|error| grpc_status::invalid(&error))?);
        let answer = self.trust.write(&call, command).await?;
        let Outcome::Trust(TrustOutcome::Login(changed)) = &answer.outcome else {
            return Err(grpc_status::internal("the leader's answer is not a login"));
        };
        let (login, action) = (&changed.login.identity, answer.outcome.action());
        tracing::info!(%login, action, revision = %answer.revision, "access changed");
        let response = ChangeLoginResponse {
            login: Some(login_to_wire(&changed.login, now)),
            version: changed.login.version().unwrap_or_default(),
        };
        Ok(self.trust.hosts.respond_at(response, answer.revision))
    }

    async fn get_web_root(
        &self,
        request: Request<GetWebRootRequest>,
    ) -> CallResult<GetWebRootResponse> {
        caller(&request, Permission::Read)?;
        let GetWebRootRequest { create } = *request.get_ref();
        let (api, metadata) = (&self.trust.hosts, request.metadata().clone());
        let mut view = api.view(&metadata, Consistency::Linearizable).await?;
        if create && !has_complete_root(&view.projection) {
            let (call, _) = Call::open(request, Permission::Manage)?;
            let (mut authorities, ca) = (open_certificates(&view.projection), self.ca.clone());
            let new = run_blocking(api.work, move || {
                if authorities.is_empty() {
                    authorities = read_certificates(&ca).map_err(|error| chain(&error))?;
                }
                new_web_root(&authorities).map_err(|error| chain(&error))
            });
            let new = new.await.map_err(grpc_status::internal)?;
            let command = TrustCommand::SetWebRoot(Arc::new(new.map_err(grpc_status::internal)?));
            self.trust.write(&call, command).await?;
            // Another admin may have been first.
            view = api.view(&metadata, Consistency::Linearizable).await?;
        }
        let response = view.projection.web_root().map(|stored| {
            let root = CertificateDer::from(stored.root.as_der());
            GetWebRootResponse {
                certificate: to_pem([&root]),
                sha256: hosts::sha256(&root).to_vec().into(),
            }
        });
        Ok(api.respond_at(response.unwrap_or_default(), view.projection.revision()))
    }
}

/// The account `name`, for a link that sets its password. Only an admin gets one, and only while the account has no
/// password: a reset is in the history.
pub(super) async fn without_password<M>(
    api: &HostsApi,
    request: &Request<M>,
    name: &str,
) -> Result<SignIn, Status> {
    caller(request, Permission::Manage)?;
    let name: LoginName = name.parse().map_err(|error| grpc_status::invalid(&error))?;
    let view = api
        .view(request.metadata(), Consistency::Linearizable)
        .await?;
    let login = view.projection.login(name.as_str());
    let rejection = match login.filter(|login| login.kind() == LoginKind::Account) {
        None => LoginRejection::NoAccount(name),
        Some(account) if account.password().is_some() => LoginRejection::AccountChanged(name),
        Some(account) => {
            return Ok(SignIn {
                actor: account.identity.clone(),
                key: None,
                not_after: None,
                version: account.version(),
            });
        }
    };
    Err(grpc_status::rejected(&Rejection::Trust(rejection.into())))
}

/// Whether there is a root with a cross-certificate for every authority that was not replaced.
fn has_complete_root(hosts: &Projection) -> bool {
    let root = hosts.web_root();
    root.is_some_and(|root| root.cross.len() >= hosts.open_authorities().count())
}
