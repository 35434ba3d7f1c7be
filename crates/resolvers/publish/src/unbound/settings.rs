//! Reads the lines with names in the user's settings of Unbound, with the files that they include.
//!
//! Block lists have millions of such lines, so the reader keeps only those about wanted names. All reading blocks.

use super::coverage::Coverage;
use crate::limits::SETTINGS_FILES_MAX;
use crate::mounts::moved;
use crate::readable::{self, Status};
use crate::resolver_settings::{Marks, mark};
use dns::compare::is_blocked;
use dns::own_lines::{Claim, OwnLine, Place, canonical};
use hosts::{Address, Hostname, RecordType};
use hosts_formats::unbound::{self, Clause, Directive, LocalRecord, ReversePair, ZoneType};
use std::collections::{BTreeMap, BTreeSet, HashSet};

use std::ffi::OsStr;
use std::io::{self, BufRead as _, BufReader, ErrorKind, Read as _};
use std::iter::successors;
use std::net::SocketAddr;

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::SystemTime;

/// The main file of the settings on Debian.
pub const MAIN_FILE: &str = "/etc/unbound/unbound.conf";

/// The file of `dns connect`.
pub const CONNECT_FILE: &str = "/etc/unbound/unbound.conf.d/router-hosts-connect.conf";

/// For each mounted path of a container, the path at which the node has it.
pub type MountedPaths = BTreeMap<PathBuf, PathBuf>;

/// What the user's files say about the wanted names.
#[derive(Debug, Default)]
pub struct Settings {
    /// The lines that give data to a name, or decide about a domain. A transparent zone decides nothing.
    pub lines: Vec<OwnLine>,
    /// The first file that cannot be read whole, and why.
    pub problem: Option<String>,
    /// The servers of the `forward-zone` for the root. Only a reading without wanted names finds them.
    pub forwarders: Vec<SocketAddr>,
    /// The same for the other zones, each with its name.
    pub zone_forwarders: Vec<(String, SocketAddr)>,
    zones: BTreeMap<String, ZoneType>,
    /// The local data as lines of a zone file, by the reversed name.
    records: BTreeMap<String, Vec<String>>,
    aliases: BTreeSet<String>,
    /// The zones in the file of `dns connect`, which is none of the user's.
    connected_zones: BTreeSet<String>,
    marks: Marks,
    /// The files of the node and of `dns connect` among the included ones.
    own_files: Vec<PathBuf>,
    coverage: Coverage,
}

const REVERSE_OF_IPV6_LOOPBACK: &str =
    "1.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.ip6.arpa";

/// The most lines with data that are kept.
pub const LINES_MAX: usize = 10_000;

/// The most bytes of a file, and of a line.
const FILE_BYTES_MAX: u64 = 256 * 1024 * 1024;
const LINE_BYTES_MAX: u64 = 64 * 1024;

impl Settings {
    /// Reads the lines about the `wanted` names, the zones above them and the data below them. `None`: the first lines
    /// about any names, apart from those of block lists.
    pub fn read(main: &Path, wanted: Option<&HashSet<&str>>) -> Self {
        Self::read_mounted(main, &MountedPaths::new(), wanted)
    }

    /// As [`Self::read`], for a container with these `mounts`; the files of its image are left out. If the main file is one
    /// of those, `main` is the pattern that it includes from a mount.
    pub fn read_mounted(
        main: &Path,
        mounts: &MountedPaths,
        wanted: Option<&HashSet<&str>>,
    ) -> Self {
        let mut reader = Reader::new(main.parent(), wanted);
        reader.mounts.clone_from(mounts);
        if main.to_string_lossy().contains('*') {
            reader.matching_files(main);
        } else {
            reader.file(main);
        }
        reader
            .found
            .coverage
            .finish(wanted.into_iter().flatten().copied());
        reader.found
    }

    /// As [`Self::read`], for a text whose includes are not followed.
    pub fn of_text(text: &str, wanted: Option<&HashSet<&str>>) -> Self {
        let (mut reader, file) = (Reader::new(None, wanted), Arc::<Path>::from(Path::new("")));
        for (line, text) in (1..).zip(text.lines()) {
            reader.line(&file, line, text);
        }
        reader.found
    }

    /// The user's files and the directories of their includes, in the order of reading. An included one may be missing.
    pub fn paths(&self) -> impl Iterator<Item = &Path> {
        self.marks.iter().map(|(path, _)| path.as_path())
    }

    /// The [`Self::paths`], each with its metadata before the reading.
    pub const fn marks(&self) -> &Marks {
        &self.marks
    }

    /// The [`Self::paths`], and the included files of the node and of `dns connect`.
    pub fn all_paths(&self) -> impl Iterator<Item = &Path> {
        self.paths()
            .chain(self.own_files.iter().map(PathBuf::as_path))
    }

    /// The zones for which Unbound asks no other server.
    pub fn static_zones(&self) -> impl Iterator<Item = &str> {
        let zones = self
            .zones
            .iter()
            .filter(|(_, kind)| **kind == ZoneType::Static);
        zones.map(|(name, _)| name.as_str())
    }

    /// Whether the metadata of a file or directory have changed since the reading.
    pub fn is_changed(&self) -> bool {
        self.marks.iter().any(|(path, last)| mark(path) != *last)
    }

    /// Whether a reading with `name` among the wanted names would find nothing more.
    pub(super) fn covers(&self, name: &str) -> bool {
        self.coverage.includes(name)
    }

    /// Whether the user has a zone with this name. The built-in zones with the reverse names of loopback count, too: a zone
    /// of the node would hide their record.
    pub(super) fn has_zone(&self, name: &str) -> bool {
        let is_loopback = name == "1.0.0.127.in-addr.arpa" || name == REVERSE_OF_IPV6_LOOPBACK;
        is_loopback || self.zones.contains_key(name)
    }

    /// Whether `dns connect` has declared a zone with this name. Unbound gets a new one before the node restarts with it.
    pub(super) fn has_connected_zone(&self, name: &str) -> bool {
        self.connected_zones.contains(name)
    }

    /// Whether the file needs a zone for the data of `name`. In a static zone of the user, such a zone would send the
    /// queries for the names below `name` to the Internet.
    pub fn needs_zone(&self, name: &str) -> bool {
        !self.has_zone(name) && self.closest_zone(name) != Some(ZoneType::Static)
    }

    /// Whether a zone of the user would give `name` other answers than the node's zone does.
    pub(super) fn depends_on_zone(&self, name: &str) -> bool {
        self.needs_zone(name)
            && self
                .closest_zone(name)
                .is_some_and(|kind| kind != ZoneType::Transparent)
    }

    /// Whether all files are known, and none has changed since `other` did.
    pub(super) fn is_older_than(&self, other: &Path) -> bool {
        let limit = changed_at(other);
        let mut files = self
            .marks
            .iter()
            .filter(|(path, _)| !readable::status(path).is_ok_and(Status::is_dir));
        self.problem.is_none()
            && files.all(|(path, _)| changed_at(path).is_some_and(|time| Some(time) <= limit))
    }

    /// Whether both give each name the same lines in the file.
    pub(super) fn has_same_effect(&self, other: &Self) -> bool {
        self.zones == other.zones && self.aliases == other.aliases
    }

    pub(super) fn has_alias(&self, name: &str) -> bool {
        self.aliases.contains(name)
    }

    pub(super) fn has_records_at(&self, name: &str) -> bool {
        self.records.contains_key(&reversed(name))
    }

    /// Whether the user blocks `domain`, or gives it another address than the `records` of its wildcard do.
    pub(super) fn contradicts_wildcard(&self, domain: &str, records: &[String]) -> bool {
        use ZoneType::{Redirect, Static, Transparent, TypeTransparent};
        let address = |record: &String| Address::parse(LocalRecord::parse(record).data).ok();
        let ours = Vec::from_iter(records.iter().filter_map(address));
        let theirs = self.records.get(&reversed(domain)).into_iter().flatten();
        let has_other_address = theirs.filter_map(address).any(|own| !ours.contains(&own));
        let takes_data = matches!(
            self.zones.get(domain),
            None | Some(Redirect | Static | Transparent | TypeTransparent)
        );
        has_other_address || !takes_data || self.has_alias(domain)
    }

    /// The valid names with local data at and below `name`, apart from those in deeper zones.
    pub fn owners_within(&self, name: &str) -> impl Iterator<Item = String> {
        self.records_within(name)
            .map(|record| canonical(LocalRecord::parse(record).name))
            .filter(|owner| Hostname::is_stored(owner))
    }

    /// Whether an empty zone at `name` would hide an answer of the user's lines.
    pub(super) fn answers_within(&self, name: &str) -> bool {
        self.closest_zone(name) == Some(ZoneType::Redirect)
            || self.records_within(name).next().is_some()
    }

    /// The type of the user's zone that has `name`.
    pub(super) fn closest_zone(&self, name: &str) -> Option<ZoneType> {
        domains_of(name).find_map(|domain| self.zone_at(domain))
    }

    /// The type of the user's zone with exactly this name.
    pub(super) fn zone_at(&self, name: &str) -> Option<ZoneType> {
        self.zones.get(name).copied()
    }

    /// The local data that belong into a zone at `name`: those at and below it, apart from those in deeper zones.
    pub(super) fn records_within(&self, name: &str) -> impl Iterator<Item = &String> {
        let top = reversed(name);
        let top_length = name.len();
        let is_in_deeper_zone = move |record: &str| {
            let owner = canonical(LocalRecord::parse(record).name);
            domains_of(&owner)
                .any(|domain| domain.len() > top_length && self.zones.contains_key(domain))
        };
        self.records
            .range(top.clone()..)
            .take_while(move |(key, _)| key.starts_with(&top))
            .flat_map(|(_, records)| records)
            .filter(move |record| !is_in_deeper_zone(record))
    }
}

/// Where the node has an absolute `path` of Unbound; `None` if that is in the image of a container.
pub(super) fn own_path(path: &Path, mounts: &MountedPaths) -> Option<PathBuf> {
    if mounts.is_empty() {
        return Some(path.to_owned());
    }
    // A path is sorted after those above it.
    let mut innermost_first = mounts.iter().rev();
    innermost_first.find_map(|(place, own)| moved(path, place, own))
}

/// The time of the last change of a file, which only the kernel sets; `None` if it is missing.
pub(super) fn changed_at(path: &Path) -> Option<SystemTime> {
    readable::status(path).ok().map(Status::changed)
}

/// The labels from the top, each with a dot. So the names below a name begin with its text.
fn reversed(name: &str) -> String {
    name.rsplit('.').flat_map(|label| [label, "."]).collect()
}

/// The name, and each domain above it up to the root.
pub(super) fn domains_of(name: &str) -> impl Iterator<Item = &str> {
    successors(Some(name), |name| {
        (!name.is_empty()).then(|| name.split_once('.').map_or("", |(_, parent)| parent))
    })
}

/// The server of a statement `forward-addr: IP[@PORT]`; `None` for one with a TLS name, which takes no plain queries.
fn forwarder(statement: &str) -> Option<SocketAddr> {
    let value = statement
        .strip_prefix("forward-addr: ")?
        .trim_matches(['"', '\'']);
    let (ip, port) = value.split_once('@').unwrap_or((value, "53"));
    Some(SocketAddr::new(ip.parse().ok()?, port.parse().ok()?))
}

/// Whether Unbound expands `path`, which then names no file or directory by itself.
fn is_pattern(path: &Path) -> bool {
    path.to_string_lossy().contains(['*', '?', '[', '{', '~'])
}

/// The paths in `directory` that one `part` of a pattern stands for, sorted. A plain name need not exist.
fn entries_matching(directory: &Path, part: &OsStr) -> io::Result<Vec<PathBuf>> {
    let text = part.to_string_lossy();
    if !text.contains(['*', '?', '[']) {
        return Ok(vec![directory.join(part)]);
    }
    let pattern = glob::Pattern::new(&text).map_err(io::Error::other)?;
    let options = glob::MatchOptions {
        require_literal_leading_dot: true,
        ..glob::MatchOptions::new()
    };
    let mut entries = match readable::list(directory) {
        Err(cause) if is_missing(&cause) => Vec::new(),
        listed => listed?,
    };
    entries.retain(|entry| {
        let name = entry.file_name().unwrap_or_default();
        pattern.matches_with(&name.to_string_lossy(), options)
    });
    Ok(entries)
}

fn is_missing(cause: &io::Error) -> bool {
    matches!(cause.kind(), ErrorKind::NotFound | ErrorKind::NotADirectory)
}

struct Reader<'a> {
    found: Settings,
    /// Relative paths begin there. `None`: no file is included.
    directory: Option<&'a Path>,
    mounts: MountedPaths,
    wanted: Option<&'a HashSet<&'a str>>,
    /// The domains above the wanted names.
    above: HashSet<&'a str>,
    syntax: unbound::Reader,
    /// The last `name` of a zone, as it is written.
    zone_name: Option<String>,
}

impl<'a> Reader<'a> {
    fn new(directory: Option<&'a Path>, wanted: Option<&'a HashSet<&'a str>>) -> Self {
        let names = wanted.into_iter().flatten();
        Self {
            found: Settings::default(),
            directory,
            mounts: MountedPaths::new(),
            wanted,
            above: names.flat_map(|name| domains_of(name).skip(1)).collect(),
            syntax: unbound::Reader::default(),
            zone_name: None,
        }
    }

    fn file(&mut self, path: &Path) {
        let is_read = self.found.marks.iter().any(|(other, _)| other == path);
        if is_read {
            return;
        }
        if path.file_name() == Path::new(CONNECT_FILE).file_name() {
            return self.connect_file(path);
        }
        if self.found.marks.len() >= SETTINGS_FILES_MAX {
            return self.report(
                path,
                &format_args!("is not read: the limit is {SETTINGS_FILES_MAX} files"),
            );
        }
        self.found.marks.push((path.to_owned(), mark(path)));
        if let Err(cause) = self.lines(&path.into()) {
            self.report(
                path,
                &format_args!("cannot be read: {cause}; let the node's user read it"),
            );
        }
    }

    fn connect_file(&mut self, path: &Path) {
        self.found.own_files.push(path.to_owned());
        match readable::text(path) {
            Ok(text) => {
                let zones = Settings::of_text(&text, None).zones;
                self.found.connected_zones = zones.into_keys().collect();
            }
            Err(cause) => self.report(path, &format_args!("cannot be read: {cause}")),
        }
    }

    fn lines(&mut self, file: &Arc<Path>) -> io::Result<()> {
        // Opening a pipe would block.
        if !readable::status(file)?.is_file() {
            return Ok(());
        }
        let mut input = BufReader::new(readable::open(file)?.take(FILE_BYTES_MAX));
        let mut number = 1;
        let mut bytes = Vec::new();
        while input
            .by_ref()
            .take(LINE_BYTES_MAX)
            .read_until(b'\n', &mut bytes)?
            > 0
        {
            if number == 1 && dns::local_data::is_own_file(&bytes) {
                // The node's own writes are no changes of the settings.
                self.found.marks.pop();
                self.found.own_files.push(file.to_path_buf());
                return Ok(());
            }
            self.line(file, number, &String::from_utf8_lossy(&bytes));
            number += u32::from(bytes.ends_with(b"\n"));
            bytes.clear();
        }
        // Unbound rejects a statement without its values.
        self.syntax.end();
        if input.into_inner().limit() == 0 {
            self.report(file, &"is read only in part: the limit is 256 MiB");
        }
        Ok(())
    }

    fn line(&mut self, file: &Arc<Path>, number: u32, text: &str) {
        for statement in self.syntax.line(number, text).statements {
            if !statement.is_complete() {
                continue;
            }
            let place = Place {
                file: Arc::clone(file),
                line: statement.line as usize,
            };
            match (statement.clause, statement.directive()) {
                (_, Directive::Include(pattern)) => self.include(pattern),
                (Clause::Server, Directive::LocalZone(name, kind)) => self.zone(&place, name, kind),
                (Clause::Server, Directive::LocalData(record)) => self.data(&place, record),
                (Clause::Server, Directive::LocalDataPtr(pair)) => self.reverse(&place, pair),
                (
                    Clause::ForwardZone | Clause::StubZone | Clause::AuthZone,
                    Directive::Name(name),
                ) if self.wanted.is_none() => {
                    self.zone_name = Some(name.to_owned());
                    self.add(&place, canonical(name), Claim::Domain);
                }
                (Clause::ForwardZone, _) => self.note_forwarder(&statement.to_string()),
                _ => {}
            }
        }
    }

    fn note_forwarder(&mut self, statement: &str) {
        let (Some(zone), Some(server)) = (&self.zone_name, forwarder(statement)) else {
            return;
        };
        let found = &mut self.found;
        if found.forwarders.len() + found.zone_forwarders.len() >= LINES_MAX {
            return;
        }
        if zone == "." {
            found.forwarders.push(server);
        } else {
            found.zone_forwarders.push((canonical(zone), server));
        }
    }

    fn include(&mut self, pattern: &str) {
        let pattern = Path::new(pattern);
        let own = if self.mounts.is_empty() || pattern.is_relative() {
            self.directory.map(|directory| directory.join(pattern))
        } else {
            own_path(pattern, &self.mounts)
        };
        let Some(own) = own else {
            return;
        };
        self.matching_files(&own);

        // A pattern may match nothing, but a plain path must exist. Unbound keeps the entries of such a file until it reloads.
        if !is_pattern(pattern)
            && mark(&own).is_none()
            && self.found.marks.len() < SETTINGS_FILES_MAX
        {
            self.found.marks.push((own, None));
        }
    }

    fn matching_files(&mut self, pattern: &Path) {
        // The root service lets the node list this directory, even if nothing matches.
        let mut above = pattern.ancestors().skip(1);
        if let Some(directory) = above.find(|directory| !is_pattern(directory)) {
            let marks = &mut self.found.marks;
            if marks.len() < SETTINGS_FILES_MAX && marks.iter().all(|(other, _)| other != directory)
            {
                marks.push((directory.to_owned(), mark(directory)));
            }
        }
        let mut paths = vec![PathBuf::new()];
        for part in pattern {
            let mut longer = Vec::new();
            for directory in &paths {
                match entries_matching(directory, part) {
                    Ok(entries) => longer.extend(entries),
                    Err(cause) => self.report(directory, &format_args!("cannot be read: {cause}")),
                }
            }
            longer.truncate(SETTINGS_FILES_MAX + 1);
            paths = longer;
        }
        for path in paths {
            if !readable::status(&path).is_err_and(|cause| is_missing(&cause)) {
                self.file(&path);
            }
        }
    }

    fn zone(&mut self, place: &Place, name: &str, kind: ZoneType) {
        if kind == ZoneType::NoDefault {
            return;
        }
        let name = canonical(name);
        self.found.coverage.mention(&name);
        let is_of_list = matches!(
            kind,
            ZoneType::Blocking | ZoneType::AlwaysBlocking | ZoneType::AlwaysTransparent
        );
        let is_kept = match self.wanted {
            Some(wanted) => wanted.contains(&*name) || self.above.contains(&*name),
            None => !is_of_list && !self.is_full(),
        };

        // A zone below a wanted name only tells where the user's data belong.
        let may_hold_data =
            !is_of_list && self.found.zones.len() < LINES_MAX && self.is_within_wanted(&name);
        if is_kept || may_hold_data {
            self.found.zones.insert(name.clone(), kind);
        }
        if is_kept && !matches!(kind, ZoneType::Transparent | ZoneType::TypeTransparent) {
            self.add(place, name, Claim::Domain);
        }
    }

    fn is_within_wanted(&self, name: &str) -> bool {
        self.wanted
            .is_none_or(|wanted| domains_of(name).any(|domain| wanted.contains(domain)))
    }

    fn data(&mut self, place: &Place, record: LocalRecord<'_>) {
        let name = canonical(record.name);
        for domain in domains_of(&name) {
            self.found.coverage.mention(domain);
        }
        if !self.is_within_wanted(&name) {
            return;
        }

        let kind = record.kind.parse::<RecordType>().ok();
        let address = Address::parse(record.data).ok();
        let claim = match address.filter(|_| matches!(kind, Some(RecordType::A | RecordType::AAAA)))
        {
            Some(address) if self.wanted.is_none() && is_blocked(&address.into()) => return,
            Some(address) => Claim::Address(address.ip()),
            None => Claim::Record(kind),
        };
        if self.is_full() {
            if self.wanted.is_some() {
                self.report(&place.file, &format_args!("is read only in part: the limit is {LINES_MAX} lines with names of the cluster"));
            }
            return;
        }
        if kind == Some(RecordType::CNAME) {
            self.found.aliases.insert(name.clone());
        }
        self.found
            .records
            .entry(reversed(&name))
            .or_default()
            .push(record.text.to_owned());
        self.add(place, name, claim);
    }

    fn reverse(&mut self, place: &Place, pair: ReversePair<'_>) {
        if let Ok(address) = Address::parse(pair.address)
            && !pair.name.is_empty()
        {
            let record = format!(
                "{}. {} PTR {}",
                address.reverse_name(),
                pair.ttl_and_class,
                pair.name
            );
            self.data(place, LocalRecord::parse(&record));
        }
    }

    fn add(&mut self, place: &Place, name: String, claim: Claim) {
        if !self.is_full() {
            let place = place.clone();
            self.found.lines.push(OwnLine { place, name, claim });
        }
    }

    const fn is_full(&self) -> bool {
        self.found.lines.len() >= LINES_MAX
    }

    fn report(&mut self, path: &Path, what: &dyn std::fmt::Display) {
        let problem = || format!("the settings of Unbound: {} {what}", path.display());
        self.found.problem.get_or_insert_with(problem);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::fs;

    #[test]
    fn a_missing_include_is_among_the_paths_unless_it_is_a_pattern() {
        let dir = tempfile::tempdir().unwrap();
        let main = dir.path().join("unbound.conf");
        let text = "include: *.zone\ninclude: more\ninclude-toplevel: \"conf.[d]/a.conf\"\n";
        fs::write(&main, text).unwrap();
        let found = Settings::read(&main, None);
        let missing = Vec::from_iter(found.paths().filter(|path| !path.exists()));
        assert_eq!(missing, [dir.path().join("more")]);
        assert!(!found.is_changed());
    }

    #[test]
    fn only_the_lines_about_wanted_names_are_kept_with_their_places() {
        let dir = tempfile::tempdir().unwrap();
        let main = dir.path().join("unbound.conf");
        fs::create_dir(dir.path().join("d")).unwrap();
        fs::write(
            &main,
            "include-toplevel: \"d/*.conf\"\ninclude: unbound.conf\n",
        )
        .unwrap();
        let text = r#"server: local-zone: "Home." redirect # all names
    local-zone: "ads.example" always_nxdomain
    local-data: "home. 60 IN A 10.0.0.1"
    local-data: 'x.nas.home. TXT "a b"'
    local-data-ptr:
        "10.0.0.5 60 nas.home"
view:
    local-data: "nas.home. A 10.0.0.9"
"#;
        fs::write(dir.path().join("d/a.conf"), text).unwrap();
        let found = Settings::read(&main, Some(&["nas.home", "5.0.0.10.in-addr.arpa"].into()));
        let lines = Vec::from_iter(found.lines.iter().map(|it| (it.place.line, &*it.name)));
        assert_eq!(
            lines,
            [(1, "home"), (4, "x.nas.home"), (5, "5.0.0.10.in-addr.arpa")]
        );
        assert!(found.needs_zone("nas.home") && !found.needs_zone("home"));
        assert!(found.covers("nas.home") && found.covers("new.home"));
        assert!(!found.covers("home") && !found.covers("new.ads.example"));
        assert!(
            found
                .records_within("nas.home")
                .eq([r#"x.nas.home. TXT "a b""#])
        );
        assert_eq!((&found.problem, found.is_changed()), (&None, false));
        fs::write(dir.path().join("d/a.conf"), "").unwrap();
        assert!(found.is_changed());
    }
}
