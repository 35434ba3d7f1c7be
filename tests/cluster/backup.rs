//! Backups of a running cluster: what they contain, and which node can make one.

mod directory;
mod files;

use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;
use std::time::Duration;

use identity::recovery_key::RecoveryKey;
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::joining::Machine;
use crate::support::{Cli, Cluster, CommandOutput, Writers, binary, output_within, wait_for};
use crate::web::curl::Web;

const LIMIT: Duration = Duration::from_secs(60);

fn create(cli: &Cli, path: &Path, more: &[&str]) -> CommandOutput {
    cli.run(&[&["backup", "create", path.to_str().unwrap()], more].concat())
}

/// `backup verify`, without any settings.
fn verify(path: &Path, key_file: Option<&Path>) -> CommandOutput {
    let mut command = binary(["backup", "verify", "-f", "json"]);
    if let Some(file) = key_file {
        command.arg("--recovery-key-file").arg(file);
    }
    CommandOutput::of(output_within(command.arg(path), LIMIT))
}

/// A cluster of `cluster init` with one host. It has invited nobody, so its trust table is empty.
fn one_node(home: &TempDir) -> Machine {
    let mut machine = Machine::new(home, "attic");
    machine.start(&["init"]);
    wait_for("the node accepts a change", || {
        let added = machine
            .client()
            .try_add("nas.lan", "10.0.0.7", &["--request-id", "nas"]);
        (added.status == 0).then_some(()).ok_or(added.stderr)
    });
    machine
}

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
    assert!(made.stderr.contains("keep the file private"), "{made:?}");
    assert_eq!(
        fs::metadata(&path).unwrap().permissions().mode() & 0o777,
        0o600
    );

    let key = run("backup key");
    let key_file = cluster.scratch("key.json");
    fs::write(&key_file, &key.stdout).unwrap();
    let mut expected = made.json();
    expected["members"] = json!(["n1", "n2", "n3"]);
    expected["key_matches"] = json!(true);
    assert_eq!(verify(&path, Some(&key_file)).json(), expected);

    let key = RecoveryKey::find(key.stdout.as_bytes()).unwrap();
    let backup = node::backup::open(&path, Some(&key), None).unwrap();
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
            .passes()
            .any(|pass| pass.identity.to_string().contains("tsig.k8s"))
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
    assert!(made.stderr.contains("lacks the key"), "{made:?}");
    assert_eq!(verify(&last, None).json()["key_matches"], Value::Null);
    let refused = verify(&last, Some(&key_file)).refused(2, "RECOVERY_KEY");
    assert!(
        refused.message.contains("made without the key"),
        "{refused:?}"
    );
    // It replaces no backup that has the key.
    create(&alone, &path, &local).refused(2, "INVALID_ARGUMENT");
    assert_eq!(verify(&path, Some(&key_file)).json()["key_matches"], true);
}
