//! The client, on a network that has no sockets and gives prepared replies.

use std::io;

use cluster::network::{Io, Listener};
use futures::future::BoxFuture;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _, DuplexStream, duplex};
use tokio::sync::mpsc;

use super::*;

#[tokio::test(start_paused = true)]
async fn all_calls_use_one_connection_and_one_login() {
    let session = "200 OK\r\nSet-Cookie: agh_session=ab; Path=/";
    let replies = [
        ("401 No", ""),
        (session, "OK"),
        ("200 OK", "[]"),
        ("200 OK", "[]"),
    ];
    let connections = served(&replies, async |api| {
        assert_eq!(api.list().await, Ok(Vec::new()));
        assert_eq!(api.list().await, Ok(Vec::new()));
    })
    .await;
    assert_eq!(connections.len(), 1);
    for (text, count) in [
        ("agh_session=00000000000000000000000000000000\r", 2),
        ("agh_session=ab\r", 2),
        ("Basic YTpi", 4),
        ("POST /dns/control/login", 1),
    ] {
        assert_eq!(connections[0].matches(text).count(), count, "{text}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_closed_connection_is_replaced() {
    let connections = served(&[("200 OK\r\nConnection: close", "[]"); 2], async |api| {
        assert_eq!(api.list().await, Ok(Vec::new()));
        assert_eq!(api.list().await, Ok(Vec::new()));
    })
    .await;
    assert_eq!(connections.len(), 2);
}

#[tokio::test(start_paused = true)]
async fn a_wrong_password_is_tried_once_in_five_minutes_and_a_new_one_at_once() {
    let connections = served(&[("403 No", ""); 6], async |api| {
        for login in ["a:b"; 9].into_iter().chain(["a:new"]) {
            api.set_login(Login::parse(login));
            assert_eq!(api.list().await, Err(ApiError::LoginRefused));
            tokio::time::advance(Duration::from_mins(1)).await;
        }
    })
    .await;
    assert_eq!(connections.concat().matches("/control/login").count(), 3);
}

#[tokio::test(start_paused = true)]
async fn a_failed_login_names_its_cause() {
    let blocked = ApiError::LoginBlocked { minutes: 15 };
    for (head, error) in [
        ("429 No\r\nRetry-After: 899", blocked),
        ("429 No", ApiError::Status(429)),
        ("401 No", ApiError::NoLoginHere),
        ("401 No\r\nWWW-Authenticate: Basic", ApiError::LoginRefused),
    ] {
        served(&[("401 No", ""), (head, "")], async |api| {
            assert_eq!(api.list().await, Err(error));
        })
        .await;
    }
}

#[tokio::test(start_paused = true)]
async fn only_the_start_page_of_glinet_leads_to_the_router() {
    for (location, expected) in [("http://127.0.0.1", true), ("/login.html", false)] {
        let head = format!("302 Go\r\nLocation: {location}");
        served(&[(&head, "")], async |api| {
            assert_eq!(api.is_of_glinet().await, Ok(expected));
        })
        .await;
    }
}

#[tokio::test(start_paused = true)]
async fn a_bad_reply_is_never_an_empty_list() {
    let large = format!("[{}]", " ".repeat(link::REPLY_BYTES_MAX));
    let unknown = ["", "null", "{}", "<html>", "[", r#"[{"name":"a"}]"#];
    let mut cases = Vec::from(unknown.map(|body| (vec![("200 OK", body)], ApiError::UnknownForm)));
    cases.extend([
        (vec![], ApiError::Slow),
        (vec![("200 OK", large.as_str())], ApiError::TooLarge),
        (vec![("502 No", "[]")], ApiError::Status(502)),
        (
            vec![("307 Go\r\nLocation: /in?token=1", "[]")],
            ApiError::Redirect("/in".into()),
        ),
    ]);
    for (replies, error) in cases {
        served(&replies, async |api| {
            assert_eq!(api.list().await, Err(error))
        })
        .await;
    }
}

#[tokio::test(start_paused = true)]
async fn a_change_without_a_reply_shows_a_busy_instance() {
    let row = rows::parse(br#"[{"domain":"nas","answer":"10.0.0.1"}]"#)
        .unwrap()
        .remove(0);
    served(&[], async |api| {
        assert_eq!(api.add(&row).await, Err(ApiError::Busy))
    })
    .await;
}

#[test]
fn a_url_has_no_password() {
    assert!(Api::new("http://a:b@127.0.0.1", None).is_err());
    assert_eq!(
        Api::new("HTTP://127.0.0.1:80/#dns_rewrites", None)
            .unwrap()
            .url(),
        "http://127.0.0.1"
    );
}

/// Runs the `client`, and returns what it has sent on each connection. After its `replies`, the server is silent.
async fn served(replies: &[(&str, &str)], client: impl AsyncFnOnce(&mut Api)) -> Vec<String> {
    let (sender, mut accepted) = mpsc::channel(1);
    let client = async {
        let network = Arc::new(Pipes(sender));
        let mut api = Api::on(
            network,
            Arc::new(SystemClock),
            Work::Inline,
            "http://127.0.0.1/dns/",
        )
        .unwrap();
        api.set_login(Login::parse("a:b\n"));
        client(&mut api).await;
    };
    let server = async {
        let mut replies = replies.iter();
        let mut connections = Vec::new();
        while let Some(mut stream) = accepted.recv().await {
            let mut received = Vec::with_capacity(1 << 16);
            while stream.read_buf(&mut received).await.unwrap() > 0 {
                if let Some((head, body)) = replies.next() {
                    let reply = format!(
                        "HTTP/1.1 {head}\r\nContent-Length: {}\r\n\r\n{body}",
                        body.len()
                    );
                    stream.write_all(reply.as_bytes()).await.unwrap();
                }
            }
            connections.push(String::from_utf8(received).unwrap());
        }
        connections
    };
    tokio::join!(client, server).1
}

#[derive(Debug)]
struct Pipes(mpsc::Sender<DuplexStream>);

impl Network for Pipes {
    fn connect<'a>(&'a self, _: &'a str) -> BoxFuture<'a, io::Result<Io>> {
        let (near, far) = duplex(2 * link::REPLY_BYTES_MAX);
        self.0.try_send(far).unwrap();
        Box::pin(async { Ok(Box::new(near) as Io) })
    }

    fn listen<'a>(&'a self, _: &'a str) -> BoxFuture<'a, io::Result<Box<dyn Listener>>> {
        Box::pin(async { Err(io::ErrorKind::Unsupported.into()) })
    }
}
