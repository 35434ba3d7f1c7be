//! Installs the key with which the cluster has replaced that of a router (ADR 59).

use super::Copier;
use super::reply::End;
use super::session::{Failure, Session};
use crate::commit::commit;
use hosts::trust::{Router, RouterKeyChange, TrustCommand, node_identity};
use hosts::{Command, RequestId, Revision};
use identity::ssh::public_key_text;
use proto::cluster::router_copy::Fault;

impl Copier {
    /// Has `router` accept only its newest key, and tells the cluster. Returns the fault if the router keeps a former one.
    ///
    /// Both steps can be repeated. The commit changes the row, and so ends this session.
    pub(super) async fn install_key(
        &self,
        router: &Router,
        session: &mut Session,
    ) -> Result<Option<Failure>, Failure> {
        let Some(login) = &router.login else {
            return Ok(None);
        };
        let request = format!("key {}\n", public_key_text(login.key.public()));
        let cause = match session.ask(request.as_bytes()).await?.end {
            End::Ok => None,
            End::Failed(why) if why == "request" => Some("its receiver is too old"),
            End::Failed(_) => Some("it cannot write its authorized_keys"),
            other => return Err(Failure::unexpected(&other)),
        };
        if let Some(cause) = cause {
            let detail =
                format!("still accepts the SSH key that the cluster has replaced, because {cause}");
            return Ok(Some(Failure::new(Fault::Receiver, detail)));
        }

        let installed = Command::Trust(TrustCommand::ChangeRouterKey(Box::new(RouterKeyChange {
            router: router.name.clone(),
            key: login.key.clone(),
            is_installed: true,
        })));
        let request = RequestId::parse(&format!("router-key-{:032x}", self.handles.clock.seed()));
        let request = request.expect("letters and digits, fewer than 128");
        let applied = Revision::new(self.handles.applied.borrow().index().unwrap_or(0));
        let author = node_identity(self.handles.id);
        let forwarder = &self.followers.forwarder;
        if let Err(cause) = commit(forwarder, author, request, installed, applied).await {
            tracing::debug!(router = router.name, %cause, "the new key of a router is not noted yet");
        }
        Ok(None)
    }
}
