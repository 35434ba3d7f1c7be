//! Runs `migrate`.

use super::terminal::Terminal;
use crate::args::own_node::migrate::Migrate as Arguments;
use crate::args::purpose::Purpose;
use crate::commands::{set_up, with_client};
use client::flags::Global;
use machine::migration::{self, Caller, Migrate};
use std::process::ExitCode;

pub(in crate::commands) fn run(arguments: Arguments, global: &Global) -> ExitCode {
    let wanted = Migrate {
        router: None,
        url: arguments.url,
        login_file: arguments.login_file,
        caller: Caller::Command,
        undo: arguments.undo,
        dry_run: arguments.dry_run,
        yes: arguments.yes,
        accept_differences: arguments.accept_differences,
        share: arguments.share,
        unshare: arguments.unshare,
    };
    if let Some(name) = arguments.router {
        return with_client(global, Purpose::Other, async |client, output| {
            migration::router::run(&name, wanted, client, &Terminal(output)).await
        });
    }
    set_up(global, async |output| {
        migration::run_here(&wanted, &Terminal(output)).await
    })
}
