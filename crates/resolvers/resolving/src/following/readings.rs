//! Converts what was read from a resolver, and tells when two readings have agreed.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use entries::Unreadable;
use findings::faults::following::FollowFault;
use following::{Entries, EntryList, Location, Obstacles};
use hosts::{Owner, ResolverEntries};
use proto::cluster::{DisabledEntry, EntryFile};
use publish::Work;
use raft_store::blocking::run_blocking;
use tokio::sync::watch;
use tokio::task::JoinError;
use tokio::time::Instant;

use super::view::OwnView;
use crate::own_entries::OwnEntries;

/// The entries that a resolver has loaded, as far as the node can tell.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct Source {
    /// `None` if they are unknown.
    pub(crate) lists: Option<Vec<EntryList>>,
    /// The names that its files have now, as far as they could be read.
    pub(crate) own: Arc<OwnEntries>,
    /// The template from which each boot generates the /etc/hosts among `lists`, if it does.
    pub(crate) hosts_template: Option<String>,
    /// Why `lists` may lack entries.
    pub(crate) gap: Option<FollowFault>,
    /// A file that has other entries now than the resolver has loaded.
    pub(crate) unloaded: Option<Location>,
    /// All lists as they are now, if there is such a file.
    pub(crate) draft: Option<Vec<EntryList>>,
    pub(crate) loading: Loading,
    /// A text that changes when the files are replaced: by the backup of a router with a copy, or by cloud-init.
    pub(crate) restored_at: Option<String>,
    pub(crate) provenance: Provenance,
    /// Grows with each change of settings that were restored or synced; 0 for edited ones.
    pub(crate) copy_number: u64,
}

/// How the settings with the entries came to be, as the marker of a Pi-hole's shared list shows that.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
pub(crate) enum Provenance {
    /// They have the newest marker of this node, or the resolver has no shared list.
    #[default]
    Edited,
    /// They have an older marker of this node, as a backup does.
    Restored,
    /// They have the marker of another node, or none.
    Synced,
}

/// What shows that the resolver has loaded a new entry.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
pub(crate) enum Loading {
    /// It has started after the edit, and answers.
    #[default]
    Started,
    /// Nothing is needed: Pi-hole generates its files while it restarts. The others must have the name at once, because
    /// the virtual IP can move to them during that restart.
    Generated,
    /// It answers the new name.
    Answered,
}

/// A [`Source`] as rows.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(super) struct Reading {
    pub(super) entries: Option<Arc<Entries>>,
    pub(super) gap: Option<FollowFault>,
    pub(super) unloaded: Option<String>,
    pub(super) draft: Option<Arc<Entries>>,
    pub(super) loading: Loading,
    pub(super) restored_at: Option<String>,
    pub(super) provenance: Provenance,
    pub(super) copy_number: u64,
    /// Whether a reading at least [`QUIET_TIME`] earlier had the same entries, as had all readings in between.
    pub(super) is_confirmed: bool,
}

/// What the job, or the receiver of a router, reports about disabling entries (ADR 86).
#[derive(Clone, PartialEq, Debug, Default)]
pub(super) struct JobState {
    /// `None` if it is followed read-only.
    pub(super) obstacles: Option<Obstacles>,
    /// Why outdated entries without an obstacle wait.
    pub(super) delay: Option<String>,
    pub(super) disabled: Vec<DisabledEntry>,
    pub(super) files: Vec<EntryFile>,
}

/// The readings of one resolver.
pub(crate) struct Readings {
    work: Work,
    pub(super) view: Arc<OwnView>,
    pub(super) job: watch::Sender<JobState>,
    newest: watch::Sender<Reading>,
    /// The last source, and since when its entries are those of `newest`.
    last: Option<(Arc<Source>, Instant)>,
}

impl Readings {
    /// Also tells the `view` that the resolver is followed.
    pub(crate) fn new(owner: Owner, view: watch::Sender<ResolverEntries>, work: Work) -> Self {
        Self {
            work,
            view: Arc::new(OwnView::new(owner, view)),
            job: watch::Sender::default(),
            newest: watch::Sender::default(),
            last: None,
        }
    }

    pub(super) fn subscribe(&self) -> watch::Receiver<Reading> {
        self.newest.subscribe()
    }

    /// The keys of the entries to disable now: whole groups without an obstacle, whose other names the cluster has.
    pub(crate) fn outdated(&self) -> watch::Receiver<Arc<BTreeSet<String>>> {
        self.view.outdated()
    }

    /// `None` stands for a resolver that is followed read-only. Call it before the first [`Self::note`].
    pub(crate) fn set_obstacles(&self, obstacles: Option<Obstacles>) {
        self.update_job(|job| job.obstacles = obstacles);
    }

    /// Says why the outdated entries are not disabled yet, as the end of a sentence.
    pub(crate) fn set_delay(&self, delay: Option<String>) {
        self.update_job(|job| job.delay = delay);
    }

    /// Reports the last entries that were disabled.
    pub(crate) fn set_disabled(&self, disabled: Vec<DisabledEntry>) {
        self.update_job(|job| job.disabled = disabled);
    }

    /// Reports where the entries are.
    pub(crate) fn set_files(&self, files: Vec<EntryFile>) {
        self.update_job(|job| job.files = files);
    }

    fn update_job(&self, update: impl FnOnce(&mut JobState)) {
        self.job.send_if_modified(|job| {
            let before = job.clone();
            update(job);
            *job != before
        });
    }

    /// The entries of the newest reading.
    pub(super) fn entries(&self) -> Option<Arc<Entries>> {
        self.newest.borrow().entries.clone()
    }

    /// Whether the newest reading needs no repetition.
    pub(crate) fn is_confirmed(&self) -> bool {
        self.newest.borrow().is_confirmed
    }

    /// Takes the source as it is now. An unchanged one costs a comparison of pointers.
    pub(crate) async fn note(&mut self, source: Arc<Source>) -> Result<(), JoinError> {
        let mut reading = self.newest.borrow().clone();
        let mut since = self.last.as_ref().map_or_else(Instant::now, |last| last.1);
        if self.last.as_ref().is_none_or(|last| last.0 != source) {
            let changed = Arc::clone(&source);
            let converted = run_blocking(self.work, move || convert(&changed)).await?;
            // A reading during a restore can have the earlier entries.
            if converted.restored_at != reading.restored_at
                || converted.provenance != reading.provenance
            {
                since = Instant::now();
            }
            if converted.entries != reading.entries || converted.gap != reading.gap {
                since = Instant::now();
                if let (Some(entries), None) = (&converted.entries, &converted.gap) {
                    self.view.set_entries(Arc::clone(entries));
                }
            }
            reading = converted;
        }
        self.last = Some((source, since));

        reading.is_confirmed = since.elapsed() >= QUIET_TIME;
        if *self.newest.borrow() != reading {
            self.newest.send_replace(reading);
        }
        Ok(())
    }
}

fn convert(source: &Source) -> Reading {
    // An invalid draft is reported once it is loaded.
    let draft = source
        .draft
        .as_deref()
        .and_then(|lists| Entries::of(lists).ok());
    let mut reading = Reading {
        entries: None,
        gap: source.gap.clone(),
        unloaded: source.unloaded.as_ref().map(Location::to_string),
        draft: draft.map(Arc::new),
        loading: source.loading,
        restored_at: source.restored_at.clone(),
        provenance: source.provenance,
        copy_number: source.copy_number,
        is_confirmed: false,
    };
    if let Some(lists) = &source.lists {
        let entries = match &source.hosts_template {
            Some(template) => Entries::of_generated(lists, template),
            None => Entries::of(lists),
        };
        match entries {
            Ok(entries) => reading.entries = Some(Arc::new(entries)),
            Err(Unreadable { path, why }) => {
                reading.gap = Some(FollowFault::Incomplete { path, why });
            }
        }
    }
    reading
}

/// An editor or a deployment can leave a file empty or cut for a moment.
const QUIET_TIME: Duration = Duration::from_secs(2);

#[cfg(test)]
mod tests {
    use super::*;
    use tokio::time::sleep;

    #[tokio::test(start_paused = true)]
    async fn the_entries_after_a_restore_need_a_second_reading() {
        let owner = Owner::of_resolver("a");
        let mut readings = Readings::new(owner, watch::Sender::default(), Work::Inline);
        for time in ["10:00", "11:00"] {
            let source = Arc::new(Source {
                lists: Some(Vec::new()),
                restored_at: Some(time.to_owned()),
                ..Source::default()
            });
            readings.note(Arc::clone(&source)).await.unwrap();
            assert!(!readings.is_confirmed(), "{time}");

            sleep(QUIET_TIME).await;
            readings.note(source).await.unwrap();
            assert!(readings.is_confirmed(), "{time}");
        }
    }
}
