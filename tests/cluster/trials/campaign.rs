//! Runs many trials, with all kinds of faults in turn, on clusters of three and five nodes.
//!
//! Each cluster lives for several trials, so that logs and terms grow, and a fault meets the effects of earlier ones.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

use test_support::SeededRng;

use crate::cluster::TrialCluster;
use crate::fault::{self, Fault, Target};
use crate::namespaces::Namespaces;
use crate::net::Network;
use crate::trial::{Outcome, Trials, Verdict};

/// Trials per cluster.
const LIFE: usize = 14;
/// The largest cluster.
const NODES_MAX: usize = 5;

/// The trials of one cluster.
struct ClusterPlan<'a> {
    number: usize,
    nodes: usize,
    plan: &'a [&'a Fault],
    /// Conclusive trials that the whole campaign needs.
    count: usize,
}

/// Totals of a campaign.
#[derive(Default)]
pub(crate) struct Campaign {
    pub(crate) seed: u64,
    pub(crate) trials: usize,
    pub(crate) inconclusive: usize,
    pub(crate) violations: usize,
    pub(crate) operations: usize,
    pub(crate) acknowledged: usize,
    pub(crate) unknown: usize,
    file_reads: u64,
    /// Clusters whose history was checked without the log.
    pub(crate) checked_clusters: usize,
    /// Clusters whose history could not be checked without the log.
    unchecked_clusters: usize,
    /// Host names for which this check ran out of time.
    undecided: usize,
    rows: BTreeMap<&'static str, Row>,
}

/// Results of one kind of fault.
#[derive(Default)]
struct Row {
    leader: bool,
    trials: usize,
    inconclusive: usize,
    violations: usize,
    gaps: Vec<Duration>,
}

/// Runs trials until `count` of them are conclusive, or 2 × `count` trials have run. Faults whose name does not contain
/// `only` are left out.
pub(crate) fn run(namespaces: &Namespaces, count: usize, only: &str) -> Campaign {
    let seed = test_support::seed();
    let mut rng = SeededRng::from(seed);
    let network = Arc::new(Network::new(NODES_MAX, seed));
    let mut campaign = Campaign {
        seed,
        ..Campaign::default()
    };
    let mut faults = fault::all();
    faults.retain(|fault| fault.name.contains(only));
    assert!(!faults.is_empty(), "no fault is called {only:?}");
    let first = rng.below(faults.len());
    let plan: Vec<&Fault> = (0..2 * count)
        .map(|number| faults[(first + number) % faults.len()])
        .collect();
    let clusters = plan
        .chunk_by(|one, next| changes_members(one) == changes_members(next))
        .flat_map(|plan| plan.chunks(LIFE));
    for (cluster_number, plan) in clusters.enumerate() {
        if campaign.conclusive() >= count {
            break;
        }
        // Two of three clusters have three nodes, the most common size.
        let nodes = if cluster_number % 3 == 1 { 5 } else { 3 };
        let cluster = ClusterPlan {
            number: cluster_number,
            nodes,
            plan,
            count,
        };
        campaign.run_cluster(namespaces, &network, cluster, &mut rng);
    }
    campaign
}

impl Campaign {
    /// Runs the trials of one plan. After a violation a new cluster continues with the rest.
    fn run_cluster(
        &mut self,
        namespaces: &Namespaces,
        network: &Arc<Network>,
        cluster: ClusterPlan<'_>,
        rng: &mut SeededRng,
    ) {
        let ClusterPlan {
            number: cluster_number,
            nodes,
            plan,
            count,
        } = cluster;
        let mut plan = plan.iter();
        let mut formed = 0;
        while plan.len() > 0 && self.conclusive() < count {
            // Every second cluster takes snapshots often.
            let snapshots = if cluster_number % 2 == 1 {
                SNAPSHOTS
            } else {
                LOG_KEPT
            };
            let name = format!("c{cluster_number}-{formed}");
            let mut cluster = TrialCluster::form(&namespaces.dir, &name, nodes, snapshots);
            if plan.as_slice().iter().any(|fault| changes_members(fault)) {
                cluster.issue_certificates();
            }
            formed += 1;
            let mut trials = Trials::new(namespaces, network, cluster);
            for fault in plan.by_ref() {
                let seed = u64::try_from(rng.below(1 << 48)).unwrap();
                let started = Instant::now();
                let outcome = trials.trial(fault, seed);
                let number = self.trials;
                self.note(fault, &outcome);
                print_trial(number, nodes, seed, fault, &outcome, started.elapsed());
                if let Verdict::Violated(wrong) = &outcome.verdict {
                    for wrong in wrong.iter().take(SHOWN) {
                        eprintln!("    {}", wrong.chars().take(2000).collect::<String>());
                    }
                    self.keep(&trials, &number.to_string());
                    // The next trial needs a new cluster without faults.
                    network.heal();
                    break;
                }
                if outcome.unread || self.conclusive() >= count {
                    break;
                }
            }
            self.check_linearizability(&trials, &name);
        }
    }

    /// Checks the clients' history for linearizability without the log.
    fn check_linearizability(&mut self, trials: &Trials<'_>, name: &str) {
        let started = Instant::now();
        let report = match trials.check_linearizability() {
            Ok(report) => report,
            Err(why) => {
                eprintln!("cluster {name}: linearizability was not checked: {why}");
                self.unchecked_clusters += 1;
                return;
            }
        };
        self.checked_clusters += 1;
        self.undecided += report.undecided.len();
        eprintln!(
            "cluster {name}: linearizability checked in {:.1} s: {} names, {} undecided",
            started.elapsed().as_secs_f64(),
            report.names,
            report.undecided.len()
        );
        if !report.illegal.is_empty() {
            self.violations += 1;
            eprintln!("    not linearizable: {:?}", report.illegal);
            self.keep(trials, name);
        }
    }

    fn keep(&self, trials: &Trials<'_>, what: &str) {
        let kept = format!("violation-{}-{what}", self.seed);
        let kept = Path::new(env!("CARGO_TARGET_TMPDIR")).join(kept);
        trials.keep(&kept);
        eprintln!("    the history and the logs are in {}", kept.display());
    }

    /// Number of trials whose fault took effect under load.
    pub(crate) fn conclusive(&self) -> usize {
        self.trials - self.inconclusive
    }

    fn note(&mut self, fault: &Fault, outcome: &Outcome) {
        let row = self.rows.entry(fault.name).or_default();
        row.leader = fault.target == Target::Leader;
        row.trials += 1;
        self.trials += 1;
        self.operations += outcome.operations;
        self.acknowledged += outcome.acknowledged;
        self.unknown += outcome.unknown;
        self.file_reads += outcome.reads;
        match &outcome.verdict {
            Verdict::Passed => row.gaps.push(outcome.gap),
            Verdict::Inconclusive(_) => {
                row.inconclusive += 1;
                self.inconclusive += 1;
            }
            Verdict::Violated(_) => {
                row.violations += 1;
                self.violations += 1;
            }
        }
    }

    /// Write gaps of all trials whose fault affected only the leader, sorted.
    pub(crate) fn failovers(&self) -> Vec<Duration> {
        let rows = self.rows.values().filter(|row| row.leader);
        let mut gaps: Vec<_> = rows.flat_map(|row| row.gaps.iter().copied()).collect();
        gaps.sort_unstable();
        gaps
    }

    /// Prints the write gaps for each fault, and the totals.
    pub(crate) fn show(&self) {
        eprintln!("| Fault | Trials | Inconclusive | Violations | Write gap p50, s | longest, s |");
        eprintln!("|---|---|---|---|---|---|");
        for fault in fault::all() {
            let Some(row) = self.rows.get(fault.name) else {
                continue;
            };
            let mut gaps = row.gaps.clone();
            gaps.sort_unstable();
            let seconds = |share| {
                quantile(&gaps, share)
                    .map_or("–".to_owned(), |gap| format!("{:.2}", gap.as_secs_f64()))
            };
            eprintln!(
                "| {} | {} | {} | {} | {} | {} |",
                fault.name,
                row.trials,
                row.inconclusive,
                row.violations,
                seconds(50),
                seconds(100),
            );
        }
        let failovers = self.failovers();
        let second = |share| {
            quantile(&failovers, share)
                .unwrap_or_default()
                .as_secs_f64()
        };
        eprintln!(
            "{} trials with seed {}: {} inconclusive, {} with violations; {} operations, {} changes acknowledged, \
             {} unknown; {} reads of hosts files; linearizability checked for {} clusters ({} names undecided) and not \
             for {}; write gap after a fault of the leader alone: p50 {:.2} s, p99 {:.2} s of {}",
            self.trials,
            self.seed,
            self.inconclusive,
            self.violations,
            self.operations,
            self.acknowledged,
            self.unknown,
            self.file_reads,
            self.checked_clusters,
            self.undecided,
            self.unchecked_clusters,
            second(50),
            second(99),
            failovers.len(),
        );
    }
}

/// Several snapshots per trial: a node that is down for a second or two receives one.
const SNAPSHOTS: &str = "[raft]\nsnapshot_after = 600\nkeep_log = \"100ms\"\n";
/// No snapshot during the life of a cluster.
const LOG_KEPT: &str = "[raft]\nsnapshot_after = 1000000\n";
/// Violations that are printed per trial.
const SHOWN: usize = 8;

fn changes_members(fault: &Fault) -> bool {
    fault.target == Target::Members
}

fn print_trial(
    number: usize,
    nodes: usize,
    seed: u64,
    fault: &Fault,
    outcome: &Outcome,
    took: Duration,
) {
    let verdict = match &outcome.verdict {
        Verdict::Passed => "passed".to_owned(),
        Verdict::Inconclusive(why) => format!("INCONCLUSIVE ({why})"),
        Verdict::Violated(_) => "VIOLATED".to_owned(),
    };
    eprintln!(
        "{number}: {} ({nodes} nodes, seed {seed}): {verdict}: {}; {:.0} writes/s, {} acknowledged, {} unknown, gap \
         {:.2} s, took {:.1} s",
        fault.name,
        outcome.evidence,
        outcome.rate,
        outcome.acknowledged,
        outcome.unknown,
        outcome.gap.as_secs_f64(),
        took.as_secs_f64(),
    );
}

/// Percentile of sorted values, by nearest rank.
fn quantile(sorted: &[Duration], percent: usize) -> Option<Duration> {
    let rank = (sorted.len() * percent).div_ceil(100);
    sorted.get(rank.saturating_sub(1)).copied()
}
