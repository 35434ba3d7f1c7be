//! The certificates of a run. They are real files, because a node reads them itself.

use crate::clock::SimClock;
use crate::net::{Site, address};
use hosts::Role;
use identity::clock::Clock as _;
use identity::issue::{self, Authority, Issued};
use identity::uri_name::ClusterId;
use std::error::Error;
use std::fs;
use std::path::PathBuf;
use std::time::Duration;
use tempfile::TempDir;

/// Validity of the certificates, shorter than the largest error of a clock.
const VALID: Duration = Duration::from_secs(5 * 365 * 24 * 3600);

/// The certificates of one cluster. Dropping this deletes the files.
pub(crate) struct Pki {
    pub(crate) cluster: ClusterId,
    authority: Authority,
    directory: TempDir,
    clock: SimClock,
}

impl Pki {
    /// Creates a CA and the certificates of nodes 1 to `nodes` in `directory`.
    ///
    /// # Errors
    /// A file cannot be written.
    pub(crate) fn new(seed: u64, nodes: Site, directory: TempDir) -> Result<Self, Box<dyn Error>> {
        let clock = SimClock::new(seed, "pki");
        let cluster = ClusterId::new(clock.now(), clock.seed());
        let pki = Self {
            cluster,
            authority: Authority::new(cluster, clock.now())?,
            directory,
            clock,
        };
        for id in 1..=nodes {
            pki.certify(id)?;
        }
        Ok(pki)
    }

    /// Creates the certificate of node `id`.
    ///
    /// # Errors
    /// A file cannot be written.
    pub(crate) fn certify(&self, id: Site) -> Result<(), Box<dyn Error>> {
        let home = self.home(id);
        fs::create_dir(&home)?;
        let names = [format!("n{id}.sim")];
        let now = self.clock.now();
        let issued = self
            .authority
            .issue_node(id, &format!("n{id}"), &names, now, VALID)?;
        issue::write_private(&home.join("cert.pem"), &issued.cert_pem)?;
        issue::write_private(&home.join("key.pem"), &issued.key_pem)?;
        issue::write_private(&home.join("ca.pem"), self.authority.ca_pem())?;
        Ok(())
    }

    /// The directory of a node's files.
    pub(crate) fn home(&self, id: Site) -> PathBuf {
        self.directory.path().join(format!("n{id}"))
    }

    /// A file in the directory of a node, as its configuration names it.
    pub(crate) fn path(&self, id: Site, name: &str) -> PathBuf {
        self.home(id).join(name)
    }

    /// The CA certificate, for clients.
    pub(crate) fn ca_pem(&self) -> &str {
        self.authority.ca_pem()
    }

    /// Issues a client certificate with this role.
    ///
    /// # Errors
    /// The name is invalid.
    pub(crate) fn client(&self, role: Role, name: &str) -> Result<Issued, Box<dyn Error>> {
        let now = self.clock.now();
        Ok(self.authority.issue_client(role, name, now, VALID)?)
    }

    /// The configuration file of node `id` in a cluster of `nodes`.
    pub(crate) fn config(&self, id: Site, nodes: Site) -> String {
        let initial: Vec<_> = (1..=nodes)
            .map(|id| {
                let address = address(id);
                format!("{{ id = {id}, name = \"n{id}\", address = \"{address}\" }}")
            })
            .collect();
        format!(
            "[node]\nname = \"n{id}\"\ndata_dir = \"/data\"\nlisten = \"{}\"\n\
             [hosts]\npath = \"/out/hosts\"\nmode = \"whole\"\n\
             [history]\nmax_changes = 100\n\
             [cluster]\nid = \"{}\"\ninitial = [{}]\n\
             [tls]\ncert = \"cert.pem\"\nkey = \"key.pem\"\nca = \"ca.pem\"\n",
            address(id),
            self.cluster,
            initial.join(", "),
        )
    }
}
