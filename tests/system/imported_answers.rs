//! The answers of dnsmasq with imported hosts.
//!
//! Each file in `samples` has a table of names and addresses in `samples/answers`. For dnsmasq and OpenWrt, the answers
//! are also compared with those of the original configuration.

use std::collections::BTreeSet;
use std::fs;
use std::net::IpAddr;
use std::path::{Path, PathBuf};

use test_support::{Dnsmasq, needs};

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
fn imported_hosts_have_the_expected_answers() {
    needs::programs(&["dnsmasq"]);
    let mut failed = Vec::new();
    for sample in files(&samples()) {
        let table = samples().join("answers").join(&sample);
        let table =
            fs::read_to_string(&table).unwrap_or_else(|_| panic!("{sample} has no answers"));
        let rows: Vec<_> = table.lines().map(Row::parse).collect();
        let (hosts, names) = imported(&sample);
        let listed: BTreeSet<_> = rows.iter().map(|row| row.question).collect();
        for name in names.iter().filter(|name| !listed.contains(name.as_str())) {
            failed.push(format!("{sample}: {name} is not in the table"));
        }
        let questions: Vec<_> = rows.iter().map(|row| row.question).collect();
        let answers = answers("", &hosts, &questions);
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
fn imported_hosts_have_the_answers_of_the_original_configuration() {
    needs::programs(&["dnsmasq"]);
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
        let original_hosts = read(hosts);

        let (hosts, mut questions) = imported(sample);
        questions.extend(
            hosts
                .lines()
                .filter_map(|host| Some(host.split_once(' ')?.0.to_owned())),
        );
        let questions: Vec<_> = questions.iter().map(String::as_str).collect();
        let found = answers("", &hosts, &questions);
        let original = answers(&settings.join("\n"), &original_hosts, &questions);
        for ((question, found), expected) in questions.iter().zip(found).zip(original) {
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
fn imported(sample: &str) -> (String, Vec<String>) {
    let file = fs::read(samples().join(sample)).unwrap();
    let program = importers::detect(&file).expect(sample);
    let hosts = importers::read(program, &file).unwrap().hosts;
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
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../files/importers/tests/samples")
}

/// The names of the files in a directory.
fn files(directory: &Path) -> BTreeSet<String> {
    let entries = fs::read_dir(directory).unwrap().map(Result::unwrap);
    let files = entries.filter(|entry| entry.path().is_file());
    files
        .map(|entry| entry.file_name().into_string().unwrap())
        .collect()
}

/// The addresses of names and the names of addresses, from a dnsmasq with this configuration and hosts file.
#[track_caller]
fn answers(configuration: &str, hosts: &str, questions: &[&str]) -> Vec<BTreeSet<String>> {
    let directory = tempfile::tempdir().unwrap();
    let [configuration, hosts] =
        [("conf-file", configuration), ("addn-hosts", hosts)].map(|(option, text)| {
            let path = directory.path().join(option);
            fs::write(&path, text).unwrap();
            format!("--{option}={}", path.display())
        });
    let dnsmasq = Dnsmasq::start(&["--no-hosts", "--pid-file=", &configuration, &hosts]);
    let answer = |question: &&str| match question.parse() {
        Ok(address) => dnsmasq.names_of(address).into_iter().collect(),
        Err(_) => dnsmasq
            .addresses(question)
            .iter()
            .map(IpAddr::to_string)
            .collect(),
    };
    questions.iter().map(answer).collect()
}
