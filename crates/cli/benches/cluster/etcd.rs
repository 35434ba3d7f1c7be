//! An etcd cluster of three members, with mutual TLS between members and for clients. Other settings, fsync
//! included, are etcd's defaults.

use std::fs;
use std::net::TcpListener;
use std::path::PathBuf;
use std::process::{Command, Stdio};
use std::sync::{Arc, Once};
use std::time::{Duration, Instant};

use hosts::Timestamp;
use identity::clock::{Clock as _, SystemClock};
use identity::issue::Authority;
use identity::uri_name::ClusterId;
use tempfile::TempDir;
use test_support::Process;
use tonic::client::Grpc;
use tonic::codegen::http::uri::PathAndQuery;
use tonic::transport::Channel;
use tonic::{Request, Status};
use tonic_prost::ProstCodec;

use crate::channel::connect;
use crate::load;
use crate::ours::Latency;
use crate::writing::Via;

/// The most connections to one member.
pub(crate) const CONNECTIONS: usize = 8;

/// The number of keys that readers ask for.
pub(crate) const READ_KEYS: usize = 1000;

/// Prints the version of etcd.
static VERSION: Once = Once::new();

/// A running etcd cluster; dropping it kills the members.
pub(crate) struct Etcd {
    /// The leader is the last.
    members: Vec<Process>,
    /// The connections to each member, in the same order.
    channels: Vec<Vec<Channel>>,
    _dir: TempDir,
}

/// The used fields of `etcdserverpb.PutRequest`.
#[derive(Clone, PartialEq, Eq, prost::Message)]
struct Put {
    #[prost(bytes = "vec", tag = "1")]
    key: Vec<u8>,
    #[prost(bytes = "vec", tag = "2")]
    value: Vec<u8>,
}

/// The used field of `etcdserverpb.RangeRequest`. Reads are linearizable by default.
#[derive(Clone, PartialEq, Eq, prost::Message)]
struct Range {
    #[prost(bytes = "vec", tag = "1")]
    key: Vec<u8>,
}

/// A response whose fields are ignored.
#[derive(Clone, PartialEq, Eq, prost::Message)]
struct Answer {}

/// `etcdserverpb.StatusRequest`.
#[derive(Clone, PartialEq, Eq, prost::Message)]
struct Ask {}

/// The used fields of `etcdserverpb.StatusResponse`: the ids of the member and of its leader.
#[derive(Clone, PartialEq, Eq, prost::Message)]
struct Standing {
    #[prost(message, optional, tag = "1")]
    header: Option<Header>,
    #[prost(uint64, tag = "4")]
    leader: u64,
}

#[derive(Clone, PartialEq, Eq, prost::Message)]
struct Header {
    #[prost(uint64, tag = "2")]
    member: u64,
}

impl Etcd {
    /// Starts three members and waits until they have a leader. `None` if etcd is not installed.
    pub(crate) async fn start() -> Option<Self> {
        if !is_installed() {
            return None;
        }
        let dir = tempfile::Builder::new()
            .prefix("cluster-bench-")
            .tempdir()
            .unwrap();
        let now: Timestamp = SystemClock.now();
        let authority = Authority::new(ClusterId::new(now, 0xe7cd), now).unwrap();
        let valid = Duration::from_secs(86_400);
        let issued = authority
            .issue_node(1, "etcd", &["127.0.0.1".to_owned()], now, valid)
            .unwrap();
        let files = dir.path().to_owned();
        fs::write(files.join("ca.pem"), authority.ca_pem()).unwrap();
        fs::write(files.join("cert.pem"), issued.cert_pem).unwrap();
        fs::write(files.join("key.pem"), issued.key_pem).unwrap();

        let ports = free_ports(6);
        let cluster: Vec<String> = (0..3)
            .map(|n| format!("e{n}=https://127.0.0.1:{}", ports[n + 3]))
            .collect();
        let cluster = cluster.join(",");
        let mut members: Vec<_> = (0..3)
            .map(|n| member(n, &files, &cluster, ports[n], ports[n + 3]))
            .collect();
        let (mut leader, mut channels) = (None, vec![Vec::new(); 3]);
        for n in (0..3).cycle().take(3 * CONNECTIONS) {
            let (channel, is_leader) = until_led(&format!("127.0.0.1:{}", ports[n]), &files).await;
            leader = leader.or(is_leader.then_some(n));
            channels[n].push(channel);
        }
        members.swap(leader.unwrap(), 2);
        channels.swap(leader.unwrap(), 2);
        Some(Self {
            members,
            channels,
            _dir: dir,
        })
    }

    /// This number of `connections` to each member of `via`.
    pub(crate) fn channels(&self, via: Via, connections: usize) -> Vec<Channel> {
        let members = match via {
            Via::Leader => &self.channels[2..],
            Via::Followers => &self.channels[..2],
        };
        let chosen = members.iter().flat_map(|all| &all[..connections]);
        chosen.cloned().collect()
    }

    /// Writes the keys for [`Self::reads`].
    pub(crate) async fn fill(&self) {
        for number in 0..READ_KEYS {
            let leader = self.channels[2][0].clone();
            put(leader, read_key(number), "198.18.0.1".to_owned()).await;
        }
    }

    pub(crate) fn leader_process(&self) -> String {
        self.members[2].id().to_string()
    }

    /// Kills the leader, and returns the milliseconds until a follower has acknowledged a write. A follower does not answer
    /// a write that it has sent to the dead leader, so each attempt ends after 20 ms.
    pub(crate) async fn gap_after_kill(mut self) -> f64 {
        let killed = Instant::now();
        drop(self.members.pop());
        loop {
            let put = Put {
                key: b"hosts/gap.test".to_vec(),
                value: b"198.18.0.1".to_vec(),
            };
            let write = call::<_, Answer>(self.channels[0][0].clone(), "/etcdserverpb.KV/Put", put);
            if let Ok(Ok(_)) = tokio::time::timeout(Duration::from_millis(20), write).await {
                return killed.elapsed().as_secs_f64() * 1e3;
            }
        }
    }

    /// Measures linearizable reads of one key, by `readers` tasks, spread over all members.
    pub(crate) async fn reads(
        &self,
        readers: usize,
        connections: usize,
        time: Duration,
    ) -> Latency {
        let all = Arc::new(self.channels.clone());
        load::closed(readers, time, move |task, number| {
            let channel = all[(task + number) % 3][task / 3 % connections].clone();
            async move {
                let range = Range {
                    key: read_key(number).into_bytes(),
                };
                call::<_, Answer>(channel, "/etcdserverpb.KV/Range", range)
                    .await
                    .unwrap();
            }
        })
        .await
    }
}

/// Whether etcd can be started. The first call prints its version.
pub(crate) fn is_installed() -> bool {
    let Ok(version) = Command::new("etcd").arg("--version").output() else {
        return false;
    };
    let text = String::from_utf8_lossy(&version.stdout);
    VERSION.call_once(|| println!("\nCompared with {}.", text.lines().next().unwrap()));
    true
}

pub(crate) async fn put(channel: Channel, key: String, value: String) {
    let put = Put {
        key: key.into_bytes(),
        value: value.into_bytes(),
    };
    call::<_, Answer>(channel, "/etcdserverpb.KV/Put", put)
        .await
        .unwrap();
}

fn read_key(number: usize) -> String {
    format!("hosts/bench-{}.test", number % READ_KEYS)
}

fn member(n: usize, files: &std::path::Path, cluster: &str, client: u16, peer: u16) -> Process {
    let url = |port: u16| format!("https://127.0.0.1:{port}");
    let file = |name: &str| -> PathBuf { files.join(name) };
    let mut command = Command::new("etcd");
    command
        .args(["--name", &format!("e{n}"), "--data-dir"])
        .arg(file(&format!("e{n}")))
        .args(["--listen-client-urls", &url(client)])
        .args(["--advertise-client-urls", &url(client)])
        .args(["--listen-peer-urls", &url(peer)])
        .args(["--initial-advertise-peer-urls", &url(peer)])
        .args(["--initial-cluster", cluster])
        .args(["--initial-cluster-state", "new", "--log-level", "error"])
        .args(["--client-cert-auth", "--peer-client-cert-auth"])
        .stdin(Stdio::null())
        .stdout(Stdio::null())
        .stderr(Stdio::null());
    for side in ["--", "--peer-"] {
        for (flag, name) in [
            ("cert-file", "cert.pem"),
            ("key-file", "key.pem"),
            ("trusted-ca-file", "ca.pem"),
        ] {
            command.arg(format!("{side}{flag}")).arg(file(name));
        }
    }
    Process::spawn(&mut command)
}

/// Connects to a member and waits until it knows the leader. Also returns whether it leads.
async fn until_led(address: &str, files: &std::path::Path) -> (Channel, bool) {
    let end = Instant::now() + Duration::from_secs(30);
    while tokio::net::TcpStream::connect(address).await.is_err() {
        assert!(Instant::now() < end, "etcd does not listen at {address}");
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
    let channel = connect(address, files, &files.join("ca.pem")).await;
    loop {
        let path = "/etcdserverpb.Maintenance/Status";
        if let Ok(status) = call::<_, Standing>(channel.clone(), path, Ask {}).await
            && status.leader != 0
        {
            let member_id = status.header.unwrap().member;
            return (channel, status.leader == member_id);
        }
        assert!(Instant::now() < end, "etcd at {address} has no leader");
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
}

async fn call<Q, A>(channel: Channel, path: &'static str, message: Q) -> Result<A, Status>
where
    Q: prost::Message + Default + 'static,
    A: prost::Message + Default + 'static,
{
    let mut grpc = Grpc::new(channel);
    grpc.ready()
        .await
        .map_err(|cause| Status::unavailable(cause.to_string()))?;
    let codec: ProstCodec<Q, A> = ProstCodec::default();
    let path = PathAndQuery::from_static(path);
    let answer = grpc.unary(Request::new(message), path, codec).await?;
    Ok(answer.into_inner())
}

fn free_ports(count: usize) -> Vec<u16> {
    let listeners: Vec<_> = (0..count)
        .map(|_| TcpListener::bind("127.0.0.1:0").unwrap())
        .collect();
    listeners
        .iter()
        .map(|listener| listener.local_addr().unwrap().port())
        .collect()
}
