//! Makes one change of the job, or leaves the resolver with its earlier files.
//!
//! Each file is replaced in one step, and a resolver starts with any subset of its entries. So a kill leaves files that
//! work, and [`finish`] has the resolver load them.

use super::journal::{Attempt, Journal};
use super::pacing::{self, Cost};
use crate::User;
use crate::resolver::control::Control;
use crate::resolver::local::LocalResolver;
use crate::resolver::renewal::{Renewal, Reversal};
use crate::system::node_change::CLOSE_TIME;
use crate::system::own_node::OwnNode;
use crate::system::{ports, service::NODE};
use entries::{
    self, DisabledGroup, Disabling, Syntax, UCI_FILE, Unreadable, disabled_again, restored,
};
use findings::faults::delay::Delay;
use publish::unbound::{EditedNames, Places};
use reports::failure::{Failure, reasons};
use resolver_control::{Edit, Target, Transaction};
use std::cell::Cell;
use std::collections::BTreeMap;
use std::path::Path;
use std::thread;
use std::time::{Duration, Instant};

/// The entries to disable and the lines to renew, in one restart.
pub(super) struct Change {
    pub(super) entries: Disabling,
    pub(super) lines: Option<Renewal>,
    /// The hash of the user's entries and settings.
    pub(super) statements: u64,
    /// Whether the node has written the rows that replace the entries.
    pub(super) is_published: bool,
    /// A file of the user with changes that a restart would put into force.
    pub(super) draft: Option<String>,
}

impl Change {
    pub(super) fn cost(&self, place: &LocalResolver) -> Cost {
        let edits = &self.entries.edits;
        let is_reread = |edit: &entries::Edit| {
            matches!(
                edit.syntax,
                Syntax::Hosts | Syntax::DhcpHosts | Syntax::Ethers
            )
        };
        match &self.lines {
            None if place.unbound_places().is_some() => Cost::Reload,
            None if edits.iter().all(is_reread) && place.control.rereads_hosts() => Cost::Reload,
            Some(lines) if edits.is_empty() && lines.is_urgent => Cost::RestartForLines,
            Some(_) if edits.is_empty() => Cost::OptionalRestart,
            _ => Cost::Restart,
        }
    }

    pub(super) fn restarts(&self, place: &LocalResolver) -> bool {
        self.cost(place) != Cost::Reload
    }

    /// Why it must wait for the user.
    pub(super) fn delay(&self, place: &LocalResolver) -> Result<Option<Delay>, Failure> {
        let edits_uci = self.entries.edits.iter().any(|edit| edit.path == UCI_FILE)
            || self.lines.as_ref().is_some_and(Renewal::follows_entries);
        if edits_uci && let Some(delay) = Control::pending_uci_edits()? {
            return Ok(Some(delay));
        }
        if !self.restarts(place) {
            let is_silent = |places: &Places| !EditedNames::can_reach(places);
            let is_silent = place.unbound_places().is_some_and(is_silent);
            return Ok(is_silent.then_some(Delay::Silent));
        }
        if let Err(failure) = place.control.check_present_files() {
            return Ok(Some(Delay::InvalidSettings(failure.message)));
        }
        Ok(self.draft.clone().map(|path| Delay::Unloaded(Some(path))))
    }

    /// Whether the files still have the texts that it was planned for.
    pub(super) fn is_current(&self, place: &LocalResolver) -> Result<bool, Failure> {
        for edit in &self.entries.edits {
            if place.control.read_file(edit.path.as_ref())?.as_ref() != Some(&edit.before) {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// A change that fails is taken back, and noted in the `journal`.
    ///
    /// # Errors
    /// The journal cannot be written.
    pub(super) async fn make(
        &self,
        place: &LocalResolver,
        journal: &mut Journal,
        user: &impl User,
    ) -> Result<(), Failure> {
        let cost = self.cost(place);
        let reversal = self.lines.as_ref().map(|lines| &lines.reversal);
        let target = Supervised {
            loading: match place.unbound_places() {
                _ if cost != Cost::Reload => Loading::Restart,
                Some(places) => Loading::through_socket(places, &self.entries.groups),
                None => Loading::Signal,
            },
            late_lines: Cell::new(self.lines.as_ref().filter(|lines| lines.follows_entries())),
            ..Supervised::new(&place.control, place.control.answers(), reversal)
        };
        journal.pacing.count(cost, &self.entries, pacing::now());
        journal.begun = Some(Attempt {
            groups: self.entries.groups.clone(),
            lines: self.lines.as_ref().map(|lines| lines.summary.clone()),
            reversal: reversal.cloned(),
            must_answer: target.must_answer,
            statements: self.statements,
        });
        journal.save()?;

        let mut result = self.apply(&target).await;
        result = target.without_lines_after(result);
        if let Err(failure) = &mut result
            && target.lacks_restart.get()
            && let Err(further) = target.restart_checked().await
        {
            failure.message += &format!("; without the new lines: {}", further.message);
        }
        if cost != Cost::Reload {
            journal.pacing.note_restart(pacing::now());
        }
        conclude(result, &target, journal, user)
    }

    async fn apply(&self, target: &Supervised<'_>) -> Result<(), Failure> {
        // Pi-hole restarts when pihole.toml is written, and must then have the lines.
        if let Some(lines) = &self.lines
            && !lines.follows_entries()
        {
            lines.write()?;
        }
        let edits = self.entries.edits.iter().map(|edit| Edit {
            path: edit.path.clone().into(),
            before: Some(edit.before.clone()),
            after: Some(edit.after.clone()),
        });
        Transaction::new(edits).apply(target).await
    }
}

/// Ends a change that was interrupted. If it has edited a file, it edits the others, too, because a group moves whole.
/// The resolver may be stopped, or have loaded other texts. So it restarts, unless a command to Unbound is enough.
pub(super) async fn finish(
    place: &LocalResolver,
    journal: &mut Journal,
    user: &impl User,
) -> Result<(), Failure> {
    let Some(begun) = &mut journal.begun else {
        return Ok(());
    };
    let reversal = begun.reversal.clone();
    let mut target = Supervised::new(&place.control, begun.must_answer, reversal.as_ref());
    if let Some(places) = place.unbound_places()
        && reversal.is_none()
        && EditedNames::can_reach(places)
    {
        target.loading = Loading::through_socket(places, &begun.groups);
    }
    let rest = rewritten(&begun.groups, target.control, disabled_again)?;
    if rest.iter().all(|edit| edit.before != edit.after) {
        // The next round decides anew.
        begun.groups.clear();
    }
    let rest = rewritten(&begun.groups, target.control, disabled_again)?;
    let rest = Transaction::new(rest);
    target.refuse_pending_edits(&rest.paths()).await?;

    // No later round would notice a zone that only the node has.
    if let Some(zones) = reversal.as_ref().filter(|lines| lines.restarts_node) {
        zones.perform()?;
        begun.lines = None;
    }

    let mut result = target.without_lines_after(rest.apply(&target).await);
    if let Err(failure) = &mut result
        && let Err(further) = enable(&begun.groups, &target).await
    {
        failure.message += &format!("; with the entries: {}", further.message);
    }
    journal.pacing.note_restart(pacing::now());
    conclude(result, &target, journal, user)
}

/// The entries stay enabled even if the resolver does not start with them.
async fn enable(groups: &[DisabledGroup], target: &Supervised<'_>) -> Result<(), Failure> {
    let with_entries = |edit: &entries::Edit, text: &str| restored(edit.syntax, edit, text);
    for edit in rewritten(groups, target.control, with_entries)? {
        if edit.before != edit.after {
            target.write(&edit.path, edit.after.as_deref()).await?;
        }
    }
    target.restart_checked().await
}

/// One edit for each existing file of `groups`, from its present text.
fn rewritten(
    groups: &[DisabledGroup],
    control: &Control,
    rewrite: impl Fn(&entries::Edit, &str) -> Result<String, Unreadable>,
) -> Result<Vec<Edit>, Failure> {
    // pihole.toml is the last.
    let mut by_file = BTreeMap::<_, Vec<_>>::new();
    for excerpt in groups.iter().flat_map(|group| &group.excerpts) {
        let file = (excerpt.syntax == Syntax::PiHole, &excerpt.path);
        by_file.entry(file).or_default().push(excerpt);
    }

    let mut edits = Vec::new();
    for ((_, path), excerpts) in by_file {
        let Some(before) = control.read_file(path.as_ref())? else {
            continue;
        };
        let mut after = before.clone();
        for excerpt in excerpts {
            after = rewrite(excerpt, &after)
                .map_err(|cause| Failure::of(reasons::RESOLVER_SETUP, cause))?;
        }
        edits.push(Edit {
            path: path.into(),
            before: Some(before),
            after: Some(after),
        });
    }
    Ok(edits)
}

/// Logs the `result` of the change that has begun, and stores it.
fn conclude(
    result: Result<(), Failure>,
    target: &Supervised<'_>,
    journal: &mut Journal,
    user: &impl User,
) -> Result<(), Failure> {
    if let Err(failure) = result {
        user.warn(&format!(
            "a change of the resolver was taken back: {}",
            failure.message
        ));
        journal.fail(&failure, || target.has_other_fault());
        return journal.save();
    }
    if let Some(Attempt { groups, lines, .. }) = &journal.begun {
        for (path, text) in groups.iter().flat_map(|group| &group.entries) {
            user.note(&format!("disabled `{text}` in {path}"));
        }
        if let Some(lines) = lines {
            user.note(&format!("renewed the derived lines: {lines}"));
        }
    }
    journal.complete(pacing::now());
    journal.save()
}

/// The resolver, as the target of a change that no user watches.
struct Supervised<'a> {
    control: &'a Control,
    loading: Loading,
    /// Whether it has answered this machine before. An open port is then no evidence of its start.
    must_answer: bool,
    /// The lines to write between the edits and the first restart.
    late_lines: Cell<Option<&'a Renewal>>,
    /// The lines that the first failure takes back.
    reversal: Cell<Option<&'a Reversal>>,
    /// Whether they were taken back since the last restart.
    lacks_restart: Cell<bool>,
    restarts_node: bool,
}

/// How the resolver gets the edited files.
enum Loading {
    Restart,
    /// dnsmasq reads its hosts files and its static leases again.
    Signal,
    /// Unbound gets the present data of these names.
    Socket(Box<EditedNames>),
}

impl Loading {
    fn through_socket(places: &Places, groups: &[DisabledGroup]) -> Self {
        let excerpts = groups.iter().flat_map(|group| &group.excerpts);
        let lines = excerpts.map(|edit| (Path::new(&edit.path), edit.before.as_str()));
        Self::Socket(Box::new(EditedNames::new(places, lines)))
    }
}

impl<'a> Supervised<'a> {
    fn new(control: &'a Control, must_answer: bool, reversal: Option<&'a Reversal>) -> Self {
        Self {
            control,
            loading: Loading::Restart,
            must_answer,
            late_lines: Cell::new(None),
            reversal: Cell::new(reversal),
            lacks_restart: Cell::new(false),
            restarts_node: reversal.is_some_and(|lines| lines.restarts_node),
        }
    }

    /// Whether the resolver fails with its earlier files, too, so that a change that was taken back may not be the cause.
    fn has_other_fault(&self) -> bool {
        let deadline = Instant::now() + WATCH_TIME;
        while self.control.listens_in_separate_network() || self.control.answers() {
            if Instant::now() >= deadline {
                return false;
            }
            thread::sleep(WATCH_PAUSE);
        }
        true
    }

    /// Takes the lines back if `result` is a failure. They may be its cause, so they must go before the transaction restores
    /// the entries and restarts.
    fn without_lines_after(&self, mut result: Result<(), Failure>) -> Result<(), Failure> {
        if let Err(failure) = &mut result
            && let Some(reversal) = self.reversal.take()
        {
            self.late_lines.set(None);
            self.lacks_restart.set(true);
            if let Err(further) = reversal.perform() {
                failure.message += &format!("; the new lines stay: {}", further.message);
            }
        }
        result
    }

    async fn check_with_lines(&self) -> Result<(), Failure> {
        if let Some(lines) = self.late_lines.take() {
            lines.write()?;
        }
        match self.loading {
            Loading::Restart => self.control.check().await,
            Loading::Signal | Loading::Socket(_) => Ok(()),
        }
    }

    async fn load(&self) -> Result<(), Failure> {
        match &self.loading {
            Loading::Restart => {
                self.control.settle_before_restart();
                self.control.restart().await?;
            }
            Loading::Signal => self.control.reread_hosts()?,
            Loading::Socket(names) => names.send().map_err(|cause| {
                let message = format!("cannot change the local data of Unbound: {cause}");
                Failure::of(reasons::RESOLVER_SETUP, message)
            })?,
        }
        if self.must_answer {
            self.control.until_answering()?;
        }
        if self.restarts_node {
            restart_node().await?;
        }
        Ok(())
    }
}

impl Target for Supervised<'_> {
    async fn read(&self, path: &Path) -> Result<Option<String>, Failure> {
        self.control.read(path).await
    }

    async fn write(&self, path: &Path, text: Option<&str>) -> Result<(), Failure> {
        self.without_lines_after(self.control.write(path, text).await)
    }

    async fn refuse_pending_edits(&self, paths: &[String]) -> Result<(), Failure> {
        self.control.refuse_pending_edits(paths).await
    }

    fn without_edit(&self, edit: &Edit, present: &str) -> Result<Option<String>, Failure> {
        if edit.path != Path::new(UCI_FILE) {
            return self.control.without_edit(edit, present);
        }
        // `uci commit` has rewritten the file for the derived lines, and dropped the disabled sections.
        let disabling = entries::Edit {
            path: UCI_FILE.to_owned(),
            syntax: Syntax::Uci,
            before: edit.before.clone().unwrap_or_default(),
            after: edit.after.clone().unwrap_or_default(),
        };
        let text = restored(Syntax::Uci, &disabling, present);
        text.map(Some)
            .map_err(|cause| Failure::of(reasons::RESOLVER_SETUP, cause))
    }

    async fn check(&self) -> Result<(), Failure> {
        self.without_lines_after(self.check_with_lines().await)
    }

    async fn restart(&self) -> Result<(), Failure> {
        self.lacks_restart.set(false);
        self.without_lines_after(self.load().await)
    }
}

async fn restart_node() -> Result<(), Failure> {
    let node = OwnNode::find()?;
    let Some(service) = node.service else {
        return Ok(());
    };
    tokio::time::sleep(CLOSE_TIME).await;
    service.tell("restart", NODE)?;
    ports::until_started(&node.config.listen).await?;
    ports::until_dns_port_is_open(&node.path).await
}

/// A resolver that keeps crashing shows that within this time.
const WATCH_TIME: Duration = Duration::from_secs(5);
const WATCH_PAUSE: Duration = Duration::from_millis(200);
