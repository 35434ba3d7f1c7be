//! Reaches a router through one login of the user's own SSH client.

mod known_hosts;
pub mod receiver;
pub mod reply;
mod shell;

pub use known_hosts::IN_OTHER_FILE;
pub use shell::RouterShell;

use identity::ssh::Client;
use reports::failure::{Failure, reasons};
use std::net::SocketAddr;
use std::process::Stdio;
use tokio::io::{AsyncRead, AsyncReadExt as _};
use tokio::process::{Child, Command};

/// A router, and how to log in to it.
pub struct Destination {
    pub name: String,
    /// Where the router answers DNS queries.
    pub address: SocketAddr,
    pub is_openwrt: bool,
    /// The port of its SSH server.
    pub port: u16,
    pub user: String,
    /// Gets the error output of the SSH client at once, because dbclient asks there about a new host key.
    pub echo: fn(&[u8]),
}

impl Destination {
    /// Starts the user's SSH client with a shell of root, which reads commands from standard input.
    fn log_in(&self) -> Result<Child, Failure> {
        let Self { port, user, .. } = self;
        let address = self.address.ip();
        let failed = |why: String| Failure::of(reasons::SSH_FAILED, why).hint(BY_HAND);
        let program = Client::find()
            .ok_or_else(|| failed("this machine has neither ssh nor dbclient".into()))?;
        let mut command = Command::new(&program.path);
        command.args((!program.is_dropbear).then_some("-oConnectTimeout=10"));
        command.args([
            "-T",
            "-l",
            user,
            "-p",
            &port.to_string(),
            &address.to_string(),
        ]);
        command.arg(if user == "root" { "sh" } else { "sudo -n sh" });
        command
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped());
        let started = command.kill_on_drop(true).spawn();
        started.map_err(|cause| failed(format!("cannot start {}: {cause}", program.path.display())))
    }

    /// Collects the error output of the client.
    async fn listen(&self, errors: Option<impl AsyncRead + Unpin>, said: &mut Vec<u8>) {
        let Some(errors) = errors else { return };
        let (mut errors, mut chunk) = (errors.take(OUTPUT_BYTES_MAX), [0; 512]);
        while let Some(new) = errors
            .read(&mut chunk)
            .await
            .ok()
            .and_then(|count| chunk.get(..count).filter(|_| count > 0))
        {
            said.extend(new);
            (self.echo)(new);
        }
    }

    fn login_failure(&self, said: &str) -> Failure {
        let Self { port, user, .. } = self;
        let address = self.address.ip();
        let has = |texts: &[&str]| texts.iter().any(|text| said.contains(text));
        let last = said
            .trim_end()
            .lines()
            .last()
            .unwrap_or("the connection has ended");
        let last: String = last.trim().chars().take(LINE_CHARS_MAX).collect();
        let (why, hint) = if has(&["Connect failed", "connect to host"]) {
            let hint =
                "check the address, and enable SSH on the router; name another port with --port";
            (
                format!("{address} has no SSH server at port {port}"),
                hint.to_owned(),
            )
        } else if has(&[
            "Host key verification",
            "host key mismatch",
            "Didn't validate host key",
        ]) {
            let hint = "run the command in a terminal, and accept the key; after a reset of the router, it offers to forget \
                the old one"
                .to_owned();
            (
                format!("your SSH client does not trust the host key of {address}"),
                hint,
            )
        } else if has(&["sudo"]) {
            (
                format!("{user} cannot use sudo without a password on {address}"),
                BY_HAND.to_owned(),
            )
        } else if has(&["Permission denied", "assword", "auth"]) {
            (
                format!("{address} has refused the login of {user}"),
                format!("check the password; or {BY_HAND}"),
            )
        } else {
            let why = format!("the SSH connection to {address} has ended too early");
            (why, reasons::SSH_FAILED.hint().to_owned())
        };
        Failure::of(reasons::SSH_FAILED, format!("{why}: {last}")).hint(hint)
    }
}

/// The command that gives a variable of the shell this text.
fn variable(name: &str, text: &str) -> String {
    format!("{name}=$(cat <<'END_OF_FILE'\n{text}END_OF_FILE\n)\n")
}

const BY_HAND: &str = "add --print, which shows the lines to run on the router as root";

const OUTPUT_BYTES_MAX: u64 = 64 << 10;
const LINE_CHARS_MAX: usize = 300;
