//! Observes whether a resolver runs and is ready. Engines and most service managers return long before that.

use super::Control;
use crate::resolver::container::Network;
use dns_client::{Probe, ask_blocking};
use publish::container::process::Process;
use reports::failure::{Failure, reasons};
use resolving::lan::DEVICE_PORT;
use std::collections::BTreeSet;
use std::thread;
use std::time::{Duration, Instant};

impl Control {
    /// Waits for a reply. Where no query of this machine arrives, a port that stays open is the only evidence.
    pub(crate) fn until_ready(&self) -> Result<(), Failure> {
        let kind = self.resolver.kind;
        let mut watch = StartWatch::new(self.start_time(), self.silent_time());
        let begun = Instant::now();
        self.has_stayed_silent.set(true);
        loop {
            // A TCP connection during its restart could keep Pi-hole from opening its port again.
            let sign = if !self.runs() {
                Sign::Closed
            } else if self.resolver.settings.is_only_for_dhcp() || self.answers() {
                self.has_stayed_silent.set(false);
                return Ok(());
            } else if self.sockets().is_empty() {
                Sign::Closed
            } else {
                Sign::Silent
            };
            match watch.judge(sign, begun.elapsed()) {
                Start::Pending => thread::sleep(PAUSE),
                Start::Done => return Ok(()),
                Start::Failed => {
                    let message = format!("{kind} has not opened its DNS port after its restart");
                    return Err(Failure::of(reasons::RESOLVER_SETUP, message));
                }
            }
        }
    }

    /// Whether its port stays closed. It does not wait twice for the same start, because devices have no DNS meanwhile.
    pub(super) fn is_down(&self) -> bool {
        if self.has_stayed_silent.get() && !self.answers() {
            return self.sockets().is_empty();
        }
        self.until_ready().is_err()
    }

    /// Whether it replies to this machine now.
    pub(crate) fn answers(&self) -> bool {
        let probe = if self.resolver.kind.profile().is_pihole {
            Probe::PiHole
        } else {
            Probe::Version
        };
        ask_blocking(self.address, probe.query(), REPLY_TIME).is_ok()
    }

    /// Waits for a reply after [`Self::until_ready`], for a resolver that is known to answer this machine.
    pub(crate) fn until_answering(&self) -> Result<(), Failure> {
        let deadline = Instant::now() + ANSWER_TIME;
        while !self.answers() {
            if Instant::now() >= deadline {
                let message = format!("{} stays silent after its restart", self.resolver.kind);
                return Err(Failure::of(reasons::RESOLVER_SILENT, message));
            }
            thread::sleep(PAUSE);
        }
        Ok(())
    }

    /// Whether its port is open in a network that this machine may be unable to reach, as with macvlan.
    pub(crate) fn listens_in_separate_network(&self) -> bool {
        self.is_apart() && !self.sockets().is_empty()
    }

    pub(in crate::resolver) fn runs(&self) -> bool {
        match self.resolver.container {
            Some(_) => self.contained_processes().next().is_some(),
            None => self.resolver.kind.runs(),
        }
    }

    /// The inodes of the UDP sockets at its port, in its network.
    pub(super) fn sockets(&self) -> BTreeSet<u64> {
        let process = match self.resolver.container {
            Some(_) => self.contained_processes().next(),
            None => Some(Process::own()),
        };
        let Some(process) = process else {
            return BTreeSet::new();
        };
        let address = self.resolver.address();
        let port = address.map_or(DEVICE_PORT, |address| address.port());
        sockets_at(&(process.text("net/udp") + &process.text("net/udp6")), port)
    }

    fn contained_processes(&self) -> impl Iterator<Item = Process> {
        let processes = match self.resolver.container_table() {
            Some(container) => container.processes().unwrap_or_default(),
            None => self.resolver.processes_by_name(),
        };
        processes.into_iter()
    }

    fn is_apart(&self) -> bool {
        matches!(self.resolver.network(), Network::Apart(_))
    }

    /// How long it may take to open its port. Images and Pi-hole run scripts first.
    fn start_time(&self) -> Duration {
        let is_slow = self.resolver.container.is_some() || self.resolver.kind.profile().is_pihole;
        Duration::from_secs(if is_slow { 60 } else { 20 })
    }

    /// How long its port must be open without a reply. Pi-hole opens it before it loads its database and watches its settings.
    fn silent_time(&self) -> Duration {
        let should_reply = self.resolver.kind.profile().is_pihole && !self.is_apart();
        Duration::from_secs(if should_reply { 30 } else { 2 })
    }
}

/// The state of a port that has not replied.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Sign {
    Closed,
    Silent,
}

#[derive(PartialEq, Eq, Debug)]
enum Start {
    Pending,
    Done,
    Failed,
}

/// Judges the start of a resolver that does not reply.
struct StartWatch {
    start_time: Duration,
    silent_time: Duration,
    opened_after: Option<Duration>,
}

impl StartWatch {
    const fn new(start_time: Duration, silent_time: Duration) -> Self {
        Self {
            start_time,
            silent_time,
            opened_after: None,
        }
    }

    fn judge(&mut self, sign: Sign, elapsed: Duration) -> Start {
        if sign == Sign::Closed {
            self.opened_after = None;
            if elapsed >= self.start_time {
                return Start::Failed;
            }
        } else if elapsed >= *self.opened_after.get_or_insert(elapsed) + self.silent_time {
            return Start::Done;
        }
        Start::Pending
    }
}

/// Reads the format of /proc/net/udp. The stubs of systemd-resolved belong to no resolver that a command restarts.
fn sockets_at(table: &str, port: u16) -> BTreeSet<u64> {
    const FIELDS_BETWEEN: usize = 7;
    let stubs = [53, 54].map(|last| format!("{:08X}", u32::from_ne_bytes([127, 0, 0, last])));
    let suffix = format!(":{port:04X}");
    let inodes = table.lines().filter_map(|line| {
        let mut fields = line.split_whitespace();
        let address = fields.nth(1)?.strip_suffix(&suffix)?;
        if stubs.iter().any(|stub| stub == address) {
            return None;
        }
        fields.nth(FIELDS_BETWEEN)?.parse().ok()
    });
    inodes.collect()
}

/// A resolver opens its port before it loads its block lists.
const ANSWER_TIME: Duration = Duration::from_secs(20);

const REPLY_TIME: Duration = Duration::from_millis(500);
pub(super) const PAUSE: Duration = Duration::from_millis(100);

#[cfg(test)]
mod tests {
    use super::*;
    use test_support::SeededRng;

    fn last_verdict(signs: &[(u64, Sign)]) -> Option<Start> {
        let mut watch = StartWatch::new(Duration::from_secs(60), Duration::from_secs(2));
        let mut verdicts = signs
            .iter()
            .map(|(second, sign)| watch.judge(*sign, Duration::from_secs(*second)));
        verdicts.find(|verdict| *verdict != Start::Pending)
    }

    #[test]
    fn a_port_may_open_late_but_must_open_and_stay_open() {
        use Sign::{Closed, Silent};
        let late = [(49, Closed), (50, Silent), (52, Silent)];
        assert_eq!(last_verdict(&late), Some(Start::Done));
        assert_eq!(last_verdict(&[(60, Closed)]), Some(Start::Failed));
        let crashing = [(1, Silent), (2, Closed), (3, Silent), (60, Closed)];
        assert_eq!(last_verdict(&crashing), Some(Start::Failed));
    }

    #[test]
    fn a_random_table_gives_the_inodes_of_its_whole_lines_with_the_local_port() {
        for seed in 0..500 {
            let mut rng = SeededRng::from(seed);
            let mut table = String::new();
            let mut expected = BTreeSet::new();
            for _ in 0..rng.below(12) {
                let address = format!("{:08X}", rng.draw() >> 32).repeat(rng.pick(&[1, 4]));
                let port = rng.pick(&[53, 0x53, 0x135, 0x3500]);
                let mut line =
                    format!(" 7: {address}:{port:04X} {address}:0035 07 0:0 00:0 0 101 0 ");
                if rng.percent(30) {
                    line.truncate(rng.below(line.len() + 1));
                    line += rng.pick(&["", "€", "\0", "-1", "99999999999999999999"]);
                } else {
                    let inode = rng.draw();
                    line += &format!("{inode} 2");
                    if port == 53 {
                        expected.insert(inode);
                    }
                }
                table += &line;
                table.push('\n');
            }
            assert_eq!(sockets_at(&table, 53), expected, "seed {seed}");
        }
    }

    #[test]
    fn the_stub_of_systemd_and_other_ports_do_not_count() {
        let row = |address: [u8; 4], port: u16, inode: u64| {
            let address = u32::from_ne_bytes(address);
            format!(" 7: {address:08X}:{port:04X} 00000000:0000 07 0:0 00:0 0 101 0 {inode} 2\n")
        };
        let table = row([127, 0, 0, 53], 53, 1) + &row([0; 4], 53, 2) + &row([0; 4], 67, 3);
        assert_eq!(sockets_at(&table, 53), [2].into());
    }
}
