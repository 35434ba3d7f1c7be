//! Reads the files in which the user has entries for a resolver.

use crate::resolver::{container, editors::pihole, find::Resolver};
use crate::system::files;
use dnsmasq::Settings;
use dnsmasq::files::{Step, Walk};
use entries::{Remark, SettingsFile, Syntax};
use publish::container::{COPIES, Originals, UNMOUNTED};
use reports::failure::{Failure, reasons};
use rustix::fs::{Access, access};
use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File};
use std::io::{self, Read as _};
use std::path::{Path, PathBuf};

/// Paths on this machine, in the order in which the resolver reads them. They may repeat, or be missing.
pub(crate) type EntryFiles = Vec<(PathBuf, Syntax)>;

/// The files of `resolver` without `ours`, and a remark for each that is not read.
pub(super) fn read(
    resolver: &Resolver,
    ours: &Originals,
) -> Result<(Vec<SettingsFile>, Vec<Remark>), Failure> {
    let Some(paths) = resolver.kind.adapter().entry_files(resolver) else {
        let message = format!("cannot read the settings of this {}", resolver.kind);
        return Err(Failure::of(reasons::RESOLVER_MANUAL, message)
            .hint("run `router-hosts import FILE` with them"));
    };
    let copies = resolver
        .container_table()
        .map(|table| table.own_directory().join(COPIES));
    let own_paths = [&copies, &ours.leases, &ours.servers, &ours.reservations];

    let mut files = Vec::from_iter(arguments(&resolver.settings));
    let unmounted = resolver.settings.unmounted_sources();
    let mut unread = Vec::from_iter(unmounted.map(|path| remark(path, UNMOUNTED)));
    let mut seen = BTreeSet::new();
    let mut bytes_left = BYTES_MAX;
    for (path, syntax) in paths {
        let is_outside_container = resolver.container.is_some() && syntax == Syntax::Ethers;
        if is_outside_container
            || !path.is_file()
            || own_paths
                .into_iter()
                .flatten()
                .any(|own| path.starts_with(own))
        {
            continue;
        }
        let unreadable = |cause| {
            Failure::of(
                reasons::RESOLVER_SETUP,
                format!("cannot read {}: {cause}", path.display()),
            )
        };
        let real_path = path.canonicalize().map_err(unreadable)?;
        // In a container, a link leads to another file than on this machine.
        if resolver.container.is_some() && real_path != path {
            unread.push(remark(&path, "it is behind a symbolic link"));
            continue;
        }
        if !seen.insert(real_path) {
            continue;
        }
        match read_file(&path, syntax, bytes_left.min(FILE_BYTES_MAX)).map_err(unreadable)? {
            Some(file) if file.is_ours() => {}
            Some(file) => {
                bytes_left = bytes_left.saturating_sub(file.text.len());
                files.push(file);
            }
            None => unread.push(remark(
                &path,
                "it counts as a block list: the limits are 4 MiB for a file and 16 MiB for all",
            )),
        }
    }
    Ok((files, unread))
}

/// The options that complete short names in the file of `dns connect`, which [`read`] leaves out.
pub(super) fn our_naming_options(resolver: &Resolver) -> Result<Option<SettingsFile>, Failure> {
    let is_ours =
        |path: &Path| path.ends_with(container::lines::FILE) || path.ends_with(pihole::file::NAME);
    let mut paths = of_dnsmasq(&resolver.settings).into_iter();
    let Some((path, _)) = paths.find(|(path, _)| is_ours(path) && path.is_file()) else {
        return Ok(None);
    };
    let file = read_file(&path, Syntax::Dnsmasq, FILE_BYTES_MAX)
        .map_err(|cause| files::unusable(&path, cause))?;
    Ok(file.and_then(|file| SettingsFile::of_naming_options(&Settings::of_file(&file.text))))
}

/// The files that a dnsmasq with these settings reads.
pub(crate) fn of_dnsmasq(settings: &Settings) -> EntryFiles {
    let mut by_file = BTreeMap::<&Path, Vec<_>>::new();
    for option in settings.directives() {
        if let Some(place) = option.place() {
            by_file.entry(&place.file).or_default().push(option.clone());
        }
    }

    let mut files = EntryFiles::new();
    let mut walk = Walk::new(&settings.only(|option| option.place().is_none()));
    while let Some(step) = walk.next() {
        match step {
            Step::Read(path, content) => {
                walk.include(&path, by_file.remove(path.as_path()).unwrap_or_default());
                files.extend(Syntax::of_dnsmasq(content).map(|syntax| (path, syntax)));
            }
            Step::List(directory) => {
                let entries = fs::read_dir(&directory.path)
                    .into_iter()
                    .flatten()
                    .flatten();
                let included = entries
                    .map(|entry| entry.path())
                    .filter(|file| directory.includes(file));
                walk.enter(&directory, included.take(DIRECTORY_FILES_MAX));
            }
            Step::Cycle(_) => {}
        }
    }
    files
}

/// The options that are in no file of this machine.
fn arguments(settings: &Settings) -> Option<SettingsFile> {
    let options = settings
        .directives()
        .filter(|option| option.place().is_none() && option.path().is_none());
    let text: String = options.map(|option| format!("{option}\n")).collect();
    (!text.is_empty()).then(|| SettingsFile {
        path: "the arguments or the image of dnsmasq".to_owned(),
        syntax: Syntax::Dnsmasq,
        text,
        is_writable: false,
    })
}

/// `None` if the file is larger than `bytes_max`.
fn read_file(path: &Path, syntax: Syntax, bytes_max: usize) -> io::Result<Option<SettingsFile>> {
    let mut bytes = Vec::new();
    File::open(path)?
        .take(bytes_max as u64 + 1)
        .read_to_end(&mut bytes)?;
    if bytes.len() > bytes_max {
        return Ok(None);
    }
    let text = String::from_utf8_lossy(&bytes).into_owned();
    Ok(Some(SettingsFile {
        path: path.display().to_string(),
        syntax,
        // An edit would damage a file that is not in UTF-8.
        is_writable: text.as_bytes() == bytes && access(path, Access::WRITE_OK).is_ok(),
        text,
    }))
}

fn remark(path: &Path, why: &str) -> Remark {
    Remark {
        path: path.display().to_string(),
        line: 1,
        text: "the whole file".to_owned(),
        why: why.to_owned(),
    }
}

/// 50,000 entries fit.
const FILE_BYTES_MAX: usize = 4 * 1024 * 1024;
const BYTES_MAX: usize = 4 * FILE_BYTES_MAX;

/// Some tools write one file for each host.
const DIRECTORY_FILES_MAX: usize = 10_000;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_addn_hosts_after_an_include_gives_the_reverse_name() {
        let mut settings = Settings::of_file("conf-file=/main\nno-hosts");
        for (path, text) in [
            ("/main", "conf-file=/more\naddn-hosts=/late"),
            ("/more", "addn-hosts=/early"),
        ] {
            settings.extend(Settings::of_file_at(Path::new(path), text));
        }
        let paths: Vec<_> = of_dnsmasq(&settings)
            .into_iter()
            .map(|(path, _)| path)
            .collect();
        assert_eq!(
            paths,
            ["/main", "/more", "/late", "/early"].map(PathBuf::from)
        );
    }
}
