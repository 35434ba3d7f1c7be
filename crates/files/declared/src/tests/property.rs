//! After any manual changes, an apply makes the declared names equal the file, and leaves all others.

use std::collections::{BTreeMap, BTreeSet};

use hosts::failover::{FailoverCommand, Mode, SetFailover};
use hosts::{
    Aliases, Command, Comment, Host, HostEdit, HostFields, HostPatch, Hostname, Tags, Timestamp,
    Ttl,
};
use proptest::collection::{btree_map, vec};
use proptest::prelude::*;

use super::{Cluster, file, row};
use crate::{ConflictCause, export, plan};

proptest! {
    #![proptest_config(test_support::cases(300))]

    #[test]
    fn an_apply_reverts_all_manual_changes_of_its_names_and_no_others(
        rounds in vec((btree_map(0..6_u8, (0..8_u8, 1..4_u8), 0..6), any::<bool>(), vec(any::<[u8; 3]>(), 0..12)), 1..5),
    ) {
        let mut cluster = Cluster::new();
        let mut text = file_of(&BTreeMap::new());
        for (names, is_edited, changes) in rounds {
            for change in changes {
                let was_clean = is_clean(&cluster, &text);
                // The rules reject some of the changes.
                if let Ok(warns) = cluster.run(&manual_change(&cluster.rows(), change)) && was_clean {
                    prop_assert_eq!(warns, !is_clean(&cluster, &text));
                }
            }
            if is_edited {
                text = file_of(&names);
            }
            resolve_conflicts(&mut cluster, &text);
            check_apply(&mut cluster, &text);
        }
    }
}

fn is_clean(cluster: &Cluster, text: &str) -> bool {
    plan(&file(text), &cluster.rows()).is_ok_and(|plan| plan.steps.is_empty())
}

/// Follows the hint of each conflict.
fn resolve_conflicts(cluster: &mut Cluster, text: &str) {
    let rows = cluster.rows();
    for conflict in plan(&file(text), &rows).err().unwrap_or_default() {
        let ConflictCause::Undeclared {
            address,
            aliases,
            mac,
        } = &conflict.cause
        else {
            panic!("there is no other owner: {conflict:?}");
        };
        let host = rows
            .iter()
            .find(|row| row.name() == conflict.name && row.data == *address)
            .unwrap();
        assert_eq!(host.applied_by(), None);
        let mut fields = host.fields.clone();
        for alias in aliases {
            fields.aliases = fields.aliases.without(alias);
        }
        if mac.is_some() {
            fields.mac = None;
        }
        let edit = HostEdit::Replace {
            id: host.id,
            fields,
        };
        cluster.run(&Command::Edits(vec![edit])).unwrap();
    }
}

fn check_apply(cluster: &mut Cluster, text: &str) {
    let before = cluster.rows();
    let old_revision = cluster.0.revision();
    cluster.apply(text);
    let after = cluster.rows();

    // The declared names equal the file, and the owner has no others.
    let wanted: Vec<_> = file(text).rows.into_iter().map(|row| row.fields).collect();
    let is_declared = |row: &HostFields, name: &Hostname| {
        let class = |row: &HostFields| (row.is_record(), row.data.is_wildcard());
        wanted
            .iter()
            .any(|own| class(own) == class(row) && own.names().any(|own| own == name))
    };
    let (own, others): (Vec<_>, Vec<_>) = after.iter().partition(|row| {
        row.applied_by().is_some() || row.names().any(|name| is_declared(row, name))
    });
    assert_eq!(
        set(own.iter().map(|row| row.without_failover_state())),
        set(&wanted)
    );

    // An unowned row with an undeclared name keeps its address, and none moves between sites.
    for old in before.iter().filter(|row| row.applied_by().is_none()) {
        let new = after.iter().find(|new| new.id == old.id);
        if old.names().any(|name| !is_declared(old, name)) {
            assert_eq!(new.map(|new| &new.data), Some(&old.data));
        }
        if let (Some(old_site), Some(new_site)) = (old.site(), new.and_then(|new| new.site())) {
            assert_eq!(old_site, new_site);
        }
    }

    // Other rows lose only declared aliases.
    let kept = before
        .iter()
        .filter(|row| row.applied_by().is_none() && !is_declared(row, &row.hostname));
    let kept = kept.map(|row| {
        let aliases = row.aliases.iter().filter(|alias| !is_declared(row, alias));
        let aliases = Aliases::new(aliases.cloned().collect()).unwrap();
        (
            row.id,
            HostFields {
                aliases,
                ..row.fields.clone()
            },
        )
    });
    assert_eq!(
        set(others.iter().map(|row| (row.id, &row.fields))),
        set(kept)
    );

    for old in before.iter().filter(|row| row.failover().is_some()) {
        let new = after
            .iter()
            .find(|new| new.hostname == old.hostname && new.data == old.data);
        if let Some(failover) = new.and_then(|new| new.failover()) {
            assert_eq!(failover.drained, old.is_drained());
        }
    }

    assert_eq!(cluster.plan(text).steps, []);
    let own: Vec<_> = own.into_iter().cloned().collect();
    assert_eq!(
        cluster.plan(&export(&file(text).owner, &own).text).steps,
        []
    );

    let revision = cluster.0.revision();
    if revision != old_revision {
        let mut undone = cluster.clone();
        undone
            .run(&Command::Undo {
                revision,
                partial: false,
            })
            .unwrap();
        let content = |rows: &[Host]| set(rows.iter().map(|row| (row.id, &row.fields)));
        assert_eq!(content(&undone.rows()), content(&before));
    }
}

pub(super) fn set(items: impl IntoIterator<Item = impl std::fmt::Debug>) -> BTreeSet<String> {
    items.into_iter().map(|item| format!("{item:?}")).collect()
}

/// A file with a shape and an address for each numbered name.
fn file_of(names: &BTreeMap<u8, (u8, u8)>) -> String {
    let [mut hosts, mut records, mut failover] = [const { String::new() }; 3];
    for (number, (shape, address)) in names {
        let name = format!("n{number}.lan");
        let ip = format!("10.0.0.{address}");
        match shape {
            0 => hosts += &format!("{name}: {ip}, "),
            1 => hosts += &format!("{name}: [{ip}, {{ip: 'fd00::1', site: rome}}], "),
            2 => {
                hosts += &format!(
                    "{name}: {{ip: {ip}, aliases: n{}.lan, ttl: 9}}, ",
                    number + 6
                )
            }
            3 => records += &format!("'*.{name}': {{A: {ip}}}, "),
            4 => records += &format!("{name}: {{TXT: [{ip}, text]}}, "),
            5 => failover += &format!("{name}: {{to: [{ip}, 10.0.0.4], check: 'tcp:80'}}, "),
            6 => failover += &format!("{name}: {{to: [10.0.0.4, {ip}], stay: true}}, "),
            _ => {
                failover +=
                    &format!("{name}: [{{to: {ip}}}, {{to: [10.0.0.4, {ip}], site: rome}}], ")
            }
        }
    }
    format!("owner: a\nhosts: {{{hosts}}}\nrecords: {{{records}}}\nfailover: {{{failover}}}")
}

pub(super) fn manual_change(rows: &[Host], [kind, target, value]: [u8; 3]) -> Command {
    let name: Hostname = format!("n{}.lan", value % 9).parse().unwrap();
    let ip = format!("10.0.0.{}", value % 4 + 1);
    let Some(id) = rows.iter().cycle().nth(target.into()).map(|row| row.id) else {
        return Command::AddHost(row(&format!("{name} A {ip}")));
    };
    let mut patch = HostPatch::default();
    match kind % 18 {
        0 => return Command::AddHost(row(&format!("{name} A {ip}"))),
        1 => return Command::AddHost(row(&format!("*.{name} A {ip}"))),
        2 => return Command::AddHost(row(&format!("{name} TXT {ip}"))),
        3 => return Command::Edits(vec![HostEdit::Delete { id, expected: None }]),
        4 => return Command::Failover(FailoverCommand::drain(vec![ip.parse().unwrap()])),
        5 => {
            let pools = [&*ip, "10.0.0.5"].map(|address| vec![address.parse().unwrap()]);
            let set = SetFailover::new(name, None, pools.into(), None, Mode::STAY);
            return Command::Failover(FailoverCommand::Set(set.unwrap()));
        }
        6 => patch.address = Some(ip.parse().unwrap()),
        7 => patch.hostname = Some(name),
        8 => patch.aliases = Some(Aliases::new(vec![name]).unwrap()),
        9 => patch.tags = Some(Tags::default()),
        10 => patch.comment = Some(Some(Comment::parse("manual").unwrap())),
        11 => patch.enabled = Some(false),
        12 => patch.site = Some(Some("paris".parse().unwrap())),
        13 => patch.ttl = Some(Ttl::new(value.into())),
        14 => patch.expires = Some(Some(Timestamp::from_millis(1 << 40))),
        16 | 17 => {
            let mut host = row(&format!("{name} A {ip}"));
            host.aliases = Aliases::new(vec![format!("x{target}.lan").parse().unwrap()]).unwrap();
            return Command::AddHost(host);
        }
        _ => patch.mac = Some(Some("00:00:5e:00:53:01".parse().unwrap())),
    }
    Command::Edits(vec![HostEdit::Update {
        id,
        patch,
        expected: None,
    }])
}
