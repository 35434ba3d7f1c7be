//! Whether an AdGuard Home serves DHCP, for `doctor`.

use std::net::Ipv4Addr;
use std::time::Duration;

use serde_json::Value;
use tokio::time::Instant;

use crate::adguard::Api;

/// Remembers the settings between two calls.
#[derive(Default)]
pub(super) struct DhcpReader {
    /// As in [`leases::DhcpSettings::text`]; empty if the server is off, or has never been read.
    pub(super) settings: String,
    asked: Option<Instant>,
}

impl DhcpReader {
    /// Reads the settings if they are due. A failed call changes nothing.
    pub(super) async fn update(&mut self, api: &mut Api) {
        if self.asked.is_some_and(|at| at.elapsed() < POLL) {
            return;
        }
        self.asked = Some(Instant::now());
        match api.get("dhcp/status").await {
            Ok(status) => self.settings = settings(&status).unwrap_or_default(),
            Err(cause) => tracing::debug!(%cause, "the DHCP settings are unknown"),
        }
    }
}

/// The API does not show the options, so the line has only the network, and no second server counts as compatible.
fn settings(status: &Value) -> Option<String> {
    if status.get("enabled")? != true {
        return None;
    }
    let address =
        |key: &str| -> Option<Ipv4Addr> { status.get("v4")?.get(key)?.as_str()?.parse().ok() };
    let mask = address("subnet_mask")?;
    let network = address("range_start")? & mask;
    Some(format!("dhcp-range={network},static,{mask}\n"))
}

/// The reply has all leases.
const POLL: Duration = Duration::from_secs(30);

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn only_an_enabled_server_with_an_ipv4_range_has_a_network() {
        let range = json!({"subnet_mask": "255.255.254.0", "range_start": "192.168.1.100"});
        assert_eq!(
            settings(&json!({"enabled": true, "v4": range})).unwrap(),
            "dhcp-range=192.168.0.0,static,255.255.254.0\n"
        );
        assert_eq!(settings(&json!({"enabled": false, "v4": range})), None);
        let unset = json!({"subnet_mask": "", "range_start": ""});
        assert_eq!(settings(&json!({"enabled": true, "v4": unset})), None);
    }
}
