//! What a plan touches, and when it is rejected.

use hosts::failover::{FailoverCommand, Policy};
use hosts::{Aliases, Command, HostFields, Rejection, Tag, Tags};

use super::{Cluster, EXAMPLE, file, row};
use crate::{Action, ConflictCause, RehearsalError, export, plan, rehearse};

const NAS: &str = "{owner: a, hosts: {nas.lan: 10.0.0.7}}";

fn numbered(count: u32) -> String {
    let names = (0..count).map(|n| format!("h{n}.lan: 10.0.{}.{}, ", n / 250, n % 250 + 1));
    format!("{{owner: a, hosts: {{{}}}}}", names.collect::<String>())
}

fn drain(address: &str) -> Command {
    Command::Failover(FailoverCommand::drain(vec![address.parse().unwrap()]))
}

#[test]
fn an_adopted_name_keeps_its_id_and_its_records_of_other_types() {
    let mut cluster = Cluster::new();
    for line in [
        "nas.lan A 10.0.0.1",
        "nas.lan AAAA fd00::1",
        "nas.lan TXT x",
    ] {
        cluster.add(line);
    }
    let before = cluster.rows();
    let steps = cluster.plan(NAS).steps;
    let actions: Vec<_> = steps.iter().map(crate::Step::action).collect();
    assert_eq!(actions, [Action::Adopt, Action::Delete]);
    cluster.apply(NAS);
    let ids: Vec<_> = cluster.rows().iter().map(|row| row.id).collect();
    assert_eq!(ids, [before[0].id, before[2].id]);
}

#[test]
fn a_name_of_another_file_or_of_a_dns_key_is_a_conflict() {
    for tag in ["applied-by:b", "tsig:kea"] {
        let mut cluster = Cluster::new();
        let tags = Tags::new(vec![Tag::parse(tag).unwrap()]).unwrap();
        let other = HostFields {
            tags,
            ..row("nas.lan AAAA fd00::1")
        };
        cluster.run(&Command::AddHost(other)).unwrap();
        let conflicts = plan(&file(NAS), &cluster.rows()).unwrap_err();
        assert_eq!(
            conflicts[0].cause,
            ConflictCause::Owner(Tag::parse(tag).unwrap())
        );
    }
}

#[test]
fn a_drain_is_no_drift_and_survives_a_new_check() {
    let mut cluster = Cluster::with(EXAMPLE);
    let edited =
        EXAMPLE.replace("80/health", "81/health") + "  new.lan: {to: [10.0.0.21, 10.0.0.23]}";
    let checksum = cluster.plan(&edited).checksum();
    assert_eq!(cluster.run(&drain("10.0.0.21")), Ok(false));
    assert_eq!(cluster.plan(EXAMPLE).steps, []);
    assert_eq!(cluster.plan(&edited).checksum(), checksum);

    assert_eq!(cluster.plan(&edited).ended_drains().count(), 0);
    let ordinary = cluster.plan("{owner: office, hosts: {www.lan: 10.0.0.21}}");
    assert_eq!(ordinary.ended_drains().count(), 1);

    cluster.apply(&edited);
    let drained = cluster.rows().into_iter().filter(|row| row.is_drained());
    let names: Vec<_> = drained.map(|row| row.hostname.to_string()).collect();
    assert_eq!(names, ["new.lan", "www.lan"]);
}

#[test]
fn only_a_change_that_concerns_a_plan_overtakes_it() {
    let cluster = Cluster::with("{owner: b, failover: {db.lan: {to: [10.0.0.1, 10.0.0.2]}}}");
    let planned = cluster.command("{owner: a, failover: {www.lan: {to: [10.0.0.1, 10.0.0.3]}}}");
    for (between, overtakes) in [
        (Command::AddHost(row("tv.lan A 10.0.0.9")), false),
        (Command::AddHost(row("www.lan A 10.0.0.9")), true),
        (drain("10.0.0.2"), false),
        (drain("10.0.0.1"), true),
        (cluster.command(NAS), true),
    ] {
        let mut cluster = cluster.clone();
        cluster.run(&between).unwrap();
        let rejected = cluster.run(&planned).err();
        assert_eq!(
            rejected.as_ref().map(Rejection::reason),
            overtakes.then_some("OVERTAKEN"),
            "{between:?}"
        );
    }
}

#[test]
fn force_is_needed_above_10_rows_and_30_percent() {
    for (owned, kept, needs_force) in [
        (10, 0, false),
        (11, 0, true),
        (100, 70, false),
        (100, 69, true),
    ] {
        let plan = Cluster::with(&numbered(owned)).plan(&numbered(kept));
        assert_eq!(plan.needs_force(), needs_force, "{kept} of {owned}");
    }
}

#[test]
fn a_rehearsal_finds_a_broken_rule_and_a_change_too_large_for_undo() {
    let mut cluster = Cluster::new();
    cluster.add("nas.lan TXT x");
    let tried = |text: &str| rehearse(&cluster.plan(text), cluster.rows());
    let cname = tried("{owner: a, records: {nas.lan: {CNAME: b.lan}}}");
    assert!(matches!(cname, Err(RehearsalError::Rejected(_))));
    assert!(tried(&numbered(2000)).unwrap().can_be_undone);
    assert!(!tried(&numbered(6000)).unwrap().can_be_undone);
}

#[test]
fn replacing_an_unowned_host_with_an_undeclared_alias_is_a_conflict() {
    let mut cluster = Cluster::new();
    let mut host = row("nas.lan A 10.0.0.1");
    host.aliases = Aliases::new(vec!["files.lan".parse().unwrap()]).unwrap();
    cluster.run(&Command::AddHost(host)).unwrap();
    for (names, is_conflict) in [
        ("hosts: {nas.lan: 10.0.0.2}", true),
        ("hosts: {nas.lan: 'fd00::1'}", true),
        ("hosts: {b.lan: {ip: 10.0.0.1, aliases: nas.lan}}", true),
        ("records: {nas.lan: {CNAME: b.lan}}", true),
        ("hosts: {nas.lan: 10.0.0.1}", true),
        (
            "hosts: {nas.lan: {ip: 10.0.0.1, aliases: files.lan}}",
            false,
        ),
        ("hosts: {nas.lan: 10.0.0.2, files.lan: 10.0.0.1}", false),
    ] {
        let planned = plan(&file(&format!("owner: a\n{names}")), &cluster.rows());
        assert_eq!(planned.is_err(), is_conflict, "{names}");
    }
}

#[test]
fn migrated_names_of_a_declared_address_stay_until_they_are_declared_as_aliases() {
    let mut cluster = Cluster::with(NAS);
    cluster.add("nas A 10.0.0.7");
    cluster.add("files.lan A 10.0.0.7");
    assert_eq!(cluster.plan(NAS).steps, []);

    let moved = "{owner: a, hosts: {nas.lan: 10.0.0.9}}";
    let rows = cluster.rows();
    let plan = cluster.plan(moved);
    let left = plan.left_behind(&rows).into_iter();
    let names = hosts::sort::set(left.map(|(host, _)| host.hostname.as_str()));
    assert_eq!(names, ["files.lan", "nas"].into());

    cluster.apply(moved);
    let with_aliases = "{owner: a, hosts: {nas.lan: {ip: 10.0.0.9, aliases: [nas, files.lan]}}}";
    assert_eq!(cluster.plan(with_aliases).count(Action::Delete), 2);
}

#[test]
fn an_unowned_host_of_another_site_counts_as_deleted() {
    for address in ["10.0.0.1", "10.0.0.7"] {
        let mut cluster = Cluster::new();
        let mut host = row(&format!("nas.lan A {address}"));
        host.policy = Policy::new(Some("paris".parse().unwrap()), None);
        cluster.run(&Command::AddHost(host)).unwrap();
        let text = "{owner: a, hosts: {nas.lan: {ip: 10.0.0.7, site: rome}}}";
        assert_eq!(cluster.plan(text).count(Action::Delete), 1);
        cluster.apply(text);
        assert_eq!(cluster.plan(text).steps, []);
    }
}

#[test]
fn a_loopback_address_cannot_be_reserved() {
    let text = "owner: a\nhosts: {a.lan: {ip: 127.0.0.2, mac: '00:00:5e:00:53:01'}}";
    let errors = crate::parse(text.as_bytes()).unwrap_err();
    assert!(errors[0].message.contains("loopback"), "{errors:?}");
}

#[test]
fn an_adoption_does_not_end_a_reservation() {
    let mut cluster = Cluster::new();
    let mut host = row("nas.lan A 10.0.0.7");
    host.mac = Some("00:00:5e:00:53:01".parse().unwrap());
    cluster.run(&Command::AddHost(host)).unwrap();
    assert!(plan(&file(NAS), &cluster.rows()).is_err());
    cluster.apply("{owner: a, hosts: {nas.lan: {ip: 10.0.0.7, mac: '00:00:5e:00:53:01'}}}");
    assert_eq!(cluster.plan(NAS).count(Action::Update), 1);
}

#[test]
fn a_file_adopts_one_name_of_a_machine_and_leaves_it_the_others() {
    let mut cluster = Cluster::new();
    let machine = HostFields {
        tags: Tags::new(vec![Tag::parse("address-of-node:nas").unwrap()]).unwrap(),
        aliases: Aliases::new(vec!["nas".parse().unwrap()]).unwrap(),
        ..row("nas.lan A 10.0.0.7")
    };
    cluster.run(&Command::AddHost(machine)).unwrap();
    cluster.apply(NAS);
    let mut rows = cluster.rows();
    rows.retain(|row| row.is_automatic());
    let names = rows.iter().flat_map(|row| row.names());
    assert_eq!(Vec::from_iter(names.map(hosts::Hostname::as_str)), ["nas"]);
    assert_eq!(cluster.plan(NAS).steps, []);
}

#[test]
fn an_export_leaves_out_the_host_of_a_machine_unless_the_file_owns_it() {
    let owned = "{owner: a, hosts: {ns1: {ip: 10.0.0.1, tags: 'address-of-node:ns1'}}}";
    let mut cluster = Cluster::with(owned);
    let machine = HostFields {
        tags: Tags::new(vec![Tag::parse("address-of-node:ns2").unwrap()]).unwrap(),
        ..row("ns2 A 10.0.0.2")
    };
    cluster.run(&Command::AddHost(machine)).unwrap();
    let export = export(&file(owned).owner, &cluster.rows());
    assert_eq!(cluster.plan(&export.text).steps, []);
    assert_eq!(
        Vec::from_iter(export.left_out.iter().map(ToString::to_string)),
        ["ns2"]
    );
}

#[test]
fn a_rehearsal_tells_whether_an_editor_can_apply_the_plan() {
    let text = "owner: a\nhosts: {nas.lan: {ip: 10.0.0.7, mac: '00:00:5e:00:53:01', comment: old}}\n\
                failover: {www.lan: {to: 10.0.0.21, check: 'tcp:80'}}";
    let cluster = Cluster::with(text);
    for (old, new, needs_admin) in [
        ("old", "new", false),
        ("www.lan", "web.lan", false),
        ("10.0.0.7", "10.0.0.8", true),
        ("10.0.0.21", "10.0.0.22", true),
        ("tcp:80", "tcp:81", true),
    ] {
        let plan = cluster.plan(&text.replace(old, new));
        let rehearsal = rehearse(&plan, cluster.rows()).unwrap();
        assert_eq!(rehearsal.denied_to_editor.is_some(), needs_admin, "{new}");
    }
}
