//! Backups of a running cluster, also through the page; a timer, and a full disk.

use std::fs;
use std::os::unix::fs::PermissionsExt as _;

use identity::recovery_key::RecoveryKey;
use serde_json::{Value, json};

use crate::support::backup::{LIMIT, create, files, one_node, path_of, verify};
use crate::support::installed::directory;
use crate::support::{Cluster, CommandOutput, Writers, output_within, wait_for};
use crate::support::{ClusterPermit, namespaces};
use crate::web::curl::Web;
use std::process::Command;
use test_support::namespaces::in_mount_namespace;

fn contains(bytes: &[u8], part: &[u8]) -> bool {
    bytes.windows(part.len()).any(|window| window == part)
}

#[test]
fn a_backup_under_writes_has_everything_and_any_node_with_the_key_makes_one() {
    let cluster = Cluster::of(3);
    let followers = cluster.others(&cluster.leader());
    let cli = cluster.via(&followers[0]);
    let run = |line: &str| cli.line(line);

    // The certificates of `dev` are made by hand.
    let keyless = create(&cli, &cluster.scratch("keyless.backup"), &[]);
    assert_eq!(keyless.json()["has_authority_key"], false);
    assert!(
        keyless.stderr.contains("issues no certificates"),
        "{keyless:?}"
    );
    run("backup key").refused(4, "NO_RECOVERY_KEY");

    for line in [
        "cluster invite --role viewer laptop",
        "dns key create k8s --domain lan",
        "host add nas.lan 10.0.0.7",
        "record add files.lan CNAME nas.lan",
        "failover set db.lan --to 10.0.1.1 --to 10.0.1.2",
        "snapshot create --name before",
        "user add family --role editor",
        "token create ci --role viewer",
    ] {
        run(line).json();
    }
    let writers = Writers::start(0, cluster.clients(2));
    writers.until_more(20);
    let (before, path) = (writers.written(), cluster.scratch("all.backup"));
    let made = create(&cli, &path, &[]);
    writers.until_more(1);
    writers.stop();
    assert!(!made.stderr.contains("keep the file private"), "{made:?}");
    assert_eq!(
        fs::metadata(&path).unwrap().permissions().mode() & 0o777,
        0o600
    );

    let key = run("backup key");
    let key_file = cluster.scratch("key.json");
    fs::write(&key_file, &key.stdout).unwrap();
    let mut expected = made.json();
    let changed = expected.as_object_mut().unwrap().remove("changed");
    assert_eq!(changed, Some(json!(true)));
    expected["members"] = json!(["n1", "n2", "n3"]);
    expected["key_matches"] = json!(true);
    assert_eq!(verify(&path, Some(&key_file)).json(), expected);

    let key = RecoveryKey::find(key.stdout.as_bytes()).unwrap();
    let backup = membership::recovery::backup::open(&path, Some(&key), None).unwrap();
    let state = &backup.state.projection;
    let hosts = state.hosts().map(|host| host.hostname.to_string());
    let hosts: Vec<_> = hosts.collect();
    assert!(before.acknowledged.keys().all(|name| hosts.contains(name)));
    let at = expected["revision"].to_string();
    let listed = run(&format!("host list --at {at}")).json();
    assert_eq!(json!(listed.as_array().unwrap().len()), expected["hosts"]);
    assert_eq!(expected["cluster_id"], cluster.id());
    assert!(state.history_len() > before.acknowledged.len());
    let counts = [
        state.records().count(),
        state.policy_names().len(),
        state.snapshots().count(),
        state.invitations().count(),
        state.logins().count(),
    ];
    assert_eq!(counts, [1, 1, 1, 1, 2]);
    assert!(
        state
            .pinned_keys()
            .any(|pinned_key| pinned_key.identity.to_string().contains("tsig.k8s"))
    );

    let (authority, bytes) = (backup.authority.unwrap(), fs::read(&path).unwrap());
    // In PKCS#8, the 32 secret bytes of a P-256 key begin here.
    let secret = &authority.key_der()[36..68];
    let (pem, hex) = (authority.key_pem(), hosts::hex(secret));
    let key = key.to_string();
    for part in [
        secret,
        pem.lines().nth(2).unwrap().as_bytes(),
        hex.as_bytes(),
        key.as_bytes(),
    ] {
        assert!(!contains(&bytes, part));
    }

    let downloaded = cluster.scratch("page.backup");
    let mut curl = Web::of(&cluster, &followers[0]).command("/api/v1/backup");
    curl.args(["--fail", "--compressed", "--dump-header", "-", "--output"]);
    let head = CommandOutput::of(output_within(curl.arg(&downloaded), LIMIT));
    let name = format!("attachment; filename=\"router-hosts-{}-", cluster.id());
    assert!(head.stdout.contains(&name), "{head:?}");
    assert_eq!(
        verify(&downloaded, Some(&key_file)).json()["key_matches"],
        true
    );

    // As a learner, this node lacks the key. It fetches one only after a change of the trust table.
    let refused = wait_for("the node lacks the key", || {
        for file in fs::read_dir(cluster.node_dir(&followers[0]).join("data/pki")).unwrap() {
            let file = file.unwrap().path();
            if file.extension().is_some_and(|end| end == "key") {
                fs::remove_file(file).unwrap();
            }
        }
        let made = create(&cli, &path, &[]);
        if made.status == 0 {
            Err(made.stdout)
        } else {
            Ok(made)
        }
    });
    refused.refused(5, "NO_AUTHORITY_KEY");
    let next = create(&cluster.via_all(&followers), &path, &[]);
    assert_eq!(next.json()["has_authority_key"], true);

    cluster.kill(cluster.others(&followers[1]));
    let (alone, local) = (cluster.via(&followers[1]), ["--consistency", "local"]);
    let last = cluster.scratch("last.backup");
    let refused = create(&alone, &last, &[]).refused(5, "NO_QUORUM");
    assert!(refused.hint.contains("--consistency local"), "{refused:?}");
    let made = create(&alone, &last, &["--consistency", "local", "--quiet"]);
    assert_eq!(made.json()["has_authority_key"], false);
    assert!(
        made.stderr.contains("lacks the cluster's CA key"),
        "{made:?}"
    );
    assert_eq!(verify(&last, None).json()["key_matches"], Value::Null);
    let refused = verify(&last, Some(&key_file)).refused(2, "RECOVERY_KEY");
    assert!(
        refused
            .message
            .contains("made without the cluster's CA key"),
        "{refused:?}"
    );
    // It replaces no backup that has the key.
    create(&alone, &path, &local).refused(2, "INVALID_ARGUMENT");
    assert_eq!(verify(&path, Some(&key_file)).json()["key_matches"], true);
}

#[test]
fn the_number_of_an_earlier_timer_is_kept_and_a_directory_in_memory_gets_a_warning() {
    let _permit = ClusterPermit::take();
    let machine = namespaces::Machine::boot();
    machine.run(
        "router-hosts cluster init --name attic --address 127.0.0.1; mkdir /run/disk/b /tmp/b",
    );
    let warned = machine.run("router-hosts backup schedule /tmp/b");
    assert!(warned.contains("/tmp/b is in memory"), "{warned}");
    let scheduled = machine.run("router-hosts backup schedule /run/disk/b --keep 90");
    assert!(!scheduled.contains("memory"), "{scheduled}");
    // Only the timer has the number, as after an upgrade from version 0.3.
    let timer = "/etc/systemd/system/router-hosts-backup.service";
    machine.run(&format!(
        "mv {timer} /tmp/timer
        router-hosts backup schedule /tmp/b --no-service
        for n in $(seq 14); do
            router-hosts host add h$n.lan 10.0.0.$n
            router-hosts backup create /run/disk/b
        done
        router-hosts backup schedule /run/disk/b --no-service --within 9d
        mv /tmp/timer {timer}"
    ));
    let stored = || machine.json("router-hosts backup schedule")["schedule"].clone();
    assert!(stored()["keep"].is_null());
    machine.run("router-hosts backup create /run/disk/b --keep 90");
    assert_eq!(stored()["keep"], 90);
    assert_eq!(stored()["within_seconds"], 9 * 24 * 3600);
    // An outdated timer deletes nothing that the schedule keeps.
    machine.run(&format!("sed -i 's/\"90\"/\"2\"/' {timer}"));
    let daily = machine.json("router-hosts backup create /run/disk/b --keep 2");
    assert_eq!(daily["deleted"], 0);
}

#[test]
fn a_full_disk_costs_no_backup() {
    in_mount_namespace(|disk| {
        let mut mount = Command::new("mount");
        mount
            .args(["-t", "tmpfs", "-o", "size=256k", "backups"])
            .arg(disk);
        assert!(mount.status().unwrap().success());
        let home = directory();
        let machine = one_node(&home);
        let cli = machine.client();
        let old = path_of(&create(&cli, disk, &[]));
        let (filler, content) = (disk.join("filler"), fs::read(&old).unwrap());
        fs::write(&filler, vec![1; 1 << 20]).unwrap_err();
        cli.add("tv.lan", "10.0.0.8");
        for (path, more) in [(disk, &["--keep", "1"][..]), (old.as_path(), &[])] {
            let refused = create(&cli, path, more).refused(1, "OUTPUT");
            assert!(refused.message.contains("No space left"), "{refused:?}");
            assert_eq!(files(disk), [old.clone(), filler.clone()].into());
            assert_eq!(fs::read(&old).unwrap(), content);
        }
        fs::remove_file(&filler).unwrap();
        let new = path_of(&create(&cli, disk, &["--keep", "1"]));
        assert_eq!(files(disk), [new].into());
    });
}

#[test]
fn a_backup_into_a_hung_folder_ends_at_its_timeout() {
    in_mount_namespace(|share| {
        // A FUSE file system whose server never answers.
        let server = fs::File::options().read(true).write(true).open("/dev/fuse");
        test_support::needs::met(server.is_ok(), "/dev/fuse");
        let server = server.unwrap();
        let options = "fd=0,rootmode=40000,user_id=0,group_id=0";
        let mut mount = Command::new("mount");
        mount.args(["-ic", "-t", "fuse", "-o", options, "hung"]);
        mount.arg(share).stdin(server.try_clone().unwrap());
        assert!(mount.status().unwrap().success());
        let home = directory();
        let machine = one_node(&home);
        let refused = create(&machine.client(), share, &["--timeout", "3s"]).refused(1, "OUTPUT");
        let share = share.display();
        let expected = format!("cannot use {share}: its file system did not answer within 3s");
        assert_eq!(refused.message, expected);
    });
}
