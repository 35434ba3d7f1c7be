//! Changes the settings of the node and restarts it, or leaves it running with the earlier ones.
//!
//! The node is a [`Target`] of the transaction that also edits resolvers. `dns connect` restarts both, in its own order.

use super::hand_over::HandOver;
use super::ports::until_started;
use super::{Service, files, load};
use client::signals::Interrupt;
use reports::failure::Failure;
use resolver_control::{Edit, Target, Transaction};
use std::path::{Path, PathBuf};
use std::time::Duration;

/// The files and the service of a node.
pub(crate) struct NodeService {
    /// The file of its configuration.
    pub(crate) config: PathBuf,
    /// `None`: the user restarts it.
    pub(crate) service: Option<Service>,
}

/// Gives each file its text, or removes it, and restarts the node. It also restarts if no file changes, because an
/// interrupted command may have written them. The caller closes its connections to the node first.
///
/// # Errors
/// The node has its earlier settings, unless the message says otherwise.
pub(crate) async fn apply(
    node: &impl Target,
    texts: &[(&Path, Option<&str>)],
) -> Result<(), Failure> {
    // Ctrl-C waits until the node runs with the new settings or the earlier ones.
    let _interrupt = Interrupt::watch();
    let mut edits = Vec::new();
    for &(path, text) in texts {
        edits.push(Edit {
            path: path.to_owned(),
            before: node.read(path).await?,
            after: text.map(str::to_owned),
        });
    }
    Transaction::new(edits).apply(node).await
}

impl Target for NodeService {
    async fn read(&self, path: &Path) -> Result<Option<String>, Failure> {
        files::read(path)
    }

    async fn write(&self, path: &Path, text: Option<&str>) -> Result<(), Failure> {
        files::write(path, text).map(drop)
    }

    async fn check(&self) -> Result<(), Failure> {
        load(&self.config).map(drop)
    }

    async fn restart(&self) -> Result<(), Failure> {
        let Some(service) = self.service else {
            return Ok(());
        };
        // The resolver may need the node for wildcards.
        let _hand_over = HandOver::begin();
        tokio::time::sleep(CLOSE_TIME).await;
        service.restart()?;
        until_started(&load(&self.config)?.listen).await
    }
}

/// A configuration without the table that has `line`. Comments stay, because they record other additions.
pub(crate) fn without_table(config: &str, line: &str) -> String {
    let lines = Vec::from_iter(config.split_inclusive('\n'));
    let tables = lines.chunk_by(|_, next| !next.starts_with('['));
    let kept = tables.flat_map(|table| {
        let stays = table.iter().all(|other| other.trim_end() != line);
        table
            .iter()
            .filter(move |other| stays || other.starts_with('#'))
    });
    kept.copied().collect()
}

/// The time for the connections of this command to close. A node that stops waits 5 s for open ones.
pub(crate) const CLOSE_TIME: Duration = Duration::from_millis(100);
