//! The last edit of a name counts, and the entries that it replaces are disabled.

use findings::faults::following::SkipReason;
use hosts::failover::Site;
use hosts::trust::{Router, RouterKind, Setting, SettingChange, TrustCommand};
use hosts::{Aliases, Command, Host, HostEdit, HostFields, Mac, Owner, Tag, Tags, Timestamp};

use super::resolver::Resolver;
use super::{Cluster, host, skipped};
use crate::{Obstacles, Occasion, release};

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

    pub(super) fn forget_history(&mut self) {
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
fn only_rows_without_an_obstacle_are_movable() {
    let mut cluster = Cluster::default();
    Resolver::with(Obstacles::read_only(), "y", RADIO, &mut cluster);
    let obstacles = Obstacles {
        by_key: [("*.apps.lan A 10.0.0.9".into(), "it is read-only".into())].into(),
        ..Obstacles::default()
    };
    let options = format!("{NAS} address=/apps.lan/10.0.0.9");
    let mut x = Resolver::with(obstacles, "x", &options, &mut cluster);

    let is_movable = |cluster: &Cluster, name| cluster.rows_named(name)[0].is_movable();
    let names = ["nas.lan", "apps.lan", "*.apps.lan", "radio.lan"];
    let movable = names.map(|name| is_movable(&cluster, name));
    assert_eq!(movable, [true, false, false, false]);
    let fixed = x.run(&mut cluster).fixed.remove(0);
    assert_eq!(fixed.place, "/etc/dnsmasq.conf");
    assert_eq!(fixed.names, ["*.apps.lan", "apps.lan"]);

    x.obstacles = Obstacles::read_only();
    x.run(&mut cluster);
    assert!(!is_movable(&cluster, "nas.lan"));
}

#[test]
fn an_edit_in_the_cluster_disables_the_entries_of_all_resolvers() {
    let mut cluster = Cluster::default();
    let mut x = Resolver::new("x", &format!("{NAS} {FILES} {RADIO}"), &mut cluster);
    let mut equal = Resolver::new("y", NAS, &mut cluster);

    cluster.set_address("nas.lan", "10.0.0.17");
    for resolver in [&mut x, &mut equal] {
        assert_eq!(resolver.run(&mut cluster).skipped, []);
    }
    assert_eq!([x.file(), equal.file()], [RADIO, ""]);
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
    cluster.set_address("apps.lan", "10.0.0.19");
    assert!(!x.plan(&cluster).outdated.is_ready);

    x.run(&mut cluster);
    assert_eq!(x.file(), "");
    let expected = [
        "*.apps.lan 10.0.0.9",
        "*.b.lan 10.0.0.9",
        "apps.lan 10.0.0.19",
        "b.lan 10.0.0.9",
    ];
    assert_eq!(cluster.rows(), expected);
}

#[test]
fn an_entry_with_an_obstacle_is_reported_and_not_listed_for_the_job() {
    let mut cluster = Cluster::default();
    let mut x = Resolver::new("x", NAS, &mut cluster);
    cluster.delete("nas.lan");
    x.obstacles = Obstacles::read_only();
    let outdated = x.run(&mut cluster).outdated;
    assert_eq!(
        outdated.entries[0].obstacle.as_deref(),
        Some("it is followed read-only")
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
fn a_request_takes_a_typed_entry_and_deletes_nothing() {
    let mut cluster = Cluster::default();
    cluster.add(host("nas.lan", "10.0.0.7"));
    let mut x = Resolver::new("x", RADIO, &mut cluster);

    x.occasion = Occasion::Request;
    x.save("host-record=nas.lan,10.0.0.17", &mut cluster);
    let expected = ["nas.lan 10.0.0.17 resolver=x", "radio.lan 10.0.0.6"];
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

        x.deploy(&format!("{old} {FILES} {RADIO}"), &mut cluster);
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
    y.occasion = Occasion::Restore;
    y.commit(&mut cluster);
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
fn a_deployment_revives_no_deleted_cname_beside_a_new_address_of_its_host() {
    let mut cluster = Cluster::default();
    let mut x = Resolver::new("x", &format!("{NAS} {FILES}"), &mut cluster);
    cluster.edit("nas.lan", |row| row.aliases = Aliases::default());
    x.run(&mut cluster);
    x.deploy(
        &format!("host-record=nas.lan,10.0.0.17 {FILES}"),
        &mut cluster,
    );
    assert_eq!(cluster.rows(), ["nas.lan 10.0.0.17"]);
}

#[test]
fn only_a_new_entry_is_named_when_it_is_disabled() {
    let mut cluster = Cluster::default();
    let mut x = Resolver::new("x", NAS, &mut cluster);
    cluster.set_address("nas.lan", "10.0.0.17");
    assert_eq!(x.plan(&cluster).outdated.returned, []);
    x.run(&mut cluster);

    x.marks.clear();
    x.lines = vec![NAS.to_owned()];
    assert_eq!(
        x.plan(&cluster).outdated.returned[0].place,
        "/etc/dnsmasq.conf:2"
    );
}

#[test]
fn an_entry_that_waits_for_another_writer_counts_after_it_but_not_after_a_later_edit() {
    for (later, expected) in [
        (None, "nas.lan 10.0.0.7 resolver=x"),
        (Some("10.0.0.8"), "nas.lan 10.0.0.8"),
    ] {
        let mut cluster = Cluster::default();
        cluster.add(HostFields {
            tags: Tags::new(vec![Tag::parse("applied-by:git").unwrap()]).unwrap(),
            ..host("nas.lan", "10.0.0.70")
        });
        let mut x = Resolver::new("x", "", &mut cluster);
        x.save(NAS, &mut cluster);
        cluster.delete("nas.lan");
        if let Some(address) = later {
            cluster.add(host("nas.lan", address));
        }
        x.run(&mut cluster);
        assert_eq!(cluster.rows(), [expected]);
    }
}

#[test]
fn after_an_upgrade_a_conflict_is_disabled_a_new_entry_counts_and_an_old_comment_is_a_mark() {
    // The line is typed beside its comment, enabled beside another comment, and deployed.
    for (comment, cam) in [
        (
            Some("host-record=cam.lan,10.0.0.5"),
            "cam.lan 10.0.0.5 resolver=x",
        ),
        (
            Some("host-record=hub.lan,10.0.0.4"),
            "cam.lan 10.0.0.5 resolver=x",
        ),
        (None, "cam.lan 10.0.0.50"),
    ] {
        let mut cluster = Cluster::default();
        cluster.add(host("cam.lan", "10.0.0.50"));
        cluster.add(host("nas.lan", "10.0.0.70"));
        cluster.add(host("radio.lan", "10.0.0.60"));
        let mut x = Resolver::new("x", "", &mut cluster);
        let stored = r#"{"declined":[],"sightings":{
            "since":{"nas.lan A 10.0.0.7":1},"outdated":[],"given_up":{"cam.lan A 10.0.0.5":2}}}"#;
        x.memory = serde_json::from_str(stored).unwrap();
        let line = "host-record=cam.lan,10.0.0.5";
        x.comments
            .extend(comment.map(|entry| format!("# moved to router-hosts: {entry}")));
        x.lines = [NAS, RADIO, line].map(str::to_owned).into();
        assert_eq!(
            x.plan(&cluster).outdated.returned[0].set.name.to_string(),
            "nas.lan"
        );

        x.run(&mut cluster);
        assert_eq!(
            cluster.rows(),
            [cam, "nas.lan 10.0.0.70", "radio.lan 10.0.0.6 resolver=x"]
        );
    }
}

#[test]
fn an_old_entry_adds_the_other_address_family_unless_that_was_deleted() {
    let both = "host-record=nas.lan,10.0.0.7,fd00::7";
    let mut cluster = Cluster::default();
    Resolver::new("x", NAS, &mut cluster);
    let mut y = Resolver::new("y", both, &mut cluster);
    let expected = ["nas.lan 10.0.0.7 resolver=y", "nas.lan fd00::7 resolver=y"];
    assert_eq!(cluster.rows(), expected);

    y.save(NAS, &mut cluster);
    assert_eq!(Resolver::new("z", both, &mut cluster).file(), "");
    assert_eq!(cluster.rows(), expected[..1]);
}

#[test]
fn the_static_leases_of_a_dhcp_server_that_is_switched_on_are_old() {
    let lease = |last| format!("dhcp-host=00:00:5e:00:53:01,10.0.0.{last},tv");
    let mut cluster = Cluster::default();
    Resolver::new("x", &lease(30), &mut cluster);
    let expected = cluster.rows();
    let mut y = Resolver::new("y", "", &mut cluster);
    y.memory.reading.as_mut().unwrap().lacks_dhcp = true;
    y.save(&lease(20), &mut cluster);
    assert_eq!((y.file(), cluster.rows()), (String::new(), expected));
}

#[test]
fn a_cname_that_was_typed_in_two_resolvers_outlasts_its_first_entry() {
    let mut cluster = Cluster::default();
    let [mut x, mut y] = ["x", "y"].map(|name| Resolver::new(name, "", &mut cluster));
    for resolver in [&mut x, &mut y] {
        resolver.save(&format!("{NAS} {FILES}"), &mut cluster);
    }
    x.save(NAS, &mut cluster);
    y.run(&mut cluster);
    assert_eq!(cluster.rows()[0], "files.lan 10.0.0.7 resolver=y");
}

#[test]
fn each_of_two_read_only_resolvers_changes_their_name() {
    let mut cluster = Cluster::default();
    let read_only = |name| Resolver::with(Obstacles::read_only(), name, NAS, &mut cluster);
    let mut both = ["x", "y"].map(read_only);
    for (first, address) in [(0, "10.0.0.8"), (1, "10.0.0.9")] {
        let entry = format!("host-record=nas.lan,{address}");
        both[first].save(&entry, &mut cluster);
        assert_eq!(both[1 - first].run(&mut cluster).outdated.entries.len(), 1);
        assert_eq!(
            both[1 - first].save(&entry, &mut cluster).outdated.entries,
            []
        );
        assert_eq!(cluster.rows_named("nas.lan")[0].data.to_string(), address);
    }
}

#[test]
fn a_revert_of_its_host_revives_no_deleted_cname() {
    let mut cluster = Cluster::default();
    let first = format!("{NAS} {FILES}");
    let mut x = Resolver::new("x", &first, &mut cluster);
    x.save(&first.replace(".7", ".17"), &mut cluster);
    cluster.edit("nas.lan", |row| row.aliases = Aliases::default());
    x.run(&mut cluster);
    x.deploy(&first, &mut cluster);
    assert_eq!(cluster.rows(), ["nas.lan 10.0.0.7"]);
}

#[test]
fn a_cname_to_another_host_with_the_same_address_is_an_edit() {
    let mut cluster = Cluster::default();
    let mut x = Resolver::new("x", &format!("{NAS} {FILES}"), &mut cluster);
    let proxy = "host-record=proxy.lan,10.0.0.7";
    let mut y = Resolver::new("y", proxy, &mut cluster);
    y.save(&format!("{proxy} cname=files.lan,proxy.lan"), &mut cluster);
    x.run(&mut cluster);
    assert_eq!(x.file(), "");
    let expected = [
        "nas.lan 10.0.0.7",
        "proxy.lan files.lan 10.0.0.7 resolver=y",
    ];
    assert_eq!(cluster.rows(), expected);
}

#[test]
fn a_group_that_waits_for_the_job_is_named_by_its_contradicting_entry() {
    let mut cluster = Cluster::default();
    let mut x = Resolver::new("x", &format!("{NAS} {FILES}"), &mut cluster);
    cluster.edit("nas.lan", |row| row.aliases = Aliases::default());
    x.commit(&mut cluster);
    assert_eq!(x.plan(&cluster).outdated.entries[0].name, "files.lan");
}

#[test]
fn a_first_reading_adds_an_unknown_host_whose_cname_is_outdated() {
    let mut cluster = Cluster::default();
    cluster.add(host("files.lan", "10.0.0.9"));
    let x = Resolver::new("x", &format!("{NAS} {FILES}"), &mut cluster);
    assert_eq!(x.file(), "");
    assert_eq!(cluster.rows(), ["files.lan 10.0.0.9", "nas.lan 10.0.0.7"]);
}

#[test]
fn a_cname_that_equals_an_alias_at_another_site_is_no_conflict() {
    let mut cluster = Cluster::default();
    cluster.add_router("gw", "paris");
    let mut remote = Resolver::new("gw", "", &mut cluster);
    remote.owner = Owner::of_router("gw");
    remote.save(&format!("{NAS} {FILES}"), &mut cluster);
    let mut x = Resolver::new("x", "", &mut cluster);
    assert_eq!(x.save(FILES, &mut cluster).skipped, []);
    assert_eq!(x.file(), FILES);
}

const NAS: &str = "host-record=nas.lan,10.0.0.7";
const FILES: &str = "cname=files.lan,nas.lan";
const RADIO: &str = "host-record=radio.lan,10.0.0.6";

#[test]
fn a_new_machine_knows_the_lines_that_the_one_before_it_has_disabled() {
    let mut cluster = Cluster::default();
    cluster.add(host("nas.lan", "10.0.0.70"));
    let mut x = Resolver::new("x", "", &mut cluster);
    x.comments = vec![format!(
        "#{NAS} # router-hosts 41: to enable it, remove only the first #"
    )];
    x.save(RADIO, &mut cluster);

    x.deploy(&format!("{NAS} {RADIO}"), &mut cluster);
    assert_eq!(
        cluster.rows(),
        ["nas.lan 10.0.0.70", "radio.lan 10.0.0.6 resolver=x"]
    );
    assert_eq!(x.file(), RADIO);
}

#[test]
fn a_first_reading_revives_no_removed_alias_beside_an_unknown_address_of_its_host() {
    let mut cluster = Cluster::default();
    cluster.add(HostFields {
        aliases: Aliases::new(vec!["files.lan".parse().unwrap()]).unwrap(),
        ..host("nas.lan", "10.0.0.70")
    });
    let Host { id, .. } = cluster.rows_named("nas.lan").remove(0);
    let fields = host("nas.lan", "10.0.0.70");
    cluster
        .by_user(vec![HostEdit::Replace { id, fields }])
        .unwrap();

    Resolver::new("x", &format!("{NAS} cname=files.lan,nas.lan"), &mut cluster);
    assert_eq!(cluster.rows(), ["nas.lan 10.0.0.70"]);
}

#[test]
fn a_cname_that_is_pasted_without_its_host_and_taken_back_stays() {
    let mut cluster = Cluster::default();
    let mut x = Resolver::new("x", &format!("{NAS} {FILES}"), &mut cluster);
    let mut y = Resolver::new("y", "", &mut cluster);
    let before = cluster.rows();

    // x is off meanwhile.
    y.save(FILES, &mut cluster);
    y.save("", &mut cluster);
    assert_eq!(cluster.rows_named("files.lan").len(), 1);
    x.run(&mut cluster);
    assert_eq!(cluster.rows(), before);

    // After a cut, the name lives only in y.
    y.save(FILES, &mut cluster);
    x.run(&mut cluster);
    x.save(NAS, &mut cluster);
    assert_eq!(cluster.rows_named("files.lan").len(), 1);
    y.save("", &mut cluster);
    assert_eq!(cluster.rows_named("files.lan"), []);
}

#[test]
fn a_name_of_a_read_only_resolver_changes_where_it_was_typed_too() {
    let mut cluster = Cluster::default();
    let mut x = Resolver::with(Obstacles::read_only(), "x", NAS, &mut cluster);
    let mut y = Resolver::new("y", RADIO, &mut cluster);
    y.save(&format!("{RADIO} {NAS}"), &mut cluster);
    y.save(
        &format!("{RADIO} host-record=nas.lan,10.0.0.17"),
        &mut cluster,
    );
    assert_eq!(x.run(&mut cluster).outdated.entries.len(), 1);
    assert_eq!(cluster.rows()[0], "nas.lan 10.0.0.17 resolver=y");
}
