//! The call that reports which DNS servers a network announces.

use super::{ClusterApi, invalid};
use crate::api::auth::Permission;
use crate::api::call::{Call, CallResult};
use diagnosis::dns::ANNOUNCED_SERVERS_MAX;
use hosts::Hostname;
use hosts::failover::Site;
use monitoring::cluster_status::note_announced_dns;
use proto::cluster::{AnnouncedDns, ReportAnnouncedDnsResponse};
use std::net::{IpAddr, Ipv4Addr};
use tonic::{Request, Response};

impl ClusterApi {
    pub(super) async fn note_announced_dns(
        &self,
        request: Request<AnnouncedDns>,
    ) -> CallResult<ReportAnnouncedDnsResponse> {
        let (_, announced) = Call::open(request, Permission::Manage)?;
        if let Some(field) = invalid_field(&announced) {
            return Err(invalid(&format!(
                "the field `{field}` of the report is invalid"
            )));
        }
        // This node may have joined a moment ago.
        let gossip = &self.alarms.gossip;
        gossip.fetch().await;
        note_announced_dns(gossip, &announced, self.handles.clock.now());
        Ok(Response::new(ReportAnnouncedDnsResponse {}))
    }
}

fn invalid_field(announced: &AnnouncedDns) -> Option<&'static str> {
    let AnnouncedDns {
        site,
        asked_from,
        name,
        servers,
        ..
    } = announced;
    if !site.is_empty() && Site::parse(site).is_err() {
        return Some("site");
    }
    if !asked_from.is_empty() && asked_from.parse::<Ipv4Addr>().is_err() {
        return Some("asked_from");
    }
    if !name.is_empty() && Hostname::parse(name).is_err() {
        return Some("name");
    }
    let are_addresses = servers
        .iter()
        .all(|server| server.address.parse::<IpAddr>().is_ok());
    (!are_addresses || servers.len() > ANNOUNCED_SERVERS_MAX).then_some("servers")
}
