//! Tests of the publisher: from changes of the projection to the bytes of the hosts file.
#![expect(
    clippy::unwrap_used,
    clippy::panic,
    clippy::indexing_slicing,
    reason = "helpers of tests may fail loudly, too"
)]

mod backoff;
mod block;
mod disk;
mod failures;
#[cfg(target_os = "linux")]
mod file_watch;
mod own_entries;
mod readers;
mod records;
mod regressions;
mod restart;
mod samples;
mod servers_file;
mod support;
mod written;
