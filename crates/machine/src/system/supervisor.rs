//! The service manager of the container image: process 1, which runs the root service and the node as its children (ADR 82).
//!
//! It does what the units and the timer of systemd do on a machine. Commands that run in the same container ask it through
//! a socket to stop or restart the node, so the container stays, and these commands with it.

use super::node_user::{self, NodeUser};
use super::own_node::config_path;
use super::{Service, image_backups, remove_file};
use node_config::image::is_image;
use reports::failure::{Failure, reasons};
use rustix::process::{Pid, Signal, geteuid, kill_process};
use std::ffi::OsString;
use std::future::pending;
use std::io::{self, Read as _, Write as _};
use std::os::unix::fs::MetadataExt as _;
use std::os::unix::net::UnixStream;
use std::path::Path;
use std::pin::pin;
use std::process::ExitStatus;
use std::time::Duration;
use std::{env, fs, net};
use tokio::net::UnixListener;
use tokio::process::{Child, Command};
use tokio::signal::unix::{SignalKind, signal};
use tokio::time::{Instant, sleep_until, timeout};

const SOCKET: &str = "/data/supervisor.sock";

/// Set for the children. The node has the same arguments.
const IS_CHILD: &str = "ROUTER_HOSTS_SUPERVISED";

/// The exit status of a node for which a restart does not help.
const NEEDS_USER: i32 = 64;

/// As `RestartSec` and `TimeoutStopSec` in the unit.
const RESTART_PAUSE: Duration = Duration::from_secs(2);
const STOP_TIME: Duration = Duration::from_secs(60);

/// How long a command may take to send its request.
const REQUEST_TIME: Duration = Duration::from_secs(1);

/// The directory of the socket between the two children.
const RUNTIME_DIRECTORY: &str = "/run/router-hosts-root";

const RESTART: &str = "restart";
pub(super) const REMOVE: &str = "remove";
const DONE: &str = "done";

/// Whether `serve` with this configuration is the command of the image.
pub fn is_due(config: &Path) -> bool {
    is_image() && config == config_path() && env::var_os(IS_CHILD).is_none()
}

/// Whether a supervisor runs with the volume of this container.
pub(super) fn runs() -> bool {
    UnixStream::connect(SOCKET).is_ok()
}

/// Has the supervisor stop the node. With the verb `restart`, it then starts the node again; with [`REMOVE`], it also stops the
/// root service.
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
    #[cfg(target_os = "linux")]
    rustix::thread::set_no_new_privs(true)?;
    let mut root_service = Process::new(vec!["root-service".into()]);
    let mut node = Process::new(Vec::new());
    if config_path().exists() {
        start(&mut node, &mut root_service, say);
    } else {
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
                _ => node.start_after(RESTART_PAUSE),
            },
            ended = root_service.run() => {
                say(&format!("the root service has ended, and starts again: {}", ended?));
                root_service.start_after(RESTART_PAUSE);
            }
            request = next_request(listener.as_ref()) => match request {
                Ok((_, verb)) if verb.is_empty() => {}
                Ok((mut stream, verb)) => {
                    node.stop().await?;
                    match verb.as_str() {
                        RESTART => start(&mut node, &mut root_service, say),
                        REMOVE => root_service.stop().await?,
                        _ => {}
                    }
                    if let Err(cause) = stream.write_all(DONE.as_bytes()) {
                        say(&format!("a command has not waited for the node to {verb}: {cause}"));
                    }
                }
                Err(cause) => say(&format!("cannot read a request at {SOCKET}: {cause}")),
            },
        }
    }
    node.stop().await?;
    root_service.stop().await?;
    listener
        .map_or(Ok(false), |_| remove_file(SOCKET))
        .map(drop)
}

/// Starts the node with the fewest rights that this container allows, and the root service unless it runs.
fn start(node: &mut Process, root_service: &mut Process, say: &dyn Fn(&str)) {
    node.arguments = env::args_os().skip(1).collect();
    node.start_after(Duration::ZERO);
    if let Err(cause) = fs::create_dir_all(RUNTIME_DIRECTORY) {
        return say(&format!(
            "the node runs without the root service: mount a tmpfs on /run, because {RUNTIME_DIRECTORY} cannot be created: {cause}"
        ));
    }
    if let Err(failure) = Service::Image.install() {
        say(&failure.message);
    }
    let owner = config_path().metadata().map(|file| file.uid());
    if owner.is_ok_and(|owner| owner != geteuid().as_raw()) {
        return say("the node runs without the root service, because another user owns node.toml");
    }

    root_service.start_after(Duration::ZERO);
    node.arguments.push("--root-service".into());
    // A node cannot give its directory back, so it cannot make itself root in this way.
    let lacks_files = |user: &mut NodeUser| {
        node_user::settings(&config_path()).is_ok_and(|config| !user.has_files(&config))
    };
    node.user = NodeUser::of_image();
    if node.user.take_if(lacks_files).is_some() {
        say("the node runs as root, because it has not got its files");
    } else if node.user.is_none() && geteuid().is_root() {
        say("the node runs as root: add SETUID and SETGID to `cap_add` of its container");
    }
}

/// A child, which runs this program.
struct Process {
    arguments: Vec<OsString>,
    /// `None`: the user of the supervisor.
    user: Option<NodeUser>,
    child: Option<Child>,
    /// When it is to start; `None`: it runs, or waits for a command.
    start_at: Option<Instant>,
}

impl Process {
    const fn new(arguments: Vec<OsString>) -> Self {
        Self {
            arguments,
            user: None,
            child: None,
            start_at: None,
        }
    }

    /// Does nothing while it runs.
    fn start_after(&mut self, pause: Duration) {
        if self.child.is_none() {
            self.start_at = Some(Instant::now() + pause);
        }
    }

    /// Starts it when that is due, and waits for its end. If the future is dropped, the next call continues.
    async fn run(&mut self) -> io::Result<ExitStatus> {
        if let Some(moment) = self.start_at {
            sleep_until(moment).await;
            let mut command = Command::new(env::current_exe()?);
            command.args(&self.arguments).env(IS_CHILD, "1");
            if let Some(user) = self.user {
                command.uid(user.uid).gid(user.gid);
            }
            self.child = Some(command.spawn()?);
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
        self.start_at = None;
        self.signal(Signal::TERM)?;
        if let Some(mut child) = self.child.take()
            && timeout(STOP_TIME, child.wait()).await.is_err()
        {
            child.kill().await?;
        }
        Ok(())
    }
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
