//! Runs `router-hosts log`, `watch`, `undo` and `host history`.

use super::host::resolve;
use super::prompt::{self, Confirmation};
use super::without_quorum::consistency_of;
use super::{moving, wait};
use crate::args::history::{Log, Undo, Watch};
use crate::args::host::HostRef;
use crate::output::Follower;
use client::output::{Output, abandoned};
use client::signals::Interrupt;
use client::{Client, View};
use hosts::{ChangeSearch, Command, Host, HostEdit, HostId, Reversal, Revision};
use proto::convert::{Consistency, FailoverFilter, ListChanges, ReceivedChange};
use reports::escape_controls;
use reports::failure::{Exit, Failure, reasons};
use reports::history::{ChangeView, Changes};
use std::collections::BTreeMap;
use std::pin::pin;
use std::time::{Duration, Instant};

/// Default of `--limit`: one or two screens.
const LISTED: usize = 50;

pub(super) async fn log(log: Log, client: &mut Client, output: &Output) -> Result<(), Failure> {
    let Log {
        since,
        limit,
        search,
        follow,
        only,
        read,
    } = log;
    let consistency = consistency_of(read, client).await?;
    let limit = limit.and_then(|limit| usize::try_from(limit).ok());
    let page = ListChanges {
        after: since,
        limit: limit.or(since.is_none().then_some(LISTED)),
        consistency,
        failover: only.filter(),
        search: search.as_deref().map(ChangeSearch::new),
        ..ListChanges::ALL
    };
    let found = client.list_changes(&page).await?;
    if !follow {
        return output.report(&Changes(views(&found.value)));
    }
    let mut follower = Follower::new(output);
    match follower.changes(&views(&found.value))? {
        true => print_new(found.revision, page.failover, consistency, client, follower).await,
        false => Ok(()),
    }
}

pub(super) async fn watch(
    watch: Watch,
    client: &mut Client,
    output: &Output,
) -> Result<(), Failure> {
    let Watch { from, only, read } = watch;
    let consistency = consistency_of(read, client).await?;
    let follower = Follower::new(output);
    print_new(from, only.filter(), consistency, client, follower).await
}

/// Prints every new change until the reader closes the pipe.
async fn print_new(
    after: Option<Revision>,
    failover: Option<FailoverFilter>,
    consistency: Consistency,
    client: &mut Client,
    mut follower: Follower,
) -> Result<(), Failure> {
    let mut changes = client.watch_changes(after, failover, consistency);
    let mut abandoned = pin!(abandoned());
    let mut discovered: Option<Instant> = None;
    loop {
        let found = tokio::select! {
            found = changes.next() => found?,
            () = &mut abandoned => return Ok(()),
        };
        if !follower.changes(&views(&found))? {
            return Ok(());
        }
        if discovered.is_none_or(|last| last.elapsed() > DISCOVERY_INTERVAL) {
            changes.discover().await;
            discovered = Some(Instant::now());
        }
    }
}

/// How often `watch` asks for the nodes of the cluster, at most. It may run for longer than they stay.
const DISCOVERY_INTERVAL: Duration = Duration::from_secs(10);

/// `host history`: the changes of one host.
pub(super) async fn of_host(
    host: HostRef,
    consistency: Consistency,
    client: &mut Client,
    output: &Output,
) -> Result<(), Failure> {
    let mut query = ListChanges {
        consistency,
        ..ListChanges::ALL
    };
    let (id, name) = match host.clone() {
        HostRef::Id(id) => (Some(id), None),
        HostRef::Name(name) => (None, Some(name)),
        HostRef::Either(id, name) => (Some(id), Some(name)),
        HostRef::At(..) | HostRef::Wildcard(..) => {
            (Some(last_selected(&host, &query, client).await?), None)
        }
    };
    let mut found = Vec::new();
    if let Some(id) = id {
        query.host = Some(hosts::HostRef::Id(id));
        found = client.list_changes(&query).await?.value;
    }
    if let Some(name) = name.filter(|_| found.is_empty()) {
        query.host = Some(hosts::HostRef::Name(name));
        match client.list_changes(&query).await {
            Ok(answer) => found = answer.value,
            // The text was probably meant as an id: that host has no changes.
            Err(failure) if id.is_some() && failure.exit == Exit::NotFound => {}
            Err(failure) => return Err(resolve::with_selection(failure, &host, client).await),
        }
    }
    output.report(&Changes(views(&found)))
}

/// The host that `named` selects, or selected last in the history. `all` lists the whole history.
async fn last_selected(
    named: &HostRef,
    all: &ListChanges,
    client: &mut Client,
) -> Result<HostId, Failure> {
    let view = View {
        consistency: all.consistency,
        at: None,
    };
    let missing = match resolve::host(client, named, view).await {
        Err(failure) if failure.exit == Exit::NotFound => failure,
        found => return found.map(|host| host.value.id),
    };
    let changes = client.list_changes(all).await?.value;
    let differences = changes.iter().rev().flat_map(|change| &change.differences);
    let mut earlier = differences.filter_map(|difference| difference.before.as_deref());
    let last = earlier.find(|host| resolve::selects(named, host));
    last.map(|host| host.id).ok_or(missing)
}

fn views(changes: &[ReceivedChange]) -> Vec<ChangeView> {
    changes.iter().map(ChangeView::from).collect()
}

pub(super) async fn undo(undo: Undo, client: &mut Client, output: &Output) -> Result<(), Failure> {
    let Undo {
        revision: undone,
        partial,
        dry_run,
        moves,
        change,
    } = undo;
    moves.give_to(client);
    // The history contains only committed changes.
    client.enter(None);
    let undone = match undone {
        // After an earlier attempt, a failure must say that the outcome is unknown.
        Some(revision) if dry_run || change.request_since.is_some() => revision,
        Some(revision) => {
            confirm_in_paused_pair(revision, partial, client).await?;
            revision
        }
        None if dry_run => last_change(View::default(), client).await?.revision,
        None => confirm_last(partial, client).await?,
    };
    if dry_run {
        let tried = client.try_undo(undone, partial).await?;
        output.warn(&tried.warnings);
        return output.report(&tried);
    }
    let request = wait::request(&change, client)?;
    output.committed(client.undo(undone, partial, &request).await?)
}

/// The last change of hosts or records, if it is recent and the history has its differences.
async fn last_change(view: View, client: &mut Client) -> Result<ReceivedChange, Failure> {
    let recent = ListChanges {
        limit: Some(LISTED),
        consistency: view.consistency,
        ..ListChanges::ALL
    };
    let changes = client.list_changes(&recent).await?.value;
    let last = changes
        .into_iter()
        .rfind(|change| change.hosts > 0 || change.records > 0);
    last.filter(|change| !change.differences.is_empty())
        .ok_or_else(|| Failure::usage(NO_REVISION).hint("find it with `router-hosts log`"))
}

/// Asks whether to undo the last change, which may be that of someone else. Returns its revision.
async fn confirm_last(partial: bool, client: &mut Client) -> Result<Revision, Failure> {
    let mut prerequisites = client.prerequisites().await?;
    let last = last_change(prerequisites.view(), client).await?;
    let line = ChangeView::from(&last).line();
    if !Confirmation::given().has_terminal() {
        return Err(Failure::usage(NO_REVISION).hint(format!(
            "run `router-hosts undo {}` to reverse the last change of names:\n  {line}",
            last.revision
        )));
    }

    moving::foresee(&mut prerequisites, client, |rows| {
        reversal(&last, partial, rows)
    })
    .await?;
    let question = prerequisites.question("Undo it?", "A yes undoes that change.");
    let question = escape_controls(&format!("The last change of names:\n  {line}\n{question}"));
    if !prompt::affirms(&question, &mut Interrupt::watch()).await? {
        return Err(Failure::of(reasons::DECLINED, "nothing is undone"));
    }
    client.fulfil(prerequisites).await?;
    Ok(last.revision)
}

/// Asks at once about continuing alone, and about the move that the undo of `revision` needs.
async fn confirm_in_paused_pair(
    revision: Revision,
    partial: bool,
    client: &mut Client,
) -> Result<(), Failure> {
    let mut prerequisites = client.prerequisites().await?;
    if !prerequisites.is_paused() {
        return Ok(());
    }
    let all = ListChanges {
        consistency: Consistency::Local,
        ..ListChanges::ALL
    };
    let changes = client.list_changes(&all).await?.value;
    if let Some(change) = changes.iter().find(|change| change.revision == revision) {
        moving::foresee(&mut prerequisites, client, |rows| {
            reversal(change, partial, rows)
        })
        .await?;
    }
    client.confirm(prerequisites).await
}

/// The edits by which an undo of `change` restores its rows. `None` if it would fail because a row has changed again.
fn reversal(change: &ReceivedChange, partial: bool, rows: &[Host]) -> Option<Command> {
    let present = BTreeMap::from_iter(rows.iter().map(|row| (row.id, &row.fields)));
    let mut edits = Vec::new();
    for difference in &change.differences {
        let id = difference.id()?;
        let now = present.get(&id).copied();
        match difference.reversal(now) {
            Reversal::Restore(fields) if now.is_some() => {
                edits.push(HostEdit::Replace { id, fields })
            }
            Reversal::Restore(fields) => edits.push(HostEdit::Add(fields)),
            Reversal::Delete => edits.push(HostEdit::Delete { id, expected: None }),
            Reversal::Conflict if partial => {}
            Reversal::Conflict => return None,
        }
    }
    Some(Command::Edits(edits))
}

const NO_REVISION: &str = "nothing is undone: name the revision of a change";
