//! Commits what a node has read from a resolver: followed entries, a shared list, or the key of a router.

use std::sync::Arc;
use std::time::Duration;

use cluster::forward::{FirstAttempt, Forwarder, WriteError, WriteRequest};
use hosts::{Actor, Command, RequestId, Revision};
use tokio::time::Instant;

/// Sends a `command` that was `planned` at this revision, in the name of `author`. Returns the revision of the answer.
pub(crate) async fn commit(
    forwarder: &Forwarder,
    author: Actor,
    request: RequestId,
    command: Command,
    planned: Revision,
) -> Result<Revision, WriteError> {
    let write = WriteRequest {
        command: Arc::new(command),
        by: author,
        from: None,
        key: None,
        request,
        since: FirstAttempt::New(planned),
        fingerprint: None,
    };
    let answer = forwarder.write(write, Instant::now() + WRITE_TIME).await?;
    Ok(answer.revision)
}

const WRITE_TIME: Duration = Duration::from_secs(5);
