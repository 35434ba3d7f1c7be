//! Runs the `config` commands for the node on this machine.

use super::{node_file, terminal::Terminal};
use crate::args::own_node::config::{Config, Place, Set, Unset};
use crate::commands::{beside_job, set_up, with_settings};
use client::flags::Global;
use machine::config::{self, Setting};
use std::process::ExitCode;

pub(in crate::commands) fn run(command: Config, global: &Global) -> ExitCode {
    let (setting, Place { dir, no_service }) = match command {
        Config::Check { node } => {
            return with_settings(global, |settings, output| {
                node_file::run(node.as_deref(), settings, output)
            });
        }
        // OpenWrt runs this at each start of the node, also while the job has the lock.
        Config::InstallService { no_start } => {
            return beside_job(global, async |output| {
                output.report(&machine::setup::install_services(!no_start).await?)
            });
        }
        Config::Set(Set::Site { site, place }) => (Setting::Site(Some(site)), place),
        Config::Unset(Unset::Site(place)) => (Setting::Site(None), place),
        Config::Set(Set::Address {
            address,
            forwarded,
            place,
        }) => (Setting::Address { address, forwarded }, place),
    };
    set_up(global, async |output| {
        let user = &Terminal(output);
        if matches!(setting, Setting::Address { .. }) {
            machine::setup::refuse_copy(dir.as_deref()).await?;
        }
        output.report(&config::set(&setting, dir.as_deref(), no_service, user).await?)
    })
}
