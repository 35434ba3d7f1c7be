//! The files that a node may read through the service: those that its configuration and the resolver's settings name.

use dnsmasq::{PathOption, Settings, is_included};
use entries::UCI_FILE;
use leases::KEA_SUFFIXES;
use node_config::config::Config;
use publish::RealFiles;
use publish::outputs::FileKind;
use publish::resolver_settings::{
    self, DEBIAN_DEFAULTS, DEBIAN_OPTIONS, Marks, Search, mark, pid_files,
};
use publish::unbound::settings::Settings as UnboundSettings;
use resolving::following::job::JobReport;
use std::collections::{BTreeMap, HashSet};
use std::io::{self, BufRead as _, BufReader, ErrorKind, Read, Write};
use std::net::IpAddr;
use std::path::{Path, PathBuf};

#[derive(Default)]
pub(super) struct Sources {
    files: BTreeMap<PathBuf, Filter>,
    /// dnsmasq reads each file in these, too.
    directories: BTreeMap<PathBuf, Filter>,
    /// The files with the settings of the resolver, and their metadata before the search.
    marks: Marks,
}

/// The lines of a file that the node gets. All others are empty, so each line keeps its number.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Filter {
    Whole,
    /// The options of dnsmasq, and comments.
    Options,
    /// The lines of a hosts file.
    Hosts,
    /// The settings of Unbound, without its secrets.
    Unbound,
    /// Those with this text.
    Having(&'static str),
    /// None of them: the node needs only the metadata.
    Nothing,
}

impl Sources {
    /// Blocks.
    pub(super) fn find(config: &Config) -> Self {
        let mut sources = Self::default();
        sources.add_dnsmasq(config);
        if let Some(places) = &config.unbound {
            let no_names = HashSet::new();
            let settings =
                UnboundSettings::read_mounted(&places.settings, &places.mounts, Some(&no_names));
            sources.add(settings.all_paths(), Filter::Unbound);
            sources.marks.extend_from_slice(settings.marks());
            sources.add([&places.control], Filter::Nothing);
        }
        sources.add_configured(config);
        sources
    }

    /// Whether a new search would find the same. Blocks.
    pub(super) fn is_current(&self) -> bool {
        self.marks.iter().all(|(path, last)| mark(path) == *last)
    }

    /// The filter of a source; `None` for a directory above one.
    pub(super) fn access(&self, path: &Path) -> io::Result<Option<Filter>> {
        let in_directory = || {
            let name = path.file_name()?.to_string_lossy();
            let filter = self.directories.get(path.parent()?)?;
            is_included(&name, &[]).then_some(filter)
        };
        if let Some(filter) = self.files.get(path).or_else(in_directory) {
            return Ok(Some(*filter));
        }
        if path.is_absolute() && self.files.keys().any(|file| file.starts_with(path)) {
            return Ok(None);
        }
        let text = "neither the configuration nor the settings of the resolver name that file";
        Err(io::Error::new(ErrorKind::PermissionDenied, text))
    }

    fn add_dnsmasq(&mut self, config: &Config) {
        let search = Search {
            root: "/".into(),
            hosts_file: config.hosts_path.clone(),
            servers_file: None,
            container: config.container().cloned(),
        };
        let (sets, marks) = search.all_sets();
        self.add(marks.iter().map(|(path, _)| path), Filter::Options);
        self.marks = marks;
        for settings in &sets {
            self.add_named(settings);
        }
        self.add([DEBIAN_DEFAULTS], Filter::Having(DEBIAN_OPTIONS));
        self.add([UCI_FILE], Filter::Whole);
    }

    /// Adds the files without options that these settings name.
    fn add_named(&mut self, settings: &Settings) {
        for path in settings.hosts_paths() {
            self.add([path], Filter::Hosts);
            self.directories.insert(path.into(), Filter::Hosts);
        }
        for path in settings.reservation_paths() {
            self.add([path], Filter::Whole);
            self.directories.insert(path.into(), Filter::Whole);
        }
        self.add(settings.lease_file(), Filter::Whole);
        self.add(settings.paths_of(PathOption::ResolvFile), Filter::Whole);
        self.add([resolver_settings::RESOLV_CONF], Filter::Whole);
        self.add(pid_files(settings), Filter::Options);
    }

    fn add_configured(&mut self, config: &Config) {
        let outputs = config.outputs();
        self.add(outputs.paths.iter().map(|(_, path)| path), Filter::Whole);
        if let Ok(hosts) = outputs.path(FileKind::Hosts)
            && let Ok(copy) = RealFiles::new().copy_path(hosts)
        {
            self.add([copy], Filter::Whole);
        }

        let lease_files = config
            .leases
            .iter()
            .flat_map(|leases| leases.lease_files(true));
        for file in lease_files {
            let parts = KEA_SUFFIXES.into_iter().chain([""]).map(|suffix| {
                let mut part = file.clone().into_os_string();
                part.push(suffix);
                part
            });
            self.add(parts, Filter::Whole);
        }

        let logins = config.shared_rewrites.iter();
        self.add(logins.flat_map(|table| &table.login_file), Filter::Whole);
        if let Some(web) = &config.web {
            self.add(&web.token_file, Filter::Whole);
            let pair = web.certificate.iter();
            self.add(pair.flat_map(|(cert, key)| [cert, key]), Filter::Whole);
        }

        self.add([JobReport::path()], Filter::Whole);
        self.add(["/etc/crontabs/root"], Filter::Having("# router-hosts"));
    }

    fn add(&mut self, paths: impl IntoIterator<Item = impl AsRef<Path>>, filter: Filter) {
        for path in paths {
            self.files.insert(path.as_ref().into(), filter);
        }
    }
}

impl Filter {
    /// Copies the beginning of a file, which has all that a node reads of one.
    pub(super) fn copy(self, file: impl Read, out: &mut dyn Write) -> io::Result<()> {
        let mut input = BufReader::new(file.take(FILE_BYTES_MAX));
        if self == Self::Whole {
            return io::copy(&mut input, out).map(drop);
        }
        let mut line = Vec::new();
        while input
            .by_ref()
            .take(LINE_BYTES_MAX)
            .read_until(b'\n', &mut line)?
            > 0
        {
            if self.passes(String::from_utf8_lossy(&line).trim()) {
                out.write_all(&line)?;
            } else if line.ends_with(b"\n") {
                out.write_all(b"\n")?;
            }
            line.clear();
        }
        Ok(())
    }

    fn passes(self, line: &str) -> bool {
        let first_word = line.split([' ', '\t', '=', '%']).next().unwrap_or_default();
        match self {
            Self::Whole => true,
            Self::Nothing => false,
            Self::Having(text) => line.contains(text),
            Self::Hosts => line.starts_with('#') || first_word.parse::<IpAddr>().is_ok(),
            Self::Options => {
                let is_of_name = |byte: u8| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'-');
                line.starts_with('#') || first_word.bytes().all(is_of_name)
            }
            Self::Unbound => !UNBOUND_SECRETS.iter().any(|keyword| line.contains(keyword)),
        }
    }
}

/// The ends of the keywords in unbound.conf(5) whose value is a secret.
const UNBOUND_SECRETS: [&str; 3] = ["-password:", "-secret:", "secret-seed:"];

/// One byte more than the largest file that a node reads, so that it notices a larger one.
const FILE_BYTES_MAX: u64 = (512 << 20) + 1;

const LINE_BYTES_MAX: u64 = 8 << 20;
