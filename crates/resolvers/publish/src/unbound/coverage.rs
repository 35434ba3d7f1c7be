//! Tells whether the user's settings can have lines about a new name, so that most changes need not read block lists again.

use super::settings::domains_of;
use std::collections::HashSet;
use std::hash::{BuildHasher as _, BuildHasherDefault, DefaultHasher};

/// The names about which one reading of the settings has found everything.
#[derive(Debug, Default)]
pub(super) struct Coverage {
    /// A Bloom filter of the names that have a zone, or data at or below them. Empty without such names.
    mentioned: Vec<u8>,
    /// The mentioned names whose zone and data were kept.
    names: HashSet<String>,
    /// The mentioned names whose zone was kept.
    domains: HashSet<String>,
}

impl Coverage {
    pub(super) fn mention(&mut self, name: &str) {
        if self.mentioned.is_empty() {
            self.mentioned = vec![0; FILTER_BYTES];
        }
        for (index, bit) in positions(name) {
            if let Some(byte) = self.mentioned.get_mut(index) {
                *byte |= bit;
            }
        }
    }

    /// Ends a reading that has kept the lines about the `wanted` names.
    pub(super) fn finish<'a>(&mut self, wanted: impl Iterator<Item = &'a str>) {
        for name in wanted {
            if self.may_be_mentioned(name) {
                self.names.insert(name.to_owned());
            }
            for domain in domains_of(name) {
                if self.may_be_mentioned(domain) {
                    self.domains.insert(domain.to_owned());
                }
            }
        }
    }

    /// A wrong "no" is possible, and costs one reading.
    pub(super) fn includes(&self, name: &str) -> bool {
        if self.may_be_mentioned(name) && !self.names.contains(name) {
            return false;
        }
        domains_of(name)
            .all(|domain| !self.may_be_mentioned(domain) || self.domains.contains(domain))
    }

    fn may_be_mentioned(&self, name: &str) -> bool {
        positions(name).all(|(index, bit)| {
            self.mentioned
                .get(index)
                .is_some_and(|byte| byte & bit != 0)
        })
    }
}

/// The bytes and the bits of a name in the filter, by double hashing.
fn positions(name: &str) -> impl Iterator<Item = (usize, u8)> {
    let hash = BuildHasherDefault::<DefaultHasher>::default().hash_one(name);
    let step = (hash >> 32) | 1;
    (0..BITS_OF_NAME).map(move |number| {
        let [low, middle, high, ..] = hash.wrapping_add(number * step).to_le_bytes();
        let place = u32::from_le_bytes([low, middle, high, 0]) as usize;
        (place / 8, 1 << (place % 8))
    })
}

/// The filter has 2²⁴ bits. With a million names, it takes one other name in 2,000 for one of them.
const FILTER_BYTES: usize = 2 * 1024 * 1024;
const BITS_OF_NAME: u64 = 8;
