//! Requests to a node whose service was just started, and the wait for the end of a node.

use crate::User;
use client::client_files::ClientFiles;
use client::joined::Invited;
use client::{Client, FolderTest, Invitee};
use node_config::config::Config;
use proto::Reason;
use reports::failure::{Failure, reasons};
use reports::status::Status;
use reports::web::SignInLink;
use std::time::Duration;
use tokio::time::{Instant, sleep};

/// How long a node that was just started may take to create an invitation.
const START_TIME: Duration = Duration::from_secs(30);

/// How long a new node may take to get its vote: it must get all hosts, and then keep up for 10 s.
const VOTE_TIME: Duration = Duration::from_secs(90);

/// How long a node that answers may take to open its page.
const PAGE_TIME: Duration = Duration::from_secs(2);

/// How long a member may take to learn of a node that was just admitted.
const ADMISSION_TIME: Duration = Duration::from_secs(3);

/// How long a node may take to learn of its removal, and to stop.
pub(super) const STOP_TIME: Duration = Duration::from_secs(60);

/// Pause between two attempts.
const PAUSE: Duration = Duration::from_millis(250);

/// Creates an invitation for the next node. Without one, the setup is complete all the same.
pub(super) async fn next_invitation(
    files: &ClientFiles,
    config: &Config,
    user: &impl User,
) -> Option<Invited> {
    let invitee = Invitee::Node {
        is_witness: false,
        replaces: None,
    };
    let invite = async || connect(files)?.invite(&invitee, None).await;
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
            user.note(&format!("no invitation for the next node: {message}"));
            None
        }
    }
}

/// Creates a link to the page. Without one, the setup is complete all the same.
pub(super) async fn link(files: &ClientFiles, user: &impl User) -> Option<SignInLink> {
    let create = async || connect(files)?.sign_in_link(None).await;
    let note = |failure: Failure| user.note(&format!("no link to the web UI: {}", failure.message));
    repeat(PAGE_TIME, create).await.map_err(note).ok()
}

/// Waits until this node votes, has both nodes test their folders, and adds the third vote.
///
/// # Errors
/// A folder is unsuitable, or the node has not got its vote. It is a member all the same.
pub(super) async fn add_third_vote(
    files: &ClientFiles,
    user: &impl User,
) -> Result<FolderTest, Failure> {
    user.note("waiting until both nodes have tested the tiebreaker folder, about 15 s");
    let _spinner = user.spinner("testing the tiebreaker");
    let add = async || connect(files)?.add_third_vote(&[]).await;
    repeat(VOTE_TIME, add).await.map_err(|failure| {
        failure.hint(
            "this node has joined, but changes need both nodes: correct the cause, then run \
             `router-hosts cluster vote add`",
        )
    })
}

/// Why the schedule of backups has ended, if it has. The other members are asked first: a new node has no state yet.
pub(super) async fn ended_schedule(files: &ClientFiles, config: &Config) -> Option<String> {
    let others = Some(others(config)).filter(|it| !it.is_empty())?;
    schedule_problem(files, others).await
}

/// The status from another member that knows the new node of `config`.
pub(super) async fn status_of_others(
    files: &ClientFiles,
    config: &Config,
) -> Result<Status, Failure> {
    let ask = async || {
        let status = files
            .status(others(config), Some(Duration::from_secs(5)))
            .await?;
        match status.nodes.iter().any(|it| it.id == config.id) {
            true => Ok(status),
            false => Err(Failure::of(
                reasons::SETUP,
                "the member that answers does not know this node yet",
            )),
        }
    };
    repeat(ADMISSION_TIME, ask).await
}

/// The status from a node that may just have restarted.
pub(super) async fn settled_status(files: &ClientFiles) -> Result<Status, Failure> {
    repeat(START_TIME, async || files.status(Vec::new(), None).await).await
}

/// The addresses of the other members.
pub(super) fn others(config: &Config) -> Vec<String> {
    let others = config.initial.iter().filter(|it| it.id != config.id);
    others.map(|it| it.address.clone()).collect()
}

/// Asks `nodes`, or else those of the configuration, why the schedule of backups has ended.
pub(super) async fn schedule_problem(files: &ClientFiles, nodes: Vec<String>) -> Option<String> {
    let status = files.status(nodes, Some(Duration::from_secs(3))).await;
    status.ok()?.backup?.problem
}

/// Waits until the node of `config` no longer runs.
pub(super) async fn until_stopped(
    config: &Config,
    deadline: Instant,
    is_running: impl Fn() -> Result<bool, Failure>,
) -> Result<(), Failure> {
    while is_running()? {
        if Instant::now() >= deadline {
            let message = format!("the node still runs on {}", config.data_dir.display());
            return Err(Failure::of(reasons::NODE_RUNS, message));
        }
        sleep(Duration::from_millis(100)).await;
    }
    Ok(())
}

/// Repeats `call` until it succeeds, a folder has failed its test, or `time` is over.
async fn repeat<T>(
    time: Duration,
    mut call: impl AsyncFnMut() -> Result<T, Failure>,
) -> Result<T, Failure> {
    let deadline = Instant::now() + time;
    loop {
        match call().await {
            Err(failure) if failure.reason != Reason::VoteFolder && Instant::now() < deadline => {
                sleep(PAUSE).await
            }
            result => return result,
        }
    }
}

fn connect(files: &ClientFiles) -> Result<Client, Failure> {
    Client::new(&files.settings(Vec::new())?, None)
}
