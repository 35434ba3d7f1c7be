//! Tells the follower of a Pi-hole, by the marker of its shared list, that the settings were restored or synced.
//!
//! The keeper publishes its series of markers, and keeps any other marker until the follower has finished with those
//! settings. The follower reads the marker itself, around its own files, so that the marker belongs to its entries.

use std::collections::BTreeSet;
use std::io;
use std::path::PathBuf;
use std::sync::Arc;

use parking_lot::Mutex;
use publish::root::PiholeVersion;
use shared_list::{Marker, Series};

use super::pihole_files;
use super::pihole_list::marker_in;
use crate::following::readings::{Provenance, Source};

/// What the keeper and the follower of one Pi-hole tell each other. Clones share their state.
#[derive(Clone, Default)]
pub struct MarkerLink(Arc<Mutex<LinkState>>);

#[derive(Default)]
struct LinkState {
    has_keeper: bool,
    /// `None` while the keeper cannot mark the list.
    series: Option<Series>,
    has_follower: bool,
    /// The last [`Source::copy_number`] with which the follower has finished a round.
    finished_copy: u64,
    /// The markers that Pi-hole had loaded with that copy, while it is the present one.
    followed: Option<Markers>,
}

type Markers = BTreeSet<Marker>;

impl MarkerLink {
    /// Whether the keeper has published its series yet.
    pub(super) fn has_keeper(&self) -> bool {
        self.0.lock().has_keeper
    }

    pub(super) fn publish(&self, series: Option<Series>) {
        let mut state = self.0.lock();
        state.has_keeper = true;
        state.series = series;
    }

    /// Whether a follower has yet to finish with the settings that have these `markers`.
    pub(super) fn is_awaited(&self, markers: &Markers) -> bool {
        let state = self.0.lock();
        state.has_follower && state.followed.as_ref() != Some(markers)
    }

    /// Notes that the follower has finished a round with the source that has this [`Source::copy_number`].
    pub(crate) fn finish(&self, copy_number: u64) {
        let mut state = self.0.lock();
        state.finished_copy = state.finished_copy.max(copy_number);
    }
}

impl Provenance {
    /// That of settings with these `markers`, on the Pi-hole whose node writes `series`.
    pub(super) fn of(markers: &Markers, series: &Series) -> Self {
        if series.is_older(markers) {
            Self::Restored
        } else if series.contains(markers) {
            Self::Edited
        } else {
            Self::Synced
        }
    }
}

/// Gives the sources of one Pi-hole their provenance. All calls block.
pub(crate) struct MarkerReader {
    link: MarkerLink,
    directory: PathBuf,
    /// The versions of the two files at their last reading.
    settings: Option<PiholeVersion>,
    generated: Option<PiholeVersion>,
    /// The markers in `settings` and in `generated`; `None` until that file was read.
    stored: Option<Markers>,
    loaded: Option<Markers>,
    /// The last source that was returned.
    last: Option<Source>,
    /// A newer one, which waits for one call.
    withheld: Option<Source>,
    /// The number of the last copy.
    copies: u64,
}

impl MarkerReader {
    /// The reader for the Pi-hole with this `directory`. From now on, the keeper waits for the follower.
    pub(crate) fn new(link: MarkerLink, directory: PathBuf) -> Self {
        link.0.lock().has_follower = true;
        Self {
            link,
            directory,
            settings: None,
            generated: None,
            stored: None,
            loaded: None,
            last: None,
            withheld: None,
            copies: 0,
        }
    }

    /// The two files with markers.
    pub(crate) fn paths(&self) -> Vec<PathBuf> {
        pihole_files::paths(&self.directory)
    }

    /// Whether only a change of a file gives another source.
    pub(crate) fn is_at_rest(&self) -> bool {
        let is_edited = |last: &Source| last.provenance == Provenance::Edited;
        self.withheld.is_none() && self.last.as_ref().is_some_and(is_edited)
    }

    /// The source of `read_files` with its provenance. Both return `None` if nothing has changed since the last call.
    pub(crate) fn read(&mut self, read_files: impl FnOnce() -> Option<Source>) -> Option<Source> {
        if !self.link.has_keeper() {
            return None;
        }
        // A series from after the reading could be ahead of the files, which would then look restored.
        let series = self.link.0.lock().series.clone();

        // Pi-hole generates its list after its options, so the entries are at least as new as the loaded marker.
        let has_new_list = unless_unreadable(self.read_generated());
        let changed = read_files();
        let has_new_settings = unless_unreadable(self.read_settings());

        // Pi-hole stores its settings a moment after it has generated the options from them.
        let is_early = changed
            .as_ref()
            .zip(self.last.as_ref())
            .is_some_and(|(new, last)| new.lists != last.lists && !has_new_settings);
        if is_early && self.withheld.is_none() {
            self.withheld = changed;
            self.link.0.lock().followed = None;
            return None;
        }

        let withheld = self.withheld.take();
        let changed = changed.or(withheld);
        let shown = series.map_or(Provenance::Edited, |series| self.shown(&series));
        let is_touched = changed.is_some() || has_new_list || has_new_settings;
        let last = self.last.as_ref();
        let before = last.map_or(Provenance::Edited, |last| last.provenance);
        let (provenance, copy_number) = self.next_provenance(shown, before, is_touched);

        let is_same = |last: &Source| last.copy_number == copy_number;
        let source = match changed {
            Some(source) => source,
            None => self.last.as_ref().filter(|last| !is_same(last))?.clone(),
        };
        let source = Source {
            provenance,
            copy_number,
            ..source
        };
        Some(self.last.insert(source).clone())
    }

    /// The provenance of the next source, and its [`Source::copy_number`].
    fn next_provenance(
        &mut self,
        shown: Provenance,
        before: Provenance,
        is_touched: bool,
    ) -> (Provenance, u64) {
        if shown != Provenance::Edited && (is_touched || shown != before) {
            self.copies += 1;
        }
        let mut link = self.link.0.lock();
        let is_finished = link.finished_copy >= self.copies;
        link.followed = None;
        if shown != Provenance::Edited {
            if is_finished {
                link.followed.clone_from(&self.loaded);
            }
            return (shown, self.copies);
        }

        // Without a quorum, the keeper replaces the marker before the follower has finished.
        if is_finished {
            (Provenance::Edited, 0)
        } else {
            (before, self.copies)
        }
    }

    /// A copy shows first in the settings, and last in the generated list.
    fn shown(&self, series: &Series) -> Provenance {
        let markers = self.stored.iter().chain(&self.loaded);
        let mut all = markers.map(|markers| Provenance::of(markers, series));
        all.find(|provenance| *provenance != Provenance::Edited)
            .unwrap_or_default()
    }

    /// Returns whether the markers in the generated list have changed.
    fn read_generated(&mut self) -> io::Result<bool> {
        let Some(file) = pihole_files::generated(&self.directory, self.generated)? else {
            return Ok(false);
        };
        let markers = Markers::from_iter(file.text.lines().filter_map(marker_in));
        // Pi-hole may be writing the file, which then lacks the marker that its settings have.
        if markers.is_empty() && self.stored.as_ref().is_none_or(|stored| !stored.is_empty()) {
            return Ok(false);
        }
        self.generated = file.version;
        let markers = Some(markers);
        let is_changed = self.loaded != markers;
        self.loaded = markers;
        Ok(is_changed)
    }

    /// Returns whether the settings were written.
    fn read_settings(&mut self) -> io::Result<bool> {
        let Some(settings) = pihole_files::settings(&self.directory, self.settings)? else {
            return Ok(false);
        };
        self.settings = settings.version;
        let rows = settings.rows.iter();
        self.stored = Some(rows.filter_map(|row| marker_in(row)).collect());
        Ok(true)
    }
}

/// A file that cannot be read counts as unchanged. The keeper reports it in the status.
fn unless_unreadable(is_changed: io::Result<bool>) -> bool {
    is_changed.unwrap_or_else(|cause| {
        tracing::debug!(%cause, "cannot read the marker of the shared list");
        false
    })
}
