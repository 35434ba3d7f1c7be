//! The job of the root service: disables the entries whose names were edited elsewhere, and renews the derived lines (ADR 86).
//!
//! ```text
//! finish an interrupted change ──► ask the node ──► survey ──► report ──► wait for its turn ──► change
//! ```
//!
//! The node supplies only validated names and addresses, and keys, which are compared with those of the entries that the job
//! has found itself. Each round starts from the present state, and a change is in the journal before its first write.

mod change;
mod journal;
mod loaded;
mod migrated;
mod pacing;
mod survey;

pub(crate) use journal::discard_journals;
pub use migrated::lasting_edits;

use crate::User;
use crate::resolver::local::LocalResolver;
use crate::resolver::own_line;
use crate::resolver::renewal::Renewal;
use crate::system::hand_over::HandOver;
use crate::system::node_client::client_of_node;
use crate::system::own_node::{OwnNode, config_path};
use crate::system::resolver_lock::ResolverLock;
use crate::system::{files, load_without_data};
use change::Change;
use client::client_files::ClientFiles;
use findings::faults::delay::Delay;
use hosts::{Address, RecordName};
use journal::Journal;
use node_config::image::system_directory;
use pacing::{Cost, Turn};
use reports::failure::{Exit, Failure, reasons};
use resolving::following::job::{JobReport, unreached_names};
use std::collections::BTreeSet;

use std::net::SocketAddr;
use std::time::Duration;
use survey::Survey;
use tokio::sync::Notify;
use tokio::time::{Instant, sleep, timeout};

/// Does the work that is due now.
async fn run(user: &impl User) -> Result<(), Failure> {
    let deadline = Instant::now() + RUN_TIME;
    // The round after a change reports the new state.
    while let Some(pause) = Box::pin(round(user)).await?
        && (pause.is_zero() || Instant::now() < deadline)
    {
        sleep(pause).await;
    }
    Ok(())
}

/// Runs at once, and then at each of the `requests` of the node.
pub(crate) async fn serve(requests: &Notify, user: &impl User) -> ! {
    let mut last_error = None;
    let mut error_pause = ERROR_PAUSE_MIN;
    let mut failing_since = None;
    loop {
        let pause = match run(user).await {
            Ok(()) => {
                last_error = None;
                failing_since = None;
                error_pause = ERROR_PAUSE_MIN;
                stored_report().pause()
            }
            Err(failure) => {
                let has_lasted = failing_since.get_or_insert_with(Instant::now).elapsed();
                let may_be_restart =
                    failure.data.row == Some(reasons::NO_RESOLVER) && has_lasted < RESTART_TIME;
                if !may_be_restart && last_error.as_ref() != Some(&failure.message) {
                    user.warn(&failure.message);
                    last_error = Some(failure.message);
                }
                error_pause = ERROR_PAUSE_MAX.min(error_pause * 2);
                Some(error_pause)
            }
        };
        // Without a pause, a node could keep the job running.
        sleep(REQUEST_PAUSE).await;
        _ = timeout(pause.unwrap_or(Duration::MAX), requests.notified()).await;
    }
}

/// Makes at most one change. Returns the pause before the next round, if this run needs one.
async fn round(user: &impl User) -> Result<Option<Duration>, Failure> {
    let config_text = files::read(&config_path())?;
    let follow = load_without_data(&config_path())?.follow;
    let allows_edits = follow.resolver && follow.allow_edits;
    if Journal::read()?.is_interrupted() {
        let Some(_lock) = lock()? else {
            return Ok(Some(BUSY_PAUSE));
        };
        change::finish(&LocalResolver::find()?, &mut Journal::read()?, user).await?;
    }
    if !allows_edits {
        return Ok(None);
    }
    let node = OwnNode::find()?;

    // This is before the survey, which may plan an edit of the same file. The status names a line that stays.
    if let Err(failure) = correct_own_line(&node, user).await {
        tracing::info!(error = failure.message, "cannot correct the machine's line");
    }

    let journal = Journal::read()?;
    let mut report = JobReport {
        disabled: journal.reported_entries(),
        ..JobReport::default()
    };
    let reviewed = review(&node, &journal, &mut report).await;
    if let Err(failure) = &reviewed {
        // A resolver or a node that is starting must not change which rows are movable.
        if failure.data.row != Some(reasons::RESOLVER_MANUAL) {
            return reviewed.map(|_| None);
        }
        report.obstacle = Some(failure.message.clone());
        report.leaves_lines = true;
    }
    let Ok(Some((place, mut change))) = reviewed else {
        return store(&report).map(|()| None);
    };

    let mut turn = turn(&place, &change, &journal);
    let mut held = None;
    if turn == Turn::Now {
        held = lock()?;
        if held.is_none() {
            report.delay = Some(Delay::OtherCommand.to_string());
            turn = Turn::Soon(BUSY_PAUSE);
        }
    }
    if let Turn::Later(why) = &turn {
        report.delay = Some(why.clone());
    }
    store(&report)?;
    match turn {
        Turn::Now => {}
        Turn::Soon(pause) => return Ok(Some(pause)),
        Turn::Later(_) => return Ok(None),
    }

    // A deployed file makes lines stale before the node has judged its entries. Both need only one restart.
    let has_only_lines = change.entries.edits.is_empty();
    if change.cost(&place) == Cost::RestartForLines {
        sleep(JUDGING_TIME).await;
    }

    // The comparison of the files comes afterwards, because the user may save more meanwhile.
    place.control.until_settled();

    // This is before the first write, after which the node may take its entries for gone, and claim the virtual IP.
    let _hand_over = change.restarts(&place).then(HandOver::begin);
    if has_only_lines {
        match review(&node, &journal, &mut JobReport::default()).await? {
            Some((_, later)) if later.draft.is_some() => return Ok(Some(BUSY_PAUSE)),
            Some((_, later)) if later.entries.edits.is_empty() => {}
            Some((_, later)) if later.is_published && matches!(later.delay(&place), Ok(None)) => {
                change = later;
            }
            _ => return Ok(Some(BUSY_PAUSE)),
        }
    }
    if config_text != files::read(&node.path)? || !change.is_current(&place)? {
        return Ok(Some(BUSY_PAUSE));
    }
    change.make(&place, &mut Journal::read()?, user).await?;
    drop(held);
    Ok(Some(Duration::ZERO))
}

/// A command of the user that runs now may have restored the line on purpose.
async fn correct_own_line(node: &OwnNode, user: &impl User) -> Result<(), Failure> {
    if own_line::is_lost(node)?
        && let Some(_lock) = lock()?
    {
        own_line::correct(node, user).await?;
    }
    Ok(())
}

/// Finds the obstacles, and the change that is due.
async fn review(
    node: &OwnNode,
    journal: &Journal,
    report: &mut JobReport,
) -> Result<Option<(LocalResolver, Change)>, Failure> {
    let own = OwnStatus::ask(node).await?;
    let place = LocalResolver::find()?;
    let survey = Survey::of(node, &place, &own, journal).await?;
    report.obstacles = survey.obstacles;
    report.delay = survey.delay;

    let mut change = Change {
        entries: survey.disabling,
        lines: None,
        statements: survey.statements,
        is_published: own.is_published,
        draft: survey.draft,
    };
    let wildcards = change.entries.names.iter().filter(|name| name.wildcard);
    let domains = Vec::from_iter(wildcards.map(|name| name.hostname.clone()));
    let failed = journal.failures(change.statements).lines;
    let mut left = Vec::new();
    let found = Renewal::find(node, &domains, &own.unreached, &mut left).await;
    report.left_domains = left.iter().map(ToString::to_string).collect();
    match found {
        Ok(Some(lines)) if failed.as_ref() == Some(&lines.summary) => report.leaves_lines = true,
        Ok(lines) => change.lines = lines,
        // A lost quorum or a stopped resolver shows nothing about the lines. The node repeats its request.
        Err(failure) if matches!(failure.exit, Exit::Unavailable | Exit::NotFound) => {
            tracing::info!(error = failure.message, "the derived lines must wait");
            let earlier = stored_report();
            report.leaves_lines = earlier.leaves_lines;
            report.left_domains = earlier.left_domains;
        }
        Err(failure) => {
            tracing::info!(error = failure.message, "cannot renew the derived lines");
            report.leaves_lines = true;
        }
    }
    // Unbound loses entries without a restart, so they do not wait for one. The next round adds the zones.
    if place.unbound_places().is_some() && !change.entries.edits.is_empty() {
        change.lines = None;
    }
    // A draft can last, so the status must name the stale lines meanwhile. A new one is about to be loaded.
    let is_lasting = |draft: &String| {
        let age = files::changed_at(draft.as_ref()).and_then(|time| time.elapsed().ok());
        age.is_none_or(|age| age >= LOADING_TIME)
    };
    report.leaves_lines |= change.lines.is_some() && change.draft.as_ref().is_some_and(is_lasting);
    let is_empty = change.entries.edits.is_empty() && change.lines.is_none();
    Ok((!is_empty).then_some((place, change)))
}

fn turn(place: &LocalResolver, change: &Change, journal: &Journal) -> Turn {
    if !change.is_published {
        return Turn::Soon(BUSY_PAUSE);
    }
    // A hung resolver is a problem of its own, and a restart must be able to show that the new lines do no harm.
    let control = &place.control;
    if change.entries.edits.is_empty()
        && !control.answers()
        && !control.listens_in_separate_network()
    {
        return Turn::Later(Delay::Silent.to_string());
    }
    let turn = match change.cost(place) {
        Cost::Restart if journal.is_repeating() => journal.pacing.turn_after_gap(pacing::now()),
        cost => journal.pacing.turn(cost, pacing::now()),
    };
    if turn != Turn::Now {
        return turn;
    }
    match change.delay(place) {
        Ok(None) => Turn::Now,
        Ok(Some(delay)) => Turn::Later(delay.to_string()),
        Err(failure) => Turn::Later(failure.message),
    }
}

/// What the job learns from the status of its node.
struct OwnStatus {
    outdated: BTreeSet<String>,
    /// Whether the resolver's files have the rows that replace the outdated entries.
    is_published: bool,
    node_addresses: Vec<Address>,
    /// The names that have no way to the resolver.
    unreached: Vec<RecordName>,
}

impl OwnStatus {
    async fn ask(node: &OwnNode) -> Result<Self, Failure> {
        let files = ClientFiles::new(system_directory());
        let client = client_of_node(&files, Some(STATUS_TIME)).await;
        let mut client = client.map_err(|failure| {
            let message = format!("root cannot ask the node there: {}", failure.message);
            Failure::of(reasons::RESOLVER_MANUAL, message)
        })?;
        let nodes = client.status_without_hashes().await?.answer.nodes;
        let own = nodes
            .iter()
            .find(|other| other.id == node.config.id && other.reachable)
            .ok_or_else(|| Failure::of(reasons::SERVICE, "the node does not answer"))?;

        let followed = own.following.iter().find(|report| report.router.is_empty());
        let followed = followed.cloned().unwrap_or_default();
        let published = own.published.as_ref().map_or(0, |file| file.revision);
        let sockets = nodes
            .iter()
            .filter_map(|other| other.address.parse::<SocketAddr>().ok());
        let differences = own.resolver.iter().flat_map(|check| &check.differences);
        Ok(Self {
            unreached: unreached_names(differences),
            is_published: published >= followed.revision,
            outdated: followed.outdated.into_iter().collect(),
            node_addresses: sockets.map(|socket| Address::new(socket.ip())).collect(),
        })
    }
}

fn lock() -> Result<Option<ResolverLock>, Failure> {
    ResolverLock::for_job().map_err(|cause| files::unusable(system_directory(), cause))
}

/// The next [`store`] replaces a report that cannot be read.
fn stored_report() -> JobReport {
    let stored = JobReport::read(&JobReport::path());
    stored.ok().flatten().unwrap_or_default()
}

/// Writes nothing if the report is unchanged.
fn store(report: &JobReport) -> Result<(), Failure> {
    files::write(&JobReport::path(), Some(&reports::json_line(report))).map(drop)
}

/// How long a run waits for its turn. The node then requests the next one.
const RUN_TIME: Duration = Duration::from_secs(15);

/// A node has judged the entries of a loaded file within this time.
const JUDGING_TIME: Duration = Duration::from_secs(1);

/// A user or a deployment that has saved a file restarts the resolver within this time.
const LOADING_TIME: Duration = Duration::from_secs(30);

/// A resolver that its owner restarts is back within this time.
const RESTART_TIME: Duration = Duration::from_secs(10);

const BUSY_PAUSE: Duration = Duration::from_millis(500);
const REQUEST_PAUSE: Duration = Duration::from_millis(100);
const STATUS_TIME: Duration = Duration::from_secs(5);
const ERROR_PAUSE_MIN: Duration = Duration::from_millis(250);
const ERROR_PAUSE_MAX: Duration = Duration::from_secs(30);
