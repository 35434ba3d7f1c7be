//! The rules of the third vote: what the nodes and the server of the folder may do next, and what must always be true.

use crate::raft::{elections, replication};
use crate::state::{Id, NO_NODE, Name, Node, Rename, Role, World, other};
use std::fmt::Arguments;

/// The protocol, with at most one mistake, and the bounds of the search.
#[derive(Debug)]
pub(crate) struct Rules {
    pub(crate) mistake: Option<Mistake>,
    pub(crate) terms: u8,
    pub(crate) entries: u8,
    pub(crate) renames: u8,
}

/// A rule that is left out.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Mistake {
    /// A node that reads its own name holds the file, without a rename in this run.
    TrustsItsName,
    /// The file becomes free before the other node has all entries.
    GivenBackEarly,
    /// The number in the name does not rise.
    NamesRepeat,
    /// The folder is synchronised, not shared: it reports success to both nodes.
    BothRenamesWin,
    /// The folder is restored with an older name.
    FromABackup,
    /// A missing file counts as a free one.
    WithoutAFile,
    /// The file answers for entries that its holder has not flushed.
    BeforeTheFlush,
}

/// Gets each possible step: its description and the state after it.
pub(crate) type Next<'a> = dyn FnMut(Arguments<'_>, World) + 'a;

const IDS: [Id; 2] = [0, 1];

/// Stands for the number of a file that does not exist.
pub(crate) const NO_NUMBER: u8 = 100;

impl Rules {
    pub(crate) fn has(&self, mistake: Mistake) -> bool {
        self.mistake == Some(mistake)
    }

    /// Calls `next` for each step that is possible in `world`.
    pub(crate) fn steps(&self, world: &World, next: &mut Next<'_>) {
        for id in IDS {
            elections(self, world, id, next);
            replication(self, world, id, next);
            self.use_file(world, id, next);
        }
        self.carry_out_renames(world, next);
        let Name { holder, number } = world.file;
        if self.has(Mistake::FromABackup) && holder != NO_NODE && number < self.renames {
            let mut after = *world;
            after.file = Name {
                holder: NO_NODE,
                number: number + 1,
            };
            next(
                format_args!("the folder is restored: the file is free"),
                after,
            );
        }
    }

    /// Taking the file and giving it back.
    fn use_file(&self, world: &World, id: Id, next: &mut Next<'_>) {
        let node = &world.nodes[usize::from(id)];
        let is_waiting = is_waiting(world, id);
        let send = |rename: Rename| {
            let mut after = *world;
            after.renames[0] = Some(rename);
            after.renames.sort_unstable();
            after
        };
        // `None` comes first.
        let has_room = world.renames[0].is_none() && world.file.number < self.renames;
        if has_room && node.holds == 0 && !is_waiting && world.file.holder != other(id) {
            // `VoteFolder::take`: from exactly the name that was read, also if that is the node's own.
            let rename = Rename {
                by: id,
                is_awaited: true,
                from: world.file,
                to: id,
            };
            next(format_args!("{id} asks for the file"), send(rename));
        }
        if has_room && node.holds > 0 && (self.has(Mistake::GivenBackEarly) || may_release(node)) {
            // It stops answering first: `Hold::pause`, then `VoteFolder::give_back`.
            let mut after = send(Rename {
                by: id,
                is_awaited: false,
                from: Name {
                    holder: id,
                    number: node.holds,
                },
                to: NO_NODE,
            });
            after.nodes[usize::from(id)].holds = 0;
            next(format_args!("{id} gives the file back"), after);
        }
        if is_waiting {
            let mut after = *world;
            give_up(&mut after, id);
            next(format_args!("{id} gives up its rename"), after);
        }
        if self.has(Mistake::TrustsItsName)
            && node.holds == 0
            && !is_waiting
            && world.file.holder == id
        {
            let mut after = *world;
            after.nodes[usize::from(id)].holds = world.file.number;
            next(
                format_args!("{id} reads its own name, and trusts it"),
                after,
            );
        }
    }

    /// The server of the folder carries out a rename at any time, also after its sender has given up or crashed. The answer
    /// may be lost.
    fn carry_out_renames(&self, world: &World, next: &mut Next<'_>) {
        for (place, rename) in world.renames.iter().enumerate() {
            let Some(rename) = *rename else { continue };
            let Rename { by, from, to, .. } = rename;
            let mut after = *world;
            after.renames[place] = None;
            after.renames.sort_unstable();
            // Only one name exists at a time, and no name comes twice: `VoteFile::number`.
            let has_moved = world.file == from;
            let number = match self.has(Mistake::NamesRepeat) {
                true => 1,
                false => from.number + 1,
            };
            let result = match has_moved {
                true => "succeeds",
                false => "fails",
            };
            if has_moved {
                after.file = Name { holder: to, number };
            }
            next(
                format_args!(
                    "the rename of {by} from number {} {result}, unheard",
                    from.number
                ),
                after,
            );
            // `Hold::taken`: only after an answer to a rename of this run.
            if rename.is_awaited && (has_moved || self.has(Mistake::BothRenamesWin)) {
                after.nodes[usize::from(by)].holds = number;
                next(
                    format_args!(
                        "{by} hears that its rename from number {} succeeds",
                        from.number
                    ),
                    after,
                );
            }
        }
    }

    /// Commits what a majority has, and checks the state.
    ///
    /// # Errors
    /// A description of what must not be.
    pub(crate) fn check(&self, world: &mut World) -> Result<(), String> {
        for id in IDS {
            let node = world.nodes[usize::from(id)];
            if node.role != Role::Leader {
                continue;
            }
            // Two of three: its own disk, that of the other node, and the file.
            let mut copies = [node.flushed, node.acknowledged, node.file_acknowledged];
            copies.sort_unstable();
            let committed = usize::from(copies[1]);
            if committed > 0 && node.log[committed - 1] == node.term {
                for (index, &entry) in node.log[..committed].iter().enumerate() {
                    if world
                        .committed()
                        .get(index)
                        .is_some_and(|&old| old != entry)
                    {
                        return Err(format!("{id} replaces the acknowledged change at {index}"));
                    }
                    world.committed[index] = entry;
                }
                world.committed_len = world.committed_len.max(copies[1]);
            }
            // A deposed leader may lack later changes, if it cannot continue: the other node knows a newer term then.
            let is_newest = world.nodes[usize::from(other(id))].term <= node.term;
            if (is_newest || node.holds > 0) && !node.begins_with(world.committed()) {
                return Err(format!("{id} leads without an acknowledged change"));
            }
        }
        if world.nodes.iter().all(|node| node.holds > 0) {
            return Err("both nodes hold the file, and could continue alone".to_owned());
        }
        IDS.into_iter()
            .try_for_each(|id| continues_alone(world, id))
    }
}

/// `Hold::release`: whether the other node has all entries that the file answered for, and knows a term that is not older than
/// the votes of the file.
fn may_release(node: &Node) -> bool {
    match node.role {
        Role::Leader => {
            let level = usize::from(node.acknowledged);
            level > 0 && node.acknowledged >= node.file_sent && node.log[level - 1] == node.term
        }
        Role::Follower => node.follows,
        Role::Candidate => false,
    }
}

/// If the other node never comes back, and this one loses all that is not flushed: can it lead with the file, and has it every
/// acknowledged change?
fn continues_alone(world: &World, id: Id) -> Result<(), String> {
    let mut node = world.nodes[usize::from(id)];
    if world.file.holder == other(id) {
        return Ok(());
    }
    node.truncate(node.flushed);
    match node.begins_with(world.committed()) {
        true => Ok(()),
        false => Err(format!(
            "{id} could continue alone without an acknowledged change"
        )),
    }
}

fn is_waiting(world: &World, id: Id) -> bool {
    let mut renames = world.renames.iter().flatten();
    renames.any(|rename| rename.by == id && rename.is_awaited)
}

/// The node no longer waits for its renames. They may be carried out all the same.
pub(crate) fn give_up(world: &mut World, id: Id) {
    let renames = world.renames.iter_mut().flatten();
    for rename in renames.filter(|rename| rename.by == id) {
        rename.is_awaited = false;
    }
    world.renames.sort_unstable();
}
