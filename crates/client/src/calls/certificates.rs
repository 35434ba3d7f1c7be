//! Revocation, the renewal of the client certificate, and keys for dynamic DNS updates, which are listed and revoked
//! like certificates.

use super::{Certificates, if_unknown};
use crate::atomic_file;
use crate::join::{JoinTarget, Known, greet, renew};
use crate::network::Network;
use crate::tls::Tls;
use crate::{Answer, CHANGE, Call, Client, READ, RequestKey, load_tls};
use hosts::Actor;
use hosts::trust::KeyName;
use identity::issue::OwnKey;
use identity::join_token::SECRET_BYTES;
use identity::pem_files::{read_certificates, read_key};
use identity::renewal::is_due;
use proto::certificates as pb;
use reports::failure::{Exit, Failure, chain, reasons};
use std::error::Error;
use std::fs;
use std::io;
use std::path::Path;
use std::time::Duration;
use tokio::time::timeout;

/// Timeout of a renewal, which must not delay a command noticeably: the next one tries again.
const RENEWAL_TIME: Duration = Duration::from_secs(2);

impl Client {
    /// Revokes all certificates of `identity`. Needs the role admin. It can be repeated.
    ///
    /// # Errors
    /// A node refuses it, or none answers.
    pub async fn revoke(
        &mut self,
        identity: &Actor,
        key: &RequestKey,
    ) -> Result<Answer<()>, Failure> {
        let message = pb::RevokeRequest {
            identity: identity.to_string(),
        };
        let what = format!("revoke {identity}");
        let answer = self.change(&what, key, CHANGE, message, Certificates::revoke);
        let hint = "run the command again: this changes nothing else";
        let answer = answer.await.map_err(|failure| if_unknown(failure, hint))?;
        Ok(answer.map(drop))
    }

    /// Creates a key, and returns its secret. Needs the role admin.
    ///
    /// # Errors
    /// The key exists, a node refuses it, or none answers.
    pub async fn create_dns_key(
        &mut self,
        name: &KeyName,
        key: &RequestKey,
    ) -> Result<Answer<Vec<u8>>, Failure> {
        let message = pb::CreateDnsKeyRequest {
            name: name.to_string(),
        };
        let what = format!("create the key {name}");
        let answer = self.change(&what, key, CHANGE, message, Certificates::create_dns_key);
        let answer = answer.await.map_err(|failure| match failure.exit {
            Exit::OutcomeUnknown | Exit::Conflict => failure.hint(format!(
                "`router-hosts dns key show {name}` prints the key if it exists"
            )),
            _ => failure,
        })?;
        Ok(answer.map(|created| created.secret.into()))
    }

    /// The secret of a key. Needs the role admin.
    ///
    /// # Errors
    /// The key does not exist, a node refuses it, or none answers.
    pub async fn dns_key(&mut self, name: &KeyName) -> Result<Vec<u8>, Failure> {
        let message = pb::GetDnsKeyRequest {
            name: name.to_string(),
        };
        let what = format!("read the key {name}");
        let answer = self.read(&what, READ, message, Certificates::get_dns_key);
        Ok(answer.await?.secret.into())
    }

    /// Renews the client certificate if the cluster has issued it and half of its validity has passed. A failure is
    /// only logged: the next command tries again.
    pub async fn renew_certificate(&mut self) {
        let Some(network) = self.network() else {
            return;
        };
        let Some(own) = network.tls.own().filter(|own| own.is_renewable()) else {
            return;
        };
        if is_due(own.not_after, network.tls.now()) {
            let path = own.path.clone();
            self.renew_now(&path).await;
        }
    }

    /// Renews the client certificate, however long it is still valid.
    ///
    /// # Errors
    /// The cluster has not issued it, no node signs it, or its file cannot be replaced.
    pub async fn renew_on_request(&mut self) -> Result<&Tls, Failure> {
        let missing = || Failure::of(reasons::NO_CERTIFICATE, "no client certificate");
        let own = self
            .network()
            .and_then(|network| network.tls.own().cloned());
        let own = own.ok_or_else(missing)?;
        if !own.is_renewable() {
            let message = format!("the cluster has not issued {}", own.path.display());
            let hint = "renew it with your CA: see docs/reference/external-ca.md, Renewal";
            return Err(Failure::of(reasons::TLS_FILES, message).hint(hint));
        }

        let what = "renew the client certificate";
        let answer = self.read(what, READ, pb::RenewRequest {}, Certificates::renew);
        let renewed = answer.await?.certificate;
        let network = self.network().ok_or_else(missing)?;
        network.replace_certificate(&own.path, &renewed)?;
        network.tls = load_tls(&network.settings)?;
        Ok(&network.tls)
    }

    /// The identity in the client certificate.
    pub fn identity(&mut self) -> Option<Actor> {
        self.network()?.tls.own()?.actor()
    }

    /// Has the cluster sign the client certificate, at `path`, again. Returns whether it is replaced.
    pub(super) async fn renew_now(&mut self, path: &Path) -> bool {
        let call = Call::read("renew the client certificate", RENEWAL_TIME);
        let answer = self.answer(call, pb::RenewRequest {}, Certificates::renew);
        let renewed = match answer.await {
            Ok(answer) => answer.value.certificate,
            Err(failure) => {
                tracing::info!(reason = %failure.reason, "the client certificate is not renewed yet");
                return false;
            }
        };
        self.network()
            .is_some_and(|network| network.store_renewed(path, &renewed))
    }

    /// Renews the client certificate if it has ended and the cluster has issued it: the client may have been unused for
    /// a year. Nodes accept such a certificate only for its renewal. A failure is only logged: the next call reports
    /// that the certificate has ended.
    pub async fn renew_ended_certificate(&mut self) {
        let limit = self.limit(READ);
        let Some(network) = self.network() else {
            return;
        };
        let own = network.tls.own().filter(|own| own.is_renewable());
        let Some(own) = own.filter(|own| own.not_after < network.tls.now()) else {
            return;
        };
        let path = own.path.clone();
        let renewed = match timeout(limit, network.renewed_after_end()).await {
            Ok(Ok(renewed)) => renewed,
            Ok(Err(failure)) => {
                tracing::info!(
                    failure = failure.message,
                    "the client certificate has ended"
                );
                return;
            }
            Err(_) => {
                tracing::info!("the client certificate has ended, and was not renewed in time");
                return;
            }
        };
        if network.store_renewed(&path, &renewed) {
            network.reload_tls();
        }
    }
}

impl Network {
    /// A new certificate for the key of one that has ended, PEM.
    async fn renewed_after_end(&self) -> Result<String, Failure> {
        let settings = &self.settings;
        let (Some(cert), Some(key), Some(ca)) = (
            &settings.cert.value,
            &settings.key.value,
            &settings.ca.value,
        ) else {
            return Err(Failure::of(
                reasons::NO_CERTIFICATE,
                "no client certificate",
            ));
        };
        let unusable = |error: &dyn Error| Failure::of(reasons::TLS_FILES, chain(error));
        let certificates = |path: &Path| read_certificates(path).map_err(|error| unusable(&error));
        let private = read_key(key).map_err(|error| unusable(&error))?;
        let target = JoinTarget {
            addresses: self.endpoints.iter().map(ToString::to_string).collect(),
            cluster: Known::Authorities(certificates(ca)?),
            own: Some((certificates(cert)?, private)),
            secret: [0; SECRET_BYTES],
        };
        let key = fs::read_to_string(key).map_err(|error| unusable(&error))?;
        let key = OwnKey::from_pem(&key).map_err(|error| unusable(&error))?;
        renew(&greet(&target).await?, &key).await
    }

    /// Replaces the client certificate, if nodes accept the new one. Returns whether it did.
    fn store_renewed(&self, path: &Path, renewed: &str) -> bool {
        match self.replace_certificate(path, renewed) {
            Ok(()) => {
                tracing::info!(path = %path.display(), "the client certificate is renewed");
                true
            }
            Err(failure) => {
                tracing::warn!("{}", failure.message);
                false
            }
        }
    }

    fn replace_certificate(&self, path: &Path, renewed: &str) -> Result<(), Failure> {
        // A write into a pipe is lost, or waits for a reader for ever.
        if !path.is_file() {
            let message = format!(
                "{} is no file, so it cannot keep a new certificate",
                path.display()
            );
            let hint = "save the certificate in a file, and name that with --cert";
            return Err(Failure::of(reasons::TLS_FILES, message).hint(hint));
        }
        if !self.tls.accepts_renewed(renewed) {
            let message = "the renewed client certificate cannot be used: the old one stays";
            return Err(Failure::of(reasons::TLS_FILES, message));
        }
        let replaced = private_keys_in(path)
            .and_then(|keys| atomic_file::replace(path, format!("{renewed}{keys}").as_bytes()));
        let flushed = replaced.map_err(|error| {
            let message = format!(
                "cannot store the renewed certificate in {}: {error}",
                path.display()
            );
            Failure::of(reasons::TLS_FILES, message)
                .hint("run the command as a user who may replace that file")
        })?;
        if let Err(error) = flushed {
            tracing::warn!(%error, "a power cut may bring back the old certificate");
        }
        Ok(())
    }
}

/// The PEM blocks with private keys in a certificate file: some programs take both from one file.
fn private_keys_in(path: &Path) -> io::Result<String> {
    let mut keys = String::new();
    let mut is_in_key = false;
    for line in String::from_utf8_lossy(&fs::read(path)?).lines() {
        if line.starts_with("-----BEGIN ") {
            is_in_key = line.contains("PRIVATE KEY");
        }
        if is_in_key {
            keys.extend([line, "\n"]);
        }
    }
    Ok(keys)
}
