//! Starts the parts of a node, in this order: certificates, store, Raft, port, tasks.
//!
//! An invalid configuration or certificate is rejected before the port opens. If a restart would not help
//! (`NodeError::requires_intervention`), the exit status is 64, which tells the service manager so. An expired or not
//! yet valid certificate gives status 1, because the clock may be set later.

use super::channels::Channels;
use super::core::Core;
use super::failover::Checks;
use super::following::FollowingParts;
use super::leases::LeaseParts;
use super::missing_file;
use super::monitoring::Senders;
use super::port::Apis;
use super::{
    Node, NodeError, NodeInternals, Serving, dns, former_nodes, members, monitoring, replication,
    resolver, schedule, vip,
};
use ::monitoring::alarms::SharedGossip;
use ::monitoring::change_log::ChangeLog;
use cluster::tasks::Tasks;
use hosts::memory::LIMIT_WITH_TABLES;
use membership::certificates::Certificates;
use node_config::Environment;
use node_config::config::Config;
use node_config::data_dir::refuse_removed;
use raft_store::MemoryLimit;
use resolving::routers::Routers;
use std::sync::Arc;

impl Node {
    pub(super) async fn start(
        config: Config,
        environment: Environment,
        memory: MemoryLimit,
        instance: u64,
    ) -> Result<Self, NodeError> {
        refuse_removed(&*environment.store.disk, &config.data_dir)?;
        if let Some(limit) = memory.bytes().filter(|limit| *limit < LIMIT_WITH_TABLES) {
            tracing::warn!(
                limit,
                needed = LIMIT_WITH_TABLES,
                "this node will exceed its memory limit after some thousand changes: give it more memory"
            );
        }
        let certificates = match Certificates::load(&config, &environment).await {
            Err(error) if error.is_expiry_or_clock() => {
                missing_file::write_if_missing(&config, &environment).await;
                return Err(error.into());
            }
            loaded => loaded?,
        };
        let (core, owned) =
            Core::open(&config, &environment, &certificates, memory, instance).await?;
        let change_log = ChangeLog::new(&core.handles, &core.log);
        let listen = |cause| NodeError::Listen {
            address: config.listen.clone(),
            cause,
        };
        let listener = environment
            .network
            .listen(&config.listen)
            .await
            .map_err(listen)?;
        let address = listener.local_addr().map_err(listen)?;

        let mut channels = Channels::new(&config, &environment);
        resolver::add_state(&config, &mut channels);
        let (senders, gossip) = (Senders::default(), SharedGossip::new(core.handles.clone()));
        let sources = monitoring::build(
            &core,
            &owned,
            &config,
            &environment,
            &channels,
            &senders,
            &gossip,
        );
        let monitor =
            monitoring::peer_monitor(&core, &sources, &channels, owned.clocks, senders.view);
        let alarms = monitoring::alarms(
            &config,
            &environment,
            &monitor,
            gossip,
            senders.delivery_errors,
        );
        let enrolment = members::build(&core, &config, &environment);
        let membership = Arc::clone(&enrolment.membership);
        let own = channels.file.own.clone();
        let checks = Checks::new(
            &core,
            &config,
            &environment,
            &sources,
            own,
            senders.opinions,
            senders.recoveries,
        );
        let leases = LeaseParts::new(&core, &config, &environment, &channels, senders.leases);
        let status = senders.reservations;
        let reservations = super::leases::reservations(
            &core,
            &config,
            &environment,
            &channels,
            &leases.outputs,
            status,
        );
        let former = former_nodes::read(&config, &environment)?;
        let following = FollowingParts::new(
            &core,
            &config,
            &environment,
            &channels,
            former.as_ref(),
            senders.following,
        );
        let followers = following.followers.clone();
        let copier =
            super::copy::build(&core, &config, &environment, &channels, &leases, followers);
        let names = leases.outputs.names.subscribe();
        let (comparer, resolver_check) =
            resolver::build(&core, &config, &environment, &mut channels, names.clone());
        let local_data =
            resolver::local_data(&config, &environment, &channels, &comparer, &leases.outputs);
        let routers = Routers {
            id: config.id,
            comparer: Arc::clone(&comparer),
            copier: Arc::clone(&copier),
            allowed: config.checks.clone(),
            cluster: Arc::clone(&sources.cluster),
            reports: senders.routers,
        };
        let status = senders.dns_port;
        let dns_port = dns::build(
            &core, &config, &sources, &enrolment, names, &channels, status,
        );
        let former = former_nodes::build(
            former,
            &core,
            &config,
            &environment,
            &channels,
            senders.former_nodes,
        );
        let apis = Apis::new(
            &core,
            &config,
            &environment,
            (&channels, &comparer, &alarms, &copier),
            &sources,
            &enrolment,
            &checks,
        )
        .with_leases(leases.leases.clone());
        let web_port = super::shutdown::WebPort::default();
        #[cfg(feature = "web")]
        let web = super::web::Page::new(
            &core,
            &config,
            &environment,
            &apis,
            senders.web,
            web_port.clone(),
        );
        #[cfg(not(feature = "web"))]
        if config.web.is_some() {
            let problem = "this binary was built without the web UI: install a normal release, or delete the [web] table";
            let state = ::monitoring::WebState::Problem(problem.into());
            senders.web.send_replace(state);
        }
        let internals = NodeInternals {
            raft: core.handles.raft.clone(),
            log: core.log.clone(),
            applied: core.handles.applied.clone(),
            forwarder: Arc::clone(&core.forwarder),
            published: channels.file.published.subscribe(),
            own: channels.file.own.subscribe(),
            membership: Arc::clone(&membership),
            third_vote: Arc::clone(&core.handles.third_vote),
            peers: Arc::clone(&core.handles.peers),
        };

        // A new task comes last: with another order, the seeds of the simulation are other runs.
        let mut tasks = Tasks::default();
        let collector = Arc::clone(&sources.cluster);
        let clients = Arc::clone(&collector.board().client_certificates);
        let (port, port_closed) = apis.spawn(&mut tasks, &core, listener);
        let file_check = certificates.file_check();
        members::spawn_certificates(
            &mut tasks,
            &core,
            &config,
            &environment,
            certificates,
            &enrolment,
        );
        channels.file.options.turn = Some(Arc::clone(&collector) as _);
        channels.spawn(&mut tasks, &core, &config, &environment);
        tasks.until_stop("reads", owned.rounds.run());
        tasks.try_until_stop("leader", owned.leader.run());
        tasks.until_stop("peer-monitor", monitor.run());
        tasks.until_stop("membership", membership.run());
        replication::spawn(&mut tasks, &core, &config, owned.state);
        let problem = senders.health_port_problem;
        let hand_over = vip::HandOver::new(&senders.vips);
        let close = hand_over.health_port.clone();
        monitoring::spawn_http(&mut tasks, &config, &environment, sources, problem, close);
        members::spawn_formation(&mut tasks, &core, &config, owned.new_lineage);
        resolver::spawn(&mut tasks, resolver_check);
        checks.spawn(&mut tasks);
        #[cfg(feature = "web")]
        if let Some(web) = web {
            tasks.spawn("web", |stop| web.run(stop));
        }
        dns::spawn(&mut tasks, dns_port);
        schedule::spawn(&mut tasks, &core, &config, &environment);
        leases.spawn(&mut tasks, &environment);
        former_nodes::spawn(&mut tasks, former);
        tasks.spawn("destinations", |stop| Arc::clone(&alarms).run(stop));
        let cluster = Arc::clone(&collector);
        vip::spawn(&mut tasks, &config, &environment, cluster, senders.vips);
        let stopping = owned.leader_watch.stopping.clone();
        tasks.until_stop("leader-watch", owned.leader_watch.run());
        let applied = core.handles.applied.clone();
        super::services::spawn(
            &mut tasks,
            &environment,
            super::own_address::OwnAddress::of(&config),
            Arc::clone(&collector),
            applied,
            senders.services,
        );
        super::machines::spawn(&mut tasks, &core, &environment, collector);
        tasks.try_until_stop("routers", routers.run());
        if let Some(reservations) = reservations {
            tasks.try_until_stop("reservations", reservations.run());
        }
        super::start_files::spawn(&mut tasks, &core, &config, file_check, senders.start_fault);
        if let Some(local_data) = local_data {
            tasks.try_until_stop("local-data", local_data.run());
        }
        tasks.spawn("change-log", |stop| async move {
            change_log.run(stop).await;
            Ok(())
        });
        tasks.spawn("client-certificates", |stop| clients.save(stop));
        super::free_space::spawn(&mut tasks, &core, &config, &environment, senders.low_space);
        super::former_resolvers::spawn(&mut tasks, &core, &environment);
        following.spawn(&mut tasks, &config, &environment);
        replication::spawn_survivor(&mut tasks, &core);

        let serving = Serving {
            name: config.name,
            id: config.id,
            address,
            internals: Some(internals.clone()),
        };
        Ok(Self {
            serving,
            internals,
            divergence: core.divergence,
            tasks,
            stopping,
            hand_over,
            alarms,
            web_port,
            port,
            port_closed,
            raft: core.handles.raft,
            peers: core.handles.peers,
            clocks: core.clocks,
            third_vote: core.handles.third_vote,
            store: owned.closer,
            work: core.handles.work,
            disk: environment.store.disk,
            data_dir: config.data_dir,
            known_change: enrolment.known_change.subscribe(),
        })
    }
}
