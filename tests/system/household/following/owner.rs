//! The owner's edits and commands for the followed names, and the remedies of the status.

use std::thread;
use std::time::Duration;

use serde_json::Value;

use super::acts::{Act, CNAME, NAMES, Source, WILDCARD, stem};
use super::editing::Save;
use super::invariants::has_name;
use crate::household::house::House;
use crate::household::invariants::{ensure, list};
use crate::household::model::Model;
use crate::household::note;
use crate::household::steps::{Name, Place};
use crate::support::small_router::{SSH_SETTINGS, TYPING};

impl House {
    /// Takes an act that the model has applied already. `before` is the model without it.
    pub(crate) fn act(&self, source: Source, act: Act, before: &Model) -> Result<(), String> {
        match act {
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
            _ => self.edit_files(source, act, before),
        }
    }

    fn edit_files(&self, source: Source, act: Act, before: &Model) -> Result<(), String> {
        // A person needs some seconds to notice that an entry was disabled, or to think again after deleting it.
        let file = before.file(source);
        if !file.disabled.is_empty() || !file.outdated.is_empty() {
            thread::sleep(READING_TIME.saturating_sub(self.last_step_ended.elapsed()));
        }
        if let (Source::Router(gate), Act::LoadBackup) = (source, act) {
            self.routers[gate].system().restore_host_key();
        }

        let saves = &self.model.following.saves;
        for save in saves {
            match save {
                Save::Edit(source, name, data) => self.edit_file(*source, name, data.as_ref())?,
                Save::Enable(source, name, data) => self.enable_entry(*source, name, data)?,
                Save::Replace(source, entries) => self.replace_file(*source, entries)?,
                Save::Pause => thread::sleep(READING_TIME),
            }
        }

        // Only a changed answer shows that a node has read an edit, and only for that name.
        let mut after = self.model.clone();
        after.share_edits();
        let shows = after.data.last_edits.entries != before.data.last_edits.entries;
        if act == Act::LoadBackup {
            thread::sleep(2 * READING_TIME);
        } else if !shows || saves.iter().any(|save| matches!(save, Save::Replace(..))) {
            thread::sleep(READING_TIME);
        }
        Ok(())
    }

    /// The option that tells `init`, `join` or `router add` what to do with the entries of a resolver.
    pub(crate) fn entries_option(&self, source: Source) -> &'static str {
        let (option, in_0_10) = if self.model.allows_edits(source) {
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
        let is_moved = !before.data.last_edits.homes(name).is_empty();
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

    /// Deletes or corrects an outdated entry that the status names, and that its machine may not disable.
    pub(crate) fn mend_entries(&mut self, statuses: &[(Place, Value)]) -> Result<(), String> {
        let problems = statuses
            .iter()
            .flat_map(|(_, status)| list(&status["problems"]));
        for problem in problems {
            if self.asks_to_connect_needlessly(problem) {
                self.needless_request = Some(problem["text"].to_string());
            }
            let Some((source, name)) = self.entry_in(problem) else {
                continue;
            };
            let model = &self.model;
            let is_at_other_site = model.lives_at_other_site(name, source);
            let is_left_to_owner = match problem["code"].as_str().unwrap_or_default() {
                // The second is for an old CNAME whose target the owner has just deleted.
                "FOLLOW_OUTDATED" | "FOLLOW_CNAME_LOCAL" => !model.allows_edits(source),
                "FOLLOW_CONFLICT" => is_at_other_site,
                _ => false,
            };
            if is_left_to_owner && model.is_read(source) && !self.has_right_entry(source, name) {
                note(&format!("mended: {}", problem["text"]));
                // The other problems may be outdated now.
                return self.edit_file(source, name, model.file(source).entries.get(name));
            }
        }
        Ok(())
    }

    fn asks_to_connect_needlessly(&self, problem: &Value) -> bool {
        let remedy = &problem["remedy"];
        let is_about = |place| remedy["node"] == self.model.name(place);
        let mut members = self.model.members();
        let command = remedy["command"].as_str().unwrap_or_default();
        command.contains("dns connect --apply")
            && members.any(|place| is_about(place) && self.model.allows_edits(Source::Node(place)))
    }

    /// The entry that a problem names.
    pub(super) fn entry_in(&self, problem: &Value) -> Option<(Source, Name)> {
        let model = &self.model;
        let fact = problem["fact"].as_str().or(problem["text"].as_str())?;
        let is_named = |&source: &Source| fact.contains(&model.spoken_name(source));
        let source = Source::all(model.shape).find(is_named)?;
        let name = NAMES.into_iter().find(|name| fact.contains(stem(name)))?;
        Some((source, name))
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

/// A node has read an edit within this time.
const READING_TIME: Duration = Duration::from_secs(4);

fn command(words: &str, source: Source) -> String {
    match source {
        Source::Node(_) => format!("router-hosts {words}"),
        Source::Router(_) => format!("router-hosts {words} --router {source}"),
    }
}
