//! Runs `dns follow`. On a migrated resolver, it offers to bring the entries back.

use crate::User;
use crate::following::{FollowReport, Source};
use crate::migration::first_names;
use crate::migration::migrated::Migrated;
use crate::system::node_client::own_client;
use client::Client;
use reports::failure::{Exit, Failure, reasons};

/// What the user wants from `dns follow`.
#[derive(Clone, Default, Debug)]
pub struct Follow {
    /// The name or address of a router; `None` for the resolver of this machine.
    pub router: Option<String>,
    /// Whether to end following.
    pub off: bool,
    /// Whether to begin without a question.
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

    if source.is_followed() && arguments.if_not_exists {
        let report = source.until_current(&mut client).await?;
        return user.report(&with_migrated_names(report, &source, &mut client).await);
    }
    source.require_suitable(&mut client).await?;
    if !source.is_followed() {
        if !user.must_confirm(arguments.yes)? {
            user.note(&source.consequence());
        } else if !user.agrees(&source.question()).await? {
            return Err(Failure::of(reasons::DECLINED, "nothing was changed"));
        }
    }

    // Following is first: it adopts the entries that the user has put back, and the undo keeps a followed resolver connected.
    let mut report = source.start(&mut client, user).await?;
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

/// The step of `router add --follow`, whose own report stays the only one. Returns whether it has switched following on.
pub async fn follow_router(name: &str, user: &impl User) -> Result<bool, Failure> {
    let source = Source::find(Some(name))?;
    if source.is_followed() {
        return Ok(false);
    }
    let mut client = own_client().await?;
    source.require_suitable(&mut client).await?;
    user.note(&source.consequence());
    start_as_step(&source, &mut client, user).await?;
    Ok(true)
}

/// Switches following on for another command, and shows the report among the notes of that one.
pub(super) async fn start_as_step(
    source: &Source,
    client: &mut Client,
    user: &impl User,
) -> Result<(), Failure> {
    let report = source.start(client, user).await?;
    let report = with_migrated_names(report, source, client).await;
    user.note(report.text().trim_end());
    Ok(())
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
