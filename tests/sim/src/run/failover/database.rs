//! A fixed sequence without random faults, for a database at two sites: switchovers, a cut with each leader, a link that
//! flaps, and the death and the return of each site. Names must follow the service, and leadership and votes must rest.

use super::{ALONE_MAX, CALL_TIME, HEALING_TIME, Name, ip, name};
use crate::faults::machine_of;
use crate::machine::{Crash, Machine, newest_state};
use crate::net::{Link, Site};
use crate::run::members::Change;
use crate::run::{CONVERGENCE_MAX, Run};
use crate::services::Failure;
use hosts::failover::Mode;
use proto::cluster::cluster_service_client::ClusterServiceClient;
use proto::cluster::{Overview, StatusRequest};
use std::collections::BTreeSet;
use std::time::Duration;
use test_support::SeededRng;
use tokio::time::{sleep, timeout};

/// The nodes of a run. Berlin has n1 and n2, and Paris has n3.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::run) enum Layout {
    ThreeNodes,
    /// The witness n4 joins when the others vote.
    LateWitness,
    /// With the witness n4, and n5 in Paris.
    FiveVoters,
}

/// A site with the last bytes of the addresses of its servers.
#[derive(Clone, Copy)]
struct Place {
    name: &'static str,
    database: u8,
    mail: u8,
}

const BERLIN: Place = Place {
    name: "berlin",
    database: 13,
    mail: 15,
};
const PARIS: Place = Place {
    name: "paris",
    database: 14,
    mail: 16,
};
const WITNESS: Site = 4;

const DATABASE: Name = Name {
    mode: Mode::Elected,
    ..name("db.lan", &[&[BERLIN.database], &[PARIS.database]], 1000)
};
const MAIL: Name = Name {
    mode: Mode::STAY,
    ..name("mail.lan", &[&[BERLIN.mail], &[PARIS.mail]], 1000)
};

/// Time limit from a promotion to the new answer, in milliseconds.
const PROMOTION_MAX: u64 = 3000;

/// How long the service takes to replace a dead primary, and to demote one that returns, in milliseconds.
const ELECTION_TIME: u64 = 5000;
const DEMOTION_TIME: u64 = 10_000;

/// Time limit for a name to leave a dead site, in milliseconds: an interval, two timeouts, and the file.
const DEATH_MAX: u64 = 3800;

/// Time limit for a change of the votes, of the leader or of the status, in milliseconds.
const STEP_MAX: u64 = 30_000;

/// The time after which a node transfers leadership because of a broken link again, in milliseconds.
const HAND_OVER_MAX: u64 = 85_000;

impl Layout {
    /// `None` for each fourth seed, which has the sequence of `two_sites`.
    pub(in crate::run) const fn of(seed: u64) -> Option<Self> {
        match seed % 4 {
            1 => None,
            2 => Some(Self::ThreeNodes),
            3 => Some(Self::LateWitness),
            _ => Some(Self::FiveVoters),
        }
    }
}

/// Gives a machine its place.
pub(in crate::run) fn placed(machine: Machine) -> Machine {
    match machine.id {
        WITNESS => machine.without_hosts_file(),
        1 | 2 => machine.placed(BERLIN.name.parse().ok(), false),
        _ => machine.placed(PARIS.name.parse().ok(), false),
    }
}

impl Run {
    pub(in crate::run) fn run_database(&mut self, layout: Layout) -> Result<(), String> {
        self.set_up_database(layout)?;
        let votes = self.votes();

        self.switch_over(BERLIN, PARIS, &[BERLIN, PARIS])?;
        self.switch_over(PARIS, BERLIN, &[BERLIN, PARIS])?;
        for leader in self.leaders_of_each_place() {
            self.make_leader(leader)?;
            self.cut_beside_database()
                .map_err(|violation| format!("while n{leader} leads: {violation}"))?;
        }
        self.flap_beside_database()?;
        self.switch_over(BERLIN, PARIS, &[BERLIN, PARIS])?;
        self.lose_site(PARIS, BERLIN)?;
        self.lose_site(BERLIN, PARIS)?;

        if self.votes() != votes {
            return Err(format!(
                "the votes {votes:?} did not rest: {:?}",
                self.votes()
            ));
        }
        self.until("equal states and files", CONVERGENCE_MAX, Self::are_equal)?;
        self.check_history()
    }

    fn set_up_database(&mut self, layout: Layout) -> Result<(), String> {
        self.net.remove_distances();
        self.net
            .services
            .fail(ip(PARIS.database), Failure::Refuses, u64::MAX);
        if SeededRng::new(self.seed, "witness").percent(40) {
            self.net.services.move_away(WITNESS);
        }
        for machine in &mut self.machines {
            machine.start().map_err(|error| error.to_string())?;
        }
        let mut operator = self
            .operator([&DATABASE, &MAIL])
            .map_err(|error| error.to_string())?;
        let setting = self.spawn(async move { operator.set_names().await });
        self.until("the names are set", STEP_MAX, |_| setting.is_finished())?;

        if layout == Layout::LateWitness {
            self.request_change(Change::Add(WITNESS))?;
            let joining = self.machines.pop().map(placed);
            self.machines.extend(joining);
            self.until("each place has one vote", STEP_MAX, |run| {
                let (_, voters) = run.votes();
                voters.len() == 3 && voters.contains(&3) && voters.contains(&WITNESS)
            })?;
        }
        self.hold("all nodes reach the servers", HEALING_TIME, |_| true)
    }

    /// Demotes one server and promotes the other. The nodes of the `reaching` sites must follow.
    fn switch_over(&mut self, old: Place, new: Place, reaching: &[Place]) -> Result<(), String> {
        self.net
            .services
            .fail(ip(old.database), Failure::Refuses, u64::MAX);
        self.start_service(new.database);
        self.until("clients get the new primary", PROMOTION_MAX, |run| {
            reaching
                .iter()
                .all(|site| run.site_answers(*site, &DATABASE, new.database))
        })
    }

    /// Cuts the link while Berlin has the primary, switches over to Paris, and back after the repair.
    fn cut_beside_database(&mut self) -> Result<(), String> {
        self.break_link(BERLIN, PARIS, false);
        self.break_link(PARIS, BERLIN, false);
        self.hold("a cut moves no name", STEP_MAX, Self::names_are_in_berlin)?;
        if self.has_witness() {
            self.until("the witness leads", HAND_OVER_MAX, |run| {
                run.is_leader(WITNESS)
            })?;
            for node in 1..=self.machines.len() as u64 {
                self.until_status(
                    node,
                    "the cut is the one problem, and no node may fail",
                    |overview| {
                        let causes = overview
                            .problems
                            .iter()
                            .filter(|problem| problem.degrades && problem.follows.is_none());
                        causes
                            .map(|problem| &problem.fact)
                            .eq(["berlin and paris do not reach each other"])
                            && overview.spare_voters == 0
                    },
                )?;
            }
        }

        self.switch_over(BERLIN, PARIS, &[PARIS])?;
        self.repair_link()?;
        let stays_in_paris = |run: &Self| run.site_answers(PARIS, &DATABASE, PARIS.database);
        self.hold(
            "Paris keeps its primary",
            ALONE_MAX + HEALING_TIME,
            stays_in_paris,
        )?;
        self.until("all nodes follow the cluster", STEP_MAX, |run| {
            run.alone().is_empty() && run.all_answer(DATABASE.name, PARIS.database)
        })?;
        self.switch_over(PARIS, BERLIN, &[BERLIN, PARIS])
    }

    /// Lets the link fail and return, in one direction or in both. Once the witness leads, it must keep the lead.
    fn flap_beside_database(&mut self) -> Result<(), String> {
        let mut rng = SeededRng::new(self.seed, "flaps");
        let end = self.now + 120_000;
        while self.now < end {
            let witness_has_led = self.is_leader(WITNESS);
            let rests = |run: &Self| {
                run.names_are_in_berlin() && (!witness_has_led || run.is_leader(WITNESS))
            };
            let directions: &[(Place, Place)] = rng.pick(&[
                &[(BERLIN, PARIS)][..],
                &[(PARIS, BERLIN)],
                &[(BERLIN, PARIS), (PARIS, BERLIN)],
            ]);
            for (from, to) in directions {
                self.break_link(*from, *to, rng.percent(50));
            }
            self.hold(
                "a broken link moves nothing",
                rng.within(500, 25_000),
                rests,
            )?;
            self.repair_link()?;
            self.hold(
                "a repaired link moves nothing",
                rng.within(500, 10_000),
                rests,
            )?;
        }

        self.until("all nodes follow the cluster", STEP_MAX, |run| {
            run.alone().is_empty() && run.are_equal()
        })?;
        let leader = self.leader().map_or(0, |leader| leader.id);
        self.hold("the leadership rests", STEP_MAX, |run| {
            run.is_leader(leader)
        })
    }

    /// Cuts the power of the site with the primary. When it returns, its server is a primary again for some seconds.
    fn lose_site(&mut self, lost: Place, left: Place) -> Result<(), String> {
        let nodes = self.nodes_at(lost);
        for node in &nodes {
            machine_of(&mut self.machines, *node).crash(Crash::PowerCut);
        }
        for server in [lost.database, lost.mail] {
            self.net
                .services
                .fail(ip(server), Failure::Silent, u64::MAX);
        }
        let promotion = self.now + ELECTION_TIME;
        let keeps_quorum = self.has_witness() || left.name == BERLIN.name;
        if keeps_quorum {
            self.until("a name leaves a dead site", DEATH_MAX, |run| {
                run.site_answers(left, &MAIL, left.mail)
            })?;
        }
        self.hold("the service elects", promotion - self.now, |_| true)?;
        self.start_service(left.database);
        let follows = |run: &Self| run.site_answers(left, &DATABASE, left.database);
        self.until("clients get the new primary", PROMOTION_MAX, follows)?;
        let survivor = self.nodes_at(left)[0];
        if !keeps_quorum {
            self.until_status(survivor, "a frozen name is down", |overview| {
                has_problem(overview, "NAME_DOWN")
            })?;
        }

        for node in nodes {
            machine_of(&mut self.machines, node)
                .start()
                .map_err(|error| error.to_string())?;
        }
        self.start_service(lost.database);
        self.start_service(lost.mail);
        self.hold(
            "the former primary does not get the name back",
            DEMOTION_TIME,
            follows,
        )?;
        self.hold("the site that has returned follows, too", 1000, |run| {
            run.all_answer(DATABASE.name, left.database)
        })?;
        self.until_status(survivor, "two primaries are a problem", |overview| {
            has_problem(overview, "TWO_PRIMARIES")
        })?;
        self.net
            .services
            .fail(ip(lost.database), Failure::Refuses, u64::MAX);
        self.until("all nodes follow the cluster", STEP_MAX, |run| {
            run.alone().is_empty()
        })?;
        // The mail server ends its recovery wait.
        self.hold("the name stays", 2 * STEP_MAX, follows)
    }

    /// Stops the calls and the probes of one site to the other. A firewall `rejects` the calls, or else the link loses them.
    fn break_link(&self, from: Place, to: Place, rejects: bool) {
        let broken = Link {
            rejects,
            cut: !rejects,
            ..Link::default()
        };
        for node in self.nodes_at(from) {
            for other in self.nodes_at(to) {
                self.faults.set_link(node, other, broken);
            }
            self.net.services.hide(node, ip(to.database));
            self.net.services.hide(node, ip(to.mail));
        }
    }

    fn repair_link(&mut self) -> Result<(), String> {
        self.net.services.reveal();
        self.heal()
    }

    fn start_service(&self, last: u8) {
        self.net.services.fail(ip(last), Failure::Refuses, 0);
    }

    /// Asks `node` for the status until it is as `wanted`.
    fn until_status(
        &mut self,
        node: Site,
        what: &str,
        wanted: fn(&Overview) -> bool,
    ) -> Result<(), String> {
        let operator = self.operator([]).map_err(|error| error.to_string())?;
        let channel = operator
            .nodes
            .into_iter()
            .zip(1..)
            .find(|(_, id)| *id == node);
        let mut client = ClusterServiceClient::new(channel.ok_or("no such node")?.0);
        let asking = self.spawn(async move {
            loop {
                let answer = timeout(2 * CALL_TIME, client.status(StatusRequest::default())).await;
                if let Ok(Ok(status)) = answer
                    && status.get_ref().overview.as_ref().is_some_and(wanted)
                {
                    return;
                }
                sleep(Duration::from_millis(500)).await;
            }
        });
        self.until(
            &format!("the status of n{node} says: {what}"),
            STEP_MAX,
            |_| asking.is_finished(),
        )
    }

    /// The index of the newest membership, and its voters.
    fn votes(&self) -> (u64, BTreeSet<Site>) {
        newest_state(&self.machines).map_or_else(Default::default, |applied| {
            let index = applied
                .membership
                .log_id()
                .map_or(0, |written| written.index);
            (index, applied.membership.voter_ids().collect())
        })
    }

    /// A voter of each site, and the witness.
    fn leaders_of_each_place(&self) -> Vec<Site> {
        let (_, voters) = self.votes();
        let places = [self.nodes_at(PARIS), self.nodes_at(BERLIN), vec![WITNESS]];
        let first_voter = |nodes: Vec<Site>| nodes.into_iter().find(|node| voters.contains(node));
        places.into_iter().filter_map(first_voter).collect()
    }

    fn has_witness(&self) -> bool {
        self.machines.iter().any(Machine::is_witness)
    }

    fn nodes_at(&self, place: Place) -> Vec<Site> {
        let is_there = |machine: &&Machine| {
            machine
                .site()
                .is_some_and(|site| site.as_str() == place.name)
        };
        self.machines
            .iter()
            .filter(is_there)
            .map(|machine| machine.id)
            .collect()
    }

    fn site_answers(&self, place: Place, name: &Name, last: u8) -> bool {
        self.nodes_at(place)
            .into_iter()
            .all(|node| self.answers(node, name.name, last))
    }

    fn names_are_in_berlin(&self) -> bool {
        self.all_answer(DATABASE.name, BERLIN.database) && self.all_answer(MAIL.name, BERLIN.mail)
    }
}

fn has_problem(overview: &Overview, code: &str) -> bool {
    overview.problems.iter().any(|problem| problem.code == code)
}
