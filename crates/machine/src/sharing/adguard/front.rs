//! Finds an AdGuard Home that devices ask in front of the node's resolver. It is shared like an instance on another
//! machine, by its URL.

use super::{parse_url, web_address};
use crate::system::own_node::OwnNode;
use findings::connection::ResolverKind;
use node_config::config::SharedRewrites;
use reports::failure::Failure;
use std::net::IpAddr;
use vip::Interfaces;

/// The URL of that AdGuard Home, unless the node shares a list of this machine.
pub(crate) async fn unshared_url() -> Result<Option<String>, Failure> {
    let OwnNode {
        config, service, ..
    } = OwnNode::find()?;
    if config.connection.front != Some(ResolverKind::AdGuard)
        || service.is_none()
        || config.shared_rewrites.iter().any(is_on_this_machine)
    {
        return Ok(None);
    }
    Ok(web_address::find()
        .await
        .map(|address| format!("http://{address}")))
}

pub(in crate::sharing) fn is_on_this_machine(table: &SharedRewrites) -> bool {
    parse_url(&table.url).is_ok_and(|api| match api.host().parse::<IpAddr>() {
        Ok(ip) => ip.is_loopback() || Interfaces::list().have(ip),
        Err(_) => api.host() == "localhost",
    })
}
