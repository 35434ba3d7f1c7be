//! The link from a node to its root service, and the calls on it.
//!
//! One connection stays open, and shows both sides that the other one is there. A call has no time limit of its own, because
//! a disk or a NAS may be slow. It fails at once while the service is absent, and within 5 s if the service hangs.

use std::io::{self, BufReader, ErrorKind, Read, Write};
use std::os::unix::net::UnixStream;
use std::path::{Path, PathBuf};
use std::sync::{Arc, mpsc};
use std::thread;
use std::time::{Duration, Instant};

use serde::de::DeserializeOwned;
use tokio::io::AsyncReadExt as _;
use tokio::sync::watch;

use super::Request;
use super::message::{self, ANSWER_BYTES_MAX, Body, NO_BODY};
use crate::Content;
use crate::outputs::Outputs;

/// The link to a root service. All calls block, apart from [`Client::begin`].
///
/// An error of the link has the kind [`ErrorKind::NotConnected`], and says nothing about the file or the operation.
#[derive(Clone, Debug)]
pub struct Client {
    socket: PathBuf,
    link: watch::Receiver<Link>,
}

/// The files that the service writes; or since when it is absent.
pub(super) type Link = Result<Arc<Outputs>, Instant>;

impl Client {
    /// Keeps the node with this `name` connected to `socket`, until all clones are dropped. It waits a moment for the first
    /// connection, because the service may be starting, too.
    ///
    /// # Errors
    /// No thread can be started.
    pub fn start(socket: PathBuf, name: &str) -> io::Result<Self> {
        let (state, link) = watch::channel(Err(Instant::now()));
        let (connected, first_connection) = mpsc::sync_channel(0);
        let session = Session {
            socket: socket.clone(),
            name: name.to_owned(),
            state,
            first_connection: Some(connected),
        };
        let thread = thread::Builder::new().name("root-service".into());
        thread.spawn(|| session.run())?;
        // The session drops its sender when it is connected.
        let _waited: Result<(), _> = first_connection.recv_timeout(FIRST_WAIT);
        Ok(Self { socket, link })
    }

    /// How long the service has not answered; `None` while it does.
    pub fn absent_for(&self) -> Option<Duration> {
        self.link.borrow().as_ref().err().map(Instant::elapsed)
    }

    /// Sends a request without a body, and returns the answer.
    ///
    /// # Errors
    /// That of the operation, or of the link.
    pub fn ask<T: DeserializeOwned>(&self, request: &Request) -> io::Result<T> {
        self.ask_with(request, NO_BODY)
    }

    /// As [`Self::ask`], with `lines` as the body.
    ///
    /// # Errors
    /// As [`Self::ask`], or a line has a line break.
    pub fn ask_with_lines<T: DeserializeOwned>(
        &self,
        request: &Request,
        lines: &[String],
    ) -> io::Result<T> {
        if lines.iter().any(|line| line.contains('\n')) {
            return Err(io::Error::other("a row has a line break"));
        }
        self.ask_with(request, &|out| {
            lines.iter().try_for_each(|line| writeln!(out, "{line}"))
        })
    }

    /// As [`Self::ask`], with a body.
    ///
    /// # Errors
    /// As [`Self::ask`], or the body has failed.
    pub fn ask_with<T: DeserializeOwned>(
        &self,
        request: &Request,
        body: Content<'_>,
    ) -> io::Result<T> {
        let mut input = BufReader::new(self.send(request, body)?);
        let answer = message::read_answer(&mut input)?;
        // The service must not find the connection closed before the end of its message.
        message::read_body(&mut input, 0)?;
        answer
    }

    /// Sends a request without a body, for a task that awaits the answer. Needs a tokio runtime.
    ///
    /// # Errors
    /// That of the link.
    pub fn begin(&self, request: &Request) -> io::Result<PendingReply> {
        let stream = self.open_with(request)?;
        stream.set_nonblocking(true)?;
        Ok(PendingReply {
            stream: tokio::net::UnixStream::from_std(stream)?,
            link: self.link.clone(),
            bytes: Vec::new(),
        })
    }

    /// Opens a file that the service shows to the node.
    ///
    /// # Errors
    /// As [`Self::ask`].
    pub fn read(&self, path: &Path) -> io::Result<impl Read + Send + use<>> {
        let mut input = BufReader::new(self.send(&Request::Read(path.into()), NO_BODY)?);
        message::read_answer::<()>(&mut input)??;
        Ok(Body::new(input))
    }

    pub(super) fn outputs(&self) -> io::Result<Arc<Outputs>> {
        self.link.borrow().clone().map_err(|_| absent())
    }

    pub(super) fn subscribe(&self) -> watch::Receiver<Link> {
        let mut link = self.link.clone();
        link.mark_unchanged();
        link
    }

    /// The connection after a request without a body.
    pub(super) fn open_with(&self, request: &Request) -> io::Result<UnixStream> {
        Ok(self.send(request, NO_BODY)?.stream)
    }

    fn send(&self, request: &Request, body: Content<'_>) -> io::Result<Call> {
        self.outputs()?;
        let mut call = Call {
            stream: open(&self.socket, LINK_CHECK).map_err(|_| absent())?,
            link: self.link.clone(),
        };
        message::write_request(&mut call, request, body)?;
        Ok(call)
    }
}

/// The connection of a request whose answer a task awaits.
#[derive(Debug)]
pub struct PendingReply {
    stream: tokio::net::UnixStream,
    link: watch::Receiver<Link>,
    bytes: Vec<u8>,
}

impl PendingReply {
    /// Waits for the answer. If the future is dropped, the next call continues.
    ///
    /// # Errors
    /// As [`Client::ask`].
    pub async fn answer<T: DeserializeOwned>(&mut self) -> io::Result<T> {
        let mut input = (&mut self.stream).take(2 * ANSWER_BYTES_MAX);
        let bytes = &mut self.bytes;
        let read = async { while input.read_buf(bytes).await.is_ok_and(|count| count > 0) {} };
        let link = &mut self.link;
        let gone = async { link.wait_for(Result::is_err).await.is_ok() };
        tokio::select! {
            biased;
            () = read => {}
            _ = gone => {}
        }
        message::read_answer(&mut self.bytes.as_slice()).map_err(|_| absent())?
    }

    /// Asks the service to end the work now.
    pub(super) fn interrupt(&self) {
        // If that fails, the service has closed the connection, and the work has ended.
        self.stream.try_write(&[0]).ok();
    }
}

/// The connection of one request, which waits as long as the service is there.
struct Call {
    stream: UnixStream,
    link: watch::Receiver<Link>,
}

impl Call {
    fn transfer(
        &mut self,
        mut step: impl FnMut(&mut UnixStream) -> io::Result<usize>,
    ) -> io::Result<usize> {
        loop {
            match step(&mut self.stream) {
                Err(cause) if is_pause(&cause) && self.link.borrow().is_ok() => {}
                // Each message has an end of its own.
                Ok(0) | Err(_) => return Err(absent()),
                Ok(count) => return Ok(count),
            }
        }
    }
}

impl Read for Call {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.transfer(|stream| stream.read(buffer))
    }
}

impl Write for Call {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.transfer(|stream| stream.write(bytes))
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// The thread with the connection that stays.
struct Session {
    socket: PathBuf,
    name: String,
    state: watch::Sender<Link>,
    first_connection: Option<mpsc::SyncSender<()>>,
}

impl Session {
    fn run(mut self) {
        let mut reported = None;
        while !self.state.is_closed() {
            let mut pause = RECONNECT_PAUSE;
            let cause = match self.greet() {
                Ok((stream, Ok(outputs))) => {
                    if reported.take().is_some() {
                        tracing::info!("the root service answers");
                    }
                    self.attend(stream, &Arc::new(outputs))
                }
                Ok((_, Err(refusal))) => {
                    pause = REFUSAL_PAUSE;
                    refusal
                }
                Err(cause) => cause,
            };
            self.set(None);
            if reported.replace(cause.kind()) != Some(cause.kind()) && !self.state.is_closed() {
                let socket = self.socket.display();
                tracing::warn!(%socket, %cause, "without the root service, the resolver gets no changes");
            }
            thread::sleep(pause);
        }
    }

    /// It waits without a limit: the service would take a closed connection for a node that has ended.
    fn greet(&self) -> io::Result<(UnixStream, io::Result<Outputs>)> {
        let mut stream = UnixStream::connect(&self.socket)?;
        message::write_request(&mut stream, &Request::Hello(self.name.clone()), NO_BODY)?;
        let outputs = message::read_answer(&mut stream)?;
        message::read_body(&mut stream, 0)?;
        stream.set_read_timeout(Some(PING_PAUSE))?;
        Ok((stream, outputs))
    }

    /// Returns why the connection has ended. A service that hangs is absent until it answers again.
    fn attend(&mut self, mut stream: UnixStream, outputs: &Arc<Outputs>) -> io::Error {
        self.set(Some(outputs));
        self.first_connection = None;
        let mut awaits_answer = false;
        while !self.state.is_closed() {
            match stream.read(&mut [0]) {
                Ok(0) => break,
                Ok(_) => {
                    awaits_answer = false;
                    self.set(Some(outputs));
                }
                Err(cause) if cause.kind() == ErrorKind::Interrupted => {}
                Err(cause) if !is_pause(&cause) => return cause,
                Err(_) if awaits_answer => self.set(None),
                Err(_) => {
                    if let Err(cause) = stream.write_all(&[0]) {
                        return cause;
                    }
                    awaits_answer = true;
                }
            }
        }
        io::Error::new(ErrorKind::ConnectionAborted, "the service has ended")
    }

    fn set(&self, outputs: Option<&Arc<Outputs>>) {
        self.state.send_if_modified(|link| {
            let is_changed = link.is_ok() != outputs.is_some();
            if is_changed {
                *link = outputs.cloned().ok_or_else(Instant::now);
            }
            is_changed
        });
    }
}

fn open(socket: &Path, timeout: Duration) -> io::Result<UnixStream> {
    let stream = UnixStream::connect(socket)?;
    stream.set_read_timeout(Some(timeout))?;
    stream.set_write_timeout(Some(timeout))?;
    Ok(stream)
}

fn is_pause(cause: &io::Error) -> bool {
    matches!(
        cause.kind(),
        ErrorKind::WouldBlock | ErrorKind::TimedOut | ErrorKind::Interrupted
    )
}

fn absent() -> io::Error {
    io::Error::new(ErrorKind::NotConnected, "the root service does not answer")
}

/// How long a starting node waits for the service.
const FIRST_WAIT: Duration = Duration::from_secs(1);

const RECONNECT_PAUSE: Duration = Duration::from_millis(200);

/// The pause after the service has refused the node, because it cannot use its configuration.
const REFUSAL_PAUSE: Duration = Duration::from_secs(2);

/// The time between two signs of life, and the time that the service has for each.
const PING_PAUSE: Duration = Duration::from_secs(2);

/// How often a waiting call looks whether the service is still there.
const LINK_CHECK: Duration = Duration::from_secs(1);
