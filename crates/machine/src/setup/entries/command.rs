//! Runs `dns follow`. On a migrated resolver, it offers to bring the entries back.

use crate::User;
use crate::following::{self, EDITS_CONSEQUENCE, Edits, FollowReport, Source};
use crate::migration::first_names;
use crate::migration::migrated::Migrated;
use crate::migration::repeated;
use crate::system::node_client::own_client;
use client::Client;
use reports::failure::{Exit, Failure, reasons};
use tokio::process::Child;

/// What the user wants from `dns follow`.
#[derive(Clone, Default, Debug)]
pub struct Follow {
    /// The name or address of a router; `None` for the resolver of this machine.
    pub router: Option<String>,
    /// Whether to end following.
    pub off: bool,
    /// Whether to consent to edits, without a question.
    pub allow_edits: bool,
    /// Whether to begin without a question. That gives no consent to edits.
    pub yes: bool,
    /// Whether a resolver that is followed already stays as it is, instead of beginning again.
    pub if_not_exists: bool,
}

/// Runs the command, and shows its report.
pub async fn follow(arguments: &Follow, user: &impl User) -> Result<(), Failure> {
    let mut source = Source::find(arguments.router.as_deref())?;
    let mut client = own_client().await?;
    // A followed router may have been removed from the cluster.
    if let Some(name) = &arguments.router
        && !(arguments.off && source.is_followed())
    {
        source = Source::find(Some(&client.router(name).await?.name))?;
    }
    if arguments.off {
        return user.report(&source.stop(&mut client).await?);
    }

    if arguments.allow_edits && source.router().is_none() {
        following::require_editable()?;
    }
    if source.is_followed() && arguments.if_not_exists {
        let mut report = source.until_current(&mut client).await?;
        if arguments.allow_edits {
            report = source.allow_edits(report, None, &mut client).await?;
        }
        return user.report(&with_migrated_names(report, &source, &mut client).await);
    }
    source.require_suitable(&mut client).await?;
    if !source.is_followed() && source.router().is_none() {
        repeated::note_sync(&mut client, user).await;
    }
    let edits = confirm(arguments, &source, user).await?;

    // Following is first: it adopts the entries that the user has put back, and the undo keeps a followed resolver connected.
    let mut report = start(&source, edits, None, &mut client, user).await?;
    if !arguments.yes && user.is_present() {
        match Box::pin(offer_undo(&source, &mut client, user)).await {
            Ok(true) => report = source.after_start(&mut client).await?,
            Ok(false) => {}
            Err(failure) if failure.exit == Exit::Interrupted => return Err(failure),
            Err(Failure { message, hint, .. }) => {
                let hint = hint.unwrap_or_else(|| "correct that".to_owned());
                user.warn(&format!("not all entries are back: {message}; {hint}"));
            }
        }
    }
    user.report(&with_migrated_names(report, &source, &mut client).await)
}

/// Asks before following begins, unless an option has decided. The answer yes includes the consent to edits.
async fn confirm(arguments: &Follow, source: &Source, user: &impl User) -> Result<Edits, Failure> {
    let edits = Edits::of_flag(arguments.allow_edits);
    if source.is_followed() {
        if arguments.allow_edits {
            user.note(EDITS_CONSEQUENCE);
        }
        return Ok(edits);
    }
    if arguments.allow_edits || !user.must_confirm(arguments.yes)? {
        user.note(&source.consequence(edits));
        return Ok(edits);
    }
    if !user.agrees(&source.question()).await? {
        return Err(Failure::of(reasons::DECLINED, "nothing was changed"));
    }
    Ok(source.offered_edits())
}

/// The step of `router add --follow`, whose own report stays the only one. `login` is that of the installation.
/// Returns whether it has switched following or the consent on.
pub async fn follow_router(
    name: &str,
    edits: Edits,
    login: Option<Child>,
    user: &impl User,
) -> Result<bool, Failure> {
    let source = Source::find(Some(name))?;
    if source.is_followed() {
        return complete_consent(&source, edits, login, user).await;
    }
    let mut client = own_client().await?;
    source.require_suitable(&mut client).await?;
    user.note(&source.consequence(edits));
    start_as_step(&source, edits, login, &mut client, user).await?;
    Ok(true)
}

/// The step of a setup for a `source` that is followed already. Returns whether it has given the consent to edits.
pub(super) async fn complete_consent(
    source: &Source,
    edits: Edits,
    login: Option<Child>,
    user: &impl User,
) -> Result<bool, Failure> {
    if edits == Edits::AsBefore {
        return Ok(false);
    }
    let mut client = own_client().await?;
    let report = source.until_current(&mut client).await?;
    let report = source.allow_edits(report, login, &mut client).await?;
    if report.has_changed() {
        user.note(EDITS_CONSEQUENCE);
    }
    Ok(report.has_changed())
}

/// Switches following on for another command, and shows the report among the notes of that one.
pub(super) async fn start_as_step(
    source: &Source,
    edits: Edits,
    login: Option<Child>,
    client: &mut Client,
    user: &impl User,
) -> Result<(), Failure> {
    let report = start(source, edits, login, client, user).await?;
    let report = with_migrated_names(report, source, client).await;
    user.note(report.text().trim_end());
    Ok(())
}

/// A router keeps its consent, also while no node follows it. So only the report tells whether the user must log in.
async fn start(
    source: &Source,
    edits: Edits,
    login: Option<Child>,
    client: &mut Client,
    user: &impl User,
) -> Result<FollowReport, Failure> {
    let report = source.start(edits, client, user).await?;
    if edits == Edits::Allow && source.router().is_some() {
        return source.allow_edits(report, login, client).await;
    }
    Ok(report)
}

/// Returns whether the user has had migrations undone.
async fn offer_undo(
    source: &Source,
    client: &mut Client,
    user: &impl User,
) -> Result<bool, Failure> {
    let Some(migrated) = Migrated::find(source.router(), client).await? else {
        return Ok(false);
    };
    user.tell(&format!(
        "A migration has taken these names out of the resolver's settings: {}.\n",
        first_names(&migrated.names)
    ));
    let question =
        "Bring their entries back, so that you can edit them there? The resolver restarts.";
    if !user.agrees(question).await? {
        return Ok(false);
    }
    migrated.undo(client, user).await?;
    Ok(true)
}

/// Adds a warning if the resolver lacks migrated entries. Following has begun, so an unreadable journal is no failure.
async fn with_migrated_names(
    mut report: FollowReport,
    source: &Source,
    client: &mut Client,
) -> FollowReport {
    match Migrated::find(source.router(), client).await {
        Ok(None) => {}
        Ok(Some(migrated)) => {
            let repetition = match migrated.undo_count {
                1 => String::new(),
                count => format!(" {count} times"),
            };
            report.warn_of_migrated_names(format!(
                "its migrated names live in the cluster, and not in its settings: {}. To edit them there, run `{}`{repetition}; \
                 or enter them there with their present data, and run `{}`",
                first_names(&migrated.names),
                migrated.undo_command(),
                source.command()
            ));
        }
        Err(Failure { message, .. }) => report.warn(format!(
            "it is unknown whether a migration has taken entries out of it: {message}"
        )),
    }
    report
}
