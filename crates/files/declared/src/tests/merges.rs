//! A merge repeats the changes of one history in another one, and takes none of that one back.

use std::collections::BTreeSet;

use hosts::failover::Mode;
use hosts::{Command, HostEdit, HostFields, Owner, Tags};
use proptest::collection::vec;
use proptest::prelude::*;

use super::property::{manual_change, set};
use super::{Cluster, row};
use crate::plan::merge::with_time_of_stay;
use crate::{ExportedRow, Merge, MergeCause, merge};

proptest! {
    #![proptest_config(test_support::cases(500))]

    #[test]
    fn each_saved_change_is_repeated_or_listed_and_each_change_of_the_cluster_stays(
        shared in vec(any::<[u8; 3]>(), 0..20),
        of_loser in vec(any::<[u8; 3]>(), 0..12),
        of_winner in vec(any::<[u8; 3]>(), 0..12),
    ) {
        let base = Cluster::new().after(&shared);
        let loser = base.after(&of_loser);
        let winner = base.after(&of_winner);

        let (unopposed, result) = base.merged(&base, &loser);
        assert_eq!(result.conflicts, []);
        assert_eq!(unopposed.content(), loser.content());

        let (merged, result) = winner.merged(&base, &loser);
        let [in_base, in_loser, in_winner, in_merged] = [&base, &loser, &winner, &merged].map(Cluster::content);
        assert!((&in_winner - &in_base).is_subset(&in_merged), "a row of the winner is lost");
        assert!((&in_base - &in_winner).is_disjoint(&in_merged), "a row has returned");

        let changes = || result.conflicts.iter().map(|conflict| &conflict.change);
        let as_exported = |row: &HostFields| with_time_of_stay(row, Some(Mode::STAY));
        let listed_new = set(changes().filter_map(|change| change.after().map(as_exported)));
        let listed_old = set(changes().filter_map(|change| Some(as_exported(change.before()?))));
        assert!((&(&in_loser - &in_base) - &in_merged).is_subset(&listed_new), "a row is lost in silence");
        assert!((&(&in_base - &in_loser) & &in_merged).is_subset(&listed_old), "a deletion is lost in silence");

        let (_, again) = merged.merged(&base, &loser);
        assert_eq!(again.plan.steps, []);
        assert_eq!(again.conflicts.len(), result.conflicts.len());
    }
}

#[test]
fn each_conflict_has_its_cause_and_the_other_changes_are_repeated() {
    let base = Cluster::with(
        "owner: a\nhosts: {both.lan: 10.0.0.1, gone.lan: 10.0.0.2, old.lan: 10.0.0.3}\nrecords: {text.lan: {TXT: first}}",
    );
    let mut loser = base.clone();
    loser.apply(
        "owner: a\nhosts: {both.lan: 10.0.1.1, gone.lan: 10.0.1.2, new.lan: 10.0.1.4, twice.lan: 10.0.1.5, \
         mac.lan: {ip: 10.0.1.6, mac: '00:00:5e:00:53:01'}}\nrecords: {text.lan: {TXT: loser}}",
    );
    let mut winner = base.clone();
    winner.apply(
        "owner: a\nhosts: {both.lan: 10.0.2.1, old.lan: 10.0.0.3, twice.lan: 10.0.2.5, \
         other.lan: {ip: 10.0.2.6, mac: '00:00:5e:00:53:01'}}\nrecords: {text.lan: {TXT: winner}}",
    );

    let (
        _,
        Merge {
            plan, conflicts, ..
        },
    ) = winner.merged(&base, &loser);
    let steps = plan
        .steps
        .iter()
        .map(|step| (step.action().as_str(), step.row().hostname.as_str()));
    assert_eq!(
        Vec::from_iter(steps),
        [("create", "new.lan"), ("delete", "old.lan")]
    );
    let causes = conflicts
        .iter()
        .map(|conflict| (conflict.change.row().hostname.as_str(), &conflict.cause));
    let causes = Vec::from_iter(causes);
    let is_expected = matches!(
        causes[..],
        [
            ("both.lan", MergeCause::RowChanged),
            ("gone.lan", MergeCause::RowMissing),
            ("mac.lan", MergeCause::Rejected(_)),
            ("text.lan", MergeCause::RowMissing),
            ("twice.lan", MergeCause::NameChanged),
        ]
    );
    assert!(is_expected, "{causes:?}");
}

#[test]
fn followed_rows_are_left_to_their_resolver_but_a_take_over_is_repeated() {
    let add_followed = |cluster: &mut Cluster, line| {
        let tags = Tags::new(vec![Owner::of_resolver("cellar").tag()]).unwrap();
        cluster
            .run(&Command::AddHost(HostFields { tags, ..row(line) }))
            .unwrap();
    };
    let mut base = Cluster::new();
    add_followed(&mut base, "taken.lan A 10.0.0.1");
    let mut loser = base.clone();
    add_followed(&mut loser, "new.lan A 10.0.0.2");
    let taken = row("taken.lan A 10.0.0.1");
    let take_over = HostEdit::Replace {
        id: base.rows()[0].id,
        fields: taken.clone(),
    };
    loser.run(&Command::Edits(vec![take_over])).unwrap();

    let (merged, result) = base.merged(&base, &loser);
    assert_eq!((result.followed, result.conflicts.len()), (1, 0));
    assert_eq!(merged.content(), set([taken]));
}

impl Cluster {
    /// A copy after those of the changes that the rules accept.
    fn after(&self, changes: &[[u8; 3]]) -> Self {
        let mut cluster = self.clone();
        for change in changes {
            cluster.run(&manual_change(&cluster.rows(), *change)).ok();
        }
        cluster
    }

    /// A copy after the merge.
    fn merged(&self, base: &Self, saved: &Self) -> (Self, Merge) {
        let result = merge(&base.export(), &saved.export(), &self.rows()).unwrap();
        let mut cluster = self.clone();
        cluster
            .run(&result.plan.command(self.0.revision()))
            .unwrap();
        (cluster, result)
    }

    fn export(&self) -> Vec<ExportedRow> {
        self.rows().iter().map(ExportedRow::from).collect()
    }

    fn content(&self) -> BTreeSet<String> {
        set(self.export().into_iter().map(|row| row.fields))
    }
}
