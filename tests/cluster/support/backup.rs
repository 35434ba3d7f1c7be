//! Makes and verifies backups.

use std::fs;
use std::path::Path;
use std::time::Duration;

use tempfile::TempDir;

use crate::support::installed::Machine;
use crate::support::{Cli, CommandOutput, binary, output_within, wait_for};
use hosts::backup::{Encoder, MAGIC, Trailer, check};
use std::collections::BTreeSet;
use std::io::Cursor;
use std::path::PathBuf;

pub(crate) const LIMIT: Duration = Duration::from_secs(60);

pub(crate) fn create(cli: &Cli, path: &Path, more: &[&str]) -> CommandOutput {
    cli.run(&[&["backup", "create", path.to_str().unwrap()], more].concat())
}

/// `backup verify`, without any settings.
pub(crate) fn verify(path: &Path, key_file: Option<&Path>) -> CommandOutput {
    let mut command = binary(["backup", "verify", "-f", "json"]);
    if let Some(file) = key_file {
        command.arg("--recovery-key-file").arg(file);
    }
    CommandOutput::of(output_within(command.arg(path), LIMIT))
}

/// A cluster of `cluster init` with one host. It has invited nobody, so its trust table is empty.
pub(crate) fn one_node(home: &TempDir) -> Machine {
    let mut machine = Machine::new(home, "attic");
    machine.start(&["init"]);
    wait_for("the node accepts a change", || {
        let added = machine
            .client()
            .try_add("nas.lan", "10.0.0.7", &["--request-id", "nas"]);
        (added.status == 0).then_some(()).ok_or(added.stderr)
    });
    machine
}

pub(crate) fn files(directory: &Path) -> BTreeSet<PathBuf> {
    let entries = fs::read_dir(directory).unwrap();
    entries.map(|entry| entry.unwrap().path()).collect()
}

pub(crate) fn path_of(made: &CommandOutput) -> PathBuf {
    made.json()["path"].as_str().unwrap().into()
}

/// The snapshot with the secrets, and the trailer of a backup.
pub(crate) fn parts(backup: &[u8]) -> (Vec<u8>, Trailer) {
    let checked = check(&mut Cursor::new(backup)).unwrap();
    let end = usize::try_from(checked.secrets.end).unwrap();
    (backup[MAGIC.len()..end].to_vec(), checked.trailer)
}

/// A backup with a matching hash.
pub(crate) fn joined(snapshot: &[u8], trailer: &Trailer) -> Vec<u8> {
    let mut encoder = Encoder::after_magic();
    encoder.add(snapshot);
    [MAGIC.as_slice(), snapshot, &encoder.end(trailer)].concat()
}
