//! Reads the file of an earlier process, and keeps only its names and a hash of the records of each.

use super::redirects::Redirects;
use dns::local_data::Line;
use dns::name_set::NameSet;
use std::hash::{BuildHasher as _, BuildHasherDefault, DefaultHasher};
use std::io::{self, BufRead};
use std::mem;

/// What the file had.
#[derive(Debug, Default)]
pub(super) struct Inherited {
    /// The names with records, and the outdated ones.
    pub(super) names: NameSet,
    /// The wildcards, without their records.
    pub(super) redirects: Redirects,
    /// The sorted hashes of the records of each name, and of each outdated name.
    hashes: Vec<u64>,
}

impl Inherited {
    pub(super) fn read(input: impl BufRead) -> io::Result<Self> {
        let mut hashes = Vec::new();
        let mut redirects = Redirects::default();
        let mut last_name = String::new();
        let mut records = Vec::new();
        let mut new_name = |bytes: Vec<u8>| match Line::parse(str::from_utf8(&bytes).ok()?)? {
            Line::Zone(_) => None,
            Line::Redirect(domain) => {
                redirects.domains.insert(domain.to_owned(), Vec::new());
                Some(domain.to_owned())
            }
            Line::Exception(name) => {
                redirects.exceptions.insert(name.to_owned());
                None
            }
            Line::Outdated(name) => {
                hashes.push(hash(name));
                Some(name.to_owned())
            }
            Line::Record { name, record } if name == last_name => {
                records.push(record.to_owned());
                None
            }
            Line::Record { name, record } => {
                hashes.push(hash(mem::replace(&mut records, vec![record.to_owned()])));
                name.clone_into(&mut last_name);
                Some(name.to_owned())
            }
        };
        let names = input
            .split(b'\n')
            .filter_map(|line| line.map(&mut new_name).transpose());
        let names = names.collect::<io::Result<NameSet>>()?;

        hashes.push(hash(records));
        hashes.sort_unstable();
        Ok(Self {
            names,
            redirects,
            hashes,
        })
    }

    /// Whether the running Unbound can have no other records for `name` than these.
    pub(super) fn has_exactly(&self, name: &str, records: &[String]) -> bool {
        let has = |wanted: u64| self.hashes.binary_search(&wanted).is_ok();
        !records.is_empty() && has(hash(records)) && !has(hash(name))
    }
}

fn hash(value: impl std::hash::Hash) -> u64 {
    BuildHasherDefault::<DefaultHasher>::default().hash_one(value)
}
