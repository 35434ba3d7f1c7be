//! The limits of watchers, the status and alarms, each with its reason.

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

/// The failing answers that a status lists.
pub(crate) const FAILING_MAX: usize = 8;

/// How long before its expiry a certificate appears in every status, 30 days: longer than a holiday.
pub(crate) const CERTIFICATE_ENDS_SOON: Duration = Duration::from_secs(30 * 24 * 60 * 60);

/// How long a problem must be over before its alarm ends, because a problem that returns within seconds is the same
/// one. A hook or a destination with a shorter `after` uses that time.
pub const ALARM_OVER: Duration = Duration::from_secs(30);
