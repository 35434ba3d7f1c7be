//! A cluster of one projection, which decides commands as a leader does.

mod format;
mod forms;
mod merges;
mod order;
mod plans;
mod property;
mod schema;

use hosts::{Command, Host, HostFields, Projection, Rejection, Timestamp, WarningCode};

use crate::{Declaration, Plan, parse, plan};

const EXAMPLE: &str = include_str!("../../../../examples/names.yaml");

#[derive(Clone)]
struct Cluster(Projection);

impl Cluster {
    fn new() -> Self {
        Self(Projection::new())
    }

    fn with(text: &str) -> Self {
        let mut cluster = Self::new();
        cluster.apply(text);
        cluster
    }

    /// Returns whether the command gets the warning about an owned name.
    fn run(&mut self, command: &Command) -> Result<bool, Rejection> {
        let mut stamp = crate::rehearsal::stamp(&self.0);
        stamp.at = Timestamp::from_millis(stamp.at.as_millis() + 1000);
        let result = hosts::preview(&self.0, &hosts::decide(&self.0, command, stamp)?)?;
        let found = hosts::consequences(&&self.0, &result.hosts, &result.differences, &|_| false);
        self.0 = result.hosts;
        Ok(found
            .shown
            .iter()
            .any(|warning| warning.reason == WarningCode::OwnedName))
    }

    fn add(&mut self, line: &str) -> bool {
        self.run(&Command::AddHost(row(line))).unwrap()
    }

    fn rows(&self) -> Vec<Host> {
        let rows = self.0.hosts().chain(self.0.records());
        rows.map(|row| Host::clone(row)).collect()
    }

    fn plan(&self, text: &str) -> Plan {
        plan(&file(text), &self.rows()).unwrap()
    }

    fn command(&self, text: &str) -> Command {
        self.plan(text).command(self.0.revision())
    }

    fn apply(&mut self, text: &str) {
        self.run(&self.command(text)).unwrap();
    }
}

fn file(text: &str) -> Declaration {
    parse(text.as_bytes()).unwrap_or_else(|errors| panic!("{errors:?}\n{text}"))
}

/// `NAME TYPE DATA`.
fn row(line: &str) -> HostFields {
    let words: Vec<_> = line.splitn(3, ' ').collect();
    HostFields::parse_record(words[0], words[1], words[2]).unwrap()
}
