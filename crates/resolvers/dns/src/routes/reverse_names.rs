//! The lines that keep the reverse names of hosts that share an address with a wildcard.
//!
//! A reload of dnsmasq (seen in 2.90, 2.91 and 2.93) can drop the reverse name of a line in a hosts file. `add_hosts_entry`
//! in its `cache.c` gives an address only one such name, and finds the earlier lines in hash chains. A name that occurs twice
//! links its chain to the list of cache entries. There, an expired answer with the same address counts as an earlier line.
//!
//! The answers for a wildcard leave such entries. dnsmasq uses these lines only if it has dropped the name.

use super::{File, MARK, enabled_records};
use hosts::{Address, Lookup, Projection};
use std::collections::BTreeSet;

impl File<'_> {
    /// Leads the reverse name of each host with an address of a wildcard to the port.
    pub(super) fn add_reverse_names(&mut self, hosts: &Projection) {
        let addresses: BTreeSet<_> = enabled_records(hosts)
            .filter_map(|row| row.record()?.ip())
            .map(Address::new)
            .collect();
        let has_host = |address: &Address| hosts.reverse(*address).is_some();
        for address in addresses.into_iter().filter(has_host) {
            let name = address.reverse_name();
            let has_record = matches!(hosts.lookup(&name), Lookup::Rows(_));
            if !has_record && !self.leads_elsewhere(&name, false) {
                self.line("", &name, self.port, MARK);
            }
        }
    }
}
