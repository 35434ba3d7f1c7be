//! Runs the commands for the node on this machine: turns arguments into the values of [`machine`], and prints its reports.

pub(super) mod alarm_hooks;
pub(super) mod config;
pub(super) mod lan;
mod node_file;
pub(super) mod root_access;
pub(super) mod terminal;
pub(super) mod vip;

use super::{backup, join::host_name, offer, set_up};
use crate::args::cluster::{NodeMode, SetupArgs};
use crate::args::own_node::dns::{Dns, ResolverName};
use crate::args::own_node::{Existing, Init};
use client::flags::Global;
use client::output::{Format, Output};
use identity::join_token::{Invitee, JoinToken};
use machine::resolver::{Connect, Kind};
use machine::setup::{self, Entries, Options, TakeOver};
use machine::sharing;
use reports::existing::WithChanged;
use reports::failure::Failure;
use std::io::{IsTerminal as _, stdout};
use std::process::ExitCode;
use terminal::Terminal;

pub(super) fn init(arguments: Init, global: &Global) -> ExitCode {
    set_up(global, async |output| {
        let mut options = options(arguments.setup, arguments.mode, output);
        if arguments.restore.is_none()
            && setup::keep_existing(&options, None, &Terminal(output)).await?
        {
            return Ok(());
        }
        if options.witness || options.in_memory {
            return Err(Failure::usage(
                "the first node cannot have --witness or --in-memory: run `init` on another machine, and `join` here",
            ));
        }
        // The link is a secret, and other output than a terminal may end in a log.
        options.wants_link = stdout().is_terminal() && output.format() == Format::Table;
        let key_file = arguments.recovery_key_file.as_deref();
        let started = match &arguments.restore {
            Some(file) => {
                backup::refuse_key_flag(global, key_file)?;
                let open = |typed: Option<&str>| {
                    let key = match typed {
                        Some(line) => Some(backup::parse_key(line.as_bytes(), "the typed line")?),
                        None => backup::recovery_key(key_file)?,
                    };
                    backup::refuse_directory(file)?;
                    machine::backup::open(file, key.as_ref())
                };
                setup::restore(&options, open, &Terminal(output)).await?
            }
            None if options.take_over != TakeOver::Ask => {
                return Err(Failure::usage(
                    "--take-over needs --restore: a new cluster has no other machine",
                ));
            }
            None => setup::init(&options, &Terminal(output)).await?,
        };
        offer::after_init(started, output).await
    })
}

/// Joins as a node. Fails if the invitation is for a client.
pub(super) async fn join(
    setup: SetupArgs,
    token: &JoinToken,
    mode: NodeMode,
    output: &Output,
) -> Result<(), Failure> {
    let flag = setup.node.refused_for_client();
    let mut options = options(setup, mode, output);
    if let Some(flag) = flag.filter(|_| token.invitee() == Invitee::Client) {
        let message = format!("{flag} is for a node, and this invitation is for a client");
        return Err(Failure::usage(message));
    }
    options.witness |= token.invitee() == Invitee::Witness;
    if setup::keep_existing(&options, Some(token), &Terminal(output)).await? {
        return Ok(());
    }
    setup::join(&options, token, &Terminal(output)).await
}

fn options(setup: SetupArgs, mode: NodeMode, output: &Output) -> Options {
    let SetupArgs {
        dir,
        name,
        node,
        if_not_exists,
    } = setup;
    let follows = node
        .entries
        .is_some_and(|entries| entries != Entries::Leave);
    let connect = node.connect || node.install || node.vip.is_some() || follows;
    Options {
        if_not_exists,
        dir,
        no_service: node.no_service,
        yes: mode.yes,
        name,
        host_name: host_name(),
        address: node.address,
        hosts: node.hosts,
        vote: node.vote,
        connect: (connect || node.no_connect).then_some(connect),
        site: node.site,
        take_over: match node.take_over {
            None => TakeOver::Ask,
            Some(name) if name.is_empty() => TakeOver::Yes,
            Some(name) => TakeOver::From(name),
        },
        witness: mode.witness,
        in_memory: mode.in_memory,
        wants_link: false,
        has_user: offer::has_user(output),
        install: node.install,
        entries: node.entries,
        login_file: node.login_file,
        vip: node.vip,
    }
}

pub(super) fn existing(command: Existing, global: &Global) -> ExitCode {
    let at = |dir, no_service, yes| Options {
        dir,
        no_service,
        yes,
        ..Options::default()
    };
    set_up(global, async |output| {
        let user = &Terminal(output);
        match command {
            Existing::Rejoin { dir, no_service } => {
                setup::rejoin(&at(dir, no_service, false), user).await
            }
            Existing::Recover {
                dir,
                no_service,
                yes,
            } => setup::recover(&at(dir, no_service, yes), user).await,
            Existing::Leave {
                dir,
                no_service,
                force,
                names,
                yes,
            } => {
                let choices = setup::Leave {
                    force,
                    drop_names: names.drop_names,
                };
                output.report(&setup::leave(&at(dir, no_service, yes), choices, user).await?)
            }
        }
    })
}

pub(super) fn dns(command: Dns, global: &Global) -> ExitCode {
    match command {
        Dns::Connect(arguments) if arguments.undo => set_up(global, async |output| {
            let report = sharing::undo_connection(&Terminal(output)).await?;
            let changed = report.has_changed();
            output.report(&WithChanged { report, changed })
        }),
        Dns::Connect(arguments) => set_up(global, async |output| {
            let wanted = Connect {
                resolver: arguments.resolver.map(|name| match name {
                    ResolverName::Dnsmasq => Kind::Dnsmasq,
                    ResolverName::Pihole => Kind::PiHole,
                    ResolverName::Adguard => Kind::AdGuard,
                    ResolverName::Unbound => Kind::Unbound,
                    ResolverName::Other => Kind::Other,
                }),
                apply: arguments.apply,
                address: arguments.address,
                local: arguments.local,
                no_local: arguments.no_local,
                zone: arguments.zone,
                listen: arguments.listen,
                pin_upstream: arguments.pin_upstream || !arguments.upstream.is_empty(),
                upstream: arguments.upstream,
                inherited_upstream: Vec::new(),
                copies_site: true,
            };
            let options = Options {
                entries: arguments.entries,
                login_file: arguments.login_file,
                has_user: offer::has_user(output),
                ..Options::default()
            };
            Box::pin(setup::connect(&wanted, &options, &Terminal(output))).await
        }),
        Dns::Follow {
            router,
            url,
            login_file,
            off,
            entries,
            if_not_exists,
            yes,
        } => set_up(global, async |output| {
            let wanted = setup::Follow {
                router,
                url,
                login_file,
                off,
                entries,
                yes,
                if_not_exists,
            };
            setup::follow(&wanted, &Terminal(output)).await
        }),
        Dns::Withdraw { undo } => set_up(global, async |output| {
            if undo {
                return output.report(&setup::undo_withdrawal(&Terminal(output)).await?);
            }
            output.report(&setup::withdraw(&Terminal(output)).await?)
        }),
    }
}
