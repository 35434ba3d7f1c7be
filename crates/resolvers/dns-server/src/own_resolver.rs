//! The view for the resolver of this machine, while it has edits that the cluster lacks (ADR 79).

use std::sync::{Arc, Weak};

use dns::View;
use hosts::{Owner, ResolverEntries};
use tokio::sync::watch;

/// Caches [`View::with_uncommitted_edits`], which reads all rows.
pub(super) struct OwnResolver {
    entries: watch::Receiver<ResolverEntries>,
    /// The view of the cluster from which `edited` was made.
    base: Weak<View>,
    edited: Option<Arc<View>>,
}

impl OwnResolver {
    pub(super) const fn new(entries: watch::Receiver<ResolverEntries>) -> Self {
        Self {
            entries,
            base: Weak::new(),
            edited: None,
        }
    }

    /// The owner of its rows, if it is followed.
    pub(super) fn owner(&self) -> Option<Owner> {
        Some(self.entries.borrow().followed.as_ref()?.owner.clone())
    }

    /// `None` if `base` is right for the resolver, too.
    pub(super) fn view(&mut self, base: &Arc<View>) -> Option<Arc<View>> {
        let is_same_base = std::ptr::eq(self.base.as_ptr(), Arc::as_ptr(base));
        if !is_same_base || matches!(self.entries.has_changed(), Ok(true)) {
            let entries = self.entries.borrow_and_update().clone();
            self.edited = base.with_uncommitted_edits(&entries).map(Arc::new);
            self.base = Arc::downgrade(base);
        }
        self.edited.clone()
    }
}
