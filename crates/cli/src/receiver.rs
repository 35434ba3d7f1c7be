//! Installs the receiver on a router, with one login of the user's own SSH client. The scripts are in `crates/cli/receiver`.

use hosts::trust::RouterKind;
use identity::ssh::{Client, public_key_text};
use reports::failure::{Failure, reasons};
use std::io::{IsTerminal as _, Write as _};
use std::net::IpAddr;
use std::process::Stdio;
use std::time::Duration;
use tokio::io::{
    AsyncBufReadExt as _, AsyncRead, AsyncReadExt as _, AsyncWriteExt as _, BufReader,
};
use tokio::process::{Child, Command};
use tokio::time::timeout;

/// A receiver that the router removes again unless it is [kept](Self::keep) or was there before.
pub(crate) struct Installed {
    /// The type, a space, and Base64.
    pub(crate) host_key: String,
    /// What the installation has replaced.
    pub(crate) warnings: Vec<String>,
    /// The SSH client, whose shell can run other commands meanwhile.
    pub(crate) client: Child,
    address: IpAddr,
}

/// The lines that root can paste on the router. Their last output is its host key.
pub(crate) fn script(kind: RouterKind, public_key: &[u8]) -> String {
    let commands = commands(kind, public_key);
    format!("sh <<'END_OF_INSTALLATION'\n{commands}{KEEP}END_OF_INSTALLATION\n")
}

/// Logs in as `user`, and installs the receiver for the cluster's key. The client asks its questions on the terminal.
pub(crate) async fn install(
    address: IpAddr,
    port: u16,
    user: &str,
    kind: RouterKind,
    public_key: &[u8],
) -> Result<Installed, Failure> {
    let mut client = log_in(address, port, user)?;
    let commands = format!("echo {START}\n{}", commands(kind, public_key));
    let (mut said, mut warnings) = (Vec::new(), Vec::new());
    let (input, output) = (&mut client.stdin, &mut client.stdout);
    let talk = async {
        input.as_mut()?.write_all(commands.as_bytes()).await.ok()?;
        result(output.as_mut()?, &mut warnings).await
    };
    let mut listening = Box::pin(listen(client.stderr.as_mut(), &mut said));
    let ended = tokio::select! {
        ended = talk => ended,
        () = async { (&mut listening).await; std::future::pending().await } => None,
    };
    drop(listening);
    if let Some(Ok(host_key)) = ended {
        return Ok(Installed {
            host_key,
            warnings,
            client,
            address,
        });
    }
    // The client ends after the router has undone its changes.
    drop(client.stdin.take());
    _ = timeout(END_TIME, listen(client.stderr.as_mut(), &mut said)).await;
    Err(match ended {
        Some(Err(why)) => Failure::of(
            reasons::ROUTER_UNSUITABLE,
            format!("cannot install the receiver on {address}: {why}"),
        ),
        _ => login_failure(&String::from_utf8_lossy(&said), address, port, user),
    })
}

/// Starts the user's SSH client with a shell of root, which reads commands from standard input.
pub(crate) fn log_in(address: IpAddr, port: u16, user: &str) -> Result<Child, Failure> {
    let failed = |why: String| Failure::of(reasons::SSH_FAILED, why).hint(BY_HAND);
    let program =
        Client::find().ok_or_else(|| failed("this machine has neither ssh nor dbclient".into()))?;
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

/// The command that gives a variable of the shell this text.
pub(crate) fn variable(name: &str, text: &str) -> String {
    format!("{name}=$(cat <<'END_OF_FILE'\n{text}END_OF_FILE\n)\n")
}

impl Installed {
    /// Makes the installation final, and returns the SSH client. The login ends when that is dropped.
    pub(crate) async fn keep(mut self) -> Result<Child, Failure> {
        let confirmed = async {
            let request = format!("{KEEP}echo {KEPT}\n");
            let input = self.client.stdin.as_mut()?;
            input.write_all(request.as_bytes()).await.ok()?;
            let output = self.client.stdout.as_mut()?.take(OUTPUT_BYTES_MAX);
            let mut lines = BufReader::new(output).split(b'\n');
            while !lines.next_segment().await.ok()??.ends_with(KEPT.as_bytes()) {}
            Some(())
        };
        if timeout(END_TIME, confirmed).await == Ok(Some(())) {
            return Ok(self.client);
        }
        let why = format!(
            "the SSH connection to {} has ended during the installation",
            self.address
        );
        Err(Failure::of(reasons::SSH_FAILED, why))
    }
}

/// A shell runs no line that it has received only in part, because each is one command that a cut makes invalid.
fn commands(kind: RouterKind, public_key: &[u8]) -> String {
    format!(
        "{}{}eval \"$setup\"\n{{ install_receiver {kind} '{}' </dev/null; }}\n",
        variable("receiver", include_str!("../receiver/receiver.sh")),
        variable("setup", include_str!("../receiver/setup.sh")),
        public_key_text(public_key)
    )
}

/// The host key or the error that the script prints; `None` if its output ends without one.
async fn result(
    output: impl AsyncRead + Unpin,
    warnings: &mut Vec<String>,
) -> Option<Result<String, String>> {
    let mut lines = BufReader::new(output.take(OUTPUT_BYTES_MAX)).split(b'\n');
    while !lines
        .next_segment()
        .await
        .ok()??
        .ends_with(START.as_bytes())
    {}
    loop {
        let line = lines.next_segment().await.ok()??;
        let line = String::from_utf8_lossy(&line);
        if let Some(key) = line.strip_prefix("host key: ") {
            return Some(Ok(key.to_owned()));
        } else if let Some(text) = line.strip_prefix("warning: ") {
            warnings.push(text.chars().take(LINE_CHARS_MAX).collect());
        } else if let Some(why) = line.strip_prefix("error: ") {
            return Some(Err(why.chars().take(LINE_CHARS_MAX).collect()));
        }
    }
}

/// Collects the error output of the client. A terminal gets it at once, because dbclient asks there about a new host key.
pub(crate) async fn listen(errors: Option<impl AsyncRead + Unpin>, said: &mut Vec<u8>) {
    let Some(errors) = errors else { return };
    let (mut errors, mut chunk) = (errors.take(OUTPUT_BYTES_MAX), [0; 512]);
    while let Some(new) = errors
        .read(&mut chunk)
        .await
        .ok()
        .and_then(|count| chunk.get(..count).filter(|_| count > 0))
    {
        said.extend(new);
        if std::io::stderr().is_terminal() {
            // The failure has the last line, too.
            std::io::stderr().write_all(new).ok();
        }
    }
}

pub(crate) fn login_failure(said: &str, address: IpAddr, port: u16, user: &str) -> Failure {
    let has = |texts: &[&str]| texts.iter().any(|text| said.contains(text));
    let last = said
        .trim_end()
        .lines()
        .last()
        .unwrap_or("the connection has ended");
    let last: String = last.trim().chars().take(LINE_CHARS_MAX).collect();
    let (why, hint) = if has(&["Connect failed", "connect to host"]) {
        let hint = "check the address, and enable SSH on the router; name another port with --port";
        (
            format!("{address} has no SSH server at port {port}"),
            hint.to_owned(),
        )
    } else if has(&[
        "Host key verification",
        "host key mismatch",
        "Didn't validate host key",
    ]) {
        let known = match port {
            22 => address.to_string(),
            _ => format!("'[{address}]:{port}'"),
        };
        let hint = format!(
            "run the command on a terminal, and accept the key; after a reset of the router, first run `ssh-keygen -R \
             {known}`, or delete that line in ~/.ssh/known_hosts (with sudo, in that of root)"
        );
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

/// Ends the output of the login shell, which can be any text, also without the end of its line.
const START: &str = "START_OF_INSTALLATION";

const KEEP: &str = "keep\n";
const KEPT: &str = "INSTALLATION_IS_KEPT";

const BY_HAND: &str = "add --print, which shows the lines to run on the router as root";

/// How long the router may take to finish or undo the installation, which can restart dnsmasq.
const END_TIME: Duration = Duration::from_secs(30);

const OUTPUT_BYTES_MAX: u64 = 64 << 10;
const LINE_CHARS_MAX: usize = 300;
