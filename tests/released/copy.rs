//! Copies of what a release has left on disk, and the program that opens them.

use std::{
    fs::{self, DirBuilder, Permissions},
    os::unix::fs::{DirBuilderExt as _, PermissionsExt as _},
    path::{Path, PathBuf},
    process::Command,
};

use serde_json::Value;
use tempfile::TempDir;

/// The releases that have files of this kind.
pub(crate) fn releases_with(kind: &str) -> Vec<Release> {
    let here = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../tests/released");
    let archives = fs::read_dir(here)
        .unwrap()
        .map(|entry| entry.unwrap().path())
        .filter(|path| path.extension().is_some_and(|extension| extension == "gz"));
    let found: Vec<_> = hosts::sort::set(archives)
        .into_iter()
        .map(|archive| Release::unpack(&archive))
        .filter(|release| release.join(kind).is_dir())
        .collect();
    assert!(!found.is_empty(), "no release has {kind}");
    found
}

/// The archive of a release, unpacked into a temporary folder. Tests only read it.
pub(crate) struct Release(TempDir);

impl Release {
    fn unpack(archive: &Path) -> Self {
        // With this prefix, the path in a failure names the release.
        let folder = TempDir::with_prefix(archive.file_name().unwrap()).unwrap();
        let output = Command::new("tar")
            .arg("-xzf")
            .arg(archive)
            .current_dir(folder.path())
            .output()
            .unwrap();
        assert!(output.status.success(), "{}: {output:?}", archive.display());
        Self(folder)
    }

    /// The path of a file or folder of the archive.
    pub(crate) fn join(&self, name: impl AsRef<Path>) -> PathBuf {
        self.0.path().join(name)
    }
}

/// Files of a release in a temporary folder, which may be changed.
pub(crate) struct Copy(TempDir);

impl Copy {
    pub(crate) fn of(folder: &Path) -> Self {
        // On a disk: a node with its data in memory gets no third vote.
        let copy = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap();
        copy_all(folder, copy.path());
        Self(copy)
    }

    pub(crate) fn root(&self) -> &str {
        self.0.path().to_str().unwrap()
    }

    pub(crate) fn path(&self, name: &str) -> String {
        format!("{}/{name}", self.root())
    }

    /// Has all absolute paths in its configurations begin here.
    pub(crate) fn take_as_root(&self) {
        self.replace("\"/", &format!("\"{}/", self.root()));
    }

    /// Puts `to` for `from` in all its configurations.
    pub(crate) fn replace(&self, from: &str, to: &str) {
        for_each_file(self.0.path(), &mut |path| {
            let end = path.extension().or(path.file_name()).unwrap();
            if end == "toml" || end == "json" || end == "MEMBER" {
                let text = fs::read_to_string(path).unwrap();
                fs::write(path, text.replace(from, to)).unwrap();
            }
        });
    }
}

/// Copies a folder for this user alone: there are keys in it, which a node refuses when others can read them.
pub(crate) fn copy_all(from: &Path, to: &Path) {
    for_each_file(from, &mut |path| {
        let copy = to.join(path.strip_prefix(from).unwrap());
        let mut folder = DirBuilder::new();
        folder.recursive(true).mode(0o700);
        folder.create(copy.parent().unwrap()).unwrap();
        // It stands for an empty folder.
        if path.file_name().unwrap() != ".empty" {
            fs::copy(path, &copy).unwrap();
            fs::set_permissions(&copy, Permissions::from_mode(0o600)).unwrap();
        }
    });
}

pub(crate) fn for_each_file(folder: &Path, act: &mut impl FnMut(&Path)) {
    for entry in fs::read_dir(folder).unwrap() {
        let path = entry.unwrap().path();
        match path.is_dir() {
            true => for_each_file(&path, act),
            false => act(&path),
        }
    }
}

/// The program, without anything of this environment but where programs are.
pub(crate) fn program(words: &[&str]) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_router-hosts"));
    let path = std::env::var_os("PATH").unwrap();
    command
        .args(words)
        .env_clear()
        .env("ROUTER_HOSTS_NO_LAN_PROBE", "1")
        .env("PATH", path);
    command
}

pub(crate) fn answer_of(mut command: Command) -> Result<Value, String> {
    let output = command.args(["--format", "json"]).output().unwrap();
    match output.status.success() {
        true => Ok(serde_json::from_slice(&output.stdout).unwrap()),
        false => Err(String::from_utf8(output.stderr).unwrap()),
    }
}
