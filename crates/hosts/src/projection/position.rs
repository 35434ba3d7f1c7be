//! How far a projection has advanced.

use crate::digest::{Canon, Sum};
use crate::format_level::FormatLevel;
use crate::recovery::LastRecovery;
use crate::stamp::Revision;
use crate::time::Timestamp;

/// The revisions and the time up to which a projection is current.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
pub struct Position {
    /// The last accepted change.
    pub revision: Revision,
    /// The last change that affected a rendering without comments.
    pub rendered: Revision,
    /// The last change that affected a rendering with comments; never before `rendered`.
    pub rendered_with_comments: Revision,
    /// The time of the last accepted change; it never decreases.
    pub last_stamp: Timestamp,
    /// The newest record format that changes may use; `None` before the first was set.
    pub level: Option<FormatLevel>,
    /// The newest recovery, if there was one.
    pub recovery: Option<LastRecovery>,
}

impl Position {
    pub(super) fn sum(&self) -> Sum {
        let Self {
            revision,
            rendered,
            rendered_with_comments,
            last_stamp,
            level,
            recovery,
        } = self;
        let mut canon = Canon::new(b"position");
        canon
            .number(revision.get())
            .number(rendered.get())
            .number(rendered_with_comments.get())
            .number(last_stamp.as_millis());
        // Without a level the digest is that of earlier versions, with which nodes compare theirs.
        if let Some(level) = level {
            level.add_to(&mut canon);
        }
        if let Some(LastRecovery {
            revision,
            certain,
            serial,
        }) = recovery
        {
            canon
                .number(revision.get())
                .number(certain.get())
                .number(u64::from(*serial));
        }
        canon.sum()
    }
}
