//! The node that shares a list, as a command sees it.

use crate::system::node_change::NodeService;
use crate::system::node_client::own_client;
use crate::system::own_node::OwnNode;
use proto::cluster::NodeStatus;
use reports::failure::Failure;
use std::path::PathBuf;

/// The node of this machine.
pub(super) struct InstalledNode {
    id: u64,
    pub(super) data_dir: PathBuf,
    pub(super) files: NodeService,
}

impl InstalledNode {
    pub(super) fn find() -> Result<Self, Failure> {
        let node = OwnNode::find()?;
        Ok(Self {
            id: node.config.id,
            data_dir: node.config.data_dir,
            files: NodeService {
                config: node.path,
                service: node.service,
            },
        })
    }

    /// Its row in the status of the cluster. It keeps no connection, for which a restart would wait.
    pub(super) async fn status(&self) -> Result<Option<NodeStatus>, Failure> {
        let status = own_client().await?.status_without_hashes().await?;
        let mut nodes = status.answer.nodes.into_iter();
        Ok(nodes.find(|node| node.id == self.id))
    }
}
