//! Passes the program's TCP connections to the backend unchanged, and notes those that carry bytes in both directions.

use std::io::{self, ErrorKind};
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::sync::Arc;
use std::sync::atomic::{AtomicU8, Ordering};

use identity::clock::{Clock as _, SystemClock};
use parking_lot::Mutex;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::tcp::{ReadHalf, WriteHalf};
use tokio::net::{TcpListener, TcpSocket, TcpStream};
use tokio::task::JoinSet;
use tokio::time::Instant;

use super::DnsTest;
use super::backend::Backend;
use super::scenario::Traffic;
use crate::dev::failure::io_failure;
use reports::failure::{Failure, reasons};

/// The addresses that the name can have in a trial. They are in 127.53.0.0/16, and so have the same common prefix with
/// 127.0.0.1: the C library would sort a closer one first (RFC 6724, rule 9).
#[derive(Copy, Clone, Debug)]
pub(super) struct Addresses {
    pub(super) old: IpAddr,
    pub(super) new: IpAddr,
    /// Refuses connections.
    pub(super) dead: IpAddr,
}

/// The program's port at each address, bound but not listening.
pub(super) struct Ports {
    pub(super) addresses: Addresses,
    old: TcpSocket,
    new: TcpSocket,
    dead: TcpSocket,
}

impl Ports {
    /// Chooses the addresses at random, so that several runs can share the machine's loopback.
    pub(super) fn reserve(test: &DnsTest) -> Result<Self, Failure> {
        let DnsTest {
            name,
            port,
            backend,
            ..
        } = test;
        let attempt = || Self::bind(*port);
        let ports = attempt().or_else(|_| attempt()).or_else(|_| attempt());
        ports.map_err(|cause| {
            let other_port = 10_000 + port % 10_000 + u16::from(*port / 10_000 == 1);
            let hint = match cause.kind() {
                ErrorKind::AddrInUse | ErrorKind::PermissionDenied => format!(
                    "let the program use another port, as with --test {name}:{other_port}={}",
                    backend.name()
                ),
                _ => "run --test on Linux, whose loopback has all of 127.0.0.0/8".to_owned(),
            };
            let what = format!("cannot listen at port {port} for {name}");
            io_failure(reasons::PORT, &what, &cause).hint(hint)
        })
    }

    fn bind(port: u16) -> io::Result<Self> {
        let [high, low, ..] = SystemClock.seed().to_le_bytes();
        let address = |index| IpAddr::from(Ipv4Addr::new(127, 53, high, low % 63 * 4 + index));
        let addresses = Addresses {
            old: address(1),
            new: address(2),
            dead: address(3),
        };
        let bound = |address| {
            let socket = TcpSocket::new_v4()?;
            socket.bind(SocketAddr::new(address, port))?;
            io::Result::Ok(socket)
        };
        Ok(Self {
            addresses,
            old: bound(addresses.old)?,
            new: bound(addresses.new)?,
            dead: bound(addresses.dead)?,
        })
    }
}

/// Forwards until it is dropped.
pub(super) struct Forwarder {
    connections: Arc<Mutex<Connections>>,
    /// One task for each connection to the old address.
    old_tasks: Arc<Mutex<JoinSet<()>>>,
    _listeners: JoinSet<()>,
    _dead: TcpSocket,
}

/// What the forwarder has seen.
#[derive(Clone, Default)]
pub(super) struct Connections {
    pub(super) old_address: Traffic,
    pub(super) new_address: Traffic,
    pub(super) open_max: u64,
    /// The first connection that could not be forwarded.
    failure: Option<Failure>,
}

/// The way from one address to the backend.
#[derive(Clone)]
struct Route {
    backend: Arc<Backend>,
    connections: Arc<Mutex<Connections>>,
    /// Selects the traffic of this address.
    traffic: fn(&mut Connections) -> &mut Traffic,
}

impl Forwarder {
    pub(super) fn start(ports: Ports, backend: &Arc<Backend>) -> io::Result<Self> {
        let connections = Arc::<Mutex<Connections>>::default();
        let old_tasks = Arc::<Mutex<JoinSet<()>>>::default();
        let old = Route {
            backend: Arc::clone(backend),
            connections: Arc::clone(&connections),
            traffic: |connections| &mut connections.old_address,
        };
        let new = Route {
            traffic: |connections| &mut connections.new_address,
            ..old.clone()
        };
        let mut listeners = JoinSet::new();
        listeners.spawn(old.accept(ports.old.listen(BACKLOG)?, Arc::clone(&old_tasks)));
        listeners.spawn(new.accept(ports.new.listen(BACKLOG)?, Arc::default()));
        Ok(Self {
            connections,
            old_tasks,
            _listeners: listeners,
            _dead: ports.dead,
        })
    }

    pub(super) fn close_old_connections(&self) {
        *self.old_tasks.lock() = JoinSet::new();
        self.connections.lock().old_address.open.clear();
    }

    /// # Errors
    /// A connection could not be forwarded, so the program has met a fault that no scenario has.
    pub(super) fn connections(&self) -> Result<Connections, Failure> {
        let connections = self.connections.lock().clone();
        match connections.failure {
            Some(failure) => Err(failure),
            None => Ok(connections),
        }
    }
}

impl Route {
    async fn accept(self, listener: TcpListener, tasks: Arc<Mutex<JoinSet<()>>>) {
        loop {
            let program = match listener.accept().await {
                Ok((program, _)) => program,
                Err(cause) if cause.kind() == ErrorKind::ConnectionAborted => continue,
                Err(cause) => {
                    let what = "cannot accept a connection of the program";
                    return self.fail(io_failure(reasons::LINKS, what, &cause));
                }
            };
            let began = Instant::now();
            let mut tasks = tasks.lock();
            while tasks.try_join_next().is_some() {}
            tasks.spawn(self.clone().forward(program, began));

            let mut connections = self.connections.lock();
            (self.traffic)(&mut connections).connection = Some(began);
            connections.open_max = connections.open_max.max(tasks.len() as u64);
        }
    }

    async fn forward(self, mut program: TcpStream, began: Instant) {
        let mut backend = match self.backend.connect().await {
            Ok(backend) => backend,
            Err(failure) => return self.fail(failure),
        };
        let directions = AtomicU8::new(0);
        let note = |direction: u8| {
            let before = directions.fetch_or(direction, Ordering::Relaxed);
            if before != OUT | BACK && (before | direction) == OUT | BACK {
                let mut connections = self.connections.lock();
                let traffic = (self.traffic)(&mut connections);
                traffic.exchange = traffic.exchange.max(Some(began));
                traffic.open.push(began);
            }
        };
        let (from_program, to_program) = program.split();
        let (from_backend, to_backend) = backend.split();
        let copied = tokio::try_join!(
            copy(from_program, to_backend, || note(OUT)),
            copy(from_backend, to_program, || note(BACK)),
        );
        // One side has reset the connection, and the other one now sees its end.
        if let Err(cause) = copied {
            tracing::debug!(%cause, "a forwarded connection has ended");
        }

        let mut connections = self.connections.lock();
        let open = &mut (self.traffic)(&mut connections).open;
        if let Some(index) = open.iter().position(|other| *other == began) {
            open.swap_remove(index);
        }
    }

    fn fail(&self, failure: Failure) {
        self.connections.lock().failure.get_or_insert(failure);
    }
}

/// Copies one direction to its end. `note` is called before bytes are passed on, so before their receiver can act.
async fn copy(mut from: ReadHalf<'_>, mut to: WriteHalf<'_>, note: impl Fn()) -> io::Result<()> {
    to.as_ref().set_nodelay(true)?;
    let mut buffer = Vec::with_capacity(BUFFER_BYTES);
    while from.read_buf(&mut buffer).await? > 0 {
        note();
        to.write_all(&buffer).await?;
        buffer.clear();
    }
    to.shutdown().await
}

/// The directions of a connection, as bits.
const OUT: u8 = 1;
const BACK: u8 = 2;

const BACKLOG: u32 = 1024;
const BUFFER_BYTES: usize = 16 << 10;
