//! Resolvers with consent: the last edit of a name counts, and the entries that it replaces are disabled.

use std::collections::BTreeSet;

use findings::faults::following::SkipReason;
use hosts::failover::Site;
use hosts::trust::{Router, RouterKind, Setting, SettingChange, TrustCommand};
use hosts::{Aliases, Command, Host, HostEdit, HostFields, Mac, Owner, Tag, Tags, Timestamp};

use super::{Cluster, DHCP, entries, host, skipped};
use crate::{Consent, Follower, Memory, Obstacles, Occasion, Plan, Transient, plan, release};

/// A followed dnsmasq with its node and its job.
pub(super) struct Resolver {
    pub(super) owner: Owner,
    pub(super) lines: Vec<String>,
    consent: Consent,
    occasion: Occasion,
    memory: Memory,
}

impl Resolver {
    /// A resolver with consent after its first reading. `options` are separated by spaces.
    pub(super) fn new(name: &str, options: &str, cluster: &mut Cluster) -> Self {
        Self::with(Consent::Given(Obstacles::default()), name, options, cluster)
    }

    fn with(consent: Consent, name: &str, options: &str, cluster: &mut Cluster) -> Self {
        let mut resolver = Self {
            owner: Owner::of_resolver(name),
            lines: Vec::new(),
            consent,
            occasion: Occasion::NoMemory,
            memory: Memory::default(),
        };
        resolver.save(options, cluster);
        resolver
    }

    /// Replaces its file.
    pub(super) fn save(&mut self, options: &str, cluster: &mut Cluster) -> Plan {
        self.lines = options.split_whitespace().map(str::to_owned).collect();
        self.run(cluster)
    }

    /// Runs the follower and the job until both rest, and returns the last plan.
    pub(super) fn run(&mut self, cluster: &mut Cluster) -> Plan {
        for _ in 0..10 {
            let planned = self.plan(cluster);
            let revision = cluster.hosts.revision();
            cluster
                .by_follower(&self.owner, &planned, revision)
                .unwrap();
            if planned.is_preparation {
                continue;
            }
            let has_learned = self.memory != planned.memory;
            self.memory = planned.memory.clone();
            self.occasion = Occasion::Reading;
            if planned.outdated.is_ready && !planned.outdated.keys.is_empty() {
                self.disable(&planned.outdated.keys);
            } else if planned.edits.is_empty() && !has_learned {
                return planned;
            }
        }
        panic!("the plans do not end: {:?}", self.lines);
    }

    fn plan(&self, cluster: &Cluster) -> Plan {
        let follower = Follower {
            owner: &self.owner,
            site: None,
            consent: &self.consent,
            occasion: self.occasion,
            is_settled: true,
            memory: &self.memory,
            lost_at_boot: &Transient::new(),
            node_addresses: &[],
        };
        let options = format!("{DHCP} {}", self.lines.join(" "));
        plan(&entries(&options), &cluster.hosts, follower)
    }

    fn disable(&mut self, keys: &BTreeSet<String>) {
        let names = BTreeSet::from_iter(keys.iter().filter_map(|key| key.split(' ').next()));
        let has_name = |line: &str| line.split(['=', ',', '/']).any(|word| names.contains(word));
        self.lines.retain(|line| !has_name(line));
    }

    fn file(&self) -> String {
        self.lines.join(" ")
    }
}

impl Cluster {
    pub(super) fn rows_named(&self, name: &str) -> Vec<Host> {
        let rows = self.hosts.stored_at(&name.parse().unwrap());
        rows.into_iter().map(|row| (**row).clone()).collect()
    }

    /// Releases the host of `name`, and edits it.
    pub(super) fn edit(&mut self, name: &str, edit: impl FnOnce(&mut HostFields)) {
        self.by_user(release(&self.rows_named(name))).unwrap();
        let Host { id, mut fields, .. } = self.rows_named(name).remove(0);
        edit(&mut fields);
        self.by_user(vec![HostEdit::Replace { id, fields }])
            .unwrap();
    }

    pub(super) fn set_address(&mut self, name: &str, address: &str) {
        self.edit(name, |row| row.data = host(name, address).data);
    }

    fn add_router(&mut self, name: &str, site: &str) {
        let router = Router {
            name: name.into(),
            address: ([10, 1, 0, 1], 53).into(),
            kind: RouterKind::Other,
            site: Some(Site::parse(site).unwrap()),
            domains: vec!["lan".into()],
            login: None,
        };
        let change = SettingChange::Put(Setting::Router(router.into()));
        let command = Command::Trust(TrustCommand::Configure(change));
        self.commit("admin:root".parse().unwrap(), "cli", &command)
            .unwrap();
    }

    fn forget_history(&mut self) {
        let rows = self.hosts.hosts().chain(self.hosts.records());
        let rows = Vec::from_iter(rows.map(|row| row.fields.clone()));
        let revision = self.hosts.revision();
        *self = Self::default();
        while self.hosts.revision() < revision {
            self.add(host("filler.lan", "10.9.9.9"));
            self.delete("filler.lan");
        }
        self.by_user(rows.into_iter().map(HostEdit::Add).collect())
            .unwrap();
    }
}

#[test]
fn a_backup_of_the_files_and_the_memory_deletes_no_later_name() {
    let mut cluster = Cluster::default();
    let lease = |name| format!("dhcp-host=02:00:00:00:00:01,{name},10.0.0.21");
    let file = format!("{NAS} {}", lease("desk"));
    let mut x = Resolver::new("x", &file, &mut cluster);
    let memory = x.memory.clone();
    let mut expected = cluster.rows();
    x.save(&format!("{NAS} {RADIO} {}", lease("pc")), &mut cluster);
    let radio = cluster.rows().pop().unwrap();

    x.memory = memory;
    x.save(&file, &mut cluster);
    expected.push(radio.replace(" resolver=x", ""));
    assert_eq!(cluster.rows(), expected);

    // The name returns with its entry.
    x.save(&format!("{file} {RADIO}"), &mut cluster);
    assert_eq!(cluster.rows().pop(), Some(radio));
}

#[test]
fn only_rows_with_consent_and_without_an_obstacle_are_movable() {
    let mut cluster = Cluster::default();
    Resolver::with(Consent::Missing, "y", RADIO, &mut cluster);
    let obstacles = Obstacles {
        by_key: [("*.apps.lan A 10.0.0.9".into(), "it is read-only".into())].into(),
        ..Obstacles::default()
    };
    let options = format!("{NAS} address=/apps.lan/10.0.0.9");
    let mut x = Resolver::with(Consent::Given(obstacles), "x", &options, &mut cluster);

    let is_movable = |cluster: &Cluster, name| cluster.rows_named(name)[0].is_movable();
    let names = ["nas.lan", "apps.lan", "*.apps.lan", "radio.lan"];
    let movable = names.map(|name| is_movable(&cluster, name));
    assert_eq!(movable, [true, false, false, false]);
    let fixed = x.run(&mut cluster).fixed.remove(0);
    assert_eq!(fixed.place, "/etc/dnsmasq.conf");
    assert_eq!(fixed.names, ["*.apps.lan", "apps.lan"]);

    x.consent = Consent::Missing;
    x.run(&mut cluster);
    assert!(!is_movable(&cluster, "nas.lan"));
}

#[test]
fn an_edit_in_the_cluster_disables_the_entries_of_all_resolvers_whatever_their_address() {
    let mut cluster = Cluster::default();
    let mut x = Resolver::new("x", &format!("{NAS} {FILES} {RADIO}"), &mut cluster);
    let mut equal = Resolver::new("y", NAS, &mut cluster);
    let mut other = Resolver::new("z", "host-record=nas.lan,10.0.0.70", &mut cluster);
    let conflict = other.run(&mut cluster);
    assert_eq!(skipped(&conflict), [("nas.lan", &SkipReason::Conflict)]);

    cluster.set_address("nas.lan", "10.0.0.17");
    for resolver in [&mut x, &mut equal, &mut other] {
        assert_eq!(resolver.run(&mut cluster).skipped, []);
    }
    assert_eq!([x.file(), equal.file(), other.file()], [RADIO, "", ""]);
    let expected = [
        "nas.lan files.lan 10.0.0.17",
        "radio.lan 10.0.0.6 resolver=x",
    ];
    assert_eq!(cluster.rows(), expected);
}

#[test]
fn the_other_names_of_a_line_reach_the_cluster_before_it_is_disabled() {
    let mut cluster = Cluster::default();
    let mut x = Resolver::new("x", "address=/apps.lan/b.lan/10.0.0.9", &mut cluster);
    cluster.edit("apps.lan", |_| {});
    assert!(!x.plan(&cluster).outdated.is_ready);

    x.run(&mut cluster);
    assert_eq!(x.file(), "");
    let expected = ["*.apps.lan", "*.b.lan", "apps.lan", "b.lan"];
    assert_eq!(
        cluster.rows(),
        expected.map(|name| format!("{name} 10.0.0.9"))
    );
}

#[test]
fn an_entry_with_an_obstacle_is_reported_and_not_listed_for_the_job() {
    let mut cluster = Cluster::default();
    let mut x = Resolver::new("x", NAS, &mut cluster);
    cluster.delete("nas.lan");
    x.consent = Consent::Given(Obstacles {
        of_all: Some("it is read-only".into()),
        ..Obstacles::default()
    });
    let outdated = x.run(&mut cluster).outdated;
    assert_eq!(
        outdated.entries[0].obstacle.as_deref(),
        Some("it is read-only")
    );
    assert!(outdated.keys.is_empty() && cluster.rows().is_empty());
}

#[test]
fn a_typed_entry_takes_its_name_from_the_cluster_and_from_another_resolver() {
    let mut cluster = Cluster::default();
    cluster.add(host("radio.lan", "10.0.0.60"));
    let mut x = Resolver::new("x", &format!("{NAS} {FILES}"), &mut cluster);
    let mut y = Resolver::new("y", "", &mut cluster);
    y.save(
        &format!("host-record=nas.lan,10.0.0.17 {RADIO}"),
        &mut cluster,
    );
    x.run(&mut cluster);

    assert_eq!(x.file(), "");
    let expected = [
        "files.lan nas.lan.",
        "nas.lan 10.0.0.17 resolver=y",
        "radio.lan 10.0.0.6 resolver=y",
    ];
    assert_eq!(cluster.rows(), expected);
}

#[test]
fn a_request_does_not_turn_a_typed_entry_into_a_conflict() {
    let mut cluster = Cluster::default();
    cluster.add(host("nas.lan", "10.0.0.7"));
    cluster.add(host("tv.lan", "10.0.0.8"));
    let in_conflict = "host-record=tv.lan,10.0.0.18";
    let mut x = Resolver::new("x", in_conflict, &mut cluster);

    x.occasion = Occasion::Request;
    let typed = format!("{in_conflict} host-record=nas.lan,10.0.0.17");
    x.save(&typed, &mut cluster);
    let expected = ["nas.lan 10.0.0.17 resolver=x", "tv.lan 10.0.0.8"];
    assert_eq!(cluster.rows(), expected);
}

#[test]
fn a_typed_cname_or_static_lease_replaces_that_of_another_resolver() {
    let mut cluster = Cluster::default();
    cluster.add(host("nas.lan", "10.0.0.7"));
    cluster.add(host("radio.lan", "10.0.0.6"));
    let leases = "dhcp-host=00:00:5e:00:53:01,10.0.0.11,tv.lan dhcp-host=00:00:5e:00:53:02,10.0.0.12,cam.lan";
    let mut x = Resolver::new("x", &format!("{FILES} {leases}"), &mut cluster);
    let mut y = Resolver::new("y", "", &mut cluster);
    let typed = "cname=files.lan,radio.lan dhcp-host=00:00:5e:00:53:09,10.0.0.11,tv.lan \
        dhcp-host=00:00:5e:00:53:02,10.0.0.13,door.lan";
    assert_eq!(y.save(typed, &mut cluster).skipped, []);
    x.run(&mut cluster);

    assert_eq!(x.file(), "");
    let expected = [
        "door.lan door 10.0.0.13 00:00:5e:00:53:02 resolver=y",
        "files.lan radio.lan. resolver=y",
        "nas.lan 10.0.0.7",
        "radio.lan 10.0.0.6",
        "tv.lan tv 10.0.0.11 00:00:5e:00:53:09 resolver=y",
    ];
    assert_eq!(cluster.rows(), expected);
}

#[test]
fn a_row_with_further_fields_gets_the_typed_address_and_stays_in_the_cluster() {
    let mut cluster = Cluster::default();
    cluster.add(HostFields {
        mac: Some(Mac::parse("00:00:5e:00:53:01").unwrap()),
        ..host("nas.lan", "10.0.0.70")
    });
    cluster.add(host("radio.lan", "fd00::6"));
    cluster.add(host("tv.lan", "10.0.0.80"));
    cluster.edit("tv.lan", |row| {
        row.aliases = Aliases::new(vec!["tv".parse().unwrap()]).unwrap();
    });
    let mut x = Resolver::new("x", "", &mut cluster);
    x.save(
        &format!("{NAS} {RADIO} host-record=tv.lan,10.0.0.8"),
        &mut cluster,
    );

    assert_eq!(x.file(), "");
    let expected = [
        "nas.lan 10.0.0.7 00:00:5e:00:53:01",
        "radio.lan 10.0.0.6",
        "radio.lan fd00::6",
        "tv.lan tv 10.0.0.8",
    ];
    assert_eq!(cluster.rows(), expected);
}

#[test]
fn a_name_of_another_writer_or_with_an_expiry_time_remains_a_conflict() {
    let edits: [fn(&mut HostFields); 3] = [
        |row| row.tags = Tags::new(vec![Tag::parse("applied-by:git").unwrap()]).unwrap(),
        |row| row.tags = Tags::new(vec![Tag::parse("tsig:k8s").unwrap()]).unwrap(),
        |row| row.expires = Some(Timestamp::from_millis(1_800_000_900_000)),
    ];
    for edit in edits {
        let mut cluster = Cluster::default();
        let mut row = host("nas.lan", "10.0.0.70");
        edit(&mut row);
        cluster.add(row);
        let mut x = Resolver::new("x", "", &mut cluster);
        let planned = x.save(NAS, &mut cluster);
        assert_eq!(skipped(&planned), [("nas.lan", &SkipReason::Conflict)]);
    }
}

#[test]
fn a_resolver_at_another_site_keeps_its_names() {
    let mut cluster = Cluster::default();
    cluster.add_router("gw", "paris");
    let mut remote = Resolver::new("gw", "", &mut cluster);
    remote.owner = Owner::of_router("gw");
    let mut x = Resolver::new("x", "", &mut cluster);
    remote.save("host-record=nas.lan,10.1.0.7", &mut cluster);
    x.save(NAS, &mut cluster);
    remote.save("host-record=nas.lan,10.1.0.8", &mut cluster);

    let planned = x.run(&mut cluster);
    assert_eq!(skipped(&planned), [("nas.lan", &SkipReason::Conflict)]);
    remote.save("", &mut cluster);
    x.run(&mut cluster);
    assert_eq!(cluster.rows(), ["nas.lan 10.0.0.7 resolver=x"]);
}

#[test]
fn a_deployed_old_file_brings_only_its_new_lines_also_without_the_history() {
    for forgets in [false, true] {
        let mut cluster = Cluster::default();
        let old = format!("{NAS} host-record=cam.lan,10.0.0.5");
        let mut x = Resolver::new("x", &old, &mut cluster);
        cluster.set_address("nas.lan", "10.0.0.17");
        cluster.delete("cam.lan");
        x.run(&mut cluster);
        if forgets {
            cluster.forget_history();
        }

        x.save(&format!("{old} {FILES} {RADIO}"), &mut cluster);
        assert_eq!(x.file(), RADIO);
        let expected = [
            "files.lan nas.lan.",
            "nas.lan 10.0.0.17",
            "radio.lan 10.0.0.6 resolver=x",
        ];
        assert_eq!(cluster.rows(), expected);
    }
}

#[test]
fn a_deleted_cname_is_an_old_copy_also_beside_a_new_address_of_its_host() {
    let mut cluster = Cluster::default();
    let mut x = Resolver::new("x", &format!("{NAS} {FILES}"), &mut cluster);
    cluster.edit("nas.lan", |row| row.aliases = Aliases::default());
    x.run(&mut cluster);
    x.save(
        &format!("host-record=nas.lan,10.0.0.17 {FILES}"),
        &mut cluster,
    );
    assert_eq!(cluster.rows(), ["nas.lan 10.0.0.17"]);

    // A host that was deleted as a whole may return with its CNAME.
    x.save(&format!("{RADIO} cname=music.lan,radio.lan"), &mut cluster);
    cluster.delete("radio.lan");
    x.run(&mut cluster);
    x.save(
        "host-record=radio.lan,10.0.0.16 cname=music.lan,radio.lan",
        &mut cluster,
    );
    assert_eq!(
        cluster.rows()[1],
        "radio.lan music.lan 10.0.0.16 resolver=x"
    );
}

#[test]
fn a_cname_is_an_old_copy_also_if_its_alias_has_become_a_host_before_its_end() {
    let mut cluster = Cluster::default();
    cluster.add(host("tv.lan", "10.0.0.8"));
    let mut x = Resolver::new("x", &format!("{NAS} {FILES}"), &mut cluster);
    x.occasion = Occasion::Replacement;
    x.save("", &mut cluster);
    let mut y = Resolver::new("y", "", &mut cluster);
    y.save("cname=files.lan,tv.lan", &mut cluster);
    y.save("", &mut cluster);

    let mut z = Resolver::new("z", "", &mut cluster);
    z.save(FILES, &mut cluster);
    assert_eq!(z.file(), "");
    assert_eq!(cluster.rows(), ["nas.lan 10.0.0.7", "tv.lan 10.0.0.8"]);
}

#[test]
fn a_host_stays_with_its_resolver_if_its_cname_becomes_an_old_copy() {
    let mut cluster = Cluster::default();
    cluster.add(host("nas.lan", "10.0.0.7"));
    let mut x = Resolver::new("x", FILES, &mut cluster);
    cluster.delete("files.lan");
    x.save(&format!("{RADIO} cname=files.lan,radio.lan"), &mut cluster);
    let planned = x.save(&format!("{RADIO} {FILES}"), &mut cluster);

    assert_eq!((x.file().as_str(), planned.repeated.len()), (RADIO, 0));
    let expected = [
        "files.lan radio.lan.",
        "nas.lan 10.0.0.7",
        "radio.lan 10.0.0.6 resolver=x",
    ];
    assert_eq!(cluster.rows(), expected);
}

#[test]
fn a_cname_stays_if_the_job_disables_its_host_first() {
    let mut cluster = Cluster::default();
    let mut x = Resolver::new("x", &format!("{NAS} {FILES}"), &mut cluster);
    cluster.set_address("nas.lan", "10.0.0.17");
    x.run(&mut cluster);
    x.save("host-record=nas.lan,10.0.0.27", &mut cluster);
    cluster.set_address("nas.lan", "10.0.0.37");

    // A replacement gets the first file, and reads it again while only the host is disabled.
    let mut y = Resolver::new("y", "", &mut cluster);
    y.lines = vec![NAS.to_owned(), FILES.to_owned()];
    y.memory = y.plan(&cluster).memory;
    y.save(FILES, &mut cluster);
    assert_eq!(y.file(), "");
    assert_eq!(cluster.rows(), ["files.lan nas.lan.", "nas.lan 10.0.0.37"]);
}

#[test]
fn a_cname_moves_with_a_host_that_lives_on_another_resolver() {
    let mut cluster = Cluster::default();
    let mut x = Resolver::new("x", NAS, &mut cluster);
    let mut y = Resolver::new("y", &format!("{NAS} {FILES}"), &mut cluster);
    x.save("host-record=nas.lan,10.0.0.17", &mut cluster);
    y.run(&mut cluster);

    assert_eq!(y.file(), "");
    let expected = ["files.lan nas.lan.", "nas.lan 10.0.0.17 resolver=x"];
    assert_eq!(cluster.rows(), expected);
}

#[test]
fn an_alias_that_cannot_be_a_cname_keeps_no_other_one_from_its_host() {
    let mut cluster = Cluster::default();
    let mut x = Resolver::new("x", &format!("{NAS} {RADIO}"), &mut cluster);
    let options = format!("{NAS} {FILES} host-record=radio.lan,music.lan,10.0.0.6");
    let mut y = Resolver::new("y", &options, &mut cluster);
    cluster.add(HostFields::parse_record("music.lan", "TXT", "note").unwrap());
    let typed = "host-record=nas.lan,10.0.0.17 host-record=radio.lan,10.0.0.16";
    x.save(typed, &mut cluster);
    y.run(&mut cluster);

    assert_eq!(y.file(), "");
    assert_eq!(cluster.rows()[0], "files.lan nas.lan.");
}

#[test]
fn without_consent_a_removed_cname_stays_out_beside_another_address_of_its_host() {
    let mut cluster = Cluster::default();
    let options = format!("{NAS} {FILES}");
    let mut x = Resolver::with(Consent::Missing, "x", &options, &mut cluster);
    cluster.edit("nas.lan", |row| row.aliases = Aliases::default());
    x.run(&mut cluster);

    let planned = x.save(
        &format!("host-record=nas.lan,10.0.0.17 {FILES}"),
        &mut cluster,
    );
    assert_eq!(cluster.rows(), ["nas.lan 10.0.0.7"], "{planned:?}");
}

#[test]
fn an_old_copy_in_place_of_a_typed_entry_deletes_no_name() {
    let mut cluster = Cluster::default();
    let mut x = Resolver::new("x", NAS, &mut cluster);
    cluster.set_address("nas.lan", "10.0.0.17");
    x.run(&mut cluster);
    x.save("host-record=nas.lan,10.0.0.27", &mut cluster);
    x.save(NAS, &mut cluster);
    assert_eq!(
        (x.file(), cluster.rows()),
        (String::new(), vec!["nas.lan 10.0.0.27".into()])
    );
}

#[test]
fn a_deletion_at_the_home_disables_the_copy_of_a_sync_and_the_home_may_take_it_back() {
    let mut cluster = Cluster::default();
    let mut x = Resolver::new("x", NAS, &mut cluster);
    let mut replica = Resolver::new("y", "", &mut cluster);
    replica.save(NAS, &mut cluster);
    x.save("", &mut cluster);
    replica.run(&mut cluster);
    assert!(replica.lines.is_empty() && cluster.rows().is_empty());

    x.save(NAS, &mut cluster);
    assert_eq!(cluster.rows(), ["nas.lan 10.0.0.7 resolver=x"]);
}

#[test]
fn a_typed_entry_adopts_an_equal_row_unless_it_was_disabled_before() {
    let mut cluster = Cluster::default();
    cluster.add(host("radio.lan", "10.0.0.6"));
    let tv = "host-record=tv.lan,10.0.0.8";
    let mut x = Resolver::new("x", &format!("{NAS} {tv}"), &mut cluster);
    cluster.edit("nas.lan", |_| {});
    // A migration releases its rows, and then disables their entries itself.
    let releases = Command::Edits(release(&cluster.rows_named("tv.lan")));
    let root = "admin:root".parse().unwrap();
    cluster.commit(root, "migrate", &releases).unwrap();
    x.run(&mut cluster);
    assert_eq!(x.file(), tv);
    x.save("", &mut cluster);
    cluster.forget_history();

    let all = format!("{NAS} {tv} {RADIO}");
    assert_eq!(x.save(&all, &mut cluster).repeated.len(), 2);
    assert_eq!(x.file(), all);
    x.save("", &mut cluster);
    assert_eq!(cluster.rows(), ["nas.lan 10.0.0.7", "tv.lan 10.0.0.8"]);

    // `dns follow` is the way back.
    x.save(NAS, &mut cluster);
    x.occasion = Occasion::Request;
    x.run(&mut cluster);
    x.save("", &mut cluster);
    assert_eq!(cluster.rows(), ["tv.lan 10.0.0.8"]);
}

#[test]
fn without_consent_a_restored_file_revives_nothing_but_an_entry_can_move_between_files() {
    let mut cluster = Cluster::default();
    let both = format!("{NAS} {RADIO}");
    let mut x = Resolver::with(Consent::Missing, "x", &both, &mut cluster);
    let mut blank = Resolver::with(Consent::Missing, "y", "", &mut cluster);
    x.save(RADIO, &mut cluster);
    let planned = blank.save(NAS, &mut cluster);
    assert_eq!(skipped(&planned), [("nas.lan", &SkipReason::Removed)]);

    x.save("", &mut cluster);
    blank.save(&both, &mut cluster);
    assert_eq!(cluster.rows(), ["radio.lan 10.0.0.6 resolver=y"]);
}

#[test]
fn an_upgrade_finds_no_typed_entry() {
    let mut cluster = Cluster::default();
    cluster.add(host("nas.lan", "10.0.0.70"));
    let mut x = Resolver::new("x", "", &mut cluster);
    x.memory = Memory::default();
    let planned = x.save(NAS, &mut cluster);
    assert_eq!(skipped(&planned), [("nas.lan", &SkipReason::Conflict)]);
}

const NAS: &str = "host-record=nas.lan,10.0.0.7";
const FILES: &str = "cname=files.lan,nas.lan";
const RADIO: &str = "host-record=radio.lan,10.0.0.6";
