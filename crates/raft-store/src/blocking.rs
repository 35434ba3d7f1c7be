//! Runs blocking work off the async threads: a leader whose tasks are blocked for a second loses its followers.
//!
//! An idle second thread of the async runtime would not help: tokio runs the task that a thread
//! woke last on the same thread, and the state machine wakes openraft's core after each batch of
//! entries.

use std::any::Any;
use std::{io, thread};

use futures::channel::oneshot;
use tokio::task::{JoinError, JoinHandle, spawn_blocking};

use crate::disk::Work;
use crate::freed_memory;

/// Runs `job` on a thread for blocking work and waits for it; with [`Work::Inline`], runs it on the caller's task.
///
/// # Errors
/// The job panicked.
pub async fn run_blocking<T: Send + 'static>(
    work: Work,
    job: impl FnOnce() -> T + Send + 'static,
) -> Result<T, JoinError> {
    if work == Work::Inline {
        return Ok(job());
    }
    let result = spawn_boxed(Box::new(|| Box::new(job()))).await?;
    Ok(*result.downcast().expect("the job has returned a `T`"))
}

/// Takes a boxed job, so that tokio's code for a task is compiled once, and not for each caller.
fn spawn_boxed(job: Box<dyn FnOnce() -> AnyResult + Send>) -> JoinHandle<AnyResult> {
    spawn_blocking(job)
}

type AnyResult = Box<dyn Any + Send>;

/// Runs `act` on a new thread called `name` and waits for it; with [`Work::Inline`] runs it on this thread.
///
/// # Errors
/// The thread cannot be started, or `act` panicked.
pub async fn run_on_thread<T: Send + 'static>(
    work: Work,
    name: &str,
    act: impl FnOnce() -> T + Send + 'static,
) -> io::Result<T> {
    if work == Work::Inline {
        return Ok(act());
    }
    let (done, wait) = oneshot::channel();
    thread::Builder::new()
        .name(name.to_owned())
        .spawn(move || {
            // A caller that was cancelled does not stop the work.
            drop(done.send(act()));
        })?;
    wait.await
        .map_err(|_| io::Error::other(format!("the thread `{name}` panicked")))
}

/// Drops `value` on a new thread, because freeing its memory takes long, and returns the memory to
/// the operating system; with [`Work::Inline`], only drops it, on this thread.
pub fn drop_on_thread<T: Send + 'static>(work: Work, value: T) {
    if work == Work::Inline {
        drop(value);
        return;
    }
    let thread = thread::Builder::new().name("free".to_owned());
    let free = move || {
        drop(value);
        freed_memory::return_to_system();
    };
    if let Err(error) = thread.spawn(free) {
        // The value was dropped with the closure, on this thread.
        tracing::warn!(%error, "cannot start a thread to free memory");
    }
}
