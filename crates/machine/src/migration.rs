//! Moves the entries of a resolver into the cluster, and lets its earlier answers judge the result (ADR 72).
//!
//! ```text
//! save answers ──► import ──► connect ──► disable ──► restart ──► compare ──► done
//!                     └──────────┴── failure or difference ──────────┴──► roll back
//! ```
//!
//! After a difference, the steps run once more without the entries that may have caused it.
//!
//! The journal records each change before it is made. Every step starts from the present state, so the run after an
//! interruption performs all steps again, and compares with the answers that the first run has saved.
//!
//! A setup connects first, and brings the answers from before that. What its connection has changed is reported, and
//! causes no rollback, which would not reverse it.

pub mod adguard;
mod claims;
mod cluster;
mod first_read;
mod following;
pub(crate) mod give_back;
pub mod job;
mod journal;
mod leases;
mod local;
mod marker;
pub(crate) mod migrated;
mod old_copy;
mod pihole;
mod place;
pub(crate) mod repeated;
mod report;
mod restoration;
mod rewrite;
mod rollback;
pub mod router;
mod saved_rows;
mod scope;
mod second_try;
mod sharing;
mod steps;
mod unconnected;
mod unshare;

pub(crate) use cluster::entries_of;
pub(crate) use journal::discard_journals;
pub use journal::lasting_edits;
pub(crate) use pihole::CONSEQUENCES as SHARING_CONSEQUENCES;
pub use pihole::can_offer_sharing;
pub use place::Entries;
pub(crate) use place::Place;
pub(crate) use report::{NOT_COMPARED, first_names};
pub use scope::{Caller, Scope};
pub use unconnected::Unconnected;
pub use unshare::undo_connection;

use crate::User;
use crate::resolver::sync_note::SyncNote;
use crate::resolver::{ONLY_ROOT, local::LocalResolver, reconnect, short_names::ShortNameCheck};
use crate::sharing::pihole::rows::{drop_marker, spare_list};
use crate::system::node_client::own_client;
use crate::system::{own_node::OwnNode, require_linux, require_root};
use client::Client;
use client::signals::Interrupt;
use dns_compare::{Comparison, Connecting, NoReply, Questions, SavedAnswers};
use hosts::counted;
use journal::{Journal, Move, Phase, UserStep};
use migrate::entries::{Cluster, Plan};
use node_config::image::system_directory;
use report::{MigrationReport, Outcome};
use reports::failure::{Failure, reasons};
use reports::user_command;
use sharing::Shareable as _;
use std::path::{Path, PathBuf};

/// What the user wants from `migrate`.
#[derive(Clone, Default, Debug)]
pub struct Migrate {
    /// The name of the router; `None` for the resolver of this machine.
    pub router: Option<String>,
    /// The web interface of an AdGuard Home.
    pub url: Option<String>,
    /// A file with `USER:PASSWORD` for an AdGuard Home.
    pub login_file: Option<PathBuf>,
    /// Whether to take the last migration back.
    pub undo: bool,
    /// Whether to change nothing.
    pub dry_run: bool,
    /// Whether to begin without a question.
    pub yes: bool,
    /// Whether the migration stays although answers differ.
    pub accept_differences: bool,
    /// Whether to share Pi-hole's list of hosts.
    pub share: bool,
    /// Whether only to end that sharing.
    pub unshare: bool,
    /// Who runs it.
    pub caller: Caller,
}

impl Migrate {
    /// The command for the same resolver, without further flags.
    pub(crate) fn command(&self) -> String {
        let migrate = user_command::spelled("router-hosts migrate");
        if let Some(url) = &self.url {
            return format!("{migrate} --url {}", hosts::shell::word(url));
        }
        match &self.router {
            Some(name) => format!("{migrate} --router {}", hosts::shell::word(name)),
            None => migrate,
        }
    }
}

/// Runs `migrate` for the resolver of this machine.
pub async fn run_here(arguments: &Migrate, user: &impl User) -> Result<(), Failure> {
    require_linux("migrating a resolver")?;
    require_root(ONLY_ROOT)?;
    if arguments.unshare {
        return unshare::run(arguments, user).await;
    }
    // The status names this command without a URL.
    if arguments.url.is_none()
        && let Some(url) = journal::unfinished_url()?
    {
        user.note(&format!(
            "The migration of {url} is unfinished. If that instance is gone, add `--unshare --url {}`.",
            hosts::shell::word(&url)
        ));
        let arguments = Migrate {
            url: Some(url),
            ..arguments.clone()
        };
        return adguard::run(&arguments, user).await;
    }
    if adguard::is_meant(arguments, &OwnNode::find()?.config) {
        return adguard::run(arguments, user).await;
    }
    let place = LocalResolver::find()?;
    let mut client = own_client().await?;
    let _sync_note = SyncNote::watch(user);
    let short_names = ShortNameCheck::begin().await;
    run(&place, &mut client, arguments, None, &own_directory(), user).await?;
    short_names.warn(user).await;
    reconnect::note_deferred_site(user);
    if !arguments.undo {
        adguard::offer::note_front(user).await?;
    }
    Ok(())
}

/// As [`offer`], for the resolver of this machine, if it has one that can be migrated.
pub(crate) async fn offer_here(user: &impl User) -> Result<(), Failure> {
    if !user.is_present() || require_root(ONLY_ROOT).is_err() {
        return Ok(());
    }
    let Ok(place) = LocalResolver::find() else {
        return Ok(());
    };
    let mut client = own_client().await?;
    let _sync_note = SyncNote::watch(user);
    let short_names = ShortNameCheck::begin().await;
    offer(&place, &mut client, None, None, &own_directory(), user).await?;
    short_names.warn(user).await;
    reconnect::note_deferred_site(user);
    Ok(())
}

/// The step of `init` and `join`. It is silent without work, and the answer no is no failure.
pub(crate) async fn at_setup(
    arguments: &Migrate,
    unconnected: Option<Unconnected>,
    user: &impl User,
) -> Result<(), Failure> {
    if !arguments.share && !is_due(!arguments.yes).await? {
        return Ok(());
    }
    let place = LocalResolver::find()?;
    let mut client = own_client().await?;
    let _sync_note = SyncNote::watch(user);
    let short_names = ShortNameCheck::begin().await;
    let migrated = run(
        &place,
        &mut client,
        arguments,
        unconnected,
        &own_directory(),
        user,
    )
    .await;
    allow_no(migrated, arguments, user)?;
    short_names.warn(user).await;
    Ok(())
}

/// Shares Pi-hole's list, and moves no other entry. The caller has told the user what sharing means.
pub(crate) async fn share_list(
    unconnected: Option<Unconnected>,
    user: &impl User,
) -> Result<(), Failure> {
    let arguments = Migrate {
        yes: true,
        share: true,
        caller: Caller::Step(Scope::List),
        ..Migrate::default()
    };
    at_setup(&arguments, unconnected, user).await
}

/// Whether the last migration of this machine's resolver has neither ended nor been rolled back.
pub(crate) fn is_unfinished() -> Result<bool, Failure> {
    let (_, last) = Journal::read(&own_directory(), None)?;
    Ok(last.is_some_and(|last| last.phase != Phase::Done))
}

/// Whether a migration has work on this machine.
pub(crate) async fn is_due(may_share: bool) -> Result<bool, Failure> {
    let Ok(place) = LocalResolver::find() else {
        return Ok(false);
    };
    let (_, last) = Journal::read(&own_directory(), None)?;
    if last.as_ref().is_some_and(|last| last.phase != Phase::Done)
        || (may_share && can_offer_sharing())
    {
        return Ok(true);
    }
    let held = last.map(|last| last.held).unwrap_or_default();
    let mut client = own_client().await?;
    Ok(entries_of(&place, &mut client, &held).await?.are_movable())
}

/// Whether the resolver of the node at `address`, on this machine, has entries to migrate. It needs no quorum.
pub(crate) async fn has_entries_here(address: &str) -> bool {
    entries_here(address)
        .await
        .is_some_and(|(_, entries)| entries.are_movable())
}

/// That resolver, and its entries as for an empty cluster.
async fn entries_here(address: &str) -> Option<(LocalResolver, Entries)> {
    let place = LocalResolver::find().ok()?;
    let own = address.parse::<std::net::SocketAddr>().ok();
    let own = own.map(|address| hosts::Address::new(address.ip()));
    let empty = Cluster {
        node_addresses: own.as_slice(),
        ..Cluster::default()
    };
    match place.read(empty).await {
        Ok(entries) => Some((place, entries)),
        Err(failure) => {
            tracing::info!(
                error = failure.message,
                "cannot read the entries of the resolver"
            );
            None
        }
    }
}

/// Offers a migration in a terminal, if there are entries or a list to share. The answer no is no failure.
async fn offer(
    place: &impl Place,
    client: &mut Client,
    router: Option<String>,
    unconnected: Option<Unconnected>,
    journal_directory: &Path,
    user: &impl User,
) -> Result<(), Failure> {
    if !user.is_present() {
        return Ok(());
    }
    let can_share = router.is_none() && can_offer_sharing();
    let (_, last) = Journal::read(journal_directory, router.as_deref())?;
    let held = last.map(|last| last.held).unwrap_or_default();
    if !can_share && !entries_of(place, client, &held).await?.are_movable() {
        return Ok(());
    }
    if router.is_some() {
        user.tell("\nThe router has names of its own. You can migrate them now.\n");
    }
    let arguments = Migrate {
        router,
        ..Migrate::default()
    };
    let migrated = run(
        place,
        client,
        &arguments,
        unconnected,
        journal_directory,
        user,
    )
    .await;
    allow_no(migrated, &arguments, user)
}

fn allow_no(
    migrated: Result<(), Failure>,
    arguments: &Migrate,
    user: &impl User,
) -> Result<(), Failure> {
    match migrated {
        Err(failure) if failure.data.row == Some(reasons::DECLINED) => {
            user.note(&format!("To migrate later: {}", arguments.command()));
            Ok(())
        }
        result => result,
    }
}

/// Begins, continues or undoes a migration, and shows its report. `unconnected` is given if this command has just
/// connected the resolver.
async fn run(
    place: &impl Place,
    client: &mut Client,
    arguments: &Migrate,
    unconnected: Option<Unconnected>,
    journal_directory: &Path,
    user: &impl User,
) -> Result<(), Failure> {
    // A staged import would reach no resolver.
    client.enter(None);
    let router = arguments.router.as_deref();
    let (journal, last) = if arguments.dry_run {
        Journal::read(journal_directory, router)?
    } else {
        Journal::lock(journal_directory, router)?
    };
    let scope = match arguments.caller {
        Caller::Step(scope @ (Scope::List | Scope::Repeated)) => scope,
        _ if arguments.share && router.is_none() && place.owner()?.is_some() => Scope::List,
        _ => Scope::All,
    };
    let mut migration = Migration {
        report: MigrationReport::new(place.name(), arguments),
        place,
        client,
        arguments,
        user,
        journal,
        held: last.iter().flat_map(|last| last.held.clone()).collect(),
        scope,
    };
    let terms = place.list()?.map(|list| list.terms());
    migration.report.complete_list = terms.filter(|terms| terms.is_complete);

    let result = match last {
        Some(last) if arguments.undo || last.phase == Phase::RollingBack => {
            migration.undo(last).await
        }
        None if arguments.undo => migration.show(Outcome::NothingToUndo),
        Some(last) if last.phase != Phase::Done => migration.resume(last).await,
        done => {
            migration.journal.keep(done);
            if arguments.accept_differences {
                migration.held.clear();
            }
            migration.begin(unconnected).await
        }
    };
    migration.follow_remaining().await;
    result
}

/// One run of the command.
struct Migration<'a, P, U> {
    place: &'a P,
    client: &'a mut Client,
    arguments: &'a Migrate,
    user: &'a U,
    journal: Journal,
    /// As [`Move::held`].
    held: Vec<String>,
    scope: Scope,
    report: MigrationReport,
}

/// What follows from the steps of one try.
enum Verdict {
    Keep,
    TryAgain,
}

impl<P: Place, U: User> Migration<'_, P, U> {
    async fn begin(&mut self, unconnected: Option<Unconnected>) -> Result<(), Failure> {
        self.require_current_rows().await?;
        self.choose_sharing().await?;
        let mut entries = self.entries().await?;
        if self.retries_held(&entries) {
            self.user.tell("An earlier migration has held entries back. If they still change answers, you see those and decide.\n");
            self.held.clear();
            entries = self.entries().await?;
        }
        self.report
            .describe(&entries.plan, self.place.forwards_records());
        if !entries.are_movable() && !self.report.starts_sharing {
            return self.show(Outcome::NothingToDo);
        }
        if self.report.starts_sharing
            && let Some(list) = self.place.list()?
        {
            self.require_room(&list, &entries.plan).await?;
        }
        self.place.check_container()?;
        // This fails if the resolver cannot be connected, which must be known before any change.
        let needs_connection = self.place.needs_connection().await?;
        cluster::try_import(self.client, &entries.plan).await?;
        if self.arguments.dry_run {
            if needs_connection {
                self.postpone_removals();
            }
            return self.show(Outcome::Planned);
        }
        self.refuse_pending_edits(&entries).await?;
        let old_copy = self.old_copy().await?;
        let has_complete_list = self.report.complete_list.is_some();
        if entries.are_movable() || has_complete_list {
            self.confirm(needs_connection).await?;
        } else if self.scope != Scope::List {
            self.user.tell(&self.report.inventory());
        }
        if self.report.starts_sharing
            && let Some(list) = self.place.list()?
        {
            list.require_no_other_node().await?;
        }

        let progress = self.user.progress("saving the answers");
        // An earlier change that arrives after these answers would count as a difference.
        cluster::until_loaded(self.client).await?;
        let mut questions = Questions::of(&entries.sources);
        if needs_connection && let Some(name) = entries.own_name() {
            questions.add_machine(&name, None);
        }
        let leases = self.save_leases().await?;
        for name in leases.iter().flat_map(|saved| saved.names.names()) {
            questions.add_lease(&name);
        }
        let answers = SavedAnswers::ask(self.place.server(), questions, &progress).await;
        drop(progress);
        let mut answers = answers.or_else(|cause| self.without_answers(cause))?;
        if needs_connection || unconnected.is_some() || has_complete_list {
            let mut connecting = Connecting {
                cluster_names: unconnected::cluster_names(self.client).await?,
                dhcp_domain: self.place.missing_dhcp_domain(),
                own_name: entries.own_name(),
            };
            if let Some(unconnected) = unconnected {
                connecting.dhcp_domain = unconnected.dhcp_domain;
                answers.start_from(unconnected.answers);
            }
            answers.allow(connecting);
        }
        entries.forget_ended(&mut answers);
        old_copy.forget_outdated(&mut answers);

        let record = Move {
            leases,
            ..self.new_move(answers, &entries).await?
        };
        self.journal.save(&record)?;
        self.complete(record).await
    }

    /// Whether only held entries are left, and the user is there to judge their differences. The status prescribes the
    /// command for them.
    fn retries_held(&self, entries: &Entries) -> bool {
        let Migrate {
            yes,
            dry_run,
            caller,
            ..
        } = *self.arguments;
        let can_ask = self.user.is_present() && !yes && !dry_run && caller == Caller::Command;
        let has_other_work = entries.are_movable() || self.report.starts_sharing;
        can_ask && !has_other_work && !entries.plan.held.is_empty()
    }

    async fn new_move(
        &mut self,
        answers: SavedAnswers,
        entries: &Entries,
    ) -> Result<Move, Failure> {
        self.refuse_held_rows(&entries.plan)?;
        let (_, revision) = cluster::rows(self.client).await?;
        let claim = claims::new_claim(self.arguments.router.as_deref(), revision);
        let manual = entries.plan.manual.clone();
        Ok(Move {
            held: self.held.clone(),
            starts_sharing: self.report.starts_sharing,
            scope: self.scope.into(),
            url: self.arguments.url.clone(),
            ..Move::new(answers, manual, self.place.connection()?, claim)
        })
    }

    /// Allows a migration without a comparison only if none is possible, and the user accepts any answers.
    fn without_answers(&self, cause: NoReply) -> Result<SavedAnswers, Failure> {
        let Some(reason) = self.place.cause_of_silence() else {
            let message = format!("{cause}; nothing was changed");
            return Err(Failure::of(reasons::RESOLVER_SILENT, message));
        };
        if self.arguments.accept_differences {
            return Ok(SavedAnswers::default());
        }
        let message = format!("{cause}: {reason}; nothing was changed");
        Err(Failure::of(reasons::RESOLVER_SILENT, message).hint(format!(
            "to migrate without comparing the answers, run `{} --accept-differences`",
            self.arguments.command()
        )))
    }

    async fn confirm(&self, needs_connection: bool) -> Result<(), Failure> {
        // The setup has listed these entries.
        if self.scope == Scope::Repeated {
            return Ok(());
        }
        if !self.user.must_confirm(self.arguments.yes)? {
            self.user.note(self.report.inventory().trim_end());
            return Ok(());
        }
        self.user.tell(&self.report.inventory());
        let name = self.place.name();
        let pronoun = self.report.pronoun();
        let verb = self.report.verb();
        let question = if let Some(list) = self.report.complete_list {
            format!("{}\nShare the list?", list.consequences)
        } else if needs_connection {
            format!("{verb} {pronoun} to the cluster? {name} is connected to it, and restarts.")
        } else if self.report.only_shares() {
            format!("{verb} {pronoun} to the cluster?")
        } else if self.report.is_only_outdated() {
            format!("Disable the outdated lines? {name} restarts.")
        } else {
            format!("{verb} {pronoun} to the cluster? {name} restarts.")
        };
        if self.user.agrees(&question).await? {
            return Ok(());
        }
        Err(Failure::of(reasons::DECLINED, "nothing was changed"))
    }

    async fn resume(&mut self, mut record: Move) -> Result<(), Failure> {
        self.scope = record.scope.into();
        self.resume_sharing(&mut record).await?;
        // An interrupted restart may have left the resolver stopped.
        if !self.arguments.dry_run
            && let Err(cause) = self.apply(&mut record, Vec::new()).await
        {
            return Err(self.abort(record, cause).await);
        }
        let entries = self.entries().await?;
        self.report
            .describe(&entries.plan, self.place.forwards_records());
        self.report.resumed = true;
        if self.arguments.dry_run {
            if record.user_step.is_some() {
                self.postpone_removals();
            }
            return self.show(Outcome::Planned);
        }
        self.place.check_container()?;
        if let Some(step) = record.user_step.take()
            && step.container_start == self.place.container_start()
        {
            return self.pause(&step);
        }
        self.user
            .note("Continuing the migration that an earlier run has begun.");
        self.complete(record).await
    }

    /// Performs the steps, and then keeps the result or rolls it back.
    async fn complete(&mut self, mut record: Move) -> Result<(), Failure> {
        let mut interrupt = Interrupt::watch();
        loop {
            match self.perform_and_judge(&mut record, &mut interrupt).await {
                Ok(Verdict::Keep) => break,
                Ok(Verdict::TryAgain) => record = self.begin_second_try(record, &interrupt).await?,
                // The rollback keeps `interrupt`: Ctrl-C may end a child process, and so a step, before this process sees it.
                Err(cause) => return Err(self.abort(record, cause).await),
            }
        }

        if let Some(step) = &record.user_step {
            return self.pause(step);
        }
        if self.report.manual.is_empty() {
            record.phase = Phase::Done;
            self.journal.save(&record)?;
            return self.show(Outcome::Migrated);
        }
        self.show(Outcome::Waiting)?;
        let message = format!(
            "{} still has entries that only you can remove",
            self.place.name()
        );
        Err(Failure::of(reasons::RESOLVER_MANUAL, message).hint(format!(
            "remove them and restart it; then `{}` compares its answers with the saved ones",
            self.arguments.command()
        )))
    }

    /// Ends this run with a step for the user. The import and the connection stay for the next run.
    fn pause(&mut self, step: &UserStep) -> Result<(), Failure> {
        self.postpone_removals();
        self.show(Outcome::Waiting)?;
        let removal = if self.report.manual.is_empty() {
            ""
        } else {
            "First remove the listed entries. "
        };
        let message = format!(
            "the migration of {} waits for you. {removal}{}",
            self.place.name(),
            step.instruction
        );
        let command = self.arguments.command();
        Err(Failure::of(reasons::RESOLVER_MANUAL, message).hint(format!(
            "after that, run `{command}` again; to go back, run `{command} --undo`"
        )))
    }

    /// Withholds the orders to remove entries while the connection is missing. They give whole values for settings, and
    /// such a value would lack the lines of the connection.
    fn postpone_removals(&mut self) {
        if self.report.manual.is_empty() || !self.place.connects_beside_entries() {
            return;
        }
        self.report.manual.clear();
        self.report.notes.push(format!(
            "Only you can remove some entries. Keep them for now: `{}` lists them once {} is connected.",
            self.arguments.command(),
            self.place.name()
        ));
    }

    async fn perform_and_judge(
        &mut self,
        record: &mut Move,
        interrupt: &mut Interrupt,
    ) -> Result<Verdict, Failure> {
        self.perform(record, interrupt).await?;
        if record.user_step.is_some() {
            return Ok(Verdict::Keep);
        }
        self.share(record, interrupt).await?;
        if record.answers.is_empty() {
            self.report.notes.push(NOT_COMPARED.to_owned());
            return Ok(Verdict::Keep);
        }
        self.report.comparison = tokio::select! {
            comparison = self.compare(record) => comparison,
            () = interrupt.comes() => return Err(steps::interrupted()),
        };
        if self.report.comparison.is_same() {
            return Ok(Verdict::Keep);
        }

        // Nobody can mean to accept a resolver that is down.
        let name = self.place.name();
        if self.report.is_silent() {
            let message = format!("{name} has answered no query after the migration");
            return Err(Failure::of(reasons::RESOLVER_SETUP, message));
        }
        if self.arguments.accept_differences {
            return Ok(Verdict::Keep);
        }
        if !record.is_second_try
            && !self.report.may_replace_rows()
            && self.require_manual_entries(record).await.is_ok()
            && (!self.user.is_present() || self.expects_second_try(record).await?)
        {
            return Ok(Verdict::TryAgain);
        }
        if self.user.is_present() {
            self.user.tell(&self.report.differences());
            self.report.has_shown_differences = true;
            if self
                .user
                .affirms("Keep the migration with these differences?", interrupt)
                .await?
            {
                return Ok(Verdict::Keep);
            }
        }
        Err(self.answers_differ())
    }

    fn answers_differ(&self) -> Failure {
        let count = counted(self.report.comparison.differences.len(), "answer");
        let message = format!("the migration changes {count} of {}", self.place.name());
        Failure::of(reasons::ANSWERS_DIFFER, message)
    }

    async fn entries(&mut self) -> Result<Entries, Failure> {
        let selection = Cluster {
            held: &self.held,
            only_repeated: self.scope == Scope::Repeated,
            ..Cluster::default()
        };
        let mut entries = cluster::selected_entries(self.place, self.client, selection).await?;
        if self.scope == Scope::List {
            // The node adds the names of the list when it first reads it.
            entries.plan = Plan::default();
        } else if self.report.starts_sharing {
            spare_list(&mut entries.plan, None)?;
        } else {
            drop_marker(&mut entries.plan)?;
        }
        Ok(entries)
    }

    async fn compare(&self, record: &Move) -> Comparison {
        let progress = self.user.progress("comparing the answers");
        let answers = self.lasting_answers(record).await;
        answers.compare(self.place.server(), &progress).await
    }

    fn show(&mut self, outcome: Outcome) -> Result<(), Failure> {
        self.report.state = outcome;
        if self.arguments.caller != Caller::Command {
            self.user.note(self.report.brief().trim_end());
            return Ok(());
        }
        self.user.report(&self.report)
    }
}

/// The directory of root's journals.
pub fn own_directory() -> PathBuf {
    system_directory().join("migration")
}
