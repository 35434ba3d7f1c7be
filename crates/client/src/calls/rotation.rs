//! Replaces the authority of the cluster, and follows such a replacement (ADR 25).

use super::{Certificates, Cluster};
use crate::atomic_file;
use crate::tls::OwnCertificate;
use crate::{Client, READ};
use hosts::limits::REPLACED_AUTHORITIES_KEPT;
use identity::pem_files::{read_certificates, to_pem};
use identity::x509::Certificate;
use proto::certificates::DiscoverRequest;
use proto::cluster::RotateAuthorityRequest;
use reports::failure::{Failure, chain};
use rustls_pki_types::CertificateDer;
use std::error::Error;
use std::path::Path;
use std::time::Duration;

pub use proto::cluster::RotateAuthorityResponse as Rotation;

/// Which clients the next rotation locks out, unless they get new files.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
pub struct Lockouts {
    /// Programs in Go: they count the link to the new authority against the path length of the present one.
    pub go_programs: bool,
    /// Those with the files of the oldest authority, which the cluster forgets.
    pub oldest_authority: bool,
}

/// Timeout of a rotation, which waits for the nodes.
const ROTATE: Duration = Duration::from_secs(40);

impl Client {
    /// The present authority, and what its replacement would concern. Needs the role admin.
    ///
    /// # Errors
    /// A node refuses it, or none answers.
    pub async fn check_rotation(&mut self) -> Result<Rotation, Failure> {
        self.rotation(RotateAuthorityRequest {
            check_only: true,
            generation: 0,
        })
        .await
    }

    /// Whom a rotation would lock out.
    ///
    /// # Errors
    /// A node refuses it, or none answers.
    pub async fn lockouts(&mut self) -> Result<Lockouts, Failure> {
        let operation = "read the certificate authorities";
        let found = self
            .read(operation, READ, DiscoverRequest {}, Certificates::discover)
            .await?;
        let go_programs = match found.authorities.last() {
            Some(signing) => Certificate::parse(&signing.to_vec().into())
                .is_ok_and(|ca| ca.forbids_intermediates),
            // Before the first invitation, only the files from `cluster init` have the authority.
            None => self.network().is_some_and(|network| {
                network.tls.own().is_some_and(OwnCertificate::is_renewable)
                    && network
                        .tls
                        .authorities()
                        .iter()
                        .any(|ca| ca.forbids_intermediates)
            }),
        };
        let open = found.open_authorities.len();
        Ok(Lockouts {
            go_programs,
            oldest_authority: open > 0
                && found.authorities.len() >= open + REPLACED_AUTHORITIES_KEPT,
        })
    }

    /// Replaces the authority of this generation, unless that has happened. Needs the role admin.
    ///
    /// # Errors
    /// A node refuses it, or none answers.
    pub async fn rotate_authority(&mut self, generation: u32) -> Result<Rotation, Failure> {
        self.rotation(RotateAuthorityRequest {
            check_only: false,
            generation,
        })
        .await
    }

    async fn rotation(&mut self, message: RotateAuthorityRequest) -> Result<Rotation, Failure> {
        let operation = "replace the certificate authority";
        let answer = self.read(operation, ROTATE, message, Cluster::rotate_authority);
        answer.await
    }

    /// Gets a certificate from the last of the `open` authorities, and then stops trusting the others among `all`. In
    /// this order, the files work at every moment. A failure is only logged: the next command tries again.
    pub(crate) async fn follow_rotation(
        &mut self,
        all: &[CertificateDer<'static>],
        open: &[CertificateDer<'static>],
    ) {
        let Some(network) = self.network() else {
            return;
        };
        let (Some(signing), Some(own)) = (open.last(), network.tls.own().cloned()) else {
            return;
        };
        // A pipe can be read only once.
        let ca = network.settings.ca.value.clone();
        let Some(ca) = ca.filter(|ca| ca.is_file() && own.path.is_file()) else {
            return;
        };
        let is_renewed = !own.is_signed_by(signing) && self.renew_now(&own.path).await;
        let Some(network) = self.network() else {
            return;
        };
        if is_renewed {
            network.reload_tls();
        }
        // Else the node that has answered may lag behind this client.
        if network
            .tls
            .own()
            .is_some_and(|own| own.is_signed_by(signing))
        {
            match replace_authorities(&ca, all, open) {
                Ok(true) => network.reload_tls(),
                Ok(false) => {}
                Err(error) => {
                    let (path, error) = (ca.display(), chain(&*error));
                    tracing::warn!(%path, error, "this client still trusts a CA that was replaced");
                }
            }
        }
    }
}

/// Replaces those of `all` in the CA file by the `open` ones; foreign CAs stay. Returns whether the file has changed.
fn replace_authorities(
    path: &Path,
    all: &[CertificateDer<'static>],
    open: &[CertificateDer<'static>],
) -> Result<bool, Box<dyn Error>> {
    let old = read_certificates(path)?;
    let foreign = old
        .iter()
        .filter(|one| !all.contains(one) && !open.contains(one));
    let new: Vec<_> = foreign.chain(open).cloned().collect();
    if new != old {
        atomic_file::replace(path, to_pem(&new).as_bytes())??;
    }
    Ok(new != old)
}
