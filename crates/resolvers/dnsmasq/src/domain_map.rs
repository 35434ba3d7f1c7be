//! Decides which `domain` option completes the short name of an address (dnsmasq(8), `--domain`).

use crate::Scope;
use hosts::Address;
use std::collections::BTreeMap;

/// The domain of each address. An option with addresses wins over one without, and among those the last one.
///
/// A lookup takes logarithmic time, because an imported file may have very many options.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct DomainMap<T> {
    general: Option<T>,
    /// From each bound to the next one: the domain of the addresses there, if an option has them.
    ranges: BTreeMap<(Address, Side), Option<T>>,
}

/// Where a bound lies beside its address.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum Side {
    Before,
    After,
}

impl<T> Default for DomainMap<T> {
    fn default() -> Self {
        Self {
            general: None,
            ranges: BTreeMap::new(),
        }
    }
}

impl<T: Clone> DomainMap<T> {
    /// Adds the next option. One for an interface has no effect, because the settings lack its addresses.
    pub fn add(&mut self, domain: T, scope: Scope) {
        match scope {
            Scope::All => self.general = Some(domain),
            Scope::Range(first, last) if first <= last => {
                let begin = (first, Side::Before);
                let end = (last, Side::After);
                let beyond = self.in_range(end).cloned();
                self.ranges
                    .extract_if(begin..=end, |_, _| true)
                    .for_each(drop);
                self.ranges.extend([(begin, Some(domain)), (end, beyond)]);
            }
            Scope::Range(..) | Scope::Interface => {}
        }
    }

    /// The domain that dnsmasq adds to a short name with this address.
    pub fn of(&self, address: Address) -> Option<&T> {
        self.in_range((address, Side::Before)).or(self.general())
    }

    /// The domain of the addresses outside all ranges.
    pub const fn general(&self) -> Option<&T> {
        self.general.as_ref()
    }

    fn in_range(&self, bound: (Address, Side)) -> Option<&T> {
        let (_, domain) = self.ranges.range(..=bound).next_back()?;
        domain.as_ref()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Domain;

    #[test]
    fn the_last_range_with_an_address_wins_and_hides_no_other_part_of_an_earlier_one() {
        let mut domains = DomainMap::default();
        for option in [
            "hidden,10.2.1.5",
            "home,10.2.0.0/16",
            "lan",
            "iot,10.2.1.0/24",
            "guest,eth1",
            "empty,10.2.9.9,10.2.0.1",
        ] {
            let Domain { name, scope } = Domain::parse(option).unwrap();
            domains.add(name, scope);
        }
        for (address, domain) in [
            ("10.1.255.255", "lan"),
            ("10.2.0.255", "home"),
            ("10.2.1.0", "iot"),
            ("10.2.1.5", "iot"),
            ("10.2.1.255", "iot"),
            ("10.2.2.0", "home"),
            ("10.3.0.0", "lan"),
            ("fd00::1", "lan"),
        ] {
            let found = domains.of(Address::parse(address).unwrap());
            assert_eq!(found, Some(&domain), "{address}");
        }
    }
}
