//! Common steps of all commands: settings, output, log, async runtime and exit status.

use crate::flags::Global;
use crate::output::{Format, Output};
use crate::settings::{ConfigError, Settings};
use clap::ValueEnum as _;
use reports::failure::{Failure, chain, reasons};
use std::io;
use std::pin::Pin;
use std::process::ExitCode;
use tracing::Level;
use tracing_subscriber::filter::Targets;
use tracing_subscriber::layer::SubscriberExt as _;
use tracing_subscriber::util::SubscriberInitExt as _;

/// Runs the async part of a command on the current thread.
///
/// # Errors
/// The failure of the command, or one if the runtime cannot start.
pub fn in_one_thread<T>(command: impl Future<Output = Result<T, Failure>>) -> Result<T, Failure> {
    block_on(Box::pin(command))
}

/// Takes a trait object, so that the runtime is not compiled again for each command.
fn block_on<T>(
    command: Pin<Box<dyn Future<Output = Result<T, Failure>> + '_>>,
) -> Result<T, Failure> {
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()
        .map_err(|cause| Failure::of(reasons::RUNTIME, format!("cannot start: {cause}")))?;
    let result = runtime.block_on(command);
    // The command must not wait for a name lookup that hangs.
    runtime.shutdown_background();
    result
}

/// Prints the failure, if there is one, and returns the exit status.
pub fn ended(output: &Output, result: Result<(), Failure>) -> ExitCode {
    match result {
        Ok(()) => ExitCode::SUCCESS,
        Err(failure) => {
            output.failure(&failure);
            ExitCode::from(failure.exit as u8)
        }
    }
}

/// Loads the settings from flags, environment and configuration file.
///
/// # Errors
/// A usage failure if a setting is not valid.
pub fn settings(global: &Global) -> Result<Settings, Failure> {
    Settings::load(global, &|name| std::env::var(name).ok())
        .map_err(|error| match error {
        ConfigError::SessionRefused => Failure::of(reasons::NO_SESSION, chain(&error)).hint(
            "repeat `router-hosts session start`, or run `unset ROUTER_HOSTS_SESSION` to work without a session",
        ),
        _ => Failure::of(reasons::CONFIG, chain(&error)),
    })
}

/// The output for these settings. If the settings are not valid, the format
/// comes from the flags or the environment.
pub fn output(global: &Global, settings: &Result<Settings, Failure>) -> Output {
    let Ok(settings) = settings else {
        return output_without_settings(global);
    };
    Output::new(settings.format.value, global.notes())
}

/// The output in the format of the flags or the environment.
pub fn output_without_settings(global: &Global) -> Output {
    let format = global.format.or_else(|| {
        let set = std::env::var("ROUTER_HOSTS_FORMAT").ok()?;
        Format::from_str(&set, false).ok()
    });
    Output::new(format, global.notes())
}

/// Starts the log on standard error, with the level of `-v` and `-q`, else with the filter of `RUST_LOG`.
pub fn log(global: &Global) {
    let own = |level| Targets::new().with_targets(TARGETS.map(|target| (target, level)));
    let by_flags = match global.verbose {
        0 => Targets::new(),
        1 => own(Level::INFO),
        2 => own(Level::DEBUG),
        _ => Targets::new().with_default(Level::DEBUG),
    };
    let has_flags = global.verbose > 0 || global.quiet;
    let variable = std::env::var("RUST_LOG").ok().filter(|_| !has_flags);
    // An invalid filter is ignored: the variable may be meant for other programs.
    let filter = variable.and_then(|filter| filter.parse().ok());
    let lines = tracing_subscriber::fmt::layer()
        .with_writer(io::stderr)
        .log_internal_errors(false)
        .with_ansi(false)
        .without_time()
        .with_target(false);
    // This fails only if the log was started before.
    tracing_subscriber::registry()
        .with(lines)
        .with(filter.unwrap_or(by_flags))
        .try_init()
        .ok();
}

/// Log targets of the crates whose messages `-v` shows.
const TARGETS: [&str; 4] = ["router_hosts", "client", "machine", "testbed"];
