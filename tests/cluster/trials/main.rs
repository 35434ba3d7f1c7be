//! Clusters of real processes with real faults under load. All answers to clients must agree with the committed log.
//!
//! ```text
//! campaign ──► trial: clients (load) ── node_calls ──► nodes, each with its own network (net) and disk
//!                     fault/*      starts a fault and returns evidence
//!                     file_reader  reads each hosts file 1,000 times per second
//!                     then the oracle compares all answers with the committed log
//! ```
//!
//! A trial is inconclusive if its fault was not observed or the load was too low. These tests need root.
//!
//! | Variable | Effect |
//! |---|---|
//! | `ROUTER_HOSTS_TRIALS` | Number of conclusive trials |
//! | `ROUTER_HOSTS_FAULT` | Only faults whose names contain this text; `members`: changes of the members |
//! | `ROUTER_HOSTS_BINARY` | Path of another program to test |
//! | `ROUTER_HOSTS_THIRD_BINARY` | Path of the program of the third node, such as a released one |
//! | `ROUTER_HOSTS_SEED` | Seed of the random choices; `just trials` draws a new one |

#![expect(
    clippy::unwrap_used,
    clippy::panic,
    clippy::indexing_slicing,
    clippy::print_stderr,
    reason = "tests"
)]

mod campaign;
mod cluster;
mod committed_log;
mod failover;
mod fault;
mod file_reader;
mod getting_started;
mod leaders;
mod load;
mod namespaces;
mod net;
mod node;
mod node_calls;
mod trial;

use std::env;
use std::time::Instant;

/// Default for `ROUTER_HOSTS_TRIALS`, which keeps a run of all tests short.
const TRIALS: usize = 25;

/// Two sites with a slow link. Entries of an import must arrive before their timeout, and pings and heartbeats must not
/// wait behind them.
#[test]
fn a_large_import_crosses_a_link_of_one_megabit() {
    namespaces::in_namespaces(|namespaces| {
        let network = net::Network::new(3, 1);
        // Settings that `deploy/node.toml` recommends for slow links.
        let patient = "[raft]\nheartbeat = \"250ms\"\nelection_timeout = \"1s\"\n";
        let cluster = cluster::TrialCluster::form(&namespaces.dir, "slow", 3, patient);
        let leader = cluster.leader();
        network.set_all(net::LinkFaults {
            bytes_per_second: Some(125_000),
            ..net::LinkFaults::default()
        });
        let file: String = (0..20_000)
            .map(|n| format!("0.0.0.0 host-{n}.example.com\n"))
            .collect();
        let begun = Instant::now();
        cluster.admin.import(leader, file.as_bytes());
        cluster.wait_until_level();
        eprintln!(
            "all nodes had {} bytes of hosts after {:?}",
            file.len(),
            begun.elapsed()
        );
        assert!(network.counts().late > 0, "the link delayed no frame");
    });
}

#[test]
fn all_answers_agree_with_the_log_under_every_fault() {
    namespaces::in_namespaces(|namespaces| {
        let count = test_support::number("ROUTER_HOSTS_TRIALS", TRIALS);
        let only = env::var("ROUTER_HOSTS_FAULT").unwrap_or_default();
        let campaign = campaign::run(namespaces, count, &only);
        campaign.show();
        assert_eq!(
            campaign.violations, 0,
            "violations, with seed {}",
            campaign.seed
        );
        assert!(
            campaign.checked_clusters > 0,
            "linearizability was checked for no cluster"
        );
        let conclusive = campaign.conclusive();
        assert!(
            conclusive >= count,
            "{conclusive} conclusive trials instead of {count}"
        );
    });
}
