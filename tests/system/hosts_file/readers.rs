//! The published file as resolvers read it: dnsmasq, glibc and musl find every name with its own addresses and no others.

use std::collections::BTreeSet;
use std::fs;
use std::net::IpAddr;
use std::path::{Path, PathBuf};
use std::process::Command;

use super::samples::{Answers, assert_finds, expected, publish, sets, system};
use super::support::History;
use super::{libc::Libc, mounts::with_machine, records};
use publish::{Files as _, Mode, RealFiles};
use test_support::{Dnsmasq, needs};

#[test]
fn dnsmasq_answers_every_name_with_every_address() {
    needs::programs(&["dnsmasq"]);
    for (set, text) in sets() {
        let history = History::of_lines(&text);
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("hosts");
        // dnsmasq reads the whole directory, so there are also files that it must skip.
        fs::write(&path, system()).unwrap();
        fs::write(dir.path().join(".hosts.rh-1-1"), "66.6.6.6 host-1.lan\n").unwrap();
        publish(&path, Mode::Block, &history);
        assert!(RealFiles::new().copy_of(&path).unwrap().is_some());
        let hosts = format!("--addn-hosts={}", dir.path().display());
        let dnsmasq = Dnsmasq::start(&[
            "--conf-file=/dev/null",
            "--no-hosts",
            "--pid-file=",
            "--edns-packet-max=4096",
            &hosts,
        ]);
        let mut expected = expected(&history);
        expected.insert(
            "theirs.lan".into(),
            BTreeSet::from(["10.9.9.9".parse().unwrap()]),
        );
        let mut found = Answers::new();
        for name in expected.keys() {
            let addresses = dnsmasq.addresses(name).into_iter().collect();
            found.insert(name.clone(), addresses);
        }
        assert_finds(set, &found, &expected);
        if set != "large" {
            // The canonical name of an address is that of its first host.
            let mut seen = BTreeSet::new();
            for host in history.projection.hosts() {
                if let IpAddr::V4(address) = host.address().unwrap().ip()
                    && seen.insert(address)
                {
                    let name = dnsmasq.names_of(address.into()).into_iter().next();
                    assert_eq!(name.as_deref(), Some(host.hostname.as_str()));
                }
            }
            assert!(seen.len() > 20);
        }
    }
}

#[test]
fn glibc_and_musl_find_every_name_with_every_address() {
    needs::programs(&["cc", "musl-gcc"]);
    with_machine(|machine| {
        let etc = Etc::mount(&machine.path("etc"));
        machine.sync();
        let libcs = Libc::both(&etc.dir);
        for (set, text) in sets() {
            let history = History::of_lines(&text);
            let path = etc.dir.join("published");
            let written: [(Mode, &str); 2] = [(Mode::Block, &system()), (Mode::Whole, "")];
            for (mode, before) in written {
                fs::write(&path, before).unwrap();
                publish(&path, mode, &history);
                let expected = expected(&history);
                etc.holds(&fs::read(&path).unwrap());
                // Each lookup reads the whole file: of a large one, only some names are tested.
                let step = 1 + expected.len() / 50;
                let some: Answers = expected.clone().into_iter().step_by(step).collect();
                for libc in &libcs {
                    let found = libc.find(some.keys().map(String::as_str));
                    assert_finds(&format!("{} {set}", libc.name), &found, &some);
                }
                if RealFiles::new().copy_of(&path).unwrap().is_some() {
                    RealFiles::new().remove_copy(&path).unwrap();
                }
            }
            // All names are tested with pieces of the file.
            let bytes = fs::read(&path).unwrap();
            let lines: Vec<_> = bytes.split_inclusive(|&b| b == b'\n').collect();
            let mut found = [Answers::new(), Answers::new()];
            for piece in lines.chunks(LINES_OF_A_PIECE) {
                etc.holds(&piece.concat());
                let names = names_of(piece);
                for (libc, all) in libcs.iter().zip(&mut found) {
                    for (name, addresses) in libc.find(names.iter().map(String::as_str)) {
                        all.entry(name).or_default().extend(addresses);
                    }
                }
            }
            for (libc, found) in libcs.iter().zip(&found) {
                let reader = format!("{} {set}, in pieces", libc.name);
                assert_finds(&reader, found, &expected(&history));
                assert_eq!(found.len(), expected(&history).len(), "{reader}");
            }
        }
    });
}

#[test]
fn musl_would_read_a_long_comment_as_a_line_and_forty_eight_addresses_a_name() {
    needs::programs(&["cc", "musl-gcc"]);
    with_machine(|machine| {
        let etc = Etc::mount(&machine.path("etc"));
        let [glibc, musl] = Libc::both(&etc.dir);
        // Records without the limits of the rendering: they show why the limits are needed.
        etc.holds(records::misleading().as_bytes());
        let names: Vec<_> = (0..64).map(|n| format!("host-{n}.lan")).collect();
        let injected: IpAddr = records::INJECTED.parse().unwrap();
        let found = musl.find(names.iter().map(String::as_str));
        assert!(
            found
                .values()
                .any(|addresses| addresses.contains(&injected))
        );

        // The limit is musl's own: the file has all addresses, and dnsmasq and glibc return them.
        let many: String = (0..60).map(|n| format!("10.0.0.{n} many.lan\n")).collect();
        let path = etc.dir.join("published");
        publish(&path, Mode::Whole, &History::of_lines(&many));
        etc.holds(&fs::read(&path).unwrap());
        assert_eq!(glibc.find(["many.lan"])["many.lan"].len(), 60);
        assert_eq!(musl.find(["many.lan"])["many.lan"].len(), 48);
    });
}

/// Replaces `/etc/hosts` in a mount namespace.
struct Etc {
    dir: PathBuf,
    hosts: PathBuf,
}

impl Etc {
    fn mount(dir: &Path) -> Self {
        fs::create_dir_all(dir).unwrap();
        let hosts = dir.join("hosts");
        // Names are looked up only in the file.
        let only_files = dir.join("nsswitch.conf");
        fs::write(&hosts, "").unwrap();
        fs::write(&only_files, "hosts: files\n").unwrap();
        for (file, over) in [(&hosts, "/etc/hosts"), (&only_files, "/etc/nsswitch.conf")] {
            let mut mount = Command::new("mount");
            let status = mount.arg("--bind").arg(file).arg(over).status().unwrap();
            assert!(status.success(), "{mount:?}: {status}");
        }
        Self {
            dir: dir.to_owned(),
            hosts,
        }
    }

    fn holds(&self, bytes: &[u8]) {
        fs::write(&self.hosts, bytes).unwrap();
        assert_eq!(fs::read("/etc/hosts").unwrap(), bytes);
    }
}

/// Returns the names on these lines, each once.
fn names_of(lines: &[&[u8]]) -> BTreeSet<String> {
    let text = String::from_utf8(lines.concat()).unwrap();
    let words = text.lines().flat_map(|line| {
        let names = line.split('#').next().unwrap_or_default();
        names.split_whitespace().skip(1)
    });
    words.map(str::to_owned).collect()
}

/// Lines in a piece: looking up as many names takes as long as starting the process, some 50 µs for each.
const LINES_OF_A_PIECE: usize = 64;
