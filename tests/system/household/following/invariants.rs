//! The ninth invariant: each resolver gives the last edit of each name, and no entry is dead in silence.

use serde_json::Value;

use super::acts::{CNAME, LEASE, NAMES, Source, WILDCARD, stem};
use crate::household::dhcp::offer;
use crate::household::house::House;
use crate::household::invariants::{all, ensure, list, until};
use crate::household::network::{VIRTUAL_ADDRESSES, ask};
use crate::household::routers;
use crate::household::steps::{Fault, Mishap, Name, Place, Shape};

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
            self.no_entry_contradicts(),
            self.files_are_current(),
            self.resolvers_give_last_edits(),
            self.virtual_address_gives_last_edits(),
            self.cluster_has_last_edits(),
            self.warns_of_no_entry(statuses),
        ]);
        result.map_err(|violation| format!("{LAST_EDIT}: {violation}"))
    }

    /// The owner corrects each such entry that the status names.
    fn no_entry_contradicts(&self) -> Result<(), String> {
        let found = self.model.contradictions().into_iter();
        all(found.map(|(source, name)| {
            Err(format!(
                "the entry {name} of {source} is outdated, and the status does not name it"
            ))
        }))
    }

    /// With consent, a machine has disabled its outdated entries, and has no fallback line that could hide a typed wildcard.
    /// Without, it has changed no entry.
    fn files_are_current(&self) -> Result<(), String> {
        let model = &self.model;
        let read = Source::all(model.shape).filter(|&source| model.is_read(source));
        all(read.map(|source| {
            let needs_line = model.data.last_edits.entries.contains_key(WILDCARD)
                && !model.file(source).entries.contains_key(WILDCARD);
            let is_left_over = !needs_line && self.has_fallback_line(source);
            ensure(!is_left_over || !model.has_consent(source), || {
                format!("{source} has a left-over fallback line for {WILDCARD}")
            })?;
            self.file_agrees(model, source)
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

    /// Ends a step. If several files have a name, the cluster tells which of them was first.
    pub(crate) fn note_homes(&mut self) -> Result<(), String> {
        let sources = Vec::from_iter(Source::all(self.model.shape));
        for &source in &sources {
            if self.model.is_read(source) {
                self.model.file_mut(source).may_be_disabled.clear();
            }
        }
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
            let is_home = |&&source: &&Source| row.is_some_and(|row| self.lives_in(row, source));
            if let Some(&home) = sources.iter().find(is_home) {
                self.model.data.last_edits.homes.insert(name, home);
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
            file.is_followed && (file.entries.contains_key(name) || file.waiting.contains(name))
        });
        let lives_there = |row: &&Value| homes.iter().any(|&source| self.lives_in(row, source));
        match homes.iter().find(|&&source| model.is_read(source)) {
            Some(source) if !rows.iter().all(lives_there) => Err(format!(
                "the entry {name} of {source} is dead, because the name lives elsewhere: {}",
                described(rows)
            )),
            _ => all(rows.iter().map(|row| self.is_movable_with_consent(row))),
        }
    }

    fn is_movable_with_consent(&self, row: &Value) -> Result<(), String> {
        let model = &self.model;
        let is_home = |&source: &Source| model.is_read(source) && self.lives_in(row, source);
        let Some(home) = Source::all(model.shape).find(is_home) else {
            return Ok(());
        };
        let is_movable = list(&row["tags"]).contains(&"resolver:movable".into());
        ensure(is_movable == model.has_consent(home), || {
            format!(
                "this row of {home} is movable: {is_movable}: {}",
                described(&[row])
            )
        })
    }

    fn lives_in(&self, row: &Value, source: Source) -> bool {
        let tag = match source {
            Source::Node(place) => format!("applied-by:resolver={}", self.model.name(place)),
            Source::Router(_) => format!("applied-by:resolver=router.{source}"),
        };
        list(&row["tags"]).contains(&tag.into())
    }

    /// Whether a text says that a resolver repeats names while the owner does not let it be followed. The step `follow` ends that.
    pub(crate) fn is_about_unfollowed(&self, text: &Value) -> bool {
        let model = &self.model;
        let text = text.as_str().unwrap_or_default();
        Source::all(model.shape).any(|source| {
            !model.is_followed(source)
                && !model.file(source).entries.is_empty()
                && text.contains(&format!("{} repeats ", model.spoken_name(source)))
        })
    }

    /// Whether a stopped resolver repeats a name that has moved to the cluster. The owner follows it again after the repair.
    fn remedy_awaits_resolver(&self, problem: &Value) -> bool {
        let model = &self.model;
        let Some((source @ Source::Node(place), name)) = self.entry_in(problem) else {
            return false;
        };
        problem["code"] == "FOLLOW_REPEATED"
            && model.has_any(place, &[Fault::Resolver, Fault::Settings])
            && model.file(source).entries.contains_key(name)
            && model.data.last_edits.moved.contains(name)
    }

    /// Whether an outdated entry waits for the stopped dnsmasq of its router, without which no change can be checked.
    fn job_awaits_router(&self, problem: &Value) -> bool {
        let model = &self.model;
        let Some((source @ Source::Router(gate), name)) = self.entry_in(problem) else {
            return false;
        };
        problem["code"] == "FOLLOW_OUTDATED"
            && model.has_mishap(gate, &[Mishap::Dnsmasq])
            && model.file(source).may_be_disabled.contains(name)
    }

    /// Whether a text names an old copy that this resolver has had.
    pub(crate) fn is_about_old_copy(&self, text: &Value) -> bool {
        let model = &self.model;
        let text = text.as_str().unwrap_or_default();
        Source::all(model.shape).any(|source| {
            let mut disabled = model.file(source).times_disabled.keys();
            text.contains("ignored an old copy")
                && text.contains(&model.spoken_name(source))
                && disabled.any(|(name, _)| text.contains(stem(name)))
        })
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
                    || self.is_about_unfollowed(&problem["text"])
                    || self.remedy_awaits_resolver(problem)
                    || self.job_awaits_router(problem)
                    || self.is_about_old_copy(&problem["text"]);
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
