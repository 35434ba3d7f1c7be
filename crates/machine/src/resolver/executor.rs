//! Brings the machine from one set of additions to another: writes, validates, restarts, and asks the resolver.
//!
//! After a failure of any of these, the files and the lines of the resolver are as the executor found them, and the
//! services that were restarted are restarted once more. Ctrl-C waits for the end.

use super::additions::{Additions, Changed, HOSTS_FILE};
use super::answers::{Answers, Loss};
use super::container::{RESTART_CONTAINER, lines::of_pihole, lines::restarts_itself};
use super::control::Control;
use super::editors::unbound;
use super::find::Resolver;
use super::line_store::{LineEdit, LineStore, SharedStore, restart_by_comment};
use super::plan::Plan;
use super::{Kind, verify};
use crate::system::files::{published, write};
use crate::system::hand_over::HandOver;
use crate::system::node_change::CLOSE_TIME;
use crate::system::own_node::{OwnNode, load};
use crate::system::ports;
use crate::system::{Service, service::NODE};
use client::signals::Interrupt;
use publish::RealFiles;
use reports::failure::{Failure, reasons};
use std::os::unix::fs::MetadataExt as _;
use tokio::time::sleep;

/// A change of the additions.
pub(super) struct Executor<'a> {
    node: &'a OwnNode,
    from: &'a Additions,
    to: &'a Additions,
    /// The lines that really change among the settings of a resolver.
    edits: Vec<(SharedStore, LineEdit)>,
    /// The services whose restart was attempted, in that order.
    restarted: Vec<Unit>,
    /// The resolver in the connected container. It is found first, because a failed start leaves no process.
    contained: Option<Control>,
    /// What the user must do, because this command cannot.
    left_to_user: Option<String>,
    _interrupt: Interrupt,
}

/// What is restarted.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Unit {
    Node,
    Resolver(Kind),
    /// The container of a dnsmasq or Unbound, which reads its settings only at its start.
    Container,
    /// The resolver within a container that must keep running. SIGHUP makes Unbound read all its settings.
    Process,
    /// A Pi-hole of which only our file has changed. It does not restart itself for that.
    PiHole,
}

/// The result of a change that stays.
pub(super) struct Executed {
    pub(super) restarted: Vec<String>,
    /// The answers of the resolver, as sentences.
    pub(super) answer: String,
    /// Whether the resolver was asked, and all its answers were right.
    pub(super) is_confirmed: bool,
}

/// Why a resolver is not connected.
pub(super) struct Failed {
    pub(super) failure: Failure,
    /// The answer that the steps have broken, if that is the reason.
    pub(super) loss: Option<Loss>,
}

impl From<Failure> for Box<Failed> {
    fn from(failure: Failure) -> Self {
        Self::new(Failed {
            failure,
            loss: None,
        })
    }
}

impl<'a> Executor<'a> {
    pub(super) fn new(node: &'a OwnNode, from: &'a Additions, to: &'a Additions) -> Self {
        let container = to
            .connected_container()
            .or_else(|| from.connected_container());
        let contained = container.as_ref().and_then(Resolver::with_table);
        Self {
            node,
            from,
            to,
            edits: Vec::new(),
            restarted: Vec::new(),
            contained: contained.map(|resolver| Control::new(node, resolver)),
            left_to_user: to.left_in_container(from),
            _interrupt: Interrupt::watch(),
        }
    }

    /// Performs the plan. The resolver gets only the lines of its steps, and must keep its `earlier` answers.
    pub(super) async fn connect(
        mut self,
        plan: &Plan,
        earlier: Answers,
    ) -> Result<Executed, Box<Failed>> {
        let mut edit = LineEdit::of(&plan.steps);
        if matches!(plan.store, LineStore::Uci | LineStore::PiHoleFile) {
            edit.removed = LineEdit::of_setting(&plan.steps, plan.store).removed;
        }
        self.prepare(plan.store, edit)?;
        for store in [LineStore::PiHole, LineStore::Container] {
            self.prepare(store, LineEdit::of_setting(&plan.steps, store))?;
        }
        self.start_connected(plan)
            .await
            .map_err(|failure| self.restore(failure))?;
        let mut left_to_user = plan.left_to_user.clone();
        if left_to_user.is_none() && self.to.mounted_unbound().is_some() {
            // The plan counts on a reload, which needs a checker in the container.
            left_to_user = self.left_to_user.take();
        }
        if let Some(step) = left_to_user {
            let state = match self.from.container() {
                Some(_) => "lacks its new settings",
                None => "has no names yet",
            };
            let message = format!(
                "the node is ready, but {} {state}. {step}",
                plan.resolver.kind
            );
            let hint = "after that step, `router-hosts dns connect --apply` checks the answers";
            return Err(Box::new(Failed {
                failure: Failure::of(reasons::RESOLVER_MANUAL, message).hint(hint),
                loss: None,
            }));
        }

        let answered = verify::until_answered(&self.node.path, plan).await;
        let answer =
            answered.map_err(|failure| self.with_mode_hint(self.restore(failure), plan))?;
        if let Some(loss) = verify::lasting_loss(earlier, plan.address).await {
            let message = format!("after the change, the resolver at {} {loss}", plan.address);
            let failure = self.restore(Failure::of(reasons::RESOLVER_SETUP, message));
            return Err(Box::new(Failed {
                failure,
                loss: Some(loss),
            }));
        }

        // From here on, the change stays.
        self.to.remove_directories(self.from)?;
        let has_rewrites = self.node.config.resolver_rewrites().is_some();
        let mut missing = None;
        if self.restarted.contains(&Unit::Node) {
            missing = verify::missing_reservations(&self.node.path).await?;
        }
        let records = verify::port_answer(plan, has_rewrites).await;
        let was_asked = !plan.resolver.settings.is_only_for_dhcp() && !plan.is_unreachable;
        Ok(Executed {
            restarted: self.restarted_names(),
            is_confirmed: was_asked && records.is_ok() && missing.is_none(),
            answer: answer
                + &records.unwrap_or_else(|sentence| sentence)
                + missing.unwrap_or_default(),
        })
    }

    /// Performs a change without a plan, as `--undo` is. Returns the restarted services, and what is left to the user.
    pub(super) async fn follow_records(mut self) -> Result<(Vec<String>, Option<String>), Failure> {
        for (store, edit) in self.to.line_edits(self.from) {
            self.prepare(store, edit)?;
        }
        self.restart_running()
            .await
            .map_err(|failure| self.restore(failure))?;

        self.withdraw_earlier_file()?;
        self.to.remove_directories(self.from)?;
        unbound::conf::remove_copies()?;
        Ok((self.restarted_names(), self.left_to_user))
    }

    /// Looks at the present lines of the resolver, and keeps the part of `edit` that changes them.
    fn prepare(&mut self, store: LineStore, edit: LineEdit) -> Result<(), Failure> {
        if !edit.is_empty()
            && let Some(store) = self.to.shared_store(store, self.from)?
        {
            let edit = store.effective(edit)?;
            if !edit.is_empty() {
                self.edits.push((store, edit));
            }
        }
        Ok(())
    }

    /// Writes the settings, and has the node and the resolver run with them.
    async fn start_connected(&mut self, plan: &Plan) -> Result<(), Failure> {
        let _hand_over = self.hand_over();
        let changed = self.to.replace(self.from, &self.edits)?;
        self.restart(changed).await?;
        ports::until_dns_port_is_open(&self.node.path).await?;

        let container = plan.resolver.container.as_ref();
        let has_engine = container.is_some_and(|container| container.engine.is_some());
        let has_new_own_line = self.to.own_address() != self.from.own_address();
        if (self.withdraw_earlier_file()? || has_new_own_line) && has_engine {
            // The container has a copy of the earlier /etc/hosts.
            Control::new(self.node, plan.resolver.clone()).reload()?;
            self.restarted.retain(|unit| *unit != Unit::Container);
            self.restarted.push(Unit::Container);
        }
        Ok(())
    }

    /// Writes the settings. Services that do not run stay stopped.
    async fn restart_running(&mut self) -> Result<(), Failure> {
        let _hand_over = self.hand_over();
        let mut changed = self.to.replace(self.from, &self.edits)?;
        changed.resolvers.retain(|kind| kind.runs());
        changed.node &= ports::is_open(&self.node.config.listen).await;
        self.restart(changed).await
    }

    /// Keeps devices away from this machine until both the resolver and the node have their new settings.
    fn hand_over(&self) -> Option<HandOver> {
        let has_changes = self.from != self.to || !self.edits.is_empty();
        has_changes.then(HandOver::begin)
    }

    /// Takes the names out of a hosts file that the node no longer writes. Returns whether the file had any.
    fn withdraw_earlier_file(&self) -> Result<bool, Failure> {
        let file = &self.node.config.hosts_path;
        if load(&self.node.path)?.hosts_path == *file {
            return Ok(false);
        }
        let had_names = !published(file)?.is_empty();
        super::prepare::forget_last_hosts(file)?;
        publish::withdraw(&RealFiles::new(), file)
            .map_err(|error| Failure::of(reasons::RESOLVER_SETUP, error))?;
        if file.as_os_str() == HOSTS_FILE {
            write(file, None)?;
        }
        Ok(had_names)
    }

    /// Restarts the resolver first: the node runs its new hook at its start.
    async fn restart(&mut self, changed: Changed) -> Result<(), Failure> {
        let config = load(&self.node.path)?;
        for kind in &changed.resolvers {
            kind.adapter().check_settings()?;
        }
        if changed.container
            && let Some(control) = &self.contained
        {
            control.check_settings()?;
        }
        let Some(service) = self.node.service else {
            return Ok(());
        };
        // The restart blocks this thread, and a node that stops waits 5 s for open connections. So the connections
        // of this command must close first.
        sleep(CLOSE_TIME).await;

        let mut units = Vec::new();
        if changed.container {
            units.extend(self.container_unit());
        }
        units.extend(changed.resolvers.into_iter().map(Unit::Resolver));
        if changed.pihole_file {
            units.retain(|unit| *unit != Unit::Resolver(Kind::PiHole));
            units.extend(self.pihole_unit());
        }
        units.extend(changed.node.then_some(Unit::Node));
        for unit in units {
            self.restarted.push(unit);
            self.restart_unit(service, unit)?;
        }
        if changed.node {
            ports::until_started(&config.listen).await?;
        }
        Ok(())
    }

    /// What restarts after the lines of the container have changed; `None` if it is stopped, or left to the user.
    fn container_unit(&mut self) -> Option<Unit> {
        let control = self.contained.as_ref()?;
        let container = control.resolver.container_table()?;
        if restarts_itself(container) {
            return Kind::all()
                .find(|kind| kind.profile().restarts_itself)
                .map(Unit::Resolver);
        }
        if control.lacks_engine()
            && self.from.mounted_unbound().is_some()
            && !self.from.unbound_text().is_empty()
            && !unbound::checker::is_missing(container)
        {
            return Some(Unit::Process);
        }
        if control.lacks_engine() {
            self.left_to_user = Some(RESTART_CONTAINER.to_owned());
            return None;
        }
        Some(Unit::Container)
    }

    /// The same after a change of Pi-hole's file.
    fn pihole_unit(&mut self) -> Option<Unit> {
        let Some(control) = self.contained_pihole() else {
            return Kind::PiHole.runs().then_some(Unit::PiHole);
        };
        if !control.lacks_engine() {
            return Some(Unit::Container);
        }
        if of_pihole(control.resolver.container_table()?)?.is_locked() {
            self.left_to_user = Some(RESTART_CONTAINER.to_owned());
            return None;
        }
        Some(Unit::PiHole)
    }

    fn contained_pihole(&self) -> Option<&Control> {
        self.contained
            .as_ref()
            .filter(|control| control.resolver.kind == Kind::PiHole)
    }

    fn restart_unit(&self, service: Service, unit: Unit) -> Result<(), Failure> {
        match unit {
            Unit::Node => service.tell("restart", NODE),
            Unit::Container | Unit::Process => {
                self.contained.as_ref().map_or(Ok(()), Control::reload)
            }
            Unit::Resolver(kind) if kind.profile().restarts_itself => Ok(()),
            Unit::Resolver(kind) => self.restart_native(kind),
            Unit::PiHole => match self
                .contained_pihole()
                .and_then(|control| control.resolver.container_table())
            {
                Some(container) => restart_by_comment(container),
                None => self.restart_native(Kind::PiHole),
            },
        }
    }

    fn restart_native(&self, kind: Kind) -> Result<(), Failure> {
        let resolver = Resolver::native(kind).unwrap_or_else(|| Resolver::stopped(kind));
        Control::new(self.node, resolver).reload()
    }

    /// Returns to the settings that were found, and adds the result to the message of the failure.
    fn restore(&self, Failure { message, .. }: Failure) -> Failure {
        let reversed = Vec::from_iter(
            self.edits
                .iter()
                .map(|(store, edit)| (store.clone(), edit.reversed())),
        );
        let mut failures = Vec::from_iter(self.from.replace(self.to, &reversed).err());
        if let Some(service) = self.node.service {
            for unit in &self.restarted {
                failures.extend(self.restart_unit(service, *unit).err());
            }
        }
        failures.extend(self.from.remove_directories(self.to).err());

        let result = if !failures.is_empty() {
            let messages = Vec::from_iter(failures.into_iter().map(|failure| failure.message));
            format!(
                "the return to the earlier settings failed, too: {}",
                messages.join("; ")
            )
        } else if self.from == self.to && self.edits.is_empty() {
            "no setting was changed".to_owned()
        } else {
            "the earlier settings are restored".to_owned()
        };
        Failure::of(reasons::RESOLVER_SETUP, format!("{message}; {result}"))
    }

    /// Names the mode of the hosts file as a cause of a missing answer. A container reads a copy with its own mode.
    fn with_mode_hint(&self, failure: Failure, plan: &Plan) -> Failure {
        let file = &self.node.config.hosts_path;
        let is_closed = file.metadata().is_ok_and(|found| found.mode() & 0o004 == 0);
        if !is_closed || plan.resolver.container.is_some() {
            return failure;
        }
        failure.hint(format!(
            "the resolver may be unable to read the hosts file: run `chmod a+r {}` as root, then the command again",
            hosts::shell::word(&file.to_string_lossy())
        ))
    }

    fn restarted_names(&self) -> Vec<String> {
        let name = |unit: &Unit| match unit {
            Unit::Node => NODE.to_owned(),
            Unit::Resolver(kind) => kind.to_string(),
            Unit::PiHole => Kind::PiHole.to_string(),
            Unit::Process => "the resolver in its container".to_owned(),
            Unit::Container => "the container".to_owned(),
        };
        self.restarted.iter().map(name).collect()
    }
}
