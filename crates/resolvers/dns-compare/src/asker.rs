//! Sends questions to a resolver as a device does, and stays below its rate limit.

use std::cell::{Cell, RefCell};
use std::collections::{BTreeSet, VecDeque};
use std::hash::{BuildHasher as _, RandomState};
use std::net::SocketAddr;
use std::time::Duration;

use futures::future::join_all;
use futures::{StreamExt as _, stream};
use hickory_proto::op::{Message, MessageType, OpCode, Query};
use hickory_proto::rr::Name;
use tokio::time::{Instant, sleep, sleep_until, timeout};

use crate::answer::{Answer, NOERROR, REFUSED, RecordType};
use crate::questions::Question;
use crate::transport::Transport;

/// The resolver that is asked.
#[derive(Clone, Copy, Debug)]
pub struct Server {
    pub address: SocketAddr,
    pub rate_limit: Option<RateLimit>,
}

/// The resolver refuses a client that sends more than `queries` in one `interval`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RateLimit {
    pub queries: usize,
    pub interval: Duration,
}

/// Receives the number of questions that were asked, and the number of all.
pub type Progress<'a> = &'a dyn Fn(usize, usize);

impl RateLimit {
    /// A part of the allowed queries; at least one.
    pub(crate) fn percent(self, percent: usize) -> usize {
        (self.queries.saturating_mul(percent) / 100).max(1)
    }
}

pub(crate) struct Asker {
    pub(crate) server: Server,
    /// When the latest queries were sent or will be sent, under a rate limit.
    turns: RefCell<VecDeque<Instant>>,
    /// `None` until the resolver was examined.
    transport: Cell<Option<Transport>>,
}

impl Asker {
    pub(crate) fn new(server: Server) -> Self {
        Self {
            server,
            turns: RefCell::default(),
            // Such a limit is that of Pi-hole.
            transport: Cell::new(server.rate_limit.map(|_| Transport::Udp)),
        }
    }

    /// An asker for a server whose rate limit may be a guess, and so does not tell its kind.
    pub(crate) fn for_unknown_kind(server: Server) -> Self {
        Self {
            transport: Cell::new(None),
            ..Self::new(server)
        }
    }

    /// An asker whose share of the rate limit includes the queries at the `earlier` times.
    pub(crate) fn after(server: Server, earlier: VecDeque<Instant>) -> Self {
        Self {
            turns: RefCell::new(earlier),
            ..Self::new(server)
        }
    }

    /// The times of the latest queries under a rate limit.
    pub(crate) fn into_turns(self) -> VecDeque<Instant> {
        self.turns.into_inner()
    }

    /// Returns the answers in the order of `questions`.
    pub(crate) async fn ask_all(
        &self,
        questions: &[&Question],
        progress: Progress<'_>,
    ) -> Vec<Answer> {
        if self.transport.get().is_none() {
            self.transport
                .set(Some(Transport::choose(self.server.address).await));
        }
        let mut answers = self.ask_with_retry(questions, progress).await;
        if matches!(self.transport.get(), Some(Transport::Tcp)) {
            self.repeat_empty_cnames(questions, &mut answers).await;
        }
        // Other programs on this machine count towards the same limit.
        if let Some(limit) = self.server.rate_limit
            && answers.iter().any(|answer| answer.code == Some(REFUSED))
            && self.refuses_everything().await
        {
            progress(0, questions.len());
            sleep(limit.interval).await;
            return self.ask_with_retry(questions, progress).await;
        }
        answers
    }

    async fn ask_with_retry(&self, questions: &[&Question], progress: Progress<'_>) -> Vec<Answer> {
        let mut replies = stream::iter(questions.iter().enumerate())
            .map(|(index, question)| async move { (index, self.ask(question, FIRST_WAIT).await) })
            .buffer_unordered(OPEN_MAX);
        let mut numbered = Vec::new();
        while let Some(reply) = replies.next().await {
            numbered.push(reply);
            progress(numbered.len(), questions.len());
        }
        numbered.sort_by_key(|(index, _)| *index);
        let mut answers = Vec::from_iter(numbered.into_iter().map(|(_, answer)| answer));

        let pairs = questions.iter().zip(&mut answers);
        let mut missing = Vec::from_iter(pairs.filter(|(_, answer)| answer.code.is_none()));
        for batch in missing.chunks_mut(OPEN_MAX) {
            let retries = batch.iter_mut().map(|(question, answer)| async move {
                **answer = self.ask(question, SECOND_WAIT).await;
            });
            join_all(retries).await;
            // With an upstream server that is down, the remaining batches would take minutes.
            if batch.iter().all(|(_, answer)| answer.is_failure()) {
                break;
            }
        }
        answers
    }

    /// Asks one at a time for the CNAMEs and their targets that have no data. AdGuard Home joins concurrent upstream
    /// queries for one target, and gives all but the first NOERROR, even for NXDOMAIN.
    async fn repeat_empty_cnames(&self, questions: &[&Question], answers: &mut [Answer]) {
        let targets = BTreeSet::from_iter(answers.iter().filter_map(|answer| answer.alias.clone()));
        for (question, answer) in questions.iter().zip(answers) {
            let may_be_joined = answer.alias.is_some() || targets.contains(&question.name);
            if may_be_joined && answer.code == Some(NOERROR) && !answer.has_data() {
                let alone = self.ask(question, SECOND_WAIT).await;
                if alone.code.is_none() {
                    return;
                }
                *answer = alone;
            }
        }
    }

    pub(crate) async fn ask(&self, question: &Question, wait: Duration) -> Answer {
        if let Some(limit) = self.server.rate_limit {
            sleep_until(self.next_turn(limit)).await;
        }
        let transport = self.transport.get().unwrap_or(Transport::Udp);
        match timeout(wait, exchange(transport, self.server.address, question)).await {
            Ok(Some(reply)) => Answer::of(&reply, question.record_type),
            Ok(None) | Err(_) => Answer::default(),
        }
    }

    fn next_turn(&self, limit: RateLimit) -> Instant {
        let mut turns = self.turns.borrow_mut();
        let mut turn = Instant::now();
        if turns.len() >= limit.percent(RATE_PERCENT)
            && let Some(oldest) = turns.pop_front()
        {
            turn = turn.max(oldest + limit.interval);
        }
        turns.push_back(turn);
        turn
    }

    /// Whether the resolver refuses two questions that need no upstream server.
    async fn refuses_everything(&self) -> bool {
        let localhost = Question {
            name: "localhost".to_owned(),
            record_type: RecordType::A,
        };
        if self.ask(&localhost, SECOND_WAIT).await.code != Some(REFUSED) {
            return false;
        }
        let version = dns_client::ask_over_udp(
            self.server.address,
            None,
            dns_client::Probe::Version.query(),
        );
        let Ok(Ok(reply)) = timeout(SECOND_WAIT, version).await else {
            return false;
        };
        Message::from_vec(&reply)
            .is_ok_and(|reply| u16::from(reply.metadata.response_code) == REFUSED)
    }
}

/// `None` if no valid reply arrives.
async fn exchange(
    transport: Transport,
    server: SocketAddr,
    question: &Question,
) -> Option<Message> {
    let [high, low, ..] = RandomState::new().hash_one(()).to_be_bytes();
    let id = u16::from_be_bytes([high, low]);
    let name = Name::from_labels(question.name.split('.').map(str::as_bytes)).ok()?;
    let mut query = Message::new(id, MessageType::Query, OpCode::Query);
    query.metadata.recursion_desired = true;
    query.add_query(Query::query(name, question.record_type.on_wire()));
    let query = query.to_vec().ok()?;

    let bytes = transport.exchange(server, &query).await.ok()?;
    let reply = Message::from_vec(&bytes).ok()?;
    let is_reply = reply.metadata.id == id && reply.metadata.message_type == MessageType::Response;
    is_reply.then_some(reply)
}

/// The queries that are open at a time. dnsmasq forwards at most 150 at a time, for all devices.
const OPEN_MAX: usize = 32;

/// The wait for a reply: first enough for local data and a fast upstream server, then for a slow one.
pub(crate) const FIRST_WAIT: Duration = Duration::from_millis(300);
pub(crate) const SECOND_WAIT: Duration = Duration::from_secs(2);

/// The part of a rate limit that is used. The node takes up to 36% of the default limit.
const RATE_PERCENT: usize = 60;
