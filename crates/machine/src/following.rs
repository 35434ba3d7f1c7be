//! Switches the copying of a resolver's own entries into the cluster on and off (ADR 86).
//!
//! The switch is the `[follow]` table of this machine's node. A key in the same table, or a file on a router, allows that outdated
//! entries are disabled. Without it, the resolver is followed read-only.

mod cnames;
mod report;
mod table;

pub use crate::resolver::unconnected::Unconnected;
pub(crate) use crate::resolver::unconnected::has_entries_here;
pub(crate) use report::FollowReport;

use crate::User;
use crate::resolver::find::Resolver;
use crate::resolver::{Kind, ONLY_ROOT};
use crate::system::node_change::{self, NodeService};
use crate::system::own_node::OwnNode;
use crate::system::{files, require_linux, require_root};
use client::router::{destination, kind_of_copy};
use client::signals::Interrupt;
use client::{Client, RequestKey, View};
use findings::faults::following::{FollowFault, FollowingFault};
use findings::{Code, Finding, Subject, SubjectKind};
use hosts::{FollowedFrom, Owner};
use node_config::owner::AsOwner;
use proto::cluster::FollowedResolver;
use proto::convert::Consistency;
use reports::failure::{Failure, reasons};
use reports::user_command;
use resolver_control::ssh::RouterShell;
use std::fmt::Display;
use std::time::Duration;
use tokio::process::Child;
use tokio::time::{Instant, sleep};

/// Fails unless this process can switch following for a router. `router add` checks that before it adds one.
pub fn require_own_node() -> Result<(), Failure> {
    find_node()?.service.map(drop).ok_or_else(no_service)
}

/// What a command does about the permission to disable a resolver's entries.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Edits {
    /// It gives that permission.
    Allow,
    /// It makes the resolver read-only.
    Forbid,
    /// It neither gives nor ends it.
    AsBefore,
}

impl Edits {
    /// Gives the permission if `is_set`.
    pub const fn of_flag(is_set: bool) -> Self {
        if is_set { Self::Allow } else { Self::AsBefore }
    }
}

/// What the user gains by following `resolver`, and what that permits to others.
pub(crate) fn consequence(resolver: impl Display, edits: Edits) -> String {
    let following = format!(
        "You can keep editing names in {resolver}: all resolvers get them, whoever has entered them."
    );
    match edits {
        Edits::Allow => format!("{following}\n{EDITS_CONSEQUENCE}"),
        Edits::Forbid | Edits::AsBefore => following,
    }
}

/// What a resolver that is not read-only permits.
pub(crate) const EDITS_CONSEQUENCE: &str =
    "If a name is edited elsewhere, its old entry is disabled, and that can restart the resolver.";

fn find_node() -> Result<OwnNode, Failure> {
    require_linux("following a resolver")?;
    require_root(ONLY_ROOT)?;
    OwnNode::find()
}

/// A resolver that the node of this machine can follow.
pub(crate) struct Source {
    node: OwnNode,
    /// The name of a router with a copy; `None` for the resolver of this machine.
    router: Option<String>,
}

impl Source {
    /// Fails unless this is root on a node.
    pub(crate) fn find(router: Option<&str>) -> Result<Self, Failure> {
        Ok(Self {
            node: find_node()?,
            router: router.map(str::to_owned),
        })
    }

    /// The name of the router, if it is one.
    pub(crate) fn router(&self) -> Option<&str> {
        self.router.as_deref()
    }

    pub(crate) fn is_followed(&self) -> bool {
        let follow = &self.node.config.follow;
        match &self.router {
            Some(name) => follow.routers.contains(name),
            None => follow.resolver,
        }
    }

    pub(crate) fn owner(&self) -> Owner {
        match &self.router {
            Some(name) => Owner::of_router(name),
            None => Owner::of_resolver(&self.node.config.name),
        }
    }

    /// The command that follows it.
    pub(crate) fn command(&self) -> String {
        let follow = user_command::spelled("router-hosts dns follow");
        match &self.router {
            Some(name) => format!("{follow} --router {}", hosts::shell::word(name)),
            None => follow,
        }
    }

    /// Fails with the reason if the node cannot follow it.
    pub(crate) async fn require_suitable(&self, client: &mut Client) -> Result<(), Failure> {
        self.obstacle(client).await?.map_or(Ok(()), Err)
    }

    /// Why the node cannot follow it. An error means that this is unknown.
    pub(crate) async fn obstacle(&self, client: &mut Client) -> Result<Option<Failure>, Failure> {
        if self.node.service.is_none() {
            return Ok(Some(no_service()));
        }
        let Some(name) = &self.router else {
            return Ok(self.obstacle_here());
        };
        if kind_of_copy(&client.router(name).await?).is_some() {
            return Ok(None);
        }
        let message =
            format!("the router {name} has no copy of the names, so no node can read its entries");
        let obstacle = Failure::of(reasons::ROUTER_UNSUITABLE, message);
        Ok(Some(obstacle.hint(
            "export its settings, and run `router-hosts import FILE`",
        )))
    }

    fn obstacle_here(&self) -> Option<Failure> {
        let (message, hint) = match Resolver::find(None).map(|resolver| resolver.kind) {
            _ if self.node.config.resolver.is_none() => (
                "this node has no connected resolver",
                "run `router-hosts dns connect --apply` first",
            ),
            Some(Kind::Dnsmasq | Kind::OpenWrt | Kind::PiHole | Kind::Unbound) => return None,
            Some(Kind::AdGuard) => (
                "AdGuard Home is not followed: it shares its DNS rewrites instead",
                "run `router-hosts dns follow`",
            ),
            Some(Kind::Other) | None => (
                "no dnsmasq, Pi-hole or Unbound runs here, and the node can read the entries of no other resolver",
                "start the resolver, or run `router-hosts import FILE`",
            ),
        };
        Some(Failure::of(reasons::NO_RESOLVER, message).hint(hint))
    }

    pub(crate) fn consequence(&self, edits: Edits) -> String {
        consequence(self.place(), edits)
    }

    /// Switches following on, or lets it begin again. Returns when the cluster has the entries.
    pub(crate) async fn start(
        &self,
        edits: Edits,
        client: &mut Client,
        user: &impl User,
    ) -> Result<FollowReport, Failure> {
        let _spinner = user.spinner("following the entries");
        let config = &self.node.config;
        AsOwner::of(&config.data_dir)
            .and_then(|_owner| resolving::following::begin_again(config, self.router.as_deref()))
            .map_err(|cause| files::unusable(&config.data_dir, cause))?;
        self.switch(Some(edits), client).await?;
        self.after_start(client).await
    }

    /// Allows or forbids edits, unless the `report` of this followed resolver shows the wanted state. Returns the
    /// new report. A router needs the user's SSH, which may have a `login` already.
    pub(crate) async fn set_edits(
        &self,
        edits: Edits,
        report: FollowReport,
        login: Option<Child>,
        client: &mut Client,
    ) -> Result<FollowReport, Failure> {
        let is_on = edits == Edits::Allow;
        if edits == Edits::AsBefore || report.allows_edits == is_on {
            return Ok(report);
        }
        match &self.router {
            Some(name) => {
                let (state, mode) = if is_on {
                    ("allows no edits yet", "follow")
                } else {
                    ("still allows edits", "read-only")
                };
                let set = set_router_edits(name, is_on, login, client).await;
                set.map_err(|failure| {
                    failure.hint(format!(
                        "the router is followed, but {state}: correct that, and run `{} --entries {mode}`",
                        self.command()
                    ))
                })?;
            }
            None => self.switch(Some(edits), client).await?,
        }
        let has_switched = |followed: &FollowedResolver| followed.allows_edits == is_on;
        Ok(FollowReport {
            changed: true,
            ..self.until(has_switched, client).await?
        })
    }

    fn edits_command(&self) -> String {
        format!("{} --entries follow", self.command())
    }

    /// The report of a command that has let following begin.
    async fn after_start(&self, client: &mut Client) -> Result<FollowReport, Failure> {
        let mut report = self.until_current(client).await?;
        report.changed = true;
        let local = View {
            consistency: Consistency::Local,
            at: None,
        };
        let owner = self.owner();
        let (mut rows, _) = client.all_rows(local).await?;
        rows.retain(|row| row.is_owned_by(&owner));
        // A node gives each host a route, unless an `address=` line has it, which is also a wildcard.
        if self.router.is_none() {
            let wildcards = rows.iter().filter(|row| row.data.is_wildcard());
            let domains = hosts::sort::set(wildcards.map(|row| row.hostname.clone()));
            rows.retain(|row| domains.contains(&row.hostname));
        }
        let is_unbound = self.router.is_none()
            && Resolver::find(None).is_some_and(|resolver| resolver.kind == Kind::Unbound);
        if !is_unbound {
            let note = dns::compare::followed::forwarding_note(rows.iter().map(|row| &**row));
            report.warnings.extend(note);
        }
        Ok(report)
    }

    /// Ends following, and forbids edits. The rows stay, as ordinary ones.
    pub(crate) async fn stop(&self, client: &mut Client) -> Result<FollowReport, Failure> {
        let mut warnings = Vec::new();
        let mut changed = self.is_followed();
        // Only the report of a followed router tells whether it allows edits.
        if let Err(Failure { message, .. }) = self.forbid_edits_on_router(client).await {
            warnings.push(format!(
                "the router may still allow edits, because {message}: if it has {}, delete that file",
 RouterShell::ALLOW_EDITS_FILE
            ));
        }
        if changed || table::is_in(&self.config_text()?) {
            self.switch(None, client).await?;
        }
        let released = client.release(&self.owner(), &RequestKey::random()?).await;
        let released = released.map_err(|failure| {
            failure.hint("this node follows it no longer, but its names cannot be edited yet: run the command again")
        })?;
        changed |= !released.value.is_empty();

        if self.router.is_some() {
            let status = client.status_without_hashes().await?;
            let routers = status.answer.routers.iter();
            let is_listed_elsewhere = routers
                .filter(|router| Some(&router.name) == self.router.as_ref())
                .any(|router| {
                    router.report.as_ref().and_then(|report| report.follows) == Some(true)
                });
            if is_listed_elsewhere {
                warnings.push(
                    "another node follows that router, too: run the command there".to_owned(),
                );
            }
        }
        Ok(FollowReport {
            resolver: self.place().to_string(),
            is_followed: false,
            allows_edits: false,
            edits_command: None,
            rows: 0,
            is_only_list: false,
            shared_lists: Vec::new(),
            changed,
            warnings,
        })
    }

    async fn forbid_edits_on_router(&self, client: &mut Client) -> Result<(), Failure> {
        let Some(name) = &self.router else {
            return Ok(());
        };
        match self.reported(client).await? {
            Some(followed) if followed.allows_edits => {
                set_router_edits(name, false, None, client).await
            }
            Some(followed) if followed.revision > 0 => Ok(()),
            _ if !self.is_followed() => Ok(()),
            _ => Err(Failure::of(
                reasons::ROUTER_UNCHECKED,
                "no node has read it",
            )),
        }
    }

    /// Writes the table, and restarts the node. `None` ends following.
    async fn switch(&self, edits: Option<Edits>, client: &mut Client) -> Result<(), Failure> {
        let is_on = edits.is_some();
        let mut follow = self.node.config.follow.clone();
        match &self.router {
            Some(name) => {
                follow.routers.retain(|other| other != name);
                follow.routers.extend(is_on.then(|| name.clone()));
            }
            None => {
                follow.resolver = is_on;
                follow.allow_edits = match edits {
                    Some(Edits::Allow) => true,
                    Some(Edits::AsBefore) => follow.allow_edits,
                    Some(Edits::Forbid) | None => false,
                };
            }
        }
        let path = &self.node.path;
        let text = table::with(&self.config_text()?, &follow).ok_or_else(|| {
            files::unusable(
                path,
                "its `follow` keys are not below a plain `[follow]` line",
            )
            .hint("write them so, then run the command again")
        })?;

        let node = NodeService {
            config: path.clone(),
            service: Some(self.node.service.ok_or_else(no_service)?),
        };
        // A node that restarts would wait for this client.
        client.disconnect();
        node_change::apply(&node, &[(path, Some(&text))]).await
    }

    fn config_text(&self) -> Result<String, Failure> {
        Ok(files::read(&self.node.path)?.unwrap_or_default())
    }

    /// Waits until a node has committed all that it can take of the entries.
    pub(crate) async fn until_current(&self, client: &mut Client) -> Result<FollowReport, Failure> {
        self.until(|_| true, client).await
    }

    /// The same, for a report that `is_awaited`.
    async fn until(
        &self,
        is_awaited: impl Fn(&FollowedResolver) -> bool,
        client: &mut Client,
    ) -> Result<FollowReport, Failure> {
        let mut interrupt = Interrupt::watch();
        let deadline = Instant::now() + CURRENT_TIME;
        loop {
            let found = self.reported(client).await;
            if let Ok(Some(followed)) = &found
                && followed.is_current
                && is_awaited(followed)
            {
                return Ok(FollowReport {
                    resolver: self.place().to_string(),
                    is_followed: true,
                    allows_edits: followed.allows_edits,
                    edits_command: (!followed.allows_edits).then(|| self.edits_command()),
                    rows: followed.rows,
                    is_only_list: false,
                    shared_lists: Vec::new(),
                    changed: false,
                    warnings: self.faults(followed),
                });
            }
            // A node that is starting may fail to answer.
            if Instant::now() >= deadline {
                return Err(self.not_current(found?.as_ref()));
            }
            tokio::select! {
                () = sleep(PAUSE) => {}
                () = interrupt.comes() => {
                    let message = "interrupted; following is switched on";
                    return Err(Failure::of(reasons::INTERRUPTED, message).hint(self.goes_on()));
                }
            }
        }
    }

    async fn reported(&self, client: &mut Client) -> Result<Option<FollowedResolver>, Failure> {
        let status = client.status_without_hashes().await?;
        let nodes = status.answer.nodes.into_iter();
        let nodes = nodes.filter(|node| self.router.is_some() || node.id == self.node.config.id);
        Ok(nodes
            .flat_map(|node| node.following)
            .find(|followed| router_of(followed) == self.router.as_deref()))
    }

    fn not_current(&self, followed: Option<&FollowedResolver>) -> Failure {
        let faults = followed.map(|followed| self.faults(followed));
        let cause = match faults.unwrap_or_default().into_iter().next() {
            Some(fault) => fault,
            None => format!("no node has read {} within {CURRENT_TIME:?}", self.place()),
        };
        let message = format!("following is switched on, but waits: {cause}");
        Failure::of(reasons::RESOLVER_SETUP, message).hint(self.goes_on())
    }

    fn goes_on(&self) -> String {
        format!(
            "the node goes on by itself, as `router-hosts status` shows; to end that, run `{} --off`",
            self.command()
        )
    }

    fn faults(&self, followed: &FollowedResolver) -> Vec<String> {
        let describe = |fault| sentence(&self.node.config.name, followed, fault);
        known_faults(followed).map(describe).collect()
    }

    fn place(&self) -> FollowedFrom<'_> {
        match &self.router {
            Some(name) => FollowedFrom::Router(name),
            None => FollowedFrom::Node(&self.node.config.name),
        }
    }
}

async fn set_router_edits(
    name: &str,
    is_on: bool,
    login: Option<Child>,
    client: &mut Client,
) -> Result<(), Failure> {
    let router = client.router(name).await?;
    let shell = RouterShell::open(destination(&router)?, login).await?;
    shell.set_edits(is_on).await
}

/// The router of a report; `None` for the resolver beside its node.
fn router_of(followed: &FollowedResolver) -> Option<&str> {
    Some(followed.router.as_str()).filter(|name| !name.is_empty())
}

/// The faults in a report, without those of later versions.
fn known_faults(followed: &FollowedResolver) -> impl Iterator<Item = FollowFault> {
    let faults = followed.faults.iter();
    faults.filter_map(|fault| FollowFault::from_values(Code::parse(&fault.code)?, &fault.values))
}

/// The sentence of the status for a `fault` in the report `followed` of `node`.
fn sentence(node: &str, followed: &FollowedResolver, fault: FollowFault) -> String {
    let router = router_of(followed);
    let subject = match router {
        Some(name) => SubjectKind::Router.named(name),
        None => Subject::node(node),
    };
    let fault = FollowingFault {
        fault,
        is_router: router.is_some(),
        machine: findings::Machine {
            name: node.to_owned(),
            ..findings::Machine::default()
        },
        awaited: None,
    };
    let finding = Finding {
        subject,
        fault: fault.into(),
    };
    finding.describe().sentence()
}

fn no_service() -> Failure {
    let message = "cannot switch following, because no service manager runs the node";
    Failure::of(reasons::RESOLVER_MANUAL, message).hint(
        "edit the [follow] table in its node.toml (docs/reference/configuration.md), and restart the node",
    )
}

const CURRENT_TIME: Duration = Duration::from_secs(30);
const PAUSE: Duration = Duration::from_millis(100);
