//! Writes the additions. A file exists before a line of a resolver names it, and until no line does.

use super::{Additions, DNSMASQ_FILE, SERVERS_FILE, directories, in_container, names, unbound};
use crate::resolver::line_store::{LineEdit, LineStore, SharedStore};
use crate::resolver::{Kind, own_line};
use crate::system::files::{read, unusable, write};
use crate::system::own_node::load;
use dnsmasq::SYSTEM_HOSTS;
use reports::failure::{Failure, reasons};
use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;

/// The services whose settings a write has changed.
#[derive(Default)]
pub(in crate::resolver) struct Changed {
    pub(in crate::resolver) resolvers: Vec<Kind>,
    /// Whether the resolver in a container has other lines.
    pub(in crate::resolver) container: bool,
    /// Whether Pi-hole has yet to read its changed file.
    pub(in crate::resolver) pihole_file: bool,
    pub(in crate::resolver) node: bool,
}

impl Changed {
    fn edit_lines(&mut self, store: &SharedStore, edit: &LineEdit) -> Result<(), Failure> {
        let is_changed = store.apply(edit)?;
        match store {
            SharedStore::Uci => self.note(Kind::with_store(LineStore::Uci), is_changed),
            SharedStore::PiHole => self.note(Kind::with_store(LineStore::PiHole), is_changed),
            SharedStore::Container(_) => self.container |= is_changed,
            SharedStore::PiHoleFile(_) => self.pihole_file = is_changed,
        }
        if matches!(store, SharedStore::PiHole | SharedStore::Container(_)) {
            // Pi-hole has restarted for this edit, or will when the user makes it.
            self.pihole_file = false;
        }
        Ok(())
    }

    fn note(&mut self, kinds: impl IntoIterator<Item = Kind>, is_changed: bool) {
        if !is_changed {
            return;
        }
        for kind in kinds {
            if !self.resolvers.contains(&kind) {
                self.resolvers.push(kind);
            }
        }
    }
}

impl Additions {
    /// As [`Self::replace_settings`], and also corrects the machine's own line.
    pub(in crate::resolver) fn replace(
        &self,
        old: &Self,
        edits: &[(SharedStore, LineEdit)],
    ) -> Result<Changed, Failure> {
        let mut changed = self.replace_settings(old, edits)?;
        if self.own_address().or(old.own_address()).is_some() {
            // AdGuard Home watches the file.
            let is_changed = self.write_own_line(old)?;
            let readers = Kind::all()
                .filter(|kind| kind.profile().serves_own_line && kind.has_dnsmasq() && kind.runs());
            changed.note(readers, is_changed);
        }
        Ok(changed)
    }

    /// Writes these texts in place of `old`, and performs the `edits` among the settings of the resolvers. It leaves
    /// /etc/hosts as it is, for which the job may have planned an edit.
    ///
    /// Pi-hole's file must precede its setting in `edits`. Because removals are first, no line is then active in both.
    pub(in crate::resolver) fn replace_settings(
        &self,
        old: &Self,
        edits: &[(SharedStore, LineEdit)],
    ) -> Result<Changed, Failure> {
        let mut changed = Changed::default();
        for (store, edit) in edits.iter().filter(|(_, edit)| edit.added.is_empty()) {
            changed.edit_lines(store, edit)?;
        }
        self.write_files(old, &mut changed)?;
        for (store, edit) in edits.iter().filter(|(_, edit)| !edit.added.is_empty()) {
            changed.edit_lines(store, edit)?;
        }
        Ok(changed)
    }

    /// Gives the machine's own line the recorded address, or else its first one. Returns whether the file has changed.
    fn write_own_line(&self, old: &Self) -> Result<bool, Failure> {
        let path = Path::new(SYSTEM_HOSTS);
        let text = read(path)?.unwrap_or_default();
        let name = own_line::name_instead(&text, &load(&self.path)?.name, old.own_address());
        match own_line::with_address(&text, name.as_deref(), self.own_address()) {
            Some(text) => write(path, Some(&text)),
            None => Ok(false),
        }
    }

    fn write_files(&self, old: &Self, changed: &mut Changed) -> Result<(), Failure> {
        let put = |path: &str, text: &Option<String>| write(Path::new(path), text.as_deref());

        // OpenWrt mounts only those places into the jail of dnsmasq that exist at its start.
        changed.node |= match (&self.servers, &old.servers) {
            (Some(text), None) => create_servers_file(text)?,
            (None, Some(_)) => put(SERVERS_FILE, &None)?,
            _ => false,
        };
        for directory in directories() {
            if names(&self.config, directory) && !Path::new(directory).exists() {
                create_directory(Path::new(directory))?;
                changed.node = true;
                let jailed = Kind::all().filter(|kind| kind.adapter().is_jailed() && kind.runs());
                changed.note(jailed, true);
            }
        }

        self.write_unbound(old, changed)?;
        changed.node |= write(&self.path, Some(&self.config))?;
        changed.note(
            Kind::with_store(LineStore::File),
            put(DNSMASQ_FILE, &self.dnsmasq)?,
        );
        if self.container().is_some()
            && let Some(delivery) = load(&self.path)?.container()
        {
            delivery
                .copy()
                .map_err(|error| Failure::of(reasons::RESOLVER_SETUP, error))?;
        }
        Ok(())
    }

    fn write_unbound(&self, old: &Self, changed: &mut Changed) -> Result<(), Failure> {
        if let Some(mounted) = self.mounted_unbound() {
            // After an interruption, only the configuration tells where the file is.
            changed.node |= write(&self.path, Some(&self.config))?;
            changed.container |= mounted.write_file(self.unbound.as_deref())?;
        } else if let Some(left) = old.mounted_unbound() {
            changed.container |= left.write_file(None)?;
        } else {
            let is_changed = write(Path::new(unbound::FILE), self.unbound.as_deref())?
                | unbound::set_main_include(self.has_unbound_include)?;
            changed.note(Kind::with_local_data(), is_changed);
        }
        Ok(())
    }

    /// Removes the directories that only the configuration of `old` names. The node must no longer run with that
    /// configuration, or it would write there again.
    pub(in crate::resolver) fn remove_directories(&self, old: &Self) -> Result<(), Failure> {
        for directory in directories() {
            let path = Path::new(directory);
            if names(&old.config, directory) && !names(&self.config, directory) && path.exists() {
                fs::remove_dir_all(path).map_err(|cause| unusable(path, cause))?;
            }
        }
        if self.mounted_unbound().is_none()
            && let Some(left) = old
                .mounted_unbound()
                .map(|mounted| mounted.data_directory())
            && left.exists()
        {
            fs::remove_dir_all(&left).map_err(|cause| unusable(&left, cause))?;
        }
        if self.container().is_none()
            && let Some(left) = old.container()
        {
            in_container::remove_copies(&left)?;
        }
        Ok(())
    }
}

/// Creates the file for dnsmasq to read.
fn create_servers_file(text: &str) -> Result<bool, Failure> {
    let path = Path::new(SERVERS_FILE);
    write(path, Some(text))?;
    set_mode(path, 0o644).map(|()| true)
}

fn create_directory(directory: &Path) -> Result<(), Failure> {
    fs::create_dir(directory).map_err(|cause| unusable(directory, cause))?;
    set_mode(directory, 0o755)
}

fn set_mode(path: &Path, mode: u32) -> Result<(), Failure> {
    fs::set_permissions(path, fs::Permissions::from_mode(mode))
        .map_err(|cause| unusable(path, cause))
}
