//! The DNS proxy of `dev`: forwards each message unchanged to a running node, unless a fault affects its name or the
//! target of a CNAME in the reply.

mod upstream;

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use hickory_proto::op::{Message, MessageType, OpCode, Query, ResponseCode};
use hickory_proto::rr::{Name, RData, Record, RecordType};
use identity::clock::{Clock as _, SystemClock};
use parking_lot::{MappedMutexGuard, Mutex, MutexGuard};
use tokio::io::copy_bidirectional;
use tokio::net::{TcpListener, TcpStream, UdpSocket};
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};

use super::absorbed::AbsorbedFaults;
use super::fault::{ActiveFault, DnsFault, DnsFaultKind, Effect, STALE_TYPES, patterns, reply_to};
use super::queries::{QueryFilter, QueryLog, has_record, is_assertion, name_text, result_of};
use crate::dns_transport::{ask_by_tcp, ask_by_udp, read_message, write_message};
use crate::output::{FaultReport, QueryList};

/// What the tasks of the proxy share.
#[derive(Debug)]
pub(crate) struct Proxy {
    state: Mutex<State>,
    /// The server for the names that the cluster lacks. The proxy asks no other server than this one and the nodes.
    upstream: Option<SocketAddr>,
}

#[derive(Debug)]
struct State {
    /// The DNS ports of the nodes that run, in the order in which they are asked.
    nodes: Vec<SocketAddr>,
    /// By their names.
    faults: BTreeMap<String, ActiveFault>,
    /// The faults that have ended before a query met them, and that [`Proxy::report_unmet`] has not returned yet.
    unmet: BTreeSet<String>,
    /// Those that it has returned.
    reported: BTreeSet<String>,
    absorbed: AbsorbedFaults,
    /// Whether a fault has ever begun.
    had_fault: bool,
    queries: QueryLog,
}

#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(super) enum Transport {
    Udp,
    Tcp,
}

/// A reply, and the connection to the node if more messages follow there.
type Reply = (Vec<u8>, Option<TcpStream>);

impl Proxy {
    pub(super) fn new(nodes: Vec<SocketAddr>, upstream: Option<SocketAddr>) -> Self {
        let (faults, unmet, reported, queries) = Default::default();
        let state = Mutex::new(State {
            nodes,
            faults,
            unmet,
            reported,
            absorbed: AbsorbedFaults::default(),
            had_fault: false,
            queries,
        });
        Self { state, upstream }
    }

    /// The selected ones among the last queries.
    pub(crate) fn queries(&self, filter: &QueryFilter) -> QueryList {
        self.state.lock().queries.list(filter)
    }

    /// How many queries the active fault of this name has affected. Unlike the list, this count forgets none.
    pub(crate) fn affected_queries(&self, name: &str) -> u64 {
        self.active().get(name).map_or(0, ActiveFault::queries)
    }

    pub(crate) const fn has_upstream(&self) -> bool {
        self.upstream.is_some()
    }

    /// Whether a fault has begun that shares a name with `pattern`.
    pub(crate) fn had_fault_of(&self, pattern: &str) -> bool {
        self.state
            .lock()
            .queries
            .first_after_fault(pattern)
            .is_some()
    }

    /// Sets the nodes that run. Those that have just started are asked last.
    pub(crate) fn set_nodes(&self, running: &[SocketAddr]) {
        let nodes = &mut self.state.lock().nodes;
        nodes.retain(|node| running.contains(node));
        for node in running {
            if !nodes.contains(node) {
                nodes.push(*node);
            }
        }
    }

    /// Begins a fault, in place of an earlier one of the same name.
    ///
    /// # Errors
    /// The reason why it cannot begin.
    pub(crate) async fn begin(&self, fault: &DnsFault) -> Result<FaultReport, String> {
        let DnsFault { name, kind, .. } = fault;
        let mut answers = Vec::new();
        if *kind == DnsFaultKind::Stale {
            for asked in STALE_TYPES {
                let answer = self.present_answer(name, asked).await;
                answers.push(answer.ok_or_else(|| format!("no server answers for {name}"))?);
            }
        }
        let fault = ActiveFault::new(fault.clone(), answers);
        let report = fault.report();
        let mut faults = self.active();
        if faults.len() == FAULTS_MAX && !faults.contains_key(name) {
            return Err(format!("{FAULTS_MAX} names have a fault already"));
        }
        let replaced = faults.insert(name.clone(), fault);
        drop(faults);
        let mut state = self.state.lock();
        state.had_fault = true;
        state.queries.begin_fault(name);
        state.unmet.extend(replaced.and_then(|fault| fault.unmet()));
        Ok(report)
    }

    /// Locks the record of the faults that a C library absorbs.
    pub(crate) fn absorbed(&self) -> MappedMutexGuard<'_, AbsorbedFaults> {
        MutexGuard::map(self.state.lock(), |state| &mut state.absorbed)
    }

    /// Whether a fault has ever begun.
    pub(crate) fn had_fault(&self) -> bool {
        self.state.lock().had_fault
    }

    /// Whether the nodes and the upstream server say that no name of this pattern exists.
    pub(crate) async fn is_unknown(&self, pattern: &str) -> bool {
        // A domain exists if a name below it does.
        let name = pattern.trim_start_matches("*.");
        let Some(query) = query_for(name, RecordType::A).filter(|_| name != "*") else {
            return false;
        };
        let denies = |reply: Option<Reply>| {
            let reply = reply.and_then(|(bytes, _)| Message::from_vec(&bytes).ok());
            reply.is_some_and(|reply| {
                reply.metadata.response_code == ResponseCode::NXDomain && reply.answers.is_empty()
            })
        };
        denies(self.ask_nodes(&query, Transport::Udp).await)
            && match self.upstream {
                Some(server) => denies(ask_server(server, &query, Transport::Udp).await),
                None => true,
            }
    }

    /// The active and the ended faults that no query has met.
    pub(crate) fn unmet_faults(&self) -> BTreeSet<String> {
        let state = self.state.lock();
        let active = state.faults.values().filter_map(ActiveFault::unmet);
        active
            .chain(state.unmet.union(&state.reported).cloned())
            .collect()
    }

    /// The faults that have ended since the last call, and that no query has met.
    pub(crate) fn report_unmet(&self) -> BTreeSet<String> {
        let mut state = self.state.lock();
        let unmet = std::mem::take(&mut state.unmet);
        state.reported.extend(unmet.iter().cloned());
        unmet
    }

    /// The active faults.
    pub(crate) fn faults(&self) -> Vec<FaultReport> {
        self.active().values().map(ActiveFault::report).collect()
    }

    /// Locks the faults, without those whose time is over.
    fn active(&self) -> MappedMutexGuard<'_, BTreeMap<String, ActiveFault>> {
        MutexGuard::map(self.state.lock(), |State { faults, unmet, .. }| {
            let over = faults.extract_if(.., |_, fault| fault.is_over());
            unmet.extend(over.filter_map(|(_, fault)| fault.unmet()));
            faults
        })
    }

    /// Ends the fault of this name, if there is one.
    pub(crate) fn end(&self, name: &str) -> Option<FaultReport> {
        let fault = self.active().remove(name)?;
        self.absorbed().heal(name);
        self.state.lock().unmet.extend(fault.unmet());
        Some(fault.report())
    }

    pub(super) async fn serve_udp(self: Arc<Self>, socket: UdpSocket) {
        let (socket, mut queries) = (Arc::new(socket), JoinSet::new());
        let mut buffer = vec![0; dns_client::DATAGRAM_BYTES_MAX];
        loop {
            tokio::select! {
                received = socket.recv_from(&mut buffer), if queries.len() < PENDING_MAX => {
                    // Such an error concerns one datagram, which its sender repeats.
                    let Ok((length, client)) = received else { continue };
                    let query = buffer.get(..length).unwrap_or_default().to_vec();
                    let (proxy, socket) = (Arc::clone(&self), Arc::clone(&socket));
                    queries.spawn(async move {
                        if let Some((reply, _)) = proxy.answer(&query, Transport::Udp).await {
                            socket.send_to(&reply, client).await.ok();
                        }
                    });
                }
                Some(_) = queries.join_next() => {}
            }
        }
    }

    pub(super) async fn serve_tcp(self: Arc<Self>, listener: TcpListener) {
        let mut connections = JoinSet::new();
        loop {
            tokio::select! {
                accepted = listener.accept(), if connections.len() < PENDING_MAX => match accepted {
                    Ok((client, _)) => _ = connections.spawn(Arc::clone(&self).converse(client)),
                    // This process may have no free file descriptor.
                    Err(_) => sleep(ACCEPT_PAUSE).await,
                },
                // An error ends only its connection, which the client notices.
                Some(_) = connections.join_next() => {}
            }
        }
    }

    async fn converse(self: Arc<Self>, mut client: TcpStream) -> io::Result<()> {
        loop {
            let query = timeout(IDLE_LIMIT, read_message(&mut client)).await??;
            let Some((reply, node)) = self.answer(&query, Transport::Tcp).await else {
                continue;
            };
            timeout(IDLE_LIMIT, write_message(&mut client, &reply)).await??;
            if let Some(mut node) = node {
                return timeout(IDLE_LIMIT, copy_bidirectional(&mut client, &mut node))
                    .await?
                    .map(drop);
            }
        }
    }

    /// The reply to a message; `None` if it gets none.
    async fn answer(&self, bytes: &[u8], transport: Transport) -> Option<Reply> {
        // The QR bit: an answer to an answer could start a loop.
        if bytes.len() < HEADER_BYTES || bytes.get(2)? & 0x80 != 0 {
            return None;
        }
        // A node answers the messages that cannot be parsed.
        let query = Message::from_vec(bytes).ok();
        let affected = query.as_ref();
        let affected = affected.filter(|query| query.metadata.op_code == OpCode::Query);
        let question = affected.and_then(|query| query.queries.first());
        let now = SystemClock.now();
        let is_assertion = affected.is_some_and(is_assertion);
        let number = question.map(|question| {
            self.state
                .lock()
                .queries
                .add(now, question, transport, is_assertion)
        });
        let (mut tried, mut forwarded) = (Vec::new(), None);
        let mut effect = affected
            .and_then(|query| self.effect(query, question?.name(), &[], transport, &mut tried));
        if effect.is_none() {
            forwarded = self.forward(bytes, transport).await;
            if let Some((number, (reply, _))) = number.zip(forwarded.as_ref()) {
                self.state.lock().queries.follow(number, reply);
            }
            effect = affected.and_then(|query| {
                self.effect_on_targets(query, &forwarded.as_ref()?.0, transport, &mut tried)
            });
        }
        let (effect, mut fault) = effect.unzip();
        if let (Some(Effect::Reply(old)), Some("stale"), Some(name)) =
            (&effect, fault, tried.last())
        {
            if self.is_present(bytes, old).await {
                fault = None;
            } else if let Some(stale) = self.state.lock().faults.get_mut(name) {
                stale.count(is_assertion);
            }
        }
        if let Some(number) = number {
            self.state
                .lock()
                .queries
                .end(number, "pending", fault, false);
        }
        if !is_assertion && let Some(query) = affected {
            let fault_name = fault.and(tried.last()).map(String::as_str);
            self.absorbed().note(query, fault_name);
        }
        let reply = self.reply(bytes, query, transport, effect, forwarded).await;
        if let Some(number) = number {
            let result = reply
                .as_ref()
                .map_or("unanswered", |(reply, _)| result_of(reply));
            let has_record = reply.as_ref().is_some_and(|(reply, _)| has_record(reply));
            self.state
                .lock()
                .queries
                .end(number, result, fault, has_record);
        }
        reply
    }

    /// Whether `query` would get the code and the records of `old` without a fault, in any order and with any TTL.
    async fn is_present(&self, query: &[u8], old: &Message) -> bool {
        let covers = |a: &Message, b: &Message| {
            (b.answers.iter()).all(|one| a.answers.iter().any(|it| it.data == one.data))
        };
        let reply = self.forward(query, Transport::Tcp).await;
        let reply = reply.and_then(|(bytes, _)| Message::from_vec(&bytes).ok());
        reply.is_some_and(|new| {
            new.metadata.response_code == old.metadata.response_code
                && covers(&new, old)
                && covers(old, &new)
        })
    }

    /// The reply after the effect of a fault; without an effect, the reply that is `forwarded`.
    async fn reply(
        &self,
        bytes: &[u8],
        query: Option<Message>,
        transport: Transport,
        effect: Option<Effect>,
        mut forwarded: Option<Reply>,
    ) -> Option<Reply> {
        let reply = match effect {
            Some(Effect::Ignore) => return None,
            Some(Effect::Reply(reply)) => reply,
            effect => {
                if let Some(Effect::Forward { after_ms }) = effect {
                    sleep(Duration::from_millis(after_ms)).await;
                    forwarded = self.forward(bytes, transport).await;
                }
                let questions = query.iter().flat_map(|query| &query.queries);
                let mut types = questions.map(Query::query_type);
                let is_transfer =
                    types.any(|asked| matches!(asked, RecordType::AXFR | RecordType::IXFR));
                match forwarded {
                    Some((reply, node)) => return Some((reply, node.filter(|_| is_transfer))),
                    None => reply_to(query.as_ref()?, ResponseCode::ServFail),
                }
            }
        };
        encoded(&reply, &query?, transport)
    }

    /// The effect of the closest fault that covers `name`, which a query has reached through the CNAME records in `chain`.
    ///
    /// A fault decides once for a query: `tried` has the names of the faults that have decided.
    fn effect(
        &self,
        query: &Message,
        name: &Name,
        chain: &[Record],
        transport: Transport,
        tried: &mut Vec<String>,
    ) -> Option<(Effect, &'static str)> {
        let mut faults = self.active();
        let found = patterns(&name_text(name.iter())).find(|name| faults.contains_key(name))?;
        let fault = faults.get_mut(&found).filter(|_| !tried.contains(&found))?;
        tried.push(found);
        fault.apply(query, name, chain, transport)
    }

    /// The effect of the first fault among the targets of the CNAME records that a node has followed for its reply.
    fn effect_on_targets(
        &self,
        query: &Message,
        reply: &[u8],
        transport: Transport,
        tried: &mut Vec<String>,
    ) -> Option<(Effect, &'static str)> {
        let asked = query.queries.first()?.query_type();
        if matches!(asked, RecordType::CNAME | RecordType::ANY) {
            return None;
        }
        let records = Message::from_vec(reply).ok()?.answers;
        for (index, record) in records.iter().enumerate() {
            let RData::CNAME(target) = &record.data else {
                break;
            };
            if let Some(effect) =
                self.effect(query, target, records.get(..=index)?, transport, tried)
            {
                return Some(effect);
            }
        }
        None
    }

    /// The reply of the cluster, or of the upstream server for a name that the cluster lacks.
    async fn forward(&self, query: &[u8], transport: Transport) -> Option<Reply> {
        let reply = self.ask_nodes(query, transport).await?;
        match self.upstream {
            Some(server) => self.complete(server, query, reply, transport).await,
            None => Some(reply),
        }
    }

    /// Asks one node after the other.
    async fn ask_nodes(&self, query: &[u8], transport: Transport) -> Option<Reply> {
        let nodes = self.state.lock().nodes.clone();
        for node in nodes {
            if let Some(reply) = ask_server(node, query, transport).await {
                return Some(reply);
            }
        }
        None
    }

    async fn present_answer(&self, name: &str, asked: RecordType) -> Option<Message> {
        let (reply, _) = self
            .forward(&query_for(name, asked)?, Transport::Tcp)
            .await?;
        Message::from_vec(&reply).ok()
    }
}

/// A query of the proxy itself.
fn query_for(name: &str, asked: RecordType) -> Option<Vec<u8>> {
    let name = Name::from_labels(name.split('.').map(str::as_bytes)).ok()?;
    let mut query = Message::new(0, MessageType::Query, OpCode::Query);
    query.add_query(Query::query(name, asked));
    query.metadata.recursion_desired = true;
    query.to_vec().ok()
}

async fn ask_server(server: SocketAddr, query: &[u8], transport: Transport) -> Option<Reply> {
    let asked = async {
        match transport {
            Transport::Udp => ask_by_udp(server, query).await.map(|reply| (reply, None)),
            Transport::Tcp => ask_by_tcp(server, query)
                .await
                .map(|(reply, stream)| (reply, Some(stream))),
        }
    };
    timeout(SERVER_LIMIT, asked).await.ok()?.ok()
}

/// A reply of the proxy, which is truncated if the client cannot receive it.
fn encoded(reply: &Message, query: &Message, transport: Transport) -> Option<Reply> {
    let bytes = reply.to_vec().ok()?;
    match transport == Transport::Udp && bytes.len() > query.max_payload().into() {
        true => Some((reply.truncate().to_vec().ok()?, None)),
        false => Some((bytes, None)),
    }
}

/// The report of all faults must fit into one answer of the control socket.
const FAULTS_MAX: usize = 100;

/// Datagrams without a reply yet, and connections. Each needs a socket to a node.
const PENDING_MAX: usize = 256;

/// For the reply of a node or the upstream server. A node answers an update within 3 s.
const SERVER_LIMIT: Duration = Duration::from_secs(4);

/// For a client's next message, and for a zone transfer. Longer than clients wait, so `--timeout` is one for them.
const IDLE_LIMIT: Duration = Duration::from_secs(60);

const ACCEPT_PAUSE: Duration = Duration::from_millis(100);

/// RFC 1035, section 4.1.1.
const HEADER_BYTES: usize = 12;

#[cfg(test)]
mod tests;
