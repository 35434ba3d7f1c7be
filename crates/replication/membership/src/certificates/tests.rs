mod names;

use super::*;
use hosts::{Role, Timestamp};
use identity::issue::{Authority, Issued, Subject, write_private};
use identity::uri_name::ClusterId;
use std::fs;
use std::os::unix::fs::{PermissionsExt as _, symlink};
use std::sync::atomic::{AtomicU64, Ordering};
use tempfile::TempDir;

const NOW: Timestamp = Timestamp::from_millis(1_795_197_600_000);
const DAY: Duration = Duration::from_secs(24 * 60 * 60);

/// The certificates of node 1 in a directory, and a clock that the test sets.
struct Node {
    directory: TempDir,
    authority: Authority,
    clock: Arc<SetClock>,
    certificates: Certificates,
}

#[derive(Debug)]
struct SetClock(AtomicU64);

impl Clock for SetClock {
    fn now(&self) -> Timestamp {
        Timestamp::from_millis(self.0.load(Ordering::Relaxed))
    }

    fn seed(&self) -> u128 {
        0
    }
}

impl Node {
    async fn start() -> Self {
        let directory = tempfile::tempdir().unwrap();
        let cluster = ClusterId::from_u128(7);
        let authority = Authority::new(cluster, NOW).unwrap();
        write(&directory, &node(&authority, 1, DAY));
        write_private(&directory.path().join("ca.pem"), authority.ca_pem()).unwrap();
        let text = format!(
            "[node]\nname = \"n1\"\ndata_dir = \"data\"\nlisten = \"n1.test:1\"\n\
             [hosts]\npath = \"hosts\"\n\
             [cluster]\nid = \"{cluster}\"\n\
             initial = [{{ id = 1, name = \"n1\", address = \"n1.test:1\" }}]\n\
             [tls]\ncert = \"cert.pem\"\nkey = \"key.pem\"\nca = \"ca.pem\"\n"
        );
        let path = directory.path().join("config.toml");
        let config = Config::parse(&text, &path, |_| None).unwrap();
        let clock = Arc::new(SetClock(AtomicU64::new(NOW.as_millis())));
        let environment = Environment {
            clock: Arc::clone(&clock) as Arc<dyn Clock>,
            ..Environment::real()
        };
        Self {
            certificates: Certificates::load(&config, &environment).await.unwrap(),
            directory,
            authority,
            clock,
        }
    }

    fn store_authority_key(&self) {
        self.certificates.keys.write(&self.authority).unwrap();
    }

    /// Checks the files, and returns how many days the certificate in use is valid from [`NOW`] on.
    async fn days_after_check(&mut self, requested: bool) -> u64 {
        self.certificates.check(requested).await.unwrap();
        let not_after = self.certificates.current().borrow().not_after();
        (not_after.as_millis() - NOW.as_millis()) / 86_400_000
    }
}

fn node(authority: &Authority, id: u64, valid: Duration) -> Issued {
    authority.issue_node(id, "n1", &[], NOW, valid).unwrap()
}

fn write(directory: &TempDir, Issued { cert_pem, key_pem }: &Issued) {
    write_private(&directory.path().join("key.pem"), key_pem).unwrap();
    write_private(&directory.path().join("cert.pem"), cert_pem).unwrap();
}

#[tokio::test]
async fn changed_certificates_are_used_and_others_are_not_read_again() {
    let mut node_1 = Node::start().await;
    let mut current = node_1.certificates.current();
    assert_eq!(node_1.days_after_check(false).await, 1);
    assert!(!current.has_changed().unwrap());
    write(&node_1.directory, &node(&node_1.authority, 1, 2 * DAY));
    assert_eq!(node_1.days_after_check(false).await, 2);
    current.mark_unchanged();
    assert_eq!(node_1.days_after_check(true).await, 2);
    assert!(current.has_changed().unwrap(), "a request reads them again");
}

#[tokio::test]
async fn invalid_files_leave_the_old_certificates_in_use() {
    let mut node_1 = Node::start().await;
    let good = node(&node_1.authority, 1, 3 * DAY);
    let other_ca = Authority::new(node_1.authority.cluster(), NOW).unwrap();
    let client = node_1
        .authority
        .issue_client(Role::Admin, "a", NOW, 2 * DAY);
    let other_key = Issued {
        key_pem: node(&node_1.authority, 1, DAY).key_pem,
        ..good.clone()
    };
    let truncated = Issued {
        cert_pem: good.cert_pem.chars().take(200).collect(),
        ..good.clone()
    };
    for invalid in [
        other_key,
        truncated,
        client.unwrap(),
        node(&node_1.authority, 2, 2 * DAY),
        node(&other_ca, 1, 2 * DAY),
    ] {
        write(&node_1.directory, &invalid);
        assert_eq!(node_1.days_after_check(false).await, 1);
        assert_eq!(node_1.days_after_check(true).await, 1);
    }
    fs::remove_file(node_1.directory.path().join("cert.pem")).unwrap();
    assert_eq!(node_1.days_after_check(true).await, 1);
    write(&node_1.directory, &good);
    assert_eq!(node_1.days_after_check(false).await, 3);
}

#[tokio::test]
async fn a_certificate_that_is_not_valid_yet_is_used_from_its_first_day_on() {
    let mut node_1 = Node::start().await;
    let tomorrow = Timestamp::from_millis(NOW.as_millis() + 86_400_000);
    let early = node_1.authority.issue_node(1, "n1", &[], tomorrow, 4 * DAY);
    write(&node_1.directory, &early.unwrap());
    assert_eq!(node_1.days_after_check(false).await, 1);
    node_1
        .clock
        .0
        .store(tomorrow.as_millis(), Ordering::Relaxed);
    assert_eq!(node_1.days_after_check(false).await, 5);
}

#[tokio::test]
async fn a_certificate_that_the_cluster_has_issued_is_renewed_after_half_of_its_validity() {
    let mut node_1 = Node::start().await;
    let home = node_1.directory.path().to_owned();
    let subject = Subject {
        identity: Peer {
            cluster: node_1.authority.cluster(),
            node: 1,
        }
        .into(),
        addresses: vec!["n1.test".to_owned()],
    };
    let own = Certificate::parse(node_1.certificates.current().borrow().certificate()).unwrap();
    let signed = node_1.authority.sign(&subject, &own.public_key, NOW);
    write_private(&home.join("cert.pem"), &signed.unwrap()).unwrap();
    assert_eq!(node_1.days_after_check(false).await, 400);

    // No node has the key of the authority.
    let later = Timestamp::from_millis(NOW.as_millis() + 201 * 86_400_000);
    node_1.clock.0.store(later.as_millis(), Ordering::Relaxed);
    node_1.certificates.renew_if_due().await.unwrap();
    assert_eq!(node_1.days_after_check(true).await, 400);

    node_1.store_authority_key();
    node_1.certificates.renew_if_due().await.unwrap();
    assert_eq!(node_1.days_after_check(false).await, 400, "too soon");
    node_1.certificates.next_renewal = Instant::now();
    node_1.certificates.renew_if_due().await.unwrap();
    assert_eq!(node_1.days_after_check(false).await, 601);
}

#[tokio::test]
async fn a_node_that_has_moved_gets_a_certificate_with_its_address() {
    let mut node_1 = Node::start().await;
    let home = node_1.directory.path().to_owned();
    node_1.store_authority_key();
    let own = Peer {
        cluster: node_1.authority.cluster(),
        node: 1,
    };
    let subject = Subject {
        identity: own.into(),
        addresses: vec!["old.test".to_owned()],
    };
    let before = Certificate::parse(node_1.certificates.current().borrow().certificate()).unwrap();
    let signed = node_1.authority.sign(&subject, &before.public_key, NOW);
    write_private(&home.join("cert.pem"), &signed.unwrap()).unwrap();
    node_1.certificates.check(true).await.unwrap();

    node_1.certificates.renew_if_due().await.unwrap();
    let renewed = Certificate::parse(node_1.certificates.current().borrow().certificate()).unwrap();
    assert_eq!(
        renewed.addresses,
        [
            "n1.test",
            "router-hosts",
            "n1",
            "n1.lan",
            "n1.home.arpa",
            "n1.internal"
        ]
    );
    assert_eq!(renewed.public_key, before.public_key);
}

#[tokio::test]
async fn a_certificate_made_by_hand_is_never_replaced() {
    let mut node_1 = Node::start().await;
    let path = node_1.directory.path().join("cert.pem");
    let before = fs::read(&path).unwrap();
    node_1.store_authority_key();
    node_1
        .certificates
        .follow_names(watch::channel(Arc::default()).1);
    node_1.certificates.renew_if_due().await.unwrap();
    node_1.certificates.add_missing_names().await.unwrap();
    assert_eq!(fs::read(&path).unwrap(), before);
}

#[test]
fn every_change_of_a_file_changes_its_mark() {
    let dir = tempfile::tempdir().unwrap();
    let path = |name| dir.path().join(name);
    let files = TlsFiles {
        cert: path("cert.pem"),
        key: path("key.pem"),
        ca: path("ca.pem"),
        more_cas: Some(path("more.pem")),
    };
    let mut last = FileMarks::of(&files);
    assert_eq!(last.0, [None, None, None, None]);
    let mut differs = |what: &str| {
        let now = FileMarks::of(&files);
        assert_ne!(now, last, "{what}");
        assert_eq!(now, FileMarks::of(&files));
        last = now;
    };
    fs::write(path("one"), "1").unwrap();
    fs::write(path("two"), "2").unwrap();
    symlink("one", path("cert.pem")).unwrap();
    differs("the file is new");
    fs::write(path("one"), "longer").unwrap();
    differs("the target of the link was written");
    fs::remove_file(path("cert.pem")).unwrap();
    symlink("two", path("cert.pem")).unwrap();
    differs("the link has another target");
    fs::write(path("key.pem"), "key").unwrap();
    differs("the key is new");
    fs::rename(path("one"), path("key.pem")).unwrap();
    differs("the key was replaced");
    fs::set_permissions(path("key.pem"), fs::Permissions::from_mode(0o400)).unwrap();
    differs("the permissions of the key were changed");
    fs::write(path("more.pem"), "ca").unwrap();
    differs("there are more CAs");
}

#[test]
fn a_certificate_has_the_host_without_port_and_brackets() {
    for (address, host) in [
        ("192.168.1.11:50051", "192.168.1.11"),
        ("[fd00::1]:50051", "fd00::1"),
        ("attic.lan:50051", "attic.lan"),
    ] {
        assert_eq!(certified_names(address), [host, "router-hosts"]);
    }
}

#[test]
fn only_a_node_has_an_id() {
    assert_eq!(node_id(&"node:41".parse().unwrap()), Some(41));
    assert_eq!(node_id(&"admin:41".parse().unwrap()), None);
}
