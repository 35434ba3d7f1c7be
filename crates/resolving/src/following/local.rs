//! Follows the resolver beside this node: polls the metadata of its files, and reads those that have changed.

use std::convert::Infallible;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use cluster::tasks::PartResult;
use findings::faults::following::FollowFault;
use hosts::failover::Site;
use hosts::{Owner, ResolverEntries};
use migrate::entries::Syntax;
use node_config::config::Config;
use publish::resolver_settings::ResolverSettings;
use publish::unbound::Places;
use publish::unbound::settings::Settings as UnboundSettings;
use publish::{Mode, Work};
use raft_store::blocking::run_blocking;
use tokio::sync::watch;
use tokio::task::JoinError;
use tokio::time::sleep;

use super::dnsmasq_files::{DnsmasqFiles, file, gap};
use super::readings::{Loading, Readings, Source};
use super::text::Texts;
use super::{Followers, Target};

/// The task of a node with `follow.resolver`.
pub struct LocalResolver {
    followers: Followers,
    owner: Owner,
    site: Option<Site>,
    address: SocketAddr,
    readings: Readings,
    files: Files,
}

enum Files {
    Dnsmasq(
        Box<DnsmasqFiles>,
        watch::Receiver<Option<Arc<ResolverSettings>>>,
    ),
    Unbound(Places, Option<Box<UnboundSettings>>, Texts),
}

impl LocalResolver {
    /// `None` unless the resolver is followed. Call it before the publisher starts: it tells `view` so.
    ///
    /// `root` is the directory with `etc`, and `settings` has those of a dnsmasq.
    pub fn new(
        followers: &Followers,
        config: &Config,
        root: &Path,
        settings: watch::Receiver<Option<Arc<ResolverSettings>>>,
        view: watch::Sender<ResolverEntries>,
    ) -> Option<Self> {
        if !config.follow.resolver {
            return None;
        }
        let address = config.resolver?;
        let files = match config.unbound.clone() {
            Some(places) => Files::Unbound(places, None, Texts::default()),
            None => {
                let files = DnsmasqFiles {
                    root: root.to_owned(),
                    container: config.container().map(|own| own.container.clone()),
                    host_name: rustix::system::uname().nodename().to_string_lossy().into(),
                    own_paths: own_paths(config),
                    shares_list: config.shared_list.is_some(),
                    ..DnsmasqFiles::default()
                };
                Files::Dnsmasq(Box::new(files), settings)
            }
        };
        let owner = Owner::of_resolver(&config.name);
        Some(Self {
            readings: Readings::new(owner.clone(), view, followers.handles.work),
            followers: followers.clone(),
            owner,
            site: config.site.clone(),
            address,
            files,
        })
    }

    /// Follows the files.
    ///
    /// # Errors
    /// A thread has panicked.
    pub async fn run(self) -> PartResult {
        let target = Target {
            owner: self.owner,
            router: None,
            site: self.site,
            address: self.address,
        };
        let writer = self.followers.write(target, &self.readings);
        let Err(cause) = tokio::select! {
            biased;
            ended = poll(self.files, self.readings, self.followers.handles.work) => ended,
            ended = writer => ended,
        };
        Err(cause.into())
    }
}

async fn poll(
    mut files: Files,
    mut readings: Readings,
    work: Work,
) -> Result<Infallible, JoinError> {
    if let Files::Dnsmasq(_, settings) = &mut files {
        // It gets a first value, or its sender is dropped.
        _ = settings.changed().await;
    }
    let mut source = Arc::default();
    loop {
        let changed;
        (changed, files) = run_blocking(work, move || (files.read(), files)).await?;
        if let Some(changed) = changed {
            source = Arc::new(changed);
        }
        readings.note(Arc::clone(&source)).await?;
        sleep(INTERVAL).await;
    }
}

impl Files {
    /// The source; `None` if nothing has changed since the last call. Blocks.
    fn read(&mut self) -> Option<Source> {
        match self {
            Self::Dnsmasq(files, settings) => {
                let found = settings.borrow().clone();
                if let Some(found) = found {
                    return files.read(&found);
                }
                files.last = None;
                Some(Source {
                    gap: Some(FollowFault::Incomplete {
                        path: "its settings".to_owned(),
                        why: "the node finds none that name its files".to_owned(),
                    }),
                    ..Source::default()
                })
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
}

/// No file tells when Unbound has reloaded.
fn read_unbound(settings: &UnboundSettings, texts: &mut Texts) -> Source {
    let mut source = Source {
        loading: Loading::Answered,
        ..Source::default()
    };
    let mut files = Vec::new();
    texts.begin_walk();
    for path in settings.paths() {
        match texts.read(path, Syntax::Unbound) {
            Ok(Some(text)) => files.push(file(&path.to_string_lossy(), Syntax::Unbound, &text)),
            Ok(None) => {}
            Err(cause) => _ = source.gap.get_or_insert_with(|| gap(path, &cause)),
        }
    }
    if let Some(why) = settings.problem.clone() {
        let path = "its settings".to_owned();
        source
            .gap
            .get_or_insert(FollowFault::Incomplete { path, why });
    }
    source.files = Some(files);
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

/// The time between two looks at the metadata. A new CNAME of Pi-hole must be committed before its restart ends.
const INTERVAL: Duration = Duration::from_millis(400);
