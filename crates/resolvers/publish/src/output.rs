//! One output file: what is known of it, which step is due, and the steps.
//!
//! A step reads the file, or renders and replaces it, off the async threads; the rest is bookkeeping. Decisions about
//! hosts are made elsewhere.
//!
//! An idle node accesses the file only with one `stat` every 2 seconds, which detects changes by other programs. These
//! are overwritten and counted, except for lines outside the node's block. If a shared file changes between reading and
//! renaming, the node reads it again. The hash of the whole file is calculated only when it is asked for.

mod servers;
mod undone_edit;

pub(super) use undone_edit::edited_name;

use std::io::ErrorKind;
use std::sync::Arc;

use hosts::{HostFields, Projection, RenderOptions, ResolverEntries, Revision};
use hosts_formats::Rendering;
use hosts_formats::block::Shadows;
use hosts_formats::render::Header;
use tokio::sync::watch;
use tokio::time::{Instant, timeout};
use tracing::{debug, error, info, warn};

use crate::limits::{COMMIT_FLUSH_WAIT, OTHER_FILES_RETRY, SHADOWS_SHOWN};
use raft_store::blocking::run_blocking;

use super::attempt::{Attempt, AttemptResult, WriteFailure, Written};
use super::backoff::WriteSchedule;
use super::current_file::{self, CurrentFile, Inside};
use super::servers_file::Writer;
use super::{
    AHEAD, FileHash, FileMark, Files, Mode, PublishError, PublishOptions, Published, Work,
};
use undone_edit::UndoneEdit;

/// The hosts file of this node.
#[derive(Debug)]
pub(super) struct Output {
    files: Arc<dyn Files>,
    options: PublishOptions,
    render_options: RenderOptions,
    published: watch::Sender<Published>,
    /// `None` until the file was read: what may be written depends on its content.
    state: Option<FileState>,
    /// The rendering of the last attempt, which the next one updates; `None` before the first.
    rendering: Option<Rendering>,
    /// The offset of the serial in the last successful attempt: own verdicts move names without a new revision.
    offset: u32,
    /// The resolver's own entries in the last successful attempt, and its revision; `None` if no owner of a row matters for
    /// the file. [`Projection::rendered`] does not count a change of an owner.
    beside: Option<(ResolverEntries, Revision)>,
    schedule: WriteSchedule,
    next_check: Instant,
    /// When a failed write of the servers file or of the aliases is repeated.
    next_retry: Instant,
    /// Whether this process has seen a block in the file.
    had_block: bool,
    /// The warning about the last write, if that was made in place.
    in_place: Option<String>,
    /// The warning about the last write, if its directory could not be flushed.
    not_flushed: Option<String>,
    /// The warning about the last attempt, if it could not write the aliases.
    aliases_failure: Option<String>,
    undone: Option<UndoneEdit>,
    servers: Option<Writer>,
}

/// What is known of the file.
#[derive(Clone, Copy, Debug)]
struct FileState {
    /// The header of the rendering in it; `None` if there is none, or it is uncertain.
    header: Option<Header>,
    /// The file's metadata when it was last written or read.
    mark: Option<FileMark>,
    /// Where its block was at that time; `None` if that is unknown.
    inside: Option<Inside>,
    /// The revision of that rendering; `None` makes a new one due.
    rendering: Option<Revision>,
    /// The file has no rendering of this cluster, but perhaps other content.
    foreign: bool,
    /// There is other content in the place of the rendering.
    others: bool,
}

impl Output {
    pub(super) async fn new(
        files: Arc<dyn Files>,
        mut options: PublishOptions,
        published: watch::Sender<Published>,
    ) -> Self {
        let render_options = RenderOptions {
            comments: options.comments,
            cluster: Some(options.cluster.as_u128()),
        };
        let servers = match options.servers_file.take() {
            Some(file) => Some(Writer::new(file, options.work).await),
            None => None,
        };
        let offset = options.own.borrow().as_ref().map_or(0, |own| own.offset);
        Self {
            beside: None,
            files,
            render_options,
            published,
            state: None,
            rendering: None,
            offset,
            schedule: WriteSchedule::new(options.debounce),
            next_check: Instant::now() + options.check_every,
            next_retry: Instant::now(),
            had_block: false,
            in_place: None,
            not_flushed: None,
            aliases_failure: None,
            undone: None,
            servers,
            options,
        }
    }

    /// Removes temporary files of a killed process.
    pub(super) async fn clean(&self) -> Result<(), PublishError> {
        let (files, path) = (self.files.clone(), self.options.path.clone());
        let path_shown = self.options.path.display();
        match blocking(self.options.work, move || files.clean(&path)).await? {
            Ok(0) => {}
            Ok(removed) => info!(path = %path_shown, removed, "temporary hosts files removed"),
            Err(cause) => warn!(path = %path_shown, %cause, "cannot remove temporary hosts files"),
        }
        Ok(())
    }

    /// When the next step towards `projection` is due; `None` if there is nothing to do. If the file already has the
    /// rendering, its new revision is published here.
    pub(super) fn due(&mut self, projection: &Projection) -> Option<Instant> {
        let revision = projection.revision();
        let next = self.schedule.next(revision).unwrap_or_else(Instant::now);
        let Some(state) = self.state else {
            return Some(next);
        };
        let floor = self.published.borrow().revision;
        if revision < floor {
            return None;
        }
        if state.rendering == Some(projection.rendered(&self.render_options))
            && self.offset == projection.serial_offset()
            && self.beside == self.own_entries_for(projection)
        {
            // Equal renderings have equal bytes: the change is in the file without a write.
            self.published.send_if_modified(|now| {
                let newer = revision > now.revision;
                now.revision = now.revision.max(revision);
                now.attempted = now.attempted.max(revision);
                newer
            });
            self.report_unchanged(revision);
            return None;
        }
        if keeps_present_content(state.foreign, revision) {
            self.report_unchanged(revision);
            return None;
        }
        // Setting up a cluster makes changes, too. The names of an earlier cluster must resolve until the import.
        if state.others && projection.position().rendered_with_comments == Revision::default() {
            self.published.send_if_modified(|now| {
                let newer = revision > now.revision;
                if newer {
                    (now.revision, now.attempted) = (revision, revision);
                    (now.error, now.warnings) = (None, vec![KEPT.to_owned()]);
                }
                newer
            });
            self.report_unchanged(revision);
            return None;
        }
        Some(next)
    }

    /// The value of `beside` after an attempt that begins now.
    fn own_entries_for(&self, projection: &Projection) -> Option<(ResolverEntries, Revision)> {
        let entries = self.options.entries.borrow();
        let has_owners = !entries.is_empty() || projection.has_followed_records();
        has_owners.then(|| (entries.clone(), projection.revision()))
    }

    /// Reports a revision that needs no write. Before the first one, the file has no names of this cluster.
    fn report_unchanged(&self, revision: Revision) {
        let Some(written) = &self.options.written else {
            return;
        };
        written.send_if_modified(|now| {
            let is_new = now.as_ref().is_none_or(|now| now.revision < revision);
            if is_new {
                let names = now.take().map(|now| now.names).unwrap_or_default();
                *now = Some(crate::Written { revision, names });
            }
            is_new
        });
    }

    /// Takes the step that is due.
    pub(super) async fn step(&mut self, projection: Arc<Projection>) -> Result<(), PublishError> {
        let began = Instant::now();
        let revision = projection.revision();
        let done = match self.state {
            None => self.inspect(revision).await?,
            Some(state) => self.write(state, projection, Arc::default()).await?,
        };
        // Reading alone must not delay the first write.
        if let Some(succeeded) = done {
            if succeeded {
                self.options.durations.observe(began.elapsed());
            }
            self.schedule.ended(revision, began, succeeded);
        }
        Ok(())
    }

    /// The last step before a stop: writes the file without the rows of the shared list. A file stays as it is unless the
    /// last attempt has succeeded. The next start writes all rows again, as for any file that differs from its rendering.
    pub(super) async fn leave_to_list(
        &mut self,
        projection: Arc<Projection>,
    ) -> Result<(), PublishError> {
        let (Some(state), Some(listed)) = (self.state, &self.options.listed) else {
            return Ok(());
        };
        let listed = Arc::clone(&listed.borrow());
        let is_behind = projection.revision() < self.published.borrow().revision;
        if listed.is_empty() || state.rendering.is_none() || is_behind {
            return Ok(());
        }
        self.write(state, projection, listed).await.map(drop)
    }

    /// Treats a file that is ahead of this node as that of another cluster. It stays until the first change.
    pub(super) fn forget_revision(&mut self) {
        let is_ahead = self.published.borrow().ahead;
        let Some(state) = self.state.filter(|_| is_ahead) else {
            return;
        };
        self.state = Some(FileState {
            header: None,
            rendering: None,
            foreign: true,
            others: true,
            ..state
        });
        self.published.send_modify(|now| {
            let (path, file) = (now.path.display(), now.revision);
            warn!(%path, %file, "the hosts file is from an earlier cluster with the same id: the next change replaces it");
            now.revision = Revision::default();
            now.attempted = Revision::default();
            now.ahead = false;
            now.sha256 = None;
        });
    }

    /// Makes a complete attempt due at once, because the cause of the last failures is gone.
    pub(super) fn retry_now(&mut self) {
        self.schedule = WriteSchedule::new(self.options.debounce);
        if let Some(state) = &mut self.state {
            state.rendering = None;
        }
    }

    pub(super) fn next_check(&self) -> Instant {
        self.next_check
    }

    /// Checks whether another process has changed the file; if so, a new write is due.
    pub(super) async fn check(&mut self) -> Result<(), PublishError> {
        self.next_check = crate::next_tick(self.options.work, self.options.check_every);
        if let Some(old) = self.undone.take_if(|edit| edit.is_old()) {
            let warning = old.warning(&self.options.path);
            self.published
                .send_modify(|now| now.warnings.retain(|text| *text != warning));
        }
        let Some(state) = self.state.filter(|state| state.rendering.is_some()) else {
            return Ok(()); // A step is due anyway.
        };
        let (files, path) = (self.files.clone(), self.options.path.clone());
        let (cluster, mode) = (self.options.cluster, self.options.mode);
        let found = blocking(self.options.work, move || match files.mark(&path) {
            Ok(mark) if mark.is_some() && mark == state.mark => Found::Untouched,
            // Others may write their own lines: the next step compares the block.
            _ if mode == Mode::Block => Found::Touched,
            _ => match current_file::read(&*files, &path) {
                Ok(None) => Found::Changed("the hosts file was removed by another process"),
                Ok(Some((mark, bytes)))
                    if current_file::rendering(&bytes, cluster) == state.header =>
                {
                    Found::Same(mark)
                }
                Ok(Some(_)) => Found::Changed("the hosts file was changed by another process"),
                Err(_) => Found::Changed("the hosts file cannot be read"),
            },
        })
        .await?;
        let path = self.options.path.display();
        let retries = self.other_failures().next().is_some() && Instant::now() >= self.next_retry;
        self.state = Some(match found {
            Found::Untouched if !retries => state,
            Found::Untouched | Found::Touched => FileState {
                rendering: None,
                ..state
            },
            Found::Same(mark) => {
                debug!(%path, "the hosts file was touched, its contents are the same");
                FileState {
                    mark: Some(mark),
                    ..state
                }
            }
            Found::Changed(what) => {
                warn!(%path, "{what}: it is written again");
                self.published.send_modify(|now| now.repairs += 1);
                FileState {
                    header: None,
                    mark: None,
                    inside: None,
                    rendering: None,
                    foreign: false,
                    others: false,
                }
            }
        });
        Ok(())
    }

    /// The warnings about the servers file and the aliases.
    fn other_failures(&self) -> impl Iterator<Item = String> {
        let servers = self.servers.iter().filter_map(Writer::warning);
        servers.chain(self.aliases_failure.clone())
    }

    /// Reads the file. The revision of a rendering of this cluster is the minimum: nothing older will be written.
    async fn inspect(&mut self, revision: Revision) -> Result<Option<bool>, PublishError> {
        let (files, path) = (self.files.clone(), self.options.path.clone());
        let (cluster, mode) = (self.options.cluster, self.options.mode);
        let had_block = self.had_block;
        let found = blocking(self.options.work, move || {
            current_file::inspect(&*files, &path, cluster, mode, had_block)
        })
        .await?;
        let present = match found {
            Ok(present) => present,
            Err(failure) => {
                self.attempt_failed(revision, failure.report());
                return Ok(Some(false));
            }
        };
        self.had_block |= present.is_some_and(|present| present.block);
        let foreign = present.is_some_and(|present| present.foreign);
        self.state = Some(FileState {
            header: present.and_then(|present| present.header),
            mark: present.map(|present| present.mark),
            inside: None,
            rendering: None,
            foreign,
            others: foreign && present.is_some_and(|present| present.sha256.is_some()),
        });
        self.published.send_modify(|now| {
            if let Some(CurrentFile {
                sha256,
                header,
                ours: Some(floor),
                ..
            }) = present
            {
                now.revision = now.revision.max(floor);
                now.attempted = now.attempted.max(floor);
                now.sha256 = sha256.map(|sha256| FileHash::known(sha256, header));
            }
            now.ahead = now.revision > revision;
            if now.ahead || keeps_present_content(foreign, revision) {
                // Otherwise the error stays until the next write succeeds.
                now.error = None;
            }
            if now.ahead {
                let (path, file) = (now.path.display(), now.revision);
                info!(%path, %file, node = %revision, "the hosts file is {AHEAD}");
            }
        });
        Ok(None)
    }

    /// Makes the commit of a new revision durable if the node may have to decide alone. A node that lost the commit in a
    /// crash would find a file that is ahead, and could move no name in it before it has a majority again.
    async fn flush_commit(&self, projection: &Projection) -> Result<(), PublishError> {
        let is_new = projection.revision() > self.published.borrow().attempted;
        let is_needed = is_new && projection.policy_hosts().any(|host| host.needs_no_quorum());
        let Some(log) = self.options.log.as_ref().filter(|_| is_needed) else {
            return Ok(());
        };
        let flushed = timeout(COMMIT_FLUSH_WAIT, log.flush()).await;
        flushed.unwrap_or(Ok(())).map_err(PublishError::Log)
    }

    /// Renders `projection` without the `listed` rows, and replaces the file.
    async fn write(
        &mut self,
        state: FileState,
        projection: Arc<Projection>,
        listed: Arc<[HostFields]>,
    ) -> Result<Option<bool>, PublishError> {
        self.flush_commit(&projection).await?;
        let revision = projection.revision();
        let rendering = projection.rendered(&self.render_options);
        let offset = projection.serial_offset();
        let beside = self.own_entries_for(&projection);
        let own_entries = beside.clone().unwrap_or_default().0;
        let began = Instant::now();
        let mut attempt = Attempt {
            files: self.files.clone(),
            path: self.options.path.clone(),
            mode: self.options.mode,
            cluster: self.options.cluster,
            render_options: self.render_options,
            projection: Arc::clone(&projection),
            header: state.header,
            mark: state.mark,
            inside: state.inside,
            had_block: self.had_block,
        };
        let mut last = self.rendering.take();
        let site = self.options.site.clone();
        // Without a reader, names that a large change has replaced would be freed on this thread.
        let has_reader = self.options.written.is_some();
        let (mut servers, alias_file) = (self.servers.take(), self.options.alias_file.clone());
        let job = move || {
            if attempt.projection.has_policies() || !own_entries.is_empty() {
                let view = attempt.projection.for_resolver(site.as_ref(), &own_entries);
                attempt.projection = Arc::new(view);
            }
            // The hosts file is the main output, so a failure of these does not hold it back.
            let (files, hosts) = (&*attempt.files, &*attempt.projection);
            let has_routes = servers
                .as_mut()
                .is_some_and(|it| it.update(files, hosts, true));
            let short = servers
                .as_ref()
                .map(Writer::short_names)
                .unwrap_or_default();
            let second_file = alias_file.as_ref();
            let mut aliases =
                second_file.map_or(Ok(false), |file| file.set_aliases(files, hosts, &short));
            let entries = attempt.entries();
            let names = has_reader.then(|| attempt.names());
            let lines = dns::without_node::followed_aliases(hosts);
            if !lines.is_empty() || !listed.is_empty() {
                let view = hosts.clone().with_rows(&lines).without_listed(&listed);
                attempt.projection = Arc::new(view);
            }
            let result = attempt.run(&mut last);
            // Other hosts than those in the block would give a name two addresses.
            if let (Ok(_), Some(file), Some(block)) = (&result, second_file, &last) {
                let repeated = file.set_hosts(&*attempt.files, block);
                aliases = aliases.and_then(|has_aliases| Ok(repeated? || has_aliases));
            }
            (entries, names, last, result, servers, has_routes, aliases)
        };
        let (entries, names, last, result, servers, has_routes, aliases) =
            blocking(self.options.work, job).await?;
        (self.rendering, self.servers) = (last, servers);
        self.undone.take_if(|edit| edit.is_replaced(&projection));
        let written = result
            .as_ref()
            .ok()
            .and_then(|result| result.written.as_ref());
        if let Some(edit) = written.and_then(|written| written.undone.as_ref()) {
            self.undone = Some(UndoneEdit::new(edit.name.clone(), &projection));
        }
        self.until_reserved(&projection).await;
        let has_routes = self.add_tested_routes(projection, began).await? || has_routes;
        let is_written = result.as_ref().is_ok_and(|it| it.written.is_some());
        if !is_written && (has_routes || aliases == Ok(true)) {
            // Hooks run for writes: dnsmasq must read the other files, also if the hosts file is the same.
            self.published.send_modify(|now| now.writes += 1);
        }
        self.aliases_failure = aliases.err();
        self.next_retry = Instant::now() + OTHER_FILES_RETRY;
        // Without a notification: the result of the attempt follows at once.
        self.published.send_if_modified(|now| {
            now.entries = Some(entries);
            false
        });
        match result {
            Ok(result) => {
                // Another content at the same revision is no damage then.
                let has_moved =
                    self.offset != offset || self.beside != beside || self.options.listed.is_some();
                self.offset = offset;
                self.beside = beside;
                let header = state.header.filter(|_| !has_moved);
                self.attempt_succeeded(FileState { header, ..state }, revision, rendering, result);
                if let (Some(written), Some(names)) = (&self.options.written, names) {
                    written.send_replace(Some(crate::Written { revision, names }));
                }
                Ok(Some(true))
            }
            Err(WriteFailure::BlockAppeared) => {
                self.state = None;
                Ok(None)
            }
            Err(failure) => {
                // After some errors the content of the file is unknown. If a block may still appear in it, its revision
                // must be read before anything is written.
                let known = self.had_block || self.options.mode == Mode::Whole;
                let is_block = self.options.mode == Mode::Block;
                self.state = known.then_some(FileState {
                    rendering: None,
                    header: state.header.filter(|_| is_block),
                    others: state.others && is_block,
                    ..state
                });
                self.schedule.costly(failure.is_costly());
                self.attempt_failed(revision, failure.report());
                Ok(Some(false))
            }
        }
    }

    fn attempt_succeeded(
        &mut self,
        state: FileState,
        revision: Revision,
        rendering: Revision,
        result: AttemptResult,
    ) {
        let path = self.options.path.display();
        let AttemptResult {
            header,
            hash,
            mark,
            inside,
            written,
            shadows,
        } = result;
        self.had_block |= self.options.mode == Mode::Block;
        self.state = Some(FileState {
            header: Some(header),
            mark,
            inside,
            rendering: Some(rendering),
            foreign: false,
            others: false,
        });
        let known = self.published.borrow().revision;
        let (mut writes, mut repairs) = (0, 0);
        if let Some(written) = written {
            writes = 1;
            debug!(%path, %revision, %rendering, bytes = written.bytes, "hosts file written");
            repairs = u64::from(written.repaired);
            self.log_replacement(state, known, rendering, &written);
            // A full disk has a warning of its own, which ends with it.
            let in_place = written
                .in_place
                .filter(|cause| cause.kind() != ErrorKind::StorageFull);
            self.in_place = in_place.map(|cause| {
                format!(
                    "the file is overwritten in place ({cause}), and readers may see a part of it: mount its directory \
                     instead of the file"
                )
            });
            self.not_flushed = written.not_flushed.map(|cause| {
                format!(
                    "the file is written, but its directory cannot be flushed ({cause}): after a power cut, the old \
                     file may be back until the node has started; check the disk and the kernel log"
                )
            });
        }
        let warnings = self.in_place.clone().into_iter();
        let warnings = warnings.chain(self.not_flushed.clone());
        let warnings = warnings.chain(self.other_failures());
        let undone = self
            .undone
            .iter()
            .map(|edit| edit.warning(&self.options.path));
        let warnings = warnings.chain(undone);
        let warnings: Vec<_> = warnings.chain(shadowed(&shadows)).collect();
        self.published.send_modify(|now| {
            now.revision = now.revision.max(revision);
            now.ahead = false;
            now.attempted = now.attempted.max(revision);
            // The hash of an unchanged file may have been calculated before.
            if now.sha256.as_ref() != Some(&hash) {
                now.sha256 = Some(hash);
            }
            now.writes += writes;
            now.repairs += repairs;
            for new in warnings.iter().filter(|text| !now.warnings.contains(text)) {
                warn!(%path, "{new}");
            }
            now.warnings = warnings;
            now.other_lines_warning = shadowed(&shadows);
            now.servers_error = self
                .servers
                .as_ref()
                .and_then(|servers| servers.error.clone());
            if now.error.take().is_some() {
                info!(%path, %revision, "the hosts file is up to date again");
            }
        });
    }

    fn log_replacement(
        &self,
        state: FileState,
        known: Revision,
        rendering: Revision,
        written: &Written,
    ) {
        let path = self.options.path.display();
        if let Some(copy) = &written.copy {
            info!(%path, copy = %copy.display(), "added a block to the hosts file; the original is kept as a copy");
        } else if state.others {
            warn!(%path, "replaced lines that this cluster had not written");
        } else if written.repaired {
            warn!(%path, "the block was changed by another process: it is written again");
        } else if state.header.is_some() && rendering <= known {
            // Only at the start: damage that kept its hash, other options, another site or another version.
            warn!(%path, %rendering, "repaired the hosts file: it differed from the rendering of its revision");
        }
    }

    fn attempt_failed(&self, revision: Revision, text: String) {
        self.published.send_modify(|now| {
            // An error is logged once, not at every attempt.
            if now.error.as_ref() != Some(&text) {
                error!(path = %now.path.display(), %revision, error = text, "cannot write the hosts file");
            }
            now.attempted = now.attempted.max(revision);
            now.failures += 1;
            now.error = Some(text);
        });
    }
}

/// The warning about a file whose content is not yet that of this cluster.
const KEPT: &str = "the hosts file keeps the names that it had before this cluster, until the first change of hosts";

/// Whether the present content stays: before the first change, an empty rendering must not replace it.
fn keeps_present_content(foreign: bool, revision: Revision) -> bool {
    foreign && revision == Revision::default()
}

/// The result of a check.
enum Found {
    /// The metadata is unchanged.
    Untouched,
    /// The metadata changed; in a shared file, perhaps only because of lines of others.
    Touched,
    /// The metadata changed, the bytes did not.
    Same(FileMark),
    /// The content changed, as the text says.
    Changed(&'static str),
}

/// The warning about names that have a further address outside the block.
fn shadowed(shadows: &Shadows) -> Option<String> {
    let shown = shadows.shown.iter().take(SHADOWS_SHOWN);
    let shown: Vec<_> = shown
        .map(|(line, name)| format!("{} (line {line})", name.as_str()))
        .collect();
    let rest = match shadows.total.checked_sub(shown.len())? {
        0 if shown.is_empty() => return None,
        0 => String::new(),
        rest => format!(" and {rest} more"),
    };
    Some(format!(
        "other lines of the hosts file give names a further address; remove the names from these lines: {}{rest}",
        shown.join(", ")
    ))
}

/// Runs blocking work on a thread, or here.
async fn blocking<T: Send + 'static>(
    work: Work,
    job: impl FnOnce() -> T + Send + 'static,
) -> Result<T, PublishError> {
    run_blocking(work, job)
        .await
        .map_err(PublishError::Panicked)
}
