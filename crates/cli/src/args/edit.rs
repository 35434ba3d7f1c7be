//! Arguments of `router-hosts edit`.

use super::host::{Moves, Waits};
use clap::Args;

#[derive(Args, Debug)]
#[command(after_help = EDIT_HELP)]
pub(crate) struct Edit {
    /// Commit without confirmation
    #[arg(short, long)]
    pub(crate) yes: bool,
    /// Do not ask again before all hosts are deleted
    #[arg(long)]
    pub(crate) delete_all: bool,
    #[command(flatten)]
    pub(crate) moves: Moves,
    #[command(flatten)]
    pub(crate) waits: Waits,
}

const EDIT_HELP: &str = "\
Each line is a host: its address, its names, `mac:` before a MAC address, `tag:` before
each tag, and a comment after `#`. A `#` before the address disables the host.
Delete a line to delete its host. A changed line keeps the host's id if it keeps the
address or a part of a name. The command shows the difference and commits it as
one change.

Invalid lines, and hosts that others have changed meanwhile, are marked and open in the
editor again. With --yes the command fails instead. Text that was not committed stays in
a file, which the error message names. The editor is $VISUAL, else $EDITOR, else vi; it
may have arguments.

If the edit deletes all hosts, the command asks a second question, also with --yes.
Without a terminal it fails unless --delete-all is given.

Examples:
  router-hosts edit
  EDITOR='code --wait' router-hosts edit
  EDITOR='sed -i s/[.]lan/.home/g' router-hosts edit --yes";
