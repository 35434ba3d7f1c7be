//! Reports of `dns key`.

use super::{Page, Report};
use client::output::table::{Columns, columns, record, records};
use serde::Serialize;
use std::net::SocketAddr;

/// Report of `dns key create` and `dns key show`.
#[derive(Serialize)]
pub(crate) struct DnsKey {
    pub(crate) name: String,
    pub(crate) algorithm: &'static str,
    /// Base64.
    pub(crate) secret: String,
    pub(crate) domain: String,
    pub(crate) servers: Vec<SocketAddr>,
    /// For the program that uses it.
    pub(crate) settings: String,
    /// That of its creation, if it is new.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) revision: Option<u64>,
}

impl Report for DnsKey {
    fn done(&self) -> Option<String> {
        let name = &self.name;
        self.revision.map(|_| format!("the key {name} is created"))
    }

    fn table(&self, _: Page) -> String {
        self.settings.clone()
    }

    fn csv(&self) -> Vec<Vec<String>> {
        let fields = ["name", "algorithm", "secret", "domain", "servers"];
        records(&fields, [self])
    }
}

/// Report of `dns key list`.
#[derive(Serialize, Debug)]
pub(crate) struct DnsKeys(pub(crate) Vec<DnsKeyLine>);

/// A key without its secret.
#[derive(Serialize, Debug)]
pub(crate) struct DnsKeyLine {
    pub(crate) name: String,
    pub(crate) domain: String,
    /// That of the rows that it owns.
    pub(crate) tag: String,
    /// `valid` or `revoked`.
    pub(crate) state: &'static str,
}

const LINE: [&str; 4] = ["name", "domain", "tag", "state"];

impl Report for DnsKeys {
    fn table(&self, page: Page) -> String {
        let layout = Columns {
            header: &["NAME", "DOMAIN", "TAG", "STATE"],
            flowing: &["NAME"],
            spare: &["TAG"],
        };
        columns(page, layout, self.0.iter().map(|key| record(&LINE, key)))
    }

    fn csv(&self) -> Vec<Vec<String>> {
        records(&LINE, &self.0)
    }
}

/// Report of `dns key revoke`.
#[derive(Serialize, Debug)]
pub(crate) struct DnsKeyRevoked {
    pub(crate) revoked: String,
    pub(crate) revision: u64,
}

impl Report for DnsKeyRevoked {
    fn done(&self) -> Option<String> {
        Some(format!("revision {} is committed", self.revision))
    }

    fn table(&self, _: Page) -> String {
        let Self { revoked, revision } = self;
        format!("revoked the key {revoked} at revision {revision}; its hosts and records stay\n")
    }

    fn csv(&self) -> Vec<Vec<String>> {
        records(&["revoked", "revision"], [self])
    }
}
