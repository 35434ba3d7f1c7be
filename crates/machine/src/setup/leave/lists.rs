//! Waits until the shared list of a leaving node has the present names, which it then keeps.

use crate::User;
use client::{Client, View};
use node_config::config::Config;
use proto::cluster::NodeStatus;
use reports::failure::Failure;
use std::time::Duration;
use tokio::time::{Instant, sleep};

/// Whether a list has the present names. It waits for the write of a recent change.
pub(super) async fn until_current(config: &Config, client: &mut Client) -> Result<bool, Failure> {
    let has_resolver = config.resolver.is_some();
    if has_resolver && config.resolver_rewrites().is_none() && config.shared_list.is_none() {
        return Ok(false);
    }
    let deadline = Instant::now() + WRITE_TIME;
    while Instant::now() < deadline {
        let nodes = client.status_without_hashes().await?.answer.nodes;
        if nodes
            .iter()
            .any(|node| node.id == config.id && has_current_list(node, has_resolver))
        {
            return Ok(true);
        }
        sleep(PAUSE).await;
    }
    Ok(false)
}

/// Prints the records that no list can have, with their data, because the last node has the only copy.
pub(super) async fn warn_of_lost_records(
    client: &mut Client,
    user: &impl User,
) -> Result<(), Failure> {
    let records = client
        .list_records(None, None, View::default())
        .await?
        .value;
    let mut lost = String::new();
    for record in &records {
        let kind = record.data.kind();
        if record.enabled && !kind.gives_address() {
            lost += &format!("\n  {} {kind} {}", record.name(), record.data);
        }
    }
    if !lost.is_empty() {
        user.warn(&format!(
            "the DNS rewrites cannot keep these records:{lost}"
        ));
    }
    Ok(())
}

/// The list of another instance does not help the devices that ask the node's own resolver.
fn has_current_list(node: &NodeStatus, has_resolver: bool) -> bool {
    let rewrites = node.shared_rewrites.iter();
    let mut lists = rewrites
        .filter(|list| list.is_resolver || !has_resolver)
        .chain(&node.shared_list);
    lists.any(|list| list.is_current && list.revision >= node.revision)
}

/// A node reads each second, and writes once the list has rested for 2 s.
const WRITE_TIME: Duration = Duration::from_secs(6);
const PAUSE: Duration = Duration::from_millis(250);

#[cfg(test)]
mod tests {
    use super::*;
    use proto::cluster::SharedList;

    #[test]
    fn only_a_current_list_of_the_connected_resolver_keeps_the_names() {
        let node = |is_resolver, is_current, revision| NodeStatus {
            revision: 2,
            shared_rewrites: vec![SharedList {
                is_current,
                revision,
                is_resolver,
                ..SharedList::default()
            }],
            ..NodeStatus::default()
        };
        assert!(has_current_list(&node(true, true, 2), true));
        assert!(has_current_list(&node(false, true, 2), false));
        assert!(!has_current_list(&node(false, true, 2), true));
        assert!(!has_current_list(&node(true, false, 2), true));
        assert!(!has_current_list(&node(true, true, 1), true));
    }
}
