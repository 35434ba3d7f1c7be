//! The service manager of the container image: process 1, which runs the node as its child (ADR 63).
//!
//! It does what the unit and the timer of systemd do on a machine. Commands that run in the same container ask it through
//! a socket to stop or restart the node, so the container stays, and these commands with it.

use super::own_node::config_path;
use super::{image_backups, remove_file};
use node_config::image::is_image;
use reports::failure::{Failure, reasons};
use rustix::process::{Pid, Signal, kill_process};
use std::future::pending;
use std::io::{self, Read as _, Write as _};
use std::os::unix::net::UnixStream;
use std::path::Path;
use std::pin::pin;
use std::process::{ExitStatus, Stdio};
use std::time::Duration;
use std::{env, net};
use tokio::net::UnixListener;
use tokio::process::{Child, Command};
use tokio::signal::unix::{SignalKind, signal};
use tokio::time::{Instant, sleep_until, timeout};

const SOCKET: &str = "/data/supervisor.sock";

/// Set for the child, which has the same arguments.
const IS_CHILD: &str = "ROUTER_HOSTS_SUPERVISED";

/// The exit status of a node for which a restart does not help.
const NEEDS_USER: i32 = 64;

/// As `RestartSec` and `TimeoutStopSec` in the unit.
const RESTART_PAUSE: Duration = Duration::from_secs(2);
const STOP_TIME: Duration = Duration::from_secs(60);

/// How long a command may take to send its request.
const REQUEST_TIME: Duration = Duration::from_secs(1);

const RESTART: &str = "restart";
const DONE: &str = "done";

/// Whether `serve` with this configuration is the command of the image.
pub fn is_due(config: &Path) -> bool {
    is_image() && config == config_path() && env::var_os(IS_CHILD).is_none()
}

/// Whether a supervisor runs with the volume of this container.
pub(super) fn runs() -> bool {
    UnixStream::connect(SOCKET).is_ok()
}

/// Has the supervisor stop the node. With the verb `restart`, it then starts the node again.
pub(super) fn tell(verb: &str) -> Result<(), Failure> {
    let answer = UnixStream::connect(SOCKET).and_then(|mut stream| {
        stream.write_all(verb.as_bytes())?;
        stream.shutdown(net::Shutdown::Write)?;
        io::read_to_string(stream)
    });
    let cause = match answer {
        Ok(answer) if answer == DONE => return Ok(()),
        Ok(_) => "its container is stopping".to_owned(),
        Err(cause) => format!("{SOCKET}: {cause}"),
    };
    Err(
        Failure::of(reasons::SERVICE, format!("cannot {verb} the node: {cause}"))
            .hint("start the container, then run the command again"),
    )
}

/// Runs the node until SIGTERM or SIGINT. `say` prints a line for the log of the container.
///
/// # Errors
/// Another supervisor has the volume, or no process can be started.
pub async fn run(say: &dyn Fn(&str)) -> io::Result<()> {
    if runs() {
        return Err(io::Error::other(
            "another container runs the node of this volume",
        ));
    }
    let (mut terminate, mut interrupt) = (
        signal(SignalKind::terminate())?,
        signal(SignalKind::interrupt())?,
    );
    let mut hangup = signal(SignalKind::hangup())?;
    let listener = remove_file(SOCKET).and_then(|_| UnixListener::bind(SOCKET));
    let listener = listener
        .inspect_err(|cause| {
            say(&format!(
                "commands cannot restart the node: {SOCKET}: {cause}"
            ))
        })
        .ok();
    let mut node = Node {
        child: None,
        start_at: config_path().exists().then(Instant::now),
    };
    if node.start_at.is_none() {
        say(
            "this container is no node yet: run `router-hosts init` or `router-hosts join INVITATION` in it",
        );
    }
    let mut backups = pin!(image_backups::make_backups(say));
    loop {
        tokio::select! {
            _ = terminate.recv() => break,
            _ = interrupt.recv() => break,
            _ = hangup.recv() => node.signal(Signal::HUP)?,
            () = &mut backups => {}
            ended = node.run() => match ended?.code() {
                Some(0 | NEEDS_USER) => say("the node has ended, and a restart would not help: the container waits for a command"),
                _ => {
                    park().await?;
                    node.start_at = Some(Instant::now() + RESTART_PAUSE);
                }
            },
            request = next_request(listener.as_ref()) => match request {
                Ok((_, verb)) if verb.is_empty() => {}
                Ok((mut stream, verb)) => {
                    node.stop().await?;
                    node.start_at = (verb == RESTART).then(Instant::now);
                    if let Err(cause) = stream.write_all(DONE.as_bytes()) {
                        say(&format!("a command has not waited for the node to {verb}: {cause}"));
                    }
                }
                Err(cause) => say(&format!("cannot read a request at {SOCKET}: {cause}")),
            },
        }
    }
    node.stop().await?;
    listener
        .map_or(Ok(false), |_| remove_file(SOCKET))
        .map(drop)
}

/// The process of the node.
struct Node {
    child: Option<Child>,
    /// When it is to start; `None`: it runs, or waits for a command.
    start_at: Option<Instant>,
}

impl Node {
    /// Starts the node when that is due, and waits for its end. If the future is dropped, the next call continues.
    async fn run(&mut self) -> io::Result<ExitStatus> {
        if let Some(moment) = self.start_at {
            sleep_until(moment).await;
            self.child = Some(
                own_program()?
                    .args(env::args_os().skip(1))
                    .env(IS_CHILD, "1")
                    .spawn()?,
            );
            self.start_at = None;
        }
        let Some(child) = &mut self.child else {
            return pending().await;
        };
        let status = child.wait().await?;
        self.child = None;
        Ok(status)
    }

    fn signal(&self, signal: Signal) -> io::Result<()> {
        let id = self
            .child
            .as_ref()
            .and_then(|child| Pid::from_raw(child.id()?.try_into().ok()?));
        Ok(id.map_or(Ok(()), |id| kill_process(id, signal))?)
    }

    async fn stop(&mut self) -> io::Result<()> {
        self.signal(Signal::TERM)?;
        if let Some(mut child) = self.child.take()
            && timeout(STOP_TIME, child.wait()).await.is_err()
        {
            child.kill().await?;
            park().await?;
        }
        Ok(())
    }
}

/// Keeps dnsmasq from waiting for a node that was killed. The command logs its own failure.
async fn park() -> io::Result<()> {
    let mut command = own_program()?;
    command.args(["dns", "park", "--config"]).arg(config_path());
    command.stdout(Stdio::null()).status().await.map(drop)
}

fn own_program() -> io::Result<Command> {
    env::current_exe().map(Command::new)
}

/// The next connection, with its verb. A command that only looks for the supervisor sends none.
async fn next_request(listener: Option<&UnixListener>) -> io::Result<(UnixStream, String)> {
    let Some(listener) = listener else {
        return pending().await;
    };
    let (stream, mut verb) = (listener.accept().await?.0.into_std()?, String::new());
    stream.set_nonblocking(false)?;
    stream.set_read_timeout(Some(REQUEST_TIME))?;
    (&stream)
        .take(RESTART.len() as u64 + 1)
        .read_to_string(&mut verb)?;
    Ok((stream, verb))
}
