//! Reads the reply of a destination. No error repeats a part of it: a service may repeat the secret of the URL.

use cluster::network::Io;
use hosts::Timestamp;
use http_reply::Reply;
use std::time::{Duration, UNIX_EPOCH};
use tokio::io::AsyncReadExt as _;
use tokio::time::{Instant, timeout_at};

/// Why a destination has not taken a message.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Undelivered {
    /// The cause, with the next step if one is known.
    pub cause: String,
    /// How long the destination asks this node to send nothing; zero if it does not ask.
    pub retry_after: Duration,
}

impl From<String> for Undelivered {
    fn from(cause: String) -> Self {
        let retry_after = Duration::ZERO;
        Self { cause, retry_after }
    }
}

/// Adds to the beginning of a `reply` until the connection ends, or a limit is reached.
pub(super) async fn read_rest(stream: Io, reply: &mut Vec<u8>, deadline: Instant) {
    let mut rest = stream.take(REPLY_BYTES_MAX.saturating_sub(reply.len()) as u64);
    let deadline = deadline.min(Instant::now() + REST_TIME);
    // The status counts even if the connection breaks or stays open.
    while let Ok(Ok(1..)) = timeout_at(deadline, rest.read_buf(reply)).await {}
}

/// Decides whether the `reply` with this `status`, which has arrived at `now`, confirms a delivery.
///
/// # Errors
/// The destination has not taken the message.
pub fn judge_reply(status: u16, reply: &[u8], now: Timestamp) -> Result<(), Undelivered> {
    // The status counts even if the rest cannot be read.
    let reply = Reply::parse(reply).unwrap_or_default();
    let body = String::from_utf8_lossy(reply.body.unwrap_or_default());
    // In a chunked body, the text is between lines with sizes.
    let says = |text| body.lines().take(2).any(|line| line == text);
    let hint = match status {
        // healthchecks.io ignores these pings.
        200 if says("OK (not found)") => {
            ", but the service knows no such check: copy its URL again"
        }
        200 if says("OK (rate limited)") => {
            ", but the service has ignored the message: send fewer to this check"
        }
        200..300 => return Ok(()),
        300..400 => ": redirects are not followed, so use the final URL",
        400 => ": the service rejects the message, so check that the URL has its topic or chat",
        401 => ": check the token or the password in the URL; ntfy takes a token as `:TOKEN@HOST`",
        403 => ": permit this user or token to send there",
        404 => ": check the path of the URL, and that the webhook still exists",
        429 => ": the service limits messages, so wait, or send fewer with `--summary`",
        _ => "",
    };
    Err(Undelivered {
        cause: format!("status {status}{hint}"),
        retry_after: retry_after(&reply, now)
            .unwrap_or_default()
            .min(RETRY_AFTER_MAX),
    })
}

/// The time in the header `Retry-After`, which has seconds or a date (RFC 9110, 10.2.3).
fn retry_after(reply: &Reply<'_>, now: Timestamp) -> Option<Duration> {
    let value = str::from_utf8(reply.header("retry-after")?).ok()?;
    if let Ok(seconds) = value.trim().parse() {
        return Some(Duration::from_secs(seconds));
    }
    let date = httpdate::parse_http_date(value.trim()).ok()?;
    let since_epoch = date.duration_since(UNIX_EPOCH).ok()?;
    since_epoch.checked_sub(Duration::from_millis(now.as_millis()))
}

/// The most bytes that are read. The headers of a service behind a CDN can fill several KiB.
const REPLY_BYTES_MAX: usize = 8 << 10;

/// How long a node waits for the rest of a reply after its status.
const REST_TIME: Duration = Duration::from_secs(2);

/// A wrong header must not silence a node for days.
const RETRY_AFTER_MAX: Duration = Duration::from_hours(1);
