//! Sends commands to the control socket of Unbound, as `unbound-control` does (`daemon/remote.c` of Unbound).

use crate::outputs::is_localhost;
use crate::root::{self, Request};
use findings::faults::resolver::Difference;
use hosts_formats::unbound::LocalRecord;
use serde::{Deserialize, Serialize};
use std::io::{self, Read as _, Write as _};
use std::net::IpAddr;
use std::os::unix::net::UnixStream;
use std::path::{Path, PathBuf};
use std::time::Duration;

/// The commands that a node needs. None of them changes a setting, or makes Unbound write a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Command {
    Status,
    GetChroot,
    ListData,
    Reload,
    /// Its lines are `NAME TYPE`.
    AddZones,
    /// Its lines are names.
    RemoveZones,
    /// Its lines are records, as in a zone file.
    AddData,
    /// Its lines are names or records.
    RemoveData,
}

impl Command {
    const fn text(self) -> &'static str {
        match self {
            Self::Status => "status",
            Self::GetChroot => "get_option chroot",
            Self::ListData => "list_local_data",
            Self::Reload => "reload_keep_cache",
            Self::AddZones => "local_zones",
            Self::RemoveZones => "local_zones_remove",
            Self::AddData => "local_datas",
            Self::RemoveData => "local_datas_remove",
        }
    }

    /// The bytes for Unbound's socket; `None` if a line is none of this command.
    pub fn request(self, lines: &[String]) -> Option<String> {
        if !lines.iter().all(|line| self.takes(line)) {
            return None;
        }
        // The version of the protocol comes first, and a line with EOT last.
        let mut request = format!("UBCT1 {}\n", self.text());
        match self {
            Self::Status | Self::GetChroot | Self::ListData | Self::Reload => {}
            Self::AddZones | Self::RemoveZones | Self::AddData | Self::RemoveData => {
                request.extend(lines.iter().flat_map(|line| [line, "\n"]));
                request += "\x04\n";
            }
        }
        Some(request)
    }

    /// A record can be one of the user's settings, in any spelling. So Unbound judges its data.
    fn takes(self, line: &str) -> bool {
        if line.contains(|letter: char| letter.is_control() && letter != '\t') {
            return false;
        }
        let record = LocalRecord::parse(line);
        let is_free = !record.name.is_empty() && !is_localhost(record.name);
        let words = line.split_whitespace().count();
        match self {
            Self::Status | Self::GetChroot | Self::ListData | Self::Reload => false,
            Self::AddZones => is_free && words == 2,
            Self::RemoveZones => is_free && words == 1,
            Self::AddData => {
                is_free || record.data.parse().is_ok_and(|ip: IpAddr| ip.is_loopback())
            }
            Self::RemoveData => is_free,
        }
    }
}

/// Why Unbound has not performed a command, or only in part.
#[derive(Debug)]
pub(super) enum Error {
    /// There is no connection, or no reply.
    Connection(io::Error),
    /// Unbound has replied this line. It has performed the other lines of the command.
    Rejected(String),
}

/// Timeout of a write and of the reply. Unbound replies late while it reads a block list; the caller repeats.
const REPLY_TIME: Duration = Duration::from_secs(5);

/// The most bytes of a reply that are read.
const REPLY_BYTES_MAX: u64 = 1024 * 1024;

/// The characters of a reply that a message shows.
const SHOWN_CHARS_MAX: usize = 160;

/// Performs the `commands`, each with its lines, also after a rejected line.
pub(super) fn send_all(socket: &Path, commands: &[(Command, &Vec<String>)]) -> Result<(), Error> {
    let mut result = Ok(());
    for (command, lines) in commands {
        match send(socket, *command, lines) {
            Err(error @ Error::Connection(_)) => return Err(error),
            sent => result = result.and(sent),
        }
    }
    result
}

/// Performs a command that reads `lines`. Without lines, it sends nothing.
fn send(socket: &Path, command: Command, lines: &[String]) -> Result<(), Error> {
    if lines.is_empty() {
        return Ok(());
    }
    let reply = perform(socket, command, lines).map_err(Error::Connection)?;
    // A complete success is one line that counts the changes.
    match reply.lines().next() {
        Some(line) if line.starts_with("added ") || line.starts_with("removed ") => Ok(()),
        Some(line) => Err(Error::Rejected(
            line.chars().take(SHOWN_CHARS_MAX).collect(),
        )),
        None => Err(Error::Connection(io::ErrorKind::UnexpectedEof.into())),
    }
}

/// The version of the running Unbound. An unknown one counts as the oldest.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Version(pub(super) u32, pub(super) u32);

impl Version {
    pub(super) fn ask(socket: &Path) -> Result<Self, Error> {
        Ok(Self::parse(&ask(socket, Command::Status)?).unwrap_or_default())
    }

    fn parse(status: &str) -> Option<Self> {
        let mut numbers = status.strip_prefix("version: ")?.split('.');
        Some(Self(
            numbers.next()?.parse().ok()?,
            numbers.next()?.parse().ok()?,
        ))
    }

    /// An earlier version does not link a new zone to the zone above it. The names that follow the new zone in the
    /// canonical order then lose their zone and their local data.
    pub(super) fn adds_zones_safely(self) -> bool {
        self >= Self(1, 21)
    }

    /// An earlier version would take the record for a name.
    pub(super) fn removes_single_records(self) -> bool {
        self >= Self(1, 26)
    }
}

/// The directory to which Unbound has confined itself, if any.
pub(super) fn chroot(socket: &Path) -> Result<Option<PathBuf>, Error> {
    let reply = ask(socket, Command::GetChroot)?;
    let path = reply.trim();
    Ok((!path.is_empty()).then(|| path.into()))
}

/// All local data, as lines of a zone file; `None` if they exceed [`REPLY_BYTES_MAX`].
pub(super) fn local_data(socket: &Path) -> io::Result<Option<String>> {
    let reply = perform(socket, Command::ListData, &[])?;
    Ok(((reply.len() as u64) < REPLY_BYTES_MAX).then_some(reply))
}

/// Makes Unbound read its files again, and keep its cache. Returns false for a version before 1.17.1, which cannot do that.
pub(super) fn reload(socket: &Path) -> Result<bool, Error> {
    Ok(ask(socket, Command::Reload)?.trim() == "ok")
}

/// Performs a command without lines, and returns the reply.
fn ask(socket: &Path, command: Command) -> Result<String, Error> {
    let reply = perform(socket, command, &[]).map_err(Error::Connection)?;
    if reply.is_empty() {
        return Err(Error::Connection(io::ErrorKind::UnexpectedEof.into()));
    }
    Ok(reply)
}

/// Sends one command to the Unbound at `socket`, and returns its reply. A root service takes the socket from its own
/// configuration. Blocks.
///
/// # Errors
/// A line is none of this command, or Unbound does not reply.
pub fn perform(socket: &Path, command: Command, lines: &[String]) -> io::Result<String> {
    let request = command.request(lines).ok_or_else(|| {
        let text = format!("a line for `{}` is not permitted", command.text());
        io::Error::new(io::ErrorKind::InvalidInput, text)
    })?;
    if let Some(service) = root::service() {
        return service.ask_with_lines(&Request::Unbound(command), lines);
    }

    let mut stream = UnixStream::connect(socket)?;
    stream.set_read_timeout(Some(REPLY_TIME))?;
    stream.set_write_timeout(Some(REPLY_TIME))?;
    stream.write_all(request.as_bytes())?;
    let mut reply = Vec::new();
    stream.take(REPLY_BYTES_MAX).read_to_end(&mut reply)?;
    Ok(String::from_utf8_lossy(&reply).into_owned())
}

impl From<Error> for io::Error {
    fn from(error: Error) -> Self {
        match error {
            Error::Connection(cause) => cause,
            Error::Rejected(reply) => Self::other(format!("it has replied: {reply}")),
        }
    }
}

impl Error {
    /// The error as the cause of a wrong answer, with the remedy.
    pub(super) fn difference(&self, socket: &Path) -> Difference {
        match self {
            Self::Connection(cause) => {
                let fact = format!(
                    "the node cannot use the control socket {}: {cause}",
                    socket.display()
                );
                Difference::until_connected(&fact, "restart Unbound")
            }
            Self::Rejected(reply) => Difference::by_hand(
                format!("Unbound has rejected a change: {reply}"),
                "restart Unbound, which then reads the file of the node",
            ),
        }
    }
}
