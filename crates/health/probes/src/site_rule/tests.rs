use super::super::report::Report;
use super::super::rule::unobserved;
use super::super::test_support::{Names, name, target};
use super::*;
use hosts::FormatLevel;
use hosts::failover::{Fault, Mode, Opinion};

const BERLIN: &str = "10.1.0.21";
const PARIS: &str = "10.2.0.21";

/// The opinions while only the link between the sites is cut.
const CUT: &str = "berlin:ud paris:du :uu";

/// A leader with one name without a site, which prefers [`BERLIN`].
struct Leader {
    names: Names,
    rule: SiteRule,
    start: Instant,
    /// Each verdict, as `SECOND TARGET up`.
    verdicts: Vec<String>,
}

impl Leader {
    fn with(mode: Mode, format: u32) -> Self {
        let mut names = Names::default();
        names.raise(format);
        names.set_mode(None, &[&[BERLIN], &[PARIS]], mode);
        Self {
            names,
            rule: SiteRule::default(),
            start: Instant::now(),
            verdicts: Vec::new(),
        }
    }

    fn autonomous() -> Self {
        Self::with(Mode::Autonomous, FormatLevel::SITE_VERDICTS)
    }

    /// Applies the rule once per second. Each word of `members` is a member: its site, and a letter for each address.
    fn run(&mut self, seconds: u64, members: &str) {
        let reports: Vec<_> = members.split(' ').map(report).collect();
        let members = reports.iter().map(|report| Member {
            name: "attic",
            report: Some(report),
        });
        let members: Vec<_> = members.collect();
        for _ in 0..seconds {
            while self.step(&members) {}
            self.names.now += Duration::from_secs(1);
        }
    }

    /// Commits the verdicts that are due. Returns whether there were any.
    fn step(&mut self, members: &[Member<'_>]) -> bool {
        let (hosts, now) = (&self.names.hosts, self.names.now);
        let targets = hosts.targets();
        let mut due = self.rule.due(hosts, &targets, members, self.start + now);
        due.extend(unobserved(&targets, members));
        if due.is_empty() {
            return false;
        }
        for judgement in &due {
            let result = if judgement.is_up() { "up" } else { "down" };
            let verdict = format!("{} {} {result}", now.as_secs(), judgement.target);
            self.verdicts.push(verdict.replace(" tcp:1", ""));
        }
        self.names.judge(due);
        true
    }

    /// The answers in Berlin, in Paris and without a site.
    fn answers(&self) -> [String; 3] {
        ["berlin", "paris", ""].map(|site| {
            let site = Site::parse_optional(site).unwrap();
            let addresses = self.names.hosts.select(&name(), site.as_ref()).addresses();
            addresses[0].to_string()
        })
    }

    fn has_site_verdicts(&self) -> bool {
        let mut verdicts = self.names.hosts.verdicts();
        verdicts.any(|verdict| verdict.target.site.is_some())
    }
}

/// `u`: up, `d`: down, `x`: not allowed. The node of the site `cloud` is a witness.
fn report(word: &str) -> Report {
    let (site, letters) = word.split_once(':').unwrap();
    let mut report = Report::new(Site::parse_optional(site).unwrap(), site == "cloud");
    let shared = [BERLIN, PARIS].map(|address| target(address, "tcp:1"));
    for (target, letter) in shared.iter().zip(letters.chars()) {
        let opinion = match letter {
            'u' => Opinion::Up,
            'd' => Opinion::Down(Fault::Refused),
            _ => Opinion::NotAllowed,
        };
        report.opinions.insert(target.clone(), opinion);
    }
    shared
        .iter()
        .for_each(|target| report.repeat_for_site(target));
    report
}

#[test]
fn in_a_cut_each_site_leaves_the_address_that_it_cannot_reach_and_returns_after_the_wait() {
    let mut leader = Leader::autonomous();
    leader.run(10, CUT);
    assert_eq!(leader.answers(), [BERLIN, PARIS, BERLIN]);

    leader.run(40, "berlin:uu paris:uu :uu");
    let expected = [
        "2 10.1.0.21 in paris down",
        "2 10.2.0.21 in berlin down",
        "40 10.1.0.21 in paris up",
        "40 10.2.0.21 in berlin up",
    ];
    assert_eq!(leader.verdicts, expected);
    assert_eq!(leader.answers(), [BERLIN; 3]);
    assert!(!leader.has_site_verdicts());
}

#[test]
fn other_names_and_clusters_with_an_older_member_keep_one_verdict() {
    for (mode, format) in [
        (Mode::Failback, 17),
        (Mode::STAY, 17),
        (Mode::Autonomous, 16),
    ] {
        let mut leader = Leader::with(mode, format);
        leader.run(10, CUT);
        assert_eq!(leader.answers(), [BERLIN; 3], "{mode:?} at {format}");
        assert_eq!(leader.verdicts, [""; 0]);
    }
}

#[test]
fn a_site_that_notices_a_common_failure_first_gets_no_verdict_of_its_own() {
    let mut leader = Leader::autonomous();
    leader.run(1, "berlin:uu paris:du :uu");
    leader.run(9, "berlin:du paris:du :du");
    leader.run(1, "berlin:du paris:uu :du");
    leader.run(40, "berlin:uu paris:uu :uu");
    assert_eq!(leader.verdicts, ["1 10.1.0.21 down", "41 10.1.0.21 up"]);
}

#[test]
fn a_site_that_is_outvoted_keeps_the_address_that_it_reaches() {
    let mut leader = Leader::autonomous();
    leader.run(1, "berlin:uu paris:du paris:du");
    let expected = ["0 10.1.0.21 down", "0 10.1.0.21 in berlin up"];
    assert_eq!(leader.verdicts, expected);
    assert_eq!(leader.answers(), [BERLIN, PARIS, PARIS]);

    leader.run(1, "berlin:du paris:du paris:du");
    assert_eq!(leader.answers(), [PARIS; 3]);
    assert!(!leader.has_site_verdicts());
}

#[test]
fn a_recovery_for_the_others_does_not_return_a_site_that_is_cut_off() {
    let mut leader = Leader::autonomous();
    leader.run(1, "berlin:dd paris:du :du");
    for _ in 0..40 {
        leader.run(1, CUT);
        assert_eq!(leader.answers()[1], PARIS);
    }
    assert_eq!(leader.answers(), [BERLIN, PARIS, BERLIN]);
}

#[test]
fn a_site_without_a_healthy_answer_takes_a_recovered_address_without_the_wait() {
    let mut leader = Leader::autonomous();
    leader.run(5, CUT);
    leader.run(1, "berlin:uu paris:ud :ud");
    assert_eq!(leader.answers(), [BERLIN; 3]);
}

#[test]
fn one_node_of_two_does_not_move_its_site() {
    let mut leader = Leader::autonomous();
    leader.run(10, "berlin:uu paris:du paris:uu");
    assert_eq!(leader.verdicts, [""; 0]);
}

#[test]
fn a_site_of_witnesses_and_one_that_may_not_probe_follow_the_cluster() {
    let mut leader = Leader::autonomous();
    leader.run(10, "berlin:uu berlin:uu paris:xx cloud:dd");
    assert_eq!(leader.verdicts, [""; 0]);
    leader.run(1, "berlin:du berlin:du paris:xx cloud:dd");
    assert_eq!(leader.answers(), [PARIS; 3]);
}

#[test]
fn the_verdicts_of_a_site_end_with_its_last_node() {
    for outvoted in ["berlin:du berlin:du paris:uu", CUT] {
        let mut leader = Leader::autonomous();
        leader.run(5, outvoted);
        assert!(leader.has_site_verdicts());
        leader.run(1, ":du :du");
        assert!(!leader.has_site_verdicts(), "{outvoted}");
    }
}

#[test]
fn a_target_that_a_list_of_the_site_has_too_keeps_the_verdict_of_that_site() {
    let mut leader = Leader::autonomous();
    let berlin = Site::parse_optional("berlin").unwrap();
    leader.names.set_other(berlin, &[&[BERLIN]]);
    leader.run(5, "berlin:uu paris:du paris:du");
    assert_eq!(leader.answers(), [BERLIN, PARIS, PARIS]);
    let expected = ["0 10.1.0.21 down", "0 10.1.0.21 in berlin up"];
    assert_eq!(leader.verdicts, expected);
}
