//! Explains the silence of a dnsmasq that answers only the network of its container.

use findings::faults::resolver::Difference;
use publish::container::Container;
use publish::container::process::Process;
use publish::resolver_settings::ResolverSettings;
use publish::root::{self, Request};
use serde::{Deserialize, Serialize};
use std::net::IpAddr;

/// What /proc shows of a resolver's container that does not answer.
#[derive(Debug, Serialize, Deserialize)]
pub struct SilentContainer {
    /// The id, and whether the engine is Podman.
    id: Option<(String, bool)>,
    /// Whether the queries arrive through a published port.
    is_outside: bool,
}

impl SilentContainer {
    /// The container that is `asked` at this address; `None` if the resolver has no process there. Blocks.
    pub fn find(container: &Container, asked: IpAddr) -> Option<Self> {
        // The unit of the node hides other processes.
        if let Some(service) = root::service() {
            return service.ask(&Request::SilentContainer(asked)).ok()?;
        }
        let process = *container.processes().ok()?.first()?;
        Some(Self {
            id: process
                .container()
                .map(|(engine, id)| (id, engine == "podman")),
            is_outside: is_outside(process, asked),
        })
    }

    pub(super) fn engine_and_id(self) -> Option<(&'static str, String)> {
        let (id, is_podman) = self.id?;
        Some((if is_podman { "podman" } else { "docker" }, id))
    }

    /// The cause, if `local-service` makes the resolver ignore the queries.
    pub(super) fn cause(&self, found: &ResolverSettings) -> Option<Difference> {
        if !found.settings.is_local_only() || !self.is_outside {
            return None;
        }
        let remedy = if found.is_pihole {
            "set the variable `FTLCONF_dns_listeningMode` to `ALL` in its compose file (version 5: `DNSMASQ_LISTENING` to `all`), \
         and run `docker compose up -d`"
        } else {
            "remove `local-service` from its settings, and restart the container"
        };
        Some(Difference::by_hand(
            "it answers only the network of its container",
            remedy,
        ))
    }
}

/// Whether the container lacks `address`, so that queries arrive through a published port. False if that is unknown.
fn is_outside(process: Process, address: IpAddr) -> bool {
    let routes = process.text("net/fib_trie");
    if routes.is_empty() || !address.is_ipv4() {
        return false;
    }
    let address = address.to_string();
    routes.split_whitespace().all(|word| word != address)
}
