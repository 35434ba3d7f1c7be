//! `cluster remove --stolen` and `cluster rotate-ca`.

use std::sync::atomic::{AtomicBool, Ordering};

use hosts::{Role, Sha256};
use identity::issue::Issued;
use serde_json::{Value, json};

use super::*;

/// The authorities whose keys the node has.
fn keys(machine: &Machine) -> Vec<Authority> {
    let pki = machine.dir.join("data/pki");
    let cluster = Caller::of(&certificate(&pki)).unwrap().cluster;
    let files = fs::read_dir(pki).unwrap().map(|file| file.unwrap().path());
    let files = files.filter(|path| path.extension().is_some_and(|end| end == "key"));
    let texts = files.filter_map(|path| fs::read_to_string(path).ok());
    texts
        .map(|text| Authority::from_pem(cluster, &text, &text).unwrap())
        .collect()
}

fn fingerprint(certificate: &CertificateDer<'_>) -> Value {
    json!(Sha256::of(certificate).to_string())
}

/// The fingerprints in the CA file of the client.
fn trusted(machine: &Machine) -> Vec<Value> {
    let all = read_certificates(&machine.dir.join("client/ca.pem")).unwrap();
    all.iter().map(fingerprint).collect()
}

/// Waits until the node has only the key of this authority, and a certificate of it.
#[track_caller]
fn until_followed(machine: &Machine, rotated: &Value) {
    wait_for("the node has followed", || {
        let own = read_certificates(&machine.dir.join("data/pki/cert.pem")).unwrap();
        match &keys(machine)[..] {
            [only]
                if fingerprint(only.certificate()) == rotated["fingerprint"]
                    && only.has_issued(&own[0]) =>
            {
                Ok(())
            }
            _ => Err(machine.log()),
        }
    });
}

/// Runs `during` while root on `machine` adds hosts. None of these commands may fail.
fn under_writes<T: Send>(machine: &Machine, during: impl FnOnce() -> T + Send) -> T {
    let has_begun = AtomicBool::new(false);
    thread::scope(|scope| {
        let running = scope.spawn(|| {
            wait_for("a host is added", || {
                has_begun
                    .load(Ordering::Relaxed)
                    .then_some(())
                    .ok_or(String::new())
            });
            during()
        });
        let mut is_last = false;
        for n in 0.. {
            machine.client().add(&format!("h{n}.lan"), "10.0.0.7");
            has_begun.store(true, Ordering::Relaxed);
            if is_last {
                break;
            }
            is_last = running.is_finished();
        }
        running.join().unwrap()
    })
}

#[test]
fn the_key_of_a_stolen_node_is_refused_and_all_others_catch_up() {
    let _permit = ClusterPermit::take();
    let home = directory();
    let [mut attic, mut cellar, mut nas, mut shed, laptop, tablet] =
        ["attic", "cellar", "nas", "shed", "laptop", "tablet"].map(|n| Machine::new(&home, n));
    attic.start(&["init"]);
    for machine in [&mut cellar, &mut nas] {
        machine.start(&["join", &attic.invitation(&[])]);
    }
    for (client, name) in [(&laptop, "alice"), (&tablet, "bob")] {
        let token = attic.invitation(&["--role", "editor", name]);
        client.set_up(&["join", &token]).json();
    }
    until_voters(&[&attic, &cellar, &nas]);
    // A learner, which gets the vote of the stolen node later.
    shed.start(&["join", &attic.invitation(&[])]);
    attic.client().add("first.lan", "10.0.0.6");
    until_in_all_files(&[&shed], "first.lan");

    let old = keys(&nas).remove(0);
    let (now, day) = (SystemClock.now(), Duration::from_secs(86_400));
    let admin = |name| old.issue_client(Role::Admin, name, now, day).unwrap();
    let node = old.issue_node(1, "attic", &[], now, day).unwrap();
    let forged = [
        ("eve", admin("eve")),
        ("root", admin("root@attic.1")),
        ("node", node),
    ];
    let forged = forged.map(|(name, Issued { cert_pem, key_pem })| {
        Cli::with_files(&home.path().join(name), &cert_pem, &key_pem, old.ca_pem())
    });
    let status = |client: &Cli, at: &Machine| {
        client
            .at(vec![at.address.clone()])
            .run(&["cluster", "status"])
    };
    status(&forged[0], &attic).json();

    shed.kill();
    let asked = attic.client().run(&["cluster", "rotate-ca"]);
    let question = asked.refused(2, "INVALID_ARGUMENT").message;
    assert!(question.contains("remove shed --stolen"), "{question}");
    let root = attic.client();
    let removed = under_writes(&cellar, || {
        root.run(&["cluster", "remove", "nas", "--stolen", "--yes"])
            .json()
    });
    let nodes = [&removed["renewed"], &removed["pending"]];
    assert_eq!(nodes, [&json!(["attic", "cellar"]), &json!(["shed"])]);
    assert_eq!(
        (&removed["removed"]["name"], &removed["generation"]),
        (&json!("nas"), &json!(2))
    );
    let clients = removed["clients"].to_string();
    for (name, is_listed) in [
        ("editor:alice", true),
        ("admin:root@attic.1", true),
        ("root@nas", false),
    ] {
        assert_eq!(clients.contains(name), is_listed, "{clients}");
    }
    for machine in [&attic, &cellar] {
        assert_eq!(trusted(machine), [removed["fingerprint"].clone()]);
        until_followed(machine, &removed);
        for client in &forged {
            let refused = status(client, machine);
            assert!(
                refused.status != 0 && refused.stderr.contains("\"TLS_"),
                "{refused:?}"
            );
        }
    }
    assert!(
        keys(&nas)
            .iter()
            .all(|key| key.certificate() == old.certificate())
    );

    // A node and a client miss three rotations.
    root.run(&["cluster", "rotate-ca", "--yes"]).json();
    let third = root.run(&["cluster", "rotate-ca", "--yes"]).json();
    shed.serve();
    until_followed(&shed, &third);
    until_voters(&[&attic, &cellar, &shed]);
    assert_ne!(status(&forged[0], &shed).status, 0);
    for (client, name) in [(&laptop, "laptop.lan"), (&shed, "shed.lan")] {
        client.client().add(name, "10.0.0.8");
        assert_eq!(trusted(client), [third["fingerprint"].clone()]);
    }

    // A voter misses the next one. A client that has missed four needs an invitation.
    cellar.kill();
    let fourth = root.run(&["cluster", "rotate-ca", "--yes"]).json();
    assert_eq!(
        (&fourth["generation"], &fourth["pending"]),
        (&json!(5), &json!(["cellar"]))
    );
    cellar.serve();
    until_followed(&cellar, &fourth);
    laptop.client().add("again.lan", "10.0.0.9");
    assert_ne!(
        tablet.client().try_add("late.lan", "10.0.0.9", &[]).status,
        0
    );

    // A node that joins now never trusts an old key.
    let mut barn = Machine::new(&home, "barn");
    barn.start(&["join", &attic.invitation(&[])]);
    assert_eq!(trusted(&barn), [fourth["fingerprint"].clone()]);
    barn.client().add("barn.lan", "10.0.0.10");
    until_in_all_files(&[&barn, &shed], "barn.lan");
}

#[test]
fn a_single_node_that_has_never_invited_replaces_its_authority() {
    let _permit = ClusterPermit::take();
    let home = directory();
    let mut attic = Machine::new(&home, "attic");
    attic.start(&["init"]);
    until_voters(&[&attic]);
    let rotated = attic.client().run(&["cluster", "rotate-ca"]).json();
    assert_eq!(rotated["clients"], json!(["admin:root@attic.1"]));
    assert_eq!(rotated["go_needs_new_ca"], false);
    let log = attic.client().run(&["log", "-f", "csv"]).stdout;
    let line = log.lines().find(|line| line.contains("replace authority"));
    assert!(
        line.is_some_and(|line| line.contains("root@attic.1")),
        "{log}"
    );
    until_followed(&attic, &rotated);
    attic.kill();
    attic.serve();
    until_voters(&[&attic]);
    attic.client().add("nas.lan", "10.0.0.7");
}

#[test]
fn a_node_with_its_data_in_memory_returns_after_four_rotations() {
    let _permit = ClusterPermit::take();
    let home = directory();
    let [mut first, mut router] = ["first", "router"].map(|name| Machine::new(&home, name));
    first.start(&["init"]);
    first.invitation(&["--role", "viewer", "early"]);
    first.client().add("nas.lan", "10.0.0.7");
    router.start(&["join", &first.invitation(&[]), "--in-memory"]);
    until_in_all_files(&[&router], "nas.lan");
    for earlier in 0..4 {
        let rotated = first.client().run(&["cluster", "rotate-ca", "--yes"]);
        let warns = rotated.stderr.contains("missed the three rotations");
        assert_eq!(warns, earlier == 3, "{rotated:?}");
        let rotated = rotated.json();
        for pki in [
            first.dir.join("data/pki"),
            router.dir.join("node.ticket/pki"),
        ] {
            wait_for(
                "a node that joins again trusts only the new authority",
                || {
                    let [trusted, own] = ["ca.pem", "cert.pem"]
                        .map(|name| read_certificates(&pki.join(name)).unwrap());
                    let is_new = trusted
                        .iter()
                        .map(fingerprint)
                        .eq([rotated["fingerprint"].clone()]);
                    let is_complete = is_new && identity::tls::leads_to(&own[..1], &trusted);
                    is_complete.then_some(()).ok_or_else(|| router.log())
                },
            );
        }
    }
    // A reboot deletes what is in memory.
    router.kill();
    fs::remove_dir_all(router.dir.join("data")).unwrap();
    router.serve();
    first.client().add("tv.lan", "10.0.0.8");
    until_in_all_files(&[&router], "tv.lan");
}

#[test]
fn root_on_a_running_node_keeps_its_access_after_any_number_of_replacements() {
    let _permit = ClusterPermit::take();
    let home = directory();
    let [mut attic, laptop] = ["attic", "laptop"].map(|name| Machine::new(&home, name));
    attic.start(&["init"]);
    let token = attic.invitation(&["--role", "admin", "alice"]);
    laptop.set_up(&["join", &token]).json();
    for _ in 0..4 {
        let rotated = laptop
            .client()
            .run(&["cluster", "rotate-ca", "--yes"])
            .json();
        until_followed(&attic, &rotated);
    }
    wait_for("root has access", || attic.client().status());
    assert_eq!(trusted(&attic).len(), 1);
}
