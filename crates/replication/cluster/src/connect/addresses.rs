//! The addresses at which a node may answer.
//!
//! A node that has moved announces its new address, and the leader writes it to the log. A node that was off meanwhile
//! may still know it from there only, or only from its configuration.

use parking_lot::{Mutex, MutexGuard};

/// The known addresses of one node, each `HOST:PORT`.
#[derive(Debug, Default)]
pub struct Addresses(Mutex<Known>);

#[derive(Debug, Default)]
struct Known {
    /// The address in the log.
    logged: Option<String>,
    /// Where the node has answered, or the address that it has announced.
    last_good: Option<String>,
    /// The address in the configuration.
    configured: Option<String>,
}

impl Addresses {
    /// An address from the configuration.
    pub fn configured(address: &str) -> Self {
        Self(Mutex::new(Known {
            configured: Some(address.to_owned()),
            ..Known::default()
        }))
    }

    /// Records the address in the log.
    pub(crate) fn set_logged(&self, address: &str) {
        self.known().logged = Some(address.to_owned());
    }

    /// Records that the node has answered at this address, or has announced it.
    pub(crate) fn set_good(&self, address: &str) {
        self.known().last_good = Some(address.to_owned());
    }

    /// All addresses, in the order in which they are tried.
    pub(super) fn in_order(&self) -> Vec<String> {
        let Known {
            logged,
            last_good,
            configured,
        } = &*self.known();
        let mut found: Vec<String> = Vec::with_capacity(3);
        for address in [logged, last_good, configured].into_iter().flatten() {
            if !found.contains(address) {
                found.push(address.clone());
            }
        }
        found
    }

    /// The address for reports: where the node was last, as far as this is known.
    pub(crate) fn current(&self) -> String {
        let Known {
            logged,
            last_good,
            configured,
        } = &*self.known();
        let known = last_good.as_ref().or(logged.as_ref());
        known.or(configured.as_ref()).cloned().unwrap_or_default()
    }

    fn known(&self) -> MutexGuard<'_, Known> {
        self.0.lock()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_address_in_the_log_is_tried_first_and_the_configured_one_last() {
        let addresses = Addresses::configured("a:1");
        assert_eq!(addresses.in_order(), ["a:1"]);
        addresses.set_logged("a:1");
        assert_eq!(addresses.in_order(), ["a:1"]);
        addresses.set_good("b:1");
        assert_eq!(addresses.in_order(), ["a:1", "b:1"]);
        assert_eq!(addresses.current(), "b:1");
        addresses.set_logged("c:1");
        assert_eq!(addresses.in_order(), ["c:1", "b:1", "a:1"]);
    }
}
