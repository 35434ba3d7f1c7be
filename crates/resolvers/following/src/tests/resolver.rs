//! A followed dnsmasq with its node and its job.

use std::collections::BTreeSet;

use hosts::{Owner, Projection};

use super::{Cluster, DHCP, entries_in};
use crate::{Entries, Follower, Memory, Obstacles, Occasion, Plan, Transient, plan};

pub(super) struct Resolver {
    pub(super) owner: Owner,
    pub(super) lines: Vec<String>,
    pub(super) marks: BTreeSet<u64>,
    /// The further lines of its file.
    pub(super) comments: Vec<String>,
    /// Pi-hole's settings keep none.
    pub(super) keeps_marks: bool,
    pub(super) obstacles: Obstacles,
    pub(super) occasion: Occasion,
    pub(super) memory: Memory,
    /// The cluster as its node had it when that stopped.
    pub(super) known: Option<Projection>,
    runs_of_job: u64,
}

impl Resolver {
    /// A resolver after its first reading. `options` are separated by spaces.
    pub(super) fn new(name: &str, options: &str, cluster: &mut Cluster) -> Self {
        Self::with(Obstacles::default(), name, options, cluster)
    }

    pub(super) fn with(
        obstacles: Obstacles,
        name: &str,
        options: &str,
        cluster: &mut Cluster,
    ) -> Self {
        let mut resolver = Self {
            owner: Owner::of_resolver(name),
            lines: Vec::new(),
            marks: BTreeSet::new(),
            comments: Vec::new(),
            keeps_marks: true,
            obstacles,
            occasion: Occasion::Restore,
            memory: Memory::default(),
            known: None,
            runs_of_job: 0,
        };
        resolver.save(options, cluster);
        resolver
    }

    /// Replaces its entries, as an editor does.
    pub(super) fn save(&mut self, options: &str, cluster: &mut Cluster) -> Plan {
        self.lines = options.split_whitespace().map(str::to_owned).collect();
        self.run(cluster)
    }

    /// Replaces its whole file.
    pub(super) fn deploy(&mut self, options: &str, cluster: &mut Cluster) -> Plan {
        self.marks.clear();
        self.comments.clear();
        self.save(options, cluster)
    }

    /// Runs the follower and the job until both rest, and returns the last plan.
    pub(super) fn run(&mut self, cluster: &mut Cluster) -> Plan {
        for _ in 0..15 {
            let memory = self.memory.clone();
            let planned = self.commit(cluster);
            if planned.is_preparation {
                continue;
            }
            if planned.outdated.is_ready && !planned.outdated.keys.is_empty() {
                self.disable(&planned.outdated.keys);
            } else if planned.edits.is_empty() && memory == self.memory {
                return planned;
            }
        }
        panic!(
            "the plans do not end: {:?} {:?}",
            self.lines,
            cluster.rows()
        );
    }

    /// Commits one plan.
    pub(super) fn commit(&mut self, cluster: &mut Cluster) -> Plan {
        let planned = self.plan(cluster);
        let revision = cluster.hosts.revision();
        cluster
            .by_follower(&self.owner, &planned, revision)
            .unwrap();
        self.memory = planned.memory.clone();
        self.known = None;
        if !planned.is_preparation {
            self.occasion = Occasion::Reading;
        }
        planned
    }

    pub(super) fn plan(&self, cluster: &Cluster) -> Plan {
        let follower = Follower {
            owner: &self.owner,
            site: None,
            obstacles: &self.obstacles,
            occasion: self.occasion,
            is_settled: true,
            memory: &self.memory,
            known: self.known.as_ref(),
            lost_at_boot: &Transient::new(),
            node_addresses: &[],
        };
        plan(&self.entries(), &cluster.hosts, follower)
    }

    pub(super) fn entries(&self) -> Entries {
        let mut text = format!("{DHCP} {}", self.file()).replace(' ', "\n");
        for comment in &self.comments {
            text.extend(["\n", comment]);
        }
        let mut entries = entries_in(text);
        entries.marks.extend(&self.marks);
        entries
    }

    fn disable(&mut self, keys: &BTreeSet<String>) {
        let names = BTreeSet::from_iter(keys.iter().filter_map(|key| key.split(' ').next()));
        let has_name = |line: &str| line.split(['=', ',', '/']).any(|word| names.contains(word));
        self.lines.retain(|line| !has_name(line));
        self.runs_of_job += 1;
        self.marks
            .extend(self.keeps_marks.then_some(self.runs_of_job));
    }

    pub(super) fn file(&self) -> String {
        self.lines.join(" ")
    }
}
