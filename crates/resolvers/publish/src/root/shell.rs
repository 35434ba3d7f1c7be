//! Both sides of a hook that the root service runs for a node.

use std::io;
use std::os::unix::net::UnixStream;

use futures::future::BoxFuture;
use tokio::io::AsyncReadExt as _;
use tokio::time::timeout;

use super::{Client, PendingReply, Request};
use crate::hooks::{Ended, Event, Facts, Hook, RealShell, Running, Shell, call_of};
use crate::limits::HOOK_KILL_TIME;

/// Has root run the hooks of the hosts file. The hooks of alarms get texts of the node, and so run in the node.
#[derive(Debug)]
pub struct RootShell(pub Client);

impl Shell for RootShell {
    fn start(&self, command: &str, facts: &Facts) -> io::Result<Box<dyn Running>> {
        RealShell.start(command, facts)
    }

    fn start_hook(&self, hook: &Hook, facts: &Facts) -> io::Result<Box<dyn Running>> {
        if hook.event == Event::Alarm {
            return RealShell.start_hook(hook, facts);
        }
        let request = Request::Hook(call_of(hook, facts));
        Ok(Box::new(self.0.begin(&request)?))
    }
}

impl Running for PendingReply {
    fn ended(&mut self) -> BoxFuture<'_, io::Result<Ended>> {
        Box::pin(self.answer())
    }

    fn kill(&mut self) {
        self.interrupt();
    }
}

/// Runs `hook` in the service, for the request on the connection `node`. Needs a tokio runtime.
///
/// The node decides when the time is over, and reports that. The service kills the hook a little later in any case.
///
/// # Errors
/// The hook cannot be started, or does not end when it is killed.
pub async fn run_hook(hook: &Hook, facts: &Facts, node: &UnixStream) -> io::Result<Ended> {
    node.set_nonblocking(true)?;
    let mut connection = tokio::net::UnixStream::from_std(node.try_clone()?)?;
    let ended = async {
        let mut running = RealShell.start_hook(hook, facts)?;
        tokio::select! {
            biased;
            ended = running.ended() => return ended,
            _ = timeout(hook.timeout + HOOK_KILL_TIME, connection.read_u8()) => {}
        }
        running.kill();
        timeout(HOOK_KILL_TIME, running.ended()).await?
    };
    let ended = ended.await;
    node.set_nonblocking(false)?;
    ended
}
