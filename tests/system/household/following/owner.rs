//! The owner's edits and commands for the followed names, and the remedies of the status.

use serde_json::Value;

use super::acts::{Act, NAMES, Source, stem};
use crate::household::house::House;
use crate::household::invariants::{ensure, list};
use crate::household::model::Model;
use crate::household::note;
use crate::household::steps::{Name, Place};
use crate::support::small_router::{SSH_SETTINGS, TYPING};

impl House {
    /// Takes an act that the model has applied already. `before` is the model without it.
    pub(crate) fn act(&self, source: Source, act: Act, before: &Model) -> Result<(), String> {
        let old = before.file(source);
        match act {
            Act::Type(_) | Act::Change(_) | Act::Delete(_) | Act::Retype(_) => {
                self.edit_file(source, &old.entries)
            }
            Act::Deploy(_) => {
                self.edit_file(source, &old.entries)?;
                let mut others = self.model.deployed_to(source).into_iter();
                others.try_for_each(|other| self.write_file(other))
            }
            Act::Revert | Act::Restore => self.write_file(source),
            Act::Migrate => {
                self.run_for(source, &command("migrate", source))?;
                self.file_has_entries(source, &old.entries)
            }
            Act::Unmigrate => self.unmigrate(source, &command("migrate --undo", source)),
            Act::Follow => {
                let said = self.run_for(source, &command("dns follow", source))?;
                if !before.lacks_migrated_entries(source) {
                    return Ok(());
                }
                let is_undo = |words: &&str| words.contains("migrate") && words.contains("--undo");
                let undo = commands_in(&said).find(is_undo).ok_or_else(|| {
                    format!("the file of {source} has no entries to edit, and `dns follow` names no way back: {said}")
                })?;
                self.unmigrate(source, undo)
            }
            Act::Unfollow => self
                .run_for(source, &command("dns follow --off", source))
                .map(drop),
        }
    }

    fn unmigrate(&self, source: Source, command: &str) -> Result<(), String> {
        self.run_for(source, command)?;
        self.file_has_entries(source, &[].into())
    }

    /// Runs a command on the node of a resolver, and returns its text. The owner agrees, and knows the password of a router.
    fn run_for(&self, source: Source, command: &str) -> Result<String, String> {
        let command = format!("{command} --yes -f table");
        let script = match source {
            Source::Node(_) => command.clone(),
            Source::Router(_) => format!("{SSH_SETTINGS}\n{TYPING} {command}"),
        };
        let printed = self.on(source.place()).output(&script);
        ensure(printed.succeeded, || {
            format!("for {source}, `{command}` fails: {}", printed.text)
        })?;
        Ok(printed.text)
    }

    /// Deletes a host by commands, wherever it lives.
    pub(crate) fn withdraw(&self, name: Name, before: &Model) -> Result<(), String> {
        let desk = self.on(before.desk().unwrap());
        let has_entry = |source| before.file(source).entries.contains_key(name);
        if Source::all(before.shape).any(has_entry) {
            desk.run(&format!("router-hosts host take-over {name}"))?;
        }
        desk.run(&format!("router-hosts host delete {name}"))
            .map(drop)
    }

    /// Does what the status says about one entry, if the oracle knows a cause. Any other warning stays, and fails the step.
    pub(crate) fn mend_entries(&mut self, statuses: &[(Place, Value)]) -> Result<(), String> {
        let problems = statuses
            .iter()
            .flat_map(|(_, status)| list(&status["problems"]));
        for problem in problems {
            let Some((source, name)) = self.entry_in(problem) else {
                continue;
            };
            let is_mended = match problem["code"].as_str().unwrap_or_default() {
                "FOLLOW_CONFLICT" | "FOLLOW_LEASE_CONFLICT" | "FOLLOW_REMOVED" => {
                    self.correct_entries(source, name)?
                }
                "FOLLOW_REPEATED" => self.follow_again(source, name, problem)?,
                _ => false,
            };
            // The other problems may be outdated now.
            if is_mended {
                note(&format!("mended: {}", problem["text"]));
                break;
            }
        }
        Ok(())
    }

    /// The entry that a problem names.
    fn entry_in(&self, problem: &Value) -> Option<(Source, Name)> {
        let model = &self.model;
        let fact = problem["fact"].as_str()?;
        let is_named = |&source: &Source| fact.contains(&model.spoken_name(source));
        let source = Source::all(model.shape).find(is_named)?;
        let name = NAMES.into_iter().find(|name| fact.contains(stem(name)))?;
        model.is_read(source).then_some((source, name))
    }

    fn correct_entries(&mut self, source: Source, name: Name) -> Result<bool, String> {
        let before = self.model.clone();
        self.model.correct(source, name);
        let mut has_edited = false;
        for source in Source::all(before.shape) {
            let old = &before.file(source).entries;
            self.edit_file(source, old)?;
            has_edited |= *old != self.model.file(source).entries;
        }
        Ok(has_edited)
    }

    /// Runs the printed command, once for each resolver and step, and after the corrections.
    fn follow_again(
        &mut self,
        source: Source,
        name: Name,
        problem: &Value,
    ) -> Result<bool, String> {
        let model = &self.model;
        let is_due = model.data.last_edits.moved.contains(name)
            && model.file(source).entries.contains_key(name)
            && model.contradictions().is_empty()
            && model.following.displaced.is_empty();
        if !is_due || !self.followed_again.insert(source) {
            return Ok(false);
        }
        let text = problem["text"].as_str().unwrap();
        let command = commands_in(text).next();
        self.run_for(
            source,
            command.ok_or_else(|| format!("no command is printed: {text}"))?,
        )?;
        Ok(true)
    }
}

impl Model {
    /// How the status calls a resolver.
    pub(super) fn spoken_name(&self, source: Source) -> String {
        match source {
            Source::Node(place) => format!("resolver on {}", self.name(place)),
            Source::Router(_) => format!("router {source}"),
        }
    }

    /// The option that lets `init`, `join` or `router add` follow the resolver.
    pub(crate) fn follow_option(&self, source: Source) -> &'static str {
        if self.is_followed(source) {
            "--follow"
        } else {
            ""
        }
    }
}

fn command(words: &str, source: Source) -> String {
    match source {
        Source::Node(_) => format!("router-hosts {words}"),
        Source::Router(_) => format!("router-hosts {words} --router {source}"),
    }
}

/// The commands in a text: between backticks, or up to the end of a line.
fn commands_in(text: &str) -> impl Iterator<Item = &str> {
    let parts = text.split(['`', '\n']);
    parts.filter_map(|part| {
        part.find("router-hosts ")
            .map(|start| part[start..].trim_end())
    })
}
