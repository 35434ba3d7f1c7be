//! A probe that runs beside the steps for following and for a virtual IP, which take about as long.

use super::link::Link;
use super::probe::{self, Heard};
use super::{failed, is_permitted, link_of_node};
use crate::system::own_node::load;
use client::command::in_one_thread;
use publish::container::process::Process;
use reports::failure::Failure;
use std::io;
use std::path::Path;
use std::thread;
use std::time::{Duration, Instant};
use tokio::sync::oneshot;

/// A probe that may have begun before its result is needed. The default one has not.
#[derive(Default)]
pub(crate) struct EarlyProbe(Option<Running>);

struct Running {
    interface: String,
    begun: Instant,
    heard: oneshot::Receiver<Result<Heard, Failure>>,
}

impl EarlyProbe {
    /// Begins to probe the LAN of the node with the configuration at `config`, or another `interface`.
    ///
    /// Sends nothing unless that node has a connected resolver. A machine that serves DHCP sends nothing either: the
    /// further steps may restart that server, which would then miss the questions.
    pub(crate) fn begin(config: &Path, interface: Option<&str>) -> Self {
        if !is_permitted() || serves_dhcp() {
            return Self::default();
        }
        match Running::start(config, interface) {
            Ok(running) => Self(running),
            Err(Failure { message, .. }) => {
                tracing::info!(error = message, "the probe of the LAN begins later");
                Self::default()
            }
        }
    }

    /// As [`Self::begin`] in the LAN of the node, unless this probe has only just begun.
    pub(crate) fn renew(&mut self, config: &Path) {
        let is_fresh = |running: &Running| running.begun.elapsed() < RENEWAL_AGE;
        if !self.0.as_ref().is_some_and(is_fresh) {
            *self = Self::begin(config, None);
        }
    }

    /// The answers on `link`. Probes now, unless the early probe has a recent offer of that link.
    pub(super) async fn heard(self, link: &Link) -> io::Result<Heard> {
        if let Some(running) = self.0
            && running.interface == link.name
            && running.begun.elapsed() < AGE_MAX
            && let Ok(Ok(heard)) = running.heard.await
            && heard.lease_time.is_some()
        {
            return Ok(heard);
        }
        probe::run(link).await
    }
}

impl Running {
    fn start(config: &Path, interface: Option<&str>) -> Result<Option<Self>, Failure> {
        let config = load(config)?;
        if config.resolver.is_none() {
            return Ok(None);
        }
        let links = Link::all().map_err(failed)?;
        let Some(own_link) = link_of_node(&links, &config, interface).map_err(failed)? else {
            return Ok(None);
        };
        let interface = interface.unwrap_or(&own_link.name).to_owned();
        let Some(link) = links.into_iter().find(|link| link.name == interface) else {
            return Ok(None);
        };

        // The steps of the command block its own thread.
        let (sender, heard) = oneshot::channel();
        let listen = move || {
            let heard = in_one_thread(async { probe::run(&link).await.map_err(failed) });
            // A command that has failed needs no result.
            drop(sender.send(heard));
        };
        let thread = thread::Builder::new().name("lan-probe".to_owned());
        thread.spawn(listen).map_err(failed)?;
        Ok(Some(Self {
            interface,
            begun: Instant::now(),
            heard,
        }))
    }
}

/// Whether a program on this machine has the port of a DHCP server.
fn serves_dhcp() -> bool {
    let process = Process::own();
    let table = process.text("net/udp") + &process.text("net/udp6");
    table
        .lines()
        .filter_map(|line| line.split_whitespace().nth(1)?.split_once(':'))
        .any(|(_, port)| DHCP_SERVER_PORTS.contains(&port))
}

/// The ports 67 of DHCP and 547 of DHCPv6, as /proc/net prints them.
const DHCP_SERVER_PORTS: [&str; 2] = ["0043", "0223"];

/// During a longer pause, as at a question, the user may have changed the settings of the router.
const AGE_MAX: Duration = Duration::from_mins(1);

/// Following takes less time, unless it asks a question.
const RENEWAL_AGE: Duration = Duration::from_secs(10);
