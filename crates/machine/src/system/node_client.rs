//! The client with which commands on a node's machine call the cluster.

use super::own_cluster::follow_returned_node;
use client::Client;
use client::client_files::ClientFiles;
use client::settings::Settings;
use node_config::config::Config;
use node_config::image::system_directory;
use reports::failure::{Failure, chain};
use std::path::PathBuf;
use std::time::Duration;

/// The client of the node in the directories of the system.
pub(crate) async fn own_client() -> Result<Client, Failure> {
    client_of_node(&ClientFiles::new(system_directory()), None).await
}

/// The client of a node's machine, which also tries the addresses of [`add_members`].
pub(crate) async fn client_of_node(
    files: &ClientFiles,
    timeout: Option<Duration>,
) -> Result<Client, Failure> {
    follow_returned_node().await;
    let settings = files.settings(Vec::new())?;
    let mut client = Client::new(&settings, timeout)?;
    add_members(&settings, &mut client);
    client.renew_ended_certificate().await;
    Ok(client)
}

/// Lets the client try all members that the node beside its configuration knows. They may have joined or moved after the last
/// command, and this node may be down now.
pub fn add_members(settings: &Settings, client: &mut Client) {
    match node_beside(settings).map(|node| Config::load(&node)) {
        Some(Ok(config)) => {
            let members = config.initial.iter();
            let members = members.filter_map(|member| member.address.parse().ok());
            client.add_members(config.cluster, members.collect());
        }
        Some(Err(error)) => {
            let error = chain(&error);
            tracing::info!(error, "cannot read the members that this node knows");
        }
        None => {}
    }
}

/// The node.toml beside the client's configuration, if it exists.
pub(crate) fn node_beside(settings: &Settings) -> Option<PathBuf> {
    let node = settings.file.as_ref()?.with_file_name("node.toml");
    node.exists().then_some(node)
}
