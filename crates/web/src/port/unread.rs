//! Reads the rest of a request that was refused before its body was read.
//!
//! Otherwise hyper resets the stream or closes the connection, and clients that are still sending, such as curl, report
//! that instead of the response.

use axum::body::Bytes;
use hyper::body::{Body, Frame, Incoming, SizeHint};
use hyper::rt::Executor as _;
use hyper_util::rt::TokioExecutor;
use std::future::{pending, poll_fn};
use std::pin::Pin;
use std::task::{Context, Poll};
use std::time::Duration;
use tokio::time::timeout;

/// A body whose rest is discarded when it is dropped. `None` after its end.
pub(super) struct Unread(Option<Incoming>);

/// How long a client has to notice the response and stop sending.
const TIME: Duration = Duration::from_secs(2);

/// The most bytes that are discarded. After these, the client has to wait.
const BYTES_MAX: usize = 1024 * 1024;

impl Unread {
    pub(super) fn new(body: Incoming) -> Self {
        Self(Some(body).filter(|body| !body.is_end_stream()))
    }
}

impl Body for Unread {
    type Data = Bytes;
    type Error = hyper::Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
    ) -> Poll<Option<hyper::Result<Frame<Bytes>>>> {
        let frame = self
            .0
            .as_mut()
            .map_or(Poll::Ready(None), |body| Pin::new(body).poll_frame(cx));
        if matches!(frame, Poll::Ready(None | Some(Err(_)))) {
            self.0 = None;
        }
        frame
    }

    fn size_hint(&self) -> SizeHint {
        self.0
            .as_ref()
            .map_or(SizeHint::with_exact(0), Body::size_hint)
    }
}

impl Drop for Unread {
    fn drop(&mut self) {
        // Like the tasks of hyper for requests, this one has no owner: it ends by itself.
        if let Some(body) = self.0.take()
            && tokio::runtime::Handle::try_current().is_ok()
        {
            TokioExecutor::new().execute(async { timeout(TIME, discard(body)).await });
        }
    }
}

async fn discard(mut body: Incoming) {
    let mut bytes = 0;
    while let Some(Ok(frame)) = poll_fn(|cx| Pin::new(&mut body).poll_frame(cx)).await {
        bytes += frame.data_ref().map_or(0, Bytes::len);
        if bytes > BYTES_MAX {
            pending::<()>().await;
        }
    }
}
