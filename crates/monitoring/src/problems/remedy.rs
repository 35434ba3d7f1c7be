//! What ends a problem (ADR 55).

use hosts::shell::{Shell, Task};
use proto::cluster::{self as wire, NodeStatus};
use std::fmt;

/// What ends a problem. The display is a part of a sentence.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum Remedy {
    /// A command that ends the problem and destroys nothing.
    Run {
        /// The node on whose machine it runs; empty for a command that any client can run.
        on: String,
        /// The line for the shell of that machine.
        command: String,
        /// What else the user must know; may be empty.
        note: String,
    },
    ByHand(String),
    /// The problem ends by itself.
    Wait,
}

impl Remedy {
    pub(super) fn by_hand(text: impl Into<String>) -> Self {
        Self::ByHand(text.into())
    }

    /// Runs router-hosts with these arguments on any client.
    pub(super) fn anywhere(words: &[&str]) -> Self {
        Self::on(&NodeStatus::default(), Task::Run(words))
    }

    /// Performs a task on the machine of `node`.
    pub(super) fn on(node: &NodeStatus, task: Task<'_>) -> Self {
        let has = |test: fn(&wire::NodeShell) -> bool| node.shell.as_ref().is_some_and(test);
        let shell = Shell {
            has_sudo: has(|it| it.has_sudo),
            has_procd: has(|it| it.has_procd),
            ..Shell::default()
        };
        Self::Run {
            on: node.name.clone(),
            command: shell.spell(task),
            note: String::new(),
        }
    }

    /// As [`Self::on`], for a task that needs the files and the services of the system. A node with its own directory has
    /// neither, and its user must know how to `achieve` the same.
    pub(super) fn on_system(node: &NodeStatus, task: Task<'_>, achieve: &str) -> Self {
        match node.shell.as_ref().filter(|it| !it.directory.is_empty()) {
            None => Self::on(node, task),
            Some(own) => Self::ByHand(format!(
                "{achieve} on {}, whose settings are in {}",
                node.name, own.directory
            )),
        }
    }

    /// Adds what the resolver of `node` lacks.
    pub(super) fn connect(node: &NodeStatus) -> Self {
        let task = Task::RunAsRoot(&["dns", "connect", "--apply"]);
        Self::on_system(node, task, "connect the resolver (docs/resolvers.md)")
    }

    pub(super) fn set_site(node: &NodeStatus, site: &str) -> Self {
        let task = Task::RunAsRoot(&["config", "set", "site", site]);
        Self::on_system(node, task, &format!("set the site {site}"))
    }

    /// Adds what else the user must know.
    pub(super) fn noting(mut self, words: &str) -> Self {
        match &mut self {
            Self::Run { note, .. } => words.clone_into(note),
            Self::ByHand(text) => *text = format!("{text}; {words}"),
            Self::Wait => {}
        }
        self
    }

    pub(super) fn to_wire(&self) -> wire::Remedy {
        let (node, command, text) = match self.clone() {
            Self::Run { on, command, note } => (on, command, note),
            Self::ByHand(text) => (String::new(), String::new(), text),
            Self::Wait => Default::default(),
        };
        wire::Remedy {
            command,
            node,
            text,
        }
    }
}

impl fmt::Display for Remedy {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Run { on, command, .. } if on.is_empty() => write!(out, "run `{command}`"),
            Self::Run { on, command, .. } => write!(out, "run `{command}` on {on}"),
            Self::ByHand(text) => out.write_str(text),
            Self::Wait => out.write_str("wait"),
        }
    }
}
