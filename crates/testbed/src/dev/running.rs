//! A test cluster while it runs: its events, its command and its stop.

use super::control::{Control, FaultRequest};
use super::dns::QueryFilter;
use super::failure::{exit_failure, io_failure};
use super::faults::FaultRunner;
use super::faults::flags::Flag;
use super::layout::Layout;
use super::live_table::{LiveTable, overview};
use super::node_selector::NodeAction;
use super::process::{Down, Node, NodeError, State};
use super::ready::ReadyFiles;
use super::script::Script;
use super::signals::{Signals, StopSignal};
use super::sweeper::Sweeper;
use super::{
    DevOptions, INTERVAL, OTHER_CLUSTERS, SCRIPT_LIMIT, WhenReady, dns_test, example,
    path_with_program, start, status_of, system_dns, web,
};
use crate::assertions::junit;
use crate::ready_file::Ready;
use client::output::{Output, shell_word};
use reports::failure::{Failure, reasons};
use std::ffi::OsString;
use std::process::ExitStatus;
use std::time::Duration;
use tokio::process::Command;
use tokio::time::{sleep, timeout};

/// A cluster whose nodes run.
pub(super) struct RunningCluster<'a> {
    pub(super) layout: Layout,
    pub(super) ready: Ready,
    /// Those of `dev stop`, which are answered at the end.
    pub(super) stop_requests: Vec<FaultRequest>,
    pub(super) runner: FaultRunner,
    pub(super) control: Control,
    pub(super) signals: Signals,
    pub(super) sweeper: Sweeper,
    pub(super) output: &'a Output,
}

/// An event while the nodes run.
enum Event {
    Stop(StopSignal),
    /// The node at this index exited by itself.
    Ended(usize),
    Fault(Box<FaultRequest>),
}

/// Why `dev` no longer waits for the program of `--run`.
pub(super) enum Stopped {
    Ended(ExitStatus),
    /// It was sent this signal.
    By(StopSignal),
}

impl RunningCluster<'_> {
    /// Starts the nodes and does what the options say. The nodes still run when this returns.
    pub(super) async fn run_to_end(
        &mut self,
        options: &DevOptions,
        files: &ReadyFiles,
    ) -> Result<u8, Failure> {
        let Self {
            runner,
            signals,
            layout,
            output,
            ..
        } = self;
        let start = async {
            if options.example {
                example::write_leases(layout)?;
            }
            let copies = start::start_nodes(runner, layout, options, output).await?;
            let targets = match options.example {
                true => Some(example::fill(&runner.program, layout, output).await?),
                false => None,
            };
            Ok::<_, Failure>((copies, targets))
        };
        let (copies, _targets) = tokio::select! {
            up = start => up?,
            signal = signals.next() => return Ok(signal.status()),
        };
        if let Some(copies) = &copies {
            output.report(copies)?;
        }
        if self.ready.web.is_some() && !matches!(options.then, WhenReady::Once) {
            web::note_link(&self.runner.program, &self.layout, self.output).await;
        }
        if let Some(address) = self.ready.dns {
            self.output.note(&format!("dev: DNS at {address}"));
        }
        if let Some(warning) = self.ready.dns.and_then(system_dns::proxy_warning) {
            options.warnings(self.output).note(&warning);
        }
        if !matches!(options.then, WhenReady::Run { .. } | WhenReady::Once) {
            for name in system_dns::resolver_variables(self.ready.dns) {
                self.output.note(&format!(
                    "dev: warning: {name} can hide a fault from a program that inherits it: unset {name}"
                ));
            }
        }
        files.write(&self.ready)?;
        match &options.then {
            WhenReady::Detach | WhenReady::Detached(_) => loop {
                let event = self.event().await;
                if self.handle(event).await.is_some() {
                    return Ok(0);
                }
            },
            WhenReady::Once => Ok(0),
            WhenReady::Run { program, args } => {
                let mut command = self.command(program);
                command.args(args);
                for name in system_dns::resolver_variables(self.ready.dns) {
                    command.env_remove(name);
                    self.output.note(&format!(
                        "dev: the command runs without {name}, which can hide a fault; to use the variable, set it within the command"
                    ));
                }
                let copying = options
                    .junit
                    .as_ref()
                    .map(|_| options.last_output.attach(&mut command));
                let copying = copying.transpose().map_err(|cause| {
                    io_failure(
                        reasons::RUN,
                        "cannot pass on the output of the command",
                        &cause,
                    )
                })?;
                let status = match &options.system_dns {
                    None => self.run(command).await?,
                    Some(system_dns) => {
                        system_dns.prepare(&mut command);
                        tokio::select! {
                            status = self.run(command) => system_dns.check().and(status)?,
                            failure = system_dns.lost() => return Err(failure),
                        }
                    }
                };
                if let Some(copying) = copying {
                    copying.finish().await;
                }
                if status != 0 {
                    self.explain_lookups(options);
                }
                if options.require_faults && status == 0 {
                    self.require_faults()?;
                } else {
                    self.warn_of_untested_faults();
                }
                if let (0, Some(report)) = (status, &options.junit) {
                    junit::require_passed(report)?;
                }
                Ok(status)
            }
            WhenReady::Test(test) => {
                let signal = dns_test::run(self, test, options.system_dns.as_ref()).await?;
                Ok(signal.map_or(0, StopSignal::status))
            }
            WhenReady::Watch => self.watch().await,
        }
    }

    /// Prints what the queries suggest about the failure of the command.
    fn explain_lookups(&self, options: &DevOptions) {
        let Some((dns, settings)) = self.runner.dns.as_ref().zip(options.dns.as_ref()) else {
            return;
        };
        let all = dns.proxy.queries(&QueryFilter::all());
        for hint in super::lookup_hints::of_failure(&all.queries, settings.upstream.is_some()) {
            self.output.note(&format!("dev: hint: {hint}"));
        }
    }

    /// Names the DNS faults that have tested nothing.
    fn warn_of_untested_faults(&self) {
        let Some(dns) = &self.runner.dns else {
            return;
        };
        // Also with `--quiet`: the result of the run is in doubt.
        let absorbed = dns.proxy.absorbed().warnings();
        for warning in absorbed {
            client::output::to_stderr(&format!("dev: warning: {warning}\n"));
        }
        for fault in dns.proxy.unmet_faults() {
            self.output
                .note(&format!("dev: warning: no query has met the fault {fault}"));
        }
    }

    /// Fails if the command has set no DNS fault, or one that has tested nothing.
    fn require_faults(&self) -> Result<(), Failure> {
        let Some(dns) = self.runner.dns.as_ref().filter(|dns| dns.proxy.had_fault()) else {
            let message = "the command has set no DNS fault, and --require-faults needs one";
            let hint = "check that `router-hosts chaos dns` runs and succeeds in the command";
            return Err(Failure::of(reasons::ASSERTION, message).hint(hint));
        };

        let mut problems = Vec::from_iter(dns.proxy.absorbed().warnings());
        let unmet = Vec::from_iter(dns.proxy.unmet_faults());
        let hint = if unmet.is_empty() {
            "keep the fault until the program has shown its error"
        } else {
            problems.push(format!(
                "no query has met the fault {}",
                unmet.join("; nor ")
            ));
            "compare the name with those in `router-hosts chaos dns --queries`, and check that the program keeps no earlier answer"
        };
        if problems.is_empty() {
            return Ok(());
        }
        Err(Failure::of(reasons::ASSERTION, problems.join("; ")).hint(hint))
    }

    /// Runs a program while the nodes run, and returns its exit status. After a signal, the program has [`SCRIPT_LIMIT`]
    /// to end, and the status is that of the signal.
    async fn run(&mut self, mut command: Command) -> Result<u8, Failure> {
        let script = self.sweeper.marking(|| Script::start(&mut command));
        let mut script = script.map_err(|cause| {
            let program = command.as_std().get_program();
            let what = format!("cannot run `{}`", program.display());
            io_failure(reasons::RUN, &what, &cause)
        })?;
        let signal = match self.until_stopped(&mut script).await? {
            Stopped::Ended(status) => return Ok(status_of(status)),
            Stopped::By(signal) => signal,
        };
        let ended = async {
            // The program may use `chaos` until it ends, and get further signals.
            while let Stopped::By(_) = self.until_stopped(&mut script).await? {}
            Ok::<(), Failure>(())
        };
        let ended = timeout(SCRIPT_LIMIT, ended).await;
        if let Ok(ended) = ended {
            ended?;
        } else {
            let seconds = SCRIPT_LIMIT.as_secs();
            let message = format!("dev: the command did not end within {seconds} s: killing it");
            self.output.note(&message);
        }
        Ok(signal.status())
    }

    /// Handles events until the program ends, or until it was sent a signal.
    async fn until_stopped(&mut self, script: &mut Script) -> Result<Stopped, Failure> {
        loop {
            let event = tokio::select! {
                status = script.ended() => {
                    return status
                        .map(Stopped::Ended)
                        .map_err(|cause| io_failure(reasons::RUN, "cannot wait for the command", &cause));
                }
                event = self.event() => event,
            };
            if let Some(signal) = self.handle(event).await
                && script.pass_on(signal)
            {
                return Ok(Stopped::By(signal));
            }
        }
    }

    /// Handles events until a signal arrives.
    ///
    /// # Errors
    /// A node has exited by itself.
    pub(super) async fn until_signal(&mut self) -> Result<StopSignal, Failure> {
        loop {
            let event = self.event().await;
            if let Event::Ended(index) = event
                && let Some(failure) = self.runner.nodes.get(index).and_then(exit_failure)
            {
                return Err(failure.hint("run the test again"));
            }
            if let Some(signal) = self.handle(event).await {
                return Ok(signal);
            }
        }
    }

    /// A command whose environment selects this cluster and this program.
    pub(super) fn command(&self, program: &OsString) -> Command {
        let mut command = Command::new(program);
        for name in OTHER_CLUSTERS {
            command.env_remove(name);
        }
        for (name, value) in self.ready.variables() {
            match value {
                Some(value) => command.env(name, value),
                None => command.env_remove(name),
            };
        }
        if let Some(path) = path_with_program(&self.runner.program) {
            command.env("PATH", path);
        }
        command
    }

    /// Displays the nodes until a signal arrives.
    pub(super) async fn watch(&mut self) -> Result<u8, Failure> {
        self.output.note(&format!(
            "dev: to use the cluster: export ROUTER_HOSTS_CONFIG={} ROUTER_HOSTS_DEV={}",
            shell_word(&self.layout.client_config().to_string_lossy()),
            shell_word(&self.layout.root().to_string_lossy())
        ));
        self.output.note("dev: Ctrl-C stops all nodes");
        let mut watch = LiveTable::new(self.output);
        let mut rest = Duration::ZERO;
        loop {
            let cluster = self.runner.cluster.clone();
            let addresses = self.runner.nodes.addresses();
            let poll = async {
                sleep(rest).await;
                match addresses.is_empty() {
                    true => None,
                    false => cluster.status(&addresses).await.ok(),
                }
            };
            let event = tokio::select! {
                seen = poll => {
                    rest = INTERVAL;
                    watch.show(overview(&self.runner.nodes, seen.as_ref()))?;
                    continue;
                }
                event = self.event() => event,
            };
            if let Event::Ended(_) = event {
                watch.erase()?;
            }
            if self.handle(event).await.is_some() {
                watch.erase()?;
                return Ok(0);
            }
            rest = Duration::ZERO;
        }
    }

    /// The next event. Cancel-safe.
    async fn event(&mut self) -> Event {
        tokio::select! {
            signal = self.signals.next() => Event::Stop(signal),
            index = self.runner.nodes.next_exit() => Event::Ended(index),
            fault = self.control.next() => Event::Fault(Box::new(fault)),
        }
    }

    /// Handles an event. Returns the signal if the event was one, or if one arrived meanwhile.
    async fn handle(&mut self, event: Event) -> Option<StopSignal> {
        match event {
            Event::Stop(signal) => Some(signal),
            Event::Ended(index) => {
                let node = self.runner.nodes.get(index);
                if let Some(node) = node.filter(|node| node.was_removed()) {
                    let name = &node.member().name;
                    let message = format!("dev: {name} was removed from the cluster, and stopped");
                    self.output.note(&message);
                } else if let Some(node) = node.filter(|node| node.hit_full_disk()) {
                    let name = &node.member().name;
                    self.output.note(&format!(
                        "dev: {name} stopped at its full disk; `router-hosts chaos heal {name}` starts it again"
                    ));
                } else if let Some(failure) = node.and_then(exit_failure) {
                    // The node stays down, so that tests notice the crash.
                    self.output.failure(&failure);
                }
                None
            }
            Event::Fault(stop) if stop.request.verb == NodeAction::Stop => {
                self.stop_requests.push(*stop);
                Some(StopSignal::Terminate)
            }
            Event::Fault(fault) => tokio::select! {
                answer = self.runner.apply(&fault.request) => {
                    fault.answer(&answer).await;
                    None
                }
                signal = self.signals.next() => Some(signal),
            },
        }
    }

    /// Stops all nodes. If the run was successful until now, a node that exited by itself is a failure.
    pub(super) async fn stop(&mut self, ran: bool) -> Result<(), Failure> {
        // A node exits after `chaos disk-full` or `cluster remove`. That is expected, and the disks of the others must
        // not prevent a clean shutdown.
        let nodes = self.runner.nodes.iter();
        let excused: Vec<String> = nodes
            .filter(|node| node.hit_full_disk() || node.was_removed())
            .map(|node| node.member().name.clone())
            .collect();
        for flags in self.runner.nodes.iter().filter_map(Node::flags) {
            if let Err(cause) = flags.clear(Flag::DiskFull) {
                self.output
                    .note(&format!("dev: cannot end a disk fault: {cause}"));
            }
        }
        // Such a node may already be exiting with an error when SIGTERM arrives.
        let expected = |error: &NodeError| match error {
            NodeError::Unclean { name, how, .. } => excused.contains(name) && how.has_exit_code(),
            _ => false,
        };
        let bad = self.runner.nodes.stop().await.into_iter();
        let mut bad = bad.filter(|error| !expected(error));
        let ended = self
            .runner
            .nodes
            .iter()
            .find_map(|node| match node.state() {
                State::Down(Down::Ended(status)) if !excused.contains(&node.member().name) => {
                    Some((node.member().name.clone(), status))
                }
                _ => None,
            });
        match (bad.next(), ended.filter(|_| ran)) {
            (None, None) => {
                self.output.note("dev: all nodes stopped");
                Ok(())
            }
            (None, Some((name, status))) => Err(Failure::of(
                reasons::NODE_ENDED,
                format!("{name} exited by itself ({status})"),
            )),
            (Some(first), _) => {
                for further in bad {
                    self.output.failure(&further.into());
                }
                Err(first.into())
            }
        }
    }
}
