//! The replies of a router's receiver: lines with facts, and a last line with the result.
//!
//! Unknown lines are skipped, because the profile of a shell may print some, and so may a later receiver.

use super::ipv6::Ipv6Facts;
use super::listing::Listing;
use super::own_entries::OwnHosts;
use dnsmasq::{Settings, Switch};
use entries::Marks;
use std::io::{self, ErrorKind};
use tokio::io::{AsyncBufRead, AsyncBufReadExt as _, AsyncReadExt as _};

/// One reply. Only those to `look` and `entries` have facts.
#[derive(Clone, Default, PartialEq, Eq, Debug)]
pub struct Reply {
    /// The router's clock, in seconds since 1970.
    pub time: Option<u32>,
    /// The SHA-256 of each file that it has, in hexadecimal digits.
    pub sums: Vec<String>,
    /// The domain in which it answers its own leases, if it has only one.
    pub domain: String,
    /// Whether its last write to flash has failed.
    pub is_unsaved: bool,
    /// Its `/proc/net/route`.
    pub routes: String,
    /// Its lease file.
    pub leases: String,
    /// Whether it takes a lease file for LuCI; `None` if no LuCI would read one.
    pub lease_file: Option<LeaseFileUse>,
    /// Its ranges and its own reservations; empty unless it serves DHCP.
    pub dhcp: String,
    /// Whether its dnsmasq reads the reservations of the cluster.
    pub reserves: bool,
    /// Whether the settings of its dnsmasq are newer than the process.
    pub needs_restart: bool,
    /// Whether all facts but the time are those of the last reply.
    pub is_same: bool,
    /// The options of its dnsmasq.
    pub settings: Settings,
    /// Changes with its own hosts files.
    pub own_hosts_sum: String,
    /// The names without a dot in those files, as lines of a hosts file.
    pub short_hosts: String,
    /// Whether `short_hosts` may lack names.
    pub has_unread_hosts: bool,
    /// The version of its dnsmasq.
    pub version: Option<(u32, u32)>,
    /// Whether its dnsmasq reads the servers file of the cluster.
    pub reads_servers: bool,
    /// Whether its dnsmasq reads the file with the records.
    pub reads_records: bool,
    /// Whether it has got such a file.
    pub has_records: bool,
    /// The first file of its settings that is not sent whole.
    pub cut: Option<String>,
    /// Whether its owner lets the cluster disable its entries.
    pub allows_edits: bool,
    /// The lines of its own files with reservations.
    pub(super) entries: String,
    /// Those in its own files. A receiver of 0.10.0 sends none.
    pub(super) marks: Marks,
    pub(super) ipv6: Ipv6Facts,
    pub(super) own_hosts: OwnHosts,
    pub(super) listing: Listing,
    pub end: End,
}

/// Who has the lease file that LuCI reads.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum LeaseFileUse {
    /// The cluster may write it.
    Free,
    /// The router serves DHCP.
    Dhcp,
    /// Each write would wear the flash.
    Flash,
}

/// The last line of a reply. Its texts are [`printable`].
#[derive(Clone, Default, PartialEq, Eq, Debug)]
pub enum End {
    #[default]
    Ok,
    /// It waits for the bytes of the file.
    Send,
    /// It has a later revision.
    Older,
    /// It has restarted dnsmasq within the last 10 s.
    Later,
    /// It cannot disable entries now, for the cause with this word.
    Waits(String),
    /// dnsmasq does not start with the file, for this reason.
    Rejected(String),
    /// The file exceeds its share of the memory, flash or disk.
    Full {
        medium: String,
        bytes_max: u64,
    },
    Failed(String),
}

/// Reads one reply, and not more than [`BYTES_MAX`].
///
/// # Errors
/// `InvalidData` for a longer one, and `UnexpectedEof` if the input ends before it.
pub async fn read(input: &mut (impl AsyncBufRead + Unpin)) -> io::Result<Reply> {
    let (mut input, mut reply, mut line) = (input.take(BYTES_MAX), Reply::default(), Vec::new());
    loop {
        line.clear();
        input.read_until(b'\n', &mut line).await?;
        let Some(line) = line.strip_suffix(b"\n") else {
            return Err(match input.limit() {
                0 => ErrorKind::InvalidData.into(),
                _ => ErrorKind::UnexpectedEof.into(),
            });
        };
        if let Some(end) = reply.add(&String::from_utf8_lossy(line)) {
            reply.derive();
            return Ok(Reply { end, ..reply });
        }
    }
}

impl Reply {
    /// Completes the facts that follow from the options.
    fn derive(&mut self) {
        let settings = &self.settings;
        if settings.is_on(Switch::LeasefileRo) {
            self.leases.clear();
        }
        if settings.has_dhcp() {
            self.dhcp = settings.dhcp_lines() + &self.entries;
        }
        // With several domains, the domain of a lease depends on its range.
        let mut domains = settings.domains();
        if let Some(first) = domains
            .next()
            .filter(|first| domains.all(|it| it.eq_ignore_ascii_case(first)))
        {
            self.domain = printable(first);
        }
    }

    fn add(&mut self, line: &str) -> Option<End> {
        let (tag, rest) = line.split_once(' ').unwrap_or((line, ""));
        match (tag, rest) {
            ("ok", "") => return Some(End::Ok),
            ("send", "") => return Some(End::Send),
            ("older", "") => return Some(End::Older),
            ("later", "") => return Some(End::Later),
            ("rejected", why) => return Some(End::Rejected(printable(why))),
            ("waits", cause) => return Some(End::Waits(printable(cause))),
            ("failed", why) => return Some(End::Failed(printable(why))),
            ("full", _) => {
                let (medium, bytes) = rest.split_once(' ')?;
                let (medium, bytes_max) = (printable(medium), bytes.parse().ok()?);
                return Some(End::Full { medium, bytes_max });
            }
            ("time", seconds) => self.time = seconds.parse().ok(),
            ("sum", _) => self.sums.extend(rest.get(..64).map(str::to_owned)),
            ("unsaved", _) => self.is_unsaved = true,
            ("route", route) => self.routes.extend([route, "\n"]),
            ("lease", lease) => self.leases.extend([lease, "\n"]),
            ("devices", "free") => self.lease_file = Some(LeaseFileUse::Free),
            ("devices", "dhcp") => self.lease_file = Some(LeaseFileUse::Dhcp),
            ("devices", "flash") => self.lease_file = Some(LeaseFileUse::Flash),
            ("reserves", _) => self.reserves = true,
            ("restart", _) => self.needs_restart = true,
            ("same", "") => self.is_same = true,
            ("set", line) => self.settings.extend(Settings::of_file(line)),
            ("own-hosts", sum) => self.own_hosts_sum = printable(sum),
            ("short-hosts", "cut") => self.has_unread_hosts = true,
            ("short-host", line) => self.short_hosts.extend([line, "\n"]),
            ("named", fact) => self.own_hosts.add(fact),
            ("entry", line) => self.entries.extend([line, "\n"]),
            ("mark", number) => self.marks.numbers.extend(number.parse::<u64>().ok()),
            ("old-mark", line) => _ = self.marks.old.insert(line.trim().to_owned()),
            ("version", printed) => self.version = dnsmasq::version(printed),
            ("servers", "") => self.reads_servers = true,
            ("records", state) => self.reads_records = state == "read",
            ("has-records", "") => self.has_records = true,
            ("allows-edits", "") => self.allows_edits = true,
            ("file", fact) => self.listing.add_file(fact),
            ("line", fact) => self.listing.add_line(fact),
            ("listed", sum) => self.listing.sum = printable(sum),
            ("ipv6", fact) => self.ipv6.add(fact),
            ("cut", file) => _ = self.cut.get_or_insert_with(|| printable(file)),
            _ => {}
        }
        None
    }
}

/// The first 200 characters of a text from a router, with `?` for all but printable ASCII.
pub fn printable(text: &str) -> String {
    let shown = |c| if matches!(c, ' '..='~') { c } else { '?' };
    text.trim().chars().take(200).map(shown).collect()
}

/// The largest reply. A receiver sends 2,048 leases and 256 routes at most, of some 100 bytes each, 512 KiB of
/// settings, 128 KiB of hosts, and 48 KiB of marks.
pub const BYTES_MAX: u64 = 1 << 20;

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_lease_cannot_end_a_reply_and_the_next_reply_stays_unread() {
        let mut input = &b"Welcome\nlease ok\nlease full flash 1\ntime 7\nfull flash 512\nok\n"[..];
        let reply = read(&mut input).await.unwrap();
        assert_eq!(reply.leases, "ok\nfull flash 1\n");
        let (medium, bytes_max) = ("flash".to_owned(), 512);
        assert_eq!(
            (reply.time, reply.end),
            (Some(7), End::Full { medium, bytes_max })
        );
        assert_eq!(input, b"ok\n");
    }

    #[tokio::test]
    async fn an_endless_reply_is_refused() {
        for byte in *b"x\n" {
            let mut input = tokio::io::BufReader::new(tokio::io::repeat(byte));
            assert_eq!(
                read(&mut input).await.unwrap_err().kind(),
                ErrorKind::InvalidData
            );
        }
    }
}
