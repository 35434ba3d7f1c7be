//! The processes of the user in one trial: the program, and the repeated command of `--request`.

use std::io;
use std::process::Stdio;
use std::time::Duration;

use futures::FutureExt as _;
use tokio::process::Command;
use tokio::time::{Instant, timeout};

use super::outcome::LastRequest;
use super::setup_failure;
use crate::dev::failure::io_failure;
use crate::dev::last_output::{Copying, LastOutput};
use crate::dev::script::Script;
use crate::dev::signals::StopSignal;
use crate::dev::sweeper::Sweeper;
use crate::dev::{SCRIPT_LIMIT, status_of};
use client::output::Output;
use reports::failure::{Failure, reasons};

/// If dropped, its processes are killed.
pub(super) struct Program {
    command: Command,
    process: Option<Process>,
    requests: Option<Requests>,
    activity: Activity,
    /// Kills the processes that have left their group, such as daemons.
    sweeper: Sweeper,
}

/// What the processes have done.
#[derive(Clone, Default)]
pub(super) struct Activity {
    /// The exit status of the program.
    pub(super) exit: Option<u8>,
    /// When the newest successful request began.
    pub(super) request: Option<Instant>,
    pub(super) last_request: Option<LastRequest>,
}

/// One request runs at a time.
struct Requests {
    command: Command,
    running: Option<Process>,
    next: Instant,
}

struct Process {
    script: Script,
    began: Instant,
    output: LastOutput,
    copying: Copying,
}

impl Program {
    /// Starts neither command yet.
    pub(super) fn new(
        command: Command,
        request: Option<Command>,
        output: &Output,
    ) -> Result<Self, Failure> {
        Ok(Self {
            command,
            process: None,
            requests: request.map(|command| Requests {
                command,
                running: None,
                next: Instant::now(),
            }),
            activity: Activity::default(),
            sweeper: Sweeper::start(false, None, output)?,
        })
    }

    pub(super) fn start(&mut self) -> Result<(), Failure> {
        self.process = Some(Process::start(&mut self.command, &self.sweeper)?);
        Ok(())
    }

    /// Notes the processes that have ended, and starts the next request if it is due.
    pub(super) async fn poll(&mut self) -> Result<Activity, Failure> {
        if let Some(process) = &mut self.process {
            self.activity.exit = process.exit()?;
        }
        let Some(requests) = &mut self.requests else {
            return Ok(self.activity.clone());
        };

        let exit = requests.running.as_mut().map(Process::exit).transpose()?;
        if let Some(status) = exit.flatten()
            && let Some(request) = requests.running.take()
        {
            requests.next = Instant::now() + REQUEST_PAUSE;
            let last_line = if status == 0 {
                self.activity.request = Some(request.began);
                None
            } else {
                request.last_lines().await.pop()
            };
            self.activity.last_request = Some(LastRequest::Ended { status, last_line });
        }
        if requests
            .running
            .as_ref()
            .is_some_and(|request| request.began.elapsed() > HANGING)
        {
            self.activity.last_request = Some(LastRequest::Hangs);
        }
        if requests.running.is_none() && requests.next <= Instant::now() {
            requests.running = Some(Process::start(&mut requests.command, &self.sweeper)?);
        }
        Ok(self.activity.clone())
    }

    /// Sends SIGTERM to the group of the program, and kills all that is left after [`SCRIPT_LIMIT`]. Returns the last
    /// lines of the program.
    pub(super) async fn end(self) -> Vec<String> {
        drop(self.requests);
        let Some(mut process) = self.process else {
            return Vec::new();
        };
        process.script.pass_on(StopSignal::Terminate);
        if timeout(SCRIPT_LIMIT, process.script.ended()).await.is_err() {
            tracing::info!("the program has not ended after SIGTERM: killing it");
        }
        drop(self.sweeper);
        process.last_lines().await
    }
}

impl Process {
    fn start(command: &mut Command, sweeper: &Sweeper) -> Result<Self, Failure> {
        let output = LastOutput::default();
        let started = output.capture(command).and_then(|copying| {
            let script = sweeper.marking(|| Script::start_in_group(command))?;
            Ok((script, copying))
        });
        // The command would keep the pipe open.
        command.stdout(Stdio::null()).stderr(Stdio::null());
        let (script, copying) = started.map_err(|cause| {
            let what = format!("cannot run `{}`", command.as_std().get_program().display());
            setup_failure(reasons::RUN, &what, &cause)
        })?;
        Ok(Self {
            script,
            began: Instant::now(),
            output,
            copying,
        })
    }

    /// The exit status, once the process has ended.
    fn exit(&mut self) -> Result<Option<u8>, Failure> {
        let ended = self.script.ended().now_or_never().transpose();
        let cannot =
            |cause: io::Error| io_failure(reasons::RUN, "cannot wait for the command", &cause);
        Ok(ended.map_err(cannot)?.map(status_of))
    }

    /// Kills the process and its group, if they still run.
    async fn last_lines(self) -> Vec<String> {
        drop(self.script);
        self.copying.finish().await;
        self.output.lines()
    }
}

/// A request that runs for longer is reported as hanging.
const HANGING: Duration = Duration::from_secs(1);

/// Between the end of a request and the next one.
const REQUEST_PAUSE: Duration = Duration::from_millis(500);
