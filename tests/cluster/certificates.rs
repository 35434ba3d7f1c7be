//! Access by certificate: wrong CA, cluster and dates, and the rights of each role.

use std::fs;
use std::time::Duration;

use hosts::{Role, Timestamp};
use identity::clock::{Clock as _, SystemClock};
use identity::issue::{Authority, Issued};
use identity::uri_name::ClusterId;
use rustix::process::{Pid, Signal, kill_process};

use crate::support::{Cli, Cluster, wait_for};

const DAY: Duration = Duration::from_secs(24 * 60 * 60);

fn now() -> Timestamp {
    SystemClock.now()
}

fn days_from_now(days: i64) -> Timestamp {
    let millis = i64::try_from(now().as_millis()).unwrap() + days * 86_400_000;
    Timestamp::from_millis(u64::try_from(millis).unwrap())
}

/// The id of another cluster.
fn other() -> ClusterId {
    ClusterId::new(now(), SystemClock.seed())
}

/// The CA of a cluster that `dev` has created.
fn authority(cluster: &Cluster) -> Authority {
    authority_for(cluster, cluster.id().parse().unwrap())
}

/// The same CA, which signs for the cluster `id`.
fn authority_for(cluster: &Cluster, id: ClusterId) -> Authority {
    let read = |name| fs::read_to_string(cluster.dir().join("ca").join(name)).unwrap();
    Authority::from_pem(id, &read("ca.pem"), &read("ca.key")).unwrap()
}

/// A client with this certificate that trusts `ca`.
fn client(cluster: &Cluster, name: &str, issued: &Issued, ca: &str) -> Cli {
    let dir = cluster.scratch(name);
    let client = Cli::with_files(&dir, &issued.cert_pem, &issued.key_pem, ca);
    client.at(cluster
        .names()
        .iter()
        .map(|name| cluster.address(name))
        .collect())
}

/// `tests/service/roles.rs` tests all calls of all roles.
#[test]
fn a_viewer_is_told_which_role_a_change_needs() {
    let cluster = Cluster::of(1);
    let ca = authority(&cluster);
    let issued = ca.issue_client(Role::Viewer, "vera", now(), DAY).unwrap();
    let viewer = client(&cluster, "vera", &issued, ca.ca_pem());
    let added = viewer.try_add("tv.lan", "10.0.0.2", &[]);
    let refusal = added.refused(6, "PERMISSION_DENIED");
    assert!(refusal.message.contains("viewer"), "{refusal:?}");
    assert!(refusal.hint.contains("editor or admin"), "{refusal:?}");
}

#[test]
fn a_wrong_certificate_is_refused_with_the_reason() {
    let cluster = Cluster::of(1);
    let ca = authority(&cluster);
    let admin = |ca: &Authority, from| ca.issue_client(Role::Admin, "ada", from, DAY).unwrap();
    let unrelated = Authority::new(ca.cluster(), now()).unwrap();
    let as_other = authority_for(&cluster, other());

    let of_another_ca = client(
        &cluster,
        "of-another-ca",
        &admin(&unrelated, now()),
        ca.ca_pem(),
    );
    let expects_another_ca = client(
        &cluster,
        "expects-another-ca",
        &admin(&ca, now()),
        unrelated.ca_pem(),
    );
    let expired = client(
        &cluster,
        "expired",
        &admin(&ca, days_from_now(-2)),
        ca.ca_pem(),
    );
    let not_yet = client(
        &cluster,
        "not-yet",
        &admin(&ca, days_from_now(2)),
        ca.ca_pem(),
    );
    let of_another_cluster = client(
        &cluster,
        "of-another-cluster",
        &admin(&as_other, now()),
        ca.ca_pem(),
    );
    for (client, reason, words) in [
        (
            &of_another_ca,
            "TLS_UNKNOWN_CA",
            "is not signed by a CA of the node",
        ),
        (
            &expects_another_ca,
            "TLS_UNKNOWN_CA",
            "the node's certificate is not signed by the configured CA",
        ),
        (&expired, "TLS_EXPIRED", "expired: the client certificate"),
        (
            &not_yet,
            "TLS_NOT_YET_VALID",
            "not yet valid: the client certificate",
        ),
        (
            &of_another_cluster,
            "TLS_CERTIFICATE_REFUSED",
            "certificate refused",
        ),
    ] {
        for words_of_command in [
            &["host", "list"][..],
            &["host", "add", "--ip", "10.0.0.2", "--hostname", "tv.lan"],
            &["cluster", "status"],
        ] {
            let refusal = client.run(words_of_command).refused(6, reason);
            assert!(refusal.message.contains(words), "{refusal:?}");
            assert!(!refusal.hint.is_empty(), "{refusal:?}");
        }
    }
    assert_eq!(cluster.via_any().list("linearizable"), []);
}

#[test]
fn a_node_with_the_certificate_of_another_ca_is_no_member_until_it_has_its_own() {
    let cluster = Cluster::of(3);
    let revision = cluster.via_any().add("nas.lan", "10.0.0.1");
    cluster.until_all_at(revision);
    let followers = cluster.others(&cluster.leader());
    let (untrusted, trusted) = (followers[0].clone(), &followers[1]);
    let id = untrusted.trim_start_matches('n').parse().unwrap();
    let dir = cluster.node_dir(&untrusted);
    let unrelated = Authority::new(cluster.id().parse().unwrap(), now()).unwrap();
    let addresses = ["127.0.0.1".to_owned()];
    let issued = unrelated
        .issue_node(id, &untrusted, &addresses, now(), DAY)
        .unwrap();
    let own = (read(&dir, "cert.pem"), read(&dir, "key.pem"));
    fs::write(dir.join("cert.pem"), &issued.cert_pem).unwrap();
    fs::write(dir.join("key.pem"), &issued.key_pem).unwrap();
    fs::write(dir.join("ca.pem"), unrelated.ca_pem()).unwrap();
    cluster.configure(&untrusted, "../ca/ca.pem", "ca.pem");
    cluster.restart([&untrusted]);

    let file = cluster.file(&untrusted);
    wait_for("the other nodes report the wrong CA", || {
        let status = cluster.via(trusted).status()?;
        match &status.node(&untrusted).problem {
            Some(problem) if status.verdict == "degraded" && problem.contains("CA") => Ok(()),
            _ => Err(format!("{status:?}")),
        }
    });
    let revision = cluster.via(trusted).add("tv.lan", "10.0.0.2");
    // With `--wait=published` all reachable nodes have answered; the file below must still be the old one.
    let published = cluster
        .via(trusted)
        .try_add("pc.lan", "10.0.0.3", &["--wait=published"]);
    assert!(published.json()["revision"].as_u64().unwrap() > revision);
    assert_eq!(cluster.file(&untrusted), file, "the last file stays");

    fs::write(dir.join("cert.pem"), own.0).unwrap();
    fs::write(dir.join("key.pem"), own.1).unwrap();
    cluster.configure(&untrusted, "\"ca.pem\"", "\"../ca/ca.pem\"");
    cluster.restart([&untrusted]);
    cluster.until_all_at(revision + 1);
    assert!(cluster.assert_same_file_everywhere().contains("pc.lan"));
}

fn read(dir: &std::path::Path, name: &str) -> String {
    fs::read_to_string(dir.join(name)).unwrap()
}

#[test]
fn at_sighup_a_node_uses_a_new_certificate_unless_it_is_invalid() {
    let cluster = Cluster::of(1);
    let dir = cluster.node_dir("n1");
    let id = read(&dir, "pid").trim().parse().unwrap();
    let hang_up = || kill_process(Pid::from_raw(id).unwrap(), Signal::HUP).unwrap();
    let expires = || cluster.status().node("n1").certificate_expires_at.clone();
    let before = expires();
    let addresses = ["127.0.0.1".to_owned()];
    let issued = authority(&cluster).issue_node(1, "n1", &addresses, now(), DAY);
    let Issued { cert_pem, key_pem } = issued.unwrap();

    // The old key does not match.
    fs::write(dir.join("cert.pem"), cert_pem).unwrap();
    hang_up();
    let line = wait_for("the log has the reason", || {
        let log = cluster.log("n1");
        let line = log
            .lines()
            .find(|line| line.contains("the old certificates stay in use"));
        line.map(str::to_owned).ok_or(log)
    });
    assert!(line.contains("is not the key of"), "{line}");
    assert_eq!(expires(), before);

    fs::write(dir.join("key.pem"), key_pem).unwrap();
    hang_up();
    wait_for("the new certificate is used", || match expires() {
        now if now == before => Err(format!("{now:?}")),
        _ => Ok(()),
    });
}

#[test]
fn a_node_does_not_start_with_an_invalid_certificate() {
    let mut cluster = Cluster::of(1);
    cluster.stop();
    let dir = cluster.node_dir("n1");
    let ca = authority(&cluster);
    let addresses = ["127.0.0.1".to_owned()];
    let node = |id, from| ca.issue_node(id, "n1", &addresses, from, DAY).unwrap();
    let as_other = authority_for(&cluster, other());
    let of_another_cluster = as_other
        .issue_node(1, "n1", &addresses, now(), DAY)
        .unwrap();
    let unrelated = Authority::new(ca.cluster(), now()).unwrap();
    let unknown = unrelated
        .issue_node(1, "n1", &addresses, now(), DAY)
        .unwrap();
    let client = ca.issue_client(Role::Admin, "n1", now(), DAY).unwrap();
    let other_key = Issued {
        key_pem: node(1, now()).key_pem,
        ..node(1, now())
    };
    // The clock may be corrected later, so a service manager restarts the node; status 64 tells it not to.
    for (issued, status, words) in [
        (node(1, days_from_now(-2)), 1, "expired at"),
        (node(1, days_from_now(2)), 1, "is not valid before"),
        (node(2, now()), 64, "is the certificate of"),
        (of_another_cluster, 64, "is the certificate of"),
        (client, 64, "is the certificate of"),
        (unknown, 64, "is not signed by a CA of"),
        (other_key, 64, "is not the key of"),
    ] {
        fs::write(dir.join("cert.pem"), issued.cert_pem).unwrap();
        fs::write(dir.join("key.pem"), issued.key_pem).unwrap();
        let output = cluster.serve("n1");
        assert_eq!(
            (output.status, output.stdout.as_str()),
            (status, ""),
            "{output:?}"
        );
        let last = output.stderr.lines().last().unwrap();
        assert!(
            last.contains("cert.pem") && last.contains(words),
            "{words}: {last}"
        );
    }
}
