//! Collects who has access: from the members, the trust table, and the certificates that the nodes have seen.

use super::CertificateApi;
use futures::future::join;
use hosts::trust::{Invitation, MemberNames, node_identity};
use hosts::{Actor, Labels, Projection, Role, Timestamp, sort};
use membership::certificates::{Ends, keep_later, node_id};
use membership::join::administrator;
use proto::certificates::certificate_service_client::CertificateServiceClient;
use proto::certificates::holder::State;
use proto::certificates::{self as pb, Holder, ListResponse, ListSeenRequest};
use proto::concurrent::join_all;
use proto::convert::{timestamp_from_wire, timestamp_to_wire};
use raft_store::raft::Member;
use std::collections::BTreeMap;
use std::time::Duration;
use tokio::time::timeout;

/// Timeout of a request to another node.
const ANSWER_TIME: Duration = Duration::from_secs(2);

impl CertificateApi {
    pub(super) async fn list_of(&self, hosts: &Projection) -> ListResponse {
        let (status, mut ends) = join(self.cluster.status(false), self.seen_by_all()).await;
        let now = self.handles.tls.borrow().time_of_day(hosts.last_stamp());
        // The table is empty until the first invitation.
        let issues_all = match hosts.authorities().next() {
            Some(_) => hosts.issues_all_certificates(),
            None => self.was_set_up,
        };

        let seen_clients = ends.keys().filter(|seen| seen.role != Role::Node);
        let with_pinned_key = hosts.pinned_keys().map(|pinned_key| &pinned_key.identity);
        let former = Labels::new(hosts, MemberNames::new());
        let named = |identity: Actor| {
            let name = former
                .node_name(&identity)
                .unwrap_or(identity.name.as_str());
            (identity.clone(), name.to_owned())
        };
        let mut names = sort::map(seen_clients.chain(with_pinned_key).cloned().map(named));
        for node in status.nodes {
            let identity = node_identity(node.id);
            // The administrator has got its certificate with the node, and may have no pinned key yet.
            if issues_all || hosts.pinned_key(&identity).is_some() {
                names.extend(administrator(&node.name, node.id).map(named));
            }
            if let Ok(end) = timestamp_from_wire("end", node.certificate_expires_at) {
                ends.insert(identity.clone(), end);
            }
            names.insert(identity, node.name);
        }
        let mut names: Vec<_> = names.into_iter().collect();
        sort::by_key(&mut names, |(identity, name)| {
            (node_id(identity).unwrap_or(u64::MAX), name.clone())
        });
        let holders = names.into_iter().map(|(identity, name)| {
            let end = ends.get(&identity).copied();
            holder(hosts, &identity, name, end, now)
        });
        let open = hosts.invitations().filter(|one| one.is_open(now));
        let members = self.handles.members.nodes();
        ListResponse {
            holders: holders.collect(),
            invitations: open.map(|one| invitation(one, &members)).collect(),
            has_unknown_clients: !issues_all,
        }
    }

    /// The ends that this node has seen, and the others that answer.
    async fn seen_by_all(&self) -> Ends {
        let members = self.handles.members.nodes().into_keys();
        let others = members.filter_map(|id| self.handles.peers.get(id));
        let answers = others.map(|peer| async move {
            let mut service = CertificateServiceClient::new(peer.forwarded_calls());
            let answer = timeout(ANSWER_TIME, service.list_seen(ListSeenRequest {})).await;
            Some(answer.ok()?.ok()?.into_inner().ends)
        });
        let mut ends = self.seen.ends();
        for (identity, end) in join_all(answers).await.into_iter().flatten().flatten() {
            if let (Ok(identity), Ok(end)) =
                (identity.parse(), timestamp_from_wire("end", Some(end)))
            {
                keep_later(&mut ends, identity, end);
            }
        }
        ends
    }
}

fn holder(
    hosts: &Projection,
    identity: &Actor,
    name: String,
    end: Option<Timestamp>,
    now: Timestamp,
) -> Holder {
    let (state, end) = match end {
        _ if hosts.is_revoked(identity) => (State::Revoked, None),
        Some(end) if end < now => (State::Expired, Some(end)),
        end => (State::Valid, end),
    };
    Holder {
        identity: identity.to_string(),
        name,
        state: state.into(),
        valid_until: end.map(timestamp_to_wire),
    }
}

fn invitation(open: &Invitation, members: &BTreeMap<u64, Member>) -> pb::Invitation {
    let replaces = open.replaces.map(|id| match members.get(&id) {
        Some(member) => member.name.clone(),
        None => id.to_string(),
    });
    let name = open.name.as_ref().map(ToString::to_string);
    pb::Invitation {
        id: open.id.to_string(),
        role: open.purpose.to_string(),
        name: name.unwrap_or_default(),
        created_by: open.by.to_string(),
        ends_at: Some(timestamp_to_wire(open.end)),
        secret_sha256: open.secret.as_bytes().to_vec().into(),
        replaces: replaces.unwrap_or_default(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_certificate_is_expired_only_after_its_known_end() {
        let (hosts, bob) = (Projection::default(), "editor:bob".parse().unwrap());
        let at = Timestamp::from_millis;
        for (end, expected) in [
            (Some(at(6)), State::Expired),
            (Some(at(7)), State::Valid),
            (None, State::Valid),
        ] {
            let listed = holder(&hosts, &bob, "bob".to_owned(), end, at(7));
            assert_eq!(listed.state(), expected, "{end:?}");
        }
    }
}
