//! The end of the DNS port, whose threads block in system calls.

use crate::support::{Cluster, until};
use std::net::{TcpListener, UdpSocket};
use test_support::wire;
use tokio::task::spawn_blocking;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_port_is_closed_when_its_node_has_stopped_or_is_aborted() {
    let (mut cluster, server) = (Cluster::planned(1), wire::free_port());
    cluster.configure(&format!("[dns]\nzones = ['lan']\nlisten = ['{server}']\n"));
    let query = b"\0\x07\0\0\0\x01\0\0\0\0\0\0\x03lan\0\0\x06\0\x01";
    let answers = async || {
        spawn_blocking(move || wire::udp(server, query).is_some())
            .await
            .unwrap()
    };
    let is_free = || UdpSocket::bind(server).is_ok() && TcpListener::bind(server).is_ok();
    cluster.start(1);
    until(answers).await;
    cluster.stop(1).await.unwrap();
    assert!(is_free());
    cluster.start(1);
    until(answers).await;
    cluster.abort(1);
    until(async || is_free()).await;
}
