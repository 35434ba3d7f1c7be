//! `cluster vote allow`: opens the sandbox of the node's service for the folder of the third vote.

use super::machine::refused;
use crate::system::Service;
use crate::system::node_change::{self, NodeService};
use crate::system::own_node::OwnNode;
use crate::system::ports::is_open;
use crate::system::service::{can_write_in, permit_vote_folders, vote_folder_drop_in};
use membership::setup::vote_folder;
use reports::failure::Failure;
use reports::{Csv, Page, Report, escape_controls};
use serde::Serialize;
use std::path::Path;

/// The report of [`allow_vote_folder`].
#[derive(Serialize, Debug)]
pub struct VoteAllowed {
    folder: String,
    /// Only the service of systemd has a sandbox.
    #[serde(skip)]
    has_sandbox: bool,
    restarted: bool,
}

/// Tests `folder`, permits it for the service of this machine, and restarts that unless it can write there already.
/// The present folder stays permitted: the node uses it until `cluster vote add` has succeeded.
///
/// # Errors
/// The folder is unsuitable, or the service does not start with it. Nothing is changed then.
pub async fn allow_vote_folder(folder: &Path) -> Result<VoteAllowed, Failure> {
    let OwnNode {
        path,
        config,
        service,
    } = OwnNode::find()?;
    let folder = vote_folder::check(folder, &config).map_err(refused)?;
    let service = service.filter(|it| *it == Service::Systemd);
    let mut restarted = false;
    if let Some(service) = service {
        let folders = config.vote_folder.as_deref().into_iter().chain([&*folder]);
        let folders = Vec::from_iter(folders);
        restarted = !is_open(&config.listen).await || !can_write_in(&folder);
        if restarted {
            let (drop_in, text) = vote_folder_drop_in(&folders);
            let node = NodeService {
                config: path,
                service: Some(service),
            };
            node_change::apply(&node, &[(&drop_in, Some(&text))]).await?;
        } else {
            permit_vote_folders(&folders)?;
            service.reload()?;
        }
    }
    Ok(VoteAllowed {
        folder: folder.display().to_string(),
        has_sandbox: service.is_some(),
        restarted,
    })
}

impl Report for VoteAllowed {
    const CSV: Csv = Csv::Keys(&["folder", "restarted"]);

    fn table(&self, _: Page) -> String {
        let folder = &self.folder;
        escape_controls(&if self.restarted {
            format!("The node has restarted, and may write in {folder}.\n")
        } else if self.has_sandbox {
            format!("The node may write in {folder}, and needs no restart.\n")
        } else {
            format!("No unit of systemd runs the node, so {folder} needs no permission.\n")
        })
    }
}
