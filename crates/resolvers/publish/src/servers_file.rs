//! Writes the servers file of dnsmasq ([`dns::routes`]), and parks it while the node's port is not open.
//!
//! The file is written before the hosts file, whose header changes with every record, so the hooks make dnsmasq read
//! both. It is also written when the settings of dnsmasq or the state of the port change, and after another program has
//! changed it. It keeps its inode: OpenWrt mounts it into the jail of dnsmasq.

mod port_test;

pub use port_test::PortTest;

use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use dns::ShortNames;
use dns::relay::Upstreams;
use dns::routes::{self, Routes, directives};
use dnsmasq::Settings;
use dnsmasq::fallback::AddedLine;
use hosts::error_chain::chain;
use hosts::{Address, Hostname, Projection};
use tokio::sync::watch;
use tokio::time::{Instant, sleep_until, timeout};

use super::lease_file::has_bytes;
use super::resolver_settings::{ResolverSettings, short_names};
use super::{FileMark, Files, Overwrite, current_file};
use crate::limits::{PORT_TEST_WAIT, PORT_WAIT, SETTINGS_CHECK, SETTINGS_WAIT};
use crate::outputs::{FileKind, check};
use crate::{Work, next_tick, root};

/// Where the file is, and what its lines depend on besides the hosts.
#[derive(Clone, Debug)]
pub struct ServersFile {
    /// The file that dnsmasq's `servers-file` names.
    pub path: PathBuf,
    /// The file from which OpenWrt answers the records after a boot (ADR 59). It has their directives, and then the
    /// open routes. It is empty without records.
    pub records_copy: Option<PathBuf>,
    /// The node's DNS port.
    pub server: SocketAddr,
    /// As [`Routes::sample`].
    pub sample: Hostname,
    /// As [`Routes::local_hosts`].
    pub local_hosts: bool,
    /// As [`Routes::has_aliases`].
    pub has_aliases: bool,
    /// The settings of dnsmasq.
    pub settings: watch::Receiver<Option<Arc<ResolverSettings>>>,
    /// As [`Routes::leases`].
    pub leases: watch::Receiver<Vec<(Hostname, Address)>>,
    /// Whether `server` is open.
    pub is_open: watch::Receiver<bool>,
    /// Whether dnsmasq gets replies from `server`.
    pub reach: watch::Receiver<PortReach>,
    /// `None` if the node checks no resolver.
    pub port_test: Option<PortTest>,
}

/// What the resolver check knows about the way from dnsmasq to the node's DNS port.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum PortReach {
    /// The check has no result yet. The result of the last process counts, which the file has.
    #[default]
    Unknown,
    /// Nothing is known to block the way.
    Clear,
    /// dnsmasq replies, but not to the queries that it forwards to the port.
    Blocked,
}

/// The lines that [`park`] takes away from the port.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ParkedLines {
    /// The port is closed.
    All,
    /// Queries wait at the port for the next node, so only the names that need no node leave it.
    Marked,
}

static NO_UPSTREAMS: Upstreams = Upstreams::NONE;

/// The file, and what is known of it. All methods with `files` block.
#[derive(Clone, Debug)]
pub(super) struct Writer {
    file: ServersFile,
    /// The metadata after the last update.
    mark: Option<FileMark>,
    work: Work,
    next_check: Instant,
    /// Why the last update failed, as a line for the status.
    pub(super) error: Option<String>,
}

/// Why the file may need other lines, although the hosts are the same.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Cause {
    /// The settings, the leases or the state of the port have changed.
    Input,
    /// Another program may have changed the file.
    Check,
}

impl Writer {
    /// Waits for the first reading of the settings: the lines of the last process must not go for a moment.
    pub(super) async fn new(mut file: ServersFile, work: Work) -> Self {
        // Without them, the file gets the missing lines later.
        let _unread = timeout(SETTINGS_WAIT, file.settings.changed()).await;
        // The root service may have kept the port open since the last process.
        if root::service().is_some() {
            let is_open = async { file.is_open.wait_for(|is_open| *is_open).await.is_ok() };
            let _closed = timeout(PORT_WAIT, is_open).await;
        }
        Self {
            file,
            work,
            mark: None,
            next_check: Instant::now() + SETTINGS_CHECK,
            error: None,
        }
    }

    /// Waits until [`Writer::is_due`] must be asked.
    pub(super) async fn next(&mut self) -> Cause {
        tokio::select! {
            biased;
            Ok(()) = self.file.is_open.changed() => Cause::Input,
            Ok(()) = self.file.reach.changed() => Cause::Input,
            Ok(()) = self.file.settings.changed() => Cause::Input,
            Ok(()) = self.file.leases.changed() => Cause::Input,
            Some(()) = async { self.file.port_test.as_mut()?.until_passed().await } => Cause::Input,
            () = sleep_until(self.next_check) => {
                self.next_check = next_tick(self.work, SETTINGS_CHECK);
                Cause::Check
            }
        }
    }

    /// Waits for a test of the port that was requested at or after `since`, unless it will probably fail. Returns whether
    /// the port has passed, so that an update adds routes.
    pub(super) async fn passes_port_test(&mut self, since: Instant) -> bool {
        let Some(test) = &mut self.file.port_test else {
            return false;
        };
        if test.requested() < Some(since) || *self.file.reach.borrow() != PortReach::Clear {
            return false;
        }
        timeout(PORT_TEST_WAIT, test.until_passed()).await == Ok(Some(()))
    }

    /// Whether an update is needed. A deleted file waits for the next change of hosts: `dns connect --undo` deletes the
    /// file before the node restarts.
    pub(super) fn is_due(&self, files: &dyn Files, cause: Cause) -> bool {
        let mark = files.mark(&self.file.path).ok().flatten();
        let is_deleted = mark.is_none() && self.mark.is_some();
        !is_deleted && (cause == Cause::Input || mark != self.mark)
    }

    /// Gives the file the lines for `hosts`, and returns whether it was written. While the port is closed, hosts that
    /// were not published may be incomplete, so the present lines are only parked.
    pub(super) fn update(
        &mut self,
        files: &dyn Files,
        hosts: &Projection,
        is_published: bool,
    ) -> bool {
        if let Some(mut test) = self.file.port_test.take() {
            let found = self.settings();
            test.update(&self.routes(hosts, found.as_deref(), &[]));
            self.file.port_test = Some(test);
        }

        let ServersFile { path, server, .. } = &self.file;
        let is_open = *self.file.is_open.borrow();
        let written = match (is_open, is_published) {
            (true, _) => write(files, path, &self.render(files, hosts)),
            (false, true) => write(
                files,
                path,
                &routes::parked(&self.render(files, hosts), *server),
            ),
            (false, false) => park(files, path, *server, ParkedLines::All),
        };
        self.mark = files.mark(path).ok().flatten();
        self.error = written.clone().err();

        if is_published && let Err(error) = self.copy_records(files, hosts) {
            tracing::warn!(%error, "after a boot, the records may be outdated until the node runs");
        }
        written == Ok(true)
    }

    /// Writes [`ServersFile::records_copy`].
    fn copy_records(&self, files: &dyn Files, hosts: &Projection) -> Result<(), String> {
        let Some(path) = &self.file.records_copy else {
            return Ok(());
        };
        let found = self.settings();
        let settings = found.as_ref().map(|found| &found.settings);
        let unknown = Settings::default();
        let mut text = directives::for_router(hosts, settings.unwrap_or(&unknown), false).records;
        if !text.is_empty() {
            text += &self
                .routes(hosts, found.as_deref(), &self.added_lines())
                .servers_file();
        }

        if has_bytes(files, path, text.as_bytes()) {
            return Ok(());
        }
        let written = files.replace(path, &[text.as_bytes()], Overwrite::Anything);
        written.map(drop).map_err(|cause| chain(&cause))
    }

    /// The warning about [`Self::error`].
    pub(super) fn warning(&self) -> Option<String> {
        let error = self.error.as_ref()?;
        Some(format!(
            "DNS records do not reach dnsmasq: {error}; run `router-hosts dns connect --apply`"
        ))
    }

    /// The completion that the lines assume. The aliases must have the same.
    pub(super) fn short_names(&self) -> ShortNames {
        short_names(self.settings().as_deref())
    }

    fn settings(&self) -> Option<Arc<ResolverSettings>> {
        let found = self.file.settings.borrow().clone();
        // A rule that was not read would be passed over.
        found.filter(|it| it.problem.is_none() && it.has_servers_file(&self.file.path))
    }

    fn added_lines(&self) -> Vec<AddedLine> {
        let found = self.file.settings.borrow().clone();
        Vec::from_iter(
            found
                .iter()
                .flat_map(|found| AddedLine::all(&found.settings)),
        )
    }

    fn is_blocked(&self, files: &dyn Files) -> bool {
        let reach = *self.file.reach.borrow();
        if reach != PortReach::Unknown {
            return reach == PortReach::Blocked;
        }
        // If the file cannot be read, the write reports the cause.
        let present = current_file::read(files, &self.file.path).ok().flatten();
        present.is_some_and(|(_, bytes)| bytes.ends_with(routes::BLOCKED_FOOTER.as_bytes()))
    }

    /// The routes without the names of leases.
    fn routes<'a>(
        &'a self,
        hosts: &'a Projection,
        found: Option<&'a ResolverSettings>,
        added_lines: &'a [AddedLine],
    ) -> Routes<'a> {
        Routes {
            hosts,
            leases: &[],
            port: self.file.server,
            sample: &self.file.sample,
            settings: found.map(|found| &found.settings),
            upstreams: found.map_or(&NO_UPSTREAMS, |found| &found.upstreams),
            added_lines,
            untested: &[],
            local_hosts: self.file.local_hosts,
            has_aliases: self.file.has_aliases,
        }
    }

    fn render(&self, files: &dyn Files, hosts: &Projection) -> String {
        let found = self.settings();
        let leases = self.file.leases.borrow().clone();
        let added_lines = self.added_lines();
        let routes = Routes {
            leases: &leases,
            untested: self.file.port_test.as_ref().map_or(&[], PortTest::untested),
            ..self.routes(hosts, found.as_deref(), &added_lines)
        };
        if self.is_blocked(files) {
            routes.blocked_file()
        } else {
            routes.servers_file()
        }
    }
}

/// Parks the lines to `server` in the file at `path`, and returns whether the file has changed. Blocks.
///
/// # Errors
/// Why the file cannot be read or written, with its path.
pub fn park(
    files: &dyn Files,
    path: &Path,
    server: SocketAddr,
    parked: ParkedLines,
) -> Result<bool, String> {
    match current_file::read(files, path).map_err(|cause| chain(&cause))? {
        Some((_, bytes)) => {
            // A line that another program has added would get the whole file refused.
            let text = String::from_utf8_lossy(&bytes);
            let lines = text.split_inclusive('\n');
            let own = String::from_iter(
                lines.filter(|line| check(FileKind::Servers, &[line.as_bytes()]).is_ok()),
            );
            let new = match parked {
                ParkedLines::All => routes::parked(&own, server),
                ParkedLines::Marked => routes::without_marks(&own),
            };
            write(files, path, &new)
        }
        None => Ok(false),
    }
}

/// Removes all lines from the file at `path`, if there is one, and returns whether the file has changed. Blocks.
///
/// # Errors
/// As [`park`].
pub fn withdraw(files: &dyn Files, path: &Path) -> Result<bool, String> {
    match files.mark(path) {
        Ok(None) => Ok(false),
        _ => write(files, path, ""),
    }
}

/// Writes the file unless it has this text, and returns whether it did.
fn write(files: &dyn Files, path: &Path, text: &str) -> Result<bool, String> {
    // If it cannot be read, the write reports the cause.
    if has_bytes(files, path, text.as_bytes()) {
        return Ok(false);
    }
    let written = files.rewrite(path, text.as_bytes());
    written.map(|()| true).map_err(|cause| chain(&cause))
}
