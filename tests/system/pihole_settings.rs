//! pihole.toml stays whole, with its owner and mode, after `kill -9`, a power cut or a full disk during a node's write.
//! FTL then starts with it: the stand-in, or the program that `ROUTER_HOSTS_FTL` names.

use std::io::{self, ErrorKind};
use std::os::unix::fs::{MetadataExt as _, PermissionsExt as _, chown};
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Instant;
use std::{env, fs, thread};

use publish::container::Directory;
use test_support::namespaces::in_mount_namespace;
use test_support::process::{output_within, run};
use test_support::{LIMIT, Machine, fill_disk, needs};

#[test]
fn a_killed_writer_leaves_whole_settings() {
    if let Some(directory) = env::var_os(WRITER) {
        return keep_editing(Path::new(&directory));
    }
    let directory = tempfile::tempdir().unwrap();
    let directory = directory.path();
    create(directory);
    for _ in 0..ROUNDS {
        let mut writer = Command::new(env::current_exe().unwrap())
            .args(["--exact", thread::current().name().unwrap()])
            .env(WRITER, directory)
            .stdout(Stdio::null())
            .spawn()
            .unwrap();
        until_writing(directory);
        writer.kill().unwrap();
        writer.wait().unwrap();
        assert_pihole_starts(directory);
        assert!(edit(directory).unwrap());
    }
}

#[test]
fn a_power_cut_leaves_whole_settings() {
    in_mount_namespace(|place| {
        let machine = Machine::new(place, "machine");
        let directory = &machine.path("");
        create(directory);
        machine.sync();
        for _ in 0..ROUNDS {
            thread::scope(|scope| {
                scope.spawn(|| keep_editing(directory));
                until_writing(directory);
                machine.cut();
            });
            machine.restart();
            assert_pihole_starts(directory);
            assert!(edit(directory).unwrap());
        }
    });
}

#[test]
fn nothing_is_written_unless_pihole_has_room_for_its_own_write() {
    in_mount_namespace(|place| {
        let machine = Machine::new(place, "machine");
        let directory = &machine.path("");
        create(directory);
        // Otherwise ext4 would reserve the freed room for root.
        let options = format!("remount,resuid={OWNER}");
        run(&["mount", "-o", &options, directory.to_str().unwrap()]);
        fs::write(machine.path("room"), text(0).repeat(2)).unwrap();
        fill_disk(&machine.path("filler"));
        assert_eq!(edit(directory).unwrap_err().kind(), ErrorKind::StorageFull);

        fs::remove_file(machine.path("room")).unwrap();
        machine.sync();
        assert_eq!(edit(directory).unwrap_err().kind(), ErrorKind::StorageFull);
        assert_pihole_starts(directory);

        fs::remove_file(machine.path("filler")).unwrap();
        machine.sync();
        assert!(edit(directory).unwrap());
        assert_pihole_starts(directory);
    });
}

fn create(directory: &Path) {
    let path = directory.join(NAME);
    fs::write(&path, text(0)).unwrap();
    fs::set_permissions(&path, fs::Permissions::from_mode(0o640)).unwrap();
    chown(path, Some(OWNER), Some(OWNER)).unwrap();
    chown(directory, Some(OWNER), Some(OWNER)).unwrap();
}

/// Two versions with different lengths, which differ in each block.
fn text(version: usize) -> String {
    let comments = format!("# version {version}\n").repeat(6000 + 1000 * version);
    let address = ADDRESSES[version];
    format!(
        "{comments}[misc]\ndnsmasq_lines = []\n[dns]\ndnssec = false\nhosts = [\"{address} nas.lan\"]\n"
    )
}

fn edit(directory: &Path) -> io::Result<bool> {
    let directory = Directory::open(directory)?;
    let old = directory.read(NAME)?;
    directory.edit_if(NAME, &old, &text(usize::from(old == text(0))))
}

fn keep_editing(directory: &Path) {
    let began = Instant::now();
    while began.elapsed() < LIMIT && edit(directory).is_ok() {}
}

fn until_writing(directory: &Path) {
    let began = Instant::now();
    while !directory.join(".pihole.toml.next").exists() {
        assert!(began.elapsed() < LIMIT, "no write has begun");
        thread::yield_now();
    }
}

fn assert_pihole_starts(directory: &Path) {
    let path = directory.join(NAME);
    let stored = fs::read_to_string(&path).unwrap();
    let version = (0..2).find(|version| text(*version) == stored).unwrap();
    let found = path.metadata().unwrap();
    assert_eq!(
        (found.uid(), found.gid(), found.mode() & 0o777),
        (OWNER, OWNER, 0o640)
    );
    assert_ftl_answers(directory, ADDRESSES[version]);
}

/// FTL has only loopback, and ends with its namespaces.
fn assert_ftl_answers(directory: &Path, address: &str) {
    let namespaces = ["--mount-proc", "--net", "--pid", "--kill-child"];
    needs::namespaces(&namespaces);
    needs::programs(&["dig", "ip", "python3", "setpriv"]);
    let stand_in = tempfile::NamedTempFile::new().unwrap();
    fs::write(&stand_in, include_str!("dns_connect/pihole-FTL")).unwrap();

    let mut start = Command::new("unshare");
    start
        .args(namespaces)
        .args(["sh", "-c", include_str!("pihole_settings.sh"), "sh"])
        .arg(directory)
        .arg(env::var_os("ROUTER_HOSTS_FTL").unwrap_or_else(|| stand_in.path().into()))
        .arg(needs::path_of("dnsmasq-newest"));
    let output = output_within(&mut start, LIMIT);
    let log = String::from_utf8_lossy(&output.stderr);
    assert_eq!(
        String::from_utf8_lossy(&output.stdout).trim(),
        address,
        "{log}"
    );
}

/// The address of nas.lan in each version.
const ADDRESSES: [&str; 2] = ["10.0.0.7", "10.0.0.8"];

const NAME: &str = "pihole.toml";
const OWNER: u32 = 999;
const ROUNDS: usize = 10;

/// The variable that turns the test into its own writer, in the directory that it names.
const WRITER: &str = "PIHOLE_SETTINGS_WRITER";
