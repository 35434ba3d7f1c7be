//! The end of the output of `--run`, for the reports of `--junit` and `--test`.
//!
//! The output passes through pipes of `dev`. A terminal stays as it is, because programs behave differently without one.

use std::collections::VecDeque;
use std::fs::File;
use std::io::{self, IsTerminal as _, PipeWriter, Read as _, Write};
use std::os::fd::{AsFd as _, BorrowedFd};
use std::os::unix::fs::MetadataExt as _;
use std::sync::Arc;
use std::thread;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::process::Command;
use tokio::sync::mpsc;
use tokio::time::timeout;

/// The last bytes that the command has printed. Clones share them.
#[derive(Clone, Debug, Default)]
pub(crate) struct LastOutput(Arc<Mutex<VecDeque<u8>>>);

/// The threads that pass the output on. Each holds a sender until its pipe has ended.
pub(crate) struct Copying(mpsc::Receiver<()>);

impl LastOutput {
    /// Lets `command` print through this value.
    pub(crate) fn attach(&self, command: &mut Command) -> io::Result<Copying> {
        let (running, ended) = mpsc::channel(1);
        let (stdout, stderr) = (io::stdout(), io::stderr());
        if !stdout.is_terminal() && !stderr.is_terminal() {
            let (stdout, stderr) = (file(stdout.as_fd())?, file(stderr.as_fd())?);
            let (first, second) = (stdout.metadata()?, stderr.metadata()?);
            let to_stdout = self.pipe_to(stdout, running.clone())?;
            // One pipe keeps the order of the lines in one log.
            let to_stderr = match (first.dev(), first.ino()) == (second.dev(), second.ino()) {
                true => to_stdout.try_clone()?,
                false => self.pipe_to(stderr, running)?,
            };
            command.stdout(to_stdout).stderr(to_stderr);
        }
        Ok(Copying(ended))
    }

    /// Lets `command` print only into this value.
    pub(crate) fn capture(&self, command: &mut Command) -> io::Result<Copying> {
        let (running, ended) = mpsc::channel(1);
        let pipe = self.pipe_to(io::sink(), running)?;
        command.stdout(pipe.try_clone()?).stderr(pipe);
        Ok(Copying(ended))
    }

    /// If `target` is closed, the pipe closes too, as the command would have found it without `dev`.
    fn pipe_to(
        &self,
        mut target: impl Write + Send + 'static,
        running: mpsc::Sender<()>,
    ) -> io::Result<PipeWriter> {
        let ((mut reader, writer), last) = (io::pipe()?, self.clone());
        thread::Builder::new()
            .name("output".into())
            .spawn(move || {
                let (_running, mut buffer) = (running, [0; BYTES_MAX]);
                while let Ok(length @ 1..) = reader.read(&mut buffer) {
                    let bytes = buffer.get(..length).unwrap_or_default();
                    last.add(bytes);
                    if target.write_all(bytes).is_err() {
                        break;
                    }
                }
            })?;
        Ok(writer)
    }

    fn add(&self, bytes: &[u8]) {
        let mut last = self.0.lock();
        last.extend(bytes);
        let excess = last.len().saturating_sub(BYTES_MAX);
        last.drain(..excess);
    }

    /// The last lines.
    pub(crate) fn lines(&self) -> Vec<String> {
        let bytes = Vec::from(self.0.lock().clone());
        let text = String::from_utf8_lossy(&bytes);
        let earlier = text.lines().count().saturating_sub(LINES_MAX);
        text.lines().skip(earlier).map(str::to_owned).collect()
    }
}

impl Copying {
    /// Waits for the rest of the output. A server that the command has left behind may keep a pipe open.
    pub(crate) async fn finish(mut self) {
        if timeout(REST_TIME, self.0.recv()).await.is_err() {
            tracing::debug!("a process of the command still has its output open");
        }
    }
}

fn file(stream: BorrowedFd<'_>) -> io::Result<File> {
    stream.try_clone_to_owned().map(File::from)
}

const BYTES_MAX: usize = 8 << 10;
const LINES_MAX: usize = 40;
const REST_TIME: Duration = Duration::from_secs(2);
