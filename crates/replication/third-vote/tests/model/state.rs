//! The state of both nodes, the folder and the callers. It is small, because a search keeps millions of them.

/// The longest log.
pub(crate) const ENTRIES_MAX: usize = 4;

/// One of the two nodes, 0 or 1, or [`NO_NODE`].
pub(crate) type Id = u8;

/// The holder of a free file, and the vote of a node that has not voted.
pub(crate) const NO_NODE: Id = 2;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub(crate) enum Role {
    #[default]
    Follower,
    Candidate,
    Leader,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(crate) struct Node {
    // On its disk.
    pub(crate) term: u8,
    pub(crate) voted_for: Id,
    pub(crate) len: u8,
    /// The entries that survive a crash.
    pub(crate) flushed: u8,
    /// The term of each entry. A leader writes an index once in its term, so this identifies the entry.
    pub(crate) log: [u8; ENTRIES_MAX],
    // In its memory.
    pub(crate) role: Role,
    /// Has accepted an append in this term.
    pub(crate) follows: bool,
    /// A second vote for it is on its way.
    pub(crate) has_vote: bool,
    /// How many of its entries the other node has flushed, and how many of these answers have arrived.
    pub(crate) sent: u8,
    pub(crate) acknowledged: u8,
    /// The same for the answers in the name of the file.
    pub(crate) file_sent: u8,
    pub(crate) file_acknowledged: u8,
    /// The number of the name that its own rename gave to the file; 0: it does not hold the file.
    pub(crate) holds: u8,
}

/// The name of the file.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(crate) struct Name {
    pub(crate) holder: Id,
    pub(crate) number: u8,
}

/// A rename on its way to the server of the folder.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(crate) struct Rename {
    pub(crate) by: Id,
    /// Its sender still waits for the answer.
    pub(crate) is_awaited: bool,
    pub(crate) from: Name,
    pub(crate) to: Id,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(crate) struct World {
    pub(crate) nodes: [Node; 2],
    pub(crate) file: Name,
    /// Sorted, so that equal states are equal values.
    pub(crate) renames: [Option<Rename>; 2],
    /// The entries that a leader has committed, so that a caller may have an answer.
    pub(crate) committed_len: u8,
    pub(crate) committed: [u8; ENTRIES_MAX],
}

impl Node {
    const NEW: Self = Self {
        term: 0,
        voted_for: NO_NODE,
        len: 0,
        flushed: 0,
        log: [0; ENTRIES_MAX],
        role: Role::Follower,
        follows: false,
        has_vote: false,
        sent: 0,
        acknowledged: 0,
        file_sent: 0,
        file_acknowledged: 0,
        holds: 0,
    };

    /// Term and index of the last entry.
    pub(crate) fn last(&self) -> (u8, u8) {
        match usize::from(self.len) {
            0 => (0, 0),
            len => (self.log[len - 1], self.len),
        }
    }

    pub(crate) fn begin_term(&mut self, term: u8) {
        self.term = term;
        self.voted_for = NO_NODE;
        self.end_role();
    }

    /// Forgets what it knew as leader, candidate or follower of a term.
    pub(crate) fn end_role(&mut self) {
        *self = Self {
            term: self.term,
            voted_for: self.voted_for,
            len: self.len,
            flushed: self.flushed,
            log: self.log,
            holds: self.holds,
            ..Self::NEW
        };
    }

    /// Appends an entry of its term.
    pub(crate) fn append(&mut self) {
        self.log[usize::from(self.len)] = self.term;
        self.len += 1;
    }

    /// Keeps the first `len` entries.
    pub(crate) fn truncate(&mut self, len: u8) {
        self.log[usize::from(len)..].fill(0);
        self.len = len;
        self.flushed = self.flushed.min(len);
    }

    /// Whether its log begins with the entries of `other`.
    pub(crate) fn begins_with(&self, other: &[u8]) -> bool {
        usize::from(self.len) >= other.len() && self.log.starts_with(other)
    }
}

impl World {
    pub(crate) const NEW: Self = Self {
        nodes: [Node::NEW; 2],
        file: Name {
            holder: NO_NODE,
            number: 0,
        },
        renames: [None; 2],
        committed_len: 0,
        committed: [0; ENTRIES_MAX],
    };

    pub(crate) fn committed(&self) -> &[u8] {
        &self.committed[..usize::from(self.committed_len)]
    }

    /// Both nodes follow the same rules, so a state and its mirror image are the same for the search.
    pub(crate) fn canonical(&self) -> Self {
        (*self).min(self.mirrored())
    }

    fn mirrored(&self) -> Self {
        let mut mirrored = *self;
        mirrored.nodes.reverse();
        for node in &mut mirrored.nodes {
            node.voted_for = other(node.voted_for);
        }
        mirrored.file = self.file.mirrored();
        for rename in mirrored.renames.iter_mut().flatten() {
            rename.by = other(rename.by);
            rename.from = rename.from.mirrored();
            rename.to = other(rename.to);
        }
        mirrored.renames.sort_unstable();
        mirrored
    }
}

impl Name {
    const fn mirrored(self) -> Self {
        Self {
            holder: other(self.holder),
            number: self.number,
        }
    }
}

/// The other node; nobody stays nobody.
pub(crate) const fn other(id: Id) -> Id {
    match id {
        NO_NODE => NO_NODE,
        id => 1 - id,
    }
}
