//! The comparison for a plan that is not applied yet. It sends no query.

use super::compare::{Comparer, options};
use dns::View;
use dns::compare::{Compared, Context, NAMES_MAX, select};
use hosts::{Host, Names, Projection};
use std::collections::BTreeSet;
use std::sync::Arc;

impl Comparer {
    /// Judges the newest rows of `planned`, and the `deleted` ones. Both are samples that fit into one message.
    pub fn forecast(&self, planned: &Projection, deleted: &[Host]) -> Vec<Compared> {
        let settings = self.settings.borrow().clone();
        let leases = Arc::clone(&self.leases.borrow());
        let entries = self.entries.borrow().clone();
        let view = View::new(planned, self.site.as_ref(), self.zones.clone())
            .beside(&entries)
            .with_leases(leases)
            .with_short_names(self.short_names())
            .with_static_zones(Arc::clone(&self.queries.static_zones.lock()));

        // Only a failure that has lasted is likely to be there at the apply.
        let mut failing = BTreeSet::new();
        if let Some(state) = &self.state {
            failing.extend(state.borrow().wrong.keys().copied());
        }
        let context = Context {
            view: &view,
            settings: options(settings.as_ref()),
            paths: self.paths(),
            failing: &failing,
            is_apart: self.is_apart(),
        };

        // The node rewrites its second file with the change, so those lines do not count.
        let names = select(&Names::of(view.visible()), Some(planned.revision()));
        let mut wanted = BTreeSet::new();
        wanted.extend(names.iter().map(|name| name.hostname.as_str()));
        wanted.extend(deleted.iter().map(|row| row.hostname.as_str()));
        let own_lines = Arc::clone(&self.queries.own_lines.lock());
        let lines = own_lines.iter().filter(|line| {
            wanted.contains(line.name.as_str())
                && self.second_file.as_deref() != Some(&line.place.file)
        });
        let lines = Vec::from_iter(lines.cloned());
        let unasked = self.own_names();
        let mut all = Vec::new();
        for name in names {
            let mut compared = Compared::new(&view, name);
            if self.state.is_some() && !unasked.contains(&compared.name.hostname) {
                compared.forecast(&context, &lines);
            }
            all.push(self.judged(compared, &view, &failing));
        }
        for row in deleted.iter().take(NAMES_MAX) {
            all.extend(self.forecast_left_over(&view, &lines, row));
        }
        all
    }
}
