//! Reports of the worker process, and the contents that must survive because of them.

use std::collections::BTreeMap;
use std::fmt;
use std::str::FromStr;

/// A line of the worker's output. A past participle means that the operation is durable; the other
/// operations may happen at any time after the report.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Report {
    /// The entries `first..=last` of this term were acknowledged.
    Acked { first: u64, last: u64, term: u64 },
    /// A vote in this term was acknowledged.
    Voted(u64),
    /// The entries after this one will be truncated.
    Truncating(u64),
    /// The entries up to this one will be purged.
    Purging(u64),
    /// The entries up to this one were purged.
    Purged(u64),
    /// A snapshot up to this entry is durable.
    Kept(u64),
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        // Starts a new line, because the test harness prints incomplete lines.
        match self {
            Self::Acked { first, last, term } => write!(f, "\nacked {first} {last} {term}"),
            Self::Voted(term) => write!(f, "\nvoted {term}"),
            Self::Truncating(after) => write!(f, "\ntruncating {after}"),
            Self::Purging(to) => write!(f, "\npurging {to}"),
            Self::Purged(to) => write!(f, "\npurged {to}"),
            Self::Kept(to) => write!(f, "\nkept {to}"),
        }?;
        f.write_str(" .\n")
    }
}

impl FromStr for Report {
    type Err = ();

    /// Rejects an incomplete line.
    fn from_str(line: &str) -> Result<Self, ()> {
        let words: Vec<_> = line.split(' ').collect();
        let [what, ref numbers @ .., "."] = words[..] else {
            return Err(());
        };
        let numbers: Result<Vec<u64>, _> = numbers.iter().map(|number| number.parse()).collect();
        match (what, &numbers.map_err(|_| ())?[..]) {
            ("acked", &[first, last, term]) => Ok(Self::Acked { first, last, term }),
            ("voted", &[term]) => Ok(Self::Voted(term)),
            ("truncating", &[after]) => Ok(Self::Truncating(after)),
            ("purging", &[to]) => Ok(Self::Purging(to)),
            ("purged", &[to]) => Ok(Self::Purged(to)),
            ("kept", &[to]) => Ok(Self::Kept(to)),
            _ => Err(()),
        }
    }
}

/// The expected contents after a power cut.
#[derive(Clone, Debug, Default)]
pub(crate) struct Expected {
    /// The terms of the acknowledged entries, by index.
    pub(crate) acked: BTreeMap<u64, u64>,
    pub(crate) vote: Option<u64>,
    /// The last entry that may be purged.
    pub(crate) purging: Option<u64>,
    /// The last entry that must be purged.
    pub(crate) purged: Option<u64>,
    pub(crate) snapshot: Option<u64>,
    /// The number of entries acknowledged since the last check.
    pub(crate) count: u64,
}

impl Expected {
    /// Adds all reports in `counted`. Of the reports in `late`, only truncations and purges count,
    /// which may or may not have happened.
    pub(crate) fn add(&mut self, counted: &[Report], late: &[Report]) {
        for line in counted {
            match *line {
                Report::Acked { first, last, term } => {
                    self.acked.extend((first..=last).map(|index| (index, term)));
                    self.count += last + 1 - first;
                }
                Report::Voted(term) => self.vote = Some(term),
                Report::Purged(to) => self.purged = Some(to),
                Report::Kept(to) => self.snapshot = Some(to),
                Report::Truncating(_) | Report::Purging(_) => self.allow(line),
            }
        }
        for line in late {
            self.allow(line);
        }
    }

    fn allow(&mut self, line: &Report) {
        match *line {
            Report::Truncating(after) => self.acked.retain(|index, _| *index <= after),
            Report::Purging(to) => self.purging = Some(to),
            _ => {}
        }
    }
}

/// The failure of a check after a power cut.
#[derive(Debug, thiserror::Error)]
pub(crate) enum Failure {
    /// The log or store cannot be opened.
    #[error("cannot open: {0}")]
    Refused(String),
    /// Data is missing or wrong.
    #[error("data lost: {0}")]
    Lost(String),
}
