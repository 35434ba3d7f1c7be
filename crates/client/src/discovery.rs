//! Learns the nodes and the authority of the cluster from the node that has answered last (ADR 31).

use super::Client;
use super::services::Certificates;
use crate::endpoint::Endpoint;
use crate::network::Network;
use proto::certificates::{DiscoverRequest, DiscoverResponse, Node};
use rustls_pki_types::CertificateDer;
use std::path::PathBuf;
use std::time::Duration;
use tokio::time::timeout;

/// Timeout of the request, which must not delay a command noticeably: the next one tries again.
const DISCOVERY_TIME: Duration = Duration::from_secs(3);

/// The cluster has an authority that is missing in the user's CA file.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum AddedAuthority {
    /// This file has the user's CAs and the added one.
    Stored(PathBuf),
    /// It cannot be stored, for this reason.
    NotStored(String),
}

impl Client {
    /// Stores what later commands need to reach all nodes. It uses only a connection that is open, and so a node that
    /// the client trusts. A failure is only logged: the next command tries again.
    pub async fn discover(&mut self) -> Option<AddedAuthority> {
        let mut node = Certificates::new(self.network()?.connected.as_ref()?.channel.clone());
        let limit = self.limit(DISCOVERY_TIME).min(DISCOVERY_TIME);
        let answer = timeout(limit, node.discover(DiscoverRequest {})).await;
        let DiscoverResponse {
            authorities,
            nodes,
            open_authorities,
        } = match answer {
            Ok(Ok(answer)) => answer.into_inner(),
            failed => {
                tracing::info!(?failed, "the list of nodes is not checked yet");
                return None;
            }
        };
        let address = |node: &Node| node.address.parse().ok();
        self.save_nodes(nodes.iter().filter_map(address).collect());
        let invited = nodes.iter().filter(|node| node.was_invited);
        let invited: Vec<_> = invited.filter_map(address).collect();
        let [all, open] = [authorities, open_authorities].map(|list| {
            let list = list.iter().map(|der| CertificateDer::from(der.to_vec()));
            list.collect::<Vec<_>>()
        });
        if self
            .network()?
            .tls
            .own()
            .is_some_and(|own| own.is_of_cluster(&open))
        {
            self.follow_rotation(&all, &open).await;
            return None;
        }
        self.network()?.save_authority(&all, &invited)
    }
}

impl Network {
    fn save_authority(
        &mut self,
        authorities: &[CertificateDer<'static>],
        invited: &[Endpoint],
    ) -> Option<AddedAuthority> {
        let learned = self.tls.learned()?;
        let (added, before) = (learned.missing(authorities)?, learned.authority());
        if let Err(error) = learned.store(added, invited) {
            tracing::warn!(%error, "cannot store the cluster's new CA");
            return Some(AddedAuthority::NotStored(error.to_string()));
        }
        let stored = learned.authority();
        if stored != before {
            tracing::info!("the cluster's new CA is trusted from now on");
            self.reload_tls();
        }
        stored.map(|(path, _)| AddedAuthority::Stored(path))
    }
}
