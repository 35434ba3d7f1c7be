//! Runs the `vip` commands that work on this machine.

use super::terminal::Terminal;
use crate::args::own_node::vip::{Change, Keepalived, Place};
use client::command::{ended, log, output_without_settings};
use client::flags::Global;
use machine::system::procd;
use machine::vip::{self, Add, Settings};
use node_config::config::LogConfig;
use node_config::logging::{self, Stream, Streams};
use reports::failure::Failure;
use std::path::Path;
use std::process::ExitCode;

pub(in crate::commands) fn change(command: Change, global: &Global) -> ExitCode {
    let output = output_without_settings(global);
    let settings = |place: Place| Settings::of(place.dir.as_deref(), place.no_service);
    let result = match command {
        Change::Add {
            address,
            prefer,
            no_prefer,
            ipv6,
            router_id,
            no_upstream_check,
            if_not_exists,
            yes,
            place,
        } => {
            log(global);
            let new = Add {
                address,
                prefer: (prefer || no_prefer).then_some(prefer),
                ipv6,
                router_id,
                no_upstream_check,
                yes,
            };
            settings(place).and_then(|all| {
                if if_not_exists && let Some(found) = vip::existing(&all, &new)? {
                    return output.report(&found);
                }
                let progress = || output.waiting("testing the address");
                let added = vip::add(all, &new, &Terminal(&output), progress)?;
                output.report(&added)
            })
        }
        Change::Remove {
            address,
            force,
            place,
        } => settings(place)
            .and_then(|all| output.report(&vip::remove(&all, address, force, &Terminal(&output))?)),
    };
    ended(&output, result)
}

pub(in crate::commands) fn keepalived(command: Keepalived, global: &Global) -> ExitCode {
    let result = match command {
        Keepalived::Run { config, clean_up } => serve(&config, clean_up),
        Keepalived::Child { parent } => vip::become_keepalived(parent),
        Keepalived::Check {
            address,
            beside,
            pihole,
        } => vip::check(address, beside, pihole),
    };
    ended(&output_without_settings(global), result)
}

/// Runs the service. A log that is blocked or closed is no reason to give up the addresses, so lines go through the queue.
fn serve(config: &Path, clean_up: bool) -> Result<(), Failure> {
    logging::start(&LogConfig::default(), procd::log_streams())
        .map_err(|error| Failure::usage(error.to_string()))?;
    let result = vip::run(config, clean_up, |line| {
        // The lines of keepalived have no levels. If it fails, the error of the command quotes them.
        let stream = match procd::log_streams() {
            Streams::ByLevel => Stream::Output,
            Streams::StandardError => Stream::Error,
        };
        logging::print(stream, line);
    });
    logging::flush();
    result
}
