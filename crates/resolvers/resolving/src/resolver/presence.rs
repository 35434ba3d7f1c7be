//! Tests over UDP whether a resolver runs, without asking for a name of the cluster.

use super::ask::{ANSWER_TIME, NoAnswer};
use cluster::network::Network;
use dns_client::Probe;
use std::io::ErrorKind;
use std::net::SocketAddr;
use std::time::Duration;
use tokio::time::{sleep, timeout};

/// Sends one resolver the probe that it has answered last, and the other probes if that one gets no reply.
#[derive(Debug, Default)]
pub struct Presence {
    preferred: parking_lot::Mutex<Option<Probe>>,
}

impl Presence {
    /// Waits up to 2 s for any reply, also a refusal.
    ///
    /// # Errors
    /// [`NoAnswer::Connect`].
    pub async fn ask(&self, network: &dyn Network, resolver: SocketAddr) -> Result<(), NoAnswer> {
        let preferred = self.preferred.lock().unwrap_or(Probe::Version);
        let send = |probe: Probe, delay| async move {
            sleep(delay).await;
            (probe, network.exchange(resolver, probe.query()).await)
        };
        let (probe, reply) = tokio::select! {
            biased;
            replied = send(preferred, Duration::ZERO) => replied,
            replied = send(Probe::Version, PROBE_PAUSE) => replied,
            replied = send(Probe::Empty, 2 * PROBE_PAUSE) => replied,
            () = sleep(ANSWER_TIME) => return Err(NoAnswer::Connect(ErrorKind::TimedOut)),
        };
        let reply = reply.map_err(|cause| NoAnswer::Connect(cause.kind()))?;

        // Pi-hole names itself in its version, and would count each further query for that version.
        let is_pihole = String::from_utf8_lossy(&reply).contains("pi-hole");
        *self.preferred.lock() = Some(if is_pihole { Probe::PiHole } else { probe });
        Ok(())
    }
}

/// Whether the kernel rejects a datagram to `resolver`. The datagram is empty, so no resolver logs or answers it.
pub(super) async fn is_port_closed(network: &dyn Network, resolver: SocketAddr) -> bool {
    let result = timeout(REJECTION_TIME, network.exchange(resolver, &[])).await;
    matches!(result, Ok(Err(_)))
}

/// The wait for a reply before the next probe is sent.
const PROBE_PAUSE: Duration = Duration::from_millis(550);

/// The wait for an ICMP error from this machine or one of its containers.
const REJECTION_TIME: Duration = Duration::from_millis(50);
