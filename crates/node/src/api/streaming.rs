//! Streams long responses in chunks, created from one frozen view as the client reads them.
//!
//! Only a few chunks are created at a time, on separate threads, and each response holds at most one chunk and its
//! view. So many slow readers do not delay other calls.

use super::grpc_status;
use futures::{Stream, StreamExt as _, TryStreamExt as _, stream};
use hosts::{Host, HostId, Hostname, Projection, Query};
use hosts_formats::Export;
use node_config::limits;
use proto::v1;
use raft_store::Applied;
use raft_store::blocking::run_blocking;
use raft_store::disk::Work;
use std::collections::{BTreeMap, BTreeSet};
use std::pin::Pin;
use std::sync::Arc;
use tokio::sync::Semaphore;
use tonic::Status;

/// A stream of response messages.
///
/// Methods of a service name this type, not `Self::…Stream`: for each of those, the compiler proves again that the
/// whole service is `Send`, which takes a third of a second.
pub(super) type AnswerStream<T> = Pin<Box<dyn Stream<Item = Result<T, Status>> + Send>>;

/// Creates the chunks of long responses.
#[derive(Clone, Debug)]
pub(super) struct ResponseStreams {
    permits: Arc<Semaphore>,
    work: Work,
}

/// Selects the hosts of a view, and holds the position in the list.
#[derive(Debug)]
pub(super) struct Selection {
    /// The view when the call was answered.
    pub(super) view: Arc<Applied>,
    /// The search query.
    pub(super) query: Query,
    /// Number of matching hosts to skip first.
    pub(super) skip: usize,
    /// Maximum number of further hosts.
    pub(super) left: usize,
    /// The last returned host.
    pub(super) after: Option<Arc<Host>>,
    /// Present if the other hosts of each returned hostname follow the list.
    pub(super) whole_names: Option<WholeNames>,
}

/// The hosts that complete the hostnames of a list.
#[derive(Debug, Default)]
pub(super) struct WholeNames {
    /// The hostnames of the list so far.
    seen: BTreeSet<Hostname>,
    /// Their hosts that the list has not returned.
    missing: BTreeMap<HostId, Arc<Host>>,
}

impl WholeNames {
    /// Notes the hosts of `page`. After the end of the list, fills it with missing hosts.
    fn complete(&mut self, page: &mut Vec<Arc<Host>>, hosts: &Projection) {
        if page.is_empty() {
            let missing = std::iter::from_fn(|| self.missing.pop_first());
            page.extend(missing.take(limits::LIST_PAGE).map(|(_, host)| host));
            return;
        }
        for host in &*page {
            if self.seen.insert(host.hostname.clone()) {
                let others = hosts.with_hostname(&host.hostname);
                self.missing
                    .extend(others.map(|other| (other.id, Arc::clone(other))));
            }
            self.missing.remove(&host.id);
        }
    }
}

impl Selection {
    /// All hosts of a view.
    pub(super) fn of(view: &Arc<Applied>) -> Self {
        Self {
            view: Arc::clone(view),
            query: Query::default(),
            skip: 0,
            left: usize::MAX,
            after: None,
            whole_names: None,
        }
    }

    /// Returns the next page; an empty page is the end.
    fn page(&mut self) -> Vec<Arc<Host>> {
        let hosts = &self.view.projection;
        let matching = hosts.search_after(&self.query, self.after.as_deref());
        let page = matching
            .skip(std::mem::take(&mut self.skip))
            .take(self.left.min(limits::LIST_PAGE))
            .cloned();
        let mut page: Vec<_> = page.collect();
        self.left -= page.len();
        self.after = page.last().cloned().or_else(|| self.after.take());
        if let Some(whole_names) = &mut self.whole_names {
            whole_names.complete(&mut page, hosts);
        }
        page
    }
}

impl ResponseStreams {
    pub(super) fn new(work: Work) -> Self {
        let permits = Arc::new(Semaphore::new(limits::RENDERS_AT_ONCE));
        Self { permits, work }
    }

    /// Streams the selected hosts in the order of lists.
    pub(super) fn entries<T: Send + 'static>(
        &self,
        selection: Selection,
        message: impl Fn(v1::HostEntry) -> T + Send + Copy + 'static,
    ) -> AnswerStream<T> {
        let pages = self.repeat(selection, |selection| {
            let page = selection.page();
            (!page.is_empty()).then_some(page)
        });
        let one = move |host: Arc<Host>| Ok(message(host.as_ref().into()));
        pages
            .map_ok(move |page| stream::iter(page.into_iter().map(one)))
            .try_flatten()
            .boxed()
    }

    /// Streams an exported file in chunks. `view` has the exported hosts, and frees them after `export`.
    pub(super) fn pieces(
        &self,
        export: Export,
        view: Arc<Applied>,
    ) -> AnswerStream<v1::ExportHostsResponse> {
        let chunk = |piece: Vec<u8>| v1::ExportHostsResponse {
            chunk: piece.into(),
        };
        let next = |(export, _view): &mut (Export, Arc<Applied>)| export.next();
        self.repeat((export, view), next).map_ok(chunk).boxed()
    }

    /// Streams the results of `next` until it returns `None`.
    fn repeat<S: Send + 'static, P: Send + 'static>(
        &self,
        state: S,
        next: fn(&mut S) -> Option<P>,
    ) -> impl Stream<Item = Result<P, Status>> + Send + use<S, P> {
        let Self { permits, work } = self.clone();
        stream::try_unfold(state, move |mut state| {
            let permits = Arc::clone(&permits);
            async move {
                let turn = permits
                    .acquire_owned()
                    .await
                    .map_err(grpc_status::internal)?;
                let made = run_blocking(work, move || {
                    // The work keeps the permit if the call is cancelled meanwhile.
                    let _turn = turn;
                    next(&mut state).map(|piece| (piece, state))
                });
                made.await.map_err(grpc_status::internal)
            }
        })
    }
}

#[cfg(test)]
mod tests;
