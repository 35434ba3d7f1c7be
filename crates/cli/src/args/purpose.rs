//! Sorts the commands by what they can do without a quorum.

use super::backup::Backup;
use super::cert::Cert;
use super::cluster::{Cluster, Manage};
use super::dns_key::Key;
use super::failover::Failover;
use super::host::{Host, Import, Read};
use super::lease::Lease;
use super::login::{Token, User};
use super::record::Record;
use super::router::Router;
use super::session::Session;
use super::snapshot::Snapshot;
use super::{Command, Dns, alarm::Alarm};
use client::choices::Consistency;

/// What a command wants from the cluster.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(crate) enum Purpose {
    /// A change that one node of a pair can accept alone.
    Change,
    /// A read for which a person may get the copy of one node.
    Show,
    /// A read that needs a quorum, and would not with `--consistency local`.
    StrictRead,
    Other,
}

impl Purpose {
    pub(crate) fn of(command: &Command) -> Self {
        match command {
            Command::Host(command) => match command.as_ref() {
                Host::List(list) => Self::of_show(&list.read),
                Host::Get { read, .. } | Host::History { read, .. } | Host::Search { read, .. } => {
                    Self::of_show(read)
                }
                Host::Export { read, .. } => Self::of_export(read),
                Host::Import(import) => Self::of_import(import),
                Host::Add(_) | Host::Update(_) | Host::Rename(_) | Host::Delete(_) => Self::Change,
            },
            Command::Record(command) => match command.as_ref() {
                Record::List { read, .. } => Self::of_show(read),
                Record::Export { read, .. } => Self::of_export(read),
                Record::Import(import) => Self::of_import(import),
                Record::Add(_) | Record::Update(_) | Record::Delete(_) => Self::Change,
            },
            Command::Snapshot(command) => match command.as_ref() {
                Snapshot::List { read, .. }
                | Snapshot::Show { read, .. }
                | Snapshot::Diff { read, .. } => Self::of_show(read),
                Snapshot::Rollback { dry_run, .. } => Self::change_unless(*dry_run),
                Snapshot::Create(_) | Snapshot::Delete { .. } => Self::Change,
            },
            Command::Failover(command) => match command.as_ref() {
                Failover::Show { read, .. } => Self::of_show(read),
                _ => Self::Change,
            },
            Command::Session(command) => match command.as_ref() {
                Session::Import(import) => Self::of_import(import),
                Session::Start { .. }
                | Session::Add(_)
                | Session::Update(_)
                | Session::Delete(_)
                | Session::Finish { .. } => Self::Change,
                _ => Self::Other,
            },
            Command::Explain(explain) => Self::of_show(&explain.read),
            Command::Log(log) => Self::of_show(&log.read),
            Command::Watch(watch) => Self::of_show(&watch.read),
            Command::Export(export) => Self::of_export(&export.read),
            Command::Backup(Backup::Create(create)) => Self::of_export(&create.read),
            Command::Import(all) => Self::of_import(&all.import),
            Command::Apply(apply) => Self::change_unless(apply.dry_run || apply.check),
            Command::Undo(undo) => Self::change_unless(undo.dry_run),
            Command::User(command) => Self::change_unless(matches!(command, User::List)),
            Command::Token(command) => Self::change_unless(matches!(command, Token::List)),
            Command::Router(command) => Self::change_unless(matches!(command, Router::List)),
            Command::Edit(_)
            | Command::Lease(Lease::Keep { .. })
            | Command::Alarm(Alarm::Add { .. } | Alarm::Remove { .. })
            | Command::Cert(Cert::Revoke { .. })
            | Command::Dns(Dns::Key(Key::Create { .. } | Key::Revoke { .. }))
            | Command::Cluster(Cluster::Manage(Manage::Invite(_) | Manage::Remove { .. })) => {
                Self::Change
            }
            _ => Self::Other,
        }
    }

    const fn of_show(read: &Read) -> Self {
        match read.consistency {
            None => Self::Show,
            Some(_) => Self::of_export(read),
        }
    }

    const fn of_export(read: &Read) -> Self {
        match read.consistency {
            None | Some(Consistency::Linearizable) => Self::StrictRead,
            Some(Consistency::Local) => Self::Other,
        }
    }

    const fn of_import(import: &Import) -> Self {
        Self::change_unless(import.dry_run || import.check)
    }

    const fn change_unless(only_reads: bool) -> Self {
        if only_reads {
            Self::Other
        } else {
            Self::Change
        }
    }
}

#[cfg(test)]
mod tests {
    use super::Purpose;
    use crate::args::Cli;
    use clap::Parser as _;

    #[test]
    fn only_a_change_may_ask_and_only_a_plain_read_may_be_local() {
        for (line, expected) in [
            ("host update nas.lan --ip 10.0.0.8", Purpose::Change),
            ("cluster remove cellar --yes", Purpose::Change),
            ("apply names.yaml", Purpose::Change),
            ("apply names.yaml --check", Purpose::Other),
            ("import home.hosts --dry-run", Purpose::Other),
            ("cluster rotate-ca", Purpose::Other),
            ("user list", Purpose::Other),
            ("host list", Purpose::Show),
            ("host list --consistency linearizable", Purpose::StrictRead),
            ("host list --consistency local", Purpose::Other),
            ("export", Purpose::StrictRead),
            ("backup create folder", Purpose::StrictRead),
        ] {
            let words = std::iter::once("router-hosts").chain(line.split(' '));
            let command = Cli::try_parse_from(words).unwrap().command;
            assert_eq!(Purpose::of(&command), expected, "{line}");
        }
    }
}
