//! The limits of watchers and of the status, each with its reason.

use std::time::Duration;

/// Streams that watch a node. Each holds one view while a set is sent to it. While the client does not read, the node
/// also keeps what has changed since that view.
pub(crate) const WATCHERS_MAX: usize = 1024;

/// The same for one certificate, which many sinks may share.
pub const WATCHERS_PER_CALLER: usize = 256;

/// Sinks whose reports are kept, some 400 bytes each: as many as can watch.
pub(crate) const SINKS_MAX: usize = WATCHERS_MAX;

/// Sinks that a status lists; it counts the rest. Nodes request the status of each other every few seconds.
pub(crate) const SINKS_LISTED: usize = 50;

/// How long before its expiry a certificate appears in every status, 14 days: two weekends for the renewal.
pub(crate) const CERTIFICATE_ENDS_SOON: Duration = Duration::from_secs(14 * 24 * 60 * 60);
