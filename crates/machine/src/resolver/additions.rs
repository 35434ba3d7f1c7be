//! The places to which `dns connect` adds: a marked block in `node.toml`, a drop-in for systemd, the lines for dnsmasq with
//! its servers file, a file for Unbound, and the machine's own line in /etc/hosts.
//!
//! The lines have a file of their own. OpenWrt, Pi-hole and containers keep them among their other settings instead, and
//! comments in the block record which ones this command has added. Steps only append, also to the lists in `[dns]`, so edited values
//! stay.

mod table;
mod withdrawn;

use super::container::lines as in_container;
use super::files::{read, unusable, write};
use super::find::{Kind, Resolver};
use super::report::ConnectionStep;
use super::{openwrt, pihole, unbound};
use crate::system::own_node::{config_path, load};
use dnsmasq::SYSTEM_HOSTS;
use node_config::image::is_image;
use publish::container::{Container, Delivery};
use publish::own_name;
use reports::failure::{Failure, reasons};
use std::fs;
use std::net::IpAddr;
use std::ops::Range;
use std::os::unix::fs::{MetadataExt as _, PermissionsExt as _, chown};
use std::path::{Path, PathBuf};

pub(super) const DROP_IN: &str = "/etc/systemd/system/router-hosts.service.d/resolver.conf";

/// Not `router-hosts.conf`: users have installed the example under that name.
pub(super) const DNSMASQ_FILE: &str = "/etc/dnsmasq.d/router-hosts-connect.conf";

/// dnsmasq reads it without privileges, so it is not in /etc/router-hosts. It must not be read as a part of
/// /etc/dnsmasq.d, and must exist at a boot, when OpenWrt mounts it into the jail of dnsmasq.
pub(super) const SERVERS_FILE: &str = "/etc/dnsmasq.router-hosts";

/// The directory for `dhcp-hostsfile`, for the same reasons. OpenWrt drops that option unless the directory exists.
pub(super) const RESERVATIONS: &str = "/etc/router-hosts-reservations";

/// The second hosts file: in memory, and outside of /run/router-hosts, which may be the private data directory.
pub(super) const LEASES: &str = "/run/router-hosts-leases/hosts";

/// The places that the command chooses for the files of the node.
pub(super) struct UsualFiles {
    pub(super) leases: &'static str,
    pub(super) servers: &'static str,
    pub(super) reservations: &'static str,
}

pub(super) fn usual_files() -> UsualFiles {
    let [leases, servers, reservations] = match is_image() {
        true => ["/data/hosts-leases", "/data/servers", "/data/reservations"],
        false => [LEASES, SERVERS_FILE, RESERVATIONS],
    };
    UsualFiles {
        leases,
        servers,
        reservations,
    }
}

/// The directories that the command creates for the node.
fn directories() -> [&'static str; 2] {
    [usual_files().reservations, unbound::DIRECTORY]
}

const BEGIN: &str = "# BEGIN router-hosts dns connect";
const END: &str = "# END router-hosts dns connect";
const HEAD: &str = "# `router-hosts dns connect --undo` removes all of these lines.";

/// The beginning of the comment with the address of the machine's own line.
const OWN_ADDRESS: &str = "# In /etc/hosts instead of 127.0.1.1: ";

/// The beginning of a comment with a server that `--pin-upstream` can return to.
const UPSTREAM: &str = "# An upstream server from DHCP: ";

/// The place of the lines for dnsmasq.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Lines {
    File,
    OpenWrt,
    PiHole,
    Container,
}

impl Lines {
    pub(super) const fn of(resolver: &Resolver) -> Self {
        match resolver.kind {
            _ if resolver.container.is_some() => Self::Container,
            Kind::OpenWrt => Self::OpenWrt,
            Kind::PiHole => Self::PiHole,
            _ => Self::File,
        }
    }
}

/// The places with other settings beside the lines, each with the beginning of the comment that records a line.
const RECORDED: [(Lines, &str); 3] = [
    (Lines::OpenWrt, "# Added to /etc/config/dhcp: "),
    (Lines::PiHole, "# Added to misc.dnsmasq_lines of Pi-hole: "),
    (Lines::Container, IN_CONTAINER),
];

const IN_CONTAINER: &str = "# Added to the settings in the container: ";

/// One addition. `what` and `why` are for the report.
pub(super) enum Step {
    /// A table for the block.
    Table { text: String, what: String },
    /// A new value in a table of the block. An empty text removes the key.
    Key {
        table: &'static str,
        key: &'static str,
        value: String,
    },
    /// Takes the table with this line out of the block.
    RemoveTable { line: String },
    /// An empty [`SERVERS_FILE`], which the node fills.
    ServersFile,
    /// Clauses for Unbound.
    Unbound { text: String, what: String },
    /// Settings of the service.
    Unit { lines: Vec<String>, what: String },
    /// A line for dnsmasq.
    Line { line: String, why: &'static str },
    /// The address for the line of /etc/hosts with the name of the machine.
    OwnAddress { name: String, address: IpAddr },
    /// Replaces the command of a hook that can stop the resolver, wherever it is. `new` is a TOML value. This step is
    /// not undone.
    ReplaceHook { old: String, new: String },
}

/// The texts of the places; `None`: there is no such file.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Additions {
    path: PathBuf,
    /// The whole configuration.
    config: String,
    drop_in: Option<String>,
    dnsmasq: Option<String>,
    unbound: Option<String>,
    /// The node writes its content: this command only creates and removes the file.
    servers: Option<String>,
}

/// The services whose settings a write has changed.
#[derive(Default)]
pub(super) struct Changed {
    pub(super) resolvers: Vec<Kind>,
    /// Whether the resolver of the table `[container]` has other lines.
    pub(super) container: bool,
    pub(super) node: bool,
}

impl Changed {
    fn note(&mut self, kind: Kind, is_changed: bool) {
        if is_changed && !self.resolvers.contains(&kind) {
            self.resolvers.push(kind);
        }
    }
}

impl Step {
    pub(super) fn shown(&self, lines: Lines) -> ConnectionStep {
        let config = config_path().display().to_string();
        let (place, change) = match self {
            Self::Table { what, .. } => (config, what.clone()),
            Self::Key { table, key, value } if value.is_empty() => {
                (config, format!("no {key} in [{table}]"))
            }
            Self::Key { table, key, value } => (config, format!("{key} = {value} in [{table}]")),
            Self::RemoveTable { line } => (
                config,
                format!("no table with `{line}`, which was for the earlier resolver"),
            ),
            Self::ServersFile => (
                SERVERS_FILE.into(),
                "a file in which the node lists the names that have records".into(),
            ),
            Self::Unbound { what, .. } => (unbound::FILE.into(), what.clone()),
            Self::Unit { what, .. } => (DROP_IN.into(), what.clone()),
            Self::Line { line, why } => (place_of_lines(lines).into(), format!("{line}, {why}")),
            Self::OwnAddress { name, address } => (
                SYSTEM_HOSTS.into(),
                format!("{address} for {name}, so devices get the address of this machine"),
            ),
            Self::ReplaceHook { old, .. } => (
                config,
                format!("a safe command instead of `{old}`, which can stop a resolver"),
            ),
        };
        ConnectionStep { place, change }
    }
}

impl Additions {
    /// Reads the places of the node with this configuration.
    pub(super) fn read(path: &Path) -> Result<Self, Failure> {
        let config = read(path)?.unwrap_or_default();
        let count = |marker| {
            config
                .lines()
                .filter(|line| line.trim_end() == marker)
                .count()
        };
        let blocks = usize::from(block(&config).is_some());
        if (count(BEGIN), count(END)) != (blocks, blocks) {
            let cause =
                format!("it needs the line `{BEGIN}` and below it `{END}`, each once, or neither");
            return Err(unusable(path, cause));
        }
        Ok(Self {
            path: path.to_owned(),
            config,
            drop_in: read(Path::new(DROP_IN))?,
            dnsmasq: read(Path::new(DNSMASQ_FILE))?,
            unbound: read(Path::new(unbound::FILE))?,
            servers: read(Path::new(SERVERS_FILE))?,
        })
    }

    /// The table with this name, if it is in the block.
    pub(super) fn table(&self, name: &str) -> Option<toml::Table> {
        let tables = self.inside().parse::<toml::Table>().ok()?;
        tables.get(name)?.as_table().cloned()
    }

    pub(super) fn block_has(&self, line: &str) -> bool {
        self.inside().lines().any(|it| it == line)
    }

    /// The table `[container]`, if it is in the block.
    pub(super) fn container(&self) -> Option<Container> {
        self.table("container")?.try_into().ok()
    }

    /// What the user must do to take the lines of `old` out of its container, if this command cannot.
    pub(super) fn left_in_container(&self, old: &Self) -> Option<String> {
        in_container::by_hand(&old.container()?, &self.lacks(old, IN_CONTAINER), false)
    }

    /// The lines that only `old` records with this comment.
    fn lacks<'a>(&self, old: &'a Self, comment: &str) -> Vec<&'a str> {
        let (mut gone, kept) = (old.recorded(comment), self.recorded(comment));
        gone.retain(|line| !kept.contains(line));
        gone
    }

    /// The texts after these steps.
    pub(super) fn with(&self, steps: &[Step], lines: Lines) -> Self {
        let mut new = self.clone();
        let recorded = RECORDED.iter().find(|(other, _)| *other == lines);
        for step in steps {
            match (step, recorded) {
                (Step::Table { text, .. }, _) => new.add_to_block(&format!("\n{text}")),
                (Step::Key { table, key, value }, _) => {
                    new.config = table::with_key(&new.config, table, key, value)
                }
                (Step::RemoveTable { line }, _) => {
                    let rest = table::without(new.inside(), line);
                    new.config = new.config.replacen(new.inside(), &rest, 1);
                }
                (Step::ServersFile, _) => _ = new.servers.get_or_insert_default(),
                (Step::Unbound { text, .. }, _) => {
                    new.unbound
                        .get_or_insert_with(|| format!("{HEAD}\n"))
                        .push_str(text);
                }
                (Step::Unit { lines, .. }, _) => {
                    let text = new
                        .drop_in
                        .get_or_insert_with(|| format!("{HEAD}\n[Service]\n"));
                    lines.iter().for_each(|line| append(text, line));
                }
                (Step::Line { line, .. }, None) => {
                    append(new.dnsmasq.get_or_insert_with(|| format!("{HEAD}\n")), line);
                }
                (Step::Line { line, .. }, Some((_, comment))) => {
                    if !new.recorded(comment).contains(&line.as_str()) {
                        new.add_to_block(&format!("{comment}{line}\n"));
                    }
                }
                (Step::OwnAddress { address, .. }, _) => {
                    if new.own_address() != Some(&address.to_string()) {
                        new.add_to_block(&format!("{OWN_ADDRESS}{address}\n"));
                    }
                }
                (Step::ReplaceHook { old, new: value }, _) => {
                    let replaced = |line: &str| match line.trim_start().starts_with('#') {
                        true => line.to_owned(),
                        false => line
                            .replace(&format!("{old:?}"), value)
                            .replace(&format!("'{old}'"), value),
                    };
                    new.config = new.config.split_inclusive('\n').map(replaced).collect();
                }
            }
        }
        new
    }

    /// The texts without any addition, and what that removes.
    pub(super) fn without(&self) -> (Self, Vec<ConnectionStep>) {
        let mut steps = Vec::new();
        let mut removed = |place: &str, what: &str| {
            steps.push(ConnectionStep {
                place: place.to_owned(),
                change: format!("removed {what}"),
            });
        };
        for (lines, comment) in RECORDED {
            for line in self.recorded(comment) {
                removed(place_of_lines(lines), line);
            }
        }
        if let Some(container) = self.container() {
            let copies = container.own_directory().join(publish::container::COPIES);
            removed(&copies.to_string_lossy(), "the directory");
        }
        if let Some(address) = self.own_address() {
            removed(
                SYSTEM_HOSTS,
                &format!("{address} from the line of 127.0.1.1"),
            );
        }
        // A table of the user may still name the servers file.
        let outside = self.config.replacen(self.inside(), "", 1);
        let servers = self
            .servers
            .clone()
            .filter(|_| outside.contains(SERVERS_FILE));
        for (path, is_removed) in [
            (DNSMASQ_FILE, self.dnsmasq.is_some()),
            (SERVERS_FILE, self.servers != servers),
            (unbound::FILE, self.unbound.is_some()),
            (DROP_IN, self.drop_in.is_some()),
        ] {
            if is_removed {
                removed(path, "the file");
            }
        }
        for directory in directories() {
            if names(&self.config, directory) && !names(&outside, directory) {
                removed(directory, "the directory");
            }
        }
        let mut config = self.config.clone();
        if let Some((whole, _)) = block(&config) {
            removed(&self.path.to_string_lossy(), "the block of `dns connect`");
            config.replace_range(whole, "");
        }
        let bare = Self {
            path: self.path.clone(),
            config,
            drop_in: None,
            dnsmasq: None,
            unbound: None,
            servers,
        };
        (bare, steps)
    }

    /// Writes these texts in place of `old`. A line among the settings of a resolver exists only while the block records it.
    pub(super) fn replace(&self, old: &Self) -> Result<Changed, Failure> {
        let put = |path: &str, text: &Option<String>| write(Path::new(path), text.as_deref());
        let mut changed = Changed::default();
        for (place, comment) in RECORDED {
            old.set_lines(place, &self.lacks(old, comment), false, &mut changed)?;
        }
        let servers = match (&self.servers, &old.servers) {
            (Some(text), None) => create_servers_file(text, &self.path)?,
            (None, Some(_)) => put(SERVERS_FILE, &None)?,
            _ => false,
        };
        let mut is_created = false;
        for directory in directories() {
            if names(&self.config, directory) && !Path::new(directory).exists() {
                create_for_node(Path::new(directory), &self.path)?;
                is_created = true;
            }
        }
        changed.note(Kind::OpenWrt, is_created && Kind::OpenWrt.runs());
        changed.note(Kind::Unbound, put(unbound::FILE, &self.unbound)?);
        let config = write(&self.path, Some(&self.config))?;
        let unit = put(DROP_IN, &self.drop_in)?;
        changed.note(Kind::Dnsmasq, put(DNSMASQ_FILE, &self.dnsmasq)?);
        if self.container().is_some() {
            // The files exist before a line names them.
            let copied = load(&self.path)?.container().map_or(Ok(()), Delivery::copy);
            copied.map_err(|error| Failure::of(reasons::RESOLVER_SETUP, error))?;
        }
        for (place, comment) in RECORDED {
            self.set_lines(place, &self.recorded(comment), true, &mut changed)?;
        }
        if self.own_address().or(old.own_address()).is_some() {
            // AdGuard Home watches the file.
            changed.note(
                Kind::Dnsmasq,
                set_own_address(self.own_address())? && Kind::Dnsmasq.runs(),
            );
        }
        // systemd lets the service write only in a directory that exists at its start.
        changed.node = config || unit || servers || is_created;
        Ok(changed)
    }

    /// Makes these lines present or absent in the settings of a resolver.
    fn set_lines(
        &self,
        place: Lines,
        lines: &[&str],
        is_present: bool,
        changed: &mut Changed,
    ) -> Result<(), Failure> {
        match (place, self.container()) {
            _ if lines.is_empty() => {}
            (Lines::OpenWrt, _) => {
                changed.note(Kind::OpenWrt, openwrt::set_lines(lines, is_present)?)
            }
            (Lines::PiHole, _) => changed.note(Kind::PiHole, pihole::set_lines(lines, is_present)?),
            (Lines::Container, Some(container)) => {
                changed.container |= in_container::set(&container, lines, is_present)?
            }
            (Lines::Container | Lines::File, _) => {
                return Err(unusable(
                    &self.path,
                    "it has lines for a container, and its block has no table [container]",
                ));
            }
        }
        Ok(())
    }

    /// Removes the directories that only the configuration of `old` names. The node must no longer run with that
    /// configuration, or it would write there again.
    pub(super) fn remove_directories(&self, old: &Self) -> Result<(), Failure> {
        for directory in directories() {
            let path = Path::new(directory);
            if names(&old.config, directory) && !names(&self.config, directory) && path.exists() {
                fs::remove_dir_all(path).map_err(|cause| unusable(path, cause))?;
            }
        }
        let left = old.container().filter(|_| self.container().is_none());
        left.as_ref().map_or(Ok(()), in_container::remove_copies)
    }

    /// Writes these servers into the block in place of earlier ones, unless there are none. A comment needs no restart.
    pub(super) fn remember_upstream(mut self, servers: &[IpAddr]) -> Result<(), Failure> {
        if !servers.is_empty() && servers != self.remembered_upstream() {
            let lines = self.config.split_inclusive('\n');
            self.config = lines.filter(|line| !line.starts_with(UPSTREAM)).collect();
            for ip in servers {
                self.add_to_block(&format!("{UPSTREAM}{ip}\n"));
            }
        }
        write(&self.path, Some(&self.config)).map(drop)
    }

    pub(super) fn remembered_upstream(&self) -> Vec<IpAddr> {
        let lines = self.recorded(UPSTREAM).into_iter();
        lines.filter_map(|ip| ip.parse().ok()).collect()
    }

    /// The address that stands in /etc/hosts instead of 127.0.1.1.
    pub(super) fn own_address(&self) -> Option<&str> {
        self.recorded(OWN_ADDRESS).pop()
    }

    /// The lines that the block records with this comment.
    fn recorded(&self, comment: &str) -> Vec<&str> {
        let lines = self.inside().lines();
        lines
            .filter_map(|line| line.strip_prefix(comment))
            .collect()
    }

    /// The block; empty if there is none.
    fn inside(&self) -> &str {
        let inside = block(&self.config).and_then(|(whole, _)| self.config.get(whole));
        inside.unwrap_or_default()
    }

    fn add_to_block(&mut self, text: &str) {
        match block(&self.config) {
            Some((_, end)) => self.config.insert_str(end, text),
            None => self.config += &new_block(text),
        }
    }
}

/// A block with this table, for the end of a configuration that has none.
pub(super) fn in_block(table: &str) -> String {
    new_block(&format!("\n{table}"))
}

fn new_block(text: &str) -> String {
    format!("\n{BEGIN}\n{HEAD}\n{text}{END}\n")
}

/// Gives the machine's own line this address, or else its first one. Returns whether the file has changed.
fn set_own_address(address: Option<&str>) -> Result<bool, Failure> {
    let path = Path::new(SYSTEM_HOSTS);
    match read(path)?.and_then(|text| own_name::with_address(&text, address)) {
        Some(text) => write(path, Some(&text)),
        None => Ok(false),
    }
}

const fn place_of_lines(lines: Lines) -> &'static str {
    match lines {
        Lines::File => DNSMASQ_FILE,
        Lines::OpenWrt => "/etc/config/dhcp",
        Lines::PiHole => "misc.dnsmasq_lines of Pi-hole",
        Lines::Container => "the settings in the container",
    }
}

/// The bytes of the block, with its markers and the line end that was added before it, and the start of its last line.
fn block(config: &str) -> Option<(Range<usize>, usize)> {
    let (mut at, mut begin) = (0, None);
    for line in config.split_inclusive('\n') {
        let next = at + line.len();
        match (line.trim_end(), begin) {
            (BEGIN, None) => begin = Some(at),
            (END, Some(begin)) => {
                let is_added = config.get(..begin)?.ends_with("\n\n");
                return Some((begin - usize::from(is_added)..next, at));
            }
            _ => {}
        }
        at = next;
    }
    None
}

/// Whether a key of a configuration names one of the [`directories`], or a file in it.
fn names(config: &str, directory: &str) -> bool {
    let mut lines = config.lines().map(str::trim_start);
    lines.any(|line| {
        (line.starts_with("directory") || line.starts_with("file")) && line.contains(directory)
    })
}

/// Appends a line, unless the text has it.
fn append(text: &mut String, line: &str) {
    if !text.lines().any(|other| other == line) {
        let gap = if text.ends_with('\n') { "" } else { "\n" };
        *text += &format!("{gap}{line}\n");
    }
}

/// Creates the file for the user of the node, who owns its configuration, and for dnsmasq to read.
fn create_servers_file(text: &str, config: &Path) -> Result<bool, Failure> {
    let path = Path::new(SERVERS_FILE);
    write(path, Some(text))?;
    give_to_node(path, 0o644, config).map(|()| true)
}

fn create_for_node(directory: &Path, config: &Path) -> Result<(), Failure> {
    fs::create_dir(directory).map_err(|cause| unusable(directory, cause))?;
    give_to_node(directory, 0o755, config)
}

fn give_to_node(path: &Path, mode: u32, config: &Path) -> Result<(), Failure> {
    let owner = fs::metadata(config).map_err(|cause| unusable(config, cause))?;
    fs::set_permissions(path, fs::Permissions::from_mode(mode))
        .and_then(|()| chown(path, Some(owner.uid()), Some(owner.gid())))
        .map_err(|cause| unusable(path, cause))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn bare(config: &str) -> Additions {
        Additions {
            path: "node.toml".into(),
            config: config.to_owned(),
            drop_in: None,
            dnsmasq: None,
            unbound: None,
            servers: None,
        }
    }

    fn table(text: &str) -> Step {
        Step::Table {
            text: text.to_owned(),
            what: String::new(),
        }
    }

    fn line(line: &str) -> Step {
        Step::Line {
            line: line.to_owned(),
            why: "",
        }
    }

    #[test]
    fn the_removal_leaves_the_text_from_before() {
        for (config, left) in [
            ("[node]\n", "[node]\n"),
            ("[node]\r\n\r\n", "[node]\r\n\r\n"),
            ("[node]", "[node]\n"),
        ] {
            let first = bare(config).with(&[table("[a]\n"), line("local=/lan/")], Lines::PiHole);
            let second = first.with(&[line("local=/lan/"), table("[b]\n")], Lines::PiHole);
            assert_eq!(second.config.matches(BEGIN).count(), 1);
            assert_eq!(second.recorded(RECORDED[1].1), ["local=/lan/"]);
            assert_eq!(second.without().0, bare(left));
        }
    }

    #[test]
    fn tables_below_the_block_stay() {
        let mut edited = bare("[node]\n").with(&[table("[a]\n")], Lines::File);
        edited.config += "[log]\n";
        let more = edited.with(&[table("[b]\n")], Lines::File);
        assert!(more.config.ends_with(&format!("[b]\n{END}\n[log]\n")));
        assert_eq!(more.without().0, bare("[node]\n[log]\n"));
    }
}
