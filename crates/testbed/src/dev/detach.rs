//! `dev --detach`: runs the same command again in the background, and waits until its cluster is ready.
//!
//! The second process has a session of its own, and writes to `DIR/dev.log`. It keeps no pipe of the caller open, so a
//! caller that reads the output to its end does not wait for the cluster's end.

use std::env;
use std::fs::File;
use std::io;
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::Path;
use std::process::Stdio;
use std::time::Duration;

use rustix::process::{Pid, Signal, kill_process};
use tokio::process::{Child, Command};
use tokio::time::sleep;

use super::data_dir::ClusterDir;
use super::failure::io_failure;
use super::signals::Signals;
use super::{DevOptions, status_of};
use crate::ready_file::Ready;
use client::output::{Output, to_stderr};
use reports::failure::{Failure, reasons};

/// Returns the exit status: 0 once the cluster is ready, or that of a start that failed.
pub(super) async fn start(
    options: &DevOptions,
    program: &Path,
    mut signals: Signals,
    output: &Output,
) -> Result<u8, Failure> {
    let dir = ClusterDir::open(options.dir.as_deref())?;
    let root = dir.path().to_owned();
    let cannot = |cause| {
        io_failure(
            reasons::PROGRAM,
            "cannot run `dev` in the background",
            &cause,
        )
    };
    let mut log = File::options();
    let log = log
        .read(true)
        .append(true)
        .create(true)
        .mode(0o600)
        .open(root.join(LOG))
        .map_err(cannot)?;
    log.set_len(0).map_err(cannot)?;
    // The second process removes a temporary directory.
    dir.release(true);
    let reads_input = options.import.as_deref() == Some(Path::new("-"));
    let mut child = Command::new(program)
        .args(env::args_os().skip(1))
        .arg("--detached-in")
        .arg(&root)
        .stdin(if reads_input {
            Stdio::inherit()
        } else {
            Stdio::null()
        })
        .stdout(log.try_clone().map_err(cannot)?)
        .stderr(log.try_clone().map_err(cannot)?)
        .spawn()
        .map_err(cannot)?;
    let id = child.id();
    let started = loop {
        tokio::select! {
            status = child.wait() => break Err(status_of(status.map_err(cannot)?).max(1)),
            signal = signals.next() => {
                end(&mut child).await.map_err(cannot)?;
                break Err(signal.status());
            }
            () = sleep(INTERVAL) => {}
        }
        if let Some(ready) = Ready::read(&root).filter(|ready| Some(ready.pid) == id) {
            break Ok(ready);
        }
    };
    // From the open file, because a failed start may have removed its directory.
    to_stderr(&text_of(log).map_err(cannot)?);
    match started {
        Ok(ready) => output.report(&ready).map(|()| 0),
        Err(status) => Ok(status),
    }
}

/// Lets the process stop its nodes, and waits for that.
async fn end(child: &mut Child) -> io::Result<()> {
    if let Some(id) = child.id().and_then(|id| Pid::from_raw(id.try_into().ok()?)) {
        kill_process(id, Signal::TERM)?;
    }
    child.wait().await.map(drop)
}

fn text_of(mut log: File) -> io::Result<String> {
    io::Seek::rewind(&mut log)?;
    io::read_to_string(log)
}

/// The output of the second process, in the directory of the cluster.
const LOG: &str = "dev.log";

/// Between two looks for the ready file.
const INTERVAL: Duration = Duration::from_millis(20);
