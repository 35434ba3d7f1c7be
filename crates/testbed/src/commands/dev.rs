//! The command `dev`: runs a test cluster on this machine.

mod dns_test;

use crate::assertions::junit::{self, Case};
use crate::chaos;
use crate::dev::control::Request;
use crate::dev::dns::DnsOptions;
use crate::dev::dns_test::backend;
use crate::dev::last_output::LastOutput;
use crate::dev::layout::ClusterOptions;
use crate::dev::node_selector::NodeAction;
use crate::dev::sites::NodeSite;
use crate::dev::{self, DevOptions, WhenReady, system_dns};
use clap::{ArgGroup, Args, Subcommand};
use client::command::{ended, in_one_thread};
use client::flags::Global;
use client::output::{Format, Output};
use hosts::Hostname;
use hosts::Network;
use reports::failure::{Failure, reasons};
use rustix::process::Pid;
use std::ffi::OsString;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::process::ExitCode;
use std::time::Instant;

/// Arguments of `router-hosts dev`.
#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  router-hosts dev --example
  router-hosts dev --test db.lan:16379=127.0.0.1:6379 --run ./app
  router-hosts dev --import examples/home.hosts --once
  router-hosts dev --dir lab --import home.hosts
  router-hosts dev --sites berlin,berlin,paris
  router-hosts dev --nodes 5 --run sh examples/failover.sh
  router-hosts dev --chaos --run sh examples/chaos.sh
  router-hosts dev --system-dns --require-faults --junit report.xml --run sh examples/system-dns.sh
  router-hosts dev --dns 127.0.0.1:0 --detach --ready-file ready.json --dir lab

The command of --run inherits ROUTER_HOSTS_CONFIG and ROUTER_HOSTS_DEV, which select this cluster,
and finds this binary first in PATH. `dev` exits with its status. ROUTER_HOSTS_WEB,
ROUTER_HOSTS_WEB_TOKEN and ROUTER_HOSTS_WEB_CA are the URL, a token and the CA for the REST API, and
ROUTER_HOSTS_DNS is the address of --dns. --detach prints these variables for `eval`.

--test starts the program once for each scenario, and judges by its queries and connections:
  connect       without a fault, it must connect, and again after its connections are closed
  start         SERVFAIL for 6 s from its start; it must connect afterwards
  dead-address  the first of two addresses refuses connections; it must use the second
  move          the name gets another address; it must connect there
  servfail      SERVFAIL for 6 s while it runs; it must connect afterwards
  nxdomain      the same with NXDOMAIN
A program also fails if it exits, or floods the DNS server. The exit status is 0 if it has passed,
1 if it has failed, and 2 if something was not tested. See docs/guides/ci.md.

Without --test, `dev` prints tables also in a pipe, because people read the logs of CI jobs. For
programs, use --format json.

While `dev` runs, `router-hosts chaos` can kill, restart and pause nodes. With --chaos it can also
cut, delay and drop traffic between nodes, and fail their disk writes and hooks.")]
pub struct DevArgs {
    /// Directory of the cluster; a second start continues with its data [default: a temporary one,
    /// removed after a clean end]
    #[arg(long)]
    dir: Option<PathBuf>,
    #[command(flatten)]
    start: StartArgs,
    #[command(subcommand)]
    command: Option<DevCommand>,
    // Replaces the global flag, whose help has another default. Both get the same value.
    /// Output format [env: ROUTER_HOSTS_FORMAT] [default: table]
    #[arg(
        id = "format",
        short = 'f',
        long = "format",
        value_name = "FORMAT",
        global = true,
        value_enum,
        help_heading = "Global options"
    )]
    _format: Option<Format>,
}

#[derive(Subcommand, Debug)]
enum DevCommand {
    /// Stop a running cluster, and wait until its nodes have ended
    #[command(after_help = "\
The command fails if a node has exited by itself, or does not shut down cleanly.

Example:
  router-hosts dev stop --dir lab")]
    Stop {
        /// Directory of the running `dev` [env: ROUTER_HOSTS_DEV]
        #[arg(long)]
        dir: Option<PathBuf>,
    },
    /// Send sockets to the `dev --test` that has started this process
    #[command(hide = true)]
    Sockets,
}

#[derive(Args, Default, PartialEq, Debug)]
#[command(group = ArgGroup::new("dns_server").multiple(true))]
struct StartArgs {
    /// Number of nodes, 1 to 9 [default: 3, or one for each of --sites]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u8).range(1..=9))]
    nodes: Option<u8>,
    /// A site for each node, in order; an empty one for none [default: those of the first start]
    #[arg(long, value_name = "SITE,…", value_delimiter = ',')]
    sites: Vec<NodeSite>,
    /// Import a hosts file; it goes through a follower, and the hosts files of all nodes are compared;
    /// `-` for standard input
    #[arg(long, value_name = "FILE")]
    import: Option<PathBuf>,
    /// Add an example household; it has names and leases
    #[arg(long, conflicts_with_all = ["import", "once"])]
    example: bool,
    /// Answer DNS queries at this address; 127.0.0.1:0 selects a free port
    #[arg(long, value_name = "IP:PORT", group = "dns_server")]
    dns: Option<SocketAddr>,
    /// Be the resolver of the command of --run; needs Linux, and changes nothing on the machine.
    /// Without root or sudo, the command has only a loopback of its own
    #[arg(long, group = "dns_server", requires = "run", conflicts_with_all = ["dns", "detach", "once"])]
    system_dns: bool,
    /// Ask this DNS server for the names that the cluster lacks [default: no query leaves]
    #[arg(long, value_name = "IP[:PORT]", requires = "dns_server", value_parser = crate::dns_transport::server_address)]
    dns_upstream: Option<SocketAddr>,
    /// A further zone for updates and transfers, beside `lan` and `.`; repeatable
    #[arg(long, value_name = "ZONE", requires = "dns_server", value_parser = Hostname::parse)]
    zone: Vec<Hostname>,
    /// A shell command that each node runs after it has written its hosts file; repeatable
    #[arg(long, value_name = "CMD")]
    hook: Vec<String>,
    /// Permit faults of links, disks and hooks; the nodes connect through this process, which costs
    /// some speed
    #[arg(long)]
    chaos: bool,
    /// Also probe the targets of failover checks in this network, such as 10.1.0.0/24; repeatable
    /// [default: only loopback]
    #[arg(long, value_name = "NETWORK")]
    allow_checks: Vec<Network>,
    /// Port of the first node; the others use the following ports [default: free ports]
    #[arg(long, value_name = "PORT", value_parser = clap::value_parser!(u16).range(1..))]
    base_port: Option<u16>,
    /// Write the addresses of the cluster to this file as JSON once it is ready
    #[arg(long, value_name = "FILE", conflicts_with = "once")]
    ready_file: Option<PathBuf>,
    /// Run in the background until `dev stop`; returns once the cluster is ready
    #[arg(long, conflicts_with_all = ["once", "run"])]
    detach: bool,
    /// Stop when this process has ended, such as the test run that uses --detach
    #[arg(long, value_name = "PID", value_parser = clap::value_parser!(i32).range(1..))]
    exit_with: Option<i32>,
    /// Marks the process that --detach has started
    #[arg(long, hide = true, requires = "detach")]
    detached_in: Option<PathBuf>,
    /// Stop once the cluster is ready; the import and the comparison come first
    #[arg(long, conflicts_with = "run")]
    once: bool,
    /// Fail if --run sets no fault with `chaos dns`, or one that meets no query or that the C library absorbs
    #[arg(long, requires_all = ["run", "dns_server"], conflicts_with_all = ["detach", "once"])]
    require_faults: bool,
    #[command(flatten)]
    test: dns_test::TestArgs,
    /// Begin this JUnit XML file anew, and add the result of --run or of each scenario, with the last output of a failure
    #[arg(long, value_name = "FILE", requires = "run", conflicts_with_all = ["detach", "once"])]
    junit: Option<PathBuf>,
    /// Run a command, and stop when it ends; takes the rest of the line
    #[arg(long, value_name = "CMD", num_args = 1.., allow_hyphen_values = true)]
    run: Vec<OsString>,
}

/// Runs `router-hosts dev` and returns its exit status.
pub fn run(global: &Global, mut args: DevArgs) -> ExitCode {
    if args.command.is_none()
        && let Some(service) = args.start.test.test.take()
    {
        return dns_test::run(global, args.dir, service, args.start);
    }
    let output = client::command::output_without_settings(global).preferring(Format::Table);
    let result = match args.command {
        None => start(args.dir, args.start, &output),
        Some(_) if args.start != StartArgs::default() => Err(Failure::usage(
            "`dev stop` has no options of a start: name only --dir",
        )),
        Some(DevCommand::Stop { dir }) => in_one_thread(stop(dir.or(args.dir), &output)),
        Some(DevCommand::Sockets) => backend::serve_sockets()
            .map(|()| 0)
            .map_err(|cause| Failure::of(reasons::LINKS, format!("cannot send a socket: {cause}"))),
    };
    match result {
        Ok(status) => ExitCode::from(status),
        Err(failure) => ended(&output, Err(failure)),
    }
}

/// Runs a cluster. The report of `--junit` also has a start that failed.
fn start(dir: Option<PathBuf>, args: StartArgs, output: &Output) -> Result<u8, Failure> {
    let (began, report) = (Instant::now(), args.junit.clone());
    let words: Vec<_> = args.run.iter().map(|word| word.to_string_lossy()).collect();
    let name = words.join(" ");
    report.as_deref().map(junit::remove).transpose()?;
    let last_output = LastOutput::default();
    let options = options(dir, args, last_output.clone(), output);
    let result = options.and_then(|options| in_one_thread(dev::run(options, output)));
    let Some(report) = report else {
        return result;
    };
    let verdict = result.clone().and_then(|status| match status {
        0 => Ok(()),
        _ => Err(Failure::of(
            reasons::ASSERTION,
            format!("the command ended with exit status {status}"),
        )),
    });
    // Any other failure leaves the result of the test unknown.
    let failed = verdict
        .as_ref()
        .err()
        .filter(|it| it.reason == reasons::ASSERTION.reason());
    let problems =
        failed.map(|failure| [vec![failure.message.clone()], last_output.lines()].concat());
    let case = Case {
        command: "dev",
        name: &name,
        time: began.elapsed(),
        problems: problems.as_deref(),
        verdict: &verdict,
    };
    match junit::add(&report, &case) {
        Err(failure) if verdict.is_ok() => return Err(failure),
        Err(failure) => output.failure(&failure),
        Ok(()) => {}
    }
    result
}

async fn stop(dir: Option<PathBuf>, output: &Output) -> Result<u8, Failure> {
    let request = Request::of(NodeAction::Stop, Vec::new());
    chaos::send(&chaos::directory(dir)?, &request).await?;
    output.note("dev: all nodes stopped");
    Ok(0)
}

/// With `--system-dns`, this enters the namespaces, which must precede the threads of the runtime.
fn options(
    dir: Option<PathBuf>,
    args: StartArgs,
    last_output: LastOutput,
    output: &Output,
) -> Result<DevOptions, Failure> {
    let StartArgs {
        nodes,
        sites,
        import,
        example,
        dns,
        system_dns,
        dns_upstream,
        zone,
        hook,
        ready_file,
        detach,
        exit_with,
        detached_in,
        base_port,
        chaos,
        allow_checks,
        once,
        require_faults,
        test: _,
        junit,
        run,
    } = args;
    let nodes = match (nodes, u8::try_from(sites.len())) {
        (nodes, Ok(0)) => nodes,
        (nodes, Ok(count @ ..=9)) if nodes.is_none_or(|nodes| nodes == count) => Some(count),
        _ => {
            let message = "--sites needs one site for each node, and at most 9: write berlin,,paris if the second has none";
            return Err(Failure::usage(message));
        }
    };
    let mut words = run.into_iter();
    let then = match words.next() {
        Some(program) => WhenReady::Run {
            program,
            args: words.collect(),
        },
        None if once => WhenReady::Once,
        None if detach => detached_in.map_or(WhenReady::Detach, WhenReady::Detached),
        None => WhenReady::Watch,
    };
    let system_dns =
        system_dns.then(|| system_dns::enter(dns_upstream.map(|server| server.ip()), output));
    let system_dns = system_dns.transpose()?;
    let dns = dns.or(system_dns.as_ref().map(|system| system.address));
    Ok(DevOptions {
        dir,
        sites,
        cluster: ClusterOptions { nodes, base_port },
        import,
        chaos,
        allow_checks,
        dns: dns.map(|address| DnsOptions {
            address,
            zones: zone,
            upstream: dns_upstream,
        }),
        system_dns,
        hooks: hook,
        example,
        require_faults,
        junit,
        last_output,
        ready_file,
        exit_with: exit_with.and_then(Pid::from_raw),
        then,
    })
}
