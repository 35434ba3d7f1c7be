//! The parts that decide who belongs to the cluster: formation, membership, joining and certificates.

use super::core::Core;
use cluster::tasks::Tasks;
use hosts::failover::Site;
use identity::uri_name::ClusterId;
use membership::certificates::{Authorities, AuthorityKeys, Certificates, SeenCertificates};
use membership::join::{Enrolment, OwnFiles};
use membership::members::{Membership, MembershipParts};
use node_config::Environment;
use node_config::config::Config;
use std::future::pending;
use std::sync::Arc;
use tokio::sync::{Mutex, Notify};

/// Builds the part that admits members. It holds the others: membership, authorities and seen certificates.
pub(super) fn build(core: &Core, config: &Config, environment: &Environment) -> Arc<Enrolment> {
    let authorities = Arc::new(Authorities {
        own: core.own,
        keys: AuthorityKeys::new(&config.data_dir, config.cluster),
        peers: Arc::clone(&core.handles.peers),
        applied: core.handles.applied.clone(),
        third_vote: Arc::clone(&core.handles.third_vote),
        work: core.handles.work,
    });
    let joined = config
        .initial
        .iter()
        .find(|it| it.id == config.id && !config.forms);
    let membership = Membership::new(MembershipParts {
        own: config.id,
        site: Site::text_of(config.site.as_ref()),
        is_witness: config.is_witness,
        address: config.peer_address().to_owned(),
        first_address: joined.map(|it| it.address.clone()),
        data_dir: config.data_dir.clone(),
        raft: core.handles.raft.clone(),
        peers: Arc::clone(&core.handles.peers),
        clocks: core.clocks.clone(),
        applied: core.handles.applied.clone(),
        authorities: Arc::clone(&authorities),
        third_vote: Arc::clone(&core.handles.third_vote),
        marker: Arc::clone(&core.marker),
        clock: Arc::clone(&environment.clock),
        work: core.handles.work,
    });
    Arc::new(Enrolment {
        own: core.own,
        seen: Arc::new(SeenCertificates::open(&config.data_dir)),
        forwarder: Arc::clone(&core.forwarder),
        reads: core.reads.clone(),
        members: core.handles.members.clone(),
        membership: Arc::new(membership),
        authorities,
        ca: config.tls.ca.clone(),
        record: config.record.clone(),
        network: Arc::clone(&environment.network),
        clock: Arc::clone(&environment.clock),
        work: core.handles.work,
        founding: Mutex::new(None),
        prepares_rotation: Notify::new(),
        log: core.log.clone(),
        known_change: tokio::sync::watch::Sender::default(),
    })
}

/// Spawns the tasks that keep certificates, keys and the node's own files current.
pub(super) fn spawn_certificates(
    tasks: &mut Tasks,
    core: &Core,
    config: &Config,
    environment: &Environment,
    mut certificates: Certificates,
    enrolment: &Arc<Enrolment>,
) {
    let pinned_keys = certificates.pinned_keys();
    let own_files = OwnFiles::new(config, Arc::clone(&environment.reload), core.handles.work);
    let (peers, applied) = (&core.handles.peers, &core.handles.applied);
    // Other nodes have their certificates from `dev` or from an external CA.
    if config.stage.is_some() {
        certificates.follow_names(applied.clone());
    }
    tasks.try_until_stop("certificates", certificates.run(Arc::clone(peers)));
    tasks.until_stop("own-files", own_files.run(applied.clone()));
    tasks.until_stop("removed-nodes", Arc::clone(enrolment).complete_removals());
    let authorities = Arc::clone(&enrolment.authorities);
    tasks.until_stop("authority-keys", authorities.complete());
    tasks.spawn("seen-certificates", |stop| {
        Arc::clone(&enrolment.seen).save(core.handles.work, stop)
    });
    tasks.until_stop("passes", pinned_keys.follow(applied.clone()));
    let files = [
        Some(config.tls.cert.clone()),
        config.administrator_certificate.clone(),
    ];
    let written = Arc::clone(enrolment).write_missing_pinned_keys(files);
    tasks.until_stop("missing-passes", written);
}

/// Spawns the task that forms the cluster with the lineage `new_lineage`, or joins it.
pub(super) fn spawn_formation(
    tasks: &mut Tasks,
    core: &Core,
    config: &Config,
    new_lineage: ClusterId,
) {
    let (formation, peers) = (Arc::clone(&core.formation), Arc::clone(&core.handles.peers));
    let (own, initial, forms) = (core.own, config.initial.clone(), config.forms);
    tasks.try_until_stop("formation", async move {
        match forms {
            true => formation.form(own, &initial, new_lineage).await?,
            false => formation.join(own.node, &initial).await?,
        }
        if forms {
            // The initial members are in the first entry.
            peers.set_member_since(0);
        }
        tracing::info!(node = %peers.name_of(own.node), "member of a formed cluster");
        pending().await
    });
}
