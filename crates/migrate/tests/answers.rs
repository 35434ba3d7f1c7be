//! The answers of dnsmasq with migrated hosts.
//!
//! Each file in `samples` has a table of names and addresses in `samples/answers`. For dnsmasq and OpenWrt, the answers
//! are also compared with those of the original configuration.

#![expect(
    clippy::unwrap_used,
    clippy::panic,
    clippy::print_stderr,
    reason = "tests"
)]

use std::collections::BTreeSet;
use std::net::{IpAddr, TcpListener, TcpStream, UdpSocket};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::thread::sleep;
use std::time::{Duration, Instant};
use std::{env, fs};

use tempfile::TempDir;

/// If 1, a test that lacks dnsmasq or dig fails.
const REQUIRED: &str = "ROUTER_HOSTS_REQUIRE_ROOT_TESTS";

/// How long dnsmasq may take to start.
const LIMIT: Duration = Duration::from_secs(30);

/// The settings of an original configuration that are used: dnsmasq must not serve DHCP or send queries.
const LOCAL_SETTINGS: [&str; 10] = [
    "address=",
    "bogus-priv",
    "cname=",
    "dhcp-host=",
    "domain-needed",
    "domain=",
    "expand-hosts",
    "host-record",
    "local=",
    "ptr-record=",
];

#[test]
fn migrated_hosts_have_the_expected_answers() {
    if !can_run() {
        return;
    }
    let mut failed = Vec::new();
    for sample in files(&samples()) {
        let table = samples().join("answers").join(&sample);
        let table =
            fs::read_to_string(&table).unwrap_or_else(|_| panic!("{sample} has no answers"));
        let rows: Vec<_> = table.lines().map(Row::parse).collect();
        let (hosts, names) = migrated(&sample);
        let listed: BTreeSet<_> = rows.iter().map(|row| row.question).collect();
        for name in names.iter().filter(|name| !listed.contains(name.as_str())) {
            failed.push(format!("{sample}: {name} is not in the table"));
        }
        let questions: Vec<_> = rows.iter().map(|row| row.question).collect();
        let answers = Dnsmasq::start("", &hosts).answers(&questions);
        for (Row { question, expected }, found) in rows.iter().zip(answers) {
            if found != *expected {
                failed.push(format!(
                    "{sample}: {question} is {found:?}, not {expected:?}"
                ));
            }
        }
    }
    assert!(failed.is_empty(), "{}", failed.join("\n"));
}

#[test]
fn migrated_hosts_have_the_answers_of_the_original_configuration() {
    if !can_run() {
        return;
    }
    for (sample, configuration, hosts) in [
        ("dnsmasq.conf", "dnsmasq.conf", "original/dnsmasq.hosts"),
        (
            "openwrt-dhcp",
            "original/openwrt.conf",
            "original/openwrt.hosts",
        ),
    ] {
        let read = |name| fs::read_to_string(samples().join(name)).unwrap();
        let is_local = |line: &&str| LOCAL_SETTINGS.iter().any(|name| line.starts_with(name));
        let configuration = read(configuration);
        let settings: Vec<_> = configuration.lines().filter(is_local).collect();
        let original = Dnsmasq::start(&settings.join("\n"), &read(hosts));

        let (hosts, mut questions) = migrated(sample);
        questions.extend(
            hosts
                .lines()
                .filter_map(|host| Some(host.split_once(' ')?.0.to_owned())),
        );
        let questions: Vec<_> = questions.iter().map(String::as_str).collect();
        let found = Dnsmasq::start("", &hosts).answers(&questions);
        for ((question, found), expected) in questions
            .iter()
            .zip(found)
            .zip(original.answers(&questions))
        {
            // A setting `address` defines no reverse name, and a hosts file always does.
            let no_reverse = expected.is_empty() && question.parse::<IpAddr>().is_ok();
            assert!(
                found == expected || no_reverse,
                "{question}: {found:?}, not {expected:?}"
            );
        }
    }
}

/// A question and its answers in a table: `nas.lan 10.0.0.5 fd00::5` or `10.0.0.5 nas.lan`.
struct Row<'a> {
    question: &'a str,
    expected: BTreeSet<String>,
}

impl<'a> Row<'a> {
    fn parse(line: &'a str) -> Self {
        let mut words = line.split_whitespace();
        Self {
            question: words.next().unwrap(),
            expected: words.map(str::to_owned).collect(),
        }
    }
}

/// The hosts of a sample as a hosts file, and all their names.
fn migrated(sample: &str) -> (String, Vec<String>) {
    let file = fs::read(samples().join(sample)).unwrap();
    let program = migrate::detect(&file).unwrap_or_else(|| panic!("{sample} is not recognised"));
    let hosts = migrate::read(program, &file).unwrap().hosts;
    let mut text = String::new();
    let mut all = Vec::new();
    for row in &hosts {
        let names: Vec<_> = row.host.names().map(ToString::to_string).collect();
        text += &format!("{} {}\n", row.host.data, names.join(" "));
        all.extend(names);
    }
    (text, all)
}

fn samples() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/samples")
}

/// The names of the files in a directory.
fn files(directory: &Path) -> BTreeSet<String> {
    let entries = fs::read_dir(directory).unwrap().map(Result::unwrap);
    let files = entries.filter(|entry| entry.path().is_file());
    files
        .map(|entry| entry.file_name().into_string().unwrap())
        .collect()
}

/// dnsmasq on a free port of the loopback interface.
struct Dnsmasq {
    child: Child,
    port: u16,
    directory: TempDir,
}

impl Dnsmasq {
    /// Starts dnsmasq, and waits until it answers.
    #[track_caller]
    fn start(configuration: &str, hosts: &str) -> Self {
        let directory = tempfile::tempdir().unwrap();
        let path = |name| {
            directory
                .path()
                .join(name)
                .into_os_string()
                .into_string()
                .unwrap()
        };
        fs::write(path("dnsmasq.conf"), configuration).unwrap();
        fs::write(path("hosts"), hosts).unwrap();
        let port = free_port();
        let child = Command::new(program("dnsmasq"))
            .args(["--no-daemon", "--no-resolv", "--no-hosts"])
            .args(["--listen-address=127.0.0.1", "--bind-interfaces"])
            .arg(format!("--port={port}"))
            .arg(format!("--conf-file={}", path("dnsmasq.conf")))
            .arg(format!("--addn-hosts={}", path("hosts")))
            .stdin(Stdio::null())
            .stdout(Stdio::null())
            .stderr(fs::File::create(path("log")).unwrap())
            .spawn()
            .unwrap();
        let mut started = Self {
            child,
            port,
            directory,
        };
        let start = Instant::now();
        while TcpStream::connect(("127.0.0.1", port)).is_err() {
            let ended = started.child.try_wait().unwrap().is_some();
            assert!(!ended && start.elapsed() < LIMIT, "{}", started.log());
            sleep(Duration::from_millis(5));
        }
        started
    }

    /// The addresses of names, and the names of addresses.
    #[track_caller]
    fn answers(&self, questions: &[&str]) -> Vec<BTreeSet<String>> {
        let mut dig = Command::new(program("dig"));
        dig.args(["@127.0.0.1", "-p", &self.port.to_string()]);
        dig.args(["+tries=2", "+timeout=5", "+noall", "+question", "+answer"]);
        for question in questions {
            match question.parse::<IpAddr>() {
                Ok(_) => dig.args(["-x", question]),
                Err(_) => dig.args([question, "A", question, "AAAA"]),
            };
        }
        let output = String::from_utf8(dig.output().unwrap().stdout).unwrap();
        // Each question is repeated after a `;`, before its answers.
        let mut found: Vec<BTreeSet<String>> = Vec::new();
        for line in output.lines() {
            let words: Vec<_> = line.split_whitespace().collect();
            match words.as_slice() {
                [name, _, kind] if name.starts_with(';') && *kind != "AAAA" => {
                    found.push(BTreeSet::new());
                }
                [_, _, _, "A" | "AAAA" | "PTR", data] => {
                    let data = data.strip_suffix('.').unwrap_or(data);
                    found.last_mut().unwrap().insert(data.to_owned());
                }
                _ => {}
            }
        }
        assert_eq!(found.len(), questions.len(), "{output}\n{}", self.log());
        found
    }

    fn log(&self) -> String {
        fs::read_to_string(self.directory.path().join("log")).unwrap()
    }
}

impl Drop for Dnsmasq {
    fn drop(&mut self) {
        self.child.kill().ok();
        self.child.wait().ok();
    }
}

/// Whether dnsmasq and dig are installed. If not, prints `not run`, or fails if [`REQUIRED`] is set.
#[track_caller]
fn can_run() -> bool {
    let mut programs = ["dnsmasq", "dig"].into_iter();
    if programs.all(|name| program(name).is_absolute()) {
        return true;
    }
    let required = env::var_os(REQUIRED).is_some_and(|required| required == "1");
    assert!(
        !required,
        "{REQUIRED} is set, and dnsmasq or dig is missing"
    );
    // `eprintln` would be captured by the test harness if the test passes.
    eprintln!("not run: needs dnsmasq and dig");
    false
}

/// The path of a program; only its name if it is not installed. dnsmasq is in a directory that only root has in `PATH`.
fn program(name: &str) -> PathBuf {
    let path = env::var_os("PATH").unwrap_or_default();
    let places = env::split_paths(&path).chain(["/usr/sbin".into(), "/sbin".into()]);
    let mut found = places
        .map(|place| place.join(name))
        .filter(|path| path.is_file());
    found.next().unwrap_or_else(|| name.into())
}

/// A port that is free for both UDP and TCP.
fn free_port() -> u16 {
    loop {
        let socket = UdpSocket::bind("127.0.0.1:0").unwrap();
        let address = socket.local_addr().unwrap();
        if TcpListener::bind(address).is_ok() {
            return address.port();
        }
    }
}
