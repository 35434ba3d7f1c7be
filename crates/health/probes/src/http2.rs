//! The request of an HTTPS probe to a server that has chosen HTTP/2.

use cluster::http_client::fault;
use cluster::network::Io;
use h2::RecvStream;
use hosts::failover::Fault;
use hyper::body::Bytes;
use hyper::{Request, Response};
use std::future::pending;

/// The name of HTTP/2 in the TLS handshake (RFC 9113, 3.2).
pub(super) const ALPN: &[u8] = b"h2";

/// Sends `request`, and passes the final response to `judge`. The connection has no task of its own, so it ends with
/// the probe.
pub(super) async fn ask<F: Future<Output = Result<(), Fault>>>(
    stream: Io,
    request: Request<()>,
    judge: impl FnOnce(Response<RecvStream>) -> F,
) -> Result<(), Fault> {
    let mut settings = h2::client::Builder::new();
    settings
        .enable_push(false)
        .max_header_list_size(HEAD_BYTES_MAX);
    let connected = settings.handshake::<_, Bytes>(stream).await;
    let (mut sender, connection) = connected.map_err(http2_fault)?;
    let (response, _body) = sender.send_request(request, true).map_err(http2_fault)?;
    let carry = async {
        // The response gets the error of the connection, after the frames that have arrived before it.
        let _ended = connection.await;
        pending().await
    };
    tokio::select! {
        biased;
        never = carry => never,
        result = async { judge(response.await.map_err(http2_fault)?).await } => result,
    }
}

fn http2_fault(error: h2::Error) -> Fault {
    match error.is_remote() {
        // The server has reset the request, or ended the connection.
        true => Fault::Closed,
        false => error.into_io().map_or(Fault::NotHttp, fault),
    }
}

/// The most bytes of the headers of a response.
const HEAD_BYTES_MAX: u32 = 32 << 10;
