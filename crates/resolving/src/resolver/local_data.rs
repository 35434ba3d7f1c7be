//! Keeps the local data of Unbound equal to the names of the cluster (ADR 62). `publish::unbound` writes and sends them.

use super::LIVENESS;
use super::compare::Comparer;
use cluster::tasks::PartResult;
use dns::check::Path;
use dns::local_data::LocalData;
use findings::faults::resolver::Difference;
use hosts::Names;
use monitoring::resolver::ResolverState;
use publish::unbound::{Places, Writer};
use publish::{FileMark, Files, Published};
use raft_store::blocking::run_blocking;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;
use tokio::time::sleep;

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
        let (mut own, mut leases) = (comparer.own.clone(), comparer.leases.clone());
        let mut writer = self.open().await?;
        let (mut marks, mut has_new_names, mut has_failed) = ([None; 2], true, false);
        loop {
            let (view, files, places) = (
                comparer.view().await?,
                Arc::clone(&self.files),
                self.places.clone(),
            );
            let is_lacking = PATHS
                .iter()
                .any(|path| self.state.borrow().wrong.contains_key(path));
            let update = move || {
                // Unbound makes its socket anew at each start.
                let look =
                    || [&places.control, &places.file].map(|path| files.mark(path).ok().flatten());
                let [socket, file]: [Option<FileMark>; 2] = look();
                let is_reconfigured = writer.are_settings_changed() || socket != marks[0];
                if has_new_names || is_reconfigured {
                    let (_, view) = &view;
                    let records = Names::of(view.visible());
                    let records = records
                        .rows()
                        .take_while(|row| row.is_record())
                        .map(|row| row.hostname.clone());
                    let zones = view
                        .zones()
                        .iter()
                        .filter_map(|zone| zone.as_str().parse().ok());
                    writer.set(LocalData::of(view), &records.chain(zones).collect());
                }
                if is_lacking {
                    writer.send_again();
                }
                let is_due = has_new_names
                    || is_reconfigured
                    || has_failed
                    || file != marks[1]
                    || !writer.is_delivered();
                let result = is_due.then(|| writer.deliver(&*files));
                (writer, [socket, look()[1]], is_reconfigured, result)
            };
            let (is_reconfigured, result);
            (writer, marks, is_reconfigured, result) = run_blocking(comparer.work, update).await?;
            if let Some(result) = result {
                has_failed = result.is_err();
                *comparer.queries.own_lines.lock() = writer.own_lines().into();
                self.state
                    .send_modify(|state| state.settings_problem = writer.settings_problem());
                self.report(result.err());
            }
            if is_reconfigured {
                comparer.queries.ask_all();
            }
            sleep(PAUSE).await;
            has_new_names = tokio::select! {
                biased;
                Ok(()) = self.published.changed() => true,
                Ok(()) = own.changed() => true,
                Ok(()) = leases.changed() => true,
                () = sleep(LIVENESS) => false,
            };
        }
    }

    /// Waits until the file can be read.
    async fn open(&self) -> Result<Writer, tokio::task::JoinError> {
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
