//! The name of the file, which is its whole state: file id, pair of nodes, number, and who holds it since when.

use std::fmt;
use std::str::FromStr;

use thiserror::Error;

/// The random part of the name: a third vote has one file id for life.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct VoteFileId(u128);

impl VoteFileId {
    /// An id of 128 random bits.
    pub const fn new(random: u128) -> Self {
        Self(random)
    }

    /// The id of the voter: 2^52 + the lowest 52 bits. JSON keeps such numbers exactly.
    pub const fn voter_id(self) -> u64 {
        #[allow(clippy::cast_possible_truncation, reason = "the mask leaves 52 bits")]
        let low = (self.0 & (FIRST_VOTER_ID - 1) as u128) as u64;
        FIRST_VOTER_ID + low
    }

    /// The address of the member: `file:` and 32 hexadecimal digits.
    pub fn address(self) -> String {
        format!("{SCHEME}{self}")
    }

    /// The file id in an address of exactly that form.
    pub fn from_address(address: &str) -> Option<Self> {
        address.strip_prefix(SCHEME)?.parse().ok()
    }
}

/// 32 lower-case hexadecimal digits.
impl fmt::Display for VoteFileId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:032x}", self.0)
    }
}

/// Accepts only the form that `Display` writes.
impl FromStr for VoteFileId {
    type Err = InvalidVoteFileId;

    fn from_str(text: &str) -> Result<Self, InvalidVoteFileId> {
        let file_id = u128::from_str_radix(text, 16)
            .map(Self)
            .map_err(|_| InvalidVoteFileId)?;
        if file_id.to_string() == text {
            Ok(file_id)
        } else {
            Err(InvalidVoteFileId)
        }
    }
}

/// A text that is not a [`VoteFileId`].
#[derive(Copy, Clone, PartialEq, Eq, Debug, Error)]
#[error("the id of a tiebreaker file has 32 lower-case hexadecimal digits")]
pub struct InvalidVoteFileId;

/// Whether a voter with this id is a file. Nodes have lower ids.
pub const fn is_third_vote(id: u64) -> bool {
    id >> 52 == 1
}

/// The two nodes that a file belongs to.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct Pair {
    low: u64,
    high: u64,
}

impl Pair {
    /// The pair of two nodes, in any order.
    pub fn new(one: u64, other: u64) -> Self {
        Self {
            low: one.min(other),
            high: one.max(other),
        }
    }

    /// Whether `id` is one of the two.
    pub const fn has(self, id: u64) -> bool {
        id == self.low || id == self.high
    }

    /// The other one; `None` if `id` is neither.
    pub const fn other(self, id: u64) -> Option<u64> {
        if id == self.low {
            Some(self.high)
        } else if id == self.high {
            Some(self.low)
        } else {
            None
        }
    }
}

/// The file of a third vote, as its name describes it.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct VoteFile {
    /// Which third vote it is.
    pub file_id: VoteFileId,
    /// The nodes that may take it.
    pub pair: Pair,
    /// Rises with each rename, so that no name comes twice.
    pub number: u64,
    /// Who holds it.
    pub state: State,
}

/// Who holds the file of a third vote.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum State {
    /// No node: both have every acknowledged change.
    Free,
    /// One node, which answers for it.
    Held {
        /// Its id.
        by: u64,
        /// Unix time in seconds.
        since: u64,
    },
}

impl VoteFile {
    /// Reads a name of exactly the form that `Display` writes. Anything else with this id is a copy that another
    /// program has made.
    pub fn parse(name: &str) -> Option<Self> {
        let mut parts = name.strip_prefix(PREFIX)?.split('.');
        let file_id = parts.next()?.parse().ok()?;
        let (low, high) = parts.next()?.split_once('-')?;
        let pair = Pair::new(low.parse().ok()?, high.parse().ok()?);
        let number = parts.next()?.parse().ok()?;
        let state = match parts.next()? {
            "free" => State::Free,
            holder => State::Held {
                by: holder.strip_prefix("node-")?.parse().ok()?,
                since: parts.next()?.parse().ok()?,
            },
        };
        let file = Self {
            file_id,
            pair,
            number,
            state,
        };
        // Numbers such as `+1` and `01`, and further parts, do not give the same name. After the highest number, there
        // would be no next name.
        (file.to_string() == name && number < u64::MAX).then_some(file)
    }

    /// What the names of all files with this id begin with.
    pub(crate) fn prefix(file_id: VoteFileId) -> String {
        format!("{PREFIX}{file_id}.")
    }
}

/// Lower case only, because FAT and SMB do not distinguish the case of letters.
impl fmt::Display for VoteFile {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self {
            file_id,
            pair: Pair { low, high },
            number,
            state,
        } = self;
        write!(f, "{PREFIX}{file_id}.{low}-{high}.{number}.")?;
        match state {
            State::Free => f.write_str("free"),
            State::Held { by, since } => write!(f, "node-{by}.{since}"),
        }
    }
}

const FIRST_VOTER_ID: u64 = 1 << 52;
const SCHEME: &str = "file:";
const PREFIX: &str = "router-hosts-";

#[cfg(test)]
mod tests {
    use super::*;

    const FILE_ID: &str = "0123456789abcdef0123456789abcdef";

    #[test]
    fn a_name_and_its_file_are_equal() {
        let file_id = VoteFileId::new(0x0123_4567_89ab_cdef_0123_4567_89ab_cdef);
        let free = VoteFile {
            file_id,
            pair: Pair::new(7, 3),
            number: 0,
            state: State::Free,
        };
        let held = VoteFile {
            number: 12,
            state: State::Held {
                by: 7,
                since: 1_797_861_720,
            },
            ..free
        };
        for (file, end) in [(free, "3-7.0.free"), (held, "3-7.12.node-7.1797861720")] {
            assert_eq!(file.to_string(), format!("router-hosts-{FILE_ID}.{end}"));
            assert_eq!(VoteFile::parse(&file.to_string()), Some(file));
        }
    }

    #[test]
    fn names_that_no_node_gives_are_refused() {
        for end in [
            "",
            "free",
            "3-7.free",
            "3-7.1",
            "3-7.1.",
            "3-7.1.Free",
            "3-7.1.free.bak",
            "3-7.1.free (1)",
            "3-7.1.free.sync-conflict-20261221-140200-ABCDEFG",
            "7-3.1.free",
            "3-7.+1.free",
            "3-7.01.free",
            "3-7.-1.free",
            "3-7.18446744073709551615.free",
            "3-7.18446744073709551616.free",
            "3-7.1.node-7",
            "3-7.1.node-7.",
            "3-7.1.node-07.1",
            "3-7.1.attic.1",
            "3-7.1.node-7.1.1",
        ] {
            assert_eq!(
                VoteFile::parse(&format!("router-hosts-{FILE_ID}.{end}")),
                None,
                "{end}"
            );
        }
        for start in [
            "",
            "router-hosts-",
            "router-hosts-1",
            "Router-Hosts-",
            "router-hosts-test-",
        ] {
            assert_eq!(
                VoteFile::parse(&format!("{start}{FILE_ID}x.3-7.1.free")),
                None,
                "{start}"
            );
        }
        let upper = FILE_ID.to_uppercase();
        assert_eq!(
            VoteFile::parse(&format!("router-hosts-{upper}.3-7.1.free")),
            None
        );
    }

    #[test]
    fn an_address_has_exactly_one_form() {
        let file_id = VoteFileId::new(0xab);
        assert_eq!(file_id.address(), "file:000000000000000000000000000000ab");
        assert_eq!(VoteFileId::from_address(&file_id.address()), Some(file_id));
        for address in [
            "",
            "file:",
            "file:ab",
            "attic:7443",
            "file:000000000000000000000000000000AB",
        ] {
            assert_eq!(VoteFileId::from_address(address), None, "{address}");
        }
    }

    #[test]
    fn ids_of_files_are_apart_from_those_of_nodes_and_exact_in_json() {
        for random in [0, 1, u128::MAX, 1 << 52, u128::MAX << 52] {
            let id = VoteFileId::new(random).voter_id();
            assert!(is_third_vote(id), "{id}");
            assert!(id < 1 << 53, "{id}");
        }
        assert_eq!(
            VoteFileId::new((u128::MAX << 52) | 5).voter_id(),
            (1 << 52) + 5
        );
        for id in [0, 1, (1 << 52) - 1, 1 << 53, u64::MAX] {
            assert!(!is_third_vote(id), "{id}");
        }
    }

    #[test]
    fn a_pair_knows_both_nodes() {
        let pair = Pair::new(7, 3);
        assert_eq!(pair, Pair::new(3, 7));
        assert_eq!(
            (pair.other(3), pair.other(7), pair.other(4)),
            (Some(7), Some(3), None)
        );
        assert!(pair.has(3) && pair.has(7) && !pair.has(4));
    }
}
