//! One start of the real program, with the DNS proxy and the forwarder around it.

use std::sync::Arc;

use identity::clock::{Clock as _, SystemClock};
use tokio::process::Command;

use super::DnsTest;
use super::forwarder::{Addresses, Forwarder, Ports};
use super::program::Program;
use super::scenario::{Seen, Stage, Step};
use crate::dev::dns::{DnsFault, DnsFaultKind, Proxy, QueryFilter};
use crate::dev::failure::io_failure;
use crate::dev::start::run_silently;
use reports::failure::{Failure, reasons};

pub(super) struct Trial<'a> {
    name: &'a str,
    proxy: Arc<Proxy>,
    addresses: Addresses,
    forwarder: Forwarder,
    /// Gives the name its new address.
    move_name: Command,
    program: Program,
    /// When the answer has last changed, in milliseconds since 1970.
    changed_ms: u64,
    /// The queries that the fault had met when it was healed.
    healed_queries: u64,
}

impl<'a> Trial<'a> {
    /// Begins to forward connections. The name must have the old address.
    pub(super) fn new(
        test: &'a DnsTest,
        proxy: Arc<Proxy>,
        ports: Ports,
        move_name: Command,
        program: Program,
    ) -> Result<Self, Failure> {
        let addresses = ports.addresses;
        let forwarder = Forwarder::start(ports, &test.backend).map_err(|cause| {
            let what = format!("cannot listen at port {}", test.port);
            io_failure(reasons::PORT, &what, &cause).hint("name another port in --test")
        })?;
        Ok(Self {
            name: test.name.as_str(),
            proxy,
            addresses,
            forwarder,
            move_name,
            program,
            changed_ms: SystemClock.now().as_millis(),
            healed_queries: 0,
        })
    }

    /// Ends the program with all that it has started, and the fault. Returns the last lines of the program.
    pub(super) async fn end(self) -> Vec<String> {
        let last_lines = self.program.end().await;
        self.proxy.end(self.name);
        last_lines
    }

    async fn answer(&mut self, kind: DnsFaultKind) -> Result<(), Failure> {
        self.changed_ms = SystemClock.now().as_millis();
        let fault = DnsFault {
            name: self.name.to_owned(),
            kind,
            length: None,
            only_type: None,
            share: None,
        };
        match self.proxy.begin(&fault).await {
            Ok(_) => Ok(()),
            Err(reason) => Err(Failure::usage(reason)),
        }
    }
}

impl Stage for Trial<'_> {
    async fn take(&mut self, step: Step) -> Result<(), Failure> {
        match step {
            Step::StartProgram => self.program.start()?,
            Step::AnswerServfail => self.answer(DnsFaultKind::ServFail).await?,
            Step::AnswerNxdomain => self.answer(DnsFaultKind::NxDomain).await?,
            Step::AnswerDeadAddress => {
                let addresses = vec![self.addresses.dead, self.addresses.old];
                self.answer(DnsFaultKind::Answer(addresses)).await?;
            }
            Step::Heal => {
                self.changed_ms = SystemClock.now().as_millis();
                self.healed_queries = self.proxy.affected_queries(self.name);
                self.proxy.end(self.name);
            }
            Step::MoveName => {
                change_name(&mut self.move_name).await?;
                self.changed_ms = SystemClock.now().as_millis();
            }
            Step::CloseConnections => self.forwarder.close_old_connections(),
        }
        Ok(())
    }

    async fn observe(&mut self) -> Result<Seen, Failure> {
        // The exit is read first, so that all that the program has done before is in the result.
        let activity = self.program.poll().await?;
        let connections = self.forwarder.connections()?;
        Ok(Seen {
            exit: activity.exit,
            fault_queries: self.healed_queries + self.proxy.affected_queries(self.name),
            old_address: connections.old_address,
            new_address: connections.new_address,
            connections_max: connections.open_max,
            request: activity.request,
            last_request: activity.last_request,
        })
    }

    fn queries(&self) -> u64 {
        let filter = QueryFilter {
            name: self.name.to_owned(),
            since_ms: self.changed_ms,
            ..QueryFilter::all()
        };
        self.proxy.queries(&filter).queries.len() as u64
    }
}

/// Runs a `host update` of the name.
pub(super) async fn change_name(update: &mut Command) -> Result<(), Failure> {
    run_silently(update, "").await.map_err(|cause| {
        io_failure(
            reasons::IMPORT,
            "cannot set the address of the name",
            &cause,
        )
        .hint("give --test a name that no file of --import and no earlier run in --dir has")
    })
}
