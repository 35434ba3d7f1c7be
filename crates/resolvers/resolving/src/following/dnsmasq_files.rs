//! Reads the files that a dnsmasq reads. For Pi-hole and OpenWrt, those are the generated ones. All reading blocks.

use std::fs;
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use dnsmasq::fallback::AddressLine;
use dnsmasq::files::{Content, Directory, Step, Walk};
use dnsmasq::{Key, Line, OPENWRT_HOSTS, PathOption, SYSTEM_HOSTS, Settings, Switch};
use entries::{Marks, SettingsFile, Syntax, UCI_FILE, has_dhcp_pool};
use findings::faults::following::FollowFault;
use following::{EntryList, Location};
use publish::container::{Delivery, UNMOUNTED};
use publish::resolver_settings::{
    self, PID_DIRECTORY, PIHOLE, ResolverSettings, USUAL, is_generated_hosts, pid_files, start_time,
};
use publish::{FileMark, readable};

use super::readings::{Loading, Source};
use super::text::Texts;
use crate::own_entries::OwnEntries;
use crate::sharing::MarkerReader;

/// The files of one dnsmasq.
#[derive(Default)]
pub(super) struct DnsmasqFiles {
    /// The directory with `etc` and `var`.
    pub(super) root: PathBuf,
    /// Its paths must be those that the root service finds: a copy stands for its original.
    pub(super) container: Option<Delivery>,
    /// That of the machine.
    pub(super) host_name: String,
    /// That of the node. It can have lines of the user around the node's block.
    pub(super) hosts_file: PathBuf,
    /// The files and directories that only the node writes.
    pub(super) own_paths: Vec<PathBuf>,
    /// Whether Pi-hole's host list is shared, and so no source.
    pub(super) shares_list: bool,
    /// For a followed Pi-hole with a shared list.
    pub(super) markers: Option<MarkerReader>,
    /// Whether the options count as they are, also if dnsmasq has not loaded them.
    pub(super) ignores_start: bool,
    pub(super) texts: Texts,
    /// The arguments and the start of dnsmasq at the last reading.
    pub(super) last: Option<(Settings, Option<SystemTime>)>,
    /// The user's files with options, as the dnsmasq with this start has read them.
    pub(super) loaded: Option<(SystemTime, Vec<SettingsFile>)>,
    /// The metadata of the options that OpenWrt has generated, and the marks that its settings had at that time.
    pub(super) uci_marks: (Option<FileMark>, Marks),
}

/// The result of a walk.
#[derive(Default)]
struct Found {
    /// The user's files with options, which only a restart loads.
    options: Vec<SettingsFile>,
    /// The generated options, the hosts files and the static leases.
    others: Vec<SettingsFile>,
    /// The options in the files of the node.
    ours: Settings,
    gap: Option<FollowFault>,
}

impl DnsmasqFiles {
    /// The source; `None` if nothing has changed since the last call.
    pub(super) fn read(&mut self, settings: &ResolverSettings) -> Option<Source> {
        let Some(mut markers) = self.markers.take() else {
            return self.read_files(settings);
        };
        let source = markers.read(|| self.read_files(settings));
        self.markers = Some(markers);
        source
    }

    /// The paths whose change can make [`Self::read`] return a source.
    pub(super) fn watched(&self, settings: Option<&ResolverSettings>) -> Vec<PathBuf> {
        let mut paths = Vec::from_iter(self.texts.watched());
        paths.extend(self.markers.iter().flat_map(MarkerReader::paths));
        if let (Some(found), None) = (settings, &self.container) {
            paths.push(PID_DIRECTORY.into());
            paths.extend(pid_files(&found.settings));
        }
        paths
    }

    fn read_files(&mut self, settings: &ResolverSettings) -> Option<Source> {
        let arguments = settings.settings.only(|option| option.place().is_none());
        // The files with process ids on this machine say nothing about a container.
        let started = match self.container {
            None if !self.ignores_start => start_time(&settings.settings),
            _ => None,
        };
        let present = Some((arguments.clone(), started));
        if self.last == present && !self.texts.is_changed() {
            return None;
        }
        self.last = present;

        let found = self.walk(&arguments, settings.is_pihole);
        let hosts_template = self.hosts_template(&found.others);
        let lines = arguments.directives().map(|option| format!("{option}\n"));
        let mut others = vec![EntryList {
            location: Location::Arguments,
            syntax: Syntax::Dnsmasq,
            text: lines.collect(),
        }];
        let naming_options = SettingsFile::of_naming_options(&found.ours);
        others.extend(
            found
                .others
                .into_iter()
                .chain(naming_options)
                .map(EntryList::from),
        );
        let with_others = |options: Vec<SettingsFile>| -> Vec<EntryList> {
            let options = options.into_iter().map(EntryList::from);
            options.chain(others.iter().cloned()).collect()
        };

        let present = with_others(found.options.clone());
        let own = Arc::new(OwnEntries::of_dnsmasq(&present));
        let (options, unloaded) = self.loaded_options(found.options, started);
        let loading = match started {
            _ if settings.is_pihole => Loading::Generated,
            Some(_) => Loading::Started,
            None => Loading::Answered,
        };
        Some(Source {
            lists: options.map(with_others),
            own,
            restored_at: self.hosts_writer(hosts_template.is_some()),
            hosts_template,
            gap: found.gap,
            draft: unloaded.is_some().then_some(present),
            unloaded: unloaded.map(|path| Location::File(path.into())),
            loading,
            ..Source::default()
        })
    }

    /// As [`Self::read`], while the node finds no settings. Only the names in its hosts file are known then.
    pub(super) fn read_without_settings(&mut self) -> Option<Source> {
        let options = format!("no-hosts\naddn-hosts={}", self.hosts_file.display());
        let arguments = Settings::of_file(&options);
        let present = Some((arguments.clone(), None));
        if self.last == present && !self.texts.is_changed() {
            return None;
        }
        self.last = present;

        let files = self.walk(&arguments, false).others;
        let lists = Vec::from_iter(files.into_iter().map(EntryList::from));
        Some(Source {
            own: Arc::new(OwnEntries::of_dnsmasq(&lists)),
            gap: Some(Location::Settings.incomplete("the node finds none that name its files")),
            ..Source::default()
        })
    }

    fn walk(&mut self, arguments: &Settings, is_pihole: bool) -> Found {
        self.texts.begin_walk();
        let mut found = Found::default();
        let mut walk = Walk::new(arguments);
        while let Some(step) = walk.next() {
            let (path, result) = match step {
                Step::Read(path, content) => {
                    let result = self.add_file(&path, content, &mut walk, &mut found);
                    (path, result)
                }
                Step::List(directory) => {
                    let listed = self.list(&directory, is_pihole, arguments);
                    let result = listed.map(|files| walk.enter(&directory, files));
                    (directory.path, result)
                }
                Step::Cycle(path) => (path, Err(io::Error::other("it includes itself"))),
            };
            if let Err(cause) = result
                && !(cause.kind() == ErrorKind::NotFound && self.is_optional(&path))
            {
                found.gap.get_or_insert_with(|| gap(&path, &cause));
            }
            if self.texts.paths() > PATHS_MAX {
                let cause = io::Error::other(format!("the limit is {PATHS_MAX} files"));
                found.gap = Some(gap(&path, &cause));
                break;
            }
        }

        // The walk skips these paths.
        let options = walk.options();
        let mut unmounted = options.unmounted_sources();
        if let Some(path) = unmounted.find(|path| !self.is_foreign(path)) {
            let cause = io::Error::other(UNMOUNTED);
            found.gap.get_or_insert_with(|| gap(path, &cause));
        }

        let mut mains = arguments.paths_of(PathOption::ConfFile);
        if let Some(main) = mains.find(|main| main.starts_with(OPENWRT_OPTIONS)) {
            self.add_uci_settings(main, &mut found);
        }
        found
    }

    /// Beside cloud-init, who has written /etc/hosts. A change counts as a restore, which deletes no name: a boot replaces a
    /// file of the user, too, and nothing in that file announces it.
    fn hosts_writer(&self, is_generated: bool) -> Option<String> {
        let has_cloud_init = self.below_root(Path::new(CLOUD_TEMPLATES)).is_dir();
        let writer = if is_generated { "cloud-init" } else { "user" };
        has_cloud_init.then(|| writer.to_owned())
    }

    /// The templates of cloud-init for all distributions, if it generates the /etc/hosts among `files`. One that cannot be
    /// read counts as empty, so that a boot deletes none of its names.
    fn hosts_template(&mut self, files: &[SettingsFile]) -> Option<String> {
        let hosts = files.iter().find(|file| file.path == SYSTEM_HOSTS)?;
        if !is_generated_hosts(&hosts.text) {
            return None;
        }
        let directory = self.below_root(Path::new(CLOUD_TEMPLATES));
        let paths = hosts_templates(&directory).unwrap_or_else(|cause| {
            tracing::debug!(%cause, "cannot list the templates of cloud-init");
            Vec::new()
        });

        let mut template = String::new();
        for path in paths {
            self.texts.watch(&path);
            template += &resolver_settings::text(&path);
            template.push('\n');
        }
        Some(template)
    }

    /// Adds the DHCP pool and the marks, which the files lack that OpenWrt generates with the options in `main`.
    ///
    /// The marks change only when OpenWrt generates those files, so that they are of the same state as the entries.
    fn add_uci_settings(&mut self, main: &Path, found: &mut Found) {
        let path = Path::new(UCI_FILE);
        let text = match self.texts.read(&self.below_root(path), Syntax::Uci) {
            Ok(text) => text.unwrap_or_default(),
            Err(cause) => {
                found.gap.get_or_insert_with(|| gap(path, &cause));
                return;
            }
        };
        if has_dhcp_pool(&text) {
            found.others.push(SettingsFile::of_dhcp_pool());
        }

        let generated = self.texts.watch(&self.below_root(main));
        let (last_generated, marks) = &mut self.uci_marks;
        if *last_generated != generated {
            *last_generated = generated;
            *marks = Marks::default();
            marks.add(Syntax::Uci, &text);
        }
        found
            .others
            .push(file(path, Syntax::Dnsmasq, &marks.to_comments()));
    }

    fn add_file(
        &mut self,
        path: &Path,
        content: Content,
        walk: &mut Walk,
        found: &mut Found,
    ) -> io::Result<()> {
        let Some(syntax) = Syntax::of_dnsmasq(content) else {
            return Ok(());
        };
        let is_foreign = self.is_foreign(path);
        if is_foreign && content != Content::Options {
            return Ok(());
        }
        let Some(text) = self.texts.read(&self.below_root(path), syntax)? else {
            return Ok(());
        };
        let mut read = file(path, syntax, &text);
        if path.starts_with(OPENWRT_HOSTS) {
            read.text = without_generated_hosts(&text, &self.host_name);
        }
        if content != Content::Options {
            found.others.push(read);
            return Ok(());
        }

        let mut options = Settings::of_file_at(path, &text);
        if let Some(container) = &self.container {
            options = options.with_paths(|path| container.own_path(path));
            // That path shows that nobody edits the file.
            if container.own_path(Path::new(PIHOLE)).as_deref() == Some(path) {
                PIHOLE.clone_into(&mut read.path);
            }
        }
        walk.include(path, options.directives().cloned());
        if is_foreign || read.is_ours() {
            found.ours.extend(options);
        } else if path == Path::new(PIHOLE) || path.starts_with(OPENWRT_OPTIONS) {
            found.others.push(read);
        } else {
            found.options.push(read);
        }
        Ok(())
    }

    /// The files of a directory. A generated hosts file that is missing is an error, and no empty list.
    fn list(
        &mut self,
        directory: &Directory,
        is_pihole: bool,
        arguments: &Settings,
    ) -> io::Result<Vec<PathBuf>> {
        let path = self.below_root(&directory.path);
        if self.own_paths.contains(&directory.path) {
            return Ok(Vec::new());
        }
        self.texts.watch(&path);
        if !readable::status(&path)?.is_dir() {
            return Ok(Vec::new());
        }
        let mut files = Vec::new();
        for entry in readable::list(&path)? {
            let file = directory.path.join(entry.file_name().unwrap_or_default());
            if directory.includes(&file) && !is_being_generated(&file) && files.len() <= PATHS_MAX {
                files.push(file);
            }
        }

        // The walk reports a file that is listed and missing.
        if is_pihole && directory.path.ends_with("hosts") {
            files.push(directory.path.join(PIHOLE_LIST));
        }
        if directory.path == Path::new(OPENWRT_HOSTS) {
            let mains = arguments.paths_of(PathOption::ConfFile);
            let names = mains.filter_map(|main| main.file_name()?.to_str());
            let instances = names.filter_map(|name| name.strip_prefix("dnsmasq.conf."));
            files.extend(instances.map(|name| directory.path.join(format!("dhcp.{name}"))));
        }
        Ok(files)
    }

    /// The options that dnsmasq has loaded, if they are known; and a file that has other options now.
    fn loaded_options(
        &mut self,
        present: Vec<SettingsFile>,
        started: Option<SystemTime>,
    ) -> (Option<Vec<SettingsFile>>, Option<String>) {
        let known_start = self.loaded.as_ref().map(|(start, _)| *start);
        match started {
            None if known_start.is_none() => return (Some(present), None),
            Some(start) if known_start != Some(start) => {
                let later = present
                    .iter()
                    .find(|file| self.is_edited_after(file, start));
                match later {
                    Some(file) if known_start.is_none() => return (None, Some(file.path.clone())),
                    Some(_) => {}
                    None => self.loaded = Some((start, present.clone())),
                }
            }
            _ => {}
        }
        let loaded = self.loaded.clone().map(|(_, files)| files);
        let unloaded = first_difference(loaded.as_deref().unwrap_or_default(), &present);
        (loaded, unloaded)
    }

    /// The kernel sets the time of the last change. One in the future shows only that the clock was set back.
    fn is_edited_after(&mut self, file: &SettingsFile, start: SystemTime) -> bool {
        let mark = self.texts.watch(&self.below_root(Path::new(&file.path)));
        let nanos = mark.and_then(|mark| u64::try_from(mark.changed).ok());
        let changed = UNIX_EPOCH + Duration::from_nanos(nanos.unwrap_or_default());
        changed > start && changed.elapsed().is_ok() && entry_lines(file).next().is_some()
    }

    /// Whether the node, odhcpd or the sharing of a list writes the file.
    fn is_foreign(&self, path: &Path) -> bool {
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        self.own_paths.iter().any(|own| path.starts_with(own))
            || name.starts_with("router-hosts")
            || name.ends_with(".router-hosts")
            || path.parent().is_some_and(|up| up.ends_with("router-hosts"))
            || name.starts_with("odhcpd")
            || (self.shares_list && name == PIHOLE_LIST)
    }

    /// Whether the file is missing on ordinary machines.
    fn is_optional(&self, path: &Path) -> bool {
        let usual = [USUAL, "/etc/dnsmasq.d", "/etc/ethers"].map(Path::new);
        usual.contains(&path) || self.is_foreign(path)
    }

    fn below_root(&self, path: &Path) -> PathBuf {
        self.root.join(path.strip_prefix("/").unwrap_or(path))
    }
}

/// A file that nobody edits through this value.
pub(super) fn file(path: &Path, syntax: Syntax, text: &str) -> SettingsFile {
    SettingsFile {
        path: path.display().to_string(),
        syntax,
        text: text.to_owned(),
        is_writable: false,
    }
}

pub(super) fn gap(path: &Path, cause: &io::Error) -> FollowFault {
    let why = match cause.kind() {
        ErrorKind::NotFound => "it is missing".to_owned(),
        _ => cause.to_string(),
    };
    Location::File(path.to_owned()).incomplete(&why)
}

/// The files `hosts.DISTRIBUTION.tmpl` in `directory`.
fn hosts_templates(directory: &Path) -> io::Result<Vec<PathBuf>> {
    let mut paths = Vec::new();
    for entry in fs::read_dir(directory)?.take(PATHS_MAX) {
        let name = entry?.file_name();
        let name = name.to_string_lossy();
        if matches!(Vec::from_iter(name.split('.'))[..], ["hosts", _, "tmpl"]) {
            paths.push(directory.join(&*name));
        }
    }
    Ok(paths)
}

/// Whether this is `dhcp.INSTANCE.PID`, which OpenWrt writes beside the present hosts file, and then renames.
fn is_being_generated(path: &Path) -> bool {
    let Ok(name) = path.strip_prefix(OPENWRT_HOSTS) else {
        return false;
    };
    let name = name.to_string_lossy();
    let parts = Vec::from_iter(name.split('.'));
    matches!(parts[..], ["dhcp", _, process] if process.parse::<u32>().is_ok())
}

/// A hosts file of OpenWrt without the line that it generates for each of its addresses, which has only its host name. LuCI
/// has no entry for that line, and routers often have the same name.
fn without_generated_hosts(text: &str, host_name: &str) -> String {
    let mut kept = String::new();
    for line in text.lines() {
        let names = Vec::from_iter(line.split_whitespace().skip(1));
        if names != [host_name] {
            kept.push_str(line);
        }
        kept.push('\n');
    }
    kept
}

/// The path of a file whose entries differ between the two lists.
fn first_difference(old: &[SettingsFile], new: &[SettingsFile]) -> Option<String> {
    let lines_in = |files: &[SettingsFile], path: &str| -> Vec<String> {
        let same = files.iter().filter(|file| file.path == path);
        same.flat_map(entry_lines).map(str::to_owned).collect()
    };
    let mut paths = old.iter().chain(new).map(|file| &file.path);
    paths
        .find(|path| lines_in(old, path) != lines_in(new, path))
        .cloned()
}

/// The options that can give a name, so that a new block list or upstream server needs no restart for us.
fn entry_lines(file: &SettingsFile) -> impl Iterator<Item = &str> {
    let is_entry = |text: &&str| match Line::parse(text).map(|line| Key::of(&line.name)) {
        Some(Key::Address) => AddressLine::parse(text).is_some(),
        Some(key) => matches!(
            key,
            Key::Cname
                | Key::DhcpHost
                | Key::Domain
                | Key::HostRecord
                | Key::InterfaceName
                | Key::OtherRecords
                | Key::Record(_)
                | Key::Switch(Switch::ExpandHosts)
        ),
        None => false,
    };
    file.text.lines().filter(is_entry)
}

/// The directory in which OpenWrt generates the options, and then restarts dnsmasq.
const OPENWRT_OPTIONS: &str = "/var/etc";

const CLOUD_TEMPLATES: &str = "/etc/cloud/templates";

/// The hosts file that Pi-hole generates from its list.
const PIHOLE_LIST: &str = "custom.list";

/// The most files and directories of one dnsmasq.
const PATHS_MAX: usize = 512;

#[cfg(test)]
mod tests {
    use super::*;
    use publish::container::{Container, Originals};

    /// The texts of the hosts files below `root`; `None` if nothing has changed.
    fn hosts_texts(files: &mut DnsmasqFiles, options: &str) -> Option<String> {
        let settings = ResolverSettings {
            settings: Settings::of_file(&format!("no-hosts\n{options}")),
            ..ResolverSettings::default()
        };
        let source = files.read(&settings)?;
        assert_eq!(source.gap, None);
        let lists = source.lists.unwrap().into_iter();
        let hosts = lists.filter(|list| list.syntax == Syntax::Hosts);
        Some(hosts.map(|list| list.text).collect())
    }

    fn files_below(root: &Path, directories: &[&str]) -> DnsmasqFiles {
        for directory in directories {
            fs::create_dir_all(root.join(directory)).unwrap();
        }
        DnsmasqFiles {
            root: root.to_owned(),
            host_name: "OpenWrt".to_owned(),
            ..DnsmasqFiles::default()
        }
    }

    #[test]
    fn an_edit_behind_a_symbolic_link_is_noticed() {
        let root = tempfile::tempdir().unwrap();
        let mut files = files_below(root.path(), &["home/git", "etc/hosts.d"]);
        let checkout = root.path().join("home/git/names");
        fs::write(&checkout, "10.0.0.7 nas\n").unwrap();
        std::os::unix::fs::symlink(&checkout, root.path().join("etc/hosts.d/names")).unwrap();
        let mut read = || hosts_texts(&mut files, "hostsdir=/etc/hosts.d");
        assert_eq!(read().unwrap(), "10.0.0.7 nas\n");

        fs::write(&checkout, "10.0.0.17 nas\n").unwrap();
        assert_eq!(read().unwrap(), "10.0.0.17 nas\n");

        // Git replaces the file.
        let next = checkout.with_extension("next");
        fs::write(&next, "10.0.0.27 nas\n").unwrap();
        fs::rename(&next, &checkout).unwrap();
        assert_eq!(read().unwrap(), "10.0.0.27 nas\n");
    }

    #[test]
    fn only_the_generated_lines_of_openwrt_for_itself_are_no_entries() {
        let root = tempfile::tempdir().unwrap();
        let mut files = files_below(root.path(), &["tmp/hosts"]);
        let text = "10.0.0.1 OpenWrt\nfd00::1 OpenWrt\n10.0.0.20 OpenWrt.example.com\n";
        fs::write(root.path().join("tmp/hosts/dhcp.main"), text).unwrap();
        let read = hosts_texts(&mut files, "addn-hosts=/tmp/hosts");
        assert_eq!(read.unwrap(), "\n\n10.0.0.20 OpenWrt.example.com\n");
    }

    #[test]
    fn the_marks_of_uci_change_together_with_the_generated_entries() {
        let root = tempfile::tempdir().unwrap();
        let mut files = files_below(root.path(), &["etc/config", "var/etc"]);
        let settings = ResolverSettings {
            settings: Settings::of_file("no-hosts\nconf-file=/var/etc/dnsmasq.conf.main"),
            ..ResolverSettings::default()
        };
        files.ignores_start = true;
        let mut read_after = |path: &str, text: &str| {
            fs::write(root.path().join(path), text).unwrap();
            let lists = files.read(&settings).unwrap().lists.unwrap();
            let entries = following::Entries::of(&lists).unwrap();
            (entries.rows.len(), Vec::from_iter(entries.marks))
        };
        let generated = "var/etc/dnsmasq.conf.main";
        let uci = "etc/config/dhcp";
        let section = "config router_hosts 'router_hosts'\n\toption router_hosts_marks '41 42'\n";

        read_after(uci, section);
        assert_eq!(read_after(generated, "domain=lan\n"), (0, vec![41, 42]));
        assert_eq!(read_after(uci, "config hostrecord\n"), (0, vec![41, 42]));
        let entry = "host-record=nas.lan,10.0.0.8\n";
        assert_eq!(read_after(generated, entry), (1, vec![]));
        assert_eq!(read_after(uci, section), (1, vec![]));
        assert_eq!(read_after(generated, "domain=lan\n"), (0, vec![41, 42]));
    }

    #[test]
    fn a_path_of_the_container_that_can_have_entries_and_is_not_mounted_is_a_gap() {
        let directory = tempfile::tempdir().unwrap();
        let main = directory.path().join("dnsmasq.conf");
        let arguments = Settings::of_file(&format!("conf-file={}\nno-hosts", main.display()));
        let gap_with = |line: &str| {
            fs::write(&main, line).unwrap();
            let container = Container {
                program: "pihole-FTL".into(),
                directory: "/etc/pihole".into(),
                mounts: [("/etc/pihole".into(), directory.path().into())].into(),
                options: Vec::new(),
            };
            let mut files = DnsmasqFiles {
                root: "/".into(),
                container: Some(Delivery {
                    container,
                    originals: Originals::default(),
                }),
                ..DnsmasqFiles::default()
            };
            files.walk(&arguments, true).gap
        };

        for (option, path) in [("conf-dir", "/etc/dnsmasq.d"), ("addn-hosts", "/srv/names")] {
            let expected = gap(Path::new(path), &io::Error::other(UNMOUNTED));
            assert_eq!(gap_with(&format!("{option}={path}")), Some(expected));
        }
        for line in [
            "conf-dir=/etc/pihole,*.router-hosts",
            "conf-file=/usr/share/dnsmasq/trust-anchors.conf",
            "dhcp-leasefile=/var/lib/misc/dnsmasq.leases",
            "addn-hosts=/run/router-hosts/leases",
        ] {
            assert_eq!(gap_with(line), None, "{line}");
        }
    }
}
