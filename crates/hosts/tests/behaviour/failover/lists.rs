//! One host in the lists of several sites, and warnings about drains.

use hosts_formats::Export;

use super::*;

fn list(site: &str, pools: &[&str]) -> Command {
    set(DB, site, pools, "tcp:443", Mode::Failback)
}

/// Berlin prefers [`A`], and Paris [`B`].
fn crossed() -> World {
    let mut world = upgraded();
    world.admin(&list("berlin", &[A, B])).unwrap();
    world.admin(&list("paris", &[B, A])).unwrap();
    world
}

fn answers(world: &World) -> [String; 3] {
    ["berlin", "paris", ""].map(|site| resolve(&world.hosts, DB, site))
}

fn fields(world: &World) -> Vec<HostFields> {
    world.hosts.hosts().map(|it| it.fields.clone()).collect()
}

#[test]
fn each_site_has_its_own_order_and_its_own_verdicts() {
    let mut world = crossed();
    assert_eq!(answers(&world), [A, B, ""]);
    assert_eq!((world.hosts.len(), world.hosts.targets().len()), (2, 4));
    let mut targets = world.hosts.targets().into_keys();
    let target = targets.find(|it| it.address == address(B) && it.site == site("paris"));
    world
        .run_as(
            "node:1",
            &Command::Judge(vec![judgement(target.unwrap(), false)]),
        )
        .unwrap();
    assert_eq!(answers(&world), [A, A, ""]);
    assert_eq!(
        world.hosts.history().next_back().unwrap().moves[0].site,
        site("paris")
    );
    assert_eq!(reason(world.run(&drain(A))), "LAST_ADDRESS");
    world.assert_restorable();
}

#[test]
fn the_order_of_the_commands_does_not_matter() {
    let mut other = upgraded();
    other.admin(&list("paris", &[B, A])).unwrap();
    other.admin(&list("berlin", &[A, B])).unwrap();
    assert_eq!(fields(&other), fields(&crossed()));
}

#[test]
fn a_host_leaves_one_list_and_is_deleted_with_its_last_priority() {
    let mut world = crossed();
    world.admin(&list("", &[B, A])).unwrap();
    world.admin(&list("berlin", &[C])).unwrap();
    assert_eq!(answers(&world), [C, B, B]);
    world.admin(&list("", &[B])).unwrap();
    assert_eq!(world.db_at(A).site(), site("paris").as_ref());
    world.admin(&list("paris", &[B])).unwrap();
    assert_eq!(world.hosts.owner(address(A), &name(DB)), None);
}

#[test]
fn after_a_delete_each_site_keeps_its_answer() {
    let mut world = crossed();
    let mut moved = world.clone();
    world.run(&end(DB, "")).unwrap();
    assert_eq!(
        fields(&world),
        [
            in_site("10.0.0.7 db.lan", "berlin"),
            in_site("10.0.0.8 db.lan", "paris")
        ]
    );
    moved.down(A);
    moved.run(&end(DB, "")).unwrap();
    assert_eq!(fields(&moved), [row("10.0.0.8 db.lan")]);
}

#[test]
fn commands_that_need_one_list_and_a_ninth_list_are_rejected() {
    let mut world = crossed();
    let patch = HostPatch {
        site: Some(site("rome")),
        ..HostPatch::default()
    };
    let stays = "ip,hostname,policy_priority,policy_mode\n10.0.0.7,db.lan,1,stay\n";
    for command in [
        update(world.db_at(A).id, patch),
        end(DB, "paris"),
        set(DB, "paris", &[B, A], "tcp:443", Mode::STAY),
        set(DB, "rome", &[B], "tcp:443", Mode::Elected),
        import(FileFormat::Csv, stays, ConflictMode::Replace),
    ] {
        assert_eq!(reason(world.admin(&command)), "OTHER_SITE", "{command:?}");
    }
    for number in 3..=8 {
        world.admin(&list(&format!("site{number}"), &[A])).unwrap();
    }
    assert_eq!(reason(world.admin(&list("rome", &[A]))), "FAILOVER_LIMIT");
    // A second list would silently end `--stay`.
    assert_eq!(
        reason(pair(Mode::STAY).admin(&list("paris", &[A]))),
        "OTHER_SITE"
    );
}

#[test]
fn the_list_of_a_site_without_a_node_blocks_no_drain_and_can_be_deleted_alone() {
    let without = |site: &str, command| match command {
        Command::Failover(command) => Command::FailoverWithout {
            command,
            sites: vec![site.parse().unwrap()],
            waiting: Vec::new(),
        },
        other => panic!("{other:?}"),
    };
    let mut world = crossed();
    world.admin(&list("paris", &[A])).unwrap();
    for (command, refusal) in [(drain(A), "LAST_ADDRESS"), (end(DB, "paris"), "OTHER_SITE")] {
        assert_eq!(
            reason(world.admin(&without("rome", command.clone()))),
            refusal
        );
        // A retry may come through a node that sees other sites.
        let accepted = without("paris", command.clone());
        assert_eq!(accepted.fingerprint(), command.fingerprint());
        world.admin(&accepted).unwrap();
    }
    assert_eq!(answers(&world), [B, "", ""]);
    assert_eq!(world.hosts.targets().len(), 2);
}

#[test]
fn a_judgement_without_observers_deletes_the_verdict_from_format_14_on() {
    for (format, rows) in [(13, 1), (14, 0)] {
        let mut world = crossed();
        world.raise(format, &Command::Withdraw);
        let target = world.hosts.targets().into_keys().next().unwrap();
        let unobserved = Judgement {
            observations: Vec::new(),
            ..judgement(target.clone(), true)
        };
        for judgement in [judgement(target, false), unobserved] {
            world
                .run_as("node:1", &Command::Judge(vec![judgement]))
                .unwrap();
        }
        assert_eq!(world.hosts.verdicts().count(), rows);
        world.assert_restorable();
    }
}

#[test]
fn files_carry_lists_and_a_row_without_the_column_keeps_them() {
    let mut world = crossed();
    for format in [FileFormat::Json, FileFormat::Csv] {
        let text = String::from_utf8(Export::new(world.hosts.clone(), format).flatten().collect())
            .unwrap();
        let command = import(format, &text, ConflictMode::Exact);
        assert!(matches!(world.decide(&command), Ok(Decision::Unchanged(_))));
        let mut other = upgraded();
        other.admin(&command).unwrap();
        assert_eq!(fields(&other), fields(&world));
    }
    let mut lists = |columns: &str, values: &str| {
        let file = format!("ip,hostname,policy_priority{columns}\n10.0.0.7,db.lan,1{values}\n");
        world
            .admin(&import(FileFormat::Csv, &file, ConflictMode::Replace))
            .unwrap();
        let host = world.db_at(A);
        let priorities = host
            .priorities()
            .map(|it| format!("{}={}", it.site.unwrap(), it.number.unwrap()));
        priorities.collect::<Vec<_>>().join(" ")
    };
    assert_eq!(lists("", ""), "berlin=1 paris=2");
    assert_eq!(
        lists(",Policy Lists", ",Rome = 3; athens=2"),
        "athens=2 berlin=1 rome=3"
    );
    assert_eq!(lists(",policy_lists", ","), "athens=1");
    for lists in [
        "paris",
        "paris=",
        "paris=0",
        "a=1 a=2",
        "a b=1",
        "a=1 b=1 c=1 d=1 e=1 f=1 g=1 h=1",
    ] {
        let file = format!("ip,hostname,policy_priority,policy_lists\n10.0.0.7,db.lan,1,{lists}\n");
        let error = parse(FileFormat::Csv, file.as_bytes(), Invalid::Reject).unwrap_err();
        assert!(
            format!("{error:?}").contains("policy_lists"),
            "{lists}: {error:?}"
        );
    }
}

#[test]
fn a_new_host_at_a_drained_address_begins_drained() {
    let mut world = pair(Mode::Failback);
    world.run(&drain(A)).unwrap();
    world
        .admin(&set("new.lan", "", &[A, B], "", Mode::Failback))
        .unwrap();
    let file = "ip,hostname,policy_priority\n10.0.0.7,read.lan,1\n10.0.0.8,read.lan,2\n";
    world
        .admin(&import(FileFormat::Csv, file, ConflictMode::Skip))
        .unwrap();
    assert_eq!(
        ["new.lan", "read.lan"].map(|name| resolve(&world.hosts, name, "")),
        [B, B]
    );
}

#[test]
fn a_change_that_ends_a_drain_or_empties_a_name_has_a_warning() {
    let mut drained = pair(Mode::Failback);
    let file = String::from_utf8(
        Export::new(drained.hosts.clone(), FileFormat::Json)
            .flatten()
            .collect(),
    )
    .unwrap();
    drained.run(&drain(A)).unwrap();
    for (command, words) in [
        (
            import(FileFormat::Json, &file, ConflictMode::Exact),
            Some("the drain of 10.0.0.7 ends for db.lan"),
        ),
        (
            delete(drained.db_at(B).id),
            Some("db.lan is left without an address"),
        ),
        (delete(drained.db_at(A).id), None),
        (end(DB, ""), None),
    ] {
        let mut world = drained.clone();
        world.admin(&command).unwrap();
        let found = warnings(&drained.hosts, &world.hosts);
        assert!(
            found
                .iter()
                .map(|it| it.split(':').next().unwrap())
                .eq(words),
            "{found:?}"
        );
    }
}

#[test]
fn a_list_of_a_site_takes_a_plain_host_over_and_every_name_stays_at_all_sites() {
    let mut world = upgraded();
    world
        .run(&Command::AddHost(row("10.0.0.7 db.lan db box.lan")))
        .unwrap();
    world.admin(&list("berlin", &[A, B])).unwrap();
    assert_eq!(answers(&world), [A, A, A]);
    world.admin(&list("paris", &[B, A])).unwrap();
    assert_eq!(answers(&world), [A, B, A]);
    for site in ["berlin", "paris", ""] {
        assert_eq!(resolve(&world.hosts, "box.lan", site), A);
    }
    for address in [A, B] {
        assert_eq!(world.db_at(address).aliases.as_slice(), [name("db")]);
    }
    world.assert_restorable();
}

#[test]
fn a_plain_host_stays_the_last_choice_of_a_list_that_exists() {
    let mut world = upgraded();
    world.admin(&list("", &[B])).unwrap();
    world
        .run(&Command::AddHost(row("10.0.0.7 db.lan")))
        .unwrap();
    world.admin(&list("berlin", &[A, C])).unwrap();
    assert_eq!(answers(&world), [A, B, B]);
    assert_eq!(world.db_at(A).priority_in(None).unwrap().number, Some(2));
    assert_eq!(world.db_at(C).priority_in(None), None);
}

#[test]
fn a_drain_counts_on_a_standby_that_only_waits_for_its_verdict() {
    let mut world = crossed();
    world.down(B);
    let targets = world.hosts.targets().into_keys();
    let waiting = Vec::from_iter(targets.filter(|target| target.address == address(B)));
    let drain_with = |waiting: &[_]| Command::FailoverWithout {
        command: FailoverCommand::Drain {
            address: address(A),
        },
        sites: Vec::new(),
        waiting: waiting.to_vec(),
    };
    // The standby must pass the checks of both sites.
    assert_eq!(
        reason(world.run(&drain_with(&waiting[..1]))),
        "LAST_ADDRESS"
    );
    world.run(&drain_with(&waiting)).unwrap();
    assert_eq!(answers(&world), [B, B, ""]);
}
