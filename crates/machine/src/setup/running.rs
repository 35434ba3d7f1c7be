//! What `cluster init` and `join` request from a node whose service they have just started.

use crate::commands::join::client_of;
use crate::output::Invited;
use client::client_files::ClientFiles;
use client::flags::Global;
use client::output::{Format, Output};
use client::settings::Settings;
use client::{Client, FolderTest, Invitee};
use node::config::Config;
use reports::failure::{Failure, chain, reasons};
use reports::harmless;
use std::io::{IsTerminal as _, stdout};
use std::path::Path;
use std::time::Duration;
use tokio::time::{Instant, sleep};

/// How long a node that was just started may take to create an invitation.
const START_TIME: Duration = Duration::from_secs(30);

/// How long it may take to get its vote: it must get all hosts, and then keep up for 10 s.
const VOTE_TIME: Duration = Duration::from_secs(90);

/// How long a node that answers may take to open its page.
const PAGE_TIME: Duration = Duration::from_secs(2);

/// Pause between two attempts.
const PAUSE: Duration = Duration::from_secs(1);

/// Creates an invitation for the next node. Without one, the setup is complete all the same.
pub(super) async fn next_invitation(
    client: &Path,
    config: &Config,
    output: &Output,
) -> Option<Invited> {
    let invitee = Invitee::Node {
        is_witness: false,
        replaces: None,
    };
    let invite = async || connect(client)?.invite(&invitee, None).await;
    match repeat(START_TIME, invite).await {
        Ok(invitation) => {
            let folder = config.vote_folder.as_ref();
            Some(Invited {
                invitation,
                invitee,
                vote_folder: folder.map(|folder| folder.display().to_string()),
            })
        }
        Err(Failure { message, .. }) => {
            output.note(&format!("no invitation for the next node: {message}"));
            None
        }
    }
}

/// Prints a link to the page, but only to a terminal: it is a secret, and other output may end in a log. Without one,
/// the setup is complete all the same.
pub(super) async fn show_link(client: &Path, output: &Output) -> Result<(), Failure> {
    if !stdout().is_terminal() || output.format() != Format::Table {
        return Ok(());
    }
    let create = async || connect(client)?.sign_in_link(None).await;
    match repeat(PAGE_TIME, create).await {
        Ok(link) => client::output::bytes(format!("\n{}", output.text(&link)).as_bytes()),
        Err(Failure { message, .. }) => {
            output.note(&harmless(&format!("no link to the page: {message}")));
            Ok(())
        }
    }
}

/// Waits until this node votes, has both nodes test their folders, and adds the third vote.
///
/// # Errors
/// A folder is unsuitable, or the node has not got its vote. It is a member all the same.
pub(super) async fn add_third_vote(client: &Path, output: &Output) -> Result<FolderTest, Failure> {
    output.note("waiting until both nodes have tested the folder of the third vote, about 15 s");
    let add = async || connect(client)?.add_third_vote(&[]).await;
    repeat(VOTE_TIME, add).await.map_err(|failure| {
        failure.hint(
            "this node has joined, but changes need both nodes: correct the cause, then run \
             `router-hosts cluster vote add`",
        )
    })
}

/// Why the schedule of backups has ended, if it has. The other members are asked first: a new node has no state yet.
pub(super) async fn ended_schedule(files: &ClientFiles, config: &Config) -> Option<String> {
    let others = config.initial.iter().filter(|it| it.id != config.id);
    let others: Vec<_> = others.map(|it| it.address.clone()).collect();
    if others.is_empty() {
        return None;
    }
    schedule_problem(files, others).await
}

/// Asks `nodes`, or else those of the configuration, why the schedule of backups has ended.
pub(super) async fn schedule_problem(files: &ClientFiles, nodes: Vec<String>) -> Option<String> {
    let mut client = client_of(files, nodes, Some(Duration::from_secs(3)))
        .await
        .ok()?;
    client.status_without_hashes().await.ok()?.backup?.problem
}

/// Repeats `call` until it succeeds, a folder has failed its test, or `time` is over.
async fn repeat<T>(
    time: Duration,
    mut call: impl AsyncFnMut() -> Result<T, Failure>,
) -> Result<T, Failure> {
    let deadline = Instant::now() + time;
    loop {
        match call().await {
            Err(failure) if failure.reason != "VOTE_FOLDER" && Instant::now() < deadline => {
                sleep(PAUSE).await
            }
            result => return result,
        }
    }
}

/// A client with the configuration at this path.
fn connect(config: &Path) -> Result<Client, Failure> {
    let flags = Global {
        config: Some(config.to_owned()),
        ..Global::default()
    };
    let settings = Settings::load(&flags, &|_| None);
    let settings = settings.map_err(|error| Failure::of(reasons::CONFIG, chain(&error)))?;
    Client::new(&settings, None)
}
