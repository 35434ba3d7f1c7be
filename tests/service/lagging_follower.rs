//! Changes through a follower that gets the log late. Its answers are those that the leader would give.

use crate::support::{
    Cluster, EDITOR, Hosts, add, added, address, chunks, import, listed, until, update, with_id,
};
use futures::FutureExt as _;
use proto::records::AddRecordRequest;
use proto::records::record_service_client::RecordServiceClient;
use proto::v1;
use raft_store::record::FORMAT;
use std::pin::pin;
use std::time::Duration;
use tokio::time::timeout;
use tonic::Request;

/// How long the follower stays behind after a call has begun: enough for an answer that does not wait for the log.
const LAG: Duration = Duration::from_millis(500);

/// Three nodes of one site, and clients of the leader and of one follower.
struct Lagging {
    cluster: Cluster,
    id: u64,
    leader: Hosts,
    follower: Hosts,
}

impl Lagging {
    async fn new() -> Self {
        let mut cluster = Cluster::planned(3).keeping_leader();
        (1..=3).for_each(|id| cluster.set_site(id, "berlin"));
        let cluster = cluster.started().await;
        let leader = cluster.leader().await;
        until(async || cluster.status(leader).await.usable_format == FORMAT).await;
        let id = cluster.others(leader)[0];
        Self {
            leader: cluster.editor(leader),
            follower: cluster.editor(id),
            id,
            cluster,
        }
    }

    /// From now on, the follower gets no log entries.
    fn fall_behind(&self) {
        self.cluster.network.hold_calls_to(&address(self.id));
    }

    /// The answer to `call`, during which the follower catches up.
    async fn catching_up<T>(&self, call: impl Future<Output = T>) -> T {
        let mut call = pin!(call);
        let early = timeout(LAG, &mut call).await;
        self.cluster.network.reconnect(&address(self.id));
        match early {
            Ok(answer) => answer,
            Err(_) => call.await,
        }
    }

    /// The reasons of the warnings about a host that is added through the follower.
    async fn add(&self, request: Request<v1::AddHostRequest>) -> Vec<String> {
        let mut client = self.follower.clone();
        let answer = self.catching_up(client.add_host(request)).await;
        reasons(answer.unwrap().into_inner().warnings)
    }

    /// The reasons of the warnings about a host that is updated through the follower.
    async fn update(&self, request: Request<v1::UpdateHostRequest>) -> Vec<String> {
        let mut client = self.follower.clone();
        let answer = self.catching_up(client.update_host(request)).await;
        reasons(answer.unwrap().into_inner().warnings)
    }

    /// The messages of the warnings about a file that is imported through the follower.
    async fn import(&self, file: &str) -> Vec<String> {
        let mut client = self.follower.clone();
        let call = import(&mut client, chunks(file.as_bytes(), "skip")).boxed();
        let warnings = self.catching_up(call).await.unwrap().into_inner().warnings;
        warnings.into_iter().map(|line| line.message).collect()
    }
}

fn reasons(warnings: Vec<v1::Warning>) -> Vec<String> {
    warnings.into_iter().map(|warning| warning.reason).collect()
}

fn in_berlin(address: &str, name: &str) -> Request<v1::AddHostRequest> {
    Request::new(v1::AddHostRequest {
        site: "berlin".into(),
        ..add(address, name)
    })
}

const NONE: [&str; 0] = [];

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_warnings_about_a_new_host_are_those_of_the_state_after_the_change() {
    let mut nodes = Lagging::new().await;
    added(&mut nodes.follower, "10.0.0.1", "db.lan").await;
    listed(&mut nodes.follower).await;
    nodes.fall_behind();
    assert_eq!(nodes.add(in_berlin("10.0.0.2", "db.lan")).await, NONE);

    nodes.fall_behind();
    added(&mut nodes.leader, "10.0.0.3", "nas.lan").await;
    let second = Request::new(add("10.0.0.4", "nas.lan"));
    assert_eq!(nodes.add(second).await, ["SECOND_ADDRESS"]);
    nodes.cluster.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_follower_that_stays_behind_answers_in_time_without_warnings() {
    let mut nodes = Lagging::new().await;
    added(&mut nodes.follower, "10.0.0.1", "db.lan").await;
    listed(&mut nodes.follower).await;
    nodes.fall_behind();
    let answer = nodes.follower.add_host(in_berlin("10.0.0.2", "db.lan"));
    assert_eq!(answer.await.unwrap().into_inner().warnings, []);
    nodes.cluster.network.reconnect(&address(nodes.id));
    nodes.cluster.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_record_gets_no_warning_about_a_target_that_the_follower_lacks() {
    let mut nodes = Lagging::new().await;
    nodes.fall_behind();
    added(&mut nodes.leader, "10.0.0.7", "nas.lan").await;
    let record = v1::NewRecord {
        name: "files.lan".into(),
        r#type: "CNAME".into(),
        data: "nas.lan".into(),
        ..Default::default()
    };
    let channel = nodes.cluster.channel(nodes.id, EDITOR);
    let mut records = RecordServiceClient::new(channel);
    let call = records.add_record(AddRecordRequest {
        record: Some(record),
        edit_token: None,
    });
    let answer = nodes.catching_up(call).await.unwrap().into_inner();
    assert_eq!(answer.warnings, []);
    nodes.cluster.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_update_gets_only_the_warnings_about_its_own_effect() {
    let mut nodes = Lagging::new().await;
    added(&mut nodes.follower, "10.0.0.1", "nas.lan").await;
    listed(&mut nodes.follower).await;
    // The second update changes nothing.
    for (ip, comment) in [("10.0.0.2", Some("spare".to_owned())), ("10.0.0.3", None)] {
        nodes.fall_behind();
        let second = added(&mut nodes.leader, ip, "nas.lan").await;
        let request = v1::UpdateHostRequest {
            comment,
            hostname: Some("nas.lan".into()),
            ..update(&second.id)
        };
        assert_eq!(nodes.update(with_id(request, ip)).await, NONE, "{ip}");
    }

    nodes.fall_behind();
    let tv = added(&mut nodes.leader, "10.0.0.4", "tv.lan").await;
    let rename = v1::UpdateHostRequest {
        hostname: Some("nas.lan".into()),
        ..update(&tv.id)
    };
    let warnings = nodes.update(with_id(rename, "rename")).await;
    assert_eq!(warnings, ["SECOND_ADDRESS"]);
    nodes.cluster.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_import_gets_only_the_warnings_about_its_own_effect() {
    let mut nodes = Lagging::new().await;
    nodes.fall_behind();
    added(&mut nodes.leader, "10.0.0.1", "nas.lan").await;
    added(&mut nodes.leader, "10.0.0.2", "nas.lan").await;
    added(&mut nodes.leader, "10.0.0.3", "tv.lan").await;
    assert_eq!(
        nodes.import("10.0.0.2 nas.lan\n10.0.0.4 tv.lan\n").await,
        ["tv.lan has 2 IPv4 addresses now: 10.0.0.4 and 10.0.0.3"]
    );
    nodes.cluster.end().await;
}
