//! Reports of `dns key`.

use reports::table::Table;
use reports::{Csv, Page, Report};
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
    const CSV: Csv = Csv::Keys(&["name", "algorithm", "secret", "domain", "servers"]);

    fn done(&self) -> Option<String> {
        let name = &self.name;
        self.revision.map(|_| format!("the key {name} is created"))
    }

    fn table(&self, _: Page) -> String {
        self.settings.clone()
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

impl Report for DnsKeys {
    const CSV: Csv = Csv::Keys(&["name", "domain", "tag", "state"]);

    fn table(&self, page: Page) -> String {
        Table::of(&self.0)
            .flowing("NAME", |key| &key.name)
            .fixed("DOMAIN", |key| &key.domain)
            .spare("TAG", |key| &key.tag)
            .fixed("STATE", |key| key.state)
            .text(page)
    }
}

/// Report of `dns key revoke`.
#[derive(Serialize, Debug)]
pub(crate) struct DnsKeyRevoked {
    pub(crate) revoked: String,
    pub(crate) revision: u64,
}

impl Report for DnsKeyRevoked {
    const CSV: Csv = Csv::Keys(&["revoked", "revision"]);

    fn done(&self) -> Option<String> {
        Some(format!("revision {} is committed", self.revision))
    }

    fn table(&self, _: Page) -> String {
        let Self { revoked, revision } = self;
        format!("revoked the key {revoked} at revision {revision}; its hosts and records stay\n")
    }
}
