//! The rules for addresses and responses, on a network that has no sockets.

use super::*;
use crate::alarms::destinations::test_message;
use cluster::network::Listener;
use futures::future::{BoxFuture, join};
use hosts::trust::SecretUrl;
use parking_lot::Mutex;
use std::io;
use tokio::io::{AsyncWriteExt as _, DuplexStream, duplex};

/// Every name has these addresses, and every address accepts.
#[derive(Debug, Default)]
struct Simulated {
    addresses: Vec<&'static str>,
    accepted: Mutex<Vec<(String, DuplexStream)>>,
}

impl Network for Simulated {
    fn connect<'a>(&'a self, address: &'a str) -> BoxFuture<'a, io::Result<Io>> {
        let (near, far) = duplex(4096);
        self.accepted.lock().push((address.to_owned(), far));
        Box::pin(async { Ok(Box::new(near) as Io) })
    }

    fn look_up<'a>(&'a self, address: &'a str) -> BoxFuture<'a, io::Result<Vec<SocketAddr>>> {
        let named = self
            .addresses
            .iter()
            .map(|ip| SocketAddr::new(ip.parse().unwrap(), 80));
        Box::pin(async {
            Ok(address
                .parse()
                .map_or_else(|_| named.collect(), |one| vec![one]))
        })
    }

    fn listen<'a>(&'a self, _: &'a str) -> BoxFuture<'a, io::Result<Box<dyn Listener>>> {
        Box::pin(async { Err(io::ErrorKind::Unsupported.into()) })
    }
}

/// Posts to `url`, whose server repeats `response` for ever. Returns the result, and the address that was called.
async fn post(
    url: &str,
    addresses: &[&'static str],
    is_on_loopback: bool,
    response: &str,
) -> (Result<(), String>, Option<String>) {
    let network = Arc::new(Simulated {
        addresses: addresses.to_vec(),
        ..Simulated::default()
    });
    let courier = Courier {
        network: network.clone(),
        is_on_loopback,
        work: Work::Inline,
    };
    let destination = Destination {
        name: String::new(),
        url: SecretUrl(url.into()),
        origin: String::new(),
        after: Duration::ZERO,
        is_heartbeat: false,
        summary: false,
        added: Timestamp::default(),
    };
    let serve = async {
        tokio::time::sleep(Duration::from_millis(1)).await;
        let (address, mut stream) = network.accepted.lock().pop()?;
        while !response.is_empty() && stream.write_all(response.as_bytes()).await.is_ok() {}
        tokio::time::sleep(2 * ATTEMPT_TIME).await;
        Some(address)
    };
    let message = test_message("n1", false);
    let sent = courier.post(&destination, &message, "n1", Timestamp::default());
    let (sent, called) = join(sent, serve).await;
    (sent.map_err(|it| it.cause), called)
}

const OK: &str = "HTTP/1.1 204 No Content\r\n\r\n";

#[tokio::test(start_paused = true)]
async fn no_request_goes_to_a_forbidden_address_also_after_a_lookup() {
    let forbidden = [
        "127.0.0.1",
        "::1",
        "::ffff:127.0.0.1",
        "0.0.0.0",
        "::",
        "169.254.169.254",
        "::ffff:169.254.169.254",
        "fd00:ec2::254",
        "100.100.100.200",
        "fe80::1",
        "224.0.0.1",
        "ff02::1",
        "255.255.255.255",
    ];
    for ip in forbidden {
        let literal = format!("http://{}/s", SocketAddr::new(ip.parse().unwrap(), 80));
        for url in [&*literal, "http://push.example/s"] {
            let (result, called) = post(url, &[ip], false, OK).await;
            assert!(
                result.unwrap_err().starts_with("nodes send nothing to"),
                "{ip}"
            );
            assert_eq!(called, None);
        }
        let mixed = post("http://push.example/s", &[ip, "192.0.2.7"], false, OK).await;
        assert_eq!(mixed, (Ok(()), Some("192.0.2.7:80".into())));
    }
}

#[tokio::test(start_paused = true)]
async fn a_node_on_loopback_sends_only_there() {
    for url in ["http://192.0.2.7/", "http://push.example/"] {
        assert_eq!(
            post(url, &["127.0.0.1"], true, OK).await,
            (Err(ONLY_LOOPBACK.into()), None)
        );
    }
    assert_eq!(
        post("http://localhost/", &["192.0.2.7"], true, OK).await.1,
        None
    );
    assert_eq!(
        post("http://localhost/", &["127.0.0.1"], true, OK).await.0,
        Ok(())
    );
}

#[tokio::test(start_paused = true)]
async fn only_a_status_of_success_counts_and_no_error_has_the_path() {
    for (response, error) in [
        (
            "HTTP/1.1 302 Found\r\nLocation: http://192.0.2.8/\r\n\r\n",
            "status 302: redirects are not followed, so use the final URL",
        ),
        ("HTTP/1.1 500 /secret\r\n\r\n/secret", "status 500"),
        (
            "HTTP/1.1 100 Continue\r\n\r\n",
            "no HTTP response (not_http)",
        ),
        ("/secret", "no HTTP response (not_http)"),
        ("", "no answer within 10s"),
    ] {
        let (result, _) = post("http://192.0.2.7/secret", &[], false, response).await;
        assert_eq!(result, Err(error.to_owned()));
    }
}

#[tokio::test(start_paused = true)]
async fn the_rest_of_a_reply_may_come_late_or_never() {
    let (near, mut far) = duplex(4096);
    let mut reply = b"HTTP/1.1 200 OK\r\n".to_vec();
    let serve = async {
        tokio::time::sleep(Duration::from_secs(1)).await;
        let rest = b"Transfer-Encoding: chunked\r\n\r\ne\r\nOK (not found)\r\n0\r\n\r\n";
        far.write_all(rest).await.unwrap();
    };
    let deadline = Instant::now() + ATTEMPT_TIME;
    join(
        reply::read_rest(Box::new(near), &mut reply, deadline),
        serve,
    )
    .await;
    assert!(Instant::now() < deadline);
    let refusal = judge_reply(200, &reply, Timestamp::default()).unwrap_err();
    assert!(refusal.cause.contains("no such check"), "{refusal:?}");
}

#[test]
fn a_refusal_has_a_hint_and_the_time_that_the_service_asks_for() {
    let now = Timestamp::from_millis(60_000);
    for (status, header, hint, seconds) in [
        (400, "X: 1", "topic", 0),
        (401, "X: 1", ":TOKEN@HOST", 0),
        (403, "X: 1", "permit", 0),
        (404, "Retry-After: soon", "path", 0),
        (429, "retry-after: 90", "--summary", 90),
        (429, "Retry-After: 86400", "--summary", 3600),
        (
            503,
            "Retry-After: Thu, 01 Jan 1970 00:03:00 GMT",
            "503",
            120,
        ),
        (503, "Retry-After: Thu, 01 Jan 1970 00:00:10 GMT", "503", 0),
    ] {
        let reply = format!("HTTP/1.1 {status} secret\r\n{header}\r\n\r\nRetry-After: 7\r\nsecret");
        let Undelivered { cause, retry_after } =
            judge_reply(status, reply.as_bytes(), now).unwrap_err();
        assert!(cause.contains(hint) && !cause.contains("secret"), "{cause}");
        assert_eq!(retry_after.as_secs(), seconds, "{header}");
    }
}
