//! The invariants, which tests/guarantees.md lists. After each step, the test waits until all of them hold at once.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::{Duration, Instant};
use std::{fs, thread};

use serde_json::Value;
use test_support::number;

use super::device::{is_address, longest_gap};
use super::following::{Source, is_typed};
use super::house::House;
use super::model::{Group, Model};
use super::network::{NO_REPLY, PUBLIC_ANSWER, VIRTUAL_ADDRESS, VIRTUAL_ADDRESSES, ask, open};
use super::note;
use super::owner::KEEP;
use super::steps::Fault::*;
use super::steps::{FAILOVER, HOSTS, Kind, Place, Shape, Step};

const ANSWERS: &str = "1, the device gets the answers";
const HEALTHY: &str = "2, healthy is true";
const DEGRADED: &str = "3, degraded is true";
const PHONE: &str = "4, the phone agrees";
pub(crate) const NO_LOSS: &str = "5, nothing is lost";
const DOCTOR: &str = "6, doctor was right";
const REMOVAL: &str = "7, a removal leaves a working resolver";
const ALWAYS: &str = "8, the device is served all the time";

/// The longest wait of the manual is 60 s, after which an alarm takes up to 30 s to end. The rest is for a loaded machine.
const LIMIT_SECONDS: u64 = 150;
/// What a loaded machine may add to a gap of the manual.
pub(crate) const SLACK_SECONDS: u64 = 5;
/// The boxes notice a change of their upstream server within this time, each at another moment.
const UPSTREAM_TIME: Duration = Duration::from_secs(59);
/// Within this time after an edit, a box with `--entries follow` has restarted its resolver, and has the address back.
const HAND_OVER_TIME: Duration = Duration::from_secs(20);
/// How long a problem lasts before the owner runs its remedy.
const PATIENCE: Duration = Duration::from_secs(12);
/// A stale fallback line ends by itself only while the deletion of its wildcard is on its way.
const LINE_PATIENCE: Duration = Duration::from_secs(4);

/// Returns the last error after the time limit.
pub(crate) fn until<T>(mut poll: impl FnMut() -> Result<T, String>) -> Result<T, String> {
    let limit = Duration::from_secs(number("ROUTER_HOSTS_LIMIT", LIMIT_SECONDS));
    let begun = Instant::now();
    loop {
        match poll() {
            Err(_) if begun.elapsed() < limit => {
                thread::sleep((begun.elapsed() / 2).clamp(POLL / 4, POLL));
            }
            result => return result,
        }
    }
}

pub(crate) const POLL: Duration = Duration::from_secs(2);

pub(crate) fn ensure(holds: bool, violation: impl FnOnce() -> String) -> Result<(), String> {
    holds.then_some(()).ok_or_else(violation)
}

pub(crate) fn all(results: impl IntoIterator<Item = Result<(), String>>) -> Result<(), String> {
    let violations: Vec<_> = results.into_iter().filter_map(Result::err).collect();
    ensure(violations.is_empty(), || violations.join("\n"))
}

pub(crate) fn list(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

/// The names of the model, and then a public one.
fn asked_names(shape: Shape, public: &str) -> Vec<&str> {
    [&Vec::from_iter(shape.names())[..], &[public]].concat()
}

/// The answers of a server for [`asked_names`]. No cache has the public name.
fn answers(shape: Shape, server: &str) -> Vec<String> {
    static COUNT: AtomicU32 = AtomicU32::new(0);
    let public = format!("{}.example.com", COUNT.fetch_add(1, Ordering::Relaxed));
    ask(server, &asked_names(shape, &public))
}

/// The errors and warnings at any depth of a status.
fn warnings(value: &Value) -> Vec<&Value> {
    let fields = value.as_object().into_iter().flatten();
    let own = fields.flat_map(|(key, value)| match &**key {
        "problem" | "error" if value.is_string() => vec![value],
        "warnings" => list(value).iter().collect(),
        // The result of each node's last attempt is history, and only `alarm list` shows it.
        "destinations" => Vec::new(),
        _ => warnings(value),
    });
    own.chain(list(value).iter().flat_map(warnings)).collect()
}

/// What a device has got for [`asked_names`].
struct Got {
    lan: u8,
    server: String,
    answers: Vec<String>,
}

/// What was so before a step.
struct Before {
    model: Model,
    /// The number of messages on the phone.
    messages: usize,
    /// What `doctor` has said about the box that the step lets fail.
    forecast: Option<Value>,
}

impl House {
    /// Takes a step, and waits for the invariants.
    pub(crate) fn live_through(&mut self, step: Step) -> Result<(), String> {
        ensure(self.model.permits(step), || {
            format!("the model does not permit `{step}` here")
        })?;
        if self.model.shape == Shape::Routers {
            self.live_with_routers(step)?;
        } else {
            self.live_with_virtual_address(step)?;
        }

        self.has_no_needless_request(step)?;
        self.last_step_ended = Instant::now();
        self.note_homes()
    }

    /// With `--entries follow`, only lost settings and a changed network may need `dns connect --apply`.
    fn has_no_needless_request(&mut self, step: Step) -> Result<(), String> {
        let Some(text) = self.needless_request.take() else {
            return Ok(());
        };
        let mut faults = self.model.faults.iter();
        let lacks_settings = faults.any(|fault| matches!(fault, Settings(_)));
        let is_cause = matches!(
            step,
            Step::Repair(Settings(_)) | Step::Renew | Step::Reset | Step::Alter(..)
        );
        ensure(lacks_settings || is_cause, || {
            format!("{DEGRADED}: despite `--entries follow`, the status has had {text}")
        })
    }

    fn live_with_virtual_address(&mut self, step: Step) -> Result<(), String> {
        // virtual-ip.md, "Limits": a box that gets the address behind a firewall can keep it for a minute.
        let allows_edits = |place| self.model.allows_edits(Source::Node(place));
        if let Step::Begin(Firewall(_)) | Step::Trouble(Firewall(_), _) = step
            && self.model.members().any(allows_edits)
        {
            thread::sleep(HAND_OVER_TIME.saturating_sub(self.last_step_ended.elapsed()));
        }

        let mut before = self.before();
        let needs_standby = step.may_move_address() && !matches!(step, Step::Repair(_));
        if let Some(desk) = self.informant().filter(|_| needs_standby) {
            until(|| self.sound_boxes_can_take_address(desk))?;
        }
        if let Step::Begin(Power(place) | Link(place)) = step {
            before.forecast = self.forecast(place)?;
        }
        if let Step::Repair(fault) = step {
            self.count_falls(fault);
        }
        if let Step::Begin(Internet | Upstream(_)) | Step::Repair(Internet | Upstream(_)) = step {
            self.upstream_noticed = Instant::now() + UPSTREAM_TIME;
        }
        let ranks_change = step.may_move_address() || Instant::now() < self.upstream_noticed;
        self.model.apply(step);
        if self.model.lacks_gateway() != before.model.lacks_gateway() {
            self.upstream_noticed = Instant::now() + UPSTREAM_TIME;
        }
        if let Step::Trouble(fault, _) = step {
            self.count_falls(fault);
        }
        for place in before.model.members() {
            let (name, group) = (before.model.name(place), &before.model.majority);
            if group.len() > 1 && group.contains(&place) {
                self.last_contacts[place] = Instant::now();
            }
            if !self.model.members().any(|it| self.model.name(it) == name) {
                self.phone.lose_sender(&name, self.last_contacts[place]);
            }
        }
        // A removed box that stays on learns of that from another node. Without one, it reports the lost quorum.
        for place in self.model.shape.places() {
            if before.model.has(Removed(place)) {
                let name = before.model.name(place);
                self.phone.lose_sender(&name, self.last_contacts[place]);
            }
        }
        self.take(step, &before.model)?;
        if step == Step::Restore {
            before.messages = 0;
        }
        all([
            self.settle(&before),
            self.served_all_the_time(&before.model, step, ranks_change),
        ])
    }

    pub(crate) fn begin_to_live(&mut self) -> Result<(), String> {
        if self.model.shape == Shape::Routers {
            return self.await_routers();
        }
        self.settle(&self.before())?;
        self.device.switch_on();
        Ok(())
    }

    /// Checks the answers that the device has got since the step before.
    fn served_all_the_time(
        &self,
        before: &Model,
        step: Step,
        ranks_change: bool,
    ) -> Result<(), String> {
        let slack = Duration::from_secs(number("ROUTER_HOSTS_SLACK", SLACK_SECONDS));
        let (fresh, gap_max) = (
            self.model.fresh_answers(before, ranks_change),
            self.model.gap_max(before, step),
        );
        all(self.device.take().into_iter().map(|(server, got)| {
            let old = Vec::from_iter(
                got.iter()
                    .filter(|it| is_address(it) && !fresh.contains(it)),
            );
            ensure(old.is_empty(), || {
                let (name, count) = (HOSTS[0], old.len());
                format!(
                    "{ALWAYS}: {server} gave {count} old answers for {name}, such as {}",
                    old[0]
                )
            })?;
            let (gap, Some(gap_max)) = (longest_gap(&got), gap_max) else {
                return Ok(());
            };
            let text = format!("{server} gave no answer for {gap:?}; the manual has {gap_max:?}");
            if !gap.is_zero() {
                note(&text);
            }
            ensure(gap <= gap_max + slack, || format!("{ALWAYS}: {text}"))
        }))
    }

    fn before(&self) -> Before {
        Before {
            model: self.model.clone(),
            messages: self.phone.messages().len(),
            forecast: None,
        }
    }

    fn settle(&mut self, before: &Before) -> Result<(), String> {
        let majority = until(|| self.majority())?;
        let mut first_seen = BTreeMap::new();
        let mut done = BTreeSet::new();
        let reached = until(|| {
            self.model.waiting = self.waiting_servers();
            self.model.settle(majority.clone());
            self.note_backups();
            let statuses = self.statuses();
            self.mend_entries(&statuses)?;
            let problems = statuses.iter().flat_map(|(_, it)| list(&it["problems"]));
            for problem in problems {
                // A further line can become stale after the remedy.
                let text = problem["text"].as_str().unwrap();
                let (patience, cause) = if text.contains("fallback line") {
                    (LINE_PATIENCE, text)
                } else {
                    (PATIENCE, "")
                };
                for (place, command) in self.remedies(problem) {
                    let remedy = format!("on {}: {command}", self.model.name(place));
                    let key = format!("{remedy} {cause}");
                    let since = first_seen.entry(key.clone()).or_insert_with(Instant::now);
                    if since.elapsed() > patience && done.insert(key) {
                        let failure = self.on(place).run(&command).err();
                        note(&failure.unwrap_or(remedy));
                    }
                }
            }
            self.all_hold(before, &statuses)
        });
        self.model.lacks_backup &= !self.model.faults.is_empty();
        self.note_backups();
        // Waiting cannot mend a violation of the last two.
        all([
            reached,
            self.keeps_backups(),
            self.ends_no_alarm_early(before),
        ])
    }

    /// The majority of the model. After a race for the vote file, the boxes tell who has won.
    fn majority(&self) -> Result<Group, String> {
        let mut groups = self.model.majorities();
        if self.model.is_unsteady() {
            groups.truncate(1);
        } else if groups.len() > 1 {
            let statuses = self.statuses();
            let has_won = |&it: &Place| {
                let mut own = statuses.iter().filter(|(place, _)| *place == it);
                own.any(|(_, status)| status["third_vote"]["held_by"] == self.model.name(it))
            };
            groups.retain(|group| group.iter().all(has_won));
        }
        ensure(groups.len() == 1, || {
            format!("{} boxes have the vote file", groups.len())
        })?;
        Ok(groups.remove(0))
    }

    /// The status on each box whose node runs.
    pub(crate) fn statuses(&self) -> Vec<(Place, Value)> {
        let status = |it| (it, self.on(it).output("router-hosts status").json);
        let running = self.model.members().filter(|&it| self.model.runs(it));
        thread::scope(|scope| {
            let threads: Vec<_> = running.map(|it| scope.spawn(move || status(it))).collect();
            threads.into_iter().map(|it| it.join().unwrap()).collect()
        })
    }

    fn all_hold(&self, before: &Before, statuses: &[(Place, Value)]) -> Result<(), String> {
        let model = &self.model;
        let shared = VIRTUAL_ADDRESSES.map(|it| (1, it.to_owned()));
        let direct = (model.shape == Shape::Sites).then(|| (2, model.address(2)));
        let got = |(lan, server): (u8, String)| {
            let mut got = answers(model.shape, &server);
            // On a lossy link, one pass has all its replies only by chance.
            if matches!(model.trouble, Some((_, Kind::Lossy))) {
                for _ in 0..2 {
                    let again = got.iter_mut().zip(answers(model.shape, &server));
                    again
                        .filter(|(it, _)| *it == NO_REPLY)
                        .for_each(|(it, new)| *it = new);
                }
            }
            Got {
                lan,
                answers: got,
                server,
            }
        };
        let devices: Vec<_> = shared.into_iter().chain(direct).map(got).collect();
        let numbered = |name: &str, result: Result<(), String>| {
            result.map_err(|violation| format!("{name}: {violation}"))
        };
        let mut results = Vec::new();
        for got in &devices {
            results.push(numbered(ANSWERS, self.serves_device(got)));
            results.push(numbered(HEALTHY, self.healthy_is_true(got, statuses)));
            results.push(numbered(
                DOCTOR,
                self.doctor_was_right_about_dns(before, got),
            ));
        }
        results.push(numbered(HEALTHY, self.reports_bad_link(statuses)));
        if model.is_unsteady() {
            return all(results);
        }
        results.push(self.last_edits_count(statuses));
        results.push(numbered(DEGRADED, self.degraded_is_true(statuses)));
        results.push(numbered(PHONE, self.phone_agrees(before)));
        all(results)?;
        // These need further queries and commands, so they wait for the others.
        numbered(ANSWERS, self.boxes_answer())?;
        numbered(HEALTHY, self.no_box_asks_itself())?;
        numbered(DEGRADED, self.has_no_warning(statuses))?;
        numbered(NO_LOSS, self.has_all_changes())?;
        numbered(DOCTOR, self.doctor_was_right_about_changes(before))?;
        numbered(REMOVAL, self.removal_leaves_a_working_resolver())
    }

    fn serves_device(&self, got: &Got) -> Result<(), String> {
        let (model, lan, server, got) = (&self.model, got.lan, &got.server, &got.answers);
        let best = model.best_boxes(lan);
        let all =
            |test: &dyn Fn(Place) -> bool| !best.is_empty() && best.iter().all(|&it| test(it));
        let right = model.answers(&model.data.names, lan);
        for (name, got) in model.shape.names().zip(got) {
            let right = &right[name];
            let has_it = |it| {
                model
                    .promised(it, name)
                    .is_some_and(|it| it.is_subset(right))
            };
            ensure(!all(&has_it) || right.contains(got), || {
                format!("at {server}, {name} is {got} instead of {right:?}")
            })?;
        }
        let public = got.last().unwrap();
        ensure(
            !all(&|it| model.has_upstream(it)) || public == PUBLIC_ANSWER,
            || format!("at {server}, a public name is {public}"),
        )
    }

    /// Each resolver has the names of its node's last time in the majority.
    fn boxes_answer(&self) -> Result<(), String> {
        let model = &self.model;
        for place in model.members().filter(|&place| model.replies(place)) {
            let got = ask(&model.address(place), &Vec::from_iter(model.shape.names()));
            for (name, got) in model.shape.names().zip(got) {
                let right = model.promised(place, name);
                ensure(right.is_none_or(|it| it.contains(&got)), || {
                    let resolver = model.name(place);
                    format!("on {resolver}, {name} is {got} instead of {right:?}")
                })?;
            }
            if model.is_recent && !matches!(model.shape, Shape::Duo | Shape::Unbound) {
                let (name, right) = (model.name(place), model.node_address(place));
                let got = ask(&model.address(place), &[&name]).remove(0);
                ensure(got == right, || {
                    format!("on {name}, its own name is {got} instead of {right}")
                })?;
            }
        }
        Ok(())
    }

    fn no_box_asks_itself(&self) -> Result<(), String> {
        let model = &self.model;
        let has_lease = |&it: &Place| model.shape == Shape::Dhcp && model.is_on(it);
        model
            .members()
            .filter(has_lease)
            .try_for_each(|place| self.does_not_ask_itself(place))
    }

    /// A standby that forwards to the virtual address has public names only until it holds that address.
    pub(crate) fn does_not_ask_itself(&self, place: Place) -> Result<(), String> {
        let asks = format!(
            "grep -qF {VIRTUAL_ADDRESS} /etc/resolv.conf && ! grep -qr ^no-resolv /etc/dnsmasq.d"
        );
        ensure(!self.on(place).output(&asks).succeeded, || {
            format!("{} forwards to the virtual address", self.model.name(place))
        })
    }

    fn healthy_is_true(&self, got: &Got, statuses: &[(Place, Value)]) -> Result<(), String> {
        let (model, lan, server, got) = (&self.model, got.lan, &got.server, &got.answers);
        let right = model.answers(&model.data.names, lan);
        let wrong = model
            .shape
            .names()
            .zip(got)
            .find(|(name, got)| !right[name].contains(*got));
        let healthy = statuses.iter().find(|(_, it)| it["verdict"] == "healthy");
        match wrong.zip(healthy) {
            Some(((name, got), (place, _))) if !model.hides_firewall(lan) => Err(format!(
                "at {server}, {name} is {got}, and {} says healthy",
                model.name(*place)
            )),
            _ => Ok(()),
        }
    }

    fn reports_bad_link(&self, statuses: &[(Place, Value)]) -> Result<(), String> {
        let is_healthy = statuses.iter().any(|(_, it)| it["verdict"] == "healthy");
        ensure(!self.model.has_bad_link() || !is_healthy, || {
            "a link is bad, and a box says healthy".to_owned()
        })
    }

    /// The boxes agree with the model about the majority, and without a fault they have no problem.
    fn degraded_is_true(&self, statuses: &[(Place, Value)]) -> Result<(), String> {
        let model = &self.model;
        for (place, status) in statuses {
            let votes = |&it: &Place| {
                let mut nodes = list(&status["nodes"]).iter();
                let node = nodes.find(|node| node["name"] == model.name(it));
                node.is_some_and(|node| node["role"] == "leader" || node["role"] == "voter")
            };
            let vote_file = &status["third_vote"];
            let is_right = match model.majority.contains(place) {
                false => status["verdict"] == "no quorum",
                true if model.faults.is_empty() => {
                    let mut problems = list(&status["problems"]).iter();
                    status["verdict"] == "healthy"
                        && problems.all(|problem| self.is_expected(problem))
                        && model.majority.iter().all(votes)
                }
                true => {
                    // The other box may remember a holder that has forgotten the file.
                    let holder = model.alone.map(|place| model.name(place));
                    let held_by = vote_file["held_by"].as_str();
                    status["verdict"] != "no quorum"
                        && model.majority.iter().all(votes)
                        && (held_by == holder.as_deref()
                            || model.has_forgotten_vote && held_by.is_none())
                }
            };
            ensure(is_right, || {
                let (verdict, explanation) = (&status["verdict"], &status["explanation"]);
                format!("{} says {verdict}: {explanation}", model.name(*place))
            })?;
        }
        Ok(())
    }

    /// Whether a warning is right in a house without a fault.
    fn is_expected(&self, warning: &Value) -> bool {
        self.is_about_waiting(&warning["text"]) || self.is_true_notice(warning)
    }

    fn is_about_waiting(&self, text: &Value) -> bool {
        let text = text.as_str().unwrap();
        let mut waiting = (0..2).filter(|&it| self.model.waiting[it]);
        waiting
            .any(|it| text.contains(&self.model.shape.web_address(it)) || text.contains(" moved"))
    }

    fn has_no_warning(&self, statuses: &[(Place, Value)]) -> Result<(), String> {
        if !self.model.faults.is_empty() {
            return Ok(());
        }
        let found: Vec<_> = statuses.iter().flat_map(|(_, it)| warnings(it)).collect();
        ensure(found.is_empty(), || format!("the status has {found:?}"))?;
        if !self.model.is_recent {
            return Ok(());
        }
        let report = self.on(0).output("router-hosts doctor").json;
        let is_warning = |it: &&Value| it["level"] == "problem" || it["level"] == "warning";
        let mut warnings = list(&report["todo"]).iter().filter(is_warning);
        let is_fine = warnings.all(|warning| self.is_expected(warning));
        let critical = match self.model.shape {
            // The only box in Paris.
            Shape::Sites => 1,
            _ => 0,
        };
        let is_safe = report["critical"].as_array().map(Vec::len) == Some(critical);
        ensure(is_fine && is_safe, || format!("doctor says {report}"))
    }

    fn phone_agrees(&self, before: &Before) -> Result<(), String> {
        let model = &self.model;
        let messages = self.phone.messages();
        let (earlier, now) = (open(&messages[..before.messages]), open(&messages));
        for sign in model.needed_alarms() {
            ensure(now.iter().any(|it| sign.fits(it)), || {
                format!("no alarm {} {} is open", sign.kind, sign.words)
            })?;
        }
        now.iter().filter(|it| !it.is_orphan).try_for_each(|alarm| {
            let is_old = before.model.explains(alarm) || earlier.iter().any(|it| it.id == alarm.id);
            ensure(
                model.explains(alarm) || is_old && model.lacks_evidence(alarm),
                || format!("{} is open: {}", alarm.kind, alarm.text),
            )
        })
    }

    fn ends_no_alarm_early(&self, before: &Before) -> Result<(), String> {
        let messages = self.phone.messages();
        let lasting = self.model.faults.intersection(&before.model.faults);
        let is_same = |&&it: &&_| before.model.sign(it) == self.model.sign(it);
        for sign in lasting
            .filter(is_same)
            .filter_map(|&it| self.model.sign(it))
        {
            let is_open = |count| open(&messages[..count]).iter().any(|it| sign.fits(it));
            let end = (before.messages..messages.len()).find(|&it| is_open(it) && !is_open(it + 1));
            if let Some(end) = end.map(|it| &messages[it]) {
                let (kind, text) = (&end.kind, &end.text);
                return Err(format!("{PHONE}: {kind} ends too early: {text}"));
            }
        }
        Ok(())
    }

    fn has_all_changes(&self) -> Result<(), String> {
        let model = &self.model;
        let Some(desk) = model.desk() else {
            return Ok(());
        };
        let row = |it: &Value| {
            let text = |keys: [&str; 2]| keys.iter().find_map(|key| it[key].as_str()).unwrap();
            let (name, address) = (text(["hostname", "name"]), text(["ip_address", "data"]));
            (
                name.to_owned(),
                address.to_owned(),
                it["policy_drained"] == true,
            )
        };
        let export = self.on(desk).run("router-hosts export")?;
        // The model lacks the hosts that `vip add` makes for the machines.
        let is_of_owner = |host: &&Value| !host["tags"].to_string().contains("address-of-node:");
        let mut found: BTreeSet<_> = list(&export).iter().filter(is_of_owner).map(row).collect();
        // The ninth invariant has these.
        found.retain(|(name, ..)| !is_typed(name));
        let mut rows = BTreeSet::new();
        for (&name, entry) in &model.data.names.entries {
            match FAILOVER.contains(&name) {
                true => rows.extend((0..2).map(|it| {
                    let is_drained = model.data.names.drained_for(name) == Some(it);
                    (name.to_owned(), model.shape.web_address(it), is_drained)
                })),
                false => rows.extend([(name.to_owned(), entry.address(), false)]),
            }
        }
        ensure(found == rows, || {
            format!("the cluster has {found:?} instead of {rows:?}")
        })
    }

    /// Tells the model of a new backup.
    fn note_backups(&mut self) {
        let files = fs::read_dir(self.dir.join("share/backups")).unwrap();
        let files = files.map(|it| it.unwrap().path());
        let mut new: Vec<_> = files.filter(|it| !self.backups.contains(it)).collect();
        new.retain(|it| it.extension().is_some_and(|it| it == "backup"));
        new.sort_by_key(|it| fs::metadata(it).unwrap().modified().unwrap());
        if !new.is_empty() {
            self.model.saved = self.model.data.clone();
        }
        self.backups.extend(new);
    }

    fn keeps_backups(&self) -> Result<(), String> {
        let kept = self.backups.iter().rev().take(KEEP);
        let lost = kept.filter(|it| !it.exists()).count();
        ensure(lost == 0, || {
            format!("{NO_LOSS}: {lost} of the newest {KEEP} backups were deleted")
        })
    }

    /// A box of the majority that has `doctor`.
    fn informant(&self) -> Option<Place> {
        self.model.desk().filter(|_| self.model.is_recent)
    }

    /// The holder of the address, if `doctor` promises that DNS stays without it.
    pub(crate) fn dispensable_holder(&self) -> Option<Place> {
        let mut on = self.model.members().filter(|&it| self.model.is_on(it));
        let holder = on.find(|&it| self.has_address(it))?;
        let row = self.forecast(holder).ok()??;
        let stays = |it: &Value| it["address"].is_string() && it["outcome"] == "continues";
        list(&row["dns"]).iter().any(stays).then_some(holder)
    }

    fn has_address(&self, place: Place) -> bool {
        let addresses = self.on(place).output("ip address").text;
        VIRTUAL_ADDRESSES.iter().any(|it| addresses.contains(it))
    }

    /// The row of `doctor` for this box.
    fn forecast(&self, place: Place) -> Result<Option<Value>, String> {
        let Some(desk) = self.informant() else {
            return Ok(None);
        };
        let report = self.on(desk).output("router-hosts doctor");
        let mut rows = list(&report.json["failures"]).iter();
        let row = rows.find(|it| it["name"] == self.model.name(place));
        let lack = || format!("{DOCTOR}: no row for the box: {}", report.text);
        Ok(Some(row.ok_or_else(lack)?.clone()))
    }

    /// `doctor` and the gaps of the manual count on a standby, so keepalived must not be starting.
    fn sound_boxes_can_take_address(&self, desk: Place) -> Result<(), String> {
        let (model, status) = (&self.model, self.on(desk).output("router-hosts status"));
        let is_sound = |&&it: &&Place| !model.has_any(it, &[Keepalived, Resolver, Cable, Firewall]);
        let names = model.majority.iter().filter(is_sound);
        let names: Vec<_> = names.map(|&it| model.name(it)).collect();
        let nodes = list(&status.json["nodes"]).iter();
        let nodes = nodes.filter(|node| names.iter().any(|name| node["name"] == *name));
        let mut vips = nodes.flat_map(|node| list(&node["vips"]));
        // A box that does not hear the holder takes the address, too, and the holder reports that.
        let is_shared = |vip: &Value| model.has_bad_link() && vip["code"] == "VIP_SHARED";
        let is_ready =
            vips.all(|vip| vip["state"] == "holds" || vip["state"] == "standby" || is_shared(vip));
        ensure(is_ready, || {
            format!(
                "{DOCTOR}: a sound box cannot take the address: {}",
                status.text
            )
        })
    }

    fn doctor_was_right_about_changes(&self, before: &Before) -> Result<(), String> {
        let (model, Some(row)) = (&self.model, &before.forecast) else {
            return Ok(());
        };
        let change = "router-hosts snapshot create --timeout 5s";
        let mut speakers = model.members().filter(|&it| model.speaks(it));
        let changes = speakers.any(|it| self.on(it).output(change).succeeded);
        ensure(
            row["changes"] == if changes { "continues" } else { "ends" },
            || format!("a change succeeds: {changes}, after {row}"),
        )
    }

    fn doctor_was_right_about_dns(&self, before: &Before, got: &Got) -> Result<(), String> {
        let (model, Some(row)) = (&self.model, &before.forecast) else {
            return Ok(());
        };
        let (lan, server, got) = (got.lan, &got.server, &got.answers[0]);
        let mut ways = list(&row["dns"])
            .iter()
            .filter(|it| it["address"].is_null() == (lan == 2));
        ways.try_for_each(|way| {
            // doctor.md, "Limits": only another node sees a firewall, and it counts a box without a node as failed.
            let mut boxes = model
                .shape
                .places()
                .filter(|&it| model.shape.lan(it) == lan);
            let is_right = match (way["outcome"].as_str(), got != NO_REPLY) {
                (Some("continues"), false) => {
                    (lan == 2 || !before.model.has_witness())
                        && boxes.any(|it| model.has(Firewall(it)))
                }
                (Some("ends"), true) => {
                    model.trouble.is_some()
                        || boxes.any(|it| model.replies(it) && !before.model.majority.contains(&it))
                }
                _ => true,
            };
            ensure(is_right, || {
                format!("at {server}, the device gets {got}, after {row}")
            })
        })
    }

    /// [`Self::boxes_answer`] asks such a box for the names, too.
    fn removal_leaves_a_working_resolver(&self) -> Result<(), String> {
        let model = &self.model;
        let is_asked = |&it: &Place| model.replies(it) && model.has_upstream(it);
        let removed = model.members().filter(|&it| model.has(Uninstalled(it)));
        removed.filter(is_asked).try_for_each(|place| {
            let got = answers(model.shape, &model.address(place));
            let public = got.last().unwrap();
            ensure(public == PUBLIC_ANSWER, || {
                format!("a public name is {public}")
            })?;
            ensure(!self.has_address(place), || {
                "it has a virtual address".to_owned()
            })
        })
    }
}
