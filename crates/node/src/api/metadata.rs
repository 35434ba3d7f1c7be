//! Metadata of calls: request ids and deadlines of requests; the revision, the applied index and the node's name in
//! responses.

use super::auth::key_hash;
use super::grpc_status;
use hosts::{Origin, RequestId, Revision, Sha256};
use identity::clock::Clock;
use node_config::limits;
use proto::metadata::{APPLIED, FROM, INSTANCE, KEY, NODE, REQUEST_ID, REQUEST_SINCE, REVISION};
use raft_store::Applied;
use std::net::IpAddr;
use std::time::Duration;
use tokio::time::Instant;
use tonic::Status;
use tonic::metadata::{MetadataMap, MetadataValue};

/// The client's request id, or a new one if there is none.
///
/// # Errors
/// `INVALID_ARGUMENT` if it does not have 1 to 128 visible ASCII characters, or begins with a reserved word.
pub(super) fn request_id(metadata: &MetadataMap, clock: &dyn Clock) -> Result<RequestId, Status> {
    let text = match metadata.get(REQUEST_ID) {
        None => return Ok(own_request_id(clock)),
        // Other bytes than visible ASCII fail to parse below.
        Some(value) => String::from_utf8_lossy(value.as_bytes()).into_owned(),
    };
    let id = RequestId::parse(&text).map_err(|cause| grpc_status::invalid(&cause))?;
    Origin::reject_imitation(&id).map_err(|cause| grpc_status::invalid(&cause))?;
    Ok(id)
}

/// The log index before the first attempt of this request; `None` for a new request.
///
/// # Errors
/// `INVALID_ARGUMENT` if it is not a log index.
pub(super) fn request_since(metadata: &MetadataMap) -> Result<Option<Revision>, Status> {
    let Some(value) = metadata.get(REQUEST_SINCE) else {
        return Ok(None);
    };
    let index: Result<Revision, _> = String::from_utf8_lossy(value.as_bytes()).parse();
    index
        .map(Some)
        .map_err(|cause| grpc_status::invalid(&cause))
}

/// The IP address of the caller, as added by the node that received the call.
pub(super) fn caller_address(metadata: &MetadataMap) -> Option<IpAddr> {
    metadata.get(FROM)?.to_str().ok()?.parse().ok()
}

/// The hash of the caller's public key, as added by the node that received the call.
pub(super) fn caller_key(metadata: &MetadataMap) -> Option<Sha256> {
    key_hash(metadata.get(KEY)?.to_str().ok()?)
}

/// The instance name of a sink, if it sent one.
///
/// # Errors
/// `INVALID_ARGUMENT` if it does not have 1 to 128 visible ASCII characters.
pub(super) fn instance(metadata: &MetadataMap) -> Result<Option<String>, Status> {
    let Some(value) = metadata.get(INSTANCE) else {
        return Ok(None);
    };
    let visible = value.as_bytes().iter().all(u8::is_ascii_graphic);
    match value.to_str() {
        Ok(text) if visible && (1..=limits::INSTANCE_CHARS_MAX).contains(&text.len()) => {
            Ok(Some(text.to_owned()))
        }
        _ => Err(grpc_status::invalid_instance()),
    }
}

/// A new unique request id.
pub(super) fn own_request_id(clock: &dyn Clock) -> RequestId {
    let text = format!("node-{:032x}", clock.seed());
    RequestId::parse(&text).expect("letters and digits, fewer than 128")
}

/// The deadline of a call: from its `grpc-timeout`, or else `default`.
///
/// It is slightly before the caller's own deadline, so that the caller receives the error of this node instead of a
/// plain timeout.
pub(super) fn deadline(metadata: &MetadataMap, default: Duration) -> Instant {
    deadline_in(requested_timeout(metadata).unwrap_or(default))
}

/// Like [`deadline`], for a caller that waits for `timeout`.
pub(super) fn deadline_in(timeout: Duration) -> Instant {
    let timeout = timeout.min(limits::CALL_TIME_MAX);
    let margin = (timeout / 10).min(limits::ANSWER_MARGIN_MAX);
    Instant::now() + (timeout - margin)
}

/// The deadline for one of many parts of a call that began at `began`: at most `each` from now, and not after the end
/// of the call.
pub(super) fn part_deadline(metadata: &MetadataMap, began: Instant, each: Duration) -> Instant {
    let part = Instant::now() + each;
    let whole = requested_timeout(metadata).and_then(|whole| began.checked_add(whole));
    whole.map_or(part, |whole| part.min(whole))
}

fn requested_timeout(metadata: &MetadataMap) -> Option<Duration> {
    let value = metadata.get("grpc-timeout")?;
    parse_timeout(value.to_str().ok()?)
}

/// Parses a timeout of at most eight digits and a unit (gRPC over HTTP/2, Requests).
pub fn parse_timeout(text: &str) -> Option<Duration> {
    let (digits, unit) = text.split_at_checked(text.len().checked_sub(1)?)?;
    if digits.is_empty() || digits.len() > 8 || !digits.bytes().all(|b| b.is_ascii_digit()) {
        return None;
    }
    let n: u64 = digits.parse().ok()?;
    match unit {
        "H" => Some(Duration::from_secs(n * 3600)),
        "M" => Some(Duration::from_secs(n * 60)),
        "S" => Some(Duration::from_secs(n)),
        "m" => Some(Duration::from_millis(n)),
        "u" => Some(Duration::from_micros(n)),
        "n" => Some(Duration::from_nanos(n)),
        _ => None,
    }
}

/// The metadata that a node adds to its responses.
#[derive(Clone, Debug)]
pub(super) struct ResponseMetadata {
    node: MetadataValue<tonic::metadata::Ascii>,
}

impl ResponseMetadata {
    /// Creates the metadata for a node. Its configuration was validated: the name is visible ASCII.
    pub(super) fn of(name: &str) -> Self {
        let node = MetadataValue::try_from(name).unwrap_or_else(|_| MetadataValue::from(0));
        Self { node }
    }

    /// The metadata of a response, with the revision and applied index of the state it shows.
    pub(super) fn at(&self, revision: Revision, applied: &Applied) -> MetadataMap {
        let mut metadata = MetadataMap::new();
        metadata.insert(REVISION, revision.get().into());
        metadata.insert(
            APPLIED,
            applied.index().unwrap_or(0).max(revision.get()).into(),
        );
        metadata.insert(NODE, self.node.clone());
        metadata
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn timeouts_have_the_format_of_grpc() {
        for (text, expected) in [
            ("5S", Some(Duration::from_secs(5))),
            ("1500m", Some(Duration::from_millis(1500))),
            ("99999999u", Some(Duration::from_micros(99_999_999))),
            ("999999999u", None),
            ("S", None),
            ("", None),
            ("-1S", None),
            ("5x", None),
            ("5é", None),
        ] {
            assert_eq!(parse_timeout(text), expected, "{text}");
        }
    }
}
