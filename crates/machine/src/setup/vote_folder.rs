//! `cluster vote allow`: lets the root service work in the folder of the third vote.

use super::machine::refused;
use crate::system::own_node::OwnNode;
use crate::system::vote_folders;
use membership::setup::vote_folder;
use reports::failure::Failure;
use reports::{Csv, Page, Report, escape_controls};
use serde::Serialize;
use std::path::Path;

/// The report of [`allow_vote_folder`].
#[derive(Serialize, Debug)]
pub struct VoteAllowed {
    folder: String,
    /// Always false; scripts read the key.
    restarted: bool,
}

/// Tests `folder`, and allows it. The present folder stays allowed: the node uses it until `cluster vote add` has succeeded.
///
/// # Errors
/// The folder is unsuitable. Nothing is changed then.
pub fn allow_vote_folder(folder: &Path) -> Result<VoteAllowed, Failure> {
    let config = OwnNode::find()?.config;
    let folder = vote_folder::check(folder, &config).map_err(refused)?;
    vote_folders::add(&folder)?;
    Ok(VoteAllowed {
        folder: folder.display().to_string(),
        restarted: false,
    })
}

impl Report for VoteAllowed {
    const CSV: Csv = Csv::Keys(&["folder", "restarted"]);

    fn table(&self, _: Page) -> String {
        escape_controls(&format!("The node may use {}.\n", self.folder))
    }
}
