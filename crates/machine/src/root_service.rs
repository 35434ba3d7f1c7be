//! Runs `router-hosts root-service`: all work that a node needs as root (ADR 89).
//!
//! ```text
//! node ── one connection for each request ──► a thread ──► check ──► the same code as in a node without the service
//!      ── one connection that stays ────────► at its end, the servers file is parked
//!      ── one with the DNS sockets ────────► at its end, queries wait for the next node
//! ```
//!
//! It assumes that the node is compromised. Each path and each command is from root's `node.toml`, or from the settings of
//! the resolver. `publish::root` has the protocol. The job runs on the main thread.

mod dns_sockets;
mod handlers;
mod reach;
mod setup;
mod sources;
#[cfg(test)]
mod tests;

use crate::system::own_node::config_path;
use crate::system::{load_without_data, remove_file, require_linux, require_root};
use crate::{User, job};
use handlers::Server;
use node_config::config::Config;
use node_config::image::is_image;
use publish::root;
use reports::failure::{Failure, reasons};
use std::convert::Infallible;
use std::fs::{self, File, Permissions};
use std::io;
use std::os::unix::fs::{MetadataExt as _, OpenOptionsExt as _, PermissionsExt as _, chown};
use std::os::unix::net::{UnixDatagram, UnixListener};
use std::path::Path;
use std::sync::Arc;
use std::{env, process, thread};
use tokio::signal::unix::{SignalKind, signal};

/// Serves the node of this machine. Any signal may end the process: each write is atomic, or in the journal of the job.
///
/// # Errors
/// It cannot start.
pub async fn run(user: &impl User) -> Result<Infallible, Failure> {
    require_linux("the root service")?;
    require_root("only root can run the root service")?;
    let config = config_path();
    let socket = root::socket_path();
    let failed = |path: &Path, cause: io::Error| {
        let message = format!("the root service cannot use {}: {cause}", path.display());
        Failure::of(reasons::SERVICE, message)
    };

    let group = setup::check_owner(&config).map_err(|cause| failed(&config, cause))?;
    let _lock = claim(&socket).map_err(|cause| failed(&socket, cause))?;
    let server = Arc::new(Server::new(config));

    // The resolver waits for the report, so no hook may wait for the resolver before it.
    let reload = server.prepare();
    let listener = listen(&socket, group).map_err(|cause| failed(&socket, cause))?;
    if let Err(cause) = report_ready() {
        tracing::warn!(%cause, "cannot tell systemd that the service is ready");
    }

    let serving = Arc::clone(&server);
    let thread = thread::Builder::new().name("requests".into());
    thread
        .spawn(move || {
            if let Some(setup) = reload {
                serving.reload_later(setup);
            }
            serving.accept(&listener)
        })
        .map_err(|cause| failed(&socket, cause))?;

    // The job blocks this thread during a change.
    let stopping = Arc::clone(&server);
    let thread = thread::Builder::new().name("stop".into());
    thread
        .spawn(move || exit_at_sigterm(&stopping))
        .map_err(|cause| failed(&socket, cause))?;
    job::serve(&server.reviews, user).await
}

/// Ends the process, and leaves no line that leads to a port which only this service has kept open.
fn exit_at_sigterm(server: &Server) {
    let received = setup::block_on(async || {
        signal(SignalKind::terminate())?.recv().await;
        io::Result::Ok(())
    });
    // The signal then ends the process by itself.
    if let Err(cause) = received.flatten() {
        return tracing::warn!(%cause, "cannot handle SIGTERM");
    }
    server.stop();
    node_config::logging::flush();
    process::exit(0);
}

/// Refuses to run the node of this machine as root if its data belong to another user. Root would trust that directory, and
/// leave files in it that the node cannot use.
///
/// # Errors
/// A usage failure.
pub fn refuse_node_as_root(config: &Path) -> Result<(), Failure> {
    if is_image() || config != config_path() || !rustix::process::geteuid().is_root() {
        return Ok(());
    }
    // The node reports an invalid configuration.
    if let Ok(Config { data_dir, .. }) = load_without_data(config)
        && fs::metadata(&data_dir).is_ok_and(|directory| directory.uid() != 0)
    {
        return Err(Failure::usage(format!(
            "{} belongs to the node's user, so root must not run the node: start the service `router-hosts`",
            data_dir.display()
        )));
    }
    Ok(())
}

/// Removes the socket of an earlier service. The returned lock keeps a second service from doing so.
fn claim(socket: &Path) -> io::Result<File> {
    let directory = socket.parent().unwrap_or(socket);
    setup::create_directory(directory)?;
    // Each user could lock the directory.
    let mut options = File::options();
    options.append(true).create(true).mode(0o600);
    let lock = options.open(directory.join("lock"))?;
    lock.try_lock()
        .map_err(|_| io::Error::other("another root service runs"))?;

    remove_file(socket)?;
    Ok(lock)
}

/// Opens the socket for `group`.
fn listen(socket: &Path, group: u32) -> io::Result<UnixListener> {
    let listener = UnixListener::bind(socket)?;
    // In the image, the service can have the user of the node.
    if rustix::process::geteuid().is_root() && fs::metadata(socket)?.gid() != group {
        chown(socket, None, Some(group))?;
    }
    fs::set_permissions(socket, Permissions::from_mode(0o660))?;
    Ok(listener)
}

/// Sends the message of sd_notify(3), if systemd waits for it.
fn report_ready() -> io::Result<()> {
    let Ok(name) = env::var("NOTIFY_SOCKET") else {
        return Ok(());
    };
    let socket = UnixDatagram::unbound()?;
    #[cfg(target_os = "linux")]
    if let Some(name) = name.strip_prefix('@') {
        use std::os::linux::net::SocketAddrExt as _;
        let address = std::os::unix::net::SocketAddr::from_abstract_name(name)?;
        return socket.send_to_addr(READY, &address).map(drop);
    }
    socket.send_to(READY, name).map(drop)
}

const READY: &[u8] = b"READY=1";
