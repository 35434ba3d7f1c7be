//! A fake node with the rules of `hosts` and a counter as its log. Its [`Behavior`] selects what fails.

mod certificates;
mod changes;
mod cluster;
mod files;
mod hosts_service;
mod records;
mod sessions;
mod snapshots;

use crate::pki::Pair;
use hosts::{
    Actor, Address, Answer, Command, Decision, EditToken, Fingerprint, HostFields, HostId,
    HostLookupError, HostRef, Hostname, Projection, Query, Rejection, RequestId, Revision,
    SessionError, Sessions, Stamp, Target, Timestamp,
};
use proto::certificates::certificate_service_server::CertificateServiceServer;
use proto::cluster::cluster_service_server::ClusterServiceServer;
use proto::history::history_service_server::HistoryServiceServer;
use proto::records::record_service_server::RecordServiceServer;
use proto::session::session_service_server::SessionServiceServer;
use proto::v1::hosts_service_server::HostsServiceServer;
use proto::{cluster as pb, metadata, v1};
use std::collections::HashMap;
use std::net::{Ipv4Addr, TcpListener};
use std::sync::{Arc, Mutex, mpsc};
use std::thread;
use std::time::Duration;
use tokio::net::TcpSocket;
use tokio::runtime::Runtime;
use tokio::sync::watch;
use tonic::transport::server::TcpIncoming;
use tonic::transport::{Certificate, Identity, Server, ServerTlsConfig};
use tonic::{Code, Request, Response, Status};
use tonic_types::{ErrorDetails, StatusExt as _};

/// How the server treats the next calls.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(crate) enum Behavior {
    /// Answers all calls.
    Well,
    /// Has no quorum.
    NoQuorum,
    /// Is n1 of a pair, and has no quorum until it continues without n2.
    LacksItsPeer,
    /// Applies changes, and answers `OUTCOME_UNKNOWN`.
    Unsure,
    /// Applies a change, and stops before the answer.
    Dies,
    /// Accepts calls and never answers.
    Silent,
    /// Rejects the role of the client.
    Forbids,
    /// Refuses every call, with a reason, or without one like a proxy.
    Refuses(Code, Option<&'static str>),
    /// Refuses each leadership transfer with this reason.
    RefusesTransfers(Code, &'static str),
    /// Ignores `dry_run`.
    Older,
    /// Another client changes a host before an edit session is finished.
    Overtaken,
    /// Finishes edit sessions, and answers `OUTCOME_UNKNOWN`.
    UnsureOfSessions,
    /// Opens an edit session, and loses the first two answers.
    LosesTokens,
}

/// A running fake node.
pub(crate) struct FakeServer {
    pub(crate) address: String,
    service: Service,
    called: mpsc::Receiver<&'static str>,
    stopped: mpsc::Sender<()>,
}

/// The service, as a call within the edit session with this token sees it.
#[derive(Clone)]
struct Service(Arc<State>, Option<EditToken>);

struct State {
    projection: Mutex<Projection>,
    sessions: Mutex<Sessions>,
    /// Notified of every change.
    changed: watch::Sender<Revision>,
    behavior: Mutex<Behavior>,
    /// Method and request id of every call.
    calls: Mutex<Vec<(&'static str, Option<String>)>>,
    /// The log index before the first attempt, for each call that has one.
    sinces: Mutex<Vec<Option<u64>>>,
    /// The timeout of each call in seconds.
    limits: Mutex<Vec<Option<f64>>>,
    /// Notified of every call.
    calling: Mutex<mpsc::Sender<&'static str>>,
    /// The answer of `WaitPublished`.
    published: Mutex<Vec<pb::PublishOutcome>>,
    /// The answer of `Renew`.
    renewed: Mutex<String>,
    die: mpsc::Sender<()>,
}

impl FakeServer {
    /// Starts the server on a free loopback port. It accepts only clients of `ca`.
    pub(crate) fn start(own: &Pair, ca: &str) -> Self {
        let runtime = Runtime::new().unwrap();
        let (die, death) = mpsc::channel();
        let (calling, called) = mpsc::channel();
        let state = State {
            projection: Mutex::new(Projection::new()),
            sessions: Mutex::new(Sessions::new(7, Duration::from_secs(900))),
            changed: watch::Sender::new(Revision::default()),
            behavior: Mutex::new(Behavior::Well),
            calls: Mutex::default(),
            sinces: Mutex::default(),
            limits: Mutex::default(),
            calling: Mutex::new(calling),
            published: Mutex::default(),
            renewed: Mutex::default(),
            die: die.clone(),
        };
        let service = Service(Arc::new(state), None);
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let address = listener.local_addr().unwrap().to_string();
        listener.set_nonblocking(true).unwrap();
        let tls = ServerTlsConfig::new()
            .identity(Identity::from_pem(&own.cert, &own.key))
            .client_ca_root(Certificate::from_pem(ca));
        let (hosts, cluster, history) = (service.clone(), service.clone(), service.clone());
        let (sessions, certificates) = (service.clone(), service.clone());
        let records = service.clone();
        runtime.spawn(async move {
            let incoming = TcpIncoming::from(tokio::net::TcpListener::from_std(listener).unwrap());
            Server::builder()
                .tls_config(tls)
                .unwrap()
                .add_service(HostsServiceServer::new(hosts))
                .add_service(ClusterServiceServer::new(cluster))
                .add_service(HistoryServiceServer::new(history))
                .add_service(SessionServiceServer::new(sessions))
                .add_service(CertificateServiceServer::new(certificates))
                .add_service(RecordServiceServer::new(records))
                .serve_with_incoming(incoming)
                .await
        });
        // Stopping the runtime closes all connections.
        thread::spawn(move || {
            death.recv().ok();
            runtime.shutdown_background();
        });
        Self {
            address,
            service,
            called,
            stopped: die,
        }
    }

    /// Copies the hosts of another server, as a node of the same cluster has them.
    pub(crate) fn copy_hosts(&self, other: &Self) {
        let records = other.service.0.projection.lock().unwrap().clone();
        self.service.0.changed.send_replace(records.revision());
        *self.service.0.projection.lock().unwrap() = records;
    }

    pub(crate) fn behave(&self, behavior: Behavior) {
        *self.service.0.behavior.lock().unwrap() = behavior;
    }

    /// Sets the answer of `WaitPublished`.
    pub(crate) fn publishes(&self, outcomes: Vec<pb::PublishOutcome>) {
        *self.service.0.published.lock().unwrap() = outcomes;
    }

    /// Sets the answer of `Renew`.
    pub(crate) fn renews(&self, certificate: &str) {
        certificate.clone_into(&mut self.service.0.renewed.lock().unwrap());
    }

    /// Adds hosts, as another client would.
    pub(crate) fn add_hosts(&self, count: usize) {
        self.add_hosts_as("busy", count);
    }

    /// Adds hosts whose names begin with `name`, as another client would.
    pub(crate) fn add_hosts_as(&self, name: &str, count: usize) {
        self.service.add_hosts_as(name, count);
    }

    /// The log indices before the first attempts of all calls.
    pub(crate) fn sinces(&self) -> Vec<Option<u64>> {
        self.service.0.sinces.lock().unwrap().clone()
    }

    /// The timeouts of all calls in seconds.
    pub(crate) fn limits(&self) -> Vec<Option<f64>> {
        self.service.0.limits.lock().unwrap().clone()
    }

    /// Method and request id of all calls.
    pub(crate) fn calls(&self) -> Vec<(&'static str, Option<String>)> {
        self.service.0.calls.lock().unwrap().clone()
    }

    /// Stops the server and closes all connections.
    pub(crate) fn stop(&self) {
        self.stopped.send(()).unwrap();
    }

    /// Waits for a call; panics after 30 s.
    pub(crate) fn until_called(&self) {
        self.called.recv_timeout(Duration::from_secs(30)).unwrap();
    }

    /// Waits for a call of this method; panics after 30 s.
    pub(crate) fn until_called_for(&self, method: &str) {
        while self.called.recv_timeout(Duration::from_secs(30)).unwrap() != method {}
    }

    /// Number of hosts.
    pub(crate) fn hosts(&self) -> usize {
        self.service.0.projection.lock().unwrap().len()
    }
}

impl Drop for FakeServer {
    fn drop(&mut self) {
        self.stopped.send(()).ok();
    }
}

/// A loopback address with a port on which no server listens. The port stays taken, so that no other test gets it.
pub(crate) fn unused_address() -> String {
    let socket = TcpSocket::new_v4().unwrap();
    socket.bind((Ipv4Addr::LOCALHOST, 0).into()).unwrap();
    let address = socket.local_addr().unwrap().to_string();
    std::mem::forget(socket);
    address
}

fn refused(code: Code, reason: &str, message: impl ToString) -> Status {
    let details = ErrorDetails::with_error_info(reason, "router-hosts", HashMap::new());
    Status::with_error_details(code, message.to_string(), details)
}

fn unsure(since: Revision) -> Status {
    let mut status = refused(
        Code::DeadlineExceeded,
        "OUTCOME_UNKNOWN",
        "leadership was lost",
    );
    let since = since.get().into();
    status.metadata_mut().insert(metadata::REQUEST_SINCE, since);
    status
}

fn invalid(error: &impl ToString) -> Status {
    refused(Code::InvalidArgument, "INVALID_ARGUMENT", error.to_string())
}

fn rejected(rejection: &Rejection) -> Status {
    let code = match rejection {
        Rejection::NotFound { .. } | Rejection::SnapshotNotFound { .. } => Code::NotFound,
        Rejection::Duplicate { .. } | Rejection::ImportConflicts { .. } => Code::AlreadyExists,
        Rejection::VersionMismatch { .. } => Code::Aborted,
        Rejection::RequestForgotten { .. } => Code::DeadlineExceeded,
        _ => Code::InvalidArgument,
    };
    refused(code, rejection.reason(), rejection)
}

impl Service {
    /// Records the call, and fails it if the behavior requires that.
    async fn enter<M>(
        &self,
        method: &'static str,
        request: &Request<M>,
    ) -> Result<Option<String>, Status> {
        let metadata_value = |key| {
            let value = request.metadata().get(key)?;
            Some(value.to_str().unwrap().to_owned())
        };
        let id = metadata_value(metadata::REQUEST_ID);
        self.0.calls.lock().unwrap().push((method, id.clone()));
        let since = metadata_value(metadata::REQUEST_SINCE).map(|since| since.parse().unwrap());
        self.0.sinces.lock().unwrap().push(since);
        let limit = metadata_value("grpc-timeout").map(|limit| seconds(&limit));
        self.0.limits.lock().unwrap().push(limit);
        // The server may be gone, but not its service.
        self.0.calling.lock().unwrap().send(method).ok();
        let behavior = *self.0.behavior.lock().unwrap();
        match behavior {
            Behavior::RefusesTransfers(code, reason) if method == "TransferLeader" => {
                Err(refused(code, reason, "refused"))
            }
            Behavior::Well
            | Behavior::RefusesTransfers(..)
            | Behavior::Unsure
            | Behavior::Dies
            | Behavior::Older
            | Behavior::Overtaken
            | Behavior::UnsureOfSessions
            | Behavior::LosesTokens => Ok(id),
            Behavior::NoQuorum => Err(refused(Code::Unavailable, "NO_QUORUM", "1 of 3 nodes")),
            Behavior::LacksItsPeer => {
                let pair = [
                    (metadata::PRESENT_NODE, "n1"),
                    (metadata::ABSENT_NODE, "n2"),
                ];
                let pair = HashMap::from(pair.map(|(key, name)| (key.to_owned(), name.to_owned())));
                let details = ErrorDetails::with_error_info("NO_QUORUM", "router-hosts", pair);
                Err(Status::with_error_details(
                    Code::Unavailable,
                    "1 of 2 nodes",
                    details,
                ))
            }
            Behavior::Forbids => Err(refused(
                Code::PermissionDenied,
                "PERMISSION_DENIED",
                "viewer:alice may not change hosts",
            )),
            Behavior::Refuses(code, Some(reason)) => Err(refused(code, reason, "refused")),
            Behavior::Refuses(code, None) => Err(Status::new(code, "refused")),
            Behavior::Silent => std::future::pending().await,
        }
    }

    fn add_hosts_as(&self, name: &str, count: usize) {
        for n in 0..count {
            let host = format!("192.168.{}.{}", n / 250, n % 250 + 1);
            // Each further address of one name would cost more than the one before.
            let hostname = match n {
                0 => format!("{name}.lan"),
                _ => format!("{name}-{n}.lan"),
            };
            let host = HostFields::new(
                Address::parse(&host).unwrap(),
                Hostname::parse(&hostname).unwrap(),
            );
            let command = Command::AddHost(host);
            let id = format!("{name}-{n}");
            let since = self.since();
            let fingerprint = command.fingerprint();
            let answer = self.decide(Some(id), since, fingerprint, &command);
            answer.unwrap();
        }
    }

    /// The log index before the first attempt at the current call.
    fn since(&self) -> Revision {
        let sent = self.0.sinces.lock().unwrap().last().copied().flatten();
        let applied = self.0.projection.lock().unwrap().revision();
        sent.map_or(applied, Revision::new)
    }

    /// Resolves the host as a node does, and changes it.
    async fn change_of(
        &self,
        id: Option<String>,
        host: &HostRef,
        command: impl Fn(HostId) -> Command,
    ) -> Result<Answer, Status> {
        let since = self.since();
        let name = match host {
            HostRef::Id(host) => {
                let command = command(*host);
                let fingerprint = command.fingerprint();
                return self.apply(id, since, fingerprint, &command).await;
            }
            HostRef::Name(name) => name,
        };
        let fingerprint = Command::fingerprint_by_name(&command, name);
        let request = RequestId::parse(id.as_deref().unwrap()).unwrap();
        let records = self.records()?;
        match records.target(name, &alice(), &request, &fingerprint, Some(since)) {
            Ok(Target::Host(host)) => self.apply(id, since, fingerprint, &command(host)).await,
            Ok(Target::Answered(answer)) => self.reply(answer, since).await,
            Err(HostLookupError::Request(rejection)) => Err(rejected(&rejection)),
            Err(error @ HostLookupError::Unknown { .. }) => {
                Err(refused(Code::NotFound, "NOT_FOUND", error))
            }
            Err(error @ HostLookupError::Ambiguous { .. }) => {
                Err(refused(Code::InvalidArgument, "AMBIGUOUS", error))
            }
        }
    }

    /// Executes a command, and replies as the behavior requires.
    async fn change(&self, id: Option<String>, command: Command) -> Result<Answer, Status> {
        self.apply(id, self.since(), command.fingerprint(), &command)
            .await
    }

    async fn apply(
        &self,
        id: Option<String>,
        since: Revision,
        fingerprint: Fingerprint,
        command: &Command,
    ) -> Result<Answer, Status> {
        let answer = self.decide(id, since, fingerprint, command);
        self.reply(answer.map_err(|e| sessions::status(&e))?, since)
            .await
    }

    /// Returns the answer, or loses it if the behavior requires that.
    async fn reply(&self, answer: Answer, since: Revision) -> Result<Answer, Status> {
        let behavior = *self.0.behavior.lock().unwrap();
        match behavior {
            Behavior::Dies => {
                self.0.die.send(()).unwrap();
                std::future::pending().await
            }
            Behavior::Unsure => Err(unsure(since)),
            _ => Ok(answer),
        }
    }

    fn decide(
        &self,
        id: Option<String>,
        since: Revision,
        fingerprint: Fingerprint,
        command: &Command,
    ) -> Result<Answer, SessionError> {
        let mut projection = self.0.projection.lock().unwrap();
        let next = Revision::new(projection.revision().get() + 1);
        let stamp = Stamp {
            at: Timestamp::from_millis(1_795_197_600_000 + next.get()),
            clock: None,
            by: alice(),
            from: Some([10, 0, 0, 9].into()),
            request: RequestId::parse(&id.unwrap()).unwrap(),
            since: Some(since),
            fingerprint,
            seed: u128::from(next.get()) << 32,
        };
        if let Some(token) = &self.1 {
            // Another seed than that of changes outside the session at the same revision.
            let seed = stamp.seed + (1 << 64);
            let stamp = Stamp { seed, ..stamp };
            let mut sessions = self.0.sessions.lock().unwrap();
            let session = sessions.session(token, &alice(), Duration::ZERO)?;
            return session.stage(command, stamp);
        }
        match hosts::decide(&projection, command, stamp)? {
            Decision::Commit(change) => {
                let answer = projection.apply(next, &change)?.answer;
                self.0.changed.send_replace(next);
                Ok(answer)
            }
            Decision::Answered(answer) | Decision::Unchanged(answer) => Ok(answer),
        }
    }

    /// The hosts after a revision, or the current ones.
    fn at(&self, revision: Option<Revision>) -> Result<Projection, Status> {
        let now = self.records()?;
        let Some(revision) = revision else {
            return Ok(now);
        };
        now.as_of(revision).map_err(|e| changes::compacted(&e))
    }

    fn found(
        &self,
        query: Option<&Query>,
        at: Option<Revision>,
    ) -> Result<Vec<v1::HostEntry>, Status> {
        let (projection, all) = (self.at(at)?, Query::default());
        let found = projection.search(query.unwrap_or(&all));
        Ok(found.map(|host| v1::HostEntry::from(&**host)).collect())
    }

    /// The warnings about the changes since `before`.
    fn warnings(&self, before: &Projection) -> Result<Vec<v1::Warning>, Status> {
        let found = consequences(before, &self.records()?).shown.into_iter();
        let warnings = found.map(|it| v1::Warning {
            reason: it.reason.into(),
            message: it.message,
        });
        Ok(warnings.collect())
    }

    fn answer<M>(&self, message: M, revision: Revision) -> Response<M> {
        let mut answer = Response::new(message);
        let revision = revision.to_string().parse().unwrap();
        answer.metadata_mut().insert(metadata::REVISION, revision);
        answer
    }

    fn read<M>(&self, message: M) -> Response<M> {
        let revision = self.0.projection.lock().unwrap().revision();
        self.answer(message, revision)
    }
}

fn alice() -> Actor {
    "admin:alice".parse().unwrap()
}

/// The seconds in a `grpc-timeout`: at most eight digits and a unit.
fn seconds(limit: &str) -> f64 {
    let (number, unit) = limit.split_at(limit.len() - 1);
    let second = match unit {
        "H" => 3600.0,
        "M" => 60.0,
        "S" => 1.0,
        "m" => 1e-3,
        "u" => 1e-6,
        "n" => 1e-9,
        other => panic!("no unit of time: {other}"),
    };
    number.parse::<f64>().unwrap() * second
}

fn consequences(before: &Projection, after: &Projection) -> hosts::Consequences {
    hosts::consequences(&before, after, &after.changed_since(before), &|_| false)
}
