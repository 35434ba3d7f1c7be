//! Failover names in a projection, and a network of scripted services.

use cluster::network::{Io, Listener, Network};
use futures::future::BoxFuture;
use hosts::failover::{
    Check, FailoverCommand, Judgement, Mode, Probe, SetFailover, Site, Target, Timing,
};
use hosts::trust::node_identity;
use hosts::{
    Actor, Address, Command, Decision, Event, HostFields, Hostname, Projection, RequestId,
    Revision, Stamp, Timestamp, decide,
};
use std::collections::BTreeMap;
use std::future::pending;
use std::io;
use std::sync::{Arc, Mutex};
use std::time::Duration;
use tokio::io::{DuplexStream, duplex};
use tokio::time::{Instant, sleep};

/// The failover name of all tests.
pub(super) const NAME: &str = "db.lan";

/// A target of [`NAME`] without a site.
pub(super) fn target(address: &str, probe: &str) -> Target {
    let probe = Probe::stored(probe).unwrap();
    Target {
        address: Address::parse(address).unwrap(),
        hostname: (!matches!(probe, Probe::Tcp { .. })).then(name),
        probe,
        site: None,
    }
}

pub(super) fn name() -> Hostname {
    Hostname::parse(NAME).unwrap()
}

/// A projection that commands change.
#[derive(Default)]
pub(super) struct Names {
    pub(super) hosts: Projection,
    /// The time of the next change, since 1970.
    pub(super) now: Duration,
}

impl Names {
    /// Gives [`NAME`] these pools, with the check `tcp:1`.
    pub(super) fn set(&mut self, site: Option<Site>, pools: &[&[&str]], timing: Timing) {
        self.set_list((name(), site, Mode::Failback), pools, timing);
    }

    /// The same with another mode.
    pub(super) fn set_mode(&mut self, site: Option<Site>, pools: &[&[&str]], mode: Mode) {
        self.set_list(
            (name(), site, mode),
            pools,
            Timing::new(None, None).unwrap(),
        );
    }

    /// The same for another name.
    pub(super) fn set_other(&mut self, site: Option<Site>, pools: &[&[&str]]) {
        let list = (Hostname::parse("other.lan").unwrap(), site, Mode::Failback);
        self.set_list(list, pools, Timing::new(None, None).unwrap());
    }

    fn set_list(
        &mut self,
        list: (Hostname, Option<Site>, Mode),
        pools: &[&[&str]],
        timing: Timing,
    ) {
        let (name, site, mode) = list;
        let pools = pools.iter().map(|pool| {
            let addresses = pool.iter().map(|address| Address::parse(address).unwrap());
            addresses.collect()
        });
        let probe = Probe::tcp(1);
        let check = Some(Check { probe, timing });
        let set = SetFailover::new(name, site, pools.collect(), check, mode);
        self.change(FailoverCommand::Set(set.unwrap()));
    }

    pub(super) fn change(&mut self, command: FailoverCommand) {
        self.run("admin:ann".parse().unwrap(), &Command::Failover(command));
    }

    /// Gives [`NAME`] a host without a policy.
    pub(super) fn add_plain(&mut self, address: &str) {
        let fields = HostFields::new(Address::parse(address).unwrap(), name());
        self.run("admin:ann".parse().unwrap(), &Command::AddHost(fields));
    }

    pub(super) fn judge(&mut self, due: Vec<Judgement>) {
        self.run(node_identity(1), &Command::Judge(due));
    }

    pub(super) fn raise(&mut self, format: u32) {
        let raised = Event::FormatRaised { format };
        self.run_with(node_identity(1), &Command::Withdraw, Some(raised));
    }

    fn run(&mut self, by: Actor, command: &Command) {
        self.run_with(by, command, None);
    }

    fn run_with(&mut self, by: Actor, command: &Command, event: Option<Event>) {
        let index = self.hosts.revision().get() + 1;
        let stamp = Stamp {
            at: Timestamp::from_millis(self.now.as_millis().try_into().unwrap()),
            clock: None,
            by,
            from: None,
            request: RequestId::parse(&index.to_string()).unwrap(),
            since: None,
            fingerprint: command.fingerprint(),
            seed: u128::from(index) << 16,
        };
        let Decision::Commit(mut change) = decide(&self.hosts, command, stamp).unwrap() else {
            panic!("{command:?} changes nothing");
        };
        change.events.extend(event);
        self.hosts.apply(Revision::new(index), &change).unwrap();
    }
}

/// What happens to a connection to a service.
#[derive(Clone, Copy, Debug)]
pub(super) enum Service {
    Accepts,
    Refuses,
    /// Refuses after this time.
    RefusesAfter(Duration),
    Silent,
}

/// A network that reaches only the services that a test has set. Any other connection is a failure of the test.
#[derive(Debug, Default)]
pub(super) struct Services {
    services: Mutex<BTreeMap<String, Service>>,
    /// The address and the time of each attempt.
    pub(super) attempts: Mutex<Vec<(String, Instant)>>,
    /// The other ends of the accepted connections.
    pub(super) accepted: Mutex<Vec<DuplexStream>>,
}

impl Services {
    pub(super) fn with(services: &[(&str, Service)]) -> Arc<Self> {
        let all = Arc::new(Self::default());
        for (address, service) in services {
            all.set(address, *service);
        }
        all
    }

    pub(super) fn set(&self, address: &str, service: Service) {
        let mut services = self.services.lock().unwrap();
        services.insert(address.to_owned(), service);
    }
}

impl Network for Services {
    fn connect<'a>(&'a self, address: &'a str) -> BoxFuture<'a, io::Result<Io>> {
        let attempt = (address.to_owned(), Instant::now());
        self.attempts.lock().unwrap().push(attempt);
        let service = self.services.lock().unwrap().get(address).copied();
        let service = service.unwrap_or_else(|| panic!("{address} must not be probed"));
        Box::pin(async move {
            match service {
                Service::Accepts => {
                    let (near, far) = duplex(PIPE_BYTES);
                    self.accepted.lock().unwrap().push(far);
                    return Ok(Box::new(near) as Io);
                }
                Service::Refuses => {}
                Service::RefusesAfter(time) => sleep(time).await,
                Service::Silent => pending().await,
            }
            Err(io::ErrorKind::ConnectionRefused.into())
        })
    }

    fn listen<'a>(&'a self, address: &'a str) -> BoxFuture<'a, io::Result<Box<dyn Listener>>> {
        panic!("probes do not listen, also not at {address}");
    }
}

/// The bytes that a connection holds in each direction.
pub(super) const PIPE_BYTES: usize = 4096;
