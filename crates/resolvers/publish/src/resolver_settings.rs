//! Reads the settings of a dnsmasq, with the files that they include.
//!
//! `dns connect` reads those of the running process. A node may not see that process, so it looks for the set of files
//! that names the node's own files, and reads it again when metadata change. All reading blocks, and is bounded.

pub mod foreign;
mod served;
mod upstreams;

pub use served::{served, served_by};

use std::fs;
use std::io::{self, ErrorKind, Read as _};
use std::mem;
use std::net::{IpAddr, SocketAddr};

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::SystemTime;

use dns::ShortNames;
use dns::own_lines::{OwnLine, lines_of_dnsmasq};
use dns::relay::Upstreams;
use dns::routes::HEADER;
use dnsmasq::files::{Step, Walk};
use dnsmasq::{Directive, PathOption, Settings, Switch, is_block_list, is_included, resolv_conf};
use raft_store::blocking::run_blocking;
use tokio::sync::watch;
use tokio::task::JoinError;
use tokio::time::sleep;

use crate::container::Delivery;
use crate::file_watch::{FileWatch, Writers};
use crate::hooks::reload::{self, DNSMASQ};
use crate::limits::{
    SETTINGS_BYTES_MAX, SETTINGS_CHECK, SETTINGS_FILE_BYTES_MAX, SETTINGS_FILES_MAX, SETTINGS_PAUSE,
};
use crate::readable::{self, Status};
use crate::root::{self, Request, Returns};
use crate::{FileMark, Files as _, RealFiles, Work};

/// The settings of the dnsmasq beside a node.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ResolverSettings {
    /// The options of all files that could be read, without block lists and the node's servers file.
    pub settings: Settings,
    /// Whether Pi-hole has generated them.
    pub is_pihole: bool,
    /// The first file that is unreadable, too large or includes itself, and what to do, in one line.
    pub problem: Option<String>,
    /// The lines with names.
    pub own_lines: Vec<OwnLine>,
    /// The servers to which the node relays. There are none unless the settings are complete, and name its servers file.
    pub upstreams: Arc<Upstreams>,
}

/// The search for the settings that name the files of a node.
#[derive(Clone, Debug)]
pub struct Search {
    /// The directory with `etc` and `var`.
    pub root: PathBuf,
    /// The node's hosts file.
    pub hosts_file: PathBuf,
    /// The node's servers file.
    pub servers_file: Option<PathBuf>,
    /// The container with the resolver. The settings of the machine do not count then.
    pub container: Option<Delivery>,
}

/// The file that Pi-hole 6 generates its other settings from.
pub const PIHOLE_TOML: &str = "/etc/pihole/pihole.toml";

/// The settings that Pi-hole 6 generates for its dnsmasq.
pub const PIHOLE: &str = "/etc/pihole/dnsmasq.conf";

/// The directory with the copies of the node's files in a container of Pi-hole. Outside of one, version 0.7 put links there.
pub const PIHOLE_FILES: &str = "/etc/pihole/router-hosts";

/// The file that dnsmasq reads unless an argument names another one.
pub const USUAL: &str = "/etc/dnsmasq.conf";

/// The option that the service of Debian passes as an argument.
const DEBIAN: &str = "conf-dir=/etc/dnsmasq.d,.dpkg-dist,.dpkg-old,.dpkg-new";

/// The file from which that service takes further arguments.
pub const DEBIAN_DEFAULTS: &str = "/etc/default/dnsmasq";

/// The beginning of the line with these arguments.
pub const DEBIAN_OPTIONS: &str = "DNSMASQ_OPTS=";

/// The directory in which the services of Debian and OpenWrt keep the process id of each dnsmasq.
pub const PID_DIRECTORY: &str = "/var/run/dnsmasq";

/// The directory in which OpenWrt generates a file `dnsmasq.conf.NAME` for each instance.
const OPENWRT: &str = "/var/etc";

impl Search {
    /// Keeps `found` equal to the settings. The first result is always sent, later ones only if they differ.
    ///
    /// # Errors
    /// Returns only if the thread that reads has panicked.
    pub async fn follow(
        self,
        found: watch::Sender<Option<Arc<ResolverSettings>>>,
        work: Work,
    ) -> Result<(), JoinError> {
        let mut marks = Marks::new();
        let mut root = Returns::from_now();
        let mut watch = FileWatch::new(work, Writers::Close, SETTINGS_CHECK);
        loop {
            let (search, found) = (self.clone(), found.clone());
            let look = move || {
                let marks = search.update(marks, &found);
                watch.set_paths(marks.iter().map(|(path, _)| path.clone()).collect());
                (marks, watch)
            };
            (marks, watch) = run_blocking(work, look).await?;
            tokio::select! {
                biased;
                () = root.next() => marks.clear(),
                () = watch.changed() => {}
            }
            if watch.has_event() {
                sleep(SETTINGS_PAUSE).await;
            }
            watch.settle().await;
        }
    }

    fn update(&self, marks: Marks, found: &watch::Sender<Option<Arc<ResolverSettings>>>) -> Marks {
        let is_first = marks.is_empty();
        // Without the root service, a file may seem changed that is only out of reach.
        if !is_first && (root::is_absent() || marks.iter().all(|(path, last)| mark(path) == *last))
        {
            return marks;
        }
        let mut reader = Reader::below(&self.root);
        let newest = self.find(&mut reader);
        if is_first || found.borrow().as_deref() != newest.as_ref() {
            found.send_replace(newest.map(Arc::new));
        }
        reader.marks
    }

    /// All sets among which it chooses, and the paths that were looked at for them, with their metadata.
    pub fn all_sets(&self) -> (Vec<Settings>, Marks) {
        let mut reader = Reader::below(&self.root);
        let mut sets = Vec::new();
        if let Some(delivery) = &self.container {
            sets.push(reader.set_in(delivery).settings);
        }
        let of_container = mem::take(&mut reader.marks);
        reader.container = None;
        for main in reader.main_files() {
            sets.push(reader.set_of(&main).settings);
        }
        (sets, [of_container, reader.marks].concat())
    }

    /// The set that names the servers file, or else reads the hosts file, or else could not be read completely.
    fn find<'a>(&'a self, reader: &mut Reader<'a>) -> Option<ResolverSettings> {
        if let Some(delivery) = &self.container {
            let set = reader.set_in(delivery);
            return Some(self.with_upstreams(set, reader));
        }
        let (mut best, mut best_rank) = (None, 0);
        for main in reader.main_files() {
            let set = reader.set_of(&main);
            let rank = match &self.servers_file {
                Some(path) if set.has_servers_file(path) => 3,
                _ if !reader.has_file || set.settings.address().is_none() => 0,
                _ if set.settings.reads(&self.hosts_file) => 2,
                _ => u8::from(set.problem.is_some()),
            };
            if rank > best_rank {
                (best, best_rank) = (Some(self.with_upstreams(set, reader)), rank);
            }
        }
        best
    }
}

impl ResolverSettings {
    /// Whether dnsmasq reads this servers file.
    pub fn has_servers_file(&self, path: &Path) -> bool {
        let mut named = self.settings.paths_of(PathOption::ServersFile);
        named.any(|named| named == path)
    }
}

/// The settings of a dnsmasq below `root` that has `port=0` and serves DHCP. A [`Search`] skips it, as it is no resolver.
pub fn only_for_dhcp(root: &Path) -> Option<ResolverSettings> {
    let mut reader = Reader::below(root);
    let mut sets = reader.main_files().into_iter().map(|it| reader.set_of(&it));
    sets.find(|it| it.settings.is_only_for_dhcp())
}

/// The settings of a dnsmasq that does not run, from the usual files.
pub fn of_stopped() -> Settings {
    let mut reader = Reader::below(Path::new("/"));
    match reader.main_files().iter().find(|main| main.exists()) {
        Some(main) => reader.set_of(main).settings,
        None => Settings::default(),
    }
}

/// The settings in Debian's /etc/dnsmasq.d, where other packages put files before dnsmasq is installed.
pub fn of_debian_directory() -> Settings {
    Reader::below(Path::new("/")).set(DEBIAN).settings
}

/// Whether a dnsmasq with these settings serves DHCP with the reservations in this directory.
pub fn reads_reservations(settings: &Settings, directory: &Path) -> bool {
    let mut named = settings.paths_of(PathOption::DhcpHostsFile);
    settings.has_dhcp() && named.any(|named| named == directory)
}

/// How the dnsmasq beside a node completes short names.
pub fn short_names(found: Option<&ResolverSettings>) -> ShortNames {
    found.map_or_else(ShortNames::default, |it| ShortNames::of(&it.settings))
}

/// The settings of the dnsmasq with this directory in /proc.
pub fn of_process(process: &Path) -> Settings {
    let mut settings = Settings::of_arguments(text(&process.join("cmdline")).split('\0'));
    if !settings.has_path(PathOption::ConfFile) {
        settings.extend(Settings::of_file(&format!("conf-file={USUAL}")));
    }
    let mut reader = Reader::below(Path::new("/"));
    reader.include(settings);
    reader.found.settings
}

/// The settings that Pi-hole has generated for its dnsmasq.
pub fn of_pihole() -> Settings {
    of_file(Path::new(PIHOLE))
}

/// The settings of the dnsmasq in a container, with the paths that the node has for its files.
pub fn of_container(delivery: &Delivery) -> Settings {
    Reader::below(Path::new("/")).set_in(delivery).settings
}

/// The settings that OpenWrt has generated for the instance with this name; `None` if it has not started since the boot.
pub fn of_openwrt(instance: &str) -> Option<Settings> {
    let main = Path::new(OPENWRT).join(format!("dnsmasq.conf.{instance}"));
    main.exists().then(|| of_file(&main))
}

fn of_file(main: &Path) -> Settings {
    let options = format!("conf-file={}", main.display());
    Reader::below(Path::new("/")).set(&options).settings
}

/// Whether a dnsmasq with these settings would read a file at this path.
pub fn would_read(settings: &Settings, file: &Path) -> bool {
    let name = file.file_name().unwrap_or_default().to_string_lossy();
    settings
        .paths_of(PathOption::ConfFile)
        .any(|path| path == file)
        || settings.directories().any(|(directory, filters)| {
            file.parent() == Some(directory) && is_included(&name, &filters)
        })
}

/// The options of a dnsmasq that concern reservations, and the lines of its files with them, apart from the directory `ours`.
pub fn dhcp_text(settings: &Settings, ours: Option<&Path>) -> String {
    let mut all = settings.dhcp_lines();
    let files = settings
        .reservation_paths()
        .filter(|it| Some(*it) != ours)
        .flat_map(|path| {
            let mut files = included_files(path, &[]);
            files.push(path.to_owned());
            files
        });
    for file in files {
        if let Ok(Some(text)) = beginning(&file)
            && all.len() < SETTINGS_BYTES_MAX
        {
            all.extend([&text, "\n"]);
        }
    }
    all
}

/// The first files that dnsmasq reads in a directory with these `filters`, sorted; none if it cannot be listed.
pub(crate) fn included_files(directory: &Path, filters: &[&str]) -> Vec<PathBuf> {
    let mut files = readable::list(directory).unwrap_or_default();
    files.retain(|file| {
        is_included(
            &file.file_name().unwrap_or_default().to_string_lossy(),
            filters,
        )
    });
    files.truncate(SETTINGS_FILES_MAX);
    files
}

/// When dnsmasq or Pi-hole has last written its process id.
pub fn start_time(settings: &Settings) -> Option<SystemTime> {
    pid_files(settings).filter_map(|file| modified(&file)).max()
}

/// The files in which a dnsmasq or Pi-hole with these settings may have its process id.
pub fn pid_files(settings: &Settings) -> impl Iterator<Item = PathBuf> {
    let named = settings.paths_of(PathOption::PidFile).map(PathBuf::from);
    let mut of_service = readable::list(Path::new(PID_DIRECTORY)).unwrap_or_default();
    of_service.retain(|file| file.extension().is_some_and(|extension| extension == "pid"));
    let usual = ["/var/run/dnsmasq.pid", "/run/pihole-FTL.pid"].map(PathBuf::from);
    named.chain(of_service).chain(usual)
}

fn modified(path: &Path) -> Option<SystemTime> {
    readable::status(path).ok().map(Status::modified)
}

/// The command line of the dnsmasq of Debian's service below `root`, with a NUL after each word; `None` unless it runs.
pub fn running_arguments(root: &Path) -> Option<String> {
    let id = text(&root.join(DNSMASQ.pid_file.trim_start_matches('/')));
    let id: u32 = id.trim().parse().ok()?;
    let words = match root::service() {
        // The unit of the node hides other processes.
        Some(service) => service.ask::<Option<String>>(&Request::Arguments).ok()??,
        None => text(&root.join(format!("proc/{id}/cmdline"))),
    };
    words.contains("dnsmasq\0").then_some(words)
}

/// Whether options for DHCP have changed since dnsmasq or Pi-hole wrote its process id: SIGHUP reads none. The files that OpenWrt and
/// Pi-hole generate do not count, because these restart dnsmasq if they change one.
///
/// A later time of a file alone does not tell: OpenWrt writes the same file at each reload, and the swap file of an editor
/// changes the directory. So `running` keeps the settings of the last moment at which no file was later.
pub fn needs_restart(
    found: &ResolverSettings,
    running: &mut Option<(SystemTime, Settings)>,
) -> bool {
    let Some(started) = start_time(&found.settings) else {
        return false;
    };
    let included = found
        .settings
        .directories()
        .flat_map(|(directory, filters)| included_files(directory, &filters));
    let is_later = |path: &Path| modified(path) > Some(started);
    let files = found
        .settings
        .paths_of(PathOption::ConfFile)
        .map(PathBuf::from);
    let files = files.filter(|it| !it.starts_with(OPENWRT) && it != Path::new(PIHOLE));
    // A file can have any date, also one in the future. The kernel sets the time of its last change.
    let is_changed =
        |status: Status| status.changed() > started && status.changed().elapsed().is_ok();
    let later = Vec::from_iter(
        files
            .chain(included)
            .filter(|path| is_later(path) && readable::status(path).is_ok_and(is_changed)),
    );
    // Pi-hole writes in its directory all the time.
    let has_later_directory = found
        .settings
        .directories()
        .any(|(directory, _)| Path::new(PIHOLE).parent() != Some(directory) && is_later(directory));
    let is_untouched = later.is_empty() && !has_later_directory;
    running.take_if(|(start, _)| *start != started || is_untouched);
    // The node has started after a change. Only a file in memory may have been generated.
    if running.is_none() && later.iter().any(|it| !it.starts_with("/tmp")) {
        return true;
    }
    let (_, settings) = running.get_or_insert_with(|| (started, found.settings.clone()));
    settings.dhcp_lines() != found.settings.dhcp_lines()
}

/// The file in which dnsmasq looks for upstream servers by default.
pub const RESOLV_CONF: &str = "/etc/resolv.conf";

/// The text of the files in which dnsmasq looks for upstream servers. That includes the servers behind systemd-resolved.
pub fn resolv_text(settings: &Settings) -> String {
    let read = |file: &Path| beginning(file).ok().flatten().unwrap_or_default() + "\n";
    let mut files: Vec<_> = settings.paths_of(PathOption::ResolvFile).collect();
    if files.is_empty() {
        files.push(Path::new(RESOLV_CONF));
    }
    let text: String = files.into_iter().map(read).collect();
    let has_stub = resolv_conf(&text, "nameserver").any(|ip| ip == "127.0.0.53");
    match has_stub {
        true => text + &read(Path::new("/run/systemd/resolve/resolv.conf")),
        false => text,
    }
}

/// The upstream servers that dnsmasq takes from those files.
pub fn listed_servers(settings: &Settings) -> Vec<SocketAddr> {
    if settings.is_on(Switch::NoResolv) {
        return Vec::new();
    }
    let (text, server) = (resolv_text(settings), |ip: &str| {
        Some(SocketAddr::new(ip.parse().ok()?, 53))
    });
    resolv_conf(&text, "nameserver")
        .filter_map(server)
        .collect()
}

/// The first upstream servers at port 53, at which other members can be.
pub fn upstream_addresses(settings: &Settings) -> Vec<IpAddr> {
    let all = settings.servers().chain(listed_servers(settings));
    all.filter(|it| it.port() == 53)
        .map(|it| it.ip())
        .take(8)
        .collect()
}

/// The beginning of a regular file; empty if there is none, as dnsmasq has no settings from it then.
pub fn text(path: &Path) -> String {
    let read = beginning(path).inspect_err(|cause| {
        // Services read again each minute, and may not look into the image of a container.
        tracing::debug!(path = %path.display(), %cause, "cannot read settings of the resolver");
    });
    read.ok().flatten().unwrap_or_default()
}

/// Whether the `text` of /etc/hosts has the comment that cloud-init's templates begin with.
pub fn is_generated_hosts(text: &str) -> bool {
    text.lines()
        .any(|line| line.starts_with('#') && line.contains("manage_etc_hosts"))
}

/// The paths that were looked at, with their metadata before the reading.
pub type Marks = Vec<(PathBuf, Option<FileMark>)>;

/// Reads one set of files after the other.
struct Reader<'a> {
    root: &'a Path,
    /// The container whose paths the settings have.
    container: Option<&'a Delivery>,
    marks: Marks,
    /// The set so far.
    found: ResolverSettings,
    /// All arguments of Debian's service, if the last set is that of this service.
    arguments: Settings,
    /// Whether a file of the set exists.
    has_file: bool,
    bytes: usize,
}

impl<'a> Reader<'a> {
    fn below(root: &'a Path) -> Self {
        Self {
            root,
            container: None,
            marks: Marks::new(),
            found: ResolverSettings::default(),
            arguments: Settings::default(),
            has_file: false,
            bytes: 0,
        }
    }

    /// The set that begins with these options.
    fn set(&mut self, options: &str) -> ResolverSettings {
        self.has_file = false;
        self.bytes = 0;
        self.include(Settings::of_file(options));
        mem::take(&mut self.found)
    }

    /// The set of a container. That has an /etc/hosts of its own, so it does not read the file of the machine.
    fn set_in(&mut self, delivery: &'a Delivery) -> ResolverSettings {
        self.container = Some(delivery);
        let mut set = self.set(&(delivery.container.options.join("\n") + "\nno-hosts"));
        set.is_pihole = delivery.container.program == reload::PIHOLE.program;
        // That path shows that nobody edits the file.
        let generated = delivery.own_path(Path::new(PIHOLE));
        for line in set
            .own_lines
            .iter_mut()
            .filter(|it| Some(&*it.place.file) == generated.as_deref())
        {
            line.place.file = Path::new(PIHOLE).into();
        }
        set
    }

    /// The set that begins with one of [`Self::main_files`].
    fn set_of(&mut self, main: &Path) -> ResolverSettings {
        let mut options = format!("conf-file={}\n", main.display());
        self.arguments = Settings::default();
        if main == Path::new(USUAL) {
            self.arguments = self.debian_arguments();
            self.found.settings = self.arguments.only(Directive::concerns_dhcp);
            options += DEBIAN;
        }
        let is_pihole = main == Path::new(PIHOLE);
        ResolverSettings {
            is_pihole,
            ..self.set(&options)
        }
    }

    /// The arguments of Debian's service: those of its process, or else those for its next start.
    fn debian_arguments(&mut self) -> Settings {
        self.look_at(Path::new(DNSMASQ.pid_file));
        let defaults = text(&self.look_at(Path::new(DEBIAN_DEFAULTS)));
        let running = running_arguments(self.root);
        let next = || {
            defaults
                .lines()
                .rev()
                .find_map(|line| line.trim().strip_prefix(DEBIAN_OPTIONS))
        };
        let words = running
            .as_deref()
            .or_else(next)
            .unwrap_or_default()
            .split(['\0', ' ', '"', '\'']);
        Settings::of_arguments(words.filter(|word| !word.is_empty()))
    }

    fn main_files(&mut self) -> Vec<PathBuf> {
        // The service writes `dnsmasq.conf.NAME.tmp`, and renames it.
        let is_wanted = |file: &Path| {
            let name = file.file_name().unwrap_or_default().to_string_lossy();
            name.starts_with("dnsmasq.conf.") && !name.ends_with(".tmp")
        };
        let of_openwrt = self.list(Path::new(OPENWRT), &is_wanted);
        [
            vec![PIHOLE.into()],
            of_openwrt.unwrap_or_default(),
            vec![USUAL.into()],
        ]
        .concat()
    }

    /// Adds the arguments, and the options of the files that they include.
    fn include(&mut self, arguments: Settings) {
        let mut walk = Walk::only_options(&self.add(arguments));
        while let Some(step) = walk.next() {
            match step {
                Step::Read(path, _) => {
                    if let Some(options) = self.file(&path) {
                        walk.include(&path, self.add(options).directives().cloned());
                    }
                }
                Step::List(directory) => {
                    match self.list(&directory.path, &|file| directory.includes(file)) {
                        Ok(files) => walk.enter(&directory, files),
                        Err(cause) if cause.kind() == ErrorKind::NotFound => {}
                        Err(cause) => self.unreadable(&directory.path, &cause),
                    }
                }
                Step::Cycle(path) => self.report(&path, "includes itself: remove that line"),
            }
        }
    }

    /// Adds the options to the set, and returns them with the paths of this machine.
    fn add(&mut self, mut settings: Settings) -> Settings {
        if let Some(delivery) = self.container {
            settings = settings.with_paths(|path| delivery.own_path(path));
        } else if settings.paths().any(|path| path.starts_with(PIHOLE_FILES)) {
            settings = settings.with_paths(|path| Some(self.link_target(path)));
        }
        self.found.settings.extend(settings.clone());
        settings
    }

    /// The file of the node for a link in [`PIHOLE_FILES`]. Any other path stands for itself.
    fn link_target(&self, path: &Path) -> PathBuf {
        if !path.starts_with(PIHOLE_FILES) {
            return path.to_owned();
        }
        let link = self.root.join(path.strip_prefix("/").unwrap_or(path));
        fs::read_link(link).unwrap_or_else(|_| path.to_owned())
    }

    /// The options of a file; `None` if it is missing, the node's own, or beyond a limit.
    fn file(&mut self, path: &Path) -> Option<Settings> {
        if self.marks.len() >= SETTINGS_FILES_MAX {
            self.report(path, TOO_MUCH);
            return None;
        }
        let text = match beginning(&self.look_at(path)) {
            Ok(text) => text?,
            Err(cause) => {
                self.unreadable(path, &cause);
                String::new()
            }
        };
        self.has_file = true;
        let is_cut = text.len() > SETTINGS_FILE_BYTES_MAX;
        if text.starts_with(HEADER) {
            // The rules of the node say nothing about other servers.
            self.marks.pop();
        } else if !is_cut && self.bytes + text.len() <= SETTINGS_BYTES_MAX {
            self.bytes += text.len();
            let settings = Settings::of_file_at(path, &text);
            self.found.own_lines.extend(lines_of_dnsmasq(&settings));
            return Some(settings);
        } else if !is_block_list(&text) {
            self.report(path, TOO_MUCH);
        }
        None
    }

    /// The wanted files of a directory, by their names.
    fn list(&mut self, path: &Path, is_wanted: &dyn Fn(&Path) -> bool) -> io::Result<Vec<PathBuf>> {
        let mut files = Vec::new();
        if self.marks.len() >= SETTINGS_FILES_MAX {
            self.report(path, TOO_MUCH);
            return Ok(files);
        }
        for entry in readable::list(&self.look_at(path))? {
            let file = path.join(entry.file_name().unwrap_or_default());
            if files.len() < SETTINGS_FILES_MAX && is_wanted(&file) {
                files.insert(files.partition_point(|other| *other < file), file);
            }
        }
        Ok(files)
    }

    /// Notes the metadata of a path of the settings, and returns the path below the root.
    fn look_at(&mut self, path: &Path) -> PathBuf {
        let path = self.root.join(path.strip_prefix("/").unwrap_or(path));
        self.marks.push((path.clone(), mark(&path)));
        path
    }

    fn unreadable(&mut self, path: &Path, cause: &io::Error) {
        let what = format!("cannot be read: {cause}; let the node's user read it");
        self.report(path, &what);
    }

    fn report(&mut self, path: &Path, what: &str) {
        let problem = || format!("the settings of dnsmasq: {} {what}", path.display());
        self.found.problem.get_or_insert_with(problem);
    }
}

const TOO_MUCH: &str = "is not read: the limits are 256 files, 256 KiB in one and 512 KiB in all; give each block \
                        list a file of its own";

/// The beginning of a file, one byte beyond the limit; `None` unless it is a regular file.
fn beginning(path: &Path) -> io::Result<Option<String>> {
    match readable::status(path) {
        Ok(status) if status.is_file() => {}
        Err(cause) if cause.kind() != ErrorKind::NotFound => return Err(cause),
        _ => return Ok(None),
    }
    let file = readable::open(path)?;
    let mut bytes = Vec::new();
    file.take(SETTINGS_FILE_BYTES_MAX as u64 + 1)
        .read_to_end(&mut bytes)?;
    Ok(Some(String::from_utf8_lossy(&bytes).into_owned()))
}

/// The metadata of the file at `path`; `None` if it is missing or out of reach.
pub fn mark(path: &Path) -> Option<FileMark> {
    RealFiles::new().mark(path).ok().flatten()
}

#[cfg(test)]
mod tests;
