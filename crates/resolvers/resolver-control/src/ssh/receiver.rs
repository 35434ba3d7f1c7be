//! Installs the receiver on a router, with one login of the user's own SSH client. The scripts are in `crates/resolvers/resolver-control/receiver`.

use super::{Destination, LINE_CHARS_MAX, OUTPUT_BYTES_MAX, variable};
use hosts::trust::RouterKind;
use identity::ssh::public_key_text;
use reports::failure::{Failure, reasons};
use std::net::IpAddr;
use std::time::Duration;
use tokio::io::{
    AsyncBufReadExt as _, AsyncRead, AsyncReadExt as _, AsyncWriteExt as _, BufReader,
};
use tokio::process::Child;
use tokio::time::timeout;

/// A receiver that the router removes again unless it is [kept](Self::keep) or was there before.
pub struct Installed {
    /// The type, a space, and Base64.
    pub host_key: String,
    /// What the installation has replaced.
    pub warnings: Vec<String>,
    /// The SSH client, whose shell can run other commands meanwhile.
    pub client: Child,
    address: IpAddr,
}

/// The lines that root can paste on the router. Their last output is its host key.
pub fn script(kind: RouterKind, public_keys: &[Vec<u8>]) -> String {
    let commands = commands(kind, public_keys);
    format!("sh <<'END_OF_INSTALLATION'\n{commands}{KEEP}END_OF_INSTALLATION\n")
}

/// Logs in, and installs the receiver for the first of the cluster's keys; the others are its former ones. The client asks its questions on the terminal.
pub async fn install(
    router: &Destination,
    kind: RouterKind,
    public_keys: &[Vec<u8>],
) -> Result<Installed, Failure> {
    let address = router.address.ip();
    let mut client = router.log_in()?;
    let commands = format!("echo {START}\n{}", commands(kind, public_keys));
    let (mut said, mut warnings) = (Vec::new(), Vec::new());
    let (input, output) = (&mut client.stdin, &mut client.stdout);
    let talk = async {
        input.as_mut()?.write_all(commands.as_bytes()).await.ok()?;
        result(output.as_mut()?, &mut warnings).await
    };
    let mut listening = Box::pin(router.listen(client.stderr.as_mut(), &mut said));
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
    _ = timeout(END_TIME, router.listen(client.stderr.as_mut(), &mut said)).await;
    Err(match ended {
        Some(Err(why)) => Failure::of(
            reasons::ROUTER_UNSUITABLE,
            format!("cannot install the receiver on {address}: {why}"),
        ),
        _ => router.login_failure(&String::from_utf8_lossy(&said)),
    })
}

impl Installed {
    /// Makes the installation final, and returns the SSH client. The login ends when that is dropped.
    pub async fn keep(mut self) -> Result<Child, Failure> {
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
fn commands(kind: RouterKind, public_keys: &[Vec<u8>]) -> String {
    let keys = public_keys
        .iter()
        .map(|key| format!(" '{}'", public_key_text(key)));
    format!(
        "{}eval \"$setup\"\n{{ install_receiver {kind}{} </dev/null; }}\n",
        scripts(),
        String::from_iter(keys)
    )
}

/// The commands that give the shell a variable for each script that is installed.
pub(super) fn scripts() -> String {
    [
        variable("receiver", include_str!("../../receiver/receiver.sh")),
        variable("disable", include_str!("../../receiver/disable.sh")),
        variable("setup", include_str!("../../receiver/setup.sh")),
    ]
    .concat()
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

/// Ends the output of the login shell, which can be any text, also without the end of its line.
const START: &str = "START_OF_INSTALLATION";

const KEEP: &str = "keep\n";
const KEPT: &str = "INSTALLATION_IS_KEPT";

/// How long the router may take to finish or undo the installation, which can restart dnsmasq.
const END_TIME: Duration = Duration::from_secs(30);
