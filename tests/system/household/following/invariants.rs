//! The ninth invariant: each resolver gives the last edit of each name, and no entry is dead in silence.

use serde_json::Value;

use super::acts::{CNAME, LEASE, NAMES, Source, WILDCARD};
use crate::household::dhcp::offer;
use crate::household::house::House;
use crate::household::invariants::{all, ensure, list, until};
use crate::household::network::{VIRTUAL_ADDRESSES, ask};
use crate::household::routers;
use crate::household::steps::{Fault, Name, Place, Shape};

const LAST_EDIT: &str = "9, the last edit counts";

pub(crate) fn is_about_following(problem: &Value) -> bool {
    problem["code"]
        .as_str()
        .is_some_and(|code| code.starts_with("FOLLOW_"))
}

impl House {
    pub(crate) fn last_edits_count(&self, statuses: &[(Place, Value)]) -> Result<(), String> {
        if !self.model.following.has_begun {
            return Ok(());
        }
        let result = all([
            self.files_are_current(),
            self.resolvers_give_last_edits(),
            self.virtual_address_gives_last_edits(),
            self.cluster_has_last_edits(),
            self.warns_of_no_entry(statuses),
        ]);
        result.map_err(|violation| format!("{LAST_EDIT}: {violation}"))
    }

    /// Each file has the right entries and no others. A machine that may edit leaves no fallback line that could hide a typed wildcard.
    fn files_are_current(&self) -> Result<(), String> {
        let model = &self.model;
        let read = Source::all(model.shape).filter(|&source| model.is_read(source));
        all(read.map(|source| {
            let needs_line = model.data.last_edits.entries.contains_key(WILDCARD)
                && !model.file(source).entries.contains_key(WILDCARD);
            let is_left_over = !needs_line && self.has_fallback_line(source);
            ensure(!is_left_over || !model.allows_edits(source), || {
                format!("{source} has a left-over fallback line for {WILDCARD}")
            })?;
            self.file_agrees(source)
        }))
    }

    fn resolvers_give_last_edits(&self) -> Result<(), String> {
        let model = &self.model;
        let mut results = Vec::new();
        for source in Source::all(model.shape) {
            let server = match source {
                Source::Node(place) if model.boxes[place].is_member && model.replies(place) => {
                    model.address(place)
                }
                Source::Router(gate) if model.router_replies(gate) => routers::address(gate),
                _ => continue,
            };
            results.push(self.gives_last_edits(&server, &[source]));

            if model.shape == Shape::Routers
                && let Some(right) = model.promised_offer(source)
            {
                let got = offer(&server, LEASE);
                results.push(ensure(got == right, || {
                    format!("{source} offers the device of {LEASE} {got} instead of {right}")
                }));
            }
        }
        all(results)
    }

    fn virtual_address_gives_last_edits(&self) -> Result<(), String> {
        let holders = Vec::from_iter(self.model.best_boxes(1).into_iter().map(Source::Node));
        if self.model.shape == Shape::Routers || holders.is_empty() {
            return Ok(());
        }
        all(VIRTUAL_ADDRESSES.map(|server| self.gives_last_edits(server, &holders)))
    }

    /// Whether a server answers as one of these resolvers must.
    fn gives_last_edits(&self, server: &str, sources: &[Source]) -> Result<(), String> {
        let answers = NAMES.into_iter().zip(ask(server, &NAMES));
        all(answers.map(|(name, answer)| {
            let promised = sources.iter().map(|&source| self.promised_by(source, name));
            let Some(right) = promised.collect::<Option<Vec<_>>>() else {
                return Ok(());
            };
            let right = right.concat();
            let got = addresses(server, answer);
            ensure(right.contains(&got), || {
                format!("at {server}, {name} is {got} instead of {right:?}")
            })
        }))
    }

    /// While its node is stopped, nothing removes a fallback line, which hides a typed wildcard.
    fn promised_by(&self, source: Source, name: Name) -> Option<Vec<String>> {
        let model = &self.model;
        let may_be_stale = name == WILDCARD && !model.runs(source.place());
        if may_be_stale && self.has_fallback_line(source) {
            return None;
        }
        model.promised_by(source, name)
    }

    /// Ends a step. If several files have an equal entry for a name of the cluster, the cluster tells which has taken it.
    pub(crate) fn note_homes(&mut self) -> Result<(), String> {
        let model = &self.model;
        if !model.following.has_begun || model.is_unsteady() {
            return Ok(());
        }
        let Some(desk) = model.desk() else {
            return Ok(());
        };

        let export = until(|| self.on(desk).run("router-hosts export"))?;
        for name in NAMES {
            let row = list(&export).iter().find(|row| has_name(row, name));
            let is_home = |&source: &Source| {
                self.model.file(source).entries.contains_key(name)
                    && row.is_some_and(|row| self.lives_in(row, source))
            };
            let home = Source::all(self.model.shape).find(is_home);
            let last = &mut self.model.data.last_edits;
            if let Some(home) = home
                && last.homes(name).is_empty()
            {
                last.add_home(name, home);
            }
        }
        Ok(())
    }

    /// The cluster has each name, and it lives in a resolver with its entry. Otherwise deleting the entry would do nothing.
    fn cluster_has_last_edits(&self) -> Result<(), String> {
        let model = &self.model;
        let Some(desk) = model.desk() else {
            return Ok(());
        };
        let export = self.on(desk).run("router-hosts export")?;
        all(NAMES.map(|name| {
            let rows = Vec::from_iter(list(&export).iter().filter(|row| has_name(row, name)));
            let last = model.data.last_edits.entries.get(name);
            // A CNAME may be an alias, so only the answers show its target.
            let has_data = |data: &String| {
                let is_right = |row: &&Value| row["ip_address"] == *data || row["data"] == *data;
                !rows.is_empty() && (name == CNAME || rows.iter().all(is_right))
            };
            ensure(last.map_or(rows.is_empty(), has_data), || {
                format!(
                    "for {name}, the cluster has [{}] instead of {last:?}",
                    described(&rows)
                )
            })?;
            self.lives_in_its_file(name, &rows)
        }))
    }

    fn lives_in_its_file(&self, name: Name, rows: &[&Value]) -> Result<(), String> {
        let model = &self.model;
        let mut homes = Vec::from_iter(Source::all(model.shape));
        homes.retain(|&source| {
            let file = model.file(source);
            file.is_followed && (file.entries.contains_key(name) || file.waiting.contains_key(name))
        });
        let lives_there = |row: &&Value| homes.iter().any(|&source| self.lives_in(row, source));
        match homes.iter().find(|&&source| model.is_read(source)) {
            Some(source) if !rows.iter().all(lives_there) => Err(format!(
                "the entry {name} of {source} is dead, because the name lives elsewhere: {}",
                described(rows)
            )),
            _ => Ok(()),
        }
    }

    fn lives_in(&self, row: &Value, source: Source) -> bool {
        let tag = match source {
            Source::Node(place) => format!("applied-by:resolver={}", self.model.name(place)),
            Source::Router(_) => format!("applied-by:resolver=router.{source}"),
        };
        list(&row["tags"]).contains(&tag.into())
    }

    /// Whether a problem is a true notice about an entry: it was outdated, is not followed, or has gone while its name stays.
    pub(crate) fn is_true_notice(&self, problem: &Value) -> bool {
        let Some((source, name)) = self.entry_in(problem) else {
            return false;
        };
        let model = &self.model;
        let file = model.file(source);
        let has_lost_it = |source| {
            let file = model.file(source);
            file.former.contains_key(name) && !file.entries.contains_key(name)
        };
        let stays = model.data.last_edits.entries.contains_key(name)
            && Source::all(model.shape).any(has_lost_it);
        // The advice of `doctor` repeats the problems of the status without their codes.
        let may_be = |code| problem["code"] == code || problem["code"].is_null();
        let is_disabled = file.disabled.iter().any(|(other, _)| *other == name);
        (may_be("FOLLOW_OLD_COPY") && (is_disabled || file.outdated.contains(name)))
            || (may_be("FOLLOW_REPEATED") && !file.is_followed && file.entries.contains_key(name))
            || (may_be("FOLLOW_NAME_STAYS") && stays)
    }

    /// Whether a problem names an outdated entry that stays until the repair of its resolver.
    fn awaits_repair(&self, problem: &Value) -> bool {
        let model = &self.model;
        let is_stuck = |(source, name)| {
            let entry = model.file(source).entries.get(name);
            entry.is_some() && entry != model.data.last_edits.entries.get(name)
        };
        problem["code"] == "FOLLOW_OUTDATED" && self.entry_in(problem).is_some_and(is_stuck)
    }

    /// Each remedy has ended its warning. Only a fault excuses that edits wait.
    fn warns_of_no_entry(&self, statuses: &[(Place, Value)]) -> Result<(), String> {
        let model = &self.model;
        let is_current = |place| model.majority.contains(place) && !model.has(Fault::Link(*place));
        let current = statuses.iter().filter(|(place, _)| is_current(place));
        let problems = current.flat_map(|(_, status)| list(&status["problems"]));
        all(problems
            .filter(|problem| is_about_following(problem))
            .map(|problem| {
                let is_excused = problem["code"] == "FOLLOW_WAITING" && !model.faults.is_empty()
                    || self.awaits_repair(problem)
                    || self.is_true_notice(problem);
                ensure(is_excused, || format!("the status has {}", problem["text"]))
            }))
    }
}

fn described(rows: &[&Value]) -> String {
    let keys = [
        "hostname",
        "name",
        "aliases",
        "ip_address",
        "data",
        "mac",
        "tags",
    ];
    let fields = rows.iter().flat_map(|row| keys.map(|key| &row[key]));
    let texts = fields
        .filter(|field| !field.is_null())
        .map(Value::to_string);
    Vec::from_iter(texts).join(" ")
}

pub(super) fn has_name(row: &Value, name: Name) -> bool {
    let mut names = [&row["hostname"], &row["name"]]
        .into_iter()
        .chain(list(&row["aliases"]));
    names.any(|other| other == name)
}

/// The addresses in an answer. Unbound gives a CNAME of its own without them, so the device asks for the target.
fn addresses(server: &str, answer: String) -> String {
    match answer.split_once(". ") {
        Some((_, addresses)) => addresses.to_owned(),
        None if answer.ends_with('.') => ask(server, &[&answer]).remove(0),
        None => answer,
    }
}
