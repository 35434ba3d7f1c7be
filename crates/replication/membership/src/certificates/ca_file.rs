//! Takes replaced authorities out of the CA file of a node, and out of its ticket.
//!
//! A node that has lost its data recognises its cluster by that file alone. While it runs, it accepts pinned keys
//! through `authorities.pem`.

use crate::setup::ticket;
use hosts::error_chain::chain;
use identity::issue::write_private;
use identity::pem_files::{read_certificates, to_pem};
use identity::tls::{Tls, leads_to};
use node_config::config::Config;
use node_config::data_dir::{PKI, ticket_directory};
use rustls_pki_types::CertificateDer;
use std::error::Error;
use std::path::{Path, PathBuf};
use std::slice;

/// The CA file of a node that `cluster init` or `cluster join` has set up.
#[derive(Clone, Debug)]
pub(super) struct CaFile {
    path: PathBuf,
    config: PathBuf,
    data_dir: PathBuf,
}

impl CaFile {
    pub(super) fn of(config: &Config) -> Option<Self> {
        Some(Self {
            path: config.tls.ca.clone(),
            config: config.set_up_at.clone()?,
            data_dir: config.data_dir.clone(),
        })
    }

    /// Updates the files once the certificate in `tls` is of the newest authority. A failure is logged, and the next call
    /// tries again. Blocks on the disk.
    pub(super) fn follow(&self, tls: &Tls) {
        let open = tls.revocation().open_authorities();
        let own = slice::from_ref(tls.certificate());
        if open
            .last()
            .is_some_and(|signing| leads_to(own, slice::from_ref(signing)))
            && let Err(error) = self.write(&open)
        {
            let error = chain(&*error);
            tracing::warn!(
                error,
                "the files with which this node joins again still have a replaced CA"
            );
        }
    }

    fn write(&self, open: &[CertificateDer<'static>]) -> Result<(), Box<dyn Error>> {
        let is_current = |path: &Path| read_certificates(path).is_ok_and(|found| found == open);
        if !is_current(&self.path) {
            write_private(&self.path, &to_pem(open))?;
        }
        let ticket = ticket_directory(&self.config).join(PKI);
        let certificate = |pki: &Path| read_certificates(&pki.join("cert.pem")).ok();
        let is_saved = || {
            is_current(&ticket.join("ca.pem"))
                && certificate(&ticket) == certificate(&self.data_dir.join(PKI))
        };
        if ticket.exists() && !is_saved() {
            ticket::save(&self.config, &self.data_dir)?;
        }
        Ok(())
    }
}
