//! Recorded calls to single nodes.
//!
//! Calls are not retried here. The outcome is unknown if there is no answer, or one without a reason of the node.

use std::sync::Mutex;
use std::time::{Duration, Instant};

use hosts::{EditToken, HostFields, HostPatch, HostRef};
use identity::issue::Issued;
use oracle::{
    Attempt, CallKind, CallResult, ChangeStream, HostView, NodeClient, Operation, ReadTarget,
    Response, WatchStream,
};
use proto::cluster::cluster_service_client::ClusterServiceClient;
use proto::cluster::{StatusRequest, StatusResponse};
use proto::v1::ImportHostsRequest;
use proto::v1::hosts_service_client::HostsServiceClient;
use tokio::runtime::Runtime;
use tokio::time::timeout;
use tonic::transport::{Certificate, Channel, ClientTlsConfig, Endpoint, Identity};

use crate::leaders::Leaders;

/// The administrator's connections, and the runtime for all calls.
pub(crate) struct AdminClient {
    pub(crate) runtime: Runtime,
    tls: ClientTlsConfig,
    addresses: Vec<String>,
    status: Vec<Channel>,
    began: Instant,
    /// The leaders in all statuses.
    pub(crate) leaders: Leaders,
}

/// Connections of one client to all nodes.
#[derive(Clone)]
pub(crate) struct NodeChannels {
    channels: Vec<Channel>,
    began: Instant,
    /// The edit session of the following calls.
    pub(crate) edit: Option<EditToken>,
}

/// One call with its result and times.
pub(crate) struct RecordedCall {
    pub(crate) result: CallResult,
    pub(crate) called: u64,
    pub(crate) returned: u64,
}

/// How long a client waits for the answer of one node.
pub(crate) const CALL_TIMEOUT: Duration = Duration::from_secs(1);

impl AdminClient {
    pub(crate) fn new(ca: &str, certificate: &Issued, addresses: Vec<String>) -> Self {
        let tls = ClientTlsConfig::new()
            .ca_certificate(Certificate::from_pem(ca))
            .identity(Identity::from_pem(
                &certificate.cert_pem,
                &certificate.key_pem,
            ));
        let runtime = tokio::runtime::Builder::new_multi_thread()
            .worker_threads(2)
            .enable_all()
            .build()
            .unwrap();
        let mut admin = Self {
            runtime,
            tls,
            addresses,
            status: Vec::new(),
            began: Instant::now(),
            leaders: Leaders::default(),
        };
        admin.status = admin.channels().channels;
        admin
    }

    /// Creates the connections of one client. They are opened on demand, and again after a failure.
    pub(crate) fn channels(&self) -> NodeChannels {
        let _inside = self.runtime.enter();
        let channels = self.addresses.iter().map(|address| {
            Endpoint::from_shared(format!("https://{address}"))
                .unwrap()
                .tls_config(self.tls.clone())
                .unwrap()
                .connect_timeout(CONNECT)
                // Detects that a node has lost power, as the command line does.
                .http2_keep_alive_interval(CALL_TIMEOUT)
                .keep_alive_timeout(CALL_TIMEOUT)
                .connect_lazy()
        });
        NodeChannels {
            channels: channels.collect(),
            began: self.began,
            edit: None,
        }
    }

    /// The clock of the history: nanoseconds since the cluster was formed.
    pub(crate) fn now(&self) -> u64 {
        nanoseconds(self.began)
    }

    /// The cluster's status, as reported by this node.
    pub(crate) fn status(&self, node: usize) -> Result<StatusResponse, String> {
        let channel = self.status[node - 1].clone();
        let call = async move {
            let mut client = ClusterServiceClient::new(channel);
            timeout(STATUS, client.status(StatusRequest::default())).await
        };
        match self.runtime.block_on(call) {
            Ok(Ok(answer)) => {
                let status = answer.into_inner();
                self.leaders.note(&status);
                Ok(status)
            }
            Ok(Err(status)) => Err(status.message().to_owned()),
            Err(_) => Err("no answer in time".to_owned()),
        }
    }

    /// Imports a hosts file through this node, without a timeout.
    pub(crate) fn import(&self, node: usize, file: &[u8]) {
        let chunk = |bytes: &[u8]| ImportHostsRequest {
            chunk: bytes.to_vec().into(),
            ..ImportHostsRequest::default()
        };
        let mut chunks: Vec<_> = file.chunks(64 * 1024).map(chunk).collect();
        chunks.last_mut().unwrap().last_chunk = true;
        let mut client = HostsServiceClient::new(self.status[node - 1].clone());
        self.runtime.block_on(async move {
            let answer = client.import_hosts(tokio_stream::iter(chunks)).await;
            let answer = answer.unwrap().into_inner().message().await;
            assert_eq!(answer.unwrap().unwrap().failed, 0);
        });
    }

    /// The last index that this node has applied, if it answers.
    pub(crate) fn applied(&self, node: usize) -> Option<u64> {
        let status = self.status(node).ok()?;
        let mut nodes = status.nodes.iter();
        let own = nodes.find(|node| node.id == status.answered_by);
        own.map(|own| own.applied)
    }

    /// All hosts, from a linearizable read at this node.
    pub(crate) fn list(&self, node: usize) -> Result<Vec<HostView>, String> {
        let channels = NodeChannels {
            channels: self.status.clone(),
            began: self.began,
            edit: None,
        };
        let all = CallKind::Read {
            what: ReadTarget::All,
            linearizable: true,
        };
        let call = self.runtime.block_on(channels.send(node, &all, None));
        match call.result.response {
            Response::Read { hosts, .. } => Ok(hosts),
            other => Err(format!("{other:?}")),
        }
    }
}

const CONNECT: Duration = Duration::from_millis(500);
const STATUS: Duration = Duration::from_secs(3);

impl NodeChannels {
    /// Sends a call to one node once. `since` is the log index before the first attempt, if that may have been applied.
    pub(crate) async fn send(
        &self,
        node: usize,
        call_kind: &CallKind,
        since: Option<u64>,
    ) -> RecordedCall {
        let called = nanoseconds(self.began);
        let mut client = NodeClient::new(self.channels[node - 1].clone());
        let attempt = self.attempt(since);
        let answer = timeout(CALL_TIMEOUT, client.send(call_kind, attempt)).await;
        let returned = nanoseconds(self.began);
        let result = match answer {
            Ok(Ok(response)) => CallResult::from(response),
            Ok(Err(status)) => CallResult::from(&status),
            Err(_) => CallResult::nothing(),
        };
        RecordedCall {
            result,
            called,
            returned,
        }
    }

    /// Adds hosts row by row through one node, once. The rows have the request ids `id/1`, `id/2` and so on.
    pub(crate) async fn bulk_add(
        &self,
        node: usize,
        id: &str,
        rows: &[HostFields],
        since: Option<u64>,
    ) -> Vec<RecordedCall> {
        let called = nanoseconds(self.began);
        let mut client = NodeClient::new(self.channels[node - 1].clone());
        let mut calls = Vec::new();
        let note = |result| {
            let returned = nanoseconds(self.began);
            calls.push(RecordedCall {
                result,
                called,
                returned,
            });
        };
        let attempt = self.attempt(since);
        let call = client.bulk_add(id, rows, attempt, note);
        let rest = match timeout(CALL_TIMEOUT, call).await {
            Ok(Err(status)) => CallResult::from(&status),
            Ok(Ok(())) | Err(_) => CallResult::nothing(),
        };
        let returned = nanoseconds(self.began);
        calls.resize_with(rows.len(), || RecordedCall {
            result: rest.clone(),
            called,
            returned,
        });
        calls
    }

    /// Opens an edit session through one node. Returns its token and its base revision.
    pub(crate) async fn start_edit(&self, node: usize, id: &str) -> Option<(EditToken, u64)> {
        let mut client = NodeClient::new(self.channels[node - 1].clone());
        let opened = timeout(CALL_TIMEOUT, client.start_edit(id, self.attempt(None))).await;
        opened.ok()?.ok()
    }

    /// Cancels the edit session of this client through one node. Returns whether that succeeded.
    pub(crate) async fn cancel_edit(&self, node: usize) -> bool {
        let mut client = NodeClient::new(self.channels[node - 1].clone());
        let dropped = timeout(CALL_TIMEOUT, client.cancel_edit(self.attempt(None))).await;
        matches!(dropped, Ok(Ok(())))
    }

    const fn attempt(&self, since: Option<u64>) -> Attempt {
        Attempt {
            timeout: CALL_TIMEOUT,
            since,
            edit: self.edit,
        }
    }

    /// The clock of the history.
    pub(crate) fn now(&self) -> u64 {
        nanoseconds(self.began)
    }

    /// Watches the hosts at one node until it ends the stream, and adds the received sets to `watched`.
    pub(crate) async fn watch(&self, node: usize, watched: &Mutex<Option<WatchStream>>) {
        let called = nanoseconds(self.began);
        let mut client = NodeClient::new(self.channels[node - 1].clone());
        let began = |applied| {
            *watched.lock().unwrap() = Some(WatchStream {
                called,
                applied,
                sets: Vec::new(),
            });
        };
        let shown = |set| {
            let mut watched = watched.lock().unwrap();
            watched.as_mut().expect("it has begun").sets.push(set);
        };
        let now = || nanoseconds(self.began);
        // The caller continues with the next node after any end.
        drop(client.watch(began, shown, now).await);
    }

    /// Follows the change stream at one node until it ends, and adds the changes to `stream`. Returns whether the
    /// stream can be continued from there: false if the node has discarded these changes.
    pub(crate) async fn follow(&self, node: usize, stream: &Mutex<ChangeStream>) -> bool {
        let mut client = NodeClient::new(self.channels[node - 1].clone());
        let after = stream.lock().unwrap().after;
        let received = |batch| stream.lock().unwrap().batches.push(batch);
        let now = || nanoseconds(self.began);
        match client.follow(after, received, now).await {
            Err(status) if oracle::is_compacted(&status) => {
                stream.lock().unwrap().discarded_at = Some(now());
                false
            }
            _ => true,
        }
    }
}

impl RecordedCall {
    /// The entry of this call in the history.
    pub(crate) fn operation(self, client: u32, call_kind: CallKind) -> Operation {
        Operation {
            client,
            called: self.called,
            returned: self.returned,
            call_kind,
            response: self.result.response,
        }
    }
}

fn nanoseconds(since: Instant) -> u64 {
    u64::try_from(since.elapsed().as_nanos()).unwrap()
}

/// A call that adds a host.
pub(crate) fn add(request: String, address: &str, name: &str) -> CallKind {
    let host = host(address, name);
    CallKind::Add { request, host }
}

pub(crate) fn host(address: &str, name: &str) -> HostFields {
    HostFields::new(
        hosts::Address::parse(address).unwrap(),
        hosts::Hostname::parse(name).unwrap(),
    )
}

/// Refers to the only host with this name.
pub(crate) fn named(name: &str) -> HostRef {
    HostRef::Name(hosts::Hostname::parse(name).unwrap())
}

/// A call that changes the address of a host.
pub(crate) fn update(
    request: String,
    host: HostRef,
    address: &str,
    expected: Option<u64>,
) -> CallKind {
    let patch = HostPatch {
        address: Some(hosts::Address::parse(address).unwrap()),
        ..HostPatch::default()
    };
    CallKind::Update {
        request,
        host,
        patch,
        expected,
    }
}
