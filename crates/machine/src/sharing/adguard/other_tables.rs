//! Keeps a list from getting a second table: on another node, or under a new URL on this one.

use super::{Instance, parse_url};
use crate::User;
use client::Client;
use node_config::config::{Config, SharedRewrites};
use reports::failure::{Failure, reasons};
use resolving::adguard::ApiError;
use std::net::IpAddr;

/// Fails if a `new` table would use the files of a present one, as after a change of the scheme.
pub(crate) fn refuse_same_id(new: &SharedRewrites, config: &Config) -> Result<(), Failure> {
    let Some(old) = config
        .shared_rewrites
        .iter()
        .find(|old| old.id() == new.id())
    else {
        return Ok(());
    };
    let message = format!("this node already shares the DNS rewrites at {}", old.url);
    Err(Failure::of(reasons::RESOLVER_CONFLICT, message).hint(change_of_url(&old.url, &new.url)))
}

/// Fails if the list has a marker while a shared URL is dead: its web interface has probably moved.
pub(crate) async fn refuse_moved(new: &Instance, config: &Config) -> Result<(), Failure> {
    if new.rows().await?.iter().all(|row| row.marker().is_none()) {
        return Ok(());
    }
    for old in &config.shared_rewrites {
        if let Err(cause) = parse_url(&old.url)?.list().await
            && cause != ApiError::LoginNeeded
        {
            let message = format!(
                "this node may share the same list as {}, which fails: {cause}",
                old.url
            );
            let change = change_of_url(&old.url, &new.table.url);
            return Err(Failure::of(reasons::RESOLVER_CONFLICT, message)
                .hint(format!("if that is another instance, start it; {change}")));
        }
    }
    Ok(())
}

/// Fails if the status of another node has `url`. That node may be pausing, and then replaces no deleted marker.
pub(crate) async fn refuse_listed(
    url: &str,
    config: &Config,
    client: &mut Client,
    user: &impl User,
) -> Result<(), Failure> {
    let wanted = location(url, config.peer_address());
    let nodes = client.status_without_hashes().await?.answer.nodes;
    for node in nodes.iter().filter(|node| node.id != config.id) {
        let name = &node.name;
        let mut lists = node.shared_rewrites.iter();
        if let Some(list) = lists.find(|list| location(&list.url, &node.address) == wanted) {
            let message = format!("{name} already shares the DNS rewrites at {url}");
            return Err(Failure::of(reasons::RESOLVER_CONFLICT, message).hint(format!(
                "one node is enough; to change it, first run `router-hosts dns follow --off --url {}` on {name}",
                hosts::shell::word(&list.url)
            )));
        }
        if !node.reachable {
            user.warn(&format!("{name} does not answer, so it is unknown whether it shares this list: only one node may"));
        }
    }
    Ok(())
}

/// The URL without its scheme, and with the host of its node instead of a loopback address.
fn location(url: &str, node_address: &str) -> String {
    let (_, rest) = url
        .trim_end_matches('/')
        .split_once("://")
        .unwrap_or_default();
    let (node_host, _) = node_address.rsplit_once(':').unwrap_or_default();
    let [rest, node_host] = [rest, node_host].map(|text| text.replace(['[', ']'], ""));
    if let Ok(api) = parse_url(url)
        && (api.host() == "localhost"
            || api.host().parse().is_ok_and(|ip: IpAddr| ip.is_loopback()))
    {
        return rest.replacen(api.host(), &node_host, 1);
    }
    rest
}

fn change_of_url(old: &str, new: &str) -> String {
    format!(
        "to change the URL, run `router-hosts dns follow --off --url {}`, and then `router-hosts dns follow --url {}`",
        hosts::shell::word(old),
        hosts::shell::word(new)
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_loopback_url_means_the_machine_of_its_node() {
        let own = location("http://127.0.0.1:3000/", "10.0.0.1:50051");
        assert_eq!(own, location("http://[::1]:3000", "10.0.0.1:50051"));
        assert_eq!(own, location("http://10.0.0.1:3000", "10.0.0.2:50051"));
        assert_ne!(own, location("http://10.0.0.1:3001", "10.0.0.2:50051"));
        assert_ne!(own, location("http://127.0.0.1:3000", "10.0.0.2:50051"));
    }
}
