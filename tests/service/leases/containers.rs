//! Names from the labels of containers. The test is the engine, on sockets of its own.

use super::{line, planned, status, until_healthy, until_lines, until_warning, write};
use crate::support::{in_time, until};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{UnixListener, UnixStream};
use tokio::task::JoinSet;

const LIST: &str = "HTTP/1.0 200 OK\r\n\r\n[{\"Created\":1700000000,\"Labels\":{\
                    \"router-hosts.names\":\"app.apps.lan,other.lan,bank.com\",\
                    \"traefik.http.routers.wiki.rule\":\"Host(`wiki.apps.lan`)\"}}]";

/// Accepts the next poll, and checks its request.
async fn polled(engine: &UnixListener) -> UnixStream {
    let (mut stream, _) = in_time(engine.accept()).await.unwrap();
    let mut request = Vec::new();
    while !request.ends_with(b"\r\n\r\n") {
        request.push(stream.read_u8().await.unwrap());
    }
    assert!(request.starts_with(b"GET /containers/json HTTP/1.0\r\n"));
    stream
}

/// Answers every poll with the same text.
async fn serve(engine: UnixListener, answer: &'static str) {
    loop {
        // On a loaded machine, the node may have given up.
        let written = polled(&engine).await.write_all(answer.as_bytes()).await;
        written.unwrap_or_default();
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_label_gives_a_name_on_all_nodes_and_a_bad_engine_only_a_warning() {
    let mut cluster = planned(3);
    cluster.configure("[leases.containers]\nsocket = \"engine\"\ndomains = [\"apps.lan\"]\n");
    let sockets = [1, 2, 3].map(|id| cluster.home(id).join("engine"));
    let _hanging = UnixListener::bind(&sockets[1]).unwrap();
    let endless = UnixListener::bind(&sockets[2]).unwrap();
    let mut engines = JoinSet::new();
    let endless = engines.spawn(async move {
        loop {
            let mut stream = polled(&endless).await;
            while stream.write_all(&[b'x'; 16_384]).await.is_ok() {}
        }
    });
    write(&cluster, 2, &line("phone", 1));
    let mut cluster = cluster.started().await;
    until_warning(&cluster, 1, &["engine: No such file", "start the engine"]).await;

    // Containers get the address of their node, which so far is a name.
    cluster.stop(1).await.unwrap();
    cluster.move_node(1, "10.0.0.201:50051");
    let engine = engines.spawn(serve(UnixListener::bind(&sockets[0]).unwrap(), LIST));
    cluster.start(1);
    let lines = [
        "10.0.0.1 phone.n2.lan phone.lan",
        "10.0.0.201 containers.n1.lan app.apps.lan",
        "10.0.0.201 containers.n1.lan wiki.apps.lan",
    ];
    for (id, first) in [(1, 0), (2, 1), (3, 0)] {
        until_lines(&cluster, id, &lines[first..]).await;
    }
    until_warning(&cluster, 1, &["2 container names left out", "other.lan"]).await;

    engine.abort();
    std::fs::remove_file(&sockets[0]).unwrap();
    let garbage = engines.spawn(serve(
        UnixListener::bind(&sockets[0]).unwrap(),
        "\u{1b}[2J garbage",
    ));
    until_warning(&cluster, 1, &["engine: the answer is not HTTP"]).await;
    until_warning(&cluster, 2, &["engine: no complete answer within 2 s"]).await;
    until_warning(&cluster, 3, &["engine: the answer is larger than 4 MiB"]).await;

    // The last names stay, and leases still travel.
    write(&cluster, 2, &line("tv", 1));
    until_lines(
        &cluster,
        3,
        &["10.0.0.1 tv.n2.lan tv.lan", lines[1], lines[2]],
    )
    .await;
    until(async || status(&cluster, 1).await.sources == ["container"]).await;
    until_healthy(&cluster).await;
    garbage.abort();
    endless.abort();
    cluster.end().await;
}
