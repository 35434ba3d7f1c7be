//! The effect of a new authority on the trust table.

use std::sync::Arc;

use super::{TrustKey, TrustPlan, TrustRow};
use crate::limits::REPLACED_AUTHORITIES_KEPT;
use crate::trust::{Accepts, Authority, TrustRejection};

impl TrustPlan {
    /// The event names no deleted row: one that was added since the decision must go, too.
    pub(super) fn replace_authority(&mut self, new: &Arc<Authority>) -> Result<(), TrustRejection> {
        let old = self.after.authorities.values().next_back().cloned();
        let old = old.filter(|old| old.generation.checked_add(1) == Some(new.generation));
        let old = old.ok_or(TrustRejection::Moved)?;
        self.put(TrustRow::Authority(Arc::new(Authority {
            accepts: Accepts::Listed,
            ..Authority::clone(&old)
        })));
        self.put(TrustRow::Authority(Arc::clone(new)));

        let newest_first = self.after.authorities.values().rev();
        let replaced = newest_first.filter(|one| one.accepts == Accepts::Listed);
        let dropped: Vec<_> = replaced.skip(REPLACED_AUTHORITIES_KEPT).cloned().collect();
        for authority in dropped {
            self.after.authorities.remove(&authority.generation);
            self.note_deleted(&TrustRow::Authority(authority));
        }
        let invitations: Vec<_> = self.after.invitations.keys().copied().collect();
        for id in invitations {
            self.rows.insert(TrustKey::Invitation(id));
            self.after.remove_invitation(id);
        }
        if let Some(root) = self.after.web_root.take() {
            self.note_deleted(&TrustRow::WebRoot(root));
        }
        Ok(())
    }

    fn note_deleted(&mut self, row: &TrustRow) {
        self.rows.insert(row.key());
        self.after.sum.remove(row.sum());
    }
}
