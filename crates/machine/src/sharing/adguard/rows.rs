//! The rows that a list of rewrites gets back when its sharing is undone. All functions are pure.

use dns::ShortNames;
use hosts::{Host, HostFields};
use resolving::adguard::Row;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

/// A list without its markers.
pub(crate) type Rewrites = BTreeSet<Row>;

pub(crate) fn rewrites_of(list: &[Row]) -> Rewrites {
    list.iter()
        .filter(|row| row.marker().is_none())
        .cloned()
        .collect()
}

/// The list just before and just after the node has begun to share it.
#[derive(Serialize, Deserialize)]
pub(crate) struct RewritesStart {
    rows: Rewrites,
    /// They identify the node's rows if its first write has failed half-way.
    cluster_names: BTreeSet<String>,
    first_written: Option<Rewrites>,
}

impl RewritesStart {
    pub(crate) fn of(list: &[Row], cluster: &[Host], short_names: &ShortNames) -> Self {
        let mut cluster_names = BTreeSet::new();
        for name in cluster.iter().flat_map(|row| names_of(row)) {
            cluster_names.extend(short_names.full_names(&name));
            cluster_names.insert(name);
        }
        Self {
            rows: rewrites_of(list),
            cluster_names,
            first_written: None,
        }
    }

    /// Notes the `written` list, unless an earlier run has done that.
    pub(crate) fn add_first_write(&mut self, written: &[Row]) {
        self.first_written
            .get_or_insert_with(|| rewrites_of(written));
    }

    /// The earlier rows, with the changes since the first write. A list without a marker is a copy, and deletes nothing.
    pub(crate) fn restored(&self, present: &[Row]) -> Rewrites {
        let mut listed = rewrites_of(present);
        let Some(written) = &self.first_written else {
            listed.retain(|row| !self.cluster_names.contains(&row.domain));
            return &self.rows | &listed;
        };
        let with_added = &self.rows | &(&listed - written);
        if present.iter().all(|row| row.marker().is_none()) {
            return with_added;
        }
        &with_added - &(written - &listed)
    }
}

/// Its names as rewrites spell them.
pub(crate) fn names_of(row: &HostFields) -> Vec<String> {
    let prefix = if row.data.is_wildcard() { "*." } else { "" };
    row.names()
        .map(|name| format!("{prefix}{}", name.as_str()))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn list(text: &str) -> Vec<Row> {
        let pairs = text.split(", ").filter_map(|row| row.split_once(' '));
        pairs
            .map(|(domain, answer)| Row {
                domain: domain.to_owned(),
                answer: answer.to_owned(),
                enabled: true,
            })
            .collect()
    }

    #[test]
    fn an_undo_takes_the_first_write_back_and_keeps_later_edits() {
        let mut start = RewritesStart::of(
            &list("own 10.0.0.1, replaced 10.0.0.2"),
            &[],
            &ShortNames::default(),
        );
        start.cluster_names = ["replaced", "theirs"].map(str::to_owned).into();
        let later = "replaced 10.0.0.3, theirs 10.0.0.4, new 10.0.0.5";
        let all = rewrites_of(&list("own 10.0.0.1, replaced 10.0.0.2, new 10.0.0.5"));
        assert_eq!(start.restored(&list(later)), all);

        start.first_written = Some(rewrites_of(&list(
            "own 10.0.0.1, replaced 10.0.0.3, theirs 10.0.0.4",
        )));
        assert_eq!(start.restored(&list(later)), all);
        let marked = list(&format!(
            "{later}, 1.2.shared-by.router-hosts.invalid 0.0.0.0"
        ));
        assert_eq!(
            start.restored(&marked),
            rewrites_of(&list("replaced 10.0.0.2, new 10.0.0.5"))
        );
    }
}
