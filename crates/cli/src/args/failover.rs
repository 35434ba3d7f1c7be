//! Arguments of `router-hosts failover` and `explain`.

use super::host::{Change, Moves, Read};
use clap::builder::NonEmptyStringValueParser;
use clap::{Args, Subcommand};
use client::flags::parse_duration;
use hosts::failover::{
    Check, InvalidPolicy, ListVersion, Machine, Mode, Probe, SetFailover, Site, Timing,
};
use hosts::{Address, Hostname, InvalidAddress, RecordName};
use std::str::FromStr;
use std::time::Duration;

/// Subcommands of `router-hosts failover`.
#[derive(Subcommand, Debug)]
pub(crate) enum Failover {
    /// Set the addresses of a name, their order and their check
    #[command(after_help = SET_HELP)]
    Set(Box<Set>),
    /// List the failover names, or show the verdicts on one
    #[command(visible_aliases = ["list", "ls"], after_help = SHOW_HELP)]
    Show {
        /// The name [default: all names with a failover or a site]
        name: Option<Hostname>,
        #[command(flatten)]
        read: Read,
    },
    /// Take addresses out of their names, for maintenance
    #[command(after_help = DRAIN_HELP)]
    Drain(OfMachines),
    /// Use drained addresses again
    #[command(after_help = "Example:\n  router-hosts failover resume 10.0.0.31")]
    Resume(OfMachines),
    /// Move a name with --stay back to its first healthy address
    #[command(after_help = RETURN_HELP)]
    Return {
        /// The name
        name: Hostname,
        /// Only the list of this site; '' for the list without a site [default: all]
        #[arg(long)]
        site: Option<ListSite>,
        #[command(flatten)]
        change: Change,
    },
    /// End the failover of a name; it keeps its current answer
    #[command(after_help = DELETE_HELP)]
    Delete {
        /// The name
        name: Hostname,
        /// Only the addresses of this site [default: all]
        #[arg(long)]
        site: Option<Site>,
        #[command(flatten)]
        change: Change,
    },
}

#[derive(Args, Debug)]
pub(crate) struct Set {
    /// The name
    pub(crate) name: Hostname,
    /// An address, or a pool; repeat it in the order of preference
    #[arg(long, required = true, value_name = "IP,…")]
    to: Vec<Pool>,
    /// tcp:PORT, http:PORT/path or https:PORT/path [default: none; only `failover drain` moves the name]
    #[arg(long)]
    check: Option<Probe>,
    /// Time between probes; from 100ms to 1min [default: 1s]
    #[arg(long, value_name = "TIME", requires = "check", value_parser = parse_duration)]
    interval: Option<Duration>,
    /// Time for one probe; from 10ms to 1min [default: the interval]
    #[arg(long = "timeout", value_name = "TIME", requires = "check", value_parser = parse_duration)]
    probe_timeout: Option<Duration>,
    /// The HTTP statuses that pass, as in 200-299,401 [default: 200-399]
    #[arg(long, value_name = "CODES", requires = "check", value_parser = NonEmptyStringValueParser::new())]
    status: Option<String>,
    /// A text that a TCP check sends, as in 'INFO replication\r\n'; it is no secret
    #[arg(long, value_name = "TEXT", requires = "contains", value_parser = NonEmptyStringValueParser::new())]
    send: Option<String>,
    /// A text that the first 16 KiB of the body, or of the TCP reply, must have
    #[arg(long, value_name = "TEXT", requires = "check", value_parser = NonEmptyStringValueParser::new())]
    contains: Option<String>,
    /// The Host and the TLS server name of the request [default: the name]
    #[arg(long, value_name = "NAME", requires = "check", value_parser = NonEmptyStringValueParser::new())]
    host: Option<String>,
    /// How long probes must fail; up to 10min [default: two probes]
    #[arg(long, value_name = "TIME", requires = "check", value_parser = parse_duration)]
    down_after: Option<Duration>,
    /// No automatic failback; see `failover return`
    #[arg(long, conflicts_with = "elected")]
    stay: bool,
    /// Only the elected instance passes the check; the name follows it, also without quorum
    #[arg(long, requires = "check")]
    elected: bool,
    /// A node without quorum decides alone; only if all addresses may serve at once
    #[arg(long, requires = "check", conflicts_with_all = ["stay", "elected"])]
    autonomous: bool,
    /// The list for the nodes of this site; they fall back to the addresses without a site
    #[arg(long)]
    pub(crate) site: Option<Site>,
    /// Only if the list still has this version (see `failover show -f json`)
    #[arg(long, value_name = "VERSION", hide_short_help = true)]
    pub(crate) if_version: Option<ListVersion>,
    /// Do not ask, also if the list of another site loses its check or its autonomy
    #[arg(long, short, hide_short_help = true)]
    pub(crate) yes: bool,
    // Has the id of the global flag, which it replaces here. Both get the same value.
    /// Timeout of each call to the cluster
    #[arg(long = "call-timeout", value_name = "TIME", value_parser = parse_duration)]
    timeout: Option<Duration>,
    #[command(flatten)]
    pub(crate) moves: Moves,
    #[command(flatten)]
    pub(crate) change: Change,
}

impl Set {
    /// The command that the flags describe.
    pub(crate) fn command(&self) -> Result<SetFailover, InvalidPolicy> {
        let Self {
            name,
            to,
            check,
            interval,
            probe_timeout,
            status,
            send,
            contains,
            host,
            down_after,
            stay,
            elected,
            autonomous,
            site,
            if_version: _,
            yes: _,
            timeout: _,
            moves: _,
            change: _,
        } = self;
        let timing = Timing::new(*interval, *probe_timeout)?;
        let timing = timing.with_down_after(down_after.unwrap_or_default())?;
        let options =
            [status, contains, host, send].map(|text| text.as_deref().unwrap_or_default());
        let probe = check.as_ref().map(|probe| probe.with_options(options));
        let check = probe.transpose()?.map(|probe| Check { probe, timing });
        let mode = match (stay, elected, autonomous) {
            (true, ..) => Mode::STAY,
            (_, true, _) => Mode::Elected,
            (.., true) => Mode::Autonomous,
            _ => Mode::Failback,
        };
        let pools = to.iter().map(|Pool(pool)| pool.clone()).collect();
        SetFailover::new(name.clone(), site.clone(), pools, check, mode)
    }
}

#[derive(Args, Debug)]
pub(crate) struct OfMachines {
    /// IPv4 or IPv6 addresses; a host name stands for all its addresses
    #[arg(required = true, value_name = "IP|NAME")]
    pub(crate) machines: Vec<Machine>,
    /// Only this failover name [default: all names of the addresses]
    #[arg(long)]
    pub(crate) name: Option<Hostname>,
    #[command(flatten)]
    pub(crate) change: Change,
}

#[derive(Args, Debug)]
pub(crate) struct Explain {
    /// The name of a host, record, lease or container; a wildcard, or a name below one
    pub(crate) name: RecordName,
    #[command(flatten)]
    pub(crate) read: Read,
}

/// The site of one list; `None` for the list without a site.
#[derive(Clone, Debug)]
pub(crate) struct ListSite(pub(crate) Option<Site>);

impl FromStr for ListSite {
    type Err = InvalidPolicy;

    fn from_str(text: &str) -> Result<Self, InvalidPolicy> {
        Site::parse_optional(text).map(Self)
    }
}

/// The value of `--to`: addresses that are answered together.
#[derive(Clone, PartialEq, Eq, Debug)]
struct Pool(Vec<Address>);

impl FromStr for Pool {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let addresses = text.split(',').map(|address| address.trim().parse());
        let addresses: Result<_, _> = addresses.collect();
        addresses.map(Self).map_err(|fault| match fault {
            InvalidAddress::Syntax { .. } => {
                format!(
                    "{fault}: write addresses without a port, as in 10.0.0.7 or 10.0.0.7,fd00::7"
                )
            }
            _ => fault.to_string(),
        })
    }
}

pub(crate) const HELP: &str = "\
A failover name has several addresses, of which the nodes publish the healthy ones. Every node
probes them, and a majority decides.

Examples:
  router-hosts failover set db.lan --to 10.0.0.31 --to 10.0.0.32 --check tcp:22
  router-hosts failover show db.lan";

const SET_HELP: &str = "\
The name resolves to the healthy addresses of the first --to that has one. If all are down, the
last answer stays. The command replaces the list of one site, or the list without a site, and
creates missing hosts. An address can be in several lists, with one check and mode. A new check
needs the admin role. --wait also waits for the first probes, and warns of addresses that fail.

A TCP check passes if the port accepts a connection, an HTTP check with a status from 200 to 399.
That includes a redirect before a dead service, so prefer --status 200. --down-after keeps a name
in place during a short restart. Certificates are not verified. A node probes only private
addresses, or those of `allow` in the [checks] table of its configuration.

With --contains, a TCP check reads the reply to --send, and can so ask a database for its role.
--contains '{address}' stands for a line with the probed address, as in the reply of Redis Sentinel.
--send has up to 128 bytes, with the escapes \\r, \\n, \\t, \\\\ and \\xHH. Every reader of the names can
see it, so it must have no password.

There is no fencing, also with --stay and --elected: after a power cut or a cut link, a site can
answer with the former primary until its node has caught up.

Examples:
  router-hosts failover set db.lan --to 10.0.0.31 --to 10.0.0.32 --check tcp:22
  router-hosts failover set www.lan --to 10.0.0.41,10.0.0.42 --check http:80/health --status 200
  router-hosts failover set pg.lan --to 10.0.0.31 --to 10.0.0.32 --check http:8008/primary --elected
  router-hosts failover set redis.lan --to 10.0.0.31 --to 10.0.0.32 --check tcp:26379 --elected \\
      --send 'SENTINEL get-master-addr-by-name db\\r\\n' --contains '{address}'
  router-hosts failover set db.lan --to 10.0.0.31 --to 10.0.0.32 --check tcp:5432 --stay --down-after 5s
  router-hosts failover set app.lan --to 10.0.0.41 --to 10.0.0.42 --check tcp:443 --autonomous";

const SHOW_HELP: &str = "\
VERDICT is the decision of the cluster, OBSERVERS the current opinion of each node. An address
counts as up until a majority finds it down.

Examples:
  router-hosts failover show db.lan
  router-hosts failover show --consistency local";

const DRAIN_HELP: &str = "\
All names of the addresses move in one change. The command fails if a name would lose its last
healthy address. Open connections stay. Give the IPv4 and the IPv6 address of a machine, or its name.
With --name, only that failover name leaves them, as for the deployment of one service.

Examples:
  router-hosts failover drain 10.0.0.31 --wait
  router-hosts failover drain 10.0.0.31 --name db.lan --wait";

const RETURN_HELP: &str = "\
The command fails while the preferred address counts as down, and names the remaining wait.

Example:
  router-hosts failover return db.lan";

const DELETE_HELP: &str = "\
The hosts of the current answer become ordinary hosts. The other hosts of the name are deleted.

Example:
  router-hosts failover delete db.lan";

pub(crate) const EXPLAIN_HELP: &str = "\
ANSWER follows from the hosts, the verdicts and the site of the node. DNS is the state of the node's
resolver check, as in `status`.

Each node also asks its resolver for the name. CLUSTER is the answer that devices should get,
RESOLVER is the answer that they get, and CAUSE is why the two differ. The remedy is below the table.

Example:
  router-hosts explain nas.lan";

#[cfg(test)]
mod tests {
    use super::*;
    use crate::args::{Cli, Command};
    use clap::Parser as _;

    /// The timeout of calls and the command of `router-hosts BEFORE failover set db.lan AFTER`, or the error.
    fn set(before: &str, after: &str) -> Result<(Option<Duration>, SetFailover), String> {
        let line = format!("router-hosts {before} failover set db.lan {after}");
        let cli = Cli::try_parse_from(line.split_whitespace()).map_err(|it| it.to_string())?;
        let Command::Failover(command) = cli.command else {
            panic!("{line}");
        };
        let Failover::Set(set) = *command else {
            panic!("{line}");
        };
        let command = set.command().map_err(|error| error.to_string())?;
        Ok((cli.global.timeout, command))
    }

    #[test]
    fn each_to_is_a_pool_in_the_order_of_preference() {
        let (_, command) = set("", "--to 10.0.0.9,fd00::9 --to 10.0.0.7").unwrap();
        let pools = ["10.0.0.9,fd00::9", "10.0.0.7"].map(|pool| pool.parse::<Pool>().unwrap().0);
        assert_eq!(command.pools(), pools);
    }

    #[test]
    fn timeout_is_that_of_a_probe_only_after_set() {
        let millis = Duration::from_millis;
        for (before, after, call, probe) in [
            ("", "--timeout 300ms", None, 300),
            ("--timeout 5s", "", Some(5000), 1000),
            ("--timeout 5s", "--timeout 300ms", Some(5000), 300),
            ("", "--call-timeout 5s", Some(5000), 1000),
        ] {
            let after = format!("--to 10.0.0.7 --check tcp:80 {after}");
            let (of_calls, command) = set(before, &after).unwrap();
            let of_probes = command.check().unwrap().timing.timeout();
            assert_eq!((of_calls, of_probes), (call.map(millis), millis(probe)));
        }
    }

    #[test]
    fn invalid_input_is_rejected_with_the_correct_form() {
        let form = "tcp:PORT, http:PORT/path or https:PORT/path";
        let pool = "as in 10.0.0.7 or 10.0.0.7,fd00::7";
        for (flags, words) in [
            ("--to 10.0.0.7 --check 5432", form),
            ("--to 10.0.0.7 --check ping", form),
            ("--to 10.0.0.7 --check http://10.0.0.7/health", form),
            ("--to 10.0.0.7 --check tcp:70000", "from 1 to 65535"),
            ("--to 10.0.0.7 --check tcp:80 --interval 5", "500ms, 30s"),
            (
                "--to 10.0.0.7 --check tcp:80 --interval 5ms",
                "100ms to 1min",
            ),
            ("--to 10.0.0.7 --check tcp:80 --timeout 1h", "10ms to 1min"),
            ("--to 10.0.0.7 --interval 1s", "--check"),
            ("--to 10.0.0.7 --elected", "--check"),
            ("--to 10.0.0.7 --status 200", "--check"),
            ("--to 10.0.0.7 --down-after 5s", "--check"),
            (
                "--to 10.0.0.7 --check tcp:80 --status 200",
                "a TCP check has no",
            ),
            (
                "--to 10.0.0.7 --check tcp:80 --down-after 11min",
                "at most 10min",
            ),
            ("--to 10.0.0.7 --check http:80 --status 2xx", "200-299,401"),
            (
                "--to 10.0.0.7 --check http:80 --contains=",
                "a value is required",
            ),
            (
                "--to 10.0.0.7 --check http:80 --host a.lan:80",
                "without a port",
            ),
            ("--to 10.0.0.7 --check tcp:80 --send a", "--contains"),
            (
                "--to 10.0.0.7 --check http:80 --send a --contains b",
                "tcp:PORT",
            ),
            (
                r"--to 10.0.0.7 --check tcp:80 --send \q --contains b",
                "escapes",
            ),
            ("--to 10.0.0.7:5432", pool),
            ("--to db1.lan", pool),
            ("--to 10.0.0.7,", pool),
            ("--to 10.0.0.7 --to 10.0.0.7", "given twice"),
            ("--to 10.0.0.7 --autonomous", "--check"),
            (
                "--to 10.0.0.7 --check tcp:80 --autonomous --stay",
                "cannot be used with",
            ),
            (
                "--to 10.0.0.7 --check tcp:80 --autonomous --elected",
                "cannot be used with",
            ),
            ("--to 10.0.0.7 --site köln", "ASCII letters"),
            ("--check tcp:80", "--to"),
        ] {
            let error = set("", flags).unwrap_err();
            assert!(error.contains(words), "{flags}: {error}");
        }
    }
}
