//! Runs the commands: makes calls from arguments, and reports from answers.

mod alarm;
mod apply;
mod backup;
mod cert;
mod cluster;
mod completion;
mod config;
mod dns_key;
mod doctor;
mod edit;
mod export_format;
mod failover;
mod health;
mod history;
mod host;
mod join;
mod lease;
mod login;
mod man;
mod moving;
mod offer;
#[cfg(feature = "node")]
mod own_node;
mod prompt;
mod public_names;
mod record;
mod router;
#[cfg(feature = "node")]
mod serve;
mod session;
mod snapshot;
mod wait;
mod without_quorum;

use crate::args::cert::Cert;
use crate::args::cluster::Cluster;
use crate::args::purpose::Purpose;
use crate::args::short_form::ShortForm;
use crate::args::vip::Vip;
use crate::args::{Cli, Command, Dns};
use client::command::{ended, in_one_thread, log, output, output_without_settings, settings};
use client::flags::Global;
use client::output::Output;
use client::{Client, RequestKey, WithoutQuorum, settings::Settings, signals};
use hosts::RequestId;
#[cfg(feature = "node")]
use machine::system::resolver_lock::ResolverLock;
use reports::failure::{Exit, Failure};
use reports::status::Vips;
use std::pin::Pin;
use std::process::ExitCode;

/// Runs the command and returns the exit status.
pub(crate) fn run(
    Cli {
        global,
        mut command,
    }: Cli,
) -> ExitCode {
    export_format::take_from_flag(&mut command, global.format);
    let purpose = Purpose::of(&command);
    let format_warning = export_format::mismatch(&command, global.format);
    match command {
        // A node has its own log and exit status.
        #[cfg(feature = "node")]
        Command::Serve {
            config,
            root_service,
        } => serve::run(&config, root_service, &output_without_settings(&global)),
        #[cfg(feature = "node")]
        Command::RootService => serve::run_root_service(&output_without_settings(&global)),
        #[cfg(all(feature = "node", feature = "testbed"))]
        Command::Dev(args) => testbed::run_dev(&global, args),
        #[cfg(all(feature = "node", feature = "testbed"))]
        Command::Chaos(args) => testbed::run_chaos(&global, args),
        #[cfg(feature = "testbed")]
        Command::Assert(args) => testbed::run_assert(&global, args),
        #[cfg(feature = "testbed")]
        Command::Bench(args) => testbed::run_bench(&global, *args),
        Command::Completion { shell } => {
            ended(&output_without_settings(&global), completion::run(shell))
        }
        Command::Man { directory } => {
            let output = output_without_settings(&global);
            ended(&output, man::run(&directory, &output))
        }
        Command::Alarm(command) => alarm::run(command, &global, purpose),
        Command::Config(command) => config::run(command, &global),
        Command::Doctor => with_client(&global, purpose, async |client, output| {
            doctor::run(&global, client, output).await
        }),
        Command::Host(command) => with_client(&global, purpose, async |client, output| {
            host::run(*command, client, output).await?;
            output.warn(format_warning);
            Ok(())
        }),
        Command::Record(command) => with_client(&global, purpose, async |client, output| {
            record::run(*command, client, output).await?;
            output.warn(format_warning);
            Ok(())
        }),
        Command::Lease(command) => with_client(&global, purpose, async |client, output| {
            lease::run(command, client, output).await
        }),
        Command::Router(command) => with_client(&global, purpose, async |client, output| {
            router::run(command, client, output).await
        }),
        Command::Import(arguments) => with_client(&global, purpose, async |client, output| {
            match &arguments.base {
                Some(base) => {
                    host::import::merge::run(&arguments.import, base, client, output).await
                }
                None => {
                    host::import::run(arguments.import, importers::Take::All, client, output).await
                }
            }
        }),
        Command::Export(arguments) => with_client(&global, purpose, async |client, output| {
            host::export::all(arguments, client, output).await?;
            output.warn(format_warning);
            Ok(())
        }),
        Command::Apply(arguments) => match &arguments.file {
            Some(file) => with_client(&global, purpose, async |client, output| {
                apply::run(file, &arguments, client, output).await
            }),
            None => {
                let written = client::output::bytes(declared::SCHEMA.as_bytes());
                ended(&output_without_settings(&global), written)
            }
        },
        Command::Edit(command) => with_client(&global, purpose, async |client, output| {
            edit::run(command, client, output).await
        }),
        Command::Session(command) => session::run(*command, global, purpose),
        Command::Snapshot(command) => with_client(&global, purpose, async |client, output| {
            // Snapshots contain only committed hosts.
            client.enter(None);
            snapshot::run(*command, client, output).await
        }),
        Command::Backup(command) => backup::run(command, &global, purpose),
        Command::Failover(command) => with_client(&global, purpose, async |client, output| {
            failover::run(*command, client, output).await
        }),
        Command::Explain(command) => with_client(&global, purpose, async |client, output| {
            failover::explain(command, client, output).await
        }),
        Command::Web(command) => with_client(&global, purpose, async |client, output| {
            login::web(command, client, output).await
        }),
        Command::Log(command) => with_client(&global, purpose, async |client, output| {
            history::log(command, client, output).await
        }),
        Command::Undo(command) => with_client(&global, purpose, async |client, output| {
            history::undo(command, client, output).await
        }),
        Command::Watch(command) => with_client(&global, purpose, async |client, output| {
            history::watch(command, client, output).await
        }),
        Command::User(command) => with_client(&global, purpose, async |client, output| {
            login::user(command, client, output).await
        }),
        Command::Token(command) => with_client(&global, purpose, async |client, output| {
            login::token(command, client, output).await
        }),
        Command::Cert(Cert::Show) => with_settings(&global, cert::show),
        Command::Cert(Cert::List { all }) => {
            with_client(&global, purpose, async |client, output| {
                cert::list(client, &output.wide(all)).await
            })
        }
        Command::Cert(Cert::Renew { client: expected }) => {
            with_client(&global, purpose, async |client, output| {
                cert::renew(expected, client, output).await
            })
        }
        Command::Cert(Cert::Revoke { who }) => {
            with_client(&global, purpose, async |client, output| {
                cert::revoke(who, client, output).await
            })
        }
        Command::Vip(Vip::List) => with_client(&global, purpose, async |client, output| {
            output.report(&Vips::of(&client.status_without_hashes().await?.nodes))
        }),
        #[cfg(feature = "node")]
        Command::Vip(Vip::Change(command)) => own_node::vip::change(command, &global),
        #[cfg(feature = "node")]
        Command::Vip(Vip::Keepalived(command)) => own_node::vip::keepalived(command, &global),
        Command::Health(args) => {
            log(&global);
            let output = output_without_settings(&global);
            let checked = in_one_thread(health::run(&args, global.timeout, &output));
            ended(&output, checked)
        }
        #[cfg(feature = "node")]
        Command::Dns(Dns::OwnNode(command)) => own_node::dns(command, &global),
        Command::Dns(Dns::Key(command)) => with_client(&global, purpose, async |client, output| {
            dns_key::run(command, client, output).await
        }),
        Command::ShortForm(ShortForm(command)) => {
            let command = Command::Cluster(command);
            run(Cli { global, command })
        }
        #[cfg(feature = "node")]
        Command::Cluster(Cluster::Init(arguments)) => own_node::init(arguments, &global),
        Command::Cluster(Cluster::Join(arguments)) => {
            set_up(&global, async |output| join::run(arguments, output).await)
        }
        #[cfg(feature = "node")]
        Command::Cluster(Cluster::OwnNode(command)) => own_node::existing(command, &global),
        Command::Cluster(Cluster::Manage(command)) => {
            with_client(&global, purpose, async |client, output| {
                cluster::run(&command, &global, client, output).await
            })
        }
    }
}

/// Runs a command that reads the settings, and calls no cluster.
fn with_settings(
    global: &Global,
    command: impl FnOnce(&Settings, &Output) -> Result<(), Failure>,
) -> ExitCode {
    let settings = settings(global);
    let output = output(global, &settings);
    ended(&output, settings.and_then(|it| command(&it, &output)))
}

/// Runs a command that sets up this machine as a node or a client. The job that disables entries waits meanwhile.
fn set_up(global: &Global, command: impl AsyncFnOnce(&Output) -> Result<(), Failure>) -> ExitCode {
    beside_job(global, async |output| {
        #[cfg(feature = "node")]
        let _lock = ResolverLock::for_command(&own_node::terminal::Terminal(output)).await?;
        #[cfg(feature = "node")]
        machine::system::own_cluster::follow_returned_node().await;
        command(output).await
    })
}

/// As [`set_up`], without waiting for that job.
fn beside_job(
    global: &Global,
    command: impl AsyncFnOnce(&Output) -> Result<(), Failure>,
) -> ExitCode {
    log(global);
    signals::listen();
    let output = output_without_settings(global);
    ended(&output, in_one_thread(command(&output)))
}

/// Runs a command that calls a cluster.
fn with_client(
    global: &Global,
    purpose: Purpose,
    command: impl AsyncFnOnce(&mut Client, &Output) -> Result<(), Failure>,
) -> ExitCode {
    run_with_client(global, purpose, Box::new(command))
}

/// A command that calls a cluster, as a trait object: the steps before and after it are then compiled only once.
trait ClientCommand {
    fn run<'a>(self: Box<Self>, client: &'a mut Client, output: &'a Output) -> Running<'a>
    where
        Self: 'a;
}

type Running<'a> = Pin<Box<dyn Future<Output = Result<(), Failure>> + 'a>>;

impl<F: AsyncFnOnce(&mut Client, &Output) -> Result<(), Failure>> ClientCommand for F {
    fn run<'a>(self: Box<Self>, client: &'a mut Client, output: &'a Output) -> Running<'a>
    where
        Self: 'a,
    {
        Box::pin(async move { (*self)(client, output).await })
    }
}

fn run_with_client(
    global: &Global,
    purpose: Purpose,
    command: Box<dyn ClientCommand + '_>,
) -> ExitCode {
    log(global);
    signals::listen();
    #[cfg(feature = "node")]
    own_node::root_access::prepare(global);
    let settings = settings(global);
    let output = output(global, &settings);
    let result = settings.and_then(|settings| {
        #[cfg(feature = "node")]
        machine::setup::root_access::require_keys(&settings)?;
        let mut client = Client::new(&settings, global.timeout)?;
        client.enter(settings.session);
        client.add_learned_nodes();
        #[cfg(feature = "node")]
        machine::system::node_client::add_members(&settings, &mut client);
        let result = in_one_thread(async {
            client.renew_ended_certificate().await;
            client.set_without_quorum(without_quorum::behaviour(purpose, &output));
            moving::offer(purpose, &mut client);
            let result = command.run(&mut client, &output).await;
            client.set_without_quorum(WithoutQuorum::Fail);
            match result.as_ref().map_err(|failure| failure.exit) {
                Ok(()) => client.renew_certificate().await,
                // The node may not answer, or the user does not want to wait.
                Err(Exit::Unavailable | Exit::OutcomeUnknown | Exit::Interrupted) => return result,
                Err(_) => {}
            }
            client.discover().await;
            result
        });
        #[cfg(feature = "node")]
        let result = result.map_err(|failure| own_node::root_access::after(failure, &settings));
        #[cfg(feature = "node")]
        let result = result.map_err(|failure| match failure.exit {
            Exit::Unavailable => machine::system::with_node_error(failure),
            _ => failure,
        });
        // Only the leader has an edit session.
        if matches!(purpose, Purpose::Show | Purpose::StrictRead) && client.session().is_none() {
            return result.map_err(without_quorum::suggest_local_read);
        }
        result
    });
    ended(&output, result)
}

/// A request with a random id.
fn new_request() -> Result<RequestKey, Failure> {
    RequestKey::random()
}

/// The id of a request: the one on the command line, else 128 random bits.
fn request_id(typed: Option<&RequestId>) -> Result<RequestId, Failure> {
    if let Some(typed) = typed {
        return Ok(typed.clone());
    }
    Ok(RequestKey::random()?.id)
}
