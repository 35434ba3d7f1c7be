//! The owner's edits and commands for the followed names, and the remedies of the status.

use std::thread;
use std::time::Duration;

use serde_json::Value;

use super::acts::{Act, CNAME, NAMES, Source, WILDCARD, stem};
use super::invariants::has_name;
use crate::household::house::House;
use crate::household::invariants::{ensure, list, until};
use crate::household::model::Model;
use crate::household::note;
use crate::household::steps::{Name, Place};
use crate::support::small_router::{SSH_SETTINGS, TYPING};

impl House {
    /// Takes an act that the model has applied already. `before` is the model without it.
    pub(crate) fn act(&self, source: Source, act: Act, before: &Model) -> Result<(), String> {
        // An entry that returns before the node has read its absence is still outdated.
        let gets_entry_back = |other| self.model.gets_disabled_entry_back(other, before);
        if act == Act::Redeploy || Source::all(before.shape).any(gets_entry_back) {
            thread::sleep(READING_TIME.saturating_sub(self.last_step_ended.elapsed()));
        }

        let old = before.file(source);
        match act {
            Act::Type(_) | Act::Change(_) | Act::Retype(_) => self.edit_file(source, &old.entries),
            Act::Delete(name) => {
                self.edit_file(source, &old.entries)?;
                if before.home(name) != Some(source) {
                    thread::sleep(READING_TIME);
                }
                Ok(())
            }
            Act::Deploy(_) => {
                self.edit_file(source, &old.entries)?;
                let mut others = self.model.deployed_to(source).into_iter();
                others.try_for_each(|other| self.write_file(other))?;
                thread::sleep(READING_TIME);
                Ok(())
            }
            Act::Revert | Act::Restore => self.write_file(source),
            Act::LoadBackup => {
                let Source::Router(gate) = source else {
                    unreachable!("only a router has such a backup");
                };
                self.routers[gate].system().restore_host_key();
                self.write_file(source)?;
                thread::sleep(2 * READING_TIME);
                Ok(())
            }
            Act::Redeploy => self.redeploy(source, before),
            Act::Follow | Act::Allow => {
                let mut follow = command("dns follow", source);
                // Without the option, a resolver that is followed already must keep what it permits.
                if act == Act::Allow || !before.is_followed(source) {
                    follow += " ";
                    follow += self.entries_option(source).trim_start_matches("--follow");
                }
                self.run_for(source, &follow)
            }
            Act::Unfollow => self.run_for(source, &command("dns follow --off", source)),
        }
    }

    /// The owner cleans the file up once its old copies are disabled. Its equal entries must not have taken their names.
    fn redeploy(&self, source: Source, before: &Model) -> Result<(), String> {
        let mut deployed = before.clone();
        deployed.deploy_returning_entries(source);
        self.write_file_of(&deployed, source)?;
        deployed.disable_outdated(source);
        if !deployed.keeps_returning(source) {
            until(|| self.file_agrees(&deployed, source))?;
        }
        thread::sleep(READING_TIME);

        self.write_file(source)?;
        thread::sleep(READING_TIME);
        Ok(())
    }

    /// The option that tells `init`, `join` or `router add` what to do with the entries of a resolver.
    pub(crate) fn entries_option(&self, source: Source) -> &'static str {
        let (option, in_0_10) = if self.model.has_consent(source) {
            ("--entries follow", "--allow-edits")
        } else if self.model.is_followed(source) {
            ("--entries read-only", "--follow")
        } else {
            ("--entries leave", "")
        };
        let help = self.on(source.place()).output("router-hosts init --help");
        if help.text.contains("--entries") {
            option
        } else {
            in_0_10
        }
    }

    /// Runs a command on the node of a resolver. The owner agrees, and knows the password of a router.
    fn run_for(&self, source: Source, command: &str) -> Result<(), String> {
        let command = format!("{command} --yes -f table");
        let script = match source {
            Source::Node(_) => command.clone(),
            Source::Router(_) => format!("{SSH_SETTINGS}\n{TYPING} {command}"),
        };
        let printed = self.on(source.place()).output(&script);
        ensure(printed.succeeded, || {
            format!("for {source}, `{command}` fails: {}", printed.text)
        })
    }

    /// Gives a name its last edit by commands, wherever it lives.
    pub(crate) fn edit_by_command(&self, name: Name, before: &Model) -> Result<(), String> {
        let desk = self.on(before.desk().unwrap());
        let is_moved = before
            .home(name)
            .is_some_and(|home| before.has_consent(home));
        if before.home(name).is_some() && !is_moved {
            desk.run(&format!("router-hosts host take-over {}", stem(name)))?;
        }

        let export = desk.run("router-hosts export")?;
        let row_of = |name| list(&export).iter().find(|row| has_name(row, name));
        let address = self.model.data.last_edits.entries.get(name);
        let for_host = match address {
            Some(address) => format!("host update {} --ip {address}", stem(name)),
            None => format!("host delete {}", stem(name)),
        };
        let mut commands = Vec::new();
        if name == WILDCARD {
            commands.push(match address {
                Some(address) => format!("record update '{name}' A {address}"),
                None => format!("record delete '{name}' A"),
            });
            // Only a move also edits the host of the wildcard.
            if !is_moved && row_of(stem(name)).is_some() {
                commands.push(for_host);
            }
        } else if name == CNAME {
            commands.push(
                match row_of(name).and_then(|row| row["hostname"].as_str()) {
                    // Its target lives on another resolver.
                    Some(CNAME) => for_host,
                    Some(host) => format!("host update {host} --remove-alias {name}"),
                    None => format!("record delete {name} CNAME"),
                },
            );
        } else {
            commands.push(for_host);
        }

        let option = if is_moved { "--move" } else { "" };
        for words in commands {
            desk.run(&format!("router-hosts {words} {option}"))?;
        }
        Ok(())
    }

    /// Does what the status says about one entry, if the oracle knows a cause. Any other warning stays, and fails the step.
    pub(crate) fn mend_entries(&mut self, statuses: &[(Place, Value)]) -> Result<(), String> {
        self.note_disabled_entries();
        let problems = statuses
            .iter()
            .flat_map(|(_, status)| list(&status["problems"]));
        for problem in problems {
            if self.asks_to_connect_despite_consent(problem) {
                self.needless_request = Some(problem["text"].to_string());
            }
            let entry = self.entry_in(problem);
            let Some((source, name)) = entry.filter(|entry| self.model.is_read(entry.0)) else {
                continue;
            };
            let is_mended = match problem["code"].as_str().unwrap_or_default() {
                // The last one is for an old CNAME whose target the owner has just corrected.
                "FOLLOW_CONFLICT"
                | "FOLLOW_LEASE_CONFLICT"
                | "FOLLOW_REMOVED"
                | "FOLLOW_CNAME_LOCAL" => self.correct_entries(name)?,
                "FOLLOW_REPEATED" => self.follow_again(source, name, problem)?,
                "FOLLOW_OUTDATED" if self.model.keeps_returning(source) => {
                    self.write_file(source)?;
                    true
                }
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

    fn asks_to_connect_despite_consent(&self, problem: &Value) -> bool {
        let remedy = &problem["remedy"];
        let is_about = |place| remedy["node"] == self.model.name(place);
        let mut members = self.model.members();
        let command = remedy["command"].as_str().unwrap_or_default();
        command.contains("dns connect --apply")
            && members.any(|place| is_about(place) && self.model.has_consent(Source::Node(place)))
    }

    /// The entry that a problem names.
    pub(super) fn entry_in(&self, problem: &Value) -> Option<(Source, Name)> {
        let model = &self.model;
        let fact = problem["fact"].as_str()?;
        let is_named = |&source: &Source| fact.contains(&model.spoken_name(source));
        let source = Source::all(model.shape).find(is_named)?;
        let name = NAMES.into_iter().find(|name| fact.contains(stem(name)))?;
        Some((source, name))
    }

    fn correct_entries(&mut self, name: Name) -> Result<bool, String> {
        let before = self.model.clone();
        self.model.correct(name);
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
        let file = model.file(source);
        // With consent, any other entry takes its name by itself.
        let has_returned = file.disabled.contains_key(name) || file.may_be_disabled.contains(name);
        let is_due = model.data.last_edits.moved.contains(name)
            && file.entries.contains_key(name)
            && (has_returned || !model.has_consent(source))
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
        self.model.file_mut(source).disabled.clear();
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
}

/// A node has read an edit within this time. Nothing shows that it has, if the edit rightly does nothing.
const READING_TIME: Duration = Duration::from_secs(4);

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
