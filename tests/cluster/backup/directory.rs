//! Backups in a directory: retention, a missing one, and the line for a crontab.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::SystemTime;

use hosts::backup::{MAGIC, Trailer};

use crate::support::backup::{LIMIT, create, files, joined, one_node, parts, path_of, verify};
use crate::support::installed::directory;
use crate::support::{ClusterPermit, CommandOutput, output_within};

#[test]
fn a_directory_keeps_the_newest_states_of_its_cluster_and_all_other_files() {
    let _permit = ClusterPermit::take();
    let home = directory();
    let machine = one_node(&home);
    let cli = machine.client();
    let nas = home.path().join(r#"it's 50% "my" \$HOME; nas"#);

    // The share is not mounted.
    for (path, more) in [
        (nas.clone(), &[][..]),
        (nas.join("a.backup"), &[]),
        (home.path().join("nas.d/"), &[]),
        (home.path().join("nas.d"), &["--keep", "2"]),
    ] {
        let refused = create(&cli, &path, more).refused(2, "INVALID_ARGUMENT");
        assert!(
            refused.message.contains("mount or create it"),
            "{refused:?}"
        );
    }
    assert_eq!(files(home.path()), [home.path().join("attic")].into());

    fs::create_dir(&nas).unwrap();
    let keep = |count| path_of(&create(&cli, &nas, &["--keep", count]));
    let local = path_of(&create(&cli, &nas, &["--consistency", "local"]));
    let first = keep("9");
    assert_ne!(
        first, local,
        "a backup without the key does not stand for one with it"
    );
    assert_eq!(keep("9"), first);
    assert_eq!(files(&nas), [local, first.clone()].into());

    // The same revision with another content, as after a restore; then a damaged file.
    let (snapshot, trailer) = parts(&fs::read(&first).unwrap());
    let (cluster, digest) = (trailer.cluster_id.clone(), "0".repeat(64));
    fs::write(&first, joined(&snapshot, &Trailer { digest, ..trailer })).unwrap();
    let second = keep("9");
    fs::write(&second, &fs::read(&second).unwrap()[..100]).unwrap();
    let third = keep("9");
    verify(&third, None).json();
    let mut own = files(&nas);
    assert_eq!(own.len(), 4);

    let others = [
        "notes.txt".to_owned(),
        ".router-hosts-backup.running.tmp".to_owned(),
        "router-hosts-01ARYZ6S41TSV4RRFFQ69G5FAV-1-20200101T000000Z.backup".to_owned(),
        format!("router-hosts-{cluster}-1-20200101T000000Z (copy).backup"),
        // Of a cluster that was restored from this one.
        format!("router-hosts-{cluster}-1798000000000-20200101T000000Z.backup"),
    ];
    let others = others.map(|name| nas.join(name));
    // A wrong clock does not protect an old revision.
    let future = nas.join(format!("router-hosts-{cluster}-1-20990101T000000Z.backup"));
    for path in others.iter().chain([&future]) {
        fs::write(path, "text").unwrap();
    }
    let abandoned = File::create(nas.join(".router-hosts-backup.killed.tmp")).unwrap();
    abandoned.set_modified(SystemTime::UNIX_EPOCH).unwrap();
    cli.add("tv.lan", "10.0.0.8");
    // A damaged file does not count, and the four of one revision count once.
    let damaged = keep("9");
    fs::write(&damaged, MAGIC).unwrap();
    cli.add("pc.lan", "10.0.0.9");
    let newest = keep("2");
    own.extend([damaged, newest.clone()]);
    let with_others =
        |own: &BTreeSet<PathBuf>| -> BTreeSet<_> { others.iter().chain(own).cloned().collect() };
    assert_eq!(files(&nas), with_others(&own));
    cli.add("phone.lan", "10.0.0.10");
    own.insert(path_of(&create(
        &cli,
        &nas,
        &["--consistency", "local", "--keep", "1"],
    )));
    assert_eq!(files(&nas), with_others(&own));
    cli.add("tablet.lan", "10.0.0.11");

    // A file is replaced only by a later backup of its cluster.
    create(&cli, &newest, &[]).json();
    let refused = create(&cli, &others[0], &[]).refused(2, "INVALID_ARGUMENT");
    assert!(refused.message.contains("is not a backup"), "{refused:?}");
    let (snapshot, trailer) = parts(&fs::read(&third).unwrap());
    let cluster_id = "01ARYZ6S41TSV4RRFFQ69G5FAV".to_owned();
    fs::write(
        &others[2],
        joined(
            &snapshot,
            &Trailer {
                cluster_id,
                ..trailer
            },
        ),
    )
    .unwrap();
    let refused = create(&cli, &others[2], &[]).refused(2, "INVALID_ARGUMENT");
    assert!(refused.message.contains("another cluster"), "{refused:?}");

    let schedule = |directory: &Path, more: &[&str]| {
        let words = [
            "backup",
            "schedule",
            directory.to_str().unwrap(),
            "--no-service",
        ];
        cli.run(&[&words[..], more].concat())
    };
    assert_eq!(schedule(&nas, &["--off"]).status, 2);
    schedule(&home.path().join("missing"), &[]).refused(2, "INVALID_ARGUMENT");
    for name in ["two\nlines", "#backups"] {
        let unfit = home.path().join(name);
        fs::create_dir(&unfit).unwrap();
        schedule(&unfit, &[]).refused(2, "INVALID_ARGUMENT");
    }
    let mut expected = files(&nas);
    let scheduled = schedule(&nas, &["--keep", "1"]);
    assert!(scheduled.stderr.contains("backup key"), "{scheduled:?}");
    // It writes one file, although the last change has no backup yet, and deletes none.
    assert!(expected.insert(path_of(&scheduled)));
    assert_eq!(files(&nas), expected);
    let line = scheduled.json()["crontab_line"]
        .as_str()
        .unwrap()
        .to_owned();
    let command = line.splitn(6, ' ').last().unwrap();
    // The cron of busybox passes it to the shell as it is; others end it at a `%` without a backslash.
    assert!(!command.replace(r"\%", "").contains('%'), "{command}");
    for (number, command) in [command.to_owned(), command.replace(r"\%", "%")]
        .iter()
        .enumerate()
    {
        let revision = cli.add(&format!("h{number}.lan"), "10.0.1.1");
        let mut shell = Command::new("sh");
        shell
            .env_clear()
            .arg("-c")
            .arg(format!("logger() {{ /bin/cat; }}\n{command}"));
        let ran = CommandOutput::of(output_within(&mut shell, LIMIT));
        assert_eq!((ran.stdout.as_str(), ran.stderr.as_str()), ("", ""));
        let own: Vec<_> = files(&nas)
            .into_iter()
            .filter(|path| !others.contains(path))
            .collect();
        assert_eq!(own.len(), 1, "{own:?}");
        assert_eq!(verify(&own[0], None).json()["revision"], revision);
    }
}

#[test]
fn no_backup_is_deleted_by_a_number_that_the_user_did_not_choose() {
    let _permit = ClusterPermit::take();
    let home = directory();
    let machine = one_node(&home);
    let cli = machine.client();
    let nas = home.path().join("nas");
    fs::create_dir(&nas).unwrap();
    let schedule = |more: &[&str]| {
        let words = ["backup", "schedule", nas.to_str().unwrap(), "--no-service"];
        cli.run(&[&words[..], more].concat()).json()
    };
    for n in 0..16 {
        cli.add(&format!("h{n}.lan"), "10.0.1.1");
        assert_eq!(create(&cli, &nas, &[]).json()["deleted"], 0);
    }
    // The first command finds no schedule, and the second one a schedule without a number, as version 0.3 stored it.
    for _ in 0..2 {
        let scheduled = schedule(&[]);
        assert!(scheduled["keep"].is_null(), "{scheduled}");
        assert!(!scheduled["crontab_line"].to_string().contains("--keep"));
        assert_eq!(files(&nas).len(), 17);
    }
    assert_eq!(schedule(&["--keep", "16", "--within", "9d"])["deleted"], 0);

    // The repair that the status prints.
    let repaired = schedule(&[]);
    assert!(repaired["crontab_line"].to_string().contains("--keep 16"));
    let stored = &cli.run(&["backup", "schedule"]).json()["schedule"];
    assert_eq!(stored["keep"], 16);
    assert_eq!(stored["within_seconds"], 9 * 24 * 3600);
    cli.add("tv.lan", "10.0.0.8");
    let link = home.path().join("link");
    std::os::unix::fs::symlink(&nas, &link).unwrap();
    assert_eq!(create(&cli, &link, &[]).json()["deleted"], 3);
    assert_eq!(files(&nas).len(), 16);
}
