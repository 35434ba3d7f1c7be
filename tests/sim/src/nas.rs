//! Faults of two nodes with a third vote: of its folder, and at the moments when a node takes the file or gives it back.
//!
//! In most of them the link between the nodes is cut, so that one takes the file and makes changes alone. Other faults
//! overlap with these.

use crate::faults::{CUT, Faults, HEALTHY, machine_of};
use crate::machine::{Crash, Machine, newest_state};
use crate::mount::Unanswered;
use crate::net::{Link, Site};
use crate::trace::{note, set_source};
use test_support::SeededRng;
use third_vote::{MemoryFolder, State, VoteFile, is_third_vote};

/// The server of the shared folder, and the faults around it.
pub(crate) struct Nas {
    rng: SeededRng,
    /// The folder, as the server has it.
    pub(crate) folder: MemoryFolder,
    /// When the next fault starts, in milliseconds.
    next: u64,
    /// Pending steps of faults, with their times in milliseconds.
    later: Vec<(u64, Step)>,
    /// The link between two nodes that is cut or slow, and when it is restored.
    link: Option<(u64, [Site; 2])>,
    /// What the current fault waits for, and when it is abandoned.
    trigger: Option<(u64, Trigger)>,
}

#[derive(Clone, Copy, Debug)]
enum Kind {
    /// The server is off.
    ServerOff,
    /// A node does not reach the server.
    Disconnected,
    /// A disk flushes late.
    SlowFlushes,
    /// The link between the nodes is cut. The same holds for all kinds below.
    LinkCut,
    /// The folder is not mounted on a node.
    NotMounted,
    /// A node sees old names.
    OldNames,
    /// A rename is carried out, and its answer is lost.
    AnswerLost,
    /// A rename is carried out when its sender has given up.
    LateRename,
    /// The node without the file restarts, and has forgotten what it knew of the file.
    Restart,
    /// The rename that gives the file back is carried out late.
    LateReturn,
    /// The holder crashes when it has given the file back.
    CrashAfterReturn,
    /// The holder loses its power before it has flushed changes that the other node has.
    PowerCutBeforeFlush,
}

const KINDS: [Kind; 12] = [
    Kind::ServerOff,
    Kind::Disconnected,
    Kind::SlowFlushes,
    Kind::LinkCut,
    Kind::NotMounted,
    Kind::OldNames,
    Kind::AnswerLost,
    Kind::LateRename,
    Kind::Restart,
    Kind::LateReturn,
    Kind::CrashAfterReturn,
    Kind::PowerCutBeforeFlush,
];

/// What a fault does at a change of the file's holder.
#[derive(Clone, Copy, Debug)]
enum Trigger {
    /// When a node holds the file: the other one restarts.
    RestartOther,
    /// When a node holds the file: its next rename, which gives the file back, will be late.
    DelayReturn,
    /// When this node has sent that rename: the link is cut, so that it needs the file again.
    CutAtReturn(Site),
    /// When a node holds the file: the link is slow from then on, so that the other node lacks the last changes.
    SlowDown,
    /// When this node has given the file back: it crashes.
    CrashAfterReturn(Site),
    /// When a node holds the file: it will flush late when the link is back.
    DelayFlushes,
}

/// A later step of a fault.
#[derive(Clone, Copy, Debug)]
enum Step {
    SwitchOn,
    /// Ends the faults of a node's mount.
    Mount(Site),
    /// Carries out the late renames of a node.
    CarryOut(Site),
    /// Delays the flushes of a node if it holds the file, and cuts its power soon.
    DelayFlushes(Site),
    /// Ends the delay of flushes.
    Flush(Site),
    /// Cuts the power of a node, and its link to the other one.
    CutPower(Site),
}

/// How long a fault may wait for a change of the file's holder, in milliseconds.
const TRIGGER_MAX: u64 = 12_000;

/// A slow link between the nodes: each hears the other in time, and gets changes late.
const SLOW: Link = Link {
    delay: (60, 140),
    ..HEALTHY
};

impl Nas {
    pub(crate) fn new(seed: u64) -> Self {
        Self {
            rng: SeededRng::new(seed, "nas"),
            folder: MemoryFolder::new(),
            next: 0,
            later: Vec::new(),
            link: None,
            trigger: None,
        }
    }

    /// The longest pause between two other faults, in milliseconds. Many of them would end those of this module early.
    pub(crate) fn pause_of_others(&mut self) -> u64 {
        self.rng.pick(&[5000, 15_000, 60_000])
    }

    /// Starts no fault before `until`.
    pub(crate) fn rest(&mut self, until: u64) {
        self.next = self.next.max(until);
        self.trigger = None;
    }

    /// Starts, continues and ends the faults that are due at `now`.
    pub(crate) fn advance(&mut self, now: u64, machines: &mut [Machine], faults: &mut Faults) {
        set_source("nas");
        let (due, later) = std::mem::take(&mut self.later)
            .into_iter()
            .partition(|(when, _)| *when <= now);
        self.later = later;
        let due: Vec<(u64, Step)> = due;
        for (_, step) in due {
            self.step(now, step, machines, faults);
        }
        if self.link.is_some_and(|(until, _)| until <= now) {
            self.restore_link(faults);
        }
        if let Some((until, trigger)) = self.trigger.take().filter(|(until, _)| now < *until) {
            let next = self.act(now, trigger, machines, faults);
            self.trigger = next.map(|next| (until, next));
        }
        if now >= self.next && self.trigger.is_none() {
            self.inject(now, machines, faults);
        }
    }

    /// Ends all faults.
    pub(crate) fn heal(&mut self, machines: &mut [Machine], faults: &Faults) {
        set_source("nas");
        self.trigger = None;
        self.later.clear();
        self.restore_link(faults);
        self.folder.switch_off(false);
        for machine in machines {
            machine.mount.heal();
            machine.mount.carry_out_late();
            machine.delay_flushes(false);
        }
    }

    fn inject(&mut self, now: u64, machines: &mut [Machine], faults: &mut Faults) {
        self.next = now + self.rng.within(1000, 5000);
        let Some(pair) = pair_with_file(machines) else {
            return;
        };
        let (kind, node) = (self.rng.pick(&KINDS), self.rng.pick(&pair));
        note!("{kind:?} n{node}");
        *faults.counts.entry(kind.name()).or_default() += 1;
        let mount = machine_of(machines, node).mount.clone();
        let trigger = match kind {
            Kind::ServerOff => {
                self.folder.switch_off(true);
                self.later(now, (100, 6000), Step::SwitchOn);
                return;
            }
            Kind::Disconnected => {
                mount.disconnect(true);
                self.later(now, (100, 6000), Step::Mount(node));
                return;
            }
            Kind::SlowFlushes => {
                machine_of(machines, node).delay_flushes(true);
                self.later(now, (20, 500), Step::Flush(node));
                return;
            }
            Kind::LinkCut => None,
            Kind::NotMounted => {
                mount.unmount();
                self.later(now, (1000, 6000), Step::Mount(node));
                None
            }
            Kind::OldNames => {
                mount.cache_names();
                self.later(now, (1000, 4000), Step::Mount(node));
                None
            }
            Kind::AnswerLost => {
                mount.lose_next_answer(Unanswered::Done);
                None
            }
            Kind::LateRename => {
                mount.lose_next_answer(Unanswered::Late);
                self.later(now, (500, 10_000), Step::CarryOut(node));
                None
            }
            Kind::Restart => Some(Trigger::RestartOther),
            Kind::LateReturn => Some(Trigger::DelayReturn),
            Kind::CrashAfterReturn => Some(Trigger::SlowDown),
            Kind::PowerCutBeforeFlush => Some(Trigger::DelayFlushes),
        };
        self.trigger = trigger.map(|trigger| (now + TRIGGER_MAX, trigger));
        self.change_link(now, (1500, 3500), pair, CUT, faults);
    }

    /// Acts if the holder of the file is the one that the fault waits for. Returns what it waits for from now on.
    fn act(
        &mut self,
        now: u64,
        trigger: Trigger,
        machines: &mut [Machine],
        faults: &mut Faults,
    ) -> Option<Trigger> {
        let Some(pair) = pair_with_file(machines) else {
            return Some(trigger);
        };
        let holder = pair
            .into_iter()
            .find(|node| machine_of(machines, *node).holds_third_vote());
        match (trigger, holder) {
            (Trigger::RestartOther, Some(holder)) => {
                let other = pair.into_iter().find(|node| *node != holder)?;
                faults.crash(now, machines, &[other], Crash::Killed);
                self.change_link(now, (4000, 8000), pair, CUT, faults);
                None
            }
            (Trigger::DelayReturn, Some(holder)) => {
                let mount = &machine_of(machines, holder).mount;
                mount.lose_next_answer(Unanswered::Late);
                Some(Trigger::CutAtReturn(holder))
            }
            (Trigger::CutAtReturn(node), _) => {
                if !machine_of(machines, node).mount.has_late_rename() {
                    return Some(trigger);
                }
                self.change_link(now, (5000, 9000), pair, CUT, faults);
                self.later(now, (1000, 3000), Step::CarryOut(node));
                None
            }
            (Trigger::SlowDown, Some(holder)) => {
                self.change_link(now, (8000, 9000), pair, SLOW, faults);
                Some(Trigger::CrashAfterReturn(holder))
            }
            (Trigger::CrashAfterReturn(node), None) if self.is_free() => {
                let how = self.rng.pick(&[Crash::Killed, Crash::PowerCut]);
                self.change_link(now, (2000, 6000), pair, CUT, faults);
                faults.crash(now, machines, &[node], how);
                None
            }
            (Trigger::DelayFlushes, Some(holder)) => {
                let back = self.link.map_or(now, |(until, _)| until);
                self.later(back, (500, 2000), Step::DelayFlushes(holder));
                self.next = self.next.max(back + 3000);
                None
            }
            _ => Some(trigger),
        }
    }

    fn step(&mut self, now: u64, step: Step, machines: &mut [Machine], faults: &mut Faults) {
        note!("{step:?}");
        match step {
            Step::SwitchOn => self.folder.switch_off(false),
            Step::Mount(node) => machine_of(machines, node).mount.heal(),
            Step::CarryOut(node) => machine_of(machines, node).mount.carry_out_late(),
            Step::DelayFlushes(node) => {
                let machine = machine_of(machines, node);
                if machine.holds_third_vote() {
                    machine.delay_flushes(true);
                    self.later(now, (50, 400), Step::CutPower(node));
                }
            }
            Step::Flush(node) => machine_of(machines, node).delay_flushes(false),
            Step::CutPower(node) => {
                if let Some(pair) = pair_with_file(machines) {
                    self.change_link(now, (3000, 6000), pair, CUT, faults);
                }
                faults.crash(now, machines, &[node], Crash::PowerCut);
            }
        }
    }

    /// Schedules a step, at least and at most so many milliseconds from `now`.
    fn later(&mut self, now: u64, (least, most): (u64, u64), step: Step) {
        let when = now + self.rng.within(least, most);
        self.later.push((when, step));
    }

    /// Cuts the link between two nodes or slows it down, for at least and at most so many milliseconds. No other fault of
    /// this module begins until then.
    fn change_link(
        &mut self,
        now: u64,
        (least, most): (u64, u64),
        pair: [Site; 2],
        link: Link,
        faults: &Faults,
    ) {
        self.restore_link(faults);
        let until = now + self.rng.within(least, most);
        note!("{pair:?} {link:?} until {until}");
        set_both_ways(faults, pair, link);
        self.link = Some((until, pair));
        self.next = until + self.rng.within(500, 4000);
    }

    fn restore_link(&mut self, faults: &Faults) {
        if let Some((_, pair)) = self.link.take() {
            set_both_ways(faults, pair, HEALTHY);
        }
    }

    /// Whether no node has the third vote, as the server has it.
    pub(crate) fn is_free(&self) -> bool {
        let names = self.folder.names();
        let mut files = names.iter().filter_map(|name| VoteFile::parse(name));
        files.any(|file| file.state == State::Free)
    }
}

pub(crate) fn set_both_ways(faults: &Faults, [one, other]: [Site; 2], link: Link) {
    faults.set_link(one, other, link);
    faults.set_link(other, one, link);
}

/// The two nodes that vote, if the file is the third voter.
pub(crate) fn pair_with_file(machines: &[Machine]) -> Option<[Site; 2]> {
    let newest = newest_state(machines)?;
    let voters = newest.membership.membership().voter_ids();
    let (files, nodes): (Vec<u64>, Vec<Site>) = voters.partition(|id| is_third_vote(*id));
    let pair: [Site; 2] = nodes.try_into().ok()?;
    (!files.is_empty()).then_some(pair)
}

impl Kind {
    const fn name(self) -> &'static str {
        match self {
            Self::ServerOff => "nas_off",
            Self::Disconnected => "nas_disconnected",
            Self::SlowFlushes => "slow_flushes",
            Self::LinkCut => "link_cut",
            Self::NotMounted => "nas_not_mounted",
            Self::OldNames => "nas_old_names",
            Self::AnswerLost => "rename_answer_lost",
            Self::LateRename => "rename_late",
            Self::Restart => "restart_without_file",
            Self::LateReturn => "return_late",
            Self::CrashAfterReturn => "crash_after_return",
            Self::PowerCutBeforeFlush => "power_cut_before_flush",
        }
    }
}
