//! The rules, each on a cluster in memory.

mod adoption;
mod deployments;
mod histories;
mod last_edit;
mod last_edit_histories;
mod resolver;
mod stand_ins;
mod stories;

use entries::{SettingsFile, Syntax};
use findings::faults::following::SkipReason;
use hosts::{
    Actor, Address, Command, Decision, HostEdit, HostFields, HostPatch, Hostname, Owner,
    Projection, Rejection, RequestId, Revision, Stamp, Timestamp, decide,
};

use crate::Occasion::{Reading, Request, Restore};
use crate::{
    Effect, Entries, Follower, Memory, Obstacles, Occasion, Plan, Transient, plan, release,
};

const NODE_ADDRESS: &str = "10.0.0.253";

/// A leader with its state.
#[derive(Default)]
struct Cluster {
    hosts: Projection,
}

impl Cluster {
    fn commit(&mut self, by: Actor, kind: &str, command: &Command) -> Result<(), Rejection> {
        let number = self.hosts.revision().get() + 1;
        let stamp = Stamp {
            at: Timestamp::from_millis(1_800_000_000_000 + number),
            clock: None,
            by,
            from: None,
            request: RequestId::parse(&format!("{kind}-{number}")).unwrap(),
            since: None,
            fingerprint: command.fingerprint(),
            seed: u128::from(number) << 32,
        };
        if let Decision::Commit(change) = decide(&self.hosts, command, stamp)? {
            self.hosts.apply(Revision::new(number), &change).unwrap();
        }
        Ok(())
    }

    fn by_user(&mut self, edits: Vec<HostEdit>) -> Result<(), Rejection> {
        let user = "admin:alice".parse().unwrap();
        self.commit(user, "cli", &Command::Edits(edits))
    }

    fn by_follower(
        &mut self,
        owner: &Owner,
        plan: &Plan,
        since: Revision,
    ) -> Result<(), Rejection> {
        let import = Command::Edits(plan.edits.clone()).into();
        let command = Command::IfUnchanged { since, import };
        self.commit(owner.author(), plan.origin().kind(), &command)
    }

    fn add(&mut self, row: HostFields) {
        self.by_user(vec![HostEdit::Add(row)]).unwrap();
    }

    /// Takes the rows of `name` from their resolver, and deletes them.
    fn delete(&mut self, name: &str) {
        let rows = self.hosts.stored_at(&name.parse().unwrap());
        let delete = |id| HostEdit::Delete { id, expected: None };
        let deletions = rows.iter().map(|row| delete(row.id)).collect();
        let releases = release(rows.into_iter().map(|row| &**row));
        self.by_user(releases).unwrap();
        self.by_user(deletions).unwrap();
    }

    /// Commits plans for these options of a read-only dnsmasq without a stored reading, until one is empty. Returns the first that is no preparation.
    fn follow(&mut self, node: &str, options: &str, mut occasion: Occasion) -> Plan {
        let owner = Owner::of_resolver(node);
        let mut first = None;
        for _ in 0..PLANS_MAX {
            let planned = plan_for(&owner, options, &self.hosts, occasion, &Memory::default());
            self.by_follower(&owner, &planned, self.hosts.revision())
                .unwrap();
            if planned.is_preparation {
                continue;
            }
            occasion = Reading;
            if planned.edits.is_empty() {
                return first.unwrap_or(planned);
            }
            first.get_or_insert(planned);
        }
        panic!("the plans do not end");
    }

    /// Each row as `NAMES DATA [MAC] [OWNER]`, sorted.
    fn rows(&self) -> Vec<String> {
        let mut lines = Vec::new();
        for row in self.hosts.hosts().chain(self.hosts.records()) {
            let mut words: Vec<_> = row.record_sets().map(|set| set.name.to_string()).collect();
            words.push(row.data.to_string());
            words.extend(row.mac.map(|mac| mac.to_string()));
            words.extend(row.applied_by().map(str::to_owned));
            lines.push(words.join(" "));
        }
        lines.sort();
        lines
    }
}

/// A release, a split, an adoption, and an empty plan.
const PLANS_MAX: usize = 4;

fn plan_for(
    owner: &Owner,
    options: &str,
    hosts: &Projection,
    occasion: Occasion,
    memory: &Memory,
) -> Plan {
    let follower = Follower {
        owner,
        site: None,
        obstacles: &Obstacles::read_only(),
        known: None,
        occasion,
        is_settled: true,
        memory,
        lost_at_boot: &Transient::new(),
        node_addresses: &[Address::parse(NODE_ADDRESS).unwrap()],
    };
    plan(&entries(options), hosts, follower)
}

/// `options` are separated by spaces or line ends.
fn entries(options: &str) -> Entries {
    entries_in(options.replace(' ', "\n"))
}

fn entries_in(text: String) -> Entries {
    let file = SettingsFile {
        path: "/etc/dnsmasq.conf".to_owned(),
        syntax: Syntax::Dnsmasq,
        text,
        is_writable: false,
    };
    Entries::of(&[file.into()]).unwrap()
}

fn host(name: &str, address: &str) -> HostFields {
    let address = Address::parse(address).unwrap();
    HostFields::new(address, Hostname::parse(name).unwrap())
}

fn numbered(count: usize, domain: &str) -> String {
    let line = |number| {
        format!(
            "host-record=h{number}.{domain},10.0.{}.{} ",
            number / 200,
            number % 200 + 1
        )
    };
    (0..count).map(line).collect()
}

fn skipped(plan: &Plan) -> Vec<(&str, &SkipReason)> {
    let all = plan.skipped.iter();
    all.map(|entry| (entry.name.as_str(), &entry.reason))
        .collect()
}

const NAS: &str = "host-record=nas.lan,10.0.0.7";
const DHCP: &str = "dhcp-range=10.0.0.100,10.0.0.200";

#[test]
fn each_kind_of_entry_is_followed_but_no_blocked_name_and_none_of_the_machine() {
    let mut cluster = Cluster::default();
    let options = format!(
        "{DHCP} {NAS} cname=files.lan,nas.lan address=/apps.lan/10.0.0.9 dhcp-host=00:00:5e:00:53:01,10.0.0.8,tv \
         address=/ads.test/0.0.0.0 host-record=attic.lan,10.0.0.2"
    );
    let first = cluster.follow("a", &options, Request);
    assert_eq!(
        cluster.rows(),
        [
            "*.apps.lan 10.0.0.9 resolver=a",
            "apps.lan 10.0.0.9 resolver=a",
            "attic.lan 10.0.0.2 resolver=a",
            "nas.lan files.lan 10.0.0.7 resolver=a",
            "tv 10.0.0.8 00:00:5e:00:53:01 resolver=a",
        ]
    );
    assert!(
        first.effect == Effect::Adds && first.skipped.is_empty(),
        "{first:?}"
    );
}

#[test]
fn a_loopback_entry_is_reported_unless_it_is_of_localhost_or_in_a_block_list() {
    for (syntax, line) in [
        (Syntax::Dnsmasq, "address=/NAME/127.0.0.1\n"),
        (Syntax::Dnsmasq, "host-record=NAME,127.0.0.11,60\n"),
        (Syntax::Hosts, "::1 ip6-loopback NAME\n"),
        (Syntax::Unbound, "local-data: \"NAME. IN A 127.0.0.1\"\n"),
    ] {
        let reported = |names: &[&str]| {
            let file = SettingsFile {
                path: "/etc/names".to_owned(),
                syntax,
                text: names
                    .iter()
                    .map(|name| line.replace("NAME", name))
                    .collect(),
                is_writable: false,
            };
            let entries = Entries::of(&[file.into()]).unwrap();
            assert_eq!(entries.rows, [], "{line}");
            Vec::from_iter(entries.local.into_iter().map(|entry| entry.place))
        };
        let names = ["localhost", "localhost.lan", "db.localhost", "dev.lan"];
        assert_eq!(reported(&names), ["/etc/names:4"], "{line}");
        assert_eq!(reported(&["ads.test"; 50]).len(), 50, "{line}");
        assert_eq!(reported(&["ads.test"; 51]).len(), 0, "{line}");
    }
}

#[test]
fn no_entry_for_localhost_becomes_a_row() {
    let file = SettingsFile {
        path: "/etc/names".to_owned(),
        syntax: Syntax::Dnsmasq,
        text: "host-record=localhost,10.0.0.5\ncname=ip6-localhost,old.lan\naddress=/*.localhost/10.0.0.5\n\
               txt-record=localhost,text\nhost-record=nas.lan,10.0.0.7\n"
            .to_owned(),
        is_writable: false,
    };
    let entries = Entries::of(&[file.into()]).unwrap();
    assert_eq!(entries.rows.len(), 1, "{:?}", entries.rows);
}

#[test]
fn a_repeated_record_is_one_row() {
    let mut cluster = Cluster::default();
    cluster.follow("a", "address=/*.apps.lan/10.0.0.8", Request);
    let repeated = "address=/*.apps.lan/10.0.0.9 address=/*.apps.lan/10.0.0.9";
    assert_eq!(skipped(&cluster.follow("a", repeated, Reading)), []);
    assert_eq!(cluster.rows(), ["*.apps.lan 10.0.0.9 resolver=a"]);
}

#[test]
fn a_changed_or_renamed_host_keeps_its_id_and_only_a_missing_name_is_a_loss() {
    let mut cluster = Cluster::default();
    cluster.follow("a", NAS, Request);
    let id = cluster.hosts.hosts().next().unwrap().id;
    for (options, effect) in [
        (
            "host-record=nas.lan,10.0.0.7 cname=files.lan,nas.lan",
            Effect::Adds,
        ),
        ("host-record=nas.lan,10.0.0.7", Effect::Loses),
        (
            "host-record=nas.lan,10.0.0.8",
            Effect::Changes(vec![host("nas.lan", "10.0.0.8")]),
        ),
        ("host-record=store.lan,10.0.0.8", Effect::Loses),
    ] {
        assert_eq!(
            cluster.follow("a", options, Reading).effect,
            effect,
            "{options}"
        );
        assert_eq!(cluster.hosts.hosts().next().unwrap().id, id);
    }
}

#[test]
fn another_target_of_a_cname_is_a_change_but_one_address_less_or_a_lost_mac_is_a_loss() {
    let both = format!("{NAS} host-record=tv.lan,10.0.0.8");
    let lease = format!("{DHCP} dhcp-host=00:00:5e:00:53:01,10.0.0.8,tv");
    for (before, after, effect) in [
        (
            format!("{both} cname=files.lan,nas.lan"),
            format!("{both} cname=files.lan,tv.lan"),
            Effect::Changes(vec![host("files.lan", "10.0.0.8")]),
        ),
        (
            format!("{NAS} host-record=nas.lan,10.0.0.8"),
            "host-record=nas.lan,10.0.0.9".to_owned(),
            Effect::Loses,
        ),
        (
            NAS.to_owned(),
            "host-record=nas.lan,fd00::7".to_owned(),
            Effect::Loses,
        ),
        (lease, "host-record=tv,10.0.0.8".to_owned(), Effect::Loses),
    ] {
        let mut cluster = Cluster::default();
        cluster.follow("a", &before, Request);
        assert_eq!(
            cluster.follow("a", &after, Reading).effect,
            effect,
            "{after}"
        );
    }
}

#[test]
fn a_host_with_a_site_keeps_no_name_from_a_resolver() {
    let mut cluster = Cluster::default();
    cluster.add(host("nas.lan", "10.2.0.7"));
    let patch = HostPatch {
        site: Some(hosts::failover::Site::parse_optional("paris").unwrap()),
        ..HostPatch::default()
    };
    let id = cluster.hosts.hosts().next().unwrap().id;
    let expected = None;
    let update = HostEdit::Update {
        id,
        patch,
        expected,
    };
    cluster.by_user(vec![update]).unwrap();

    cluster.follow("a", NAS, Request);
    assert_eq!(
        cluster.rows(),
        ["nas.lan 10.0.0.7 resolver=a", "nas.lan 10.2.0.7"]
    );
}

#[test]
fn a_static_lease_takes_no_mac_from_another_host_and_own_ones_can_swap() {
    let mut cluster = Cluster::default();
    let leases = |tv, pc| {
        format!(
            "{DHCP} dhcp-host=00:00:5e:00:53:0{tv},10.0.0.8,tv dhcp-host=00:00:5e:00:53:0{pc},10.0.0.9,pc"
        )
    };
    cluster.follow("a", &leases(1, 2), Request);
    assert_eq!(skipped(&cluster.follow("a", &leases(2, 1), Reading)), []);

    let moved = format!("{DHCP} dhcp-host=00:00:5e:00:53:01,10.0.0.10,cam");
    let second = cluster.follow("b", &moved, Request);
    assert_eq!(skipped(&second), [("cam", &SkipReason::LeaseConflict)]);
    assert_eq!(
        cluster.rows(),
        [
            "cam 10.0.0.10 resolver=b",
            "pc 10.0.0.9 00:00:5e:00:53:01 resolver=a",
            "tv 10.0.0.8 00:00:5e:00:53:02 resolver=a"
        ]
    );
}

#[test]
fn a_static_lease_without_a_name_is_reported_unless_dhcp_is_off() {
    let lease = "dhcp-host=00:00:5e:00:53:01,10.0.0.8";
    assert_eq!(skipped_count(&format!("{DHCP} {lease}")), 1);
    assert_eq!(skipped_count(lease), 0);
}

#[test]
fn the_static_lease_of_a_node_needs_no_name() {
    let options = format!("{DHCP} dhcp-host=00:00:5e:00:53:01,{NODE_ADDRESS}");
    assert_eq!(skipped_count(&options), 0);
}

fn skipped_count(options: &str) -> usize {
    let owner = Owner::of_resolver("a");
    let hosts = Projection::default();
    let plan = plan_for(&owner, options, &hosts, Reading, &Memory::default());
    plan.skipped.len()
}

#[test]
fn a_static_lease_without_an_address_is_not_reported() {
    let options = format!("{DHCP} dhcp-host=00:00:5e:00:53:01,desk");
    assert_eq!(entries(&options).rows, []);
    assert_eq!(skipped_count(&options), 0);
}

#[test]
fn an_entry_that_the_leader_would_reject_holds_back_no_other() {
    let mut cluster = Cluster::default();
    cluster.add(HostFields::parse_record("www.lan", "TXT", "note").unwrap());
    cluster.add(host("web.lan", "10.0.0.5"));
    let first = cluster.follow("a", &format!("cname=www.lan,web.lan {NAS}"), Request);
    assert!(
        matches!(
            skipped(&first)[..],
            [("www.lan", SkipReason::Unsupported(_))]
        ),
        "{first:?}"
    );
    assert!(
        cluster
            .rows()
            .contains(&"nas.lan 10.0.0.7 resolver=a".to_owned())
    );
}

#[test]
fn a_cname_is_followed_only_if_its_chain_ends_at_a_local_name() {
    let mut cluster = Cluster::default();
    cluster.add(host("web.example.org", "10.0.0.5"));
    let options = "domain=lan cname=a.lan,web.example.org cname=b.lan,phone.lan cname=c.home,example.com cname=d.home,c.home";
    let first = cluster.follow("a", options, Request);
    let public = &SkipReason::PublicTarget;
    assert_eq!(skipped(&first), [("d.home", public), ("c.home", public)]);
    assert_eq!(cluster.hosts.records().count(), 2);
}

#[test]
fn a_loss_of_more_than_10_rows_and_more_than_half_is_held_but_a_new_domain_is_not() {
    for (before, after, domain, held) in [
        (10, 0, "lan", None),
        (11, 0, "lan", Some(11)),
        (22, 11, "lan", None),
        (21, 10, "lan", Some(11)),
        (20, 20, "home", None),
    ] {
        let mut cluster = Cluster::default();
        cluster.follow("a", &numbered(before, "lan"), Request);
        assert_eq!(
            cluster.follow("a", &numbered(after, domain), Reading).held,
            held
        );
        let rows = if held.is_some() { before } else { after };
        assert_eq!(cluster.rows().len(), rows);
    }
}

#[test]
fn a_resolver_with_more_than_10000_rows_is_not_followed() {
    for (count, is_followed) in [(10_000, true), (10_001, false)] {
        let file = SettingsFile {
            path: "/etc/dnsmasq.conf".to_owned(),
            syntax: Syntax::Dnsmasq,
            text: numbered(count, "lan").replace(' ', "\n"),
            is_writable: false,
        };
        assert_eq!(Entries::of(&[file.into()]).is_ok(), is_followed);
    }
}

#[test]
fn a_first_reading_changes_no_name_from_elsewhere_and_revives_none() {
    let mut cluster = Cluster::default();
    cluster.follow("a", &format!("{NAS} txt-record=note.lan,hello"), Request);
    cluster.delete("note.lan");

    let old = "host-record=nas.lan,10.0.0.8 txt-record=note.lan,hello host-record=pc.lan,10.0.0.9";
    let outdated = cluster.follow("b", old, Restore).outdated.entries;
    let places = Vec::from_iter(
        outdated
            .iter()
            .map(|entry| format!("{} {}", entry.name, entry.place)),
    );
    assert_eq!(
        places,
        [
            "nas.lan /etc/dnsmasq.conf:1",
            "note.lan /etc/dnsmasq.conf:2"
        ]
    );
    assert_eq!(
        cluster.rows(),
        ["nas.lan 10.0.0.7 resolver=a", "pc.lan 10.0.0.9 resolver=b"]
    );
}

#[test]
fn a_first_reading_revives_a_removed_cname_only_with_a_new_target() {
    let hosts = format!("{NAS} host-record=cam.lan,10.0.0.8");
    for (target, is_taken) in [("cam.lan", false), ("nas.lan", true), ("tv.lan", true)] {
        let mut cluster = Cluster::default();
        cluster.follow("a", &hosts, Request);
        cluster.add(host("tv.lan", "10.0.0.9"));
        cluster.add(HostFields::parse_record("files.lan", "CNAME", "cam.lan").unwrap());
        cluster.delete("files.lan");

        let options = format!("{hosts} cname=files.lan,{target}");
        let planned = cluster.follow("a", &options, Restore);
        assert_eq!(planned.outdated.entries.is_empty(), is_taken, "{target}");
        assert_eq!(
            cluster.rows_named("files.lan").is_empty(),
            !is_taken,
            "{target}"
        );
    }
}

#[test]
fn a_start_with_other_files_releases_what_they_lack_and_deletes_nothing() {
    let mut cluster = Cluster::default();
    let both = "host-record=tv.lan,10.0.0.8 host-record=pc.lan,10.0.0.5";
    cluster.follow(
        "a",
        &format!("{NAS} cname=files.lan,nas.lan {both}"),
        Request,
    );
    cluster.follow("a", &format!("{NAS} host-record=pc.lan,10.0.0.6"), Restore);
    assert_eq!(
        cluster.rows(),
        [
            "files.lan nas.lan.",
            "nas.lan 10.0.0.7 resolver=a",
            "pc.lan 10.0.0.6 resolver=a",
            "tv.lan 10.0.0.8"
        ]
    );
}

#[test]
fn a_boot_deletes_only_the_names_that_a_user_has_deleted_from_the_template() {
    let owner = Owner::of_resolver("a");
    let mut cluster = Cluster::default();
    let mut memory = Memory::default();
    let mut follow = |hosts: &str, template: &str, has_booted: bool| {
        let file = SettingsFile {
            path: dnsmasq::SYSTEM_HOSTS.to_owned(),
            syntax: Syntax::Hosts,
            text: hosts.to_owned(),
            is_writable: false,
        };
        let entries = Entries::of_generated(&[file.into()], template).unwrap();
        let mut lost_at_boot = Transient::new();
        if has_booted {
            lost_at_boot = &memory.transient - &entries.keys();
        }
        let follower = Follower {
            obstacles: &Obstacles::read_only(),
            known: None,
            is_settled: true,
            owner: &owner,
            site: None,
            occasion: Reading,
            memory: &memory,
            lost_at_boot: &lost_at_boot,
            node_addresses: &[],
        };
        let planned = plan(&entries, &cluster.hosts, follower);
        let since = cluster.hosts.revision();
        cluster.by_follower(&owner, &planned, since).unwrap();
        memory = planned.memory;
        cluster.rows()
    };

    let tv = "10.0.0.8 tv.lan\n";
    let template = format!("127.0.1.1 {{{{fqdn}}}}\n{tv}10.0.0.9\tpc.lan # old\n");
    let edited = format!("{tv}10.0.0.9 pc.lan\n10.0.0.7 nas.lan\n");
    let with_cam = format!("{edited}10.0.0.6 cam.lan\n");
    assert_eq!(follow(&with_cam, &template, false).len(), 4);
    assert_eq!(follow(&edited, tv, false).len(), 3);
    assert_eq!(
        follow(tv, tv, true),
        ["nas.lan 10.0.0.7", "tv.lan 10.0.0.8 resolver=a"]
    );
}

#[test]
fn machines_with_long_or_equal_names_have_different_owners() {
    let long = "n".repeat(60);
    let owners = [
        Owner::of_resolver("hall"),
        Owner::of_router("hall"),
        Owner::of_resolver(&format!("{long}1")),
        Owner::of_resolver(&format!("{long}2")),
        Owner::of_router("fd00::1"),
        Owner::of_router("fd00:1::"),
    ];
    assert_eq!(std::collections::BTreeSet::from_iter(&owners).len(), 6);
    for owner in owners {
        assert_eq!(owner.tag().as_str(), format!("applied-by:{owner}"));
        assert!(owner.author().to_string().starts_with("admin:resolver."));
    }
}
