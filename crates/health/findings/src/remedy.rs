//! What ends a problem (ADR 55).

use crate::connection::Connection;
use hosts::shell::{Shell, Task};
use std::fmt;

/// What ends a problem. The display is a part of a sentence.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Remedy {
    /// A command that ends the problem and destroys nothing.
    Run {
        /// The node on whose machine it runs; empty for a command that any client can run.
        on: String,
        /// The line for the shell of that machine.
        command: String,
        /// What else the user must know; may be empty.
        note: String,
    },
    /// What the user must do.
    ByHand(String),
    /// The problem ends by itself.
    Wait,
}

/// What a command for the machine of a node must respect.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Machine {
    /// The name of the node.
    pub name: String,
    /// The programs of the machine.
    pub shell: Shell,
    /// The directory of the node's configuration; empty for that of the system.
    pub directory: String,
    /// Whether the node runs in its container image, which has no other program.
    pub is_image: bool,
    /// The resolver of the node.
    pub connection: Connection,
}

impl Machine {
    /// Performs a task that needs the files and the services of the system. A node with its own directory has neither, so
    /// its user must know how to `achieve` the same.
    pub(crate) fn run(&self, task: Task<'_>, achieve: &str) -> Remedy {
        let Self {
            name, directory, ..
        } = self;
        if !directory.is_empty() {
            return Remedy::ByHand(format!(
                "{achieve} on {name}, whose settings are in {directory}"
            ));
        }
        self.run_line(self.shell.spell(task))
    }

    pub(crate) fn run_line(&self, command: String) -> Remedy {
        Remedy::Run {
            on: self.name.clone(),
            command,
            note: String::new(),
        }
    }

    /// The beginning of a command that needs root.
    pub(crate) const fn sudo(&self) -> &'static str {
        if self.shell.has_sudo { "sudo " } else { "" }
    }

    /// Adds what the resolver lacks.
    pub(crate) fn connect(&self) -> Remedy {
        let task = Task::RunAsRoot(&["dns", "connect", "--apply"]);
        self.run(task, "connect the resolver (docs/operate/resolvers.md)")
    }

    pub(crate) fn pin_upstream(&self) -> Remedy {
        let task = Task::RunAsRoot(&["dns", "connect", "--apply", "--pin-upstream"]);
        self.run(task, "give dnsmasq `no-resolv` and `server=IP`")
    }

    pub(crate) fn set_site(&self, site: &str) -> Remedy {
        let task = Task::RunAsRoot(&["config", "set", "site", site]);
        self.run(task, &format!("set the site {site}"))
    }

    pub(crate) fn restart_node(&self) -> Remedy {
        self.run(Task::Restart("router-hosts"), "restart the node")
    }

    pub(crate) fn restart_vip(&self) -> Remedy {
        let task = Task::Restart("router-hosts-vip");
        self.run(task, "restart `router-hosts vip run`")
    }
}

impl Remedy {
    /// What the user must do.
    pub fn by_hand(text: impl Into<String>) -> Self {
        Self::ByHand(text.into())
    }

    /// Runs router-hosts with these arguments on any client.
    pub(crate) fn anywhere(words: &[&str]) -> Self {
        Machine::default().run_line(command(words))
    }

    /// Adds what else the user must know.
    pub(crate) fn noting(mut self, words: &str) -> Self {
        match &mut self {
            Self::Run { note, .. } => words.clone_into(note),
            Self::ByHand(text) => *text = format!("{text}; {words}"),
            Self::Wait => {}
        }
        self
    }
}

/// The line that runs router-hosts with these arguments.
pub(crate) fn command(words: &[&str]) -> String {
    Shell::default().spell(Task::Run(words))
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
