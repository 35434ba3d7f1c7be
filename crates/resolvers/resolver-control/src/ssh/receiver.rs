//! Installs the receiver on a router, with one login of the user's own SSH client. The scripts are in `crates/resolvers/resolver-control/receiver`.

use super::known_hosts::reports_changed_key;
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
    /// What the router has said before it.
    pub facts: Facts,
    /// The SSH client, whose shell can run other commands meanwhile.
    pub client: Child,
    address: IpAddr,
}

/// What an installation has found on the router.
#[derive(Default)]
pub struct Facts {
    /// What the installation has replaced.
    pub warnings: Vec<String>,
    /// Whether the receiver is that of an access point.
    pub is_access_point: bool,
    /// Whether the cluster may still disable the router's entries.
    pub allows_edits: bool,
}

/// Why there is no receiver.
pub enum InstallError {
    /// The user's SSH client knows another host key, and has not logged in.
    ChangedHostKey(Failure),
    Other(Failure),
}

/// The lines that root can paste on the router. Their last output is its host key.
pub fn script(kind: RouterKind, public_keys: &[Vec<u8>]) -> String {
    let commands = commands(&[kind], public_keys);
    format!("sh <<'END_OF_INSTALLATION'\n{commands}{KEEP}END_OF_INSTALLATION\n")
}

/// Logs in, and installs the receiver for the first of the cluster's keys; the others are its former ones. The client asks its questions on the terminal.
///
/// `kinds` has one kind, or `OpenWrt` and `AccessPoint`: a router whose dnsmasq is disabled is then the latter.
pub async fn install(
    router: &Destination,
    kinds: &[RouterKind],
    public_keys: &[Vec<u8>],
) -> Result<Installed, InstallError> {
    let address = router.address.ip();
    let mut client = router.log_in().map_err(InstallError::Other)?;
    let commands = format!("echo {START}\n{}", commands(kinds, public_keys));
    let mut said = Vec::new();
    let mut facts = Facts::default();
    let (input, output) = (&mut client.stdin, &mut client.stdout);
    let talk = async {
        input.as_mut()?.write_all(commands.as_bytes()).await.ok()?;
        result(output.as_mut()?, &mut facts).await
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
            facts,
            client,
            address,
        });
    }
    // The client ends after the router has undone its changes.
    drop(client.stdin.take());
    _ = timeout(END_TIME, router.listen(client.stderr.as_mut(), &mut said)).await;
    let said = String::from_utf8_lossy(&said);
    Err(match ended {
        Some(Err(why)) => InstallError::Other(Failure::of(
            reasons::ROUTER_UNSUITABLE,
            format!("cannot install the receiver on {address}: {why}"),
        )),
        _ if reports_changed_key(&said) => {
            InstallError::ChangedHostKey(router.login_failure(&said))
        }
        _ => InstallError::Other(router.login_failure(&said)),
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
fn commands(kinds: &[RouterKind], public_keys: &[Vec<u8>]) -> String {
    let kinds = Vec::from_iter(kinds.iter().map(ToString::to_string)).join(",");
    let keys = public_keys
        .iter()
        .map(|key| format!(" '{}'", public_key_text(key)));
    format!(
        "{}eval \"$setup\"\n{{ install_receiver {kinds}{} </dev/null; }}\n",
        scripts(),
        String::from_iter(keys)
    )
}

/// The commands that give the shell a variable for each script that is installed.
pub(super) fn scripts() -> String {
    [
        variable("receiver", include_str!("../../receiver/receiver.sh")),
        variable("disable", include_str!("../../receiver/disable.sh")),
        variable("luci", include_str!("../../receiver/luci.sh")),
        variable("setup", include_str!("../../receiver/setup.sh")),
    ]
    .concat()
}

/// The host key or the error that the script prints; `None` if its output ends without one.
async fn result(
    output: impl AsyncRead + Unpin,
    facts: &mut Facts,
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
            facts
                .warnings
                .push(text.chars().take(LINE_CHARS_MAX).collect());
        } else if let Some(kind) = line.strip_prefix("kind: ") {
            facts.is_access_point = RouterKind::parse(kind) == Some(RouterKind::AccessPoint);
        } else if line == "edits: allowed" {
            facts.allows_edits = true;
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
