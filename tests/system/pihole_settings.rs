//! pihole.toml stays whole, with its owner and mode, after `kill -9`, a power cut or a full disk during a node's write.

use std::io::{self, ErrorKind};
use std::os::unix::fs::{MetadataExt as _, PermissionsExt as _, chown};
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Instant;
use std::{env, fs, thread};

use publish::container::Directory;
use test_support::namespaces::in_mount_namespace;
use test_support::{LIMIT, Machine, fill_disk};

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
        assert_whole_and_editable(directory);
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
            assert_whole_and_editable(directory);
        }
    });
}

#[test]
fn nothing_is_written_unless_pihole_has_room_for_its_own_write() {
    in_mount_namespace(|place| {
        let machine = Machine::new(place, "machine");
        let directory = &machine.path("");
        create(directory);
        fs::write(machine.path("room"), text(0).repeat(2)).unwrap();
        fill_disk(&machine.path("filler"));
        for freed in ["room", "filler"] {
            assert_eq!(edit(directory).unwrap_err().kind(), ErrorKind::StorageFull);
            fs::remove_file(machine.path(freed)).unwrap();
            machine.sync();
        }
        assert_whole_and_editable(directory);
    });
}

fn create(directory: &Path) {
    let path = directory.join(NAME);
    fs::write(&path, text(0)).unwrap();
    fs::set_permissions(&path, fs::Permissions::from_mode(0o640)).unwrap();
    chown(path, Some(OWNER), Some(OWNER)).unwrap();
}

/// Two versions with different lengths, which differ in each block.
fn text(version: usize) -> String {
    format!("# version {version}\n").repeat(6000 + 1000 * version)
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

fn assert_whole_and_editable(directory: &Path) {
    let path = directory.join(NAME);
    assert!([text(0), text(1)].contains(&fs::read_to_string(&path).unwrap()));
    let found = path.metadata().unwrap();
    assert_eq!(
        (found.uid(), found.gid(), found.mode() & 0o777),
        (OWNER, OWNER, 0o640)
    );
    assert!(edit(directory).unwrap());
}

const NAME: &str = "pihole.toml";
const OWNER: u32 = 999;
const ROUNDS: usize = 10;

/// The variable that turns the test into its own writer, in the directory that it names.
const WRITER: &str = "PIHOLE_SETTINGS_WRITER";
