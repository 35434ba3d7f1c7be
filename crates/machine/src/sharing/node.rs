//! The node that shares a list, as a command sees it.

use crate::system::files::unusable;
use crate::system::node_change::NodeService;
use crate::system::node_client::own_client;
use crate::system::own_node::OwnNode;
use crate::system::{Service, remove_file};
use proto::cluster::NodeStatus;
use reports::failure::Failure;
use resolver_control::Target;
use std::path::{Path, PathBuf};

/// The files, the service and the status of a node.
pub(crate) trait Node: Target {
    fn layout(&self) -> &Layout;

    fn exists(&self, path: &Path) -> bool;

    /// Deletes a file with any content, if it exists.
    fn delete(&self, path: &Path) -> Result<(), Failure>;

    /// Its row in the status of the cluster.
    async fn status(&self) -> Result<Option<NodeStatus>, Failure>;
}

/// How a node is installed.
pub(crate) struct Layout {
    /// The file of its configuration.
    pub(crate) config: PathBuf,
    pub(crate) data_dir: PathBuf,
    pub(crate) service: Option<Service>,
}

/// The node of this machine.
pub(crate) struct InstalledNode {
    id: u64,
    layout: Layout,
    files: NodeService,
}

impl InstalledNode {
    pub(crate) fn find() -> Result<Self, Failure> {
        let node = OwnNode::find()?;
        Ok(Self {
            id: node.config.id,
            layout: Layout {
                config: node.path.clone(),
                data_dir: node.config.data_dir,
                service: node.service,
            },
            files: NodeService {
                config: node.path,
                service: node.service,
            },
        })
    }
}

impl Node for InstalledNode {
    fn layout(&self) -> &Layout {
        &self.layout
    }

    fn exists(&self, path: &Path) -> bool {
        path.exists()
    }

    fn delete(&self, path: &Path) -> Result<(), Failure> {
        remove_file(path)
            .map(drop)
            .map_err(|cause| unusable(path, cause))
    }

    /// It keeps no connection, for which a restart would wait.
    async fn status(&self) -> Result<Option<NodeStatus>, Failure> {
        let status = own_client().await?.status_without_hashes().await?;
        let mut nodes = status.answer.nodes.into_iter();
        Ok(nodes.find(|node| node.id == self.id))
    }
}

impl Target for InstalledNode {
    async fn read(&self, path: &Path) -> Result<Option<String>, Failure> {
        self.files.read(path).await
    }

    async fn write(&self, path: &Path, text: Option<&str>) -> Result<(), Failure> {
        self.files.write(path, text).await
    }

    async fn check(&self) -> Result<(), Failure> {
        self.files.check().await
    }

    async fn restart(&self) -> Result<(), Failure> {
        self.files.restart().await
    }
}
