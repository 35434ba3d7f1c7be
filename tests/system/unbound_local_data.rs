//! The writer of local data with a real Unbound: the running process must answer as one that has just read the files.

use crate::support::{Daemon, wait_for, wire};
use dns::local_data::{LocalData, Source, Wildcard};
use dns::name_set::NameSet;
use hickory_proto::op::Message;
use hickory_proto::rr::RecordType;
use publish::RealFiles;
use publish::unbound::{Places, Writer};
use std::cell::Cell;
use std::collections::{BTreeMap, BTreeSet};
use std::net::{SocketAddr, UdpSocket};
use std::process::Command;
use std::sync::atomic::{AtomicU8, Ordering};
use std::time::Duration;
use std::{fs, thread};
use tempfile::TempDir;
use test_support::{SeededRng, needs, seed, size};

/// The user has one domain with each type of zone, and records at and below the names of the cluster.
const USER_LINES: &str = r#"
local-zone: static.com static
local-zone: c.a.static.com transparent
local-zone: typed.com typetransparent
local-zone: redirect.com redirect
local-data: "redirect.com A 10.9.0.1"
local-zone: own.a.typed.com redirect
local-data: "own.a.typed.com CNAME elsewhere.org"
local-data: "own.a.plain.com A 10.9.0.2"
local-data: "b.a.plain.com A 10.0.0.1"
local-data: "b.a.static.com TXT own"
"#;

const DOMAINS: [&str; 5] = [
    "plain.com",
    "static.com",
    "typed.com",
    "redirect.com",
    "home.arpa",
];
const HOSTS: [&str; 5] = ["a", "b.a", "c.a", "d.b.a", "d.c.a"];
const DATA: [&str; 5] = [
    "A 10.0.0.1",
    "A 10.0.0.2",
    "AAAA fd00::1",
    r"TYPE16 \# 2 0161",
    r"TYPE16 \# 2 0162",
];

#[test]
fn the_running_unbound_equals_its_files_after_random_changes_of_nested_names() {
    let mut rng = SeededRng::new(seed(), "local data");
    let home = Home::new();
    let running = home.start_resolver("running");
    let mut writer = home.writer();
    let is_old = is_old_unbound();
    let mut data = LocalData::default();
    let mut wildcards = BTreeSet::new();

    for step in 0..size(60, 500) {
        // The writer gets several states before a delivery, as it does while Unbound is busy.
        let domain = rng.pick(&DOMAINS);
        for _ in 0..rng.within(1, 6) {
            let name = format!("{}.{domain}", rng.pick(&HOSTS));
            let records = random_records(&name, &mut rng);
            if rng.percent(15) {
                wildcards.insert(name);
            } else if rng.percent(15) {
                wildcards.pop_first();
            } else if records.is_empty() {
                data.0.remove(&name);
            } else {
                data.0.insert(name, records);
            }
            let source = WithWildcards {
                data: data.clone(),
                domains: wildcards.clone(),
            };
            writer.set(source, &BTreeSet::new());
        }
        if rng.percent(10) {
            writer.send_all_again();
        }
        writer.deliver(&RealFiles::new()).unwrap();

        let file = fs::read_to_string(home.dir.path().join("node.conf")).unwrap();
        let mut expected = data.clone();
        for domain in &wildcards {
            let records = wildcard_records(&data, domain);
            // The user has an address at this name.
            if domain != "b.a.plain.com" || records[0].ends_with(DATA[0]) {
                assert!(file.contains(&format!("override: \"{domain}.")), "{file}");
                expected.0.insert(domain.clone(), records);
            }
        }
        assert_eq!(LocalData::parse(&file), (expected, BTreeSet::new()));

        let fresh = home.start_resolver("fresh");
        assert!(fresh.answers("own.a.plain.com")[0].contains("10.9.0.2"));
        for name in all_names() {
            // In a built-in zone, an old Unbound has no zone for a new host until its next start. Only the unknown names
            // above and below that host show the difference.
            let is_near_host = data
                .0
                .keys()
                .any(|host| dns::is_within(&name, host) || dns::is_within(host, &name));
            if is_old && name.ends_with("home.arpa") && is_near_host && !data.0.contains_key(&name)
            {
                continue;
            }
            // An old Unbound confirms a reload before it performs it.
            wait_for("both processes give the same answers", || {
                let found = running.answers(&name);
                let expected = fresh.answers(&name);
                if found == expected {
                    return Ok(());
                }
                Err(format!(
                    "step {step}, {name}: {found:?} instead of {expected:?}:\n{file}"
                ))
            });
        }
        if rng.percent(10) {
            writer = home.writer();
        }
    }
}

/// Local data with a wildcard for each of the `domains`.
struct WithWildcards {
    data: LocalData,
    domains: BTreeSet<String>,
}

impl Source for WithWildcards {
    fn records(&self, name: &str) -> Vec<String> {
        self.data.records(name)
    }

    fn names_within(&self, domain: &str) -> NameSet {
        self.data.names_within(domain)
    }

    fn changed_since(&self, before: &Self) -> NameSet {
        self.data.changed_since(&before.data)
    }

    fn wildcards(&self) -> BTreeMap<String, Wildcard> {
        let entry = |domain: &String| {
            let wildcard = Wildcard {
                records: wildcard_records(&self.data, domain),
                exceptions: [format!("d.{domain}")].into(),
            };
            (domain.clone(), wildcard)
        };
        self.domains.iter().map(entry).collect()
    }
}

fn wildcard_records(data: &LocalData, domain: &str) -> Vec<String> {
    let own = data.0.get(domain).cloned();
    own.unwrap_or_else(|| vec![format!("{domain}. 60 IN A 10.0.0.9")])
}

/// The names that the cluster or the user can have, and some that nobody has.
fn all_names() -> impl Iterator<Item = String> {
    let hosts = HOSTS.iter().chain(&["own.a", "none", "none.b.a"]);
    hosts.flat_map(|host| DOMAINS.map(|domain| format!("{host}.{domain}")))
}

fn random_records(name: &str, rng: &mut SeededRng) -> Vec<String> {
    if rng.percent(35) {
        return Vec::new();
    }
    // In a set with records of the user, the TTL would depend on the order of the files.
    let ttl = if name.starts_with("b.a") {
        3600
    } else {
        rng.pick(&[60, 60, 5])
    };
    let chosen = DATA.iter().filter(|_| rng.percent(40));
    chosen
        .map(|data| format!("{name}. {ttl} IN {data}"))
        .collect()
}

#[test]
fn a_repair_keeps_the_zone_of_dns_connect_that_the_node_does_not_have_yet() {
    let home = Home::new();
    let connect_file = home.dir.path().join("router-hosts-connect.conf");
    fs::write(
        &connect_file,
        "server:\nlocal-zone: apps.static.com transparent\n",
    )
    .unwrap();
    let lines = format!("include: {connect_file:?}\n{}", home.resolver_lines());
    let running = Unbound::start(&home.dir, "running", &lines);

    let mut writer = home.writer();
    let record = "apps.static.com. 60 IN A 10.0.0.8".to_owned();
    let data = LocalData([("apps.static.com".to_owned(), vec![record])].into());
    writer.set(data, &BTreeSet::new());
    writer.send_all_again();
    writer.deliver(&RealFiles::new()).unwrap();
    let [answer, ..] = running.answers("wiki.apps.static.com");
    assert!(answer.contains("198.18.0.1"), "{answer}");
}

#[test]
fn a_device_never_gets_the_public_address_while_an_address_changes() {
    let home = Home::new();
    let running = home.start_resolver("running");
    let mut writer = home.writer();
    let name = if is_old_unbound() {
        "nas.redirect.com"
    } else {
        "nas.plain.com"
    };
    let mut set_address = |number: u8| {
        let record = format!("{name}. 60 IN A 10.0.0.{number}");
        let data = LocalData([(name.to_owned(), vec![record])].into());
        writer.set(data, &BTreeSet::new());
        writer.deliver(&RealFiles::new()).unwrap();
    };
    set_address(0);
    // An old Unbound reloads for the new name, and closes control connections meanwhile.
    wire::until_answers(
        running.address,
        name,
        RecordType::A,
        &[&format!("{name}. 60 A 10.0.0.0")],
    );

    let device = UdpSocket::bind("127.0.0.1:0").unwrap();
    device.connect(running.address).unwrap();
    // Before version 1.26, Unbound drops the queries between two commands.
    device
        .set_read_timeout(Some(Duration::from_millis(20)))
        .unwrap();
    let query = query(name, RecordType::A);
    let last_seen = AtomicU8::new(0);
    let until_seen = |number: u8| {
        wait_for("the device has seen the address", || {
            let seen = last_seen.load(Ordering::Relaxed);
            if seen == number {
                return Ok(());
            }
            Err(format!("{seen} instead of {number}"))
        });
    };
    thread::scope(|scope| {
        let changes = scope.spawn(|| {
            for number in 1..=100 {
                set_address(number);
                // Otherwise a device that stalls could miss all changes.
                if number % 25 == 1 {
                    until_seen(number);
                }
            }
        });
        let mut reply = [0; 512];
        while !changes.is_finished() {
            device.send(&query).unwrap();
            if let Ok(length) = device.recv(&mut reply) {
                // The reply ends with an address.
                let address = &reply[length - 4..length];
                assert_eq!(address[..3], [10, 0, 0]);
                last_seen.store(address[3], Ordering::Relaxed);
            }
        }
    });
    wire::until_answers(
        running.address,
        name,
        RecordType::A,
        &[&format!("{name}. 60 A 10.0.0.100")],
    );
}

/// Local data that count the names which are read from them.
struct Counted<'a> {
    data: LocalData,
    reads: &'a Cell<usize>,
}

impl Source for Counted<'_> {
    fn records(&self, name: &str) -> Vec<String> {
        self.reads.set(self.reads.get() + 1);
        self.data.records(name)
    }

    fn names_within(&self, domain: &str) -> NameSet {
        let names = self.data.names_within(domain);
        self.reads.set(self.reads.get() + names.len());
        names
    }

    fn changed_since(&self, before: &Self) -> NameSet {
        self.data.changed_since(&before.data)
    }
}

#[test]
fn a_change_reads_only_its_own_name_and_no_block_list() {
    let dir = TempDir::new().unwrap();
    let list: String = (0..20_000)
        .map(|number| format!("local-zone: ad{number}.com always_nxdomain\n"))
        .collect();
    let running = Unbound::start(
        &dir,
        "running",
        &format!("local-zone: . refuse\nlocal-zone: lan transparent\n{list}"),
    );
    let places = places_in(&dir);
    let files = RealFiles::new();
    let reads = Cell::new(0);
    let host = |number: usize, byte: u8| {
        (
            format!("h{number}.lan"),
            vec![format!("h{number}.lan. 60 IN A 10.0.0.{byte}")],
        )
    };
    let deliver = |writer: &mut Writer<_>, data: &LocalData| {
        writer.set(
            Counted {
                data: data.clone(),
                reads: &reads,
            },
            &BTreeSet::new(),
        );
        writer.deliver(&files).unwrap();
        let text = fs::read_to_string(&places.file).unwrap();
        assert!(text == data.text(|_| true, &BTreeSet::new()));
        reads.take()
    };
    let mut writer = Writer::open(&files, &places).unwrap();
    let mut data = LocalData((0..3000).map(|number| host(number, 1)).collect());
    deliver(&mut writer, &data);

    // A reading of the settings would need all names. These are the first, a middle, the last, and two new ones.
    for number in [0, 2000, 999, 5000, 9999] {
        let (name, records) = host(number, 2);
        data.0.insert(name.clone(), records);
        assert!(deliver(&mut writer, &data) < 10, "{name}");
        assert!(running.answers(&name)[0].contains("10.0.0.2"), "{name}");
        data.0.remove(&name);
        assert!(deliver(&mut writer, &data) < 10, "{name}");
    }

    // A damaged file is not copied, and a restart leaves a right file as it is.
    fs::write(&places.file, "server:\n").unwrap();
    deliver(&mut writer, &data);
    let modified = || places.file.metadata().unwrap().modified().unwrap();
    let before = modified();
    deliver(&mut Writer::open(&files, &places).unwrap(), &data);
    assert_eq!(modified(), before);
}

fn query(name: &str, kind: RecordType) -> Vec<u8> {
    let mut message = wire::query(name, kind);
    message.metadata.recursion_desired = true;
    message.to_vec().unwrap()
}

/// Whether the installed Unbound is one before version 1.21, which gets a zone only where a name needs one.
fn is_old_unbound() -> bool {
    let output = Command::new(needs::path_of("unbound"))
        .arg("-V")
        .output()
        .unwrap();
    let version = String::from_utf8(output.stdout).unwrap();
    version.split('.').nth(1).unwrap().parse::<u32>().unwrap() < 21
}

/// The files of a resolver, and its upstream server, which has addresses for every name.
struct Home {
    upstream: Unbound,
    dir: TempDir,
}

impl Home {
    fn new() -> Self {
        let dir = TempDir::new().unwrap();
        let without_names = LocalData::default().text(|_| true, &BTreeSet::new());
        fs::write(dir.path().join("node.conf"), without_names).unwrap();
        let lines = "local-zone: . redirect\nlocal-data: '. 0 A 198.18.0.1'\nlocal-data: '. 0 AAAA 2001:db8::1'";
        let upstream = Unbound::start(&dir, "upstream", lines);
        Self { upstream, dir }
    }

    fn start_resolver(&self, name: &str) -> Unbound {
        Unbound::start(&self.dir, name, &self.resolver_lines())
    }

    fn resolver_lines(&self) -> String {
        format!(
            "{USER_LINES}include: {:?}\nforward-zone:\nname: .\nforward-addr: 127.0.0.1@{}",
            self.dir.path().join("node.conf"),
            self.upstream.address.port()
        )
    }

    /// A writer for the resolver with the name `running`.
    fn writer<S: Source>(&self) -> Writer<S> {
        Writer::open(&RealFiles::new(), &places_in(&self.dir)).unwrap()
    }
}

fn places_in(dir: &TempDir) -> Places {
    Places {
        file: dir.path().join("node.conf"),
        control: dir.path().join("running.ctl"),
        settings: dir.path().join("running.conf"),
        mounts: Default::default(),
        short_names: Default::default(),
    }
}

struct Unbound {
    address: SocketAddr,
    _daemon: Daemon,
}

impl Unbound {
    fn start(dir: &TempDir, name: &str, lines: &str) -> Self {
        let address = wire::free_port();
        let file = dir.path().join(name).with_extension("conf");
        let settings = format!(
            "remote-control:\ncontrol-enable: yes\ncontrol-interface: {:?}\nserver:\ninterface: 127.0.0.1\nport: {}\n\
             outgoing-interface: 127.0.0.1\ndo-ip6: no\nusername: ''\nchroot: ''\npidfile: ''\ndirectory: {:?}\nuse-syslog: no\n\
             module-config: iterator\ndo-not-query-localhost: no\ninfra-cache-min-rtt: 3000\n{lines}\n",
            file.with_extension("ctl"),
            address.port(),
            dir.path()
        );
        fs::write(&file, settings).unwrap();
        let daemon = Daemon::start("unbound", &["-d", "-c", file.to_str().unwrap()]);
        wire::ask(address, "localhost", RecordType::A);
        Self {
            address,
            _daemon: daemon,
        }
    }

    fn answers(&self, name: &str) -> [String; 3] {
        [RecordType::A, RecordType::AAAA, RecordType::TXT].map(|kind| {
            // A reload drops the queries that wait for the upstream server.
            let bytes = wait_for("Unbound responds", || {
                wire::udp(self.address, &query(name, kind)).ok_or_else(|| name.to_owned())
            });
            let reply = Message::from_vec(&bytes).unwrap();
            let records = BTreeSet::from_iter(wire::lines(&reply.answers));
            format!("{} {records:?}", reply.metadata.response_code)
        })
    }
}
