//! Starts the parts of a node, in this order: certificates, store, Raft, port, tasks.

use super::port::Apis;
use super::saved_hosts::SavedHosts;
use super::{Node, NodeError, NodeInternals, Seams, Serving, hosts_file};
use crate::api::certificates::CertificateApi;
use crate::api::cluster::ClusterApi;
use crate::api::hosts::{HostsApi, HostsParts};
use crate::api::join::JoinApi;
use crate::api::peer::PeerApi;
use crate::certificates::{AuthorityKeys, Certificates, SeenCertificates};
use crate::config::{Config, Stage};
use crate::data_dir::{
    read_lineage, refuse_lost_data, refuse_missing_log, refuse_removed, refuse_second_cluster,
};
use crate::formation::Formation;
use crate::join::{Authorities, Enrolment, OwnFiles};
use crate::membership::{Membership, MembershipParts};
use cluster::clock_skew::Clocks;
use cluster::connect::{Dialer, Timing};
use cluster::divergence::Divergence;
use cluster::forward::Router;
use cluster::leader::{Leader, LeaderSettings};
use cluster::members::Members;
use cluster::peers::{Peers, Transport};
use cluster::raft::Raft;
use cluster::reads::Reads;
use cluster::stalled_disk::DiskWatch;
use cluster::tasks::{PartResult, Tasks};
use cluster::third_vote::{ThirdVote, ThirdVoteParts};
use cluster::{heartbeats, purge};
use hosts::memory::LIMIT_WITH_TABLES;
use identity::uri_name::{ClusterId, Peer};
use monitoring::cluster_status::StatusCollector;
use monitoring::http::Calls;
use monitoring::peer_monitor::{PeerMonitor, StaleFiles, UnreachablePeers};
use monitoring::watchers::Watchers;
use openraft::async_runtime::WatchReceiver as _;
use publish::{Published, hooks};
use raft_store::raft::{Member, openraft_config};
use raft_store::state::StateFault;
use raft_store::{Identity, MemoryLimit, Store, StoreOptions};
use std::sync::Arc;
use tokio::sync::{Mutex, watch};
use tokio_util::sync::CancellationToken;

impl Node {
    pub(super) async fn start(
        config: Config,
        seams: Seams,
        memory: MemoryLimit,
        instance: u64,
    ) -> Result<Self, NodeError> {
        refuse_removed(&*seams.store.disk, &config.data_dir)?;
        if let Some(limit) = memory.bytes().filter(|limit| *limit < LIMIT_WITH_TABLES) {
            tracing::warn!(
                limit,
                needed = LIMIT_WITH_TABLES,
                "this node will exceed its memory limit after some thousand changes: give it more memory"
            );
        }
        let own = Peer {
            cluster: config.cluster,
            node: config.id,
        };
        let certificates = match Certificates::load(&config, &seams).await {
            Err(error) if error.is_expiry_or_clock() => {
                hosts_file::write_if_missing(&config, &seams).await;
                return Err(error.into());
            }
            loaded => loaded?,
        };
        let tls = certificates.current();

        let opened = |cause| NodeError::Store {
            directory: config.data_dir.clone(),
            cause,
        };
        let identity = Identity {
            cluster: config.cluster.as_u128(),
            node: config.id,
        };
        let disk = Arc::clone(&seams.store.disk);
        let dialer = Dialer {
            network: Arc::clone(&seams.network),
            tls: tls.clone(),
            timing: Timing::default(),
        };
        let peers =
            Peers::new(own, memory.bytes(), dialer, &config.initial).with_instance(instance);
        if config.stage == Some(Stage::Belongs) {
            refuse_missing_log(&*disk, &config.data_dir)?;
        }
        let peers = Arc::new(peers);
        // A node that joins an existing cluster is empty at first.
        let others = if config.forms { &*config.initial } else { &[] };
        refuse_lost_data(&*disk, &config.data_dir, own.node, others, &peers).await?;
        refuse_second_cluster(&*disk, &config)?;
        let store = Store::open(
            seams.store.clone(),
            &config.data_dir,
            identity,
            StoreOptions {
                memory: memory.clone(),
                ..StoreOptions::default()
            },
        )
        .map_err(opened)?;
        let Store {
            log,
            machine,
            applied,
            snapshots,
            stats,
            fault,
            closer,
        } = store;
        let passes = certificates.passes();
        passes.update(&applied.borrow());

        let (read_log, work) = (log.log().clone(), seams.store.work);
        // Before the first message of Raft, which names it.
        let logged = read_log.state();
        let has_log = logged.last.is_some() || logged.vote.is_some();
        let lineage = read_lineage(&*disk, &config.data_dir, config.cluster, has_log)?;
        if let Some(lineage) = lineage {
            peers.set_lineage(lineage);
        }
        let third_vote = ThirdVote::new(ThirdVoteParts {
            own: config.id,
            log: read_log.clone(),
            peers: Arc::clone(&peers),
            access: Arc::clone(&seams.vote_folders),
            clock: Arc::clone(&seams.clock),
            work,
            // Just before a leader's lease ends, and before an election begins.
            ask_after: config
                .raft
                .election_max
                .saturating_sub(config.raft.heartbeat / 2),
            folder: config.vote_folder.clone(),
        });
        let transport = Transport {
            peers: Arc::clone(&peers),
            third_vote: Arc::clone(&third_vote),
            work,
            lease: config.raft.election_max,
        };
        let raft = start_raft(&config, transport, log, machine).await?;
        // Before the port opens: a certificate must not be accepted if the changes that Raft has just applied revoke it.
        passes.update(&applied.borrow());
        let began = raft.is_initialized().await;
        let began = began.map_err(|cause| NodeError::Raft(Box::new(cause)))?;
        let data_dir = config.data_dir.clone();
        let formation = Formation::open(
            raft.clone(),
            Arc::clone(&peers),
            Arc::clone(&disk),
            data_dir.clone(),
            began,
        );
        let formation = Arc::new(formation?);
        let new_lineage = match config.stage {
            // The id in a configuration may have been in use before.
            None if !has_log => ClusterId::new(seams.clock.now(), seams.clock.seed()),
            _ => config.cluster,
        };

        let listen = |cause| NodeError::Listen {
            address: config.listen.clone(),
            cause,
        };
        let listener = seams.network.listen(&config.listen).await.map_err(listen)?;
        let address = listener.local_addr().map_err(listen)?;

        let (judging, clocks) = watch::channel(Clocks::new(seams.clock.earliest()));
        let (leader, proposer, edits) = Leader::new(
            raft.clone(),
            Arc::clone(&peers),
            applied.clone(),
            Arc::clone(&seams.clock),
            clocks.clone(),
            seams.store.work,
            LeaderSettings {
                retention: config.retention,
                session_idle: config.session_idle,
                newest_format: seams.newest_format,
            },
        );
        let commits = leader.commits();
        let router = Arc::new(Router::new(
            config.id,
            raft.clone(),
            proposer,
            Arc::clone(&peers),
            seams.store.work,
            Arc::clone(&third_vote),
        ));
        let (reads, rounds) = Reads::new(Arc::clone(&router), applied.clone());
        let (publishing, published) = watch::channel(Published::nothing(config.hosts_path.clone()));
        let (reporting, hook_reports) = watch::channel(Vec::new());
        let is_witness = config.is_witness;
        let hook_options = hosts_file::hook_options(&config, &seams);
        let (alarming, alarms) = watch::channel(None);
        let (reporting_alarms, alarm_hook_reports) = watch::channel(Vec::new());
        let alarm_options = hosts_file::alarm_options(&config, &seams);
        let publish = hosts_file::publish_options(&config, &seams);
        let (hooks_source, watched_file) = (published.clone(), published.clone());
        let (present_file, file_reads) = (published.clone(), reads.clone());
        let members = Members {
            id: config.id,
            own: Member {
                name: config.name.clone(),
                address: config.advertise.clone(),
            },
            raft: raft.clone(),
            peers: Arc::clone(&peers),
        };
        let (sinks, store_stats) = (Watchers::default(), stats.clone());
        // A simulated disk is never in memory.
        let is_data_in_memory = seams.kernel_files.is_some() && config.data_is_in_memory();
        let divergence = Divergence::new(
            raft.clone(),
            read_log.clone(),
            applied.clone(),
            Arc::clone(&third_vote),
        );
        let divergence = Arc::new(divergence);
        let (listing, saved_hosts) = watch::channel(Vec::new());
        let cluster = Arc::new(StatusCollector {
            cluster: config.cluster,
            id: config.id,
            members: members.clone(),
            raft: raft.clone(),
            peers: Arc::clone(&peers),
            applied: applied.clone(),
            published: published.clone(),
            hooks: hook_reports.clone(),
            alarm_hooks: alarm_hook_reports,
            alarms: alarms.clone(),
            sinks: sinks.clone(),
            stats,
            clock: Arc::clone(&seams.clock),
            memory_limit: memory.bytes(),
            is_data_in_memory,
            tls: tls.clone(),
            clocks: clocks.clone(),
            unreachable: UnreachablePeers::default(),
            stale_files: StaleFiles::default(),
            view: watch::Sender::default(),
            health_port_problem: watch::Sender::default(),
            saved_hosts,
            third_vote: Arc::clone(&third_vote),
            work: seams.store.work,
        });
        let monitor = PeerMonitor {
            cluster: Arc::clone(&cluster),
            peers: Arc::clone(&peers),
            clock: Arc::clone(&seams.clock),
            clocks: judging,
            edits: edits.clone(),
            divergence: Arc::clone(&divergence),
            alarms: alarming,
        };
        let calls = Arc::new(Calls::new());
        let monitored = monitoring::http::Sources {
            cluster: Arc::clone(&cluster),
            reads: reads.clone(),
            edits: edits.clone(),
            router: Arc::clone(&router),
            commits,
            publications: Arc::clone(&publish.durations),
            calls: Arc::clone(&calls),
        };
        let keys = AuthorityKeys::new(&config.data_dir, config.cluster);
        let authorities = Arc::new(Authorities {
            own,
            keys: keys.clone(),
            peers: Arc::clone(&peers),
            applied: applied.clone(),
            third_vote: Arc::clone(&third_vote),
            work: seams.store.work,
        });
        let membership = Membership::new(MembershipParts {
            own: config.id,
            address: config.peer_address().to_owned(),
            data_dir: config.data_dir.clone(),
            raft: raft.clone(),
            peers: Arc::clone(&peers),
            clocks: clocks.clone(),
            applied: applied.clone(),
            authorities: Arc::clone(&authorities),
            third_vote: Arc::clone(&third_vote),
            clock: Arc::clone(&seams.clock),
            work: seams.store.work,
        });
        let membership = Arc::new(membership);
        let voter_keys = Arc::clone(&authorities);
        let seen = Arc::new(SeenCertificates::open(&config.data_dir));
        let enrolment = Arc::new(Enrolment {
            own,
            seen: Arc::clone(&seen),
            router: Arc::clone(&router),
            reads: reads.clone(),
            members,
            membership: Arc::clone(&membership),
            authorities,
            ca: config.tls.ca.clone(),
            record: config.record.clone(),
            network: Arc::clone(&seams.network),
            clock: Arc::clone(&seams.clock),
            work: seams.store.work,
            founding: Mutex::new(None),
        });
        let own_files = OwnFiles::new(&config, Arc::clone(&seams.reload), seams.store.work);
        let removing = Arc::clone(&enrolment);
        let port = CancellationToken::new();
        let hosts = HostsApi::new(HostsParts {
            name: &config.name,
            router: Arc::clone(&router),
            reads,
            edits,
            clock: Arc::clone(&seams.clock),
            published,
            hooks: hook_reports,
            work: seams.store.work,
            closing: port.clone(),
            sinks,
            memory: memory.bytes(),
        });
        let apis = Apis {
            hosts: hosts.clone(),
            certificates: CertificateApi {
                hosts: hosts.clone(),
                cluster: Arc::clone(&cluster),
                keys: keys.clone(),
                seen: Arc::clone(&seen),
                was_set_up: config.stage.is_some(),
                tls: tls.clone(),
            },
            cluster: ClusterApi {
                cluster: Arc::clone(&cluster),
                hosts,
                membership: Arc::clone(&membership),
                enrolment: Arc::clone(&enrolment),
            },
            join: JoinApi(enrolment),
            calls,
            peer: PeerApi {
                own,
                raft: raft.clone(),
                router,
                cluster,
                membership: Arc::clone(&membership),
                formation: Arc::clone(&formation),
                log: read_log.clone(),
                divergence: Arc::clone(&divergence),
                snapshots: snapshots.clone(),
                refused_snapshots: Arc::default(),
                work: seams.store.work,
                newest_format: seams.newest_format,
                clock: seams.clock,
                third_vote: Arc::clone(&third_vote),
                keys,
                closing: port.clone(),
            },
        };

        let internals = NodeInternals {
            raft: raft.clone(),
            log: read_log,
            applied: applied.clone(),
            published: watched_file,
            membership: Arc::clone(&membership),
            third_vote: Arc::clone(&third_vote),
        };

        let mut tasks = Tasks::default();
        let closed = watch::Sender::new(false);
        let port_closed = closed.subscribe();
        let port_stop = port.clone();
        tasks.spawn("port", |stop| async move {
            tokio::select! {
                served = apis.serve(listener, tls, port_stop) => {
                    closed.send_replace(true);
                    served?;
                    // The port was closed by its own token; a part ends only with the others.
                    stop.cancelled().await;
                }
                // Open calls had their time and are aborted.
                () = stop.cancelled() => {}
            }
            Ok(())
        });
        let known = Arc::clone(&peers);
        tasks.spawn("certificates", |stop| certificates.run(known, stop));
        let (followed, state) = (applied.clone(), applied.clone());
        tasks.spawn("own-files", |stop| own_files.run(followed, stop));
        tasks.spawn("removed-nodes", |stop| removing.complete_removals(stop));
        tasks.spawn("authority-keys", |stop| voter_keys.complete(stop));
        tasks.spawn("seen-certificates", |stop| seen.save(work, stop));
        tasks.spawn("passes", |stop| passes.follow(state, stop));
        tasks.spawn("publish", |stop| async move {
            match is_witness {
                true => publish::without_file(stop, applied, publishing).await?,
                false => {
                    let outdated = Arc::clone(&publish.outdated);
                    tokio::select! {
                        ended = publish::run(stop, applied, publishing, seams.files, publish) => ended?,
                        () = hosts_file::find_outdated(present_file, file_reads, outdated) => {}
                    }
                }
            }
            Ok(())
        });
        let shell = Arc::clone(&seams.shell);
        tasks.spawn("alarm-hooks", |stop| async move {
            hooks::alarms::run(stop, alarms, reporting_alarms, shell, alarm_options).await;
            Ok(())
        });
        tasks.spawn("hooks", |stop| async move {
            hooks::run(
                stop.clone(),
                hooks_source,
                reporting,
                seams.shell,
                hook_options,
            )
            .await;
            Ok(())
        });
        let saved = SavedHosts {
            disk: Arc::clone(&disk),
            directory: data_dir.clone(),
        };
        tasks.spawn("saved-hosts", |stop| saved.watch(listing, work, stop));
        tasks.spawn("reads", |stop| rounds.run(stop));
        tasks.spawn("leader", |stop| leader.run(stop));
        tasks.spawn("peer-monitor", |stop| monitor.run(stop));
        tasks.spawn("membership", |stop| membership.run(stop));
        let (kept, watched) = (Arc::clone(&third_vote), raft.clone());
        tasks.spawn("third-vote", |stop| kept.run(watched, stop));
        let (leading, interval) = (raft.clone(), config.raft.heartbeat);
        tasks.spawn("heartbeats", |stop| {
            heartbeats::run(leading, interval, stop)
        });
        let disk_watch = DiskWatch {
            own: config.id,
            raft: raft.clone(),
            peers: Arc::clone(&peers),
            clocks: clocks.clone(),
            third_vote: Arc::clone(&third_vote),
            store: store_stats.clone(),
        };
        tasks.spawn("disk-watch", |stop| disk_watch.run(stop));
        let (log, timings) = (raft.clone(), config.raft);
        tasks.spawn("purge", |stop| {
            purge::run(log, snapshots, store_stats, timings, stop)
        });
        let others = Arc::clone(&peers);
        let watched = raft.clone();
        tasks.spawn("raft", |stop| alive(watched, stop));
        tasks.spawn("state", |stop| sound(fault, stop));
        if memory.bytes().is_some() {
            tasks.spawn("memory", |stop| async move {
                tokio::select! {
                    over = memory.until_exceeded() => Err(over.into()),
                    () = stop.cancelled() => Ok(()),
                }
            });
        }
        if let Some(listen) = config.health {
            let network = Arc::clone(&seams.network);
            tasks.spawn("monitoring", |stop| {
                monitoring::http::run(monitored, network, listen, stop)
            });
        }
        let (initial, forms) = (config.initial, config.forms);
        tasks.spawn("formation", |stop| async move {
            let formed = async {
                match forms {
                    true => formation.form(own, &initial, new_lineage).await,
                    false => formation.join(own.node, &initial).await,
                }
            };
            tokio::select! {
                formed = formed => formed?,
                () = stop.cancelled() => return Ok(()),
            }
            if forms {
                // The initial members are in the first entry.
                peers.set_member_since(0);
            }
            tracing::info!(node = own.node, "member of a formed cluster");
            stop.cancelled().await;
            Ok(())
        });
        let serving = Serving {
            name: config.name,
            id: config.id,
            address,
            internals: Some(internals.clone()),
        };
        Ok(Self {
            serving,
            internals,
            divergence,
            tasks,
            port,
            port_closed,
            raft,
            peers: others,
            clocks,
            third_vote,
            store: closer,
            work,
            disk,
            data_dir,
        })
    }
}

async fn start_raft(
    config: &Config,
    transport: Transport,
    log: raft_store::LogStore,
    machine: raft_store::StateMachine,
) -> Result<Raft, NodeError> {
    let options = openraft_config(&config.raft).map_err(|cause| NodeError::Raft(cause.into()))?;
    let raft = cluster::raft::start(config.id, options, transport, log, machine).await;
    raft.map_err(|cause| NodeError::Raft(Box::new(cause)))
}

/// Ends with an error when Raft does: its log has failed, and nothing may be acknowledged.
async fn alive(raft: Raft, stop: CancellationToken) -> PartResult {
    // Closed when Raft ends. Unlike `metrics`, they do not change at each of Raft's ticks.
    let mut metrics = raft.server_metrics();
    let ended = async { while metrics.changed().await.is_ok() {} };
    tokio::select! {
        () = ended => {}
        () = stop.cancelled() => return Ok(()),
    }
    match &raft.metrics().borrow_watched().running_state {
        Err(fatal) => Err(fatal.clone().into()),
        Ok(()) => Err("Raft has ended".into()),
    }
}

/// Ends with an error when the state can no longer be stored.
async fn sound(
    mut fault: watch::Receiver<Option<StateFault>>,
    stop: CancellationToken,
) -> PartResult {
    tokio::select! {
        fault = fault.wait_for(Option::is_some) => match fault.ok().and_then(|fault| fault.clone()) {
            Some(fault) => Err(fault.into()),
            None => Err("the thread of the state store has ended".into()),
        },
        () = stop.cancelled() => Ok(()),
    }
}
