//! The queue between the node and its standard streams. Only its thread waits for a reader that has stopped.
//!
//! Lines keep their order. Those that do not fit are dropped, and the log gets their number when it flows again.

use super::{Streams, journal};
use parking_lot::{Condvar, Mutex};
use std::collections::VecDeque;
use std::io::{self, Write};
use std::sync::LazyLock;
use std::sync::atomic::{AtomicU64, Ordering};
use std::thread;
use std::time::Duration;
use tracing::{Level, Metadata};
use tracing_subscriber::fmt::MakeWriter;

/// The lines that this process has dropped, because its log was blocked.
pub static DROPPED_LOG_LINES: AtomicU64 = AtomicU64::new(0);

/// A standard stream behind the queue.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Stream {
    /// Standard output.
    Output,
    /// Standard error.
    Error,
}

/// Queues a line that is no event. It also fits when events have filled the queue.
pub fn print(stream: Stream, line: &str) {
    push(stream, format!("{line}\n").into_bytes(), 2 * BYTES_MAX);
}

/// Queues a line for standard error as [`print()`] does, with the priority of an error in the journal.
pub fn print_error(line: &str) {
    let line = journal::marked(Stream::Error, Level::ERROR, format!("{line}\n").as_bytes());
    push(Stream::Error, line, 2 * BYTES_MAX);
}

/// Waits until all lines are written, for 3 s at most.
pub fn flush() {
    WRITTEN.wait_while_for(&mut QUEUE.lock(), |it| it.bytes > 0, FLUSH_TIME);
}

/// Queues the events of `tracing`. Each write is one event, and is never an error.
#[derive(Copy, Clone, Debug)]
pub(super) struct EventWriter {
    streams: Streams,
    level: Level,
}

impl EventWriter {
    pub(super) const fn new(streams: Streams) -> Self {
        Self {
            streams,
            level: Level::INFO,
        }
    }
}

impl MakeWriter<'_> for EventWriter {
    type Writer = Self;

    fn make_writer(&self) -> Self {
        *self
    }

    fn make_writer_for(&self, event: &Metadata<'_>) -> Self {
        Self {
            level: *event.level(),
            ..*self
        }
    }
}

impl Write for EventWriter {
    fn write(&mut self, line: &[u8]) -> io::Result<usize> {
        let stream = match (self.streams, self.level) {
            (Streams::StandardError, _) | (_, Level::ERROR | Level::WARN) => Stream::Error,
            (Streams::ByLevel, _) => Stream::Output,
        };
        push(stream, journal::marked(stream, self.level, line), BYTES_MAX);
        Ok(line.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

struct Queue {
    lines: VecDeque<(Stream, Vec<u8>)>,
    /// The size of these lines, and of the one that is being written.
    bytes: usize,
}

static QUEUE: Mutex<Queue> = Mutex::new(Queue {
    lines: VecDeque::new(),
    bytes: 0,
});
static QUEUED: Condvar = Condvar::new();
static WRITTEN: Condvar = Condvar::new();

/// The first line starts the thread.
static HAS_THREAD: LazyLock<bool> = LazyLock::new(|| {
    let builder = thread::Builder::new().name("log".into());
    builder.spawn(write_lines).is_ok()
});

fn push(stream: Stream, line: Vec<u8>, bytes_max: usize) {
    if !*HAS_THREAD {
        // Without threads no node starts, and this line may say so.
        return write(stream, &line);
    }
    let mut queue = QUEUE.lock();
    if queue.bytes < bytes_max {
        queue.bytes += line.len();
        queue.lines.push_back((stream, line));
        QUEUED.notify_one();
    } else {
        DROPPED_LOG_LINES.fetch_add(1, Ordering::Relaxed);
    }
}

fn write_lines() {
    let mut reported = 0;
    loop {
        let mut queue = QUEUE.lock();
        let Some((stream, line)) = queue.lines.pop_front() else {
            WRITTEN.notify_all();
            QUEUED.wait(&mut queue);
            continue;
        };
        let has_room = queue.bytes < BYTES_MAX / 2;
        drop(queue);
        write(stream, &line);
        let dropped = DROPPED_LOG_LINES.load(Ordering::Relaxed) - reported;
        if dropped > 0 && has_room {
            tracing::error!(dropped, "the log was blocked, and lines were dropped");
            reported += dropped;
        }
        QUEUE.lock().bytes -= line.len();
    }
}

fn write(stream: Stream, line: &[u8]) {
    let line = String::from_utf8_lossy(line);
    let line = hosts::direction::escaped(&line);
    // A closed stream or a full disk cannot be reported anywhere.
    let _lost = match stream {
        Stream::Output => io::stdout().write_all(line.as_bytes()),
        Stream::Error => io::stderr().write_all(line.as_bytes()),
    };
}

/// Events are dropped while so many bytes wait: some 1,500 lines.
const BYTES_MAX: usize = 256 * 1024;

const FLUSH_TIME: Duration = Duration::from_secs(3);
