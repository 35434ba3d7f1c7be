//! An edit session: base hosts plus staged changes.
//!
//! Staged commands are decided and applied on a copy of the hosts, by the usual rules: a host that was added in the
//! session can be changed in it, and its names are taken.

use std::sync::Arc;

use imbl::OrdSet;

use crate::change::decide::decide;
use crate::change::id_seeds::IdSeeds;
use crate::change::{Answer, Command, Decision, Event};
use crate::host::{Host, HostId};
use crate::limits::{SESSION_BYTES_MAX, SESSION_COMMANDS_MAX};
use crate::projection::Projection;
use crate::session::SessionError;
use crate::snapshot::Difference;
use crate::value::{Actor, Revision, Stamp, Timestamp};

/// The state of an edit session. Cloning it copies a few pointers.
#[derive(Clone, Debug)]
pub struct Session {
    by: Actor,
    began: Timestamp,
    base: Projection,
    /// The hosts of the session, and its own request table.
    overlay: Projection,
    /// Hosts that its commands changed or relied on.
    touched: OrdSet<HostId>,
    seeds: IdSeeds,
    staged: u32,
    bytes: usize,
    may_move: bool,
}

/// The first version of hosts changed in a session. No log reaches this index, so these versions never equal one
/// outside; and JSON numbers can represent them exactly.
const STAGED_VERSIONS: Revision = Revision::new(1 << 52);

impl Session {
    pub(crate) fn new(hosts: &Projection, by: Actor, began: Timestamp) -> Self {
        Self {
            by,
            began,
            // Without the tables, which the cluster replaces while the session is open.
            base: hosts.hosts_only(hosts.revision()),
            overlay: hosts.hosts_only(STAGED_VERSIONS),
            touched: OrdSet::new(),
            seeds: IdSeeds::default(),
            staged: 0,
            bytes: 0,
            may_move: false,
        }
    }

    /// Its owner.
    pub const fn by(&self) -> &Actor {
        &self.by
    }

    /// When it was opened.
    pub const fn began(&self) -> Timestamp {
        self.began
    }

    /// The revision it was opened at.
    pub const fn base(&self) -> Revision {
        self.base.revision()
    }

    /// The number of staged commands that changed something.
    pub const fn staged(&self) -> u32 {
        self.staged
    }

    /// The number of hosts that its commands changed or relied on.
    pub fn touched(&self) -> usize {
        self.touched.len()
    }

    /// Applies `command` to the hosts of the session, and keeps the answer for retries. Only commands about hosts can
    /// be staged.
    ///
    /// # Errors
    /// [`SessionError::Full`], or the rejection of the command; nothing is staged then.
    pub fn stage(&mut self, command: &Command, stamp: Stamp) -> Result<Answer, SessionError> {
        // The session has its own request table, which never removes a request.
        let applied = self.overlay.last_stamp();
        let (at, seed) = self.seeds.next(stamp.at, applied, stamp.seed);
        let stamp = Stamp {
            at,
            since: None,
            seed,
            ..stamp
        };
        let revision = self.base();
        let mut change = match decide(&self.overlay, command, stamp)? {
            Decision::Commit(change) => change,
            Decision::Answered(answer) | Decision::Unchanged(answer) => {
                return Ok(Answer { revision, ..answer });
            }
        };
        let bytes = self.bytes + command.bytes();
        if self.staged >= SESSION_COMMANDS_MAX {
            let limit = "10,000 changes";
            return Err(SessionError::Full { limit });
        }
        if self.staged > 0 && bytes > SESSION_BYTES_MAX {
            return Err(SessionError::Full { limit: "32 MiB" });
        }
        // A session has no history.
        change
            .events
            .retain(|event| !matches!(event, Event::HistoryKept { .. }));
        let next = Revision::new(self.overlay.revision().get() + 1);
        let applied = self.overlay.apply(next, &change)?;
        self.touched.extend(applied.hosts());
        self.touched.extend(change.expected.iter().map(|e| e.id));
        self.staged += 1;
        self.bytes = bytes;
        self.may_move |= matches!(command, Command::Moving(_));
        Ok(Answer {
            revision,
            ..applied.answer
        })
    }

    /// The hosts with the staged changes, at the revision the session was opened at.
    pub fn hosts(&self) -> Projection {
        self.overlay.with_position_of(&self.base)
    }

    /// The differences that finishing it would apply, in the order of lists.
    pub fn differences(&self) -> Vec<Difference> {
        Difference::all(self.touched.iter().copied(), |id| Difference {
            before: self.base.host(id).cloned(),
            after: self.overlay.host(id).cloned(),
        })
    }

    /// Whether one of its commands was permitted to move followed names.
    pub(crate) const fn may_move(&self) -> bool {
        self.may_move
    }

    /// Whether its commands changed this host or relied on it.
    pub(crate) fn touches(&self, id: HostId) -> bool {
        self.touched.contains(&id)
    }

    /// The base records of hosts that its commands changed or relied on.
    pub(crate) fn relied_on(&self) -> impl Iterator<Item = &Arc<Host>> {
        self.touched.iter().filter_map(|id| self.base.host(*id))
    }
}
