//! Reads the settings of a dnsmasq, with the files that they include.

use super::additions::SERVERS_FILE;
use dns::dnsmasq::{Settings, is_included};
use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io::Read as _;
use std::path::{Path, PathBuf};

/// The file that Pi-hole 6 generates its other settings from.
pub(super) const PIHOLE_TOML: &str = "/etc/pihole/pihole.toml";

/// The files that are read, and the bytes of each. Only block lists are longer.
const FILES_MAX: usize = 256;
const FILE_BYTES_MAX: u64 = 256 * 1024;

/// The settings of the dnsmasq with this directory in /proc.
pub(super) fn of_process(process: &Path) -> Settings {
    let mut settings = Settings::of_arguments(text(&process.join("cmdline")).split('\0'));
    if !settings.has("conf-file") {
        settings.extend(Settings::of_file("conf-file=/etc/dnsmasq.conf"));
    }
    with_files(settings)
}

/// The settings that Pi-hole has generated for its dnsmasq.
pub(super) fn of_pihole() -> Settings {
    with_files(Settings::of_file("conf-file=/etc/pihole/dnsmasq.conf"))
}

/// Whether a dnsmasq with these settings would read a file at this path.
pub(super) fn would_read(settings: &Settings, file: &Path) -> bool {
    let name = file.file_name().unwrap_or_default().to_string_lossy();
    settings
        .values("conf-file")
        .any(|path| Path::new(path) == file)
        || directories(settings).any(|(directory, filters)| {
            file.parent() == Some(directory) && is_included(&name, &filters)
        })
}

/// The beginning of a regular file; empty if there is none, as dnsmasq has no settings from it then.
pub(super) fn text(path: &Path) -> String {
    let mut bytes = Vec::new();
    if path.is_file() {
        let read =
            File::open(path).and_then(|file| file.take(FILE_BYTES_MAX).read_to_end(&mut bytes));
        if let Err(cause) = read {
            tracing::info!(path = %path.display(), %cause, "cannot read settings of the resolver");
        }
    }
    String::from_utf8_lossy(&bytes).into_owned()
}

fn with_files(mut settings: Settings) -> Settings {
    let (mut waiting, mut read) = (included(&settings), BTreeSet::new());
    while read.len() < FILES_MAX
        && let Some(path) = waiting.pop()
    {
        if read.insert(path.clone()) {
            let more = Settings::of_file(&text(&path));
            waiting.extend(included(&more));
            settings.extend(more);
        }
    }
    settings
}

/// The files that these settings include.
fn included(settings: &Settings) -> Vec<PathBuf> {
    let single = settings
        .values("conf-file")
        .chain(settings.values("servers-file"))
        // Its rules lead to the node, and say nothing about other servers.
        .filter(|path| *path != SERVERS_FILE);
    let mut files: Vec<_> = single.map(PathBuf::from).collect();
    for (directory, filters) in directories(settings) {
        let entries = fs::read_dir(directory).into_iter().flatten().flatten();
        let entries =
            entries.filter(|entry| is_included(&entry.file_name().to_string_lossy(), &filters));
        files.extend(entries.take(FILES_MAX).map(|entry| entry.path()));
    }
    files
}

/// The directories of `conf-dir`, each with its filters.
fn directories(settings: &Settings) -> impl Iterator<Item = (&Path, Vec<&str>)> {
    settings.values("conf-dir").filter_map(|value| {
        let mut parts = value
            .split(',')
            .map(str::trim)
            .filter(|part| !part.is_empty());
        Some((Path::new(parts.next()?), parts.collect()))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn included_files_are_read_once() {
        let dir = tempfile::tempdir().unwrap();
        let top = dir.path().display();
        for (name, text) in [
            ("cmdline", format!("dnsmasq\0-C\0{top}/main\0")),
            (
                "main",
                format!("conf-dir={top}/,*.conf\nconf-file=/dev/zero\n"),
            ),
            ("a.conf", format!("domain=a\nconf-file={top}/main\n")),
            ("b.old", "domain=b\n".to_owned()),
        ] {
            fs::write(dir.path().join(name), text).unwrap();
        }
        let settings = of_process(dir.path());
        assert!(settings.domains().eq(["a"]));
        assert!(would_read(&settings, &dir.path().join("new.conf")));
        assert!(!would_read(&settings, Path::new("/etc/dnsmasq.d/new.conf")));
    }
}
