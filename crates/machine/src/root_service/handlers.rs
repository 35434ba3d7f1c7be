//! Accepts the connections of the node, and answers the request on each in a thread of its own.

use super::dns_sockets::KeptSockets;
use super::setup::{Setup, block_on};
use super::sources::Filter;
use crate::resolver::find::Resolver;
use crate::system::vote_folders;
use node_config::root_folders;
use parking_lot::Mutex;
use publish::outputs::FileKind;
use publish::root::message::{self, NO_BODY};
use publish::root::{DnsSockets, PiholeRequest, Request, VoteOperation};
use publish::servers_file::ParkedLines;
use publish::{Files as _, Overwrite, Work, readable, resolver_settings, unbound};
use resolving::following::is_tracked;
use resolving::leases::container_claims;
use resolving::resolver::SilentContainer;
use resolving::sharing::pihole_files;
use serde::Serialize;
use std::cell::RefCell;
use std::io::{self, ErrorKind, Read, Write as _};
use std::os::unix::net::{UnixListener, UnixStream};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::thread;
use std::time::Duration;
use tokio::sync::{Notify, Semaphore};

pub(super) struct Server {
    /// The requests for the job.
    pub(super) reviews: Notify,
    config: PathBuf,
    /// That of the last node that has connected.
    setup: Mutex<Option<Arc<Setup>>>,
    /// The number of connected nodes. A second one ends at once, because it cannot lock the data.
    nodes: Mutex<usize>,
    dns_sockets: KeptSockets,
    /// For each of [`FileKind::ALL`]. A lock is taken before the content is read, which limits the memory.
    writing: [Mutex<()>; FileKind::ALL.len()],
    running_hook: Mutex<()>,
    connections: Arc<Semaphore>,
    /// A NAS that hangs must not take all connections.
    votes: Semaphore,
}

impl Server {
    /// The server for the configuration at `config`.
    pub(super) fn new(config: PathBuf) -> Self {
        Self {
            reviews: Notify::new(),
            config,
            setup: Mutex::default(),
            nodes: Mutex::default(),
            dns_sockets: KeptSockets::default(),
            writing: Default::default(),
            running_hook: Mutex::default(),
            connections: Arc::new(Semaphore::new(CONNECTIONS_MAX)),
            votes: Semaphore::new(VOTES_MAX),
        }
    }

    /// Makes the resolver's files right without a node, as after a power cut. Returns the setup if a running resolver must
    /// read them again.
    pub(super) fn prepare(&self) -> Option<Arc<Setup>> {
        let setup = Setup::load(&self.config, "", None)
            .inspect_err(|error| tracing::warn!(%error, "cannot prepare the files of the resolver"))
            .ok()?;
        let is_edited = setup.prepare();
        // A node that has outlasted the last service is about to connect again.
        let is_parked = !setup.is_port_open() && setup.park(ParkedLines::All);
        if !is_edited && !is_parked {
            return None;
        }
        if let Err(error) = setup.copy_to_container() {
            tracing::warn!(%error, "the container keeps its old files");
        }
        Resolver::find(None).map(|_| Arc::new(setup))
    }

    /// Closes the kept sockets, and parks the servers file unless a node still has them.
    pub(super) fn stop(&self) {
        let setup = self.setup.lock().clone();
        let has_kept = self.dns_sockets.take().is_some();
        if let Some(setup) = setup
            && has_kept
            && !setup.is_port_open()
        {
            self.park(&setup, || Some(ParkedLines::All));
        }
    }

    pub(super) fn accept(self: &Arc<Self>, listener: &UnixListener) -> ! {
        loop {
            if let Err(error) = listener.accept().and_then(|(stream, _)| self.spawn(stream)) {
                tracing::warn!(%error, "cannot take a request");
                thread::sleep(ERROR_PAUSE);
            }
        }
    }

    /// Runs the hooks in a thread, because they may take seconds.
    pub(super) fn reload_later(self: &Arc<Self>, setup: Arc<Setup>) {
        let server = Arc::clone(self);
        if let Err(error) = thread::Builder::new().spawn(move || server.reload(&setup)) {
            tracing::warn!(%error, "cannot reload the resolver");
        }
    }

    fn reload(&self, setup: &Setup) {
        let _running = self.running_hook.lock();
        if let Err(error) = setup.reload() {
            tracing::warn!(%error, "the resolver may keep its old files");
        }
    }

    fn spawn(self: &Arc<Self>, mut stream: UnixStream) -> io::Result<()> {
        let permit = Arc::clone(&self.connections).try_acquire_owned();
        let permit = permit.map_err(|_| io::Error::other("too many requests are open"))?;
        let server = Arc::clone(self);
        let serve = move || {
            if let Err(error) = server.serve(&mut stream) {
                tracing::debug!(%error, "a request is invalid, or its node has gone");
            }
            drop(permit);
        };
        thread::Builder::new().spawn(serve).map(drop)
    }

    fn serve(self: &Arc<Self>, stream: &mut UnixStream) -> io::Result<()> {
        stream.set_read_timeout(Some(TRANSFER_TIME))?;
        stream.set_write_timeout(Some(TRANSFER_TIME))?;
        let request = message::read_request(stream)?;
        if !request.has_body() {
            message::read_body(stream, 0)?;
        }
        let setup = self.setup.lock().clone();
        let setup = || {
            setup
                .as_deref()
                .ok_or_else(|| io::Error::other("no node has connected"))
        };
        let hosts_file = || Ok((&setup()?.files, setup()?.path(FileKind::Hosts)?));

        match request {
            Request::Hello(name) => self.attend(stream, &name),
            Request::KeepDnsSockets => self.keep_dns_sockets(setup()?, stream),
            Request::TakeDnsSockets => DnsSockets::send(self.dns_sockets.take().as_deref(), stream),
            Request::Put(output, overwrite) => self.put(setup()?, stream, output, overwrite),
            Request::Clean(output) => answer(stream, || {
                let _writing = self.writing(output).lock();
                setup()?.files.clean(setup()?.path(output)?)
            }),
            Request::FindCopy => answer(stream, || {
                hosts_file().and_then(|(files, path)| files.copy_of(path))
            }),
            Request::KeepCopy => answer(stream, || {
                let _writing = self.writing(FileKind::Hosts).lock();
                hosts_file().map(|(files, _)| files.copy_hosts())
            }),
            Request::RemoveCopy => answer(stream, || {
                hosts_file().and_then(|(files, path)| files.remove_copy(path))
            }),
            Request::Hook(call) => {
                let _running = self.running_hook.lock();
                let ended = setup()?.run_hook(&call, stream);
                answer(stream, || ended)
            }
            Request::Unbound(command) => {
                let lines = message::read_lines(stream)?;
                answer(stream, || {
                    let places = configured(setup()?.config.unbound.as_ref())?;
                    unbound::perform(&places.control, command, &lines)
                })
            }
            Request::Status(path) => answer(stream, || {
                setup()?.filter_for(&path)?;
                readable::status(&path)
            }),
            Request::List(path) => answer(stream, || list(setup()?, &path)),
            Request::Read(path) => read(setup()?, stream, &path),
            Request::IsTracked(path) => answer(stream, || {
                Ok(setup()?.filter_for(&path)?.is_some() && is_tracked(&path))
            }),
            Request::Arguments => answer(stream, || {
                Ok(resolver_settings::running_arguments(Path::new("/")))
            }),
            Request::SilentContainer(asked) => answer(stream, || {
                let delivery = configured(setup()?.config.container())?;
                Ok(SilentContainer::find(&delivery.container, asked))
            }),
            Request::ContainerNames => answer(stream, || {
                let leases = configured(setup()?.config.leases.as_ref())?;
                let socket = &configured(leases.containers.as_ref())?.socket;
                block_on(async || container_claims(socket, Work::Inline).await)
            }),
            Request::Pihole(request) => pihole(setup()?, stream, request),
            Request::Vote(folder, operation) => answer(stream, || self.vote(&folder, &operation)),
            Request::Review => answer(stream, || {
                self.reviews.notify_one();
                Ok(())
            }),
        }
    }

    /// Serves the connection that stays, and parks the servers file after the last one.
    fn attend(self: &Arc<Self>, stream: &mut UnixStream, name: &str) -> io::Result<()> {
        let setup = match Setup::load(&self.config, name, peer_user(stream)?) {
            Ok(setup) => Arc::new(setup),
            Err(error) => return answer(stream, || Err::<(), _>(error)),
        };
        let is_edited = {
            let _writing = self.writing(FileKind::Hosts).lock();
            setup.prepare()
        };
        if is_edited {
            self.reload_later(Arc::clone(&setup));
        }
        *self.setup.lock() = Some(Arc::clone(&setup));
        self.dns_sockets.close_unless_configured(&setup.config);

        *self.nodes.lock() += 1;
        let ended = answer(stream, || Ok(setup.files.outputs())).and_then(|()| echo(stream));
        self.park(&setup, || {
            let mut nodes = self.nodes.lock();
            *nodes -= 1;
            let lines = if self.dns_sockets.is_empty() {
                ParkedLines::All
            } else {
                ParkedLines::Marked
            };
            (*nodes == 0).then_some(lines)
        });
        ended
    }

    /// Keeps the sockets that follow the request, until [`RESTART_TIME`] after the end of the connection.
    fn keep_dns_sockets(&self, setup: &Setup, stream: &mut UnixStream) -> io::Result<()> {
        let sockets = DnsSockets::receive(stream)?.ok_or(ErrorKind::InvalidData)?;
        let sockets = Arc::downgrade(&self.dns_sockets.keep(sockets, &setup.config)?);
        let _ended = echo(stream);
        thread::sleep(RESTART_TIME);

        self.park(setup, || {
            self.dns_sockets.has(&sockets).then_some(ParkedLines::All)
        });
        self.dns_sockets.close(&sockets)
    }

    /// Parks the `lines` of the servers file, if any, and runs the hooks after a change.
    fn park(&self, setup: &Setup, lines: impl FnOnce() -> Option<ParkedLines>) {
        let is_parked = {
            // A write that the node has begun comes first, and the next node waits for the end of this one.
            let _writing = self.writing(FileKind::Servers).lock();
            lines().is_some_and(|lines| setup.park(lines))
        };
        if is_parked {
            self.reload(setup);
        }
    }

    fn put(
        &self,
        setup: &Setup,
        stream: &mut UnixStream,
        output: FileKind,
        overwrite: Overwrite,
    ) -> io::Result<()> {
        let _writing = self.writing(output).lock();
        let text = message::read_body(stream, output.bytes_max())?;
        // A node that has given up may have sent a newer text since.
        if !is_waiting(stream)? {
            return Ok(());
        }
        let result = setup.put(output, &text, overwrite);
        drop(text);
        let answered = answer(stream, || result);
        if output == FileKind::Hosts {
            setup.keep_last_hosts();
        }
        answered
    }

    /// `None` for a folder that root has not allowed.
    fn vote(
        &self,
        folder: &Path,
        operation: &VoteOperation,
    ) -> io::Result<Option<root_folders::VoteAnswer>> {
        let allowed = vote_folders::read().map_err(|failure| io::Error::other(failure.message))?;
        let Some(folder) = allowed.iter().find(|own| *own == folder) else {
            return Ok(None);
        };
        let hangs = |_| io::Error::new(ErrorKind::TimedOut, "earlier calls in that folder hang");
        let _permit = self.votes.try_acquire().map_err(hangs)?;
        root_folders::perform(folder, operation).map(Some)
    }

    fn writing(&self, output: FileKind) -> &Mutex<()> {
        let mut locks = FileKind::ALL.into_iter().zip(&self.writing);
        let found = locks.find(|(kind, _)| *kind == output);
        found.expect("each kind of file has a lock").1
    }
}

fn answer<T: Serialize>(
    stream: &mut UnixStream,
    work: impl FnOnce() -> io::Result<T>,
) -> io::Result<()> {
    message::write_answer(stream, work(), NO_BODY)
}

fn configured<T>(table: Option<T>) -> io::Result<T> {
    table.ok_or_else(|| {
        io::Error::other("the configuration does not have that table any more: restart the node")
    })
}

/// The sources in a directory, and the ways to further ones.
fn list(setup: &Setup, directory: &Path) -> io::Result<Vec<PathBuf>> {
    setup.filter_for(directory)?;
    let mut paths = readable::list(directory)?;
    setup.with_sources(|sources| {
        paths.retain(|path| path.to_str().is_some() && sources.access(path).is_ok())
    });
    Ok(paths)
}

fn read(setup: &Setup, stream: &mut UnixStream, path: &Path) -> io::Result<()> {
    let open = || {
        let outputs = setup.files.outputs();
        if outputs.is_contained && outputs.path(FileKind::LocalData)? == path {
            return Ok((Filter::Whole, setup.files.open_contained(path)?));
        }
        let filter = setup.filter_for(path)?.ok_or(ErrorKind::IsADirectory)?;
        io::Result::Ok((filter, setup.files.open(path)?.ok_or(ErrorKind::NotFound)?))
    };
    match open() {
        Ok((filter, file)) => {
            let file = RefCell::new(file);
            message::write_answer(stream, Ok(()), &|out| {
                filter.copy(&mut *file.borrow_mut(), out)
            })
        }
        Err(error) => answer(stream, || Err::<(), _>(error)),
    }
}

fn pihole(setup: &Setup, stream: &mut UnixStream, request: PiholeRequest) -> io::Result<()> {
    let directory = || configured(setup.config.shared_list.as_ref()).map(|table| &table.pihole);
    match request {
        PiholeRequest::Settings(known) => {
            answer(stream, || pihole_files::settings(directory()?, known))
        }
        PiholeRequest::Generated(known) => {
            answer(stream, || pihole_files::generated(directory()?, known))
        }
        PiholeRequest::Touch(digest) => {
            answer(stream, || pihole_files::touch(directory()?, &digest))
        }
        PiholeRequest::Write(digest) => {
            let body = message::read_body(stream, 2 * pihole_files::BYTES_MAX)?;
            let rows: Vec<String> = serde_json::from_slice(&body)?;
            answer(stream, || pihole_files::write(directory()?, &digest, &rows))
        }
    }
}

/// Sends each byte back, until the connection ends.
fn echo(stream: &mut UnixStream) -> io::Result<()> {
    stream.set_read_timeout(None)?;
    let mut byte = [0];
    loop {
        stream.read_exact(&mut byte)?;
        stream.write_all(&byte)?;
    }
}

/// Whether the node still has the connection open, after its request.
fn is_waiting(stream: &mut UnixStream) -> io::Result<bool> {
    stream.set_nonblocking(true)?;
    let read = stream.read(&mut [0]);
    stream.set_nonblocking(false)?;
    Ok(read.is_err_and(|cause| cause.kind() == ErrorKind::WouldBlock))
}

#[cfg(target_os = "linux")]
fn peer_user(stream: &UnixStream) -> io::Result<Option<u32>> {
    let credentials = rustix::net::sockopt::socket_peercred(stream)?;
    Ok(Some(credentials.uid.as_raw()))
}

#[cfg(not(target_os = "linux"))]
fn peer_user(_: &UnixStream) -> io::Result<Option<u32>> {
    Ok(None)
}

/// A node has some ten requests at most, and one for each level of included files that it reads.
const CONNECTIONS_MAX: usize = 48;

const VOTES_MAX: usize = 16;

/// How long queries wait for the next node. systemd starts one 2 s after a crash, and a device gives up after 5 s.
const RESTART_TIME: Duration = Duration::from_secs(4);

/// How long the node may pause within a request, or while it reads an answer.
const TRANSFER_TIME: Duration = Duration::from_secs(30);

/// The pause after a connection that has got no thread.
const ERROR_PAUSE: Duration = Duration::from_millis(100);
