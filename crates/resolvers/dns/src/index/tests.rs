use super::*;
use crate::answer::tests::{LAN, LOOPBACK, leases::with_leases, query, try_apply, zones};
use crate::{ShortNames, answer};
use dnsmasq::Settings;
use hickory_proto::op::Edns;
use hosts::failover::{Check, FailoverCommand, Fault, Judgement, Mode, OwnVerdicts};
use hosts::failover::{Policy, SetFailover, Site, Timing};
use hosts::{Aliases, Command, ConflictMode, HostFields, HostPatch, Projection, Row, Ttl};
use test_support::{SeededRng, seed, size};

/// With short names, names of leases, zones and a reverse name.
const NAMES: &str =
    "nas nas.lan tv tv.lan phone.lan x.nas.lan db.lan lan a.b.lan 1.0.0.10.in-addr.arpa";
const ADDRESSES: [&str; 4] = ["A 10.0.0.1", "A 10.0.0.2", "A 10.0.1.1", "AAAA fd00::1"];

#[test]
fn the_answers_are_those_of_the_ordered_maps_after_any_changes() {
    let (rng, leases) = (&mut SeededRng::from(seed()), with_leases(""));
    let (mut indexed, mut moved) = (0, 0);
    for _ in 0..size(8, 100) {
        let (mut hosts, site) = (Projection::new(), site(rng));
        let (mut index, mut settings) = (Index::new(Arc::new(leases.clone())), "");
        for _ in 0..100 {
            for _ in 0..=rng.below(2) {
                let command = command(rng, &hosts);
                drop(try_apply(&mut hosts, &command));
            }
            if rng.below(20) == 0 {
                settings = rng.pick(&["", "expand-hosts\ndomain=lan"]);
            }
            let own = OwnVerdicts {
                node: 1,
                name: "attic".into(),
                site: site.clone(),
                since: hosts.last_stamp(),
                verdicts: Vec::new(),
                offset: 0,
                request: "rejoin".parse().unwrap(),
            };
            let own = Arc::new(own.judged(&hosts, &judgements(rng, &hosts), own.since));
            let served = Arc::new(hosts.clone()).served(&rng.pick(&[None, Some(own)]));
            moved += served.serial_offset();
            let view = View::new(&served, site.as_ref(), zones())
                .with_leases(rng.pick(&[Arc::default(), Arc::clone(leases.leases())]))
                .with_short_names(ShortNames::of(&Settings::of_file(settings)));
            index.follow(Arc::new(view.clone()));
            let is_complete = index.fill(rng.pick(&[0, 3, 1000]));
            for name in NAMES.split(' ') {
                let has_entry = index.rows(name).is_some();
                assert!(
                    !is_complete || has_entry == Entry::of(&view, name).is_some(),
                    "{name}"
                );
                indexed += usize::from(has_entry);
                for kind in ["A", "AAAA", "ANY", "TXT", "PTR", "SOA"] {
                    let name = rng.pick(&[name.to_owned(), name.to_uppercase()]);
                    let mut request = query(&format!("{name}. {kind}"));
                    request.edns = rng.pick(&[None, Some(Edns::new())]);
                    let (bytes, asker) = (request.to_vec().unwrap(), rng.pick(&[LAN, LOOPBACK]));
                    let (mut ordered, mut hashed) = (Vec::new(), Vec::new());
                    answer(&bytes, &view, asker, &mut ordered);
                    index.answer(&bytes, asker, &mut hashed);
                    assert_eq!(hashed, ordered, "{name} {kind}");
                }
            }
        }
    }
    assert!(indexed > 2000 && moved > 0, "{indexed} {moved}");
}

#[test]
fn a_small_change_takes_few_steps_and_a_large_or_restored_one_begins_again() {
    let view = |hosts: &Projection| Arc::new(View::new(hosts, None, zones()));
    let mut hosts = Projection::new();
    let mut index = Index::new(view(&hosts));
    for (count, is_small) in [(5000, false), (5001, true), (100_000, false)] {
        let row = |n| HostFields::parse_record(&format!("h{n}.lan"), "A", "10.0.0.1").unwrap();
        let import = Command::ImportHosts {
            rows: (hosts.len()..count).map(|n| row(n).into()).collect(),
            mode: ConflictMode::Skip,
            delete_all: false,
            records: None,
        };
        try_apply(&mut hosts, &import).unwrap();
        index.follow(view(&hosts));
        assert_eq!(
            (index.entries.is_empty(), index.fill(2)),
            (!is_small, is_small)
        );
        assert!(index.fill(usize::MAX) && index.entries.len() == count);
    }
    // A table is at most 7/8 full, and has a further byte for each place.
    assert!(index.entries.capacity() / 7 * 8 * (size_of::<Entry>() + 1) <= 4 << 20);
    let copy = |row| match row {
        Row::Host(host) => Row::Host(Arc::new(Host::clone(&host))),
        other => other,
    };
    let restored = Projection::restore(hosts.position(), hosts.rows().map(copy)).unwrap();
    assert!(index.follow(view(&restored)).is_some() && index.entries.is_empty());
}

fn site(rng: &mut SeededRng) -> Option<Site> {
    Site::parse_optional(rng.pick(&["", "", "berlin", "paris"])).unwrap()
}

fn judgements(rng: &mut SeededRng, hosts: &Projection) -> Vec<Judgement> {
    let each = hosts.targets().into_keys().map(|target| Judgement {
        target,
        fault: rng.pick(&[None, Some(Fault::Timeout)]),
        observations: Vec::new(),
    });
    each.collect()
}

/// A command, which the rules may reject.
fn command(rng: &mut SeededRng, hosts: &Projection) -> Command {
    let names = Vec::from_iter(NAMES.split(' ').map(|it| Hostname::parse(it).unwrap()));
    let row = |name: &str, data: &str| {
        let (kind, data) = data.split_once(' ').unwrap();
        HostFields::parse_record(name, kind, data).unwrap()
    };
    let mut new = row(rng.pick(&names).as_str(), rng.pick(&ADDRESSES));
    let id = hosts.by_id().keys().nth(rng.below(hosts.by_id().len() + 1));
    let (mut patch, expected) = (HostPatch::default(), None);
    match (rng.below(12), id.copied()) {
        (0..3, Some(id)) => return Command::DeleteHost { id, expected },
        (3..6, Some(id)) => {
            match rng.below(4) {
                0 => patch.enabled = Some(rng.below(2) == 0),
                1 => patch.ttl = Some(Ttl::new(rng.pick(&[7, 900]))),
                2 => patch.hostname = Some(new.hostname),
                _ => patch.aliases = Aliases::new(vec![new.hostname]).ok(),
            }
            return Command::UpdateHost {
                id,
                patch,
                expected,
            };
        }
        (6, _) => return Command::Judge(judgements(rng, hosts)),
        (7, _) => {
            let pools = ADDRESSES.map(|it| Vec::from_iter(row("a", it).address()));
            let (probe, timing) = (
                "tcp:80".parse().unwrap(),
                Timing::from_millis(None, None).unwrap(),
            );
            let check = Some(Check { probe, timing });
            let set = SetFailover::new(
                new.hostname,
                site(rng),
                pools[..2].into(),
                check,
                Mode::Autonomous,
            );
            return Command::Failover(FailoverCommand::Set(set.unwrap()));
        }
        (8, _) => new = row(new.hostname.as_str(), rng.pick(&["TXT t", "CNAME www.lan"])),
        (9, _) => {
            new = row(
                rng.pick(&["*.lan", "*.nas.lan", "www.lan", "tv"]),
                "CNAME db.lan",
            )
        }
        _ => new.policy = Policy::new(site(rng), None),
    }
    Command::AddHost(new)
}
