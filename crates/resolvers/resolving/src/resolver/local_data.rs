//! Keeps the local data of Unbound equal to the names of the cluster (ADR 79). `publish::unbound` writes and sends them.

use super::compare::Comparer;
use super::{GRACE, LIVENESS};
use cluster::backoff::Backoff;
use cluster::tasks::PartResult;
use dns::View;
use dns::check::Path;
use findings::faults::resolver::Difference;
use hosts::{Hostname, Names};
use monitoring::resolver::ResolverState;
use publish::tick;
use publish::unbound::{Places, Writer};
use publish::{FileMark, Files, Published};
use raft_store::blocking::run_blocking;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;
use tokio::time::{Instant, sleep};

/// The task.
pub struct LocalDataWriter {
    /// The file and the control socket.
    pub places: Places,
    /// Has the names, and gets the user's lines.
    pub comparer: Arc<Comparer>,
    /// The state of the resolver check, which gets the cause of a failure.
    pub state: watch::Sender<ResolverState>,
    /// The second hosts file. It gets a text when the leases are known, or its sender is dropped.
    pub second_file: watch::Receiver<Option<String>>,
    /// The state of the hosts file.
    pub published: watch::Receiver<Published>,
    /// The file system.
    pub files: Arc<dyn Files>,
}

/// The least time between two changes of the local data.
const PAUSE: Duration = Duration::from_millis(50);

/// The paths on which the check finds that Unbound lacks local data.
const PATHS: [Path; 3] = [Path::HostsFile, Path::SecondFile, Path::DhcpServer];

/// The pauses before names are sent again that stay wrong.
const REPAIR_PAUSES: Backoff = Backoff::new(Duration::from_secs(5), Duration::from_mins(10));

impl LocalDataWriter {
    /// Follows the names, the leases, the settings of Unbound and its restarts.
    ///
    /// # Errors
    /// A thread has panicked.
    pub async fn run(mut self) -> PartResult {
        // Without the leases, the file would lose their names for a moment.
        _ = self.second_file.wait_for(Option::is_some).await;
        // A node that is behind its hosts file would bring old names back.
        _ = self
            .published
            .wait_for(|it| it.revision.get() > 0 && !it.ahead)
            .await;
        let comparer = Arc::clone(&self.comparer);
        let mut own = comparer.own.clone();
        let mut leases = comparer.leases.clone();
        let mut entries = comparer.entries.subscribe();
        let mut output = Output {
            writer: self.open().await?,
            files: Arc::clone(&self.files),
            places: self.places.clone(),
            static_zones: Arc::default(),
            socket_mark: None,
            file_mark: None,
            failure: None,
        };
        let mut repairs = Repairs::default();
        let mut has_new_names = true;
        let mut revision = None;
        loop {
            comparer.queries.delivery.lock().note_start();
            let view = comparer.view().await?;
            if has_new_names {
                revision = Some(view.0.projection.revision());
            }
            let wrong = WrongAnswers::of(&self.state.borrow(), &output.writer);
            let now = Instant::now();
            let update = move || {
                let is_repair = repairs.schedule(wrong, now, &mut output.writer);
                let (_, view) = &view;
                let is_reconfigured = output.update(view, has_new_names);
                (output, repairs, is_repair, is_reconfigured)
            };
            let (is_repair, is_reconfigured);
            (output, repairs, is_repair, is_reconfigured) =
                run_blocking(comparer.work, update).await?;
            if output.failure.is_some() {
                comparer.queries.delivery.lock().note_failure();
            } else {
                comparer.queries.delivery.lock().note_success();
            }
            // The check needs time to withdraw what it has reported before a long delivery.
            if now.elapsed() > GRACE {
                repairs.not_before = Some(Instant::now() + 2 * GRACE);
            }

            self.report(output.failure.clone());
            self.state.send_modify(|state| {
                state.settings_problem = output.writer.settings_problem();
                if output.writer.is_delivered() {
                    state.delivered = revision;
                }
            });
            if has_new_names || is_reconfigured {
                *comparer.queries.own_lines.lock() = output.writer.own_lines().into();
                *comparer.queries.static_zones.lock() = Arc::clone(&output.static_zones);
            }
            if is_reconfigured {
                comparer.queries.ask_all();
            }
            if is_repair {
                comparer.queries.again.notify_one();
                comparer
                    .queries
                    .wanted
                    .send_modify(|wanted| wanted.listed = true);
            }

            sleep(PAUSE).await;
            has_new_names = tokio::select! {
                biased;
                Ok(()) = self.published.changed() => true,
                Ok(()) = own.changed() => true,
                Ok(()) = leases.changed() => true,
                Ok(()) = entries.changed() => true,
                () = tick(comparer.work, LIVENESS) => false,
            };
        }
    }

    /// Waits until the file can be read.
    async fn open(&self) -> Result<Writer<View>, tokio::task::JoinError> {
        loop {
            let (files, places) = (Arc::clone(&self.files), self.places.clone());
            match run_blocking(self.comparer.work, move || Writer::open(&*files, &places)).await? {
                Ok(writer) => return Ok(writer),
                Err(cause) => self.report(Some(cause)),
            }
            sleep(LIVENESS).await;
        }
    }

    fn report(&self, failure: Option<Difference>) {
        self.state.send_modify(|state| {
            if let Some(cause) = failure
                .as_ref()
                .filter(|it| state.causes.get(&Path::HostsFile) != Some(it))
            {
                tracing::warn!(cause = cause.fact, "Unbound may lack changes");
            }
            for path in PATHS {
                state.set_cause(path, failure.clone());
            }
        });
    }
}

/// The writer, with what its last update has seen.
struct Output {
    writer: Writer<View>,
    files: Arc<dyn Files>,
    places: Places,
    /// The user's static zones, as the writer's view has them.
    static_zones: Arc<[String]>,
    /// Unbound makes its socket anew at each start.
    socket_mark: Option<FileMark>,
    file_mark: Option<FileMark>,
    failure: Option<Difference>,
}

impl Output {
    /// Writes and sends what is due. Returns whether Unbound has new settings, or has restarted. Blocks.
    fn update(&mut self, view: &View, has_new_names: bool) -> bool {
        let socket_mark = self.mark(&self.places.control);
        let is_reconfigured = self.writer.are_settings_changed() || socket_mark != self.socket_mark;
        self.socket_mark = socket_mark;
        let has_news = has_new_names || is_reconfigured;
        if has_news {
            self.set(view);
        }

        let is_file_changed = self.mark(&self.places.file) != self.file_mark;
        if has_news || is_file_changed || self.failure.is_some() || !self.writer.is_delivered() {
            self.failure = self.writer.deliver(&*self.files).err();
            self.file_mark = self.mark(&self.places.file);
        }
        is_reconfigured
    }

    /// Gives the writer `view`. The local data depend on the static zones, which the writer finds only then.
    fn set(&mut self, view: &View) {
        let others = records_and_zones(view);
        let with_zones = |zones: &Arc<[String]>| view.clone().with_static_zones(Arc::clone(zones));
        self.writer.set(with_zones(&self.static_zones), &others);

        let found: Arc<[String]> = self.writer.static_zones().map(str::to_owned).collect();
        if found != self.static_zones {
            self.writer.set(with_zones(&found), &others);
            self.static_zones = found;
        }
    }

    fn mark(&self, path: &std::path::Path) -> Option<FileMark> {
        self.files.mark(path).ok().flatten()
    }
}

/// The names that a line of the user can override, although they may have no local data.
fn records_and_zones(view: &View) -> BTreeSet<Hostname> {
    let names = Names::of(view.visible());
    let records = names.rows().take_while(|row| row.is_record());
    let zones = view
        .zones()
        .iter()
        .filter_map(|zone| zone.as_str().parse().ok());
    records
        .map(|row| row.hostname.clone())
        .chain(zones)
        .collect()
}

/// What the check has found wrong in the local data.
#[derive(Default)]
struct WrongAnswers {
    names: BTreeSet<String>,
    has_failing_path: bool,
}

impl WrongAnswers {
    fn of(state: &ResolverState, writer: &Writer<View>) -> Self {
        let mut names = BTreeSet::new();
        for differing in &state.differences {
            // The domain has the records of its wildcard.
            let name = differing.name.trim_start_matches("*.");
            // Further data from a line of the user are what the files say.
            let has_line = writer.own_lines().iter().any(|line| line.name == name);
            if writer.has(name) && (differing.is_missing || !has_line) {
                names.insert(name.to_owned());
            }
        }
        Self {
            names,
            has_failing_path: PATHS.iter().any(|path| state.wrong.contains_key(path)),
        }
    }
}

/// Decides when wrong names are sent again.
#[derive(Default)]
struct Repairs {
    known: WrongAnswers,
    /// The time of the last repair, and the pause after it.
    last: Option<(Instant, Duration)>,
    /// Until then, wrong answers may be older than the last delivery.
    not_before: Option<Instant>,
}

impl Repairs {
    /// Returns whether `writer` has got names to send again.
    fn schedule(&mut self, wrong: WrongAnswers, now: Instant, writer: &mut Writer<View>) -> bool {
        if self.not_before.is_some_and(|time| now < time) {
            return false;
        }
        let is_new = !wrong.names.is_subset(&self.known.names)
            || (wrong.has_failing_path && !self.known.has_failing_path);
        self.known = wrong;
        if self.known.names.is_empty() && !self.known.has_failing_path {
            return false;
        }
        let pause = match self.last {
            Some((time, pause)) if !is_new && now < time + pause => return false,
            Some((_, pause)) if !is_new => REPAIR_PAUSES.after(pause),
            _ => REPAIR_PAUSES.first,
        };
        self.last = Some((now, pause));

        // The check asks only for samples, and what has taken one name away has probably taken more.
        if is_new || self.known.has_failing_path {
            writer.send_all_again();
        } else {
            for name in &self.known.names {
                writer.send_again(name);
            }
        }
        true
    }
}
