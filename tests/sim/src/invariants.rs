//! Invariants, one per file: most are checked after every step, the others at the end of a run.

mod acknowledged_is_durable;
pub(crate) mod alarms_are_true;
mod committed_stays;
mod equal_states;
mod file_is_a_rendering;
mod file_never_goes_back;
mod history_can_have_happened;
mod lineages_stay_apart;
mod logs_match;
mod members_change_one_by_one;
mod names_keep_an_answer;
mod names_stay;
mod nothing_goes_back;
mod one_holder;
mod one_leader_per_term;
mod sessions_end_for_a_reason;
mod snapshots_are_whole;
mod snapshots_show_what_was;
mod time_never_goes_back;
mod verdicts_have_a_majority;

use crate::net::Site;
use crate::observe::{NodeView, Observer};
pub(crate) use committed_stays::CommittedStays;
use hosts::failover;
pub(crate) use lineages_stay_apart::LineagesStayApart;
pub(crate) use names_keep_an_answer::addresses;
use oracle::{CommittedLog, History, Replay};
use std::sync::Arc;
pub(crate) use verdicts_have_a_majority::VerdictsHaveAMajority;

/// The observed state after one step.
pub(crate) struct Step<'a> {
    /// Nodes whose state has changed, with their logs.
    pub(crate) nodes: &'a [(NodeView, &'a Observer)],
    /// Hosts files that have changed, also those of machines without a node.
    pub(crate) files: &'a [FileView],
    /// Running nodes that hold the third vote.
    pub(crate) holders: &'a [Site],
}

/// The hosts file of one machine, as readers see it.
pub(crate) struct FileView {
    pub(crate) node: Site,
    /// The site in the configuration of the node.
    pub(crate) site: Option<failover::Site>,
    /// Every content since the last step, the present one last, each with a unique number. Empty if there is no file.
    pub(crate) contents: Vec<(u64, Arc<[u8]>)>,
    /// A power cut restored the old file, as the node had to expect: the new one was reported as not flushed.
    pub(crate) rolled_back: bool,
}

/// The result of a finished run.
pub(crate) struct FinishedRun<'a> {
    pub(crate) history: &'a History,
    pub(crate) replay: &'a Replay,
    /// The committed log.
    pub(crate) log: &'a CommittedLog,
    /// The last committed log index.
    pub(crate) last: u64,
    /// The cluster id in the headers of hosts files.
    pub(crate) cluster: u128,
}

/// A property that every run must have.
pub(crate) trait Invariant {
    /// The name in reports.
    fn name(&self) -> &'static str;

    /// Checks the state after one step.
    ///
    /// # Errors
    /// A description of the violation.
    fn check_step(&mut self, _step: &Step<'_>) -> Result<(), String> {
        Ok(())
    }

    /// Checks the whole run after its end.
    ///
    /// # Errors
    /// A description of the violation.
    fn check_run(&mut self, _run: &FinishedRun<'_>) -> Result<(), String> {
        Ok(())
    }
}

/// Creates the invariants of a run with clients, or of one `without_clients`. `CommittedStays` is separate because it
/// collects the log that the others use at the end.
pub(crate) fn all(without_clients: bool) -> (Vec<Box<dyn Invariant>>, CommittedStays) {
    let mut all: Vec<Box<dyn Invariant>> = vec![
        Box::new(one_leader_per_term::OneLeaderPerTerm::default()),
        Box::new(one_holder::OneHolder),
        Box::new(logs_match::LogsMatch::default()),
        Box::new(members_change_one_by_one::MembersChangeOneByOne::default()),
        Box::new(nothing_goes_back::NothingGoesBack::default()),
        Box::new(acknowledged_is_durable::AcknowledgedIsDurable::default()),
        Box::new(snapshots_are_whole::SnapshotsAreWhole),
        Box::new(equal_states::EqualStates::default()),
        Box::new(time_never_goes_back::TimeNeverGoesBack::default()),
        Box::new(file_is_a_rendering::FileIsARendering::default()),
        Box::new(file_never_goes_back::FileNeverGoesBack::default()),
        Box::new(snapshots_show_what_was::SnapshotsShowWhatWas::default()),
    ];
    all.push(match without_clients {
        true => Box::new(names_keep_an_answer::NamesKeepAnAnswer::default()),
        false => Box::new(history_can_have_happened::HistoryCanHaveHappened),
    });
    if without_clients {
        all.push(Box::new(names_stay::NamesStay));
    }
    all.push(Box::new(
        sessions_end_for_a_reason::SessionsEndForAReason::default(),
    ));
    (all, CommittedStays::default())
}

/// Replays the committed log.
pub(crate) fn replayed(log: &CommittedLog) -> Result<Replay, String> {
    Replay::of(log).map_err(|error| format!("the committed log cannot be replayed: {error}"))
}
