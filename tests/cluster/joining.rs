//! Clusters that grow from nothing, as a script sets them up: `init`, `invite`, `join` and `serve`.

mod access;
mod alarms;

use std::collections::BTreeSet;
use std::fs::{self};
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::thread;
use std::time::Duration;

use hosts::Timestamp;
use identity::clock::{Clock as _, SystemClock};
use identity::issue::{Authority, OwnKey, Subject};
use identity::pem_files::read_certificates;
use identity::renewal::ISSUED_VALID;
use identity::uri_name::{Caller, ClusterId};
use identity::x509::Certificate;
use membership::join::AuthorityKeys;
use rustls_pki_types::CertificateDer;
use rustls_pki_types::pem::PemObject as _;
use tempfile::TempDir;

use crate::support::installed::{
    LIMIT, Machine, directory, join, until_in_all_files, until_voters,
};
use crate::support::{
    Cli, ClusterPermit, CommandOutput, binary, free_ports, output_within, wait_for,
};

mod certified_names;
mod former;
mod leaving;
mod lost_keys;
mod receivers;
mod recovery;
mod restore;
mod rotation;
mod routers;

#[test]
fn three_machines_become_a_cluster_and_one_without_its_data_returns_or_is_replaced() {
    let _permit = ClusterPermit::take();
    let home = directory();
    let [mut attic, mut cellar, mut nas] =
        ["attic", "cellar", "nas"].map(|n| Machine::new(&home, n));
    attic.start(&["init"]);
    for machine in [&mut cellar, &mut nas] {
        let token = attic.invitation(&[]);
        machine.start(&["join", &token]);
        // It works once.
        let again = Machine::new(&home, "late").set_up(&["join", &token]);
        again.refused(3, "INVITATION_USED");
    }
    until_voters(&[&attic, &cellar, &nas]);
    cellar.client().add("nas.lan", "10.0.0.7");
    until_in_all_files(&[&attic, &cellar, &nas], "nas.lan");

    // A node that has lost its data joins again under a new id.
    let early = cellar.set_up(&["rejoin"]);
    early.refused(2, "SETUP");
    cellar.lose_data();
    let stopped = cellar.serve_until_end();
    assert_eq!(stopped.status, 64);
    let told = stopped.stderr;
    assert!(told.contains("router-hosts cluster rejoin"), "{told}");
    cellar.start(&["rejoin"]);
    until_voters(&[&attic, &cellar, &nas]);

    // A fourth machine takes the place of one whose disk is lost.
    cellar.kill();
    fs::remove_dir_all(&cellar.dir).unwrap();
    let mut shed = Machine::new(&home, "shed");
    let token = nas.invitation(&["--replaces", "cellar"]);
    shed.start(&["join", &token]);
    until_voters(&[&attic, &nas, &shed]);
    until_in_all_files(&[&shed], "nas.lan");

    // Now the first one can fail. Its client knows the others, which have joined later.
    attic.kill();
    wait_for("the others accept changes", || {
        let added = attic.client().try_add("tv.lan", "10.0.0.8", &[]);
        match added.status {
            0 => Ok(()),
            _ => Err(added.stderr),
        }
    });
    until_in_all_files(&[&nas, &shed], "tv.lan");
}

#[test]
fn a_killed_join_can_be_repeated_and_a_witness_votes_without_a_hosts_file() {
    let _permit = ClusterPermit::take();
    let home = directory();
    let [mut first, mut second, mut witness] =
        ["first", "second", "witness"].map(|n| Machine::new(&home, n));
    first.start(&["init"]);
    let token = first.invitation(&[]);
    for delay in [1, 10, 20, 40, 60, 80, 100, 150] {
        let mut join = binary(second.words(&["join", &token]));
        let mut join = join.stdout(Stdio::null()).spawn().unwrap();
        thread::sleep(Duration::from_millis(delay));
        join.kill().unwrap();
        if join.wait().unwrap().success() {
            break;
        }
    }
    if !second.dir.join("data/MEMBER").exists() {
        second.set_up(&["join", &token]).json();
    }
    second.serve();
    let token = first.invitation(&[]);
    witness.start(&["join", &token, "--witness"]);
    until_voters(&[&first, &second, &witness]);
    let nodes = first.client().status().unwrap().nodes;
    assert_eq!(
        nodes.len(),
        3,
        "no attempt left a further member: {nodes:?}"
    );
    laptop_uses(&home, &first);
    assert!(!witness.dir.join("hosts").exists());
}

#[test]
fn a_node_with_its_data_in_memory_joins_again_after_each_reboot() {
    let _permit = ClusterPermit::take();
    let home = directory();
    let [mut first, mut router] = ["first", "router"].map(|name| Machine::new(&home, name));
    first.start(&["init"]);
    let token = first.invitation(&[]);
    first.client().add("nas.lan", "10.0.0.7");
    router.start(&["join", &token, "--in-memory"]);
    let mut identities = BTreeSet::new();
    for _ in 0..4 {
        until_in_all_files(&[&router], "nas.lan");
        let member = fs::read_to_string(router.dir.join("data/MEMBER")).unwrap();
        let id = member.lines().find(|line| line.starts_with("id = "));
        identities.insert(id.unwrap().to_owned());
        // A reboot deletes what is in memory.
        router.kill();
        fs::remove_dir_all(router.dir.join("data")).unwrap();
        fs::remove_file(router.dir.join("hosts")).unwrap();
        router.serve();
    }
    assert_eq!(identities.len(), 4, "no id is used twice: {identities:?}");
    until_in_all_files(&[&router], "nas.lan");
    wait_for("the cluster has forgotten the earlier ids", || {
        let status = first.client().status()?;
        let nodes = status.nodes.iter().map(|node| (&*node.name, &*node.role));
        let nodes: Vec<_> = nodes.collect();
        match nodes == [("first", "leader"), ("router", "learner")] {
            true => Ok(()),
            false => Err(format!("{nodes:?}\n{}", first.log())),
        }
    });
}

#[cfg(target_os = "linux")] // /dev/shm
#[test]
fn a_node_whose_data_is_in_memory_by_mistake_is_told_and_degrades_the_cluster() {
    let _permit = ClusterPermit::take();
    let (home, memory) = (directory(), tempfile::tempdir_in("/dev/shm").unwrap());
    let (mut first, mut router) = (
        Machine::new(&home, "first"),
        Machine::new(&memory, "router"),
    );
    first.start(&["init"]);
    let joined = router.set_up(&["join", &first.invitation(&[])]);
    assert!(
        joined.status == 0 && joined.stderr.contains("data directory is in memory"),
        "{joined:?}"
    );
    router.serve();
    first
        .client()
        .until_status("the status names the node", |status| {
            status.verdict == "degraded"
                && status
                    .explanation
                    .contains("router keeps its data in memory")
                && status.node("router").role == "learner"
        });
}

#[test]
fn root_can_change_hosts_after_a_year_without_a_command() {
    let _permit = ClusterPermit::take();
    let home = directory();
    let mut attic = Machine::new(&home, "attic");
    attic.set_up(&["init"]).json();
    let client = attic.dir.join("client");
    let authority = age(&attic.dir.join("data"), &client);
    let ended = certificate(&client).not_after;
    assert!(ended < SystemClock.now());
    attic.serve();
    wait_for("a host is added", || {
        let added = attic.client().try_add("nas.lan", "10.0.0.7", &[]);
        match added.status {
            0 => Ok(()),
            _ => Err(added.stderr + &attic.log()),
        }
    });
    assert!(certificate(&client).not_after > SystemClock.now());

    // After two more years, the cluster would not renew it. Then only root can invite an admin.
    let own = read_certificates(&client.join("cert.pem"))
        .unwrap()
        .remove(0);
    let signed = Timestamp::from_millis(SystemClock.now().as_millis() - 850 * 86_400_000);
    let ended = authority.renew(&own, &[], signed).unwrap();
    fs::write(client.join("cert.pem"), ended).unwrap();
    attic.invitation(&["--role", "admin", "alice"]);
    assert!(certificate(&client).not_after > SystemClock.now());
}

/// Replaces the certificates of a cluster that was just created by those that it has 500 days later, if the client in `client`
/// was unused: the node in `data` has renewed its own. Returns their authority.
fn age(data: &Path, client: &Path) -> Authority {
    const DAYS: u64 = 500;
    let now = SystemClock.now();
    let created = Timestamp::from_millis(now.as_millis() - DAYS * 86_400_000);
    let pki = data.join("pki");
    let cluster = Caller::of(&certificate(&pki)).unwrap().cluster;
    let authority = Authority::new(cluster, created).unwrap();
    for (directory, signed) in [(pki.as_path(), now), (client, created)] {
        let old = certificate(directory);
        let subject = Subject {
            identity: Caller::of(&old).unwrap(),
            addresses: old.addresses,
        };
        let key = fs::read_to_string(directory.join("key.pem")).unwrap();
        let key = OwnKey::from_pem(&key).unwrap().public_key();
        let new = authority.sign(&subject, &key, signed).unwrap();
        fs::write(directory.join("cert.pem"), new).unwrap();
        fs::write(directory.join("ca.pem"), authority.ca_pem()).unwrap();
    }
    AuthorityKeys::new(data, cluster).write(&authority).unwrap();
    authority
}

/// The certificate in this directory.
fn certificate(directory: &Path) -> Certificate {
    let pem = fs::read(directory.join("cert.pem")).unwrap();
    Certificate::parse(&CertificateDer::from_pem_slice(&pem).unwrap()).unwrap()
}

/// Gives a machine that has joined a certificate that has ended, as after two years without power. `first` has the key
/// of their authority.
fn end_certificate(machine: &Machine, first: &Machine) {
    let files = fs::read_dir(first.dir.join("data/pki")).unwrap();
    let mut files = files.map(|file| file.unwrap().path());
    let key = files.find(|path| path.extension().is_some_and(|extension| extension == "key"));
    let key = fs::read_to_string(key.unwrap()).unwrap();
    // No lifetime counts from before the start of its authority, so this copy begins in 2020. The first UTCTime is that start.
    let own_ca = CertificateDer::pem_slice_iter(key.as_bytes()).last();
    let mut ca = own_ca.unwrap().unwrap().to_vec();
    let is_time = |it: &[u8]| it.starts_with(&[0x17, 13]) && it.ends_with(b"Z");
    let year = ca.windows(15).position(is_time).unwrap() + 2;
    ca[year..year + 2].copy_from_slice(b"20");
    // The identity is that of the old certificate.
    let authority = Authority::from_der(ClusterId::from_u128(0), &ca.into(), &key).unwrap();
    let certificate = machine.dir.join("data/pki/cert.pem");
    let own = read_certificates(&certificate).unwrap().remove(0);
    let age = ISSUED_VALID + Duration::from_secs(30 * 60);
    let signed = SystemClock.now().as_millis() - u64::try_from(age.as_millis()).unwrap();
    let names = ["127.0.0.1".to_owned()];
    let ended = authority.renew(&own, &names, Timestamp::from_millis(signed));
    fs::write(certificate, ended.unwrap()).unwrap();
}

#[test]
fn a_node_that_was_off_until_its_certificate_ended_renews_it_if_it_is_still_a_member() {
    let _permit = ClusterPermit::take();
    let home = directory();
    let [mut attic, mut cellar, nas] = ["attic", "cellar", "nas"].map(|n| Machine::new(&home, n));
    // The only node has the key of the authority.
    attic.set_up(&["init"]).json();
    end_certificate(&attic, &attic);
    attic.serve_after_renewal();
    for machine in [&cellar, &nas] {
        let token = attic.invitation(&[]);
        machine.set_up(&["join", &token]).json();
        end_certificate(machine, &attic);
    }
    let remove = ["cluster", "remove", "nas", "--yes"];
    attic.client().run(&remove).json();
    cellar.serve_after_renewal();
    attic.client().add("nas.lan", "10.0.0.7");
    until_in_all_files(&[&cellar], "nas.lan");

    let removed = nas.serve_until_end();
    let words = "cannot renew the certificate";
    assert!(removed.stderr.contains(words), "{removed:?}");
}

/// A client joins through this node, gets its role, and changes hosts.
#[track_caller]
fn laptop_uses(home: &TempDir, first: &Machine) {
    let laptop = Machine::new(home, "laptop");
    let token = first.invitation(&["--role", "editor", "alice"]);
    let joined = laptop.set_up(&["join", &token]).json();
    assert_eq!(joined["identity"], "editor:alice");
    laptop.client().add("nas.lan", "10.0.0.7");
    let published = ["host", "add", "--ip", "10.0.0.8", "--hostname", "tv.lan"];
    let published = [&published[..], &["--wait=published"]].concat();
    laptop.client().run(&published).json();
    assert!(first.hosts_file().contains("tv.lan"));
    let refused = laptop.client().run(&["cluster", "invite"]);
    let hint = refused.refused(6, "PERMISSION_DENIED").hint;
    assert!(hint.contains("need admin"), "{hint}");
}
