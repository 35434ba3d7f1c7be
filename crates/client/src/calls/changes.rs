//! Lists and undoes accepted changes, and streams new ones with failover to another node.

use super::{History, malformed, parsed};
use crate::retry::{self, Verdict};
use crate::{Answer, CHANGE, Call, Client, Committed, READ, Request, STREAM};
use hosts::{Revision, Timestamp};
use proto::convert::{
    Consistency, FailoverFilter, ListChanges, ReceivedChange, Undo, timestamp_to_wire,
};
use proto::history;
use reports::failure::{Exit, Failure};
use reports::undo::{TriedUndo, Undone};
use std::time::Duration;
use tokio::time::{Instant, sleep};
use tonic::codec::Streaming;

/// Time to resume a broken stream on any node, without `--timeout`: longer than an election, or the start of a router.
const RESUME: Duration = Duration::from_secs(120);
/// Pause between two rounds over all nodes.
const PAUSE: Duration = Duration::from_millis(250);

impl Client {
    /// Lists changes that the cluster still keeps, the oldest first.
    pub async fn list_changes(
        &mut self,
        query: &ListChanges,
    ) -> Result<Answer<Vec<ReceivedChange>>, Failure> {
        let message = history::ListChangesRequest::from(query);
        let add = |(partial, all): &mut (PartialChange, Vec<_>),
                   history::ListChangesResponse { change }| {
            all.extend(partial.add(change.ok_or_else(|| malformed("a change is missing"))?)?);
            Ok(())
        };
        let answer = self.collect("list changes", STREAM, message, History::list_changes, add);
        Ok(answer.await?.map(|(_, all)| all))
    }

    /// The last revision that was committed at `time` or before.
    pub async fn revision_at(
        &mut self,
        time: Timestamp,
        consistency: Consistency,
    ) -> Result<Revision, Failure> {
        let message = history::FindRevisionRequest {
            time: Some(timestamp_to_wire(time)),
            consistency: consistency.to_wire(),
        };
        let what = format!("find the revision of {time}");
        let answer = self.read(&what, READ, message, History::find_revision);
        Ok(Revision::new(answer.await?.revision))
    }

    /// Undoes the change at `revision`, as a new change. With `partial`, hosts that were changed again are left out.
    pub async fn undo(
        &mut self,
        revision: Revision,
        partial: bool,
        request: &Request,
    ) -> Result<Committed<Undone>, Failure> {
        let message = history::UndoChangeRequest::from(Undo {
            revision,
            partial,
            dry_run: false,
        });
        let what = format!("undo revision {revision}");
        let answer = self.change(&what, &request.key, CHANGE, message, History::undo_change);
        let answer = answer.await?.try_map(parsed)?;
        // The answer does not tell records from hosts.
        let done = self
            .finish(&request.comparing(true), answer.revision)
            .await?;
        Ok(done.map(|done| Undone::new(revision, &answer.value, done)))
    }

    /// Computes what [`Client::undo`] would change, without changing anything.
    pub async fn try_undo(
        &mut self,
        revision: Revision,
        partial: bool,
    ) -> Result<TriedUndo, Failure> {
        let message = history::UndoChangeRequest::from(Undo {
            revision,
            partial,
            dry_run: true,
        });
        let what = format!("try the undo of revision {revision}");
        let answer = self.read(&what, READ, message, History::undo_change);
        let result = parsed(answer.await?)?;
        Ok(TriedUndo::new(revision, &result, self.take_all_warnings()))
    }

    /// Streams every change after the revision `after`; `None`: from now on. With `failover`, only those with a
    /// verdict or a move.
    pub const fn watch_changes(
        &mut self,
        after: Option<Revision>,
        failover: Option<FailoverFilter>,
        consistency: Consistency,
    ) -> Changes<'_> {
        Changes {
            client: self,
            after,
            failover,
            consistency,
            stream: None,
            was_open: false,
        }
    }
}

/// A stream of changes: in order, without gaps or duplicates, also after a failover.
pub struct Changes<'a> {
    client: &'a mut Client,
    /// The last received revision; `None` before the first answer.
    after: Option<Revision>,
    failover: Option<FailoverFilter>,
    consistency: Consistency,
    stream: Option<(Streaming<history::WatchChangesResponse>, PartialChange)>,
    /// A stream that was open once is resumed; a first one that fails is an error.
    was_open: bool,
}

impl Changes<'_> {
    /// Learns the present nodes of the cluster, as [`Client::discover`] does, and uses them to resume the stream.
    pub async fn discover(&mut self) {
        self.client.discover().await;
        self.client.add_learned_nodes();
    }

    /// Waits for the next changes. The list is empty if a node only reports its progress.
    ///
    /// # Errors
    /// When no node resumes the stream in time, or the cluster no longer has the changes after the last received one.
    pub async fn next(&mut self) -> Result<Vec<ReceivedChange>, Failure> {
        loop {
            let (mut stream, mut partial) = match self.stream.take() {
                Some(open) => open,
                None => (self.open().await?, PartialChange::default()),
            };
            match stream.message().await {
                Ok(Some(history::WatchChangesResponse { changes, through })) => {
                    let mut found = Vec::new();
                    for piece in changes {
                        found.extend(partial.add(piece)?);
                    }
                    self.after = Some(Revision::new(through));
                    self.stream = Some((stream, partial));
                    return Ok(found);
                }
                Ok(None) => tracing::info!("the stream has ended: trying the next node"),
                Err(status) => self.check_resumable(status)?,
            }
            if let Some(network) = self.client.network() {
                network.connected = None;
            }
        }
    }

    /// Returns an error if no node can resume the stream after this status.
    fn check_resumable(&mut self, status: tonic::Status) -> Result<(), Failure> {
        let Some(connection) = self.client.network().and_then(|it| it.connected.as_ref()) else {
            return Ok(());
        };
        let answer = Some(Err::<(), _>(status));
        match retry::classify(answer, &connection.tls_outcome, false) {
            Verdict::Settled(failure) | Verdict::Refused(failure) => Err(failure),
            Verdict::Answered(()) => Ok(()),
            Verdict::Elsewhere(failure) => {
                tracing::info!(?failure, "the stream broke: trying the next node");
                Ok(())
            }
        }
    }

    /// Opens a stream after the last received revision. The first one is an ordinary read; later ones are retried for
    /// [`RESUME`].
    async fn open(&mut self) -> Result<Streaming<history::WatchChangesResponse>, Failure> {
        let message = history::WatchChangesRequest {
            after: self.after.map(Revision::get),
            consistency: self.consistency.to_wire(),
            failover: self.failover.as_ref().map(FailoverFilter::to_wire),
            records: true,
        };
        let call = Call::read("watch changes", self.client.limit(READ));
        let give_up = Instant::now() + self.client.limit(RESUME);
        loop {
            let answer = self
                .client
                .answer(call, message.clone(), History::watch_changes);
            match answer.await {
                Ok(answer) => {
                    self.was_open = true;
                    return Ok(answer.value);
                }
                Err(failure) if !self.was_open || Instant::now() >= give_up => return Err(failure),
                // A TLS error of another node is not final: the first node was trusted, and may return. An expired
                // client certificate is final, because every node rejects it.
                Err(failure)
                    if failure.exit != Exit::Unavailable
                        && (!failure.reason.is_about_tls()
                            || self
                                .client
                                .network()
                                .is_none_or(|it| it.tls.check_own().is_err())) =>
                {
                    return Err(failure);
                }
                Err(_) => sleep(PAUSE).await,
            }
        }
    }
}

/// A large change, of which only some messages have arrived.
#[derive(Default)]
pub struct PartialChange(Option<ReceivedChange>);

impl PartialChange {
    /// Adds a message, and returns the change if it is complete.
    pub fn add(&mut self, piece: history::Change) -> Result<Option<ReceivedChange>, Failure> {
        let piece: ReceivedChange = parsed(piece)?;
        let change = match self.0.take() {
            None => piece,
            Some(begun) if begun.revision != piece.revision => {
                return Err(malformed("a change is incomplete"));
            }
            // Only the last message has verdicts and moves.
            Some(ReceivedChange {
                mut differences, ..
            }) => {
                differences.extend(piece.differences);
                ReceivedChange {
                    differences,
                    ..piece
                }
            }
        };
        if change.more {
            self.0 = Some(change);
            return Ok(None);
        }
        Ok(Some(change))
    }
}
