//! Says what synced Pi-holes need after a command has changed `misc.dnsmasq_lines`.

use super::Kind;
use super::editors::pihole::file::{INCLUDE, PiHoleFile, is_included};
use super::find::Resolver;
use crate::User;

/// Prints the note when it is dropped, because a command that fails may leave a change, too.
pub(crate) struct SyncNote<'a, U: User> {
    file: PiHoleFile,
    before: Vec<String>,
    user: &'a U,
}

impl<'a, U: User> SyncNote<'a, U> {
    /// `None` unless a Pi-hole 6 runs. The command itself reports settings that cannot be read.
    pub(crate) fn watch(user: &'a U) -> Option<Self> {
        let resolver = Resolver::find(Some(Kind::PiHole))?;
        let file = PiHoleFile {
            container: resolver.container_table().cloned(),
        };
        let before = file.setting().ok()??;
        Some(Self { file, before, user })
    }
}

impl<U: User> Drop for SyncNote<'_, U> {
    fn drop(&mut self) {
        if let Ok(Some(after)) = self.file.setting()
            && let Some(note) = note(&self.before, &after)
        {
            self.user.note(&note);
        }
    }
}

/// It prints no whole value for the other Pi-holes: that could take their wildcards, or their connection.
fn note(before: &[String], after: &[String]) -> Option<String> {
    if before == after {
        return None;
    }
    let step = match (is_included(before), is_included(after)) {
        (false, true) => {
            format!("do the same on the others; one without a node needs `{INCLUDE}`, too")
        }
        (true, false) => format!("while another one is connected, add `{INCLUDE}` here again"),
        _ => "make the same change on the others, or exclude that setting".to_owned(),
    };
    Some(format!(
        "Pi-hole's misc.dnsmasq_lines has changed. If you sync Pi-holes, all need the same lines there: {step} \
         (docs/guides/sync-tools.md)."
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_change_of_the_lines_has_its_step() {
        let both = [INCLUDE, "address=/apps.lan/10.0.0.9"].map(String::from);
        assert_eq!(note(&both, &both), None);
        assert!(note(&both[1..], &both).unwrap().contains("without a node"));
        assert!(note(&both, &both[1..]).unwrap().contains("here again"));
        assert!(note(&both, &both[..1]).unwrap().contains("the same change"));
    }
}
