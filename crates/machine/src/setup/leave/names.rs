//! Decides whether the resolver and the routers of a leaving node keep the names, and hands them over in time.

use crate::User;
use crate::resolver::keep::{Keeper, SavedNames};
use crate::system::node_client::client_of_node;
use client::client_files::ClientFiles;
use client::signals::Interrupt;
use node_config::image::system_directory;
use reports::failure::{Failure, reasons};

/// Who could keep the names.
#[derive(Default)]
pub(super) struct Candidates {
    pub(super) resolver: Option<Keeper>,
    /// The routers with a copy that leave together with the node.
    pub(super) routers: Vec<String>,
}

impl Candidates {
    /// Fails if `--keep-names` could have no effect.
    pub(super) fn require_any(&self) -> Result<(), Failure> {
        if self.resolver.is_some() || !self.routers.is_empty() {
            return Ok(());
        }
        let message = "cannot keep the names, because this node has no running dnsmasq, Pi-hole 6 or Unbound, and its resolver has no current DNS rewrites";
        Err(Failure::of(reasons::NO_RESOLVER, message)
            .hint("nothing was deleted: start the resolver, or for AdGuard Home run `router-hosts migrate` first; or save the names with `router-hosts export`, and omit --keep-names"))
    }

    /// Asks whether they keep the names; no without any.
    pub(super) async fn offer(&self, user: &impl User) -> Result<bool, Failure> {
        let resolver = self.resolver.iter().map(|keeper| keeper.kind().to_string());
        let routers = self.routers.iter().map(|name| format!("the router {name}"));
        let all: Vec<_> = resolver.chain(routers).collect();
        if all.is_empty() {
            return Ok(false);
        }
        user.agrees(&format!(
            "Keep the current names in the settings of {}?",
            all.join(" and ")
        ))
        .await
    }

    /// Saves the names for the resolver, if there is one.
    pub(super) async fn save(
        &mut self,
        is_member: bool,
        user: &impl User,
    ) -> Result<Option<SavedNames>, Failure> {
        let Some(keeper) = self.resolver.take() else {
            return Ok(None);
        };
        if !is_member {
            return SavedNames::of_earlier_run().map(Some);
        }
        let client = client_of_node(&ClientFiles::new(system_directory()), None).await?;
        keeper.save(client, user).await.map(Some)
    }
}

/// Gives the resolver the names before the `removal`, which stops the node at once.
///
/// If the node stays, the resolver must lose them again: they would hide later changes.
pub(super) async fn hand_over_before(
    removal: impl AsyncFnOnce() -> Result<(), Failure>,
    names: &SavedNames,
    user: &impl User,
) -> Result<(), Failure> {
    let interrupt = Interrupt::watch();
    let handover = names.hand_over().await?;
    let removed = if interrupt.has_come() {
        Err(Failure::of(reasons::INTERRUPTED, "interrupted"))
    } else {
        removal().await
    };
    if removed.is_err() {
        handover.take_back(user).await;
    }
    removed
}
