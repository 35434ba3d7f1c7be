//! The part of `router add` that logs in to a router, and installs its receiver.

use super::{had_copy, interrupted};
use crate::commands::new_request;
#[cfg(feature = "node")]
use crate::commands::own_node::terminal::Terminal;
use crate::commands::prompt::{self, Confirmation};
use client::output::Output;
use client::router::destination;
use client::signals::Interrupt;
use client::{Client, StoredRouter};
use hosts::trust::RouterKind;
#[cfg(feature = "node")]
use machine::{following, following::Unconnected};
use proto::cluster::{self as pb, AddRouterRequest};
use reports::failure::{Failure, reasons};
use resolver_control::ssh::receiver::{self, InstallError, Installed};
use resolver_control::ssh::{Destination, IN_OTHER_FILE};
use std::time::Duration;
use tokio::process::Child;
use tokio::time::timeout;

/// What the options say about the router.
#[derive(Copy, Clone)]
pub(super) struct Wanted {
    pub(super) kind: RouterKind,
    /// Whether an access point would be a failure.
    pub(super) needs_copy: bool,
    #[cfg_attr(
        not(feature = "node"),
        expect(dead_code, reason = "only a node follows a router")
    )]
    pub(super) may_follow: bool,
}

/// What an installation leaves for following.
pub(super) struct Login {
    /// The SSH client, which is still logged in.
    #[cfg_attr(
        not(feature = "node"),
        expect(dead_code, reason = "only following needs the login")
    )]
    pub(super) client: Child,
    /// The router as the cluster had it before; `None` if it is new.
    pub(super) earlier: Option<pb::Router>,
    /// Whether the router still lets the cluster disable its entries.
    pub(super) allows_edits: bool,
    #[cfg(feature = "node")]
    pub(super) unconnected: Option<Unconnected>,
}

/// Stores the row first, so that the cluster refuses before the router is touched, and the host key last. After a
/// failure, both are as they were.
pub(super) async fn install(
    request: AddRouterRequest,
    wanted: Wanted,
    client: &mut Client,
    output: &Output,
    interrupt: &mut Interrupt,
) -> Result<(StoredRouter, Login), Failure> {
    // A working row keeps its port until the new one has worked.
    let first = AddRouterRequest {
        ssh_port: 0,
        user: String::new(),
        ..request.clone()
    };
    let StoredRouter {
        router,
        public_keys,
        is_new,
        ..
    } = client.add_router(first, &new_request()?).await?;
    let steps = async {
        // The answer to a change has no report.
        let earlier = if is_new {
            None
        } else {
            Some(client.router(&router.name).await?)
        };
        let mut row = router.clone();
        if request.ssh_port > 0 {
            row.ssh_port = request.ssh_port;
        }
        if !request.user.is_empty() {
            row.user.clone_from(&request.user);
        }
        let destination = destination(&row)?;
        let limit = client.limit(INSTALL_TIME);
        let installed = log_in(&destination, &wanted.kinds(&router), &public_keys, limit).await?;
        let kind = if installed.facts.is_access_point {
            RouterKind::AccessPoint
        } else {
            wanted.kind
        };
        // The router gets the names of the cluster as soon as its host key is stored.
        #[cfg(feature = "node")]
        let (installed, unconnected) = if is_new
            && kind.is_copy()
            && wanted.may_follow
            && following::require_own_node().is_ok()
        {
            let mut installed = installed;
            let shell = resolver_control::ssh::RouterShell::of_login(destination, installed.client);
            let unconnected = Box::pin(Unconnected::ask_router(&shell, &Terminal(output))).await;
            installed.client = shell.into_login();
            (installed, Some(unconnected))
        } else {
            (installed, None)
        };
        let host_key = installed.host_key.clone();
        let last = AddRouterRequest {
            host_key,
            kind: kind.to_string(),
            ..request.clone()
        };
        let mut stored = client.add_router(last, &new_request()?).await?;
        stored
            .report
            .warnings
            .extend_from_slice(&installed.facts.warnings);
        let login = Login {
            allows_edits: installed.facts.allows_edits,
            client: installed.keep().await?,
            earlier,
            #[cfg(feature = "node")]
            unconnected,
        };
        Ok((stored, login))
    };
    let stored = tokio::select! {
        stored = steps => stored,
        () = interrupt.comes() => Err(interrupted("the installation has not ended")),
    };
    if stored.is_err()
        && is_new
        && let Err(failure) = client.remove_router(&router.name, &new_request()?).await
    {
        let (name, cause) = (&router.name, failure.message);
        output.warn([format!(
            "{name} is still listed, because {cause}: run `router-hosts router remove {name}`"
        )]);
    }
    stored
}

impl Wanted {
    /// The kinds that the installation may find. On a `router` that has had a copy, a disabled dnsmasq is a fault.
    fn kinds(self, router: &pb::Router) -> Vec<RouterKind> {
        if self.kind == RouterKind::OpenWrt && !self.needs_copy && !had_copy(router) {
            return vec![RouterKind::OpenWrt, RouterKind::AccessPoint];
        }
        vec![self.kind]
    }
}

/// Installs the receiver, with `limit` for each login. Only a person can accept a changed host key: the login would give the
/// password to any device that has taken the address.
async fn log_in(
    router: &Destination,
    kinds: &[RouterKind],
    public_keys: &[Vec<u8>],
    limit: Duration,
) -> Result<Installed, Failure> {
    let ip = router.address.ip();
    let attempt = || async move {
        let installing = receiver::install(router, kinds, public_keys);
        timeout(limit, installing).await.map_err(|_| {
            let why = format!("the login and installation on {ip} have not ended in {limit:?}");
            Failure::of(reasons::SSH_FAILED, why)
                .hint("wait longer with --timeout, or add --print, which needs no login")
        })
    };
    match attempt().await? {
        Ok(installed) => return Ok(installed),
        Err(InstallError::ChangedHostKey(_)) if Confirmation::given().has_terminal() => {}
        Err(InstallError::ChangedHostKey(failure) | InstallError::Other(failure)) => {
            return Err(failure);
        }
    }

    let question = format!(
        "{ip} has another SSH host key than at your last login. That is normal after a reset or a replacement; otherwise \
         another device may pose as the router.\nForget the old key?"
    );
    if !prompt::affirms(&question, &mut Interrupt::watch()).await? {
        return Err(Failure::of(reasons::DECLINED, "nothing was changed"));
    }
    router.forget_host_key().await?;
    attempt().await?.map_err(|error| match error {
        InstallError::ChangedHostKey(failure) => failure.hint(IN_OTHER_FILE),
        InstallError::Other(failure) => failure,
    })
}

/// The time for the login and the installation without `--timeout`. The user may have to look for a password.
const INSTALL_TIME: Duration = Duration::from_secs(600);
