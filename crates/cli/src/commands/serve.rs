//! Runs `router-hosts serve`: a node, until SIGTERM or SIGINT. On SIGHUP it reads its certificates again.
//!
//! The node prints one line on standard output when it accepts calls. Everything else is logged on standard error,
//! except under procd.

#[cfg(feature = "testbed")]
mod dev;
mod panics;

use super::own_node::terminal::Terminal;
use client::command::in_one_thread;
use client::output::Output;
use hosts::error_chain::chain;
use machine::setup::{self, IN_MEMORY, own_node::foreign_address};
use machine::system::{flash_copy, procd, supervisor};
use membership::setup::ticket;
use node::NodeError;
use node_config::config::{Config, LogConfig};
use node_config::logging::Stream;
use node_config::{Environment, logging};
use panics::Panics;
use publish::root;
use reports::escape_controls;
use reports::failure::{Exit, Failure};
use std::error::Error;
use std::io::{self, IsTerminal as _};
use std::num::NonZero;
use std::path::Path;
use std::process::ExitCode;
use std::sync::Arc;
use std::thread;
use std::time::Duration;
use tokio::runtime;
use tokio::signal::unix::{SignalKind, signal};

/// Exit status when a restart does not help: the configuration or a certificate is invalid, or the data is missing,
/// damaged or belongs to another node (`EX_USAGE` of sysexits.h).
const BAD_CONFIGURATION: u8 = 64;

/// The last line of a node that has renewed its certificate. Its exit status makes the service manager start it again.
const RENEWED: &str = "the certificate has ended and is renewed: the next start uses the new one, and a service starts again by itself";

/// Time for threads that are still busy after the node has stopped. The node itself has waited for all important work.
const LEFTOVER_TIME: Duration = Duration::from_secs(1);

/// Runs the node of the configuration at `path`. `output` is for a failure before the log starts.
pub(crate) fn run(path: &Path, uses_root_service: bool, output: &Output) -> ExitCode {
    let status = match supervisor::is_due(path) {
        true => supervise(),
        false => serve(path, uses_root_service, output),
    };
    logging::flush();
    if status == BAD_CONFIGURATION
        && let Err(error) = procd::end_service()
    {
        let line = format!("router-hosts: cannot keep procd from restarting the node: {error}");
        logging::print_error(&line);
        logging::flush();
    }
    ExitCode::from(status)
}

/// Runs `router-hosts root-service`, which ends only by a signal or if it cannot start.
pub(crate) fn run_root_service(output: &Output) -> ExitCode {
    let status = match logging::start(&LogConfig::default(), procd::log_streams()) {
        Ok(()) => {
            let Err(failure) = in_one_thread(machine::root_service::run(&Terminal(output)));
            output.failure(&failure);
            failure.exit as u8
        }
        Err(error) => fail(BAD_CONFIGURATION, &error),
    };
    logging::flush();
    ExitCode::from(status)
}

/// Runs the node as a child, as the command of the container image. Returns the exit status.
fn supervise() -> u8 {
    let say = |line: &str| logging::print(Stream::Error, &format!("router-hosts: {line}"));
    let runtime = runtime::Builder::new_current_thread().enable_all().build();
    match runtime.and_then(|runtime| runtime.block_on(supervisor::run(&say))) {
        Ok(()) => 0,
        Err(error) => fail(Exit::Failed as u8, &error),
    }
}

/// Runs the node, and returns the exit status.
fn serve(path: &Path, uses_root_service: bool, output: &Output) -> u8 {
    if let Err(error) = procd::forbid_new_privileges() {
        return fail(Exit::Failed as u8, &error);
    }
    if let Err(failure) = machine::root_service::refuse_node_as_root(path) {
        output.failure(&failure);
        return BAD_CONFIGURATION;
    }
    if let Err(failure) = setup::refuse_lost_keys(path) {
        let message = format!("{}: {}", failure.message, failure.hint.unwrap_or_default());
        return fail(BAD_CONFIGURATION, &io::Error::other(message));
    }
    match ticket::restore(path) {
        Ok(false) => {}
        Ok(true) => {
            // The data were in memory, and a reboot has deleted them.
            if let Err(failure) = in_one_thread(setup::return_to(path, &Terminal(output))) {
                output.failure(&failure);
                return match failure.exit {
                    // The cluster has removed this node.
                    Exit::NotPermitted => BAD_CONFIGURATION,
                    _ => Exit::Failed as u8,
                };
            }
        }
        Err(error) => return fail(BAD_CONFIGURATION, &error),
    }
    let config = match Config::load(path) {
        Ok(config) => config,
        Err(error) => return fail(BAD_CONFIGURATION, &error),
    };
    #[cfg(feature = "testbed")]
    let config = match dev::limit_checks(config) {
        Ok(config) => config,
        Err(error) => return fail(BAD_CONFIGURATION, &error),
    };
    if let Err(error) = logging::start(&config.log, procd::log_streams()) {
        return fail(BAD_CONFIGURATION, &error);
    }
    #[cfg(feature = "testbed")]
    if let Err(error) = dev::end_with_parent() {
        return fail(Exit::Failed as u8, &error);
    }
    if config.data_is_in_memory() && !config.has_ticket {
        let data_dir = config.data_dir.display();
        tracing::warn!(%data_dir, "{IN_MEMORY}");
    }
    if !uses_root_service && let Err(Failure { message, .. }) = flash_copy::start(path, &config) {
        tracing::warn!("after a boot, dnsmasq may lack the hosts until the node runs: {message}");
    }
    if let Some(warning) = foreign_address(&config, path) {
        tracing::warn!("{warning}");
    }
    #[cfg(feature = "testbed")]
    let environment = match dev::environment() {
        Ok(environment) => environment,
        Err(error) => return fail(BAD_CONFIGURATION, &error),
    };
    #[cfg(not(feature = "testbed"))]
    let environment = Environment::real();
    environment.configure_allocator(&config);
    let service = uses_root_service.then(|| root::connect(&config.name));
    let environment = match service {
        None => environment,
        Some(Ok(service)) => environment.through(service),
        Some(Err(error)) => return fail(Exit::Failed as u8, &error),
    };
    #[cfg(feature = "failpoints")]
    if let Err(error) = node::failpoint::watch(path.with_file_name("failpoints")) {
        return fail(Exit::Failed as u8, &error);
    }
    let has_issued_certificate = config.stage.is_some();
    match live(config, environment) {
        Ok(()) => 0,
        Err(error) => {
            if has_issued_certificate && error.is_expiry() && renew_certificate(path) {
                return fail(Exit::Failed as u8, &io::Error::other(RENEWED));
            }
            let flags = setup::advice::node_flags(path);
            let mut message = setup::advice::last_message(&error, &flags);
            if error.is_of_unusable_data() {
                message += &flags.reminder();
            }
            fail(status_of(&error), &io::Error::other(message))
        }
    }
}

/// Renews the certificate of a node that was off for too long to do it in time, and returns whether that has succeeded.
fn renew_certificate(path: &Path) -> bool {
    let renewed = in_one_thread(setup::renew_ended(path));
    if let Err(Failure { message, .. }) = &renewed {
        tracing::warn!("cannot renew the certificate: {message}");
    }
    renewed.is_ok()
}

/// The exit status of a failed node. 64 tells the service manager not to restart it. An expired certificate gives 1,
/// because the clock may be set a moment later.
fn status_of(error: &Ended) -> u8 {
    match error {
        Ended::Node(error) if error.requires_intervention() => BAD_CONFIGURATION,
        Ended::Node(_) | Ended::Threads(_) | Ended::Panicked { .. } => Exit::Failed as u8,
    }
}

/// Why the node stopped.
#[derive(Debug, thiserror::Error)]
enum Ended {
    #[error("cannot start threads")]
    Threads(#[source] io::Error),
    #[error(transparent)]
    Node(#[from] Box<NodeError>),
    #[error(
        "a part of the node panicked, which is a bug in router-hosts ({message}); the node has stopped, and no \
         acknowledged change is lost: start it again"
    )]
    Panicked { message: String },
}

impl Ended {
    /// Whether the store refuses its files until an operator acts.
    fn is_of_unusable_data(&self) -> bool {
        let Self::Node(error) = self else {
            return false;
        };
        matches!(**error, NodeError::Store { .. }) && error.requires_intervention()
    }

    /// Whether the certificate has ended, by the clock of this machine and those of the other nodes.
    fn is_expiry(&self) -> bool {
        match self {
            Self::Node(error) => {
                matches!(&**error, NodeError::Tls(tls) if tls.is_expiry_or_clock())
            }
            Self::Threads(_) | Self::Panicked { .. } => false,
        }
    }
}

fn live(config: Config, environment: Environment) -> Result<(), Ended> {
    let mut builder = match thread::available_parallelism().map_or(1, NonZero::get) {
        // Long work has threads of its own, which need a core, too. A second thread for tasks would cause nearly half of
        // all context switches, and gain nothing.
        ..=2 => runtime::Builder::new_current_thread(),
        cores => {
            let mut builder = runtime::Builder::new_multi_thread();
            builder.worker_threads(cores.min(4));
            builder
        }
    };
    let runtime = builder
        .max_blocking_threads(4)
        .enable_all()
        .build()
        .map_err(Ended::Threads)?;
    let panics = Panics::watch();
    let served: Result<(), NodeError> = runtime.block_on(async {
        let mut terminate = signal(SignalKind::terminate()).map_err(NodeError::Signals)?;
        let mut interrupt = signal(SignalKind::interrupt()).map_err(NodeError::Signals)?;
        let mut hangup = signal(SignalKind::hangup()).map_err(NodeError::Signals)?;
        // There, SIGHUP means that the terminal was closed.
        let in_terminal = io::stdin().is_terminal();
        let (panicked, reload) = (panics.clone(), Arc::clone(&environment.reload));
        let stop = async move {
            loop {
                tokio::select! {
                    _ = terminate.recv() => return,
                    _ = interrupt.recv() => return,
                    () = panicked.first() => return,
                    _ = hangup.recv() => match in_terminal {
                        true => return,
                        false => reload.notify_one(),
                    },
                }
            }
        };
        node::serve(config, environment, stop, |serving| {
            panics.arm();
            tracing::info!(node = %serving.name, id = serving.id, address = %serving.address, "serving");
            let (name, id, address) = (&serving.name, serving.id, &serving.address);
            let line = format!("router-hosts: node {name} (id {id}) serves {address}");
            logging::print(Stream::Output, &line);
        })
        .await
    });
    // Threads that still run then are blocked by the disk, and end with the process.
    runtime.shutdown_timeout(LEFTOVER_TIME);
    served.map_err(|error| Ended::Node(Box::new(error)))?;
    match panics.message() {
        Some(message) => Err(Ended::Panicked { message }),
        None => Ok(()),
    }
}

/// Prints the error and its causes as one line, and returns the exit status.
fn fail(status: u8, error: &dyn Error) -> u8 {
    let line = format!("router-hosts: {}", escape_controls(&chain(error)));
    logging::print_error(&line);
    status
}
