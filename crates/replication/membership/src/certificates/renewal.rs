//! Renews this node's certificate after half of its validity, when the node has moved or has a new name, and when its
//! authority was replaced, if the cluster has issued it.
//!
//! The key stays the same, so there is no moment at which key and certificate do not match. A node that has the key of
//! the certificate authority signs for itself; others ask one that has it.

use super::{CHECK_INTERVAL, Certificates, certified_names, load, member_names, wanted_names};
use cluster::tasks::PartResult;
use hosts::Timestamp;
use hosts::error_chain::chain;
use identity::issue::write_private;
use identity::renewal::{ISSUED_VALID, is_due};
use identity::tls::{is_of_cluster, leads_to};
use identity::x509::Certificate;
use identity::{InvalidCertificate, TlsFiles};
use proto::certificates::RenewRequest;
use proto::certificates::certificate_service_client::CertificateServiceClient;
use raft_store::blocking::run_blocking;
use rustls_pki_types::CertificateDer;
use rustls_pki_types::pem::PemObject as _;
use std::error::Error;
use std::fs;
use std::future::pending;
use std::slice;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{Instant, sleep, sleep_until, timeout};

/// Pause after an attempt: half a year is left for the next ones.
const PAUSE: Duration = Duration::from_secs(60 * 60);

/// The first pause after an attempt to follow a new authority, address or name. It doubles up to a minute, or to [`PAUSE`].
const FIRST_PAUSE: Duration = Duration::from_millis(250);

/// Pause between two looks at the state: it changes with every write.
const STATE_PAUSE: Duration = Duration::from_secs(1);

/// Timeout of a request to another node.
const ANSWER_TIME: Duration = Duration::from_secs(5);

impl Certificates {
    /// Whether the cluster has issued the certificate for another address: clients reject the node until it is renewed.
    pub(super) fn has_moved(&self, own: &Certificate) -> bool {
        let [host, _] = certified_names(&self.member.address);
        own.is_renewable && !own.addresses.contains(&host)
    }

    /// Renews the certificate if it is time. A failure is logged, and tried again later.
    pub(super) async fn renew_if_due(&mut self) -> PartResult {
        let tls = Arc::clone(&self.current.borrow());
        let own = Certificate::parse(tls.certificate())?;
        let is_due = own.is_renewable && is_due(own.not_after, tls.now());
        if tls.has_replaced_issuer() {
            self.rotation_pause = (2 * self.rotation_pause).clamp(FIRST_PAUSE, CHECK_INTERVAL);
        } else if self.has_moved(&own) && self.next_renewal <= Instant::now() {
            // Another node signs for the address in its log, which may still be the old one.
            self.move_pause = (2 * self.move_pause).clamp(FIRST_PAUSE, PAUSE);
            self.next_renewal = Instant::now() + self.move_pause;
        } else if is_due && self.next_renewal <= Instant::now() {
            self.next_renewal = Instant::now() + PAUSE;
        } else {
            return Ok(());
        }
        let renewed = match self.renewed(self.names(&own), tls.now(), &[]).await {
            Ok(renewed) => self.replace(renewed).await,
            Err(error) => Err(error),
        };
        match renewed {
            Ok(()) => {
                // Logs the new end.
                self.check(true).await?;
                let tls = Arc::clone(&self.current.borrow());
                if !tls.has_replaced_issuer() {
                    self.rotation_pause = Duration::ZERO;
                }
                Ok(())
            }
            Err(error) => {
                let error = chain(&*error);
                tracing::warn!(until = %own.not_after, error, "cannot renew the certificate of this node yet");
                Ok(())
            }
        }
    }

    /// Returns when `own` lacks a name, and the node may ask for it.
    pub(super) async fn until_names_are_due(&self, own: &Certificate) {
        let Some(mut applied) = self.applied.clone() else {
            return pending().await;
        };
        sleep_until(self.next_names_attempt).await;
        applied.mark_unchanged();
        while !self.lacks_names(own) {
            if applied.changed().await.is_err() {
                return pending().await;
            }
            sleep(STATE_PAUSE).await;
        }
    }

    /// Renews the certificate if it lacks a name. A failure is logged, and tried again later.
    ///
    /// A surplus name is no reason: while the node starts, its state lacks hosts that it had before.
    pub(super) async fn add_missing_names(&mut self) -> PartResult {
        let own = self.own_certificate()?;
        if !self.lacks_names(&own) || Instant::now() < self.next_names_attempt {
            return Ok(());
        }

        // The certificate keeps its end, which a clock that is not set yet would move into the past.
        let valid_ms = ISSUED_VALID.as_secs() * 1000;
        let issued = Timestamp::from_millis(own.not_after.as_millis().saturating_sub(valid_ms));
        let names = self.names(&own);
        let renewed = match self.renewed(names.clone(), issued, &names).await {
            Ok(renewed) => self.replace(renewed).await,
            Err(error) => Err(error),
        };
        match renewed {
            Ok(()) => self.check(true).await?,
            Err(error) => {
                let error = chain(&*error);
                tracing::info!(
                    error,
                    "the certificate of this node still lacks some of its names"
                );
            }
        }

        if has_names(&self.own_certificate()?, &names) {
            tracing::info!(
                names = names.join(" "),
                "the certificate of this node has new names"
            );
            self.names_pause = Duration::ZERO;
        }
        self.names_pause = (2 * self.names_pause).clamp(FIRST_PAUSE, PAUSE);
        self.next_names_attempt = Instant::now() + self.names_pause;
        Ok(())
    }

    pub(super) fn own_certificate(&self) -> Result<Certificate, InvalidCertificate> {
        Certificate::parse(self.current.borrow().certificate())
    }

    fn lacks_names(&self, own: &Certificate) -> bool {
        self.applied.is_some() && own.is_renewable && !has_names(own, &self.names(own))
    }

    /// The names for the certificate that follows `own`.
    fn names(&self, own: &Certificate) -> Vec<String> {
        let Some(applied) = &self.applied else {
            return member_names(&self.member);
        };
        let state = Arc::clone(&applied.borrow());
        wanted_names(
            self.own.node,
            &self.member,
            &state.projection,
            &own.addresses,
        )
    }

    /// A new certificate for the same key, PEM. This node signs it for `names` at the time `now`. Another node chooses
    /// both itself, and its answer counts only with the `required` names.
    async fn renewed(
        &self,
        names: Vec<String>,
        now: Timestamp,
        required: &[String],
    ) -> Result<String, Box<dyn Error + Send + Sync>> {
        let tls = Arc::clone(&self.current.borrow());
        let keys = self.keys.clone();
        let open = tls.revocation().open_authorities();
        let signing = open
            .last()
            .filter(|_| is_of_cluster(tls.chain(), &open))
            .cloned();
        let wanted = signing.clone();
        let sign = move || match &wanted {
            Some(signing) => keys.adopt(signing, tls.certificate(), &names, now),
            None => keys.renew(tls.certificate(), &names, now),
        };
        if let Some(renewed) = run_blocking(self.work, sign).await?? {
            return Ok(renewed);
        }
        let mut last: Box<dyn Error + Send + Sync> = "no node has the key of its CA".into();
        let peers = self.others.connect(self.current());
        for id in peers.members().into_keys() {
            let Some(peer) = peers.get(id) else {
                continue;
            };
            let mut service = CertificateServiceClient::new(peer.forwarded_calls());
            match timeout(ANSWER_TIME, service.renew(RenewRequest {})).await {
                Ok(Ok(answer)) => {
                    let pem = answer.into_inner().certificate;
                    match check_answer(&pem, signing.as_ref(), required) {
                        Ok(()) => return Ok(pem),
                        Err(error) => last = error,
                    }
                }
                Ok(Err(status)) => last = Box::new(status),
                Err(late) => last = Box::new(late),
            }
        }
        Err(last)
    }

    /// Checks the new certificate with the present key and CA, then replaces the old one.
    async fn replace(&self, renewed: String) -> Result<(), Box<dyn Error + Send + Sync>> {
        let (files, own) = (self.files.clone(), self.own);
        let (clock, pinned_keys) = (Arc::clone(&self.clock), Arc::clone(&self.pinned_keys));
        let replace = move || -> Result<(), Box<dyn Error + Send + Sync>> {
            let candidate = TlsFiles {
                cert: files.cert.with_added_extension("new"),
                ..files.clone()
            };
            write_private(&candidate.cert, &renewed)?;
            load(&candidate, own, &clock, &pinned_keys)?;
            write_private(&files.cert, &renewed)?;
            fs::remove_file(&candidate.cert)?;
            Ok(())
        };
        run_blocking(self.work, replace).await?
    }
}

/// Checks that the certificate from another node is of the `signing` authority, and has the `required` names.
pub(super) fn check_answer(
    pem: &str,
    signing: Option<&CertificateDer<'_>>,
    required: &[String],
) -> Result<(), Box<dyn Error + Send + Sync>> {
    let chain = CertificateDer::pem_slice_iter(pem.as_bytes()).collect::<Result<Vec<_>, _>>()?;
    if signing.is_some_and(|signing| !leads_to(&chain, slice::from_ref(signing))) {
        return Err("the voter does not know the new CA yet".into());
    }
    let renewed = Certificate::parse(chain.first().ok_or("the answer has no certificate")?)?;
    if !has_names(&renewed, required) {
        return Err("the voter has left out names: it lags behind".into());
    }
    Ok(())
}

fn has_names(certificate: &Certificate, names: &[String]) -> bool {
    names
        .iter()
        .all(|name| certificate.addresses.contains(name))
}
