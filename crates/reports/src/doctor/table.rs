//! The table of failures, and the lists below it.

use super::{Advice, Cost, DnsOutcome, Doctor, Level, Outcome, Part};
use crate::table::Table;
use crate::user_command;
use crate::{Page, Report, escape_controls};
use serde::Serialize;

impl Report for Doctor {
    fn table(&self, page: Page) -> String {
        self.paragraphs(&[
            self.result_line() + &self.caveat_line(),
            self.costs(page),
            self.lists(),
        ])
    }

    fn csv(&self) -> Vec<Vec<String>> {
        self.grid(&self.dns_titles()).csv()
    }

    fn quotes_commands(&self) -> bool {
        true
    }
}

/// The result and the table, which a terminal shows before the probe of the LAN.
#[derive(Serialize, Debug)]
pub struct Overview<'a>(pub &'a Doctor);

impl Report for Overview<'_> {
    fn table(&self, page: Page) -> String {
        let Self(doctor) = self;
        doctor.paragraphs(&[doctor.result_line(), doctor.costs(page)]) + "\n"
    }

    fn csv(&self) -> Vec<Vec<String>> {
        self.0.csv()
    }

    fn quotes_commands(&self) -> bool {
        true
    }
}

/// What an [`Overview`] leaves out: the caveat and the lists.
#[derive(Serialize, Debug)]
pub struct Details<'a>(pub &'a Doctor);

impl Report for Details<'_> {
    fn table(&self, _: Page) -> String {
        let Self(doctor) = self;
        doctor.paragraphs(&[doctor.caveat_line(), doctor.lists()])
    }

    fn csv(&self) -> Vec<Vec<String>> {
        self.0.csv()
    }

    fn quotes_commands(&self) -> bool {
        true
    }
}

impl Doctor {
    /// Joins texts with empty lines, and spells their commands for the machines of the cluster.
    fn paragraphs(&self, texts: &[String]) -> String {
        let text = texts.join("\n");
        if self.has_sudo {
            return user_command::for_machines(&text);
        }
        text
    }

    fn result_line(&self) -> String {
        escape_controls(&format!("Result: {}.\n", self.result()))
    }

    fn caveat_line(&self) -> String {
        self.caveat.as_ref().map_or_else(String::new, |caveat| {
            escape_controls(&format!("{caveat}.\n"))
        })
    }

    /// The table, with the causes of its unknown outcomes.
    fn costs(&self, page: Page) -> String {
        let mut titles = self.dns_titles();
        // Beside the column of a router, a bare DNS would read as all DNS. CSV keeps its title.
        if let [_, _, ..] = *titles
            && let Some(bare) = titles.iter_mut().find(|title| *title == "DNS")
        {
            bare.push_str(" AT THE NODES");
        }
        self.grid(&titles).text_or_blocks(page) + &escape_controls(&self.doubts())
    }

    /// The danger, and whether changes would wait for a confirmation.
    fn result(&self) -> String {
        let mut clauses = Vec::from_iter(self.danger.as_deref());
        let mut nodes = self.failures.iter().filter(|cost| cost.part == Part::Node);
        if !self.has_ended && nodes.all(|cost| cost.changes_after_confirmation) {
            clauses.push("if one node fails, changes continue after a confirmation");
        }
        if clauses.is_empty() {
            return "no failure of one node is known to end changes or DNS".to_owned();
        }
        clauses.join("; ")
    }

    /// One line for each cause of an unknown outcome of DNS.
    fn doubts(&self) -> String {
        let outcomes = self.failures.iter().flat_map(|cost| &cost.dns);
        let doubts = hosts::sort::set(outcomes.filter_map(|dns| dns.doubt.as_deref()));
        let lines = doubts
            .into_iter()
            .flat_map(|doubt| ["unknown: ", doubt, "\n"]);
        lines.collect()
    }

    fn lists(&self) -> String {
        let (suggestions, dangers): (Vec<_>, Vec<_>) = self
            .todo
            .iter()
            .partition(|advice| advice.level == Level::Suggestion);
        if suggestions.is_empty() && dangers.is_empty() {
            return "Nothing to do.\n".to_owned();
        }
        let mut lists = Vec::new();
        for (title, items) in [("Dangers", dangers), ("Suggestions", suggestions)] {
            if !items.is_empty() {
                let lines: String = items.into_iter().map(Advice::lines).collect();
                lists.push(format!("{title}\n{lines}"));
            }
        }
        escape_controls(&lists.join("\n"))
    }

    fn dns_titles(&self) -> Vec<String> {
        let title = |DnsOutcome { address, site, .. }: &DnsOutcome| {
            let at = address.iter().map(|it| format!(" AT {it}"));
            let place: String = at
                .chain(site.iter().map(|it| format!(" IN {it}")))
                .collect();
            format!("DNS{place}")
        };
        let first = self.failures.iter().take(1);
        first.flat_map(|it| &it.dns).map(title).collect()
    }

    fn grid<'a>(&'a self, dns_titles: &'a [String]) -> Table<'a, Cost> {
        let mut table = Table::of(&self.failures)
            .fixed("IF THIS FAILS", Cost::label)
            .fixed("CHANGES", |cost| {
                if cost.changes_after_confirmation {
                    return "after a confirmation";
                }
                word(Some(cost.changes), "continue", "end")
            });
        for (index, title) in dns_titles.iter().enumerate() {
            let outcome = |it: &Cost| it.dns.get(index).map(|dns| dns.outcome);
            table = table.fixed(title, |it| match outcome(it) {
                Some(Outcome::Partly) => "only your names",
                other => word(other, "stays", "ends"),
            });
        }
        table
            .fixed("FAILOVER NAMES", |it| word(it.failover, "move", "freeze"))
            .fixed("BACKUPS", |it| word(it.backups, "continue", "end"))
            .fixed("DHCP", |cost| word(cost.dhcp, "stays", "ends"))
            .without_empty_columns()
    }
}

fn word(outcome: Option<Outcome>, continues: &'static str, ends: &'static str) -> &'static str {
    match outcome {
        None => "",
        Some(Outcome::Continues) => continues,
        Some(Outcome::Partly) => "some move",
        Some(Outcome::Ends) => ends,
        Some(Outcome::Unknown) => "unknown",
    }
}

impl Cost {
    fn label(&self) -> String {
        let (name, state) = (&self.name, if self.is_down { " (down)" } else { "" });
        match self.part {
            Part::Node => format!("{name}{state}"),
            Part::Site => format!("site {name}{state}"),
            Part::Router => format!("router {name}{state}"),
            Part::VoteFile => format!("vote file{state}"),
        }
    }
}

impl Advice {
    /// The command has a line of its own, to be copied.
    fn lines(&self) -> String {
        let level = match self.level {
            _ if self.is_next_step => "  ",
            Level::Problem => "Problem: ",
            Level::Warning => "Warning: ",
            Level::Risk | Level::Suggestion => "",
        };
        let (text, on) = (&self.text, self.on.join(", "));
        match &self.command {
            None => format!("  {level}{text}\n"),
            Some(command) if on.is_empty() => format!(
                "  {level}{text}:\n      {}\n",
                user_command::spelled(command)
            ),
            Some(command) => format!("  {level}{text}. On {on}:\n      {command}\n"),
        }
    }
}
