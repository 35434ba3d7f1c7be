//! Watches the lease files.
//!
//! dnsmasq truncates its file and writes it again, so a read may see a part of it. A read counts if the metadata are
//! equal before and after it, its last line is complete, and the file has been unchanged for 200 ms. It counts earlier
//! if it lacks no address of the last one: while many devices ask, the file is never unchanged for that long.

use super::Leases;
use cluster::tasks::PartResult;
use dnsmasq::{PathOption, Switch};
use futures::future::{try_join, try_join_all};
use leases::{FILE_BYTES_MAX, InvalidFile, KEA_SUFFIXES, LeaseFile, Source};
use publish::file_watch::{FileWatch, Writers};
use publish::resolver_settings::ResolverSettings;
use publish::{FileMark, Files};
use raft_store::blocking::run_blocking;
use std::collections::BTreeSet;
use std::fmt::Display;
use std::io::{self, BufRead as _, BufReader, ErrorKind, Read, Seek, SeekFrom};
use std::net::Ipv4Addr;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch::Receiver;
use tokio::time::{Instant, sleep};

/// How much of a lease file was read.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Found {
    /// All of it, or there is none.
    Whole,
    /// Only the end of a journal. The text is a warning.
    Cut(String),
    /// The last leases stay. The text has the path and the next step.
    Problem(String),
}

type Settings = Receiver<Option<Arc<ResolverSettings>>>;

impl Leases {
    /// Keeps the leases of all files in the table.
    pub(super) async fn watch_files(&self, settings: Settings) -> PartResult {
        let paths = self.paths.iter().enumerate();
        let known =
            try_join_all(paths.map(|(index, path)| self.watch_file(index, path, &settings)));
        try_join(known, self.watch_moved_file(settings.clone())).await?;
        Ok(())
    }

    /// Follows the `dhcp-leasefile` in the present settings of dnsmasq, if the configuration lacks that file.
    async fn watch_moved_file(&self, mut changes: Settings) -> PartResult {
        let moved = |found: &Option<Arc<ResolverSettings>>| {
            let settings = &found.as_ref().filter(|it| it.settings.has_dhcp())?.settings;
            let path = PathBuf::from(settings.lease_file()?);
            (path.is_absolute() && !self.paths.contains(&path)).then_some(path)
        };
        let (index, settings) = (self.paths.len(), changes.clone());
        loop {
            let path = moved(&changes.borrow_and_update());
            let watching = async {
                match &path {
                    Some(path) => self.watch_file(index, path, &settings).await,
                    None => std::future::pending().await,
                }
            };
            // The settings end with the node, or are not read at all.
            let is_changed = async { changes.wait_for(|found| moved(found) != path).await.is_ok() };
            tokio::select! {
                ended = watching => return ended,
                true = is_changed => {}
            }
            if path.is_some() {
                let (mut state, now) = (self.lock().await, self.now());
                state.table.set_file(index, LeaseFile::default(), now);
                state.found.remove(&index);
                self.changed.notify_one();
            }
        }
    }

    async fn watch_file(&self, index: usize, path: &Path, settings: &Settings) -> PartResult {
        let is_configured = self.config.files.is_some();
        let (mut file, mut was_stale) = (WatchedFile::new(path, is_configured), false);
        let mut settings = settings.clone();
        let mut watch = FileWatch::new(self.work, Writers::KeepOpen, INTERVAL);
        loop {
            // With `leasefile-ro`, dnsmasq no longer writes its file. A script may write another one.
            let is_stale = settings.borrow_and_update().as_ref().is_some_and(|found| {
                let mut named = found.settings.paths_of(PathOption::LeaseFile);
                found.settings.is_on(Switch::LeasefileRo)
                    && (!is_configured || named.any(|named| named == path))
            });
            if std::mem::replace(&mut was_stale, is_stale) != is_stale {
                file = WatchedFile::new(path, is_configured);
            }
            let files = Arc::clone(&self.files);
            let poll = move || {
                let look = file.look(&*files);
                watch.set_paths(file.parts().collect());
                (look, file, watch)
            };
            let look;
            (look, file, watch) = run_blocking(self.work, poll).await?;
            if let Some((found, content)) = look.news {
                let (mut state, now) = (self.lock().await, self.now());
                let update = move || {
                    if let Some(mut content) = content {
                        if is_stale
                            && matches!(content.source, Some(Source::Dnsmasq | Source::PiHole))
                        {
                            content = LeaseFile::default();
                        }
                        state.table.set_file(index, content, now);
                    }
                    state.found.insert(index, found);
                };
                run_blocking(self.work, update).await?;
                self.changed.notify_one();
            }
            if file.is_settled && watch.is_complete() {
                tokio::select! {
                    biased;
                    () = watch.changed() => {}
                    Ok(()) = settings.changed() => {}
                }
            } else {
                sleep(look.pause).await;
            }
            watch.settle().await;
        }
    }
}

/// One lease file, with the files that Kea has rotated.
struct WatchedFile {
    path: PathBuf,
    is_kea: bool,
    /// The last metadata, and when they were first seen.
    seen: Option<(Marks, Instant)>,
    /// Whether the content for `seen` is final.
    is_settled: bool,
    /// The addresses in the last read that has counted.
    addresses: Option<BTreeSet<Ipv4Addr>>,
    /// The first read counts early only from then on: the table cannot tell the leases that it has missed from new ones.
    impatient_from: Instant,
    absent_interval: Duration,
}

/// The metadata of each part, oldest first.
type Marks = Vec<Option<FileMark>>;

/// The result of one poll.
#[derive(Debug)]
struct Look {
    news: Option<(Found, Option<LeaseFile>)>,
    /// The time until the next poll.
    pause: Duration,
}

impl WatchedFile {
    fn new(path: &Path, is_configured: bool) -> Self {
        Self {
            path: path.to_owned(),
            is_kea: false,
            seen: None,
            is_settled: false,
            addresses: None,
            impatient_from: Instant::now() + FIRST_WAIT,
            absent_interval: match is_configured {
                true => CONFIGURED_INTERVAL,
                false => ABSENT_INTERVAL,
            },
        }
    }

    /// Polls once. Blocks on the disk.
    fn look(&mut self, files: &dyn Files) -> Look {
        self.try_look(files).unwrap_or_else(|cause| {
            let advice = match cause.kind() {
                ErrorKind::PermissionDenied => "add the user of the node to the group of the file",
                _ => "check the file",
            };
            Look {
                news: Some((self.problem(&cause, advice), None)),
                pause: self.absent_interval,
            }
        })
    }

    fn try_look(&mut self, files: &dyn Files) -> io::Result<Look> {
        let before = Instant::now();
        // After an error, the file counts as changed.
        let (seen, was_settled) = (self.seen.take(), std::mem::take(&mut self.is_settled));
        let marks = self.marks(files)?;
        let since = seen
            .filter(|(last, _)| *last == marks)
            .map(|(_, since)| since);
        let is_steady = since.is_some_and(|since| before >= since + STEADY_TIME);
        let since_or_now = since.unwrap_or_else(Instant::now);
        let exists = marks.last().is_some_and(Option::is_some);
        if exists {
            self.absent_interval = CONFIGURED_INTERVAL;
        }
        let mut news = None;
        if is_steady && was_settled {
            self.is_settled = true;
        } else {
            let content = self.read(files)?;
            // The parts differ, too, if the file has turned out to be of Kea.
            let is_whole = self.marks(files)? == marks;
            self.is_settled = is_whole && is_steady;
            news = match content {
                Ok((found, content))
                    if self.is_settled || (is_whole && self.loses_nothing(&content)) =>
                {
                    self.addresses = Some(content.leases.iter().map(|it| it.address).collect());
                    Some((found, Some(content)))
                }
                Err(cause) if self.is_settled => {
                    Some((self.problem(&cause, "check the file"), None))
                }
                _ => None,
            };
        }
        self.seen = Some((marks, since_or_now));
        let pause = match (self.is_settled, exists) {
            (false, _) => STEADY_TIME,
            (true, true) => INTERVAL,
            (true, false) => self.absent_interval,
        };
        Ok(Look { news, pause })
    }

    fn loses_nothing(&self, content: &LeaseFile) -> bool {
        let Some(last) = &self.addresses else {
            return Instant::now() >= self.impatient_from;
        };
        last.is_subset(&content.leases.iter().map(|it| it.address).collect())
    }

    /// The paths of the parts, oldest first.
    fn parts(&self) -> impl Iterator<Item = PathBuf> {
        let rotated = KEA_SUFFIXES.into_iter().filter(|_| self.is_kea);
        rotated.chain([""]).map(|suffix| {
            let mut path = self.path.clone().into_os_string();
            path.push(suffix);
            path.into()
        })
    }

    fn marks(&self, files: &dyn Files) -> io::Result<Marks> {
        self.parts().map(|path| files.mark(&path)).collect()
    }

    fn read(&mut self, files: &dyn Files) -> io::Result<Result<(Found, LeaseFile), InvalidFile>> {
        let (mut parts, mut is_cut) = (Vec::<Vec<u8>>::new(), false);
        for path in self.parts() {
            if let Some(file) = files.open(&path)? {
                let (bytes, is_too_large) = read_limited(file)?;
                is_cut |= is_too_large;
                parts.extend((!bytes.is_empty()).then_some(bytes));
            }
        }
        let Some(newest) = parts.last() else {
            return Ok(Ok((Found::Whole, LeaseFile::default())));
        };
        self.is_kea = leases::is_kea(newest);
        let mut content = match self.is_kea {
            true => leases::parse_kea(&parts.iter().map(Vec::as_slice).collect::<Vec<_>>()),
            false => leases::parse(newest),
        };
        if let Ok(LeaseFile { source, .. }) = &mut content
            && *source == Some(Source::Dnsmasq)
            && self.path.starts_with("/etc/pihole")
        {
            *source = Some(Source::PiHole);
        }
        Ok(match content {
            content if !is_cut => content.map(|content| (Found::Whole, content)),
            Ok(journal) if matches!(journal.source, Some(Source::Kea | Source::Isc)) => {
                let path = self.path.display();
                let warning = format!(
                    "the journal {path} is larger than 1 MiB, and its older entries are left out; if names are missing, \
                     use longer leases or a smaller range"
                );
                Ok((Found::Cut(warning), journal))
            }
            _ => Err(InvalidFile::TooLarge),
        })
    }

    fn problem(&self, why: &dyn Display, advice: &str) -> Found {
        let path = self.path.display();
        Found::Problem(format!(
            "cannot read the leases in {path}: {why}; {advice}, or name other `files` in [leases]"
        ))
    }
}

/// The bytes of a file, and whether it is too large. It then gives its first line and its last lines: a journal grows
/// with each renewal until its server cleans it up, and has the newest entries at its end.
fn read_limited(file: impl Read + Seek) -> io::Result<(Vec<u8>, bool)> {
    let (mut file, mut bytes) = (BufReader::new(file), Vec::new());
    let (size, limit) = (file.seek(SeekFrom::End(0))?, FILE_BYTES_MAX as u64);
    file.rewind()?;
    if size > limit {
        let mut header = file.by_ref().take(HEADER_BYTES_MAX);
        header.read_until(b'\n', &mut bytes)?;
        file.seek(SeekFrom::Start(size - limit + HEADER_BYTES_MAX))?;
        file.by_ref().take(limit).skip_until(b'\n')?;
    }
    let mut rest = file.take(limit - bytes.len() as u64);
    rest.read_to_end(&mut bytes)?;
    Ok((bytes, size > limit))
}

/// Several times the header of Kea.
const HEADER_BYTES_MAX: u64 = 1024;

/// Time between two polls of a file that inotify does not cover.
const INTERVAL: Duration = Duration::from_millis(500);

/// The same for a file that is absent or unreadable, if the configuration names it or it has existed.
const CONFIGURED_INTERVAL: Duration = Duration::from_secs(2);

/// The same for a usual place without a file.
const ABSENT_INTERVAL: Duration = Duration::from_secs(10);

/// How long a file must be unchanged before a lease that it lacks counts as gone.
const STEADY_TIME: Duration = Duration::from_millis(200);

/// How long the first read waits for a file that is unchanged.
const FIRST_WAIT: Duration = Duration::from_secs(1);

#[cfg(test)]
mod tests;
