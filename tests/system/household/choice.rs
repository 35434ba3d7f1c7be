//! Draws steps, and prefers pairs that no run has had. A step forms a pair with the step before, and with each present fault.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File};
use std::io::Write as _;
use std::path::PathBuf;

use test_support::SeededRng;

use super::following::Act;
use super::house::House;
use super::model::Model;
use super::steps::{Fault, Mishap, Step};

/// The pairs after which all invariants have held.
pub(crate) struct Pairs {
    /// Has one pair on a line. Several runs can share it.
    file: PathBuf,
}

impl Pairs {
    pub(crate) fn new(file: PathBuf) -> Self {
        Self { file }
    }

    pub(crate) fn covered(&self) -> BTreeSet<String> {
        let mut file = File::options();
        file.create(true).append(true).open(&self.file).unwrap();
        let text = fs::read_to_string(&self.file).unwrap();
        text.lines().map(str::to_owned).collect()
    }

    pub(crate) fn cover(&self, pairs: &BTreeSet<String>) {
        let covered = self.covered();
        let mut file = File::options().append(true).open(&self.file).unwrap();
        for pair in pairs.difference(&covered) {
            file.write_all(format!("{pair}\n").as_bytes()).unwrap();
        }
    }
}

pub(crate) fn pairs(model: &Model, last: Option<Step>, step: Step) -> BTreeSet<String> {
    let begin = |&it| {
        model
            .kind(it)
            .map_or(Step::Begin(it), |kind| Step::Trouble(it, kind))
    };
    let earlier = model.faults.iter().map(begin).chain(last);
    let pair = |first: Step| format!("{}, {}", first.kind(), step.kind());
    earlier.map(pair).collect()
}

/// Cashes a promise, or draws a kind by its weight, and then one of its steps.
pub(crate) fn draw(
    rng: &mut SeededRng,
    house: &House,
    last: Option<Step>,
    covered: &BTreeSet<String>,
) -> Step {
    let model = &house.model;
    let has_harmed = matches!(
        last,
        Some(Step::Begin(_) | Step::Trouble(..) | Step::Alter(..))
    );
    if has_harmed && model.faults.len() < FAULTS_MAX && rng.pick(&[true, false]) {
        let loss = house
            .dispensable_holder()
            .map(|it| Step::Begin(Fault::Power(it)));
        if let Some(loss) = loss.filter(|&it| model.permits(it)) {
            return loss;
        }
    }
    // Version 0.3 lacks `--take-over`, `config set`, and the commands that the scripts of the package run. It also has
    // the faults of 0.4, which would hide its own.
    let is_new = |it| {
        matches!(
            it,
            Step::Replace(_)
                | Step::Reset
                | Step::Alter(..)
                | Step::Trouble(..)
                | Step::Begin(Fault::Uninstalled(_) | Fault::Removed(_))
        )
    };
    let is_possible = |&it: &Step| model.permits(it) && (model.is_recent || !is_new(it));
    let mut kinds = BTreeMap::<_, Vec<_>>::new();
    for step in Step::all().into_iter().filter(is_possible) {
        kinds.entry(step.kind()).or_default().push(step);
    }
    let mut lots = Vec::new();
    for steps in kinds.values() {
        let new = pairs(model, last, steps[0]).difference(covered).count();
        let count = weight(model, steps[0]) * (1 + 4 * new);
        lots.extend(std::iter::repeat_n(steps, count));
    }
    let steps = rng.pick(&lots);
    rng.pick(steps)
}

/// Favours the steps that are rarely possible, and the faults that lead to them.
fn weight(model: &Model, step: Step) -> usize {
    match step {
        Step::Begin(_) if model.faults.len() >= FAULTS_MAX => 0,
        Step::Recover(_) | Step::Continue(_) => 30,
        Step::On(_, Act::Follow | Act::Allow) if !model.following.has_begun => 1,
        Step::On(_, Act::Restore) => 90,
        Step::On(_, Act::Revert | Act::Deploy(None) | Act::Retype(_)) => 25,
        Step::On(_, Act::Redeploy | Act::LoadBackup | Act::Enable(_)) => 40,
        Step::Edit(name) | Step::Withdraw(name) if model.following.waits(name) => 60,
        Step::On(
            _,
            Act::Paste(_) | Act::PasteAndCut(_) | Act::CutAndPaste(_) | Act::ChangeTwice(_),
        ) => 6,
        // The other resolver may then be down.
        Step::Edit(_) | Step::Withdraw(_) if !model.faults.is_empty() => 20,
        Step::On(_, Act::Unfollow | Act::Allow | Act::Deploy(Some(_))) | Step::Withdraw(_) => 6,
        Step::On(..) | Step::Edit(_) => 12,
        // Each of these needs a house without faults.
        Step::Renew if model.gives_virtual_address => 1,
        Step::Renew => 30,
        Step::Reset => 10,
        // A new box then has the cluster as its upstream server.
        Step::Replace(_) | Step::Restore if model.gives_virtual_address => 8,
        // These take the files of a resolver.
        Step::Replace(_) | Step::Begin(Fault::Router(_, Mishap::Reset))
            if model.following.has_begun =>
        {
            25
        }
        Step::Restore if model.following.has_begun => 8,
        Step::Alter(..) | Step::Begin(Fault::Removed(_)) => 6,
        Step::Trouble(..) => 3,
        Step::Repair(_) => 12,
        Step::Reserve(_) => 4,
        Step::Begin(Fault::Power(_)) => 6,
        Step::Begin(Fault::Cable(_)) => 8,
        Step::Night if model.has(Fault::Folder) => 8,
        Step::Restart(_) if !model.speaks(0) => 12,
        Step::Begin(_) | Step::Reboot(_) | Step::Restart(_) | Step::Night => 2,
        _ => 1,
    }
}

/// For drawn steps. A list can have more.
const FAULTS_MAX: usize = 2;
