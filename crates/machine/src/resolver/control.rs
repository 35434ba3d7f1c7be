//! The [`Target`] for a resolver on this machine, natively or in a container. No other module restarts one.

mod pihole;
mod readiness;

use super::container::{Engine, Network};
use super::editors::{uci, unbound::checker};
use super::find::{Resolver, process_of};
use super::not_found;
use crate::system::files::{self, unusable};
use crate::system::hand_over::HandOver;
use crate::system::{Service, own_node::OwnNode};
use entries::UCI_FILE;
use findings::faults::delay::Delay;
use publish::container::Directory;
use publish::hooks::reload::{DNSMASQ, PIHOLE};
use reports::failure::{Failure, reasons};
use resolver_control::{Edit, Target};
use resolving::lan::DEVICE_PORT;
use rustix::process::{Pid, Signal, kill_process};
use std::cell::Cell;
use std::io::{self, ErrorKind};
use std::net::{Ipv4Addr, SocketAddr};
use std::path::Path;

/// The files and the process of a resolver. All methods block.
pub(crate) struct Control {
    /// As it was found, because a failed start leaves no process to find. Its settings may be outdated.
    pub(crate) resolver: Resolver,
    /// Where this machine asks it.
    pub(crate) address: SocketAddr,
    service: Option<Service>,
    stays_stopped: bool,
    loaded: Cell<Loaded>,
    /// Whether the last wait for its start has ended without a reply.
    has_stayed_silent: Cell<bool>,
}

/// The files with which the process runs.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
enum Loaded {
    #[default]
    Unknown,
    /// It has not read a file that this command has written.
    Earlier,
    /// It has read all of them by itself.
    Present,
}

impl Control {
    pub(super) fn new(node: &OwnNode, resolver: Resolver) -> Self {
        Self {
            address: address_of(&resolver, node),
            resolver,
            service: node.service,
            stays_stopped: false,
            loaded: Cell::default(),
            has_stayed_silent: Cell::default(),
        }
    }

    /// Makes checks and restarts do nothing if the resolver does not run now.
    pub(crate) fn leave_stopped(&mut self) {
        self.stays_stopped = !self.runs();
    }

    /// As [`Target::check`].
    pub(crate) fn check_settings(&self) -> Result<(), Failure> {
        match self.resolver.container_table() {
            Some(container) => checker::check(container),
            None if self.resolver.container.is_some() || self.stays_stopped => Ok(()),
            None => self.resolver.kind.adapter().check_settings(),
        }
    }

    /// Fails if it would not start again with the files that it has now, as far as a check can tell.
    pub(crate) fn check_present_files(&self) -> Result<(), Failure> {
        self.check_settings()?;
        let adapter = self.resolver.kind.adapter();
        adapter.check_included_files(&self.resolver)
    }

    /// The pending edits that a change of /etc/config/dhcp would misdirect.
    pub(crate) fn pending_uci_edits() -> Result<Option<Delay>, Failure> {
        if uci::has_staged_changes()? {
            return Ok(Some(Delay::UncommittedChanges));
        }
        Ok(uci::has_luci_edits()?.then_some(Delay::LuciEdits))
    }

    /// As [`Target::restart`], if only the lines of `dns connect` have changed. OpenWrt has a quicker way for those.
    pub(super) fn reload(&self) -> Result<(), Failure> {
        self.restart_by(|service| self.resolver.kind.adapter().restart(service))
    }

    /// Whether SIGHUP makes it read a replaced hosts file. The jail of OpenWrt keeps the old one.
    pub(crate) fn rereads_hosts(&self) -> bool {
        let kind = self.resolver.kind;
        kind.has_dnsmasq() && !kind.adapter().is_jailed()
    }

    /// Makes a resolver that [can](Self::rereads_hosts) read its hosts files and its files of static leases again.
    pub(crate) fn reread_hosts(&self) -> Result<(), Failure> {
        // The signal would end a resolver that is starting.
        self.until_ready()?;
        if let Some(container) = self.resolver.container_table() {
            let sent = container.reload();
            return sent.map_err(|cause| Failure::of(reasons::RESOLVER_SETUP, cause));
        }
        let kind = self.resolver.kind;
        let signalled = if kind.profile().is_pihole {
            PIHOLE
        } else {
            DNSMASQ
        };
        let id = process_of(signalled)
            .and_then(|process| Pid::from_raw(process.file_name()?.to_str()?.parse().ok()?));
        kill_process(id.ok_or_else(not_found)?, Signal::HUP).map_err(|cause| {
            Failure::of(
                reasons::RESOLVER_SETUP,
                format!("cannot signal {kind}: {cause}"),
            )
        })
    }

    /// Whether it is in a container that only the user may restart. A restart then sends it SIGHUP.
    pub(crate) fn lacks_engine(&self) -> bool {
        self.resolver.container.is_some() && self.engine().is_none()
    }

    fn restart_by(
        &self,
        restart_service: impl FnOnce(Service) -> Result<(), Failure>,
    ) -> Result<(), Failure> {
        if self.loaded.take() == Loaded::Present || self.stays_stopped {
            return Ok(());
        }
        let _hand_over = HandOver::begin();
        if let Some(engine) = self.engine() {
            engine.restart()?;
        } else if let Some(container) = self.resolver.container_table() {
            if checker::is_missing(container) {
                // The planners leave each change of this Unbound to the user.
                return Ok(());
            }
            container
                .reload()
                .map_err(|cause| Failure::of(reasons::RESOLVER_SETUP, cause))?;
        } else if let Some(service) = self.service {
            restart_service(service)?;
        } else {
            let message = format!("no service manager can restart {}", self.resolver.kind);
            return Err(Failure::of(reasons::RESOLVER_MANUAL, message)
                .hint("use `router-hosts import` with its files"));
        }
        self.until_ready()
    }

    fn engine(&self) -> Option<&Engine> {
        self.resolver.container.as_ref()?.engine.as_ref()
    }

    pub(crate) fn read_file(&self, path: &Path) -> Result<Option<String>, Failure> {
        let (Some(_), Some(directory), Some(file)) =
            (&self.resolver.container, path.parent(), path.file_name())
        else {
            return files::read(path);
        };
        match Directory::open(directory).and_then(|open| open.read(&file.to_string_lossy())) {
            Err(cause) if cause.kind() == ErrorKind::NotFound => Ok(None),
            text => text.map(Some).map_err(|cause| unusable(path, cause)),
        }
    }

    fn write_file(&self, path: &Path, text: Option<&str>) -> Result<(), Failure> {
        if self.resolver.container.is_none() {
            return files::write(path, text).map(drop);
        }
        write_without_links(path, text).map_err(|cause| unusable(path, cause))
    }
}

impl Target for Control {
    async fn read(&self, path: &Path) -> Result<Option<String>, Failure> {
        self.read_file(path)
    }

    async fn write(&self, path: &Path, text: Option<&str>) -> Result<(), Failure> {
        match text {
            Some(text) if path.ends_with("pihole.toml") && self.runs() => {
                self.write_pihole_settings(path, text)
            }
            _ => {
                self.loaded.set(Loaded::Earlier);
                self.write_file(path, text)
            }
        }
    }

    async fn refuse_pending_edits(&self, paths: &[String]) -> Result<(), Failure> {
        if paths.iter().any(|path| path == UCI_FILE) {
            uci::refuse_staged_changes()?;
            uci::refuse_luci_edits()?;
        }
        Ok(())
    }

    fn without_edit(&self, edit: &Edit, present: &str) -> Result<Option<String>, Failure> {
        let (Some(before), Some(after)) = (&edit.before, &edit.after) else {
            return Ok(None);
        };
        if !edit.path.ends_with("pihole.toml") {
            return Ok(None);
        }
        let text = pihole::rebased(after, before, present);
        text.map(Some).map_err(|cause| unusable(&edit.path, cause))
    }

    async fn check(&self) -> Result<(), Failure> {
        self.check_settings()
    }

    async fn restart(&self) -> Result<(), Failure> {
        self.restart_by(|service| self.resolver.kind.adapter().replace_process(service))
    }
}

fn address_of(resolver: &Resolver, node: &OwnNode) -> SocketAddr {
    let configured = node.config.resolver;
    let outside = configured.filter(|address| !address.ip().is_loopback());
    let address = match resolver.network() {
        Network::Shared => configured.or_else(|| resolver.address()),
        Network::Bridge => outside.or(node.lan_address().map(|ip| (ip, DEVICE_PORT).into())),
        Network::Apart(ip) => outside.or(Some((ip, DEVICE_PORT).into())),
    };
    address.unwrap_or((Ipv4Addr::LOCALHOST, DEVICE_PORT).into())
}

/// With a link in its mounts, a container could otherwise make this command write any file of the machine.
fn write_without_links(path: &Path, text: Option<&str>) -> io::Result<()> {
    let (directory, file) = Directory::of_file(path)?;
    let Some(text) = text else {
        return directory.remove(&file);
    };
    match directory.edit(&file, text) {
        Err(cause) if cause.kind() == ErrorKind::NotFound => {
            directory.publish(&file, text.as_bytes())
        }
        edited => edited,
    }
}
