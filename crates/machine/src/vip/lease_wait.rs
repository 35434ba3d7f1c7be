//! Keeps a virtual IP on its last machine until no DHCP lease can name it (ADR 49).
//!
//! No DHCP server tells which DNS servers a running lease has. So the wait begins when a probe shows that new leases lack
//! the address, and a file beside the settings has its end.

use super::Settings;
use crate::lan::{self, Offered};
use client::atomic_file;
use client::client_files::unusable;
use hosts::Timestamp;
use reports::failure::{Failure, reasons};
use reports::lease::{Lease, LeaseSource};
use std::fs;
use std::io::ErrorKind;
use std::net::Ipv4Addr;
use std::path::PathBuf;
use std::time::Duration;
use vip::{Interfaces, Vip};

/// What DHCP does in the network of a virtual IP.
#[derive(Default)]
pub(super) struct Dhcp {
    /// `None` if no server has answered.
    offered: Option<Offered>,
    /// The latest end of a lease that the cluster knows. An earlier server may have given longer leases.
    last_end: Timestamp,
    /// The addresses of the known leases that never end.
    endless: Vec<String>,
}

impl Dhcp {
    /// Probes the network, and asks the node for its leases.
    pub(super) async fn observe(settings: &Settings, vip: &Vip) -> Result<Self, Failure> {
        let mut dhcp = Self::default();
        let interfaces = Interfaces::list();
        let Some((interface, _)) = vip.lan(&interfaces) else {
            return Ok(dhcp);
        };
        dhcp.offered = lan::offered(interface).await?;
        let Some((mut client, _)) = settings.status().await else {
            return Ok(dhcp);
        };

        let is_in_lan = |ip| {
            interfaces
                .lan_of(ip)
                .is_some_and(|(name, _)| name == interface)
        };
        let is_of_device = |lease: &Lease| {
            lease.source != LeaseSource::Container && lease.ip_address.parse().is_ok_and(is_in_lan)
        };
        let mut leases = client.leases(None).await?.unwrap_or_default();
        leases.extend(client.nameless_leases().await?.unwrap_or_default());
        for lease in leases.into_iter().filter(is_of_device) {
            match lease.ends_at.as_deref().and_then(Timestamp::from_rfc_3339) {
                Some(end) => dhcp.last_end = dhcp.last_end.max(end),
                None => dhcp.endless.push(lease.ip_address),
            }
        }
        Ok(dhcp)
    }
}

/// The wait for the leases that may name one virtual IP.
pub(super) struct LeaseWait {
    path: PathBuf,
}

impl LeaseWait {
    pub(super) fn of(settings: &Settings, address: Ipv4Addr) -> Self {
        Self {
            path: settings
                .path
                .with_file_name(format!("vip-{address}.leases-end")),
        }
    }

    /// Begins the wait if `dhcp` no longer gives out `vip`, and fails until it is over.
    pub(super) fn check(&self, vip: &Vip, dhcp: &Dhcp, now: Timestamp) -> Result<(), Failure> {
        let Some(offered) = &dhcp.offered else {
            return Err(refusal(
                "whether DHCP gives it to devices is unknown",
                NO_OFFER,
            ));
        };
        if let Some(ip) = vip.addresses().find(|ip| offered.servers.contains(ip)) {
            self.cancel()?;
            return Err(refusal(
                &format!("the network still announces {ip} for DNS"),
                ANNOUNCED,
            ));
        }
        let Some(lease_time) = offered.lease_time else {
            return Err(refusal(
                "DHCP leases that name it may never end",
                NO_LEASE_TIME,
            ));
        };

        let end = match self.stored_end()? {
            Some(end) if now < end.plus(VALID_TIME) => end,
            _ => self.begin(now.plus(lease_time).max(dhcp.last_end))?,
        };
        if now >= end {
            return Ok(());
        }
        let mut hint = WAIT.to_owned();
        if !dhcp.endless.is_empty() {
            let devices = findings::listed(&dhcp.endless);
            hint += &format!(", and reconnect the devices whose leases never end: {devices}");
        }
        Err(refusal(
            &format!("running DHCP leases may name it until {}", end.short()),
            &hint,
        ))
    }

    /// Forgets a wait that has begun.
    pub(super) fn cancel(&self) -> Result<(), Failure> {
        match fs::remove_file(&self.path) {
            Err(cause) if cause.kind() != ErrorKind::NotFound => Err(unusable(&self.path, &cause)),
            _ => Ok(()),
        }
    }

    /// `None` also for a damaged file, so that the wait begins again.
    fn stored_end(&self) -> Result<Option<Timestamp>, Failure> {
        match fs::read_to_string(&self.path) {
            Ok(text) => Ok(Timestamp::from_rfc_3339(text.trim())),
            Err(cause) if cause.kind() == ErrorKind::NotFound => Ok(None),
            Err(cause) => Err(unusable(&self.path, &cause)),
        }
    }

    /// Stores and returns `end`, rounded up to the minute that the message shows.
    fn begin(&self, end: Timestamp) -> Result<Timestamp, Failure> {
        let end = Timestamp::from_millis(end.as_millis().next_multiple_of(60_000));
        atomic_file::replace(&self.path, format!("{end}\n").as_bytes())
            .flatten()
            .map_err(|cause| unusable(&self.path, &cause))?;
        Ok(end)
    }
}

fn refusal(cause: &str, hint: &str) -> Failure {
    Failure::of(reasons::LAST_ADDRESS, cause).hint(hint)
}

/// How long a finished wait counts. The address may have been in use again since an older one.
const VALID_TIME: Duration = Duration::from_secs(7 * 24 * 3600);

const ANNOUNCED: &str =
    "to end the virtual IP, replace it in the DHCP and IPv6 settings, and run this command again";

const WAIT: &str = "run this command again after that time; until then, replace the address wherever you have entered it manually";

const NO_OFFER: &str = "run this command again when a DHCP server answers; for a network without one, see \
                        docs/high-availability/virtual-ip.md, Remove it from the last machine";

const NO_LEASE_TIME: &str =
    "set a lease time in the DHCP settings, reconnect the devices, and run this command again";

#[cfg(test)]
mod tests {
    use super::*;
    use tempfile::TempDir;

    const HOUR: Duration = Duration::from_secs(3600);

    fn offering(server: &str) -> Dhcp {
        Dhcp {
            offered: Some(Offered {
                servers: vec![server.parse().unwrap()],
                lease_time: Some(12 * HOUR),
            }),
            ..Dhcp::default()
        }
    }

    fn at(hour: u32) -> Timestamp {
        Timestamp::default().plus(hour * HOUR)
    }

    fn check(directory: &TempDir, dhcp: &Dhcp, hour: u32) -> Result<(), Failure> {
        let text =
            "[[vip]]\naddress = '10.0.0.53'\nrouter_id = 1\ninterface = 'eth0'\nipv6 = 'fd00::53'";
        let vip = vip::parse(text).unwrap().remove(0);
        let settings = Settings::read(directory.path(), None).unwrap();
        LeaseWait::of(&settings, vip.address).check(&vip, dhcp, at(hour))
    }

    #[test]
    fn an_address_stays_for_one_lease_time_and_an_old_wait_does_not_count() {
        let directory = TempDir::new().unwrap();
        let dhcp = offering("10.0.0.1");
        for hour in [1, 12] {
            let message = check(&directory, &dhcp, hour).unwrap_err().message;
            assert!(message.ends_with("until 1970-01-01 13:00 UTC"), "{message}");
        }
        check(&directory, &dhcp, 13).unwrap();
        check(&directory, &dhcp, 13 + 7 * 24).unwrap_err();
    }

    #[test]
    fn an_announcement_of_either_address_cancels_the_wait() {
        for server in ["10.0.0.53", "fd00::53"] {
            let directory = TempDir::new().unwrap();
            check(&directory, &offering("10.0.0.1"), 0).unwrap_err();
            check(&directory, &offering(server), 12).unwrap_err();
            check(&directory, &offering("10.0.0.1"), 24).unwrap_err();
            check(&directory, &offering("10.0.0.1"), 36).unwrap();
        }
    }

    #[test]
    fn silence_neither_begins_nor_ends_the_wait() {
        let directory = TempDir::new().unwrap();
        check(&directory, &Dhcp::default(), 0).unwrap_err();
        check(&directory, &offering("10.0.0.1"), 12).unwrap_err();
        check(&directory, &Dhcp::default(), 24).unwrap_err();
        check(&directory, &offering("10.0.0.1"), 24).unwrap();
    }

    #[test]
    fn a_longer_lease_counts_but_its_renewal_does_not() {
        let directory = TempDir::new().unwrap();
        let mut dhcp = offering("10.0.0.1");
        dhcp.last_end = at(20);
        dhcp.endless.push("10.0.0.7".into());
        let hint = check(&directory, &dhcp, 0).unwrap_err().hint.unwrap();
        assert!(hint.ends_with("never end: 10.0.0.7"), "{hint}");

        dhcp.last_end = at(40);
        check(&directory, &dhcp, 19).unwrap_err();
        check(&directory, &dhcp, 20).unwrap();
    }
}
