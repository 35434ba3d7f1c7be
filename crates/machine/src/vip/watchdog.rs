//! Lets systemd restart a `vip run` that hangs, because its keepalived would keep an old rank (sd_notify(3)).

use super::rounds::every;
use reports::failure::{Failure, reasons};
use std::env;
use std::future::pending;
use std::time::Duration;
use tokio::net::UnixDatagram;

/// Turns the watchdog on, and feeds it. The unit has no `WatchdogSec`, which would end an earlier version again and again.
pub(super) async fn feed() -> Result<(), Failure> {
    // systemd gives its services a path, unless it runs without /run.
    let path = env::var("NOTIFY_SOCKET").ok();
    let Some(path) = path.filter(|it| it.starts_with('/')) else {
        return pending().await;
    };
    let socket = UnixDatagram::unbound()
        .map_err(|cause| Failure::of(reasons::VIP, format!("cannot open a socket: {cause}")))?;
    let (mut ticks, mut message) = (every(INTERVAL), START);
    loop {
        ticks.tick().await;
        // A systemd that is being upgraded misses a message, and gets the next one.
        if socket.send_to(message.as_bytes(), &path).await.is_ok() {
            message = "WATCHDOG=1";
        }
    }
}

const START: &str = "WATCHDOG_USEC=15000000";
const INTERVAL: Duration = Duration::from_secs(3);
