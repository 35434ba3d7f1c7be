//! Headers of requests: a client behind a proxy cannot choose its address, a gRPC timeout has at most eight digits, and
//! an extended cookie keeps its meaning.

use std::net::SocketAddr;

use node::api::parse_timeout;
use tonic::codegen::http::{HeaderMap, HeaderValue};
use web::{Proxy, Session};

/// Reads the input as `X-Forwarded-For`, as `grpc-timeout` and as the signed part of the cookie.
pub fn run(bytes: &[u8]) {
    let text = String::from_utf8_lossy(bytes);
    if let Some(session) = Session::parse(&text) {
        assert_eq!(Session::parse(&session.text()), Some(session));
    }
    if let Some(timeout) = parse_timeout(&text) {
        assert!(bytes.len() <= 9 && timeout.as_secs() < 100_000_000 * 3600);
    }
    let proxy = Proxy {
        networks: vec!["10.0.0.0/30".parse().unwrap()],
        user_header: None,
    };
    let [inside, outside]: [SocketAddr; 2] =
        ["10.0.0.1:1", "10.1.1.1:0"].map(|at| at.parse().unwrap());
    let Ok(line) = HeaderValue::from_bytes(bytes) else {
        return;
    };
    let mut headers = HeaderMap::new();
    headers.append("x-forwarded-for", line);
    assert_eq!(proxy.client(outside, &headers), outside);
    let client = proxy.client(inside, &headers).ip();
    assert_eq!(client, client.to_canonical());
    headers.append("x-forwarded-for", HeaderValue::from_static("10.1.1.1"));
    assert_eq!(proxy.client(inside, &headers), outside);
}
