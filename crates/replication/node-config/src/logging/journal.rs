//! Priorities for the journal of systemd, which reads them from a prefix such as `<4>` (sd-daemon(3)).

use super::Stream;
use std::io;
use std::os::fd::AsFd;
use std::sync::LazyLock;
use tracing::Level;

/// Returns `text` for `stream`. If the stream leads to the journal, each line begins with the priority of `level`.
pub(super) fn marked(stream: Stream, level: Level, text: &[u8]) -> Vec<u8> {
    static OUTPUT: LazyLock<bool> = LazyLock::new(|| is_journal(io::stdout()));
    static ERROR: LazyLock<bool> = LazyLock::new(|| is_journal(io::stderr()));

    let leads_to_journal = match stream {
        Stream::Output => *OUTPUT,
        Stream::Error => *ERROR,
    };
    if !leads_to_journal {
        return text.to_vec();
    }
    let prefix = match level {
        Level::ERROR => b"<3>",
        Level::WARN => b"<4>",
        Level::INFO => b"<6>",
        _ => b"<7>",
    };
    let mut marked = Vec::new();
    for line in text.split_inclusive(|byte| *byte == b'\n') {
        marked.extend_from_slice(prefix);
        marked.extend_from_slice(line);
    }
    marked
}

/// Whether `JOURNAL_STREAM` has the device and the inode of `stream`. A process with redirected output inherits the
/// variable, too, so its presence is not enough.
fn is_journal(stream: impl AsFd) -> bool {
    let Ok(journal) = std::env::var("JOURNAL_STREAM") else {
        return false;
    };
    rustix::fs::fstat(stream)
        .is_ok_and(|file| journal == format!("{}:{}", file.st_dev, file.st_ino))
}
