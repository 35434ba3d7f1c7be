//! The places to which `dns connect` adds: a marked block in `node.toml`, the lines for dnsmasq with
//! its servers file, a file for Unbound with its include, and the machine's own line in /etc/hosts.
//!
//! The lines have a file of their own. For OpenWrt, Pi-hole and containers, which keep some or all among their other settings,
//! comments in the block record which ones this command has added. Steps only append, also to the lists in `[dns]`, so edited values
//! stay.

mod pinned;
mod saved;
mod withdrawn;
mod writing;

pub(super) use crate::system::files::HOSTS_FILE;
pub(super) use saved::SavedAdditions;
pub(super) use writing::Changed;

use super::Kind;
use super::container::lines as in_container;
use super::editors::pihole::file::{INCLUDE, PiHoleFile, is_included};
use super::editors::unbound::conf as unbound;
use super::editors::unbound::mounted::MountedSettings;
use super::line_store::{LineEdit, LineStore, SharedStore};
use super::report::ConnectionStep;
use super::step::Step;
use crate::system::files::{read, unusable, write};
use crate::system::node_change::without_table;
use crate::toml_text;
use dnsmasq::SYSTEM_HOSTS;
use node_config::image::is_image;
use publish::container::Container;
use reports::failure::Failure;
use std::ops::Range;
use std::path::{Path, PathBuf};

/// Not `router-hosts.conf`: users have installed the example under that name.
pub(crate) const DNSMASQ_FILE: &str = "/etc/dnsmasq.d/router-hosts-connect.conf";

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

impl UsualFiles {
    pub(super) const fn of(is_image: bool) -> Self {
        if is_image {
            return Self {
                leases: "/data/hosts-leases",
                servers: "/data/servers",
                reservations: "/data/reservations",
            };
        }
        Self {
            leases: LEASES,
            servers: SERVERS_FILE,
            reservations: RESERVATIONS,
        }
    }
}

/// The directories that the command creates for the node.
fn directories() -> [&'static str; 2] {
    [UsualFiles::of(is_image()).reservations, unbound::DIRECTORY]
}

const BEGIN: &str = "# BEGIN router-hosts dns connect";
const END: &str = "# END router-hosts dns connect";
pub(super) const HEAD: &str = "# `router-hosts dns connect --undo` removes all of these lines.";

/// The beginning of the comment with the address of the machine's own line.
const OWN_ADDRESS: &str = "# In /etc/hosts instead of 127.0.1.1: ";

/// The comment of a first connection that could not take the settings of the site.
const SITE_DEFERRED: &str = "# The next `dns connect --apply` takes the settings of the site.";

/// The shared stores in the order of their edits, each with the beginning of the comment that records a line.
const RECORDED: [(LineStore, &str); 4] = [
    (LineStore::Uci, "# Added to /etc/config/dhcp: "),
    (
        LineStore::PiHoleFile,
        "# Added to lines.router-hosts of Pi-hole: ",
    ),
    (
        LineStore::PiHole,
        "# Added to misc.dnsmasq_lines of Pi-hole: ",
    ),
    (LineStore::Container, IN_CONTAINER),
];

const IN_CONTAINER: &str = "# Added to the settings in the container: ";

/// The texts of the places; `None`: there is no such file.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(super) struct Additions {
    path: PathBuf,
    /// The whole configuration.
    config: String,
    dnsmasq: Option<String>,
    unbound: Option<String>,
    /// The node writes its content: this command only creates and removes the file.
    servers: Option<String>,
    /// Whether unbound.conf has our line that includes the file for Unbound.
    has_unbound_include: bool,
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
        let mut additions = Self {
            path: path.to_owned(),
            config,
            dnsmasq: read(Path::new(DNSMASQ_FILE))?,
            unbound: read(Path::new(unbound::FILE))?,
            servers: read(Path::new(SERVERS_FILE))?,
            has_unbound_include: unbound::has_main_include(),
        };
        if let Some(mounted) = additions.mounted_unbound() {
            additions.unbound = mounted.read_file()?;
        }
        Ok(additions)
    }

    /// The places of an Unbound in a container, if the block has its table.
    pub(super) fn mounted_unbound(&self) -> Option<MountedSettings> {
        MountedSettings::of_table(&self.table("unbound")?)
    }

    /// The container whose settings have additions, whichever resolver it runs.
    pub(super) fn connected_container(&self) -> Option<Container> {
        self.container()
            .or_else(|| Some(self.mounted_unbound()?.container))
    }

    /// The table with this name, if it is in the block.
    pub(super) fn table(&self, name: &str) -> Option<toml::Table> {
        let tables = self.inside().parse::<toml::Table>().ok()?;
        tables.get(name)?.as_table().cloned()
    }

    pub(super) fn has_key(&self, table: &str, key: &str) -> bool {
        self.table(table)
            .is_some_and(|table| table.contains_key(key))
    }

    /// The names of the hooks in the block that reload a resolver.
    pub(super) fn reload_hooks(&self) -> Vec<&'static str> {
        let known = Kind::searched(None)
            .into_iter()
            .filter_map(|kind| Some(kind.profile().dnsmasq?.hook));
        hosts::sort::set(known)
            .into_iter()
            .filter(|hook| self.block_has(&hook_line(hook)))
            .collect()
    }

    pub(super) fn unbound_text(&self) -> &str {
        self.unbound.as_deref().unwrap_or_default()
    }

    pub(super) const fn has_servers_file(&self) -> bool {
        self.servers.is_some()
    }

    pub(super) fn block_has(&self, line: &str) -> bool {
        self.inside().lines().any(|it| it == line)
    }

    /// Whether the resolver is connected, and has yet to take the settings of its site.
    pub(super) fn defers_site(&self) -> bool {
        self.block_has(SITE_DEFERRED)
    }

    pub(super) fn set_site_deferred(&mut self, is_deferred: bool) {
        let line = format!("{SITE_DEFERRED}\n");
        self.config = self.config.replace(&line, "");
        if is_deferred {
            self.add_to_block(&line);
        }
    }

    /// The table `[container]`, if it is in the block.
    pub(super) fn container(&self) -> Option<Container> {
        self.table("container")?.try_into().ok()
    }

    /// What the user must do to take the lines of `old` out of its container, if this command cannot.
    pub(super) fn left_in_container(&self, old: &Self) -> Option<String> {
        let setting = in_container::of_pihole(&old.container()?)?;
        let wanted = self.recorded(IN_CONTAINER);
        let mut edit = LineEdit::between(&old.recorded(IN_CONTAINER), &wanted);
        if !edit.is_empty() && !is_included(&setting.lines) {
            // The user has not completed a conversion, so the setting still has the lines of the file.
            edit.removed
                .extend(LineEdit::between(&old.lines_in(LineStore::PiHoleFile), &wanted).removed);
        }
        setting.by_hand(&edit)
    }

    /// Whether this line for dnsmasq is one of the additions, in any store.
    pub(super) fn has_line(&self, line: &str) -> bool {
        let in_file = self.dnsmasq.iter().flat_map(|text| text.lines());
        let recorded = RECORDED
            .into_iter()
            .flat_map(|(_, prefix)| self.recorded(prefix));
        in_file.chain(recorded).any(|own| own == line)
    }

    /// The lines that the block records for this store.
    pub(super) fn lines_in(&self, store: LineStore) -> Vec<&str> {
        record_prefix(store)
            .map(|prefix| self.recorded(prefix))
            .unwrap_or_default()
    }

    /// The differences from the records of `old`.
    pub(super) fn line_edits(&self, old: &Self) -> [(LineStore, LineEdit); 4] {
        RECORDED.map(|(store, _)| {
            (
                store,
                LineEdit::between(&old.lines_in(store), &self.lines_in(store)),
            )
        })
    }

    /// The store with all that an edit of it needs; `None` for our own file, which [`Self::replace`] writes as a whole.
    pub(super) fn shared_store(
        &self,
        store: LineStore,
        old: &Self,
    ) -> Result<Option<SharedStore>, Failure> {
        let no_table = || {
            unusable(
                &self.path,
                "it has lines for a container, and its block has no table [container]",
            )
        };
        let container = self.container().or_else(|| old.container());
        Ok(match store {
            LineStore::File => None,
            LineStore::Uci => Some(SharedStore::Uci),
            LineStore::PiHole => Some(SharedStore::PiHole),
            LineStore::PiHoleFile => Some(SharedStore::PiHoleFile(PiHoleFile { container })),
            LineStore::Container => Some(SharedStore::Container(container.ok_or_else(no_table)?)),
        })
    }

    /// The texts after these steps.
    pub(super) fn with(&self, steps: &[Step], store: LineStore) -> Self {
        let mut new = self.clone();
        for step in steps {
            new.add(step, store);
        }
        new
    }

    fn add(&mut self, step: &Step, store: LineStore) {
        let head = || format!("{HEAD}\n");
        match step {
            Step::Table { text, .. } => self.add_to_block(&format!("\n{text}")),
            Step::Key { table, key, value } => {
                self.edit(|text| toml_text::with_key(text, table, key, value))
            }
            Step::RemoveKey { table, key } => {
                self.edit(|text| toml_text::without_key(text, table, key))
            }
            Step::RemoveTable { line } => {
                let rest = without_table(self.inside(), line);
                self.config = self.config.replacen(self.inside(), &rest, 1);
            }

            Step::ServersFile => _ = self.servers.get_or_insert_default(),
            Step::UnboundInclude { .. } => self.has_unbound_include = true,
            Step::Unbound { text, .. } => self.unbound.get_or_insert_with(head).push_str(text),

            Step::Line { line, .. } | Step::MovedLine { line } => self.add_line(line, store),
            Step::PiHoleInclude { setting } => self.add_line(INCLUDE, *setting),
            Step::RemoveLine {
                setting: LineStore::File,
                line,
            } => {
                if let Some(text) = &mut self.dnsmasq {
                    *text = text
                        .split_inclusive('\n')
                        .filter(|other| other.trim_end() != line)
                        .collect();
                }
            }
            Step::RemoveLine { setting, line } => {
                self.edit(|text| {
                    Some(text.replace(&format!("{}{line}\n", record_prefix(*setting)?), ""))
                });
            }
            Step::OwnAddress { address, .. } => {
                if self.own_address() != Some(&address.to_string()) {
                    self.add_to_block(&format!("{OWN_ADDRESS}{address}\n"));
                }
            }
        }
    }

    fn add_line(&mut self, line: &str, store: LineStore) {
        match record_prefix(store) {
            None => append(
                self.dnsmasq.get_or_insert_with(|| format!("{HEAD}\n")),
                line,
            ),
            Some(prefix) if self.recorded(prefix).contains(&line) => {}
            Some(prefix) => self.add_to_block(&format!("{prefix}{line}\n")),
        }
    }

    /// Edits the configuration. `None` means that it has no such table or key, and so nothing to correct.
    fn edit(&mut self, edited: impl FnOnce(&str) -> Option<String>) {
        if let Some(text) = edited(&self.config) {
            self.config = text;
        }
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
        for (store, comment) in RECORDED {
            for line in self.recorded(comment) {
                removed(store.place(), line);
            }
        }
        if let Some(container) = self.connected_container() {
            let copies = container.own_directory().join(publish::container::COPIES);
            removed(&copies.to_string_lossy(), "the directory");
        }
        if let Some(address) = self.own_address() {
            removed(
                SYSTEM_HOSTS,
                &format!("{address} from the line of 127.0.1.1"),
            );
        }
        if self.has_unbound_include {
            removed(
                unbound::CONFIG,
                "the line that includes the file of `dns connect`",
            );
        }

        // A table of the user may still name the servers file.
        let outside = self.config.replacen(self.inside(), "", 1);
        let servers = self
            .servers
            .clone()
            .filter(|_| outside.contains(SERVERS_FILE));
        let unbound_file = self
            .mounted_unbound()
            .map_or(unbound::FILE.to_owned(), |mounted| {
                mounted.file().display().to_string()
            });
        for (path, is_removed) in [
            (DNSMASQ_FILE, self.dnsmasq.is_some()),
            (SERVERS_FILE, self.servers != servers),
            (unbound_file.as_str(), self.unbound.is_some()),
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
            servers,
            ..Self::default()
        };
        (bare, steps)
    }

    /// Deletes the record of the machine's own line, so that the disconnection leaves that line as it is.
    pub(super) fn forget_own_address(self) -> Result<(), Failure> {
        let lines = self.config.split_inclusive('\n');
        let config: String = lines
            .filter(|line| !line.starts_with(OWN_ADDRESS))
            .collect();
        write(&self.path, Some(&config)).map(drop)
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

/// The line that identifies the table of a hook in the block.
pub(super) fn hook_line(name: &str) -> String {
    format!("name = \"{name}\"")
}

/// The beginning of the comment that records a line of this store; `None` if its lines need no record.
fn record_prefix(store: LineStore) -> Option<&'static str> {
    let (_, prefix) = RECORDED.into_iter().find(|(other, _)| *other == store)?;
    Some(prefix)
}

fn new_block(text: &str) -> String {
    format!("\n{BEGIN}\n{HEAD}\n{text}{END}\n")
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

#[cfg(test)]
mod tests {
    use super::*;

    impl Additions {
        pub(in crate::resolver) fn of_text(config: &str) -> Self {
            Self {
                config: config.to_owned(),
                ..Self::default()
            }
        }

        pub(in crate::resolver) fn config_text(&self) -> &str {
            &self.config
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
            let first = Additions::of_text(config)
                .with(&[table("[a]\n"), line("local=/lan/")], LineStore::PiHole);
            let second = first.with(&[line("local=/lan/"), table("[b]\n")], LineStore::PiHole);
            assert_eq!(second.config.matches(BEGIN).count(), 1);
            assert_eq!(second.lines_in(LineStore::PiHole), ["local=/lan/"]);
            assert_eq!(second.without().0, Additions::of_text(left));
        }
    }

    #[test]
    fn tables_below_the_block_stay() {
        let mut edited = Additions::of_text("[node]\n").with(&[table("[a]\n")], LineStore::File);
        edited.config += "[log]\n";
        let more = edited.with(&[table("[b]\n")], LineStore::File);
        assert!(more.config.ends_with(&format!("[b]\n{END}\n[log]\n")));
        assert_eq!(more.without().0, Additions::of_text("[node]\n[log]\n"));
    }
}
