//! Reads the own entries of the resolver beside this node: watches its files, and reads those that have changed.
//! The resolver check gets each reading, and so does the follower, if there is one.

use std::convert::Infallible;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use cluster::tasks::PartResult;
use dns::samples::Hosts;
use dnsmasq::Settings;
use entries::Syntax;
use following::{Entries, EntryList, Location};
use futures::future::OptionFuture;
use hosts::{Owner, ResolverEntries};
use monitoring::resolver::ResolverState;
use node_config::config::Config;
use publish::file_watch::{FileWatch, Writers};
use publish::resolver_settings::ResolverSettings;
use publish::root::{self, Returns};
use publish::unbound::Places;
use publish::unbound::settings::Settings as UnboundSettings;
use publish::{Mode, Work};
use raft_store::blocking::run_blocking;
use tokio::sync::watch;
use tokio::task::JoinError;
use tokio::time::sleep;

use super::dnsmasq_files::{DnsmasqFiles, file, gap};
use super::job::Job;
use super::pause::unless_paused;
use super::readings::{Loading, Readings, Source};
use super::text::{Extent, Texts};
use super::{Followers, Target, entry_files};
use crate::own_entries::OwnEntries;
use crate::sharing::{MarkerReader, PIHOLE_ACTIVE_TIME};
use dns_server::{hosts_path, local_resolver};

/// The task of a node beside a dnsmasq or an Unbound.
pub struct LocalResolver {
    followers: Followers,
    files: Files,
    data_dir: Arc<Path>,
    own_entries: OwnEntriesSender,
    /// `None` without `follow.resolver`.
    followed: Option<(Target, Readings)>,
    /// `None` without `follow.allow_edits`.
    job: Option<Job>,
}

type OwnEntriesSender = watch::Sender<Option<Arc<OwnEntries>>>;

enum Files {
    Dnsmasq(
        Box<DnsmasqFiles>,
        watch::Receiver<Option<Arc<ResolverSettings>>>,
    ),
    Unbound(Places, Option<Box<UnboundSettings>>, Texts),
}

impl LocalResolver {
    /// `None` if the node reads no files of a resolver. Call it before the publisher starts: it tells `view` whether the
    /// resolver is followed.
    ///
    /// `root` is the directory with `etc`, and `settings` has those of a dnsmasq. `check` is the state of the resolver check.
    pub fn new(
        followers: &Followers,
        config: &Config,
        root: &Path,
        settings: watch::Receiver<Option<Arc<ResolverSettings>>>,
        view: watch::Sender<ResolverEntries>,
        own_entries: OwnEntriesSender,
        check: Option<watch::Sender<ResolverState>>,
    ) -> Option<Self> {
        let mut followed = None;
        let mut extent = Extent::Beginning;
        if config.follow.resolver
            && let Some(address) = config.resolver
        {
            let owner = Owner::of_resolver(&config.name);
            let readings = Readings::new(owner.clone(), view, followers.handles.work);
            let target = Target {
                owner,
                router: None,
                site: config.site.clone(),
                address,
            };
            followed = Some((target, readings));
            extent = Extent::Whole;
        }
        let has_files = matches!(hosts_path(config), Hosts::File | Hosts::LocalData)
            && local_resolver(config).is_some();
        if !has_files && followed.is_none() {
            own_entries.send_replace(Some(Arc::default()));
            return None;
        }

        let texts = Texts::new(extent);
        let files = match config.unbound.clone() {
            Some(places) => Files::Unbound(places, None, texts),
            None => {
                let files = DnsmasqFiles {
                    markers: followers.marker_reader(config),
                    ..dnsmasq_files(config, root, texts)
                };
                Files::Dnsmasq(Box::new(files), settings)
            }
        };
        let has_job = followed.is_some() && config.follow.allow_edits;
        Some(Self {
            followers: followers.clone(),
            files,
            data_dir: config.data_dir.as_path().into(),
            own_entries,
            followed,
            job: has_job.then(|| Job::new(root, followers, check)),
        })
    }

    /// Whether the cluster follows the entries.
    pub const fn is_followed(&self) -> bool {
        self.followed.is_some()
    }

    /// Reads the files after each change.
    ///
    /// # Errors
    /// A thread has panicked.
    pub async fn run(self) -> PartResult {
        let work = self.followers.handles.work;
        let Some((target, readings)) = self.followed else {
            let Err(cause) = poll(
                self.files,
                self.data_dir,
                self.own_entries,
                None,
                None,
                work,
            )
            .await;
            return Err(cause.into());
        };
        let mut job = self.job;
        if let Some(job) = &mut job {
            job.pass_report(&readings).await?;
        }
        let writer = self.followers.write(target, &readings);
        let Err(cause) = tokio::select! {
            biased;
            ended = poll(self.files, self.data_dir, self.own_entries, Some(readings), job, work) => ended,
            ended = writer => ended,
        };
        Err(cause.into())
    }
}

async fn poll(
    mut files: Files,
    data_dir: Arc<Path>,
    own_entries: OwnEntriesSender,
    mut readings: Option<Readings>,
    mut job: Option<Job>,
    work: Work,
) -> Result<Infallible, JoinError> {
    if let Files::Dnsmasq(_, settings) = &mut files {
        // It gets a first value, or its sender is dropped.
        _ = settings.changed().await;
    }
    let mut source = Arc::<Source>::default();
    let mut root = Returns::from_now();
    let interval = if readings.is_some() {
        INTERVAL
    } else {
        UNFOLLOWED_INTERVAL
    };
    let mut watch = FileWatch::new(work, Writers::Close, interval);
    loop {
        watch.settle().await;
        // Without the root service, a file that is out of reach would seem unreadable.
        while root::is_absent() {
            root.next().await;
        }
        let data_dir = Arc::clone(&data_dir);
        let report_path = job.as_ref().map(|job| job.report_path().to_owned());
        let read = move || {
            let reading = unless_paused(&data_dir, || files.read());
            let mut paths = files.watched();
            paths.extend(report_path);
            watch.set_paths(paths);
            (reading, files, watch)
        };
        let reading;
        (reading, files, watch) = run_blocking(work, read).await?;
        // No event tells the end of a pause.
        let Some(changed) = reading else {
            sleep(INTERVAL).await;
            continue;
        };
        let has_changed = changed.is_some();
        if let Some(changed) = changed {
            own_entries.send_replace(Some(Arc::clone(&changed.own)));
            if readings.is_some() {
                source = Arc::new(changed);
            }
        }

        let mut needs_timer = false;
        if let Some(readings) = &mut readings {
            readings.note(Arc::clone(&source)).await?;
            needs_timer = !readings.is_confirmed();
            if let Some(job) = &mut job {
                if has_changed && let Some(entries) = readings.entries() {
                    let find = move || entry_files::of_own_machine(&entries);
                    readings.set_files(run_blocking(work, find).await?);
                }
                job.pass_report(readings).await?;
                job.request_if_due(has_changed).await;
                needs_timer |= job.is_pending();
            }
        }

        // The steps of a Pi-hole and of its keeper are told apart by the time between two readings.
        let is_paced = files.markers().is_some_and(|markers| {
            !markers.is_at_rest() || !watch.is_quiet_for(PIHOLE_ACTIVE_TIME)
        });
        tokio::select! {
            biased;
            () = sleep(INTERVAL), if needs_timer || is_paced => {}
            () = watch.changed(), if !is_paced => {}
            Some(()) = files.until_other_settings(), if !is_paced => {}
            Some(()) = OptionFuture::from(job.as_mut().map(Job::until_reported)) => {}
            () = root.next() => {}
        }
    }
}

/// The keys of the entries that a node with `config` would follow in the present files. `settings` are those of a dnsmasq.
/// Blocks.
///
/// It has none if those files are invalid. The follower reports that.
pub fn followed_keys(config: &Config, settings: &Settings, is_pihole: bool) -> Vec<String> {
    let texts = Texts::new(Extent::Whole);
    let source = if let Some(places) = config.unbound.clone() {
        Files::Unbound(places, None, texts).read()
    } else {
        let mut files = DnsmasqFiles {
            ignores_start: true,
            ..dnsmasq_files(config, Path::new("/"), texts)
        };
        files.read(&ResolverSettings {
            settings: settings.clone(),
            is_pihole,
            ..ResolverSettings::default()
        })
    };
    let lists = source.and_then(|source| source.lists).unwrap_or_default();
    let rows = Entries::of(&lists).unwrap_or_default().rows;
    let own = rows
        .iter()
        .filter(|entry| !continues_wildcard(entry, &rows));
    own.flat_map(|entry| following::keys(&entry.fields))
        .collect()
}

/// Whether `entry` repeats a wildcard of its own line below a host. It ends with that line, even if the host is generated.
fn continues_wildcard(entry: &following::Entry, all: &[following::Entry]) -> bool {
    let domain = &entry.fields.hostname;
    let is_above = |other: &following::Entry| {
        other.group == entry.group
            && other.place == entry.place
            && other.fields.data.is_wildcard()
            && other.fields.hostname != *domain
            && dns::is_within(domain.as_str(), other.fields.hostname.as_str())
    };
    entry.fields.data.is_wildcard() && all.iter().any(is_above)
}

fn dnsmasq_files(config: &Config, root: &Path, texts: Texts) -> DnsmasqFiles {
    DnsmasqFiles {
        root: root.to_owned(),
        container: config.container().cloned(),
        host_name: rustix::system::uname().nodename().to_string_lossy().into(),
        hosts_file: config.hosts_path.clone(),
        own_paths: own_paths(config),
        shares_list: config.shared_list.is_some(),
        texts,
        ..DnsmasqFiles::default()
    }
}

impl Files {
    /// The source; `None` if nothing has changed since the last call. Blocks.
    fn read(&mut self) -> Option<Source> {
        match self {
            Self::Dnsmasq(files, settings) => {
                let found = settings.borrow_and_update().clone();
                match found {
                    Some(found) => files.read(&found),
                    None => files.read_without_settings(),
                }
            }
            Self::Unbound(places, last, texts) => {
                if last.as_ref().is_some_and(|last| !last.is_changed()) {
                    return None;
                }
                let settings =
                    UnboundSettings::read_mounted(&places.settings, &places.mounts, None);
                Some(read_unbound(last.insert(Box::new(settings)), texts))
            }
        }
    }

    /// The paths of the last reading. Blocks.
    fn watched(&self) -> Vec<PathBuf> {
        match self {
            Self::Dnsmasq(files, settings) => {
                let found = settings.borrow().clone();
                files.watched(found.as_deref())
            }
            Self::Unbound(_, last, _) => {
                let paths = last.iter().flat_map(|last| last.paths());
                paths.map(PathBuf::from).collect()
            }
        }
    }

    fn markers(&self) -> Option<&MarkerReader> {
        match self {
            Self::Dnsmasq(files, _) => files.markers.as_ref(),
            Self::Unbound(..) => None,
        }
    }

    /// Waits until the node has found other settings of dnsmasq; `None` if it looks for none.
    async fn until_other_settings(&mut self) -> Option<()> {
        match self {
            Self::Dnsmasq(_, settings) => settings.changed().await.ok(),
            Self::Unbound(..) => None,
        }
    }
}

/// No file tells when Unbound has reloaded.
fn read_unbound(settings: &mut UnboundSettings, texts: &mut Texts) -> Source {
    let mut source = Source {
        loading: Loading::Answered,
        ..Source::default()
    };
    let mut lists = Vec::<EntryList>::new();
    texts.begin_walk();
    for path in settings.paths() {
        match texts.read(path, Syntax::Unbound) {
            Ok(Some(text)) => lists.push(file(path, Syntax::Unbound, &text).into()),
            Ok(None) => {}
            Err(cause) => _ = source.gap.get_or_insert_with(|| gap(path, &cause)),
        }
    }
    if let Some(why) = &settings.problem {
        source.gap.get_or_insert(Location::Settings.incomplete(why));
    }

    let lines = std::mem::take(&mut settings.lines);
    source.own = Arc::new(OwnEntries::of_unbound(&lines, &lists));
    source.lists = Some(lists);
    source
}

/// The files and directories that only the node writes.
fn own_paths(config: &Config) -> Vec<PathBuf> {
    let mut paths = Vec::new();
    if config.hosts_mode == Mode::Whole {
        paths.push(config.hosts_path.clone());
    }
    paths.extend(
        config
            .leases
            .iter()
            .filter_map(|leases| leases.path.clone()),
    );
    paths.extend(config.reservations.clone());
    paths
}

/// The time between two looks at the metadata without inotify, and while a reading or the job needs another one. A new CNAME of Pi-hole must be committed before its restart ends.
const INTERVAL: Duration = Duration::from_millis(400);

/// The same if only warnings depend on the files.
const UNFOLLOWED_INTERVAL: Duration = Duration::from_secs(1);
