//! Commands of `cluster` that also work without that word: `router-hosts status`.

use super::cluster::Cluster;
use clap::{ArgMatches, Command, FromArgMatches, Subcommand};

pub(super) const NAMES: [&str; 4] = ["status", "init", "invite", "join"];

/// A command of `cluster`, typed without that word. Its definition is a copy, so both forms have the same arguments.
#[derive(Debug)]
pub(crate) struct ShortForm(pub(crate) Cluster);

impl Subcommand for ShortForm {
    fn augment_subcommands(program: Command) -> Command {
        let cluster = Cluster::augment_subcommands(Command::new("cluster"));
        let commands = NAMES
            .iter()
            .filter_map(|name| cluster.find_subcommand(name));
        program.subcommands(commands.map(|command| {
            let name = command.get_name();
            let help = command.get_after_help().map(ToString::to_string);
            let help = help.unwrap_or_default().replace(
                &format!("router-hosts cluster {name}"),
                &format!("router-hosts {name}"),
            );
            let help = format!("The same as `router-hosts cluster {name}`.\n\n{help}");
            command.clone().after_help(help)
        }))
    }

    fn augment_subcommands_for_update(program: Command) -> Command {
        Self::augment_subcommands(program)
    }

    fn has_subcommand(name: &str) -> bool {
        NAMES.contains(&name) && Cluster::has_subcommand(name)
    }
}

impl FromArgMatches for ShortForm {
    fn from_arg_matches(matches: &ArgMatches) -> Result<Self, clap::Error> {
        Cluster::from_arg_matches(matches).map(Self)
    }

    fn update_from_arg_matches(&mut self, matches: &ArgMatches) -> Result<(), clap::Error> {
        self.0.update_from_arg_matches(matches)
    }
}
