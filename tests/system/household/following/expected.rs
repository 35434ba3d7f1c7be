//! The answers that the manual promises for the followed names.

use super::acts::{CNAME, HOSTS, LEASE, Source};
use super::oracle::Entries;
use crate::household::dhcp::POOL;
use crate::household::expected::NO_ADDRESS;
use crate::household::model::{Data, Model};
use crate::household::steps::{self, Fault, Mishap, Name};

impl Model {
    /// The answers that this resolver may give; `None` if the manual promises none.
    pub(super) fn promised_by(&self, source: Source, name: Name) -> Option<Vec<String>> {
        let is_own = self.file(source).entries.contains_key(name);
        let is_promised = match source {
            Source::Node(place) if self.has(Fault::Settings(place)) => false,
            _ if is_own && name != CNAME => true,
            Source::Node(_) if HOSTS.contains(&name) || name == LEASE => true,
            Source::Node(place) => self.has_records(place),
            Source::Router(gate) => self.feeds(gate),
        };
        if !is_promised
            || matches!(source, Source::Router(gate) if self.has_mishap(gate, &[Mishap::Reset]))
        {
            return None;
        }

        let entries = self.entries_at(source);
        let is_target =
            |host: &Name| name == CNAME && entries.get(name).is_some_and(|data| data == host);
        let target = HOSTS.into_iter().find(is_target);
        if self.is_open(source, name) || target.is_some_and(|host| self.is_open(source, host)) {
            return None;
        }
        let address = match entries.get(name) {
            Some(target) if target == steps::HOSTS[0] => {
                Some(self.data_at(source).names.entries[&**target].address())
            }
            Some(target) if name == CNAME => entries.get(&**target).cloned(),
            address => address.cloned(),
        };
        let mut answers = vec![address.unwrap_or(NO_ADDRESS.to_owned())];
        // dnsmasq answers its own static lease only while a device has it.
        if name == LEASE && is_own {
            answers.push(NO_ADDRESS.to_owned());
        }
        Some(answers)
    }

    /// Whether a resolver that is cut off can give an old answer, beside its entry or instead of none.
    fn is_open(&self, source: Source, name: Name) -> bool {
        let file = self.file(source);
        let known = &self.data_at(source).last_edits;
        let entry = file.entries.get(name);
        if !file.waiting.contains_key(name) {
            return entry.is_some() && entry != known.entries.get(name);
        }
        let is_from_elsewhere = known.entries.contains_key(name) && known.homes(name) != [source];
        is_from_elsewhere && (entry.is_none() || !self.is_served(source))
    }

    /// What this DHCP server must offer to the device of the static lease.
    pub(super) fn promised_offer(&self, source: Source) -> Option<String> {
        self.promised_by(source, LEASE)?;
        let address = self.entries_at(source).remove(LEASE);
        Some(address.unwrap_or(POOL.to_owned()))
    }

    /// The last edits that have reached a resolver, and its own ones.
    fn entries_at(&self, source: Source) -> Entries {
        let file = self.file(source);
        let mut entries = self.data_at(source).last_edits.entries.clone();
        entries.retain(|name, _| !file.waiting.contains_key(name));
        entries.extend(file.entries.clone());
        entries
    }

    fn data_at(&self, source: Source) -> &Data {
        &self.boxes[source.place()].known
    }
}
