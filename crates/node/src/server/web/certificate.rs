//! Chooses the certificate of the page, and keeps it current (ADR 39).
//!
//! It is the first of these: the files of `[web] cert` and `key`; one that the node signs with the key of the authority
//! that has issued its own; the certificate of the node. The cross-certificate of the root for browsers follows a signed
//! one if that root counts for all of its names.

use cluster::Handles;
use hosts::error_chain::chain;
use hosts::trust::WebRoot;
use hosts::{Address, Hostname, Projection, Timestamp, sort};
use identity::issue::{Authority, PAGE_VALID, cross_certificates, write_private};
use identity::pem_files::{PemFileError, parse_certificates, parse_key};
use identity::x509::Certificate;
use membership::certificates::{AuthorityKeys, certified_names};
use monitoring::cluster_status::StatusCollector;
use node_config::config::WebConfig;
use node_config::data_dir::PKI;
use parking_lot::Mutex;
use publish::readable;
use raft_store::blocking::run_blocking;
use rustls::ServerConfig;
use rustls::sign::{CertifiedKey, SingleCertAndKey};
use rustls_pki_types::pem::PemObject as _;
use rustls_pki_types::{CertificateDer, DnsName, PrivateKeyDer};
use std::fs;
use std::net::IpAddr;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{Instant, sleep, timeout};

/// The certificate of the page of one node.
pub(super) struct PageCertificate {
    handles: Handles,
    /// Has the virtual addresses.
    cluster: Arc<StatusCollector>,
    config: WebConfig,
    keys: AuthorityKeys,
    path: PathBuf,
    started: Instant,
    /// `None`: the certificate of the node.
    chosen: Mutex<Option<Chosen>>,
}

#[derive(Clone)]
struct Chosen {
    key: Arc<CertifiedKey>,
    /// The content of the file if the node has signed it: key, certificate, links and authority.
    signed: Option<String>,
}

/// The time at which a certificate is signed or checked.
#[derive(Copy, Clone)]
struct Time {
    /// The time of ADR 28.
    now: Timestamp,
    /// Whether it is that of the clock, and not the floor.
    is_set: bool,
    /// Whether the node has just started. Its state may then lack hosts that it had before.
    is_starting: bool,
}

/// Name of the file in `pki/`.
const FILE: &str = "page.pem";

/// The first line of a file that was signed at the floor.
const BEFORE_CLOCK: &str = "Signed before the clock was set.\n";

/// The most names from the hosts, and the most addresses from the interfaces.
const NAMES_MAX: usize = 16;

/// Time between two looks at the clock. The files and interfaces are read once a minute.
const INTERVAL: Duration = Duration::from_secs(5);

/// Time in which a node that starts applies the end of its log again.
const START_TIME: Duration = Duration::from_secs(10);

/// Pause between two looks at the state: it changes with every write.
const PAUSE: Duration = Duration::from_millis(200);

impl PageCertificate {
    pub(super) fn new(
        handles: Handles,
        cluster: Arc<StatusCollector>,
        config: WebConfig,
        keys: AuthorityKeys,
        data_dir: &Path,
    ) -> Arc<Self> {
        Arc::new(Self {
            handles,
            cluster,
            config,
            keys,
            path: data_dir.join(PKI).join(FILE),
            started: Instant::now(),
            chosen: Mutex::default(),
        })
    }

    /// The configuration for a new connection.
    pub(super) fn server(&self) -> Arc<ServerConfig> {
        let tls = Arc::clone(&self.handles.tls.borrow());
        let Some(chosen) = self.chosen() else {
            return tls.web_server();
        };
        let mut key = CertifiedKey::clone(&chosen.key);
        let root = self.handles.applied.borrow().projection.web_root().cloned();
        if let (Some(root), Some(Ok(leaf))) = (root, key.cert.first().map(Certificate::parse)) {
            // Before the links to earlier authorities: OpenSSL tries only the first certificate of an issuer.
            let links = key.cert.split_off(1);
            key.cert.extend(cross_certificates(&root, &leaf));
            key.cert.extend(links);
        }
        let mut server = Arc::unwrap_or_clone(tls.web_server());
        server.cert_resolver = Arc::new(SingleCertAndKey::from(key));
        Arc::new(server)
    }

    /// Refreshes the certificate whenever its inputs change. It never returns.
    pub(super) async fn follow(self: &Arc<Self>) {
        let (mut applied, mut last, mut problem) = (self.handles.applied.clone(), None, None);
        let mut own = self.handles.tls.clone();
        loop {
            let state = Arc::clone(&applied.borrow_and_update());
            let (time, tls) = (self.time(), Arc::clone(&own.borrow_and_update()));
            let inputs = Some((
                (
                    names_in(&state.projection, &self.own_hosts()),
                    self.own_hosts(),
                ),
                state.projection.trust_digest(),
                tls.certificate().clone(),
                *state.membership.log_id(),
                (time.now.as_millis() / 60_000, time.is_set, time.is_starting),
            ));
            // It would keep replaced hosts in memory.
            drop(state);
            if inputs != last {
                last = inputs;
                let failed = self.refresh().await.err();
                if let Some(why) = failed.as_ref().filter(|_| failed != problem) {
                    tracing::warn!("the web UI keeps its certificate: {why}");
                }
                problem = failed;
            }
            let changed = async {
                match timeout(INTERVAL, applied.changed()).await {
                    Ok(Ok(())) => sleep(PAUSE).await,
                    Ok(Err(_)) => std::future::pending().await,
                    Err(_) => {}
                }
            };
            // At once after a new authority: callers may already trust only that one.
            tokio::select! {
                () = changed => {}
                Ok(()) = own.changed() => {}
            }
        }
    }

    /// Reads the configured files, or signs a certificate if that is possible and due.
    pub(super) async fn refresh(self: &Arc<Self>) -> Result<(), String> {
        let own = Arc::clone(self);
        let chosen = run_blocking(self.handles.work, move || match &own.config.certificate {
            Some((cert, key)) => configured(cert, key).map(Some),
            None => own.signed(),
        });
        let chosen = chosen.await.map_err(|error| error.to_string())??;
        *self.chosen.lock() = chosen;
        Ok(())
    }

    /// `None` if this node lacks the key of its issuer. Blocks on the disk.
    fn signed(&self) -> Result<Option<Chosen>, String> {
        let tls = Arc::clone(&self.handles.tls.borrow());
        let issuer = self.keys.issuer_of(tls.certificate());
        let Some(authority) = issuer.map_err(|error| chain(&error))? else {
            return Ok(None);
        };
        let state = Arc::clone(&self.handles.applied.borrow());
        let own = self.own_hosts();
        let found = names_in(&state.projection, &own);
        let names = all_names(
            own,
            &self.config.names,
            found.into_iter().chain(interfaces()),
        );
        // A file that cannot be read is replaced.
        let old = self.chosen().and_then(|chosen| chosen.signed);
        let old = old.or_else(|| fs::read_to_string(&self.path).ok());
        let text = renewed(old.as_deref(), &authority, &names, self.time())?;
        if Some(&text) != old.as_ref() {
            tracing::info!(names = names.join(" "), "the web UI has a new certificate");
            if let Err(error) = write_private(&self.path, &text) {
                tracing::warn!("the web UI's certificate is not saved: {}", chain(&error));
            }
        }
        let (key, _) = parse(&text).ok_or("the web UI's new certificate cannot be read")?;
        Ok(Some(Chosen {
            key: Arc::new(key),
            signed: Some(text),
        }))
    }

    /// The hosts in the URL of the page: the host of the node's address, and the host of `listen`. Then the virtual addresses,
    /// whichever node holds them, so that a move signs no certificate.
    fn own_hosts(&self) -> Vec<String> {
        let addresses = [&self.handles.members.own.address, &self.config.listen];
        let hosts = addresses.map(|address| {
            let [host, _] = certified_names(address);
            host.to_ascii_lowercase()
        });
        let is_any = |host: &String| host.parse().is_ok_and(|ip: IpAddr| ip.is_unspecified());
        let shared = self.cluster.board().virtual_addresses().into_iter();
        let shared = shared.filter(|ip| WebRoot::permits(ip));
        hosts
            .into_iter()
            .filter(|host| !is_any(host))
            .chain(shared)
            .collect()
    }

    fn time(&self) -> Time {
        let clock = &self.handles.clock;
        Time {
            now: self.handles.tls.borrow().now(),
            is_set: clock.now() >= clock.earliest(),
            is_starting: self.started.elapsed() < START_TIME,
        }
    }

    fn chosen(&self) -> Option<Chosen> {
        self.chosen.lock().clone()
    }
}

/// The first names in `hosts` that lead to one of the `own` addresses, and for which the root for browsers counts.
fn names_in(hosts: &Projection, own: &[String]) -> Vec<String> {
    let addresses = own.iter().filter_map(|host| Address::parse(host).ok());
    let names = addresses.flat_map(|address| hosts.enabled_names_at(address));
    // A block list has very many names at one address.
    let names = names.take(64 * NAMES_MAX).map(Hostname::as_str);
    let names = names.filter(|name| WebRoot::permits(name) && is_dns_name(name));
    names.take(NAMES_MAX).map(str::to_owned).collect()
}

/// The IPv4 addresses of this machine for which the root counts. Those of IPv6 change too often.
fn interfaces() -> Vec<String> {
    let own = vip::Interfaces::list();
    let all = own
        .all()
        .map(|(ip, _)| ip)
        .filter(|ip| ip.is_ipv4() && !own.is_virtual(*ip));
    let private = all
        .map(|ip| ip.to_string())
        .filter(|ip| WebRoot::permits(ip));
    private.take(NAMES_MAX).collect()
}

/// The names of the certificate, in order. Those of `[web] names` for which the root does not count are left out,
/// unless it does not count for the node's `own` hosts either.
fn all_names(
    own: Vec<String>,
    configured: &[Hostname],
    found: impl Iterator<Item = String>,
) -> Vec<String> {
    let is_public = !own.iter().all(|host| WebRoot::permits(host));
    let configured = configured.iter().map(Hostname::as_str);
    let configured = configured.filter(|name| is_public || WebRoot::permits(name));
    let loopback = ["localhost", "127.0.0.1", "::1"];
    let more = configured.filter(|name| is_dns_name(name)).chain(loopback);
    let all = own.into_iter().chain(more.map(str::to_owned)).chain(found);
    sort::set(all).into_iter().collect()
}

fn is_dns_name(name: &str) -> bool {
    DnsName::try_from(name).is_ok()
}

/// The content of the file: `old` while it fits and is in the first half of its life, else a new certificate.
fn renewed(
    old: Option<&str>,
    authority: &Authority,
    names: &[String],
    Time {
        mut now,
        is_set,
        is_starting,
    }: Time,
) -> Result<String, String> {
    if let Some(old) = old
        && let Some((_, leaf)) = parse(old)
    {
        // The floor may be long ago, and the browser knows the time.
        if !is_set {
            now = now.max(leaf.not_before);
        }
        let age = now.as_millis().checked_sub(leaf.not_before.as_millis());
        let is_young = age.is_some_and(|age| Duration::from_millis(age) < PAGE_VALID / 2);
        let has_all = names.iter().all(|name| leaf.addresses.contains(name));
        let has_names = has_all && (is_starting || leaf.addresses.len() == names.len());
        let fits = has_names && old.ends_with(authority.ca_pem());
        if fits && is_young && !(is_set && old.starts_with(BEFORE_CLOCK)) {
            return Ok(old.to_owned());
        }
    }
    let new = authority
        .issue_page(names, now)
        .map_err(|error| chain(&error))?;
    let mark = if is_set { "" } else { BEFORE_CLOCK };
    Ok([mark, &new.key_pem, &new.cert_pem, authority.ca_pem()].concat())
}

/// The key with its chain, and the first certificate, in the content of the file; `None` if it is damaged.
fn parse(text: &str) -> Option<(CertifiedKey, Certificate)> {
    let chain: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(text.as_bytes()).collect();
    let mut chain = chain.ok()?;
    // The authority.
    chain.pop();
    let parsed = Certificate::parse(chain.first()?).ok()?;
    let key = PrivateKeyDer::from_pem_slice(text.as_bytes()).ok()?;
    Some((pair(chain, key).ok()?, parsed))
}

/// Reads the files of `[web] cert` and `key`.
fn configured(cert: &Path, key: &Path) -> Result<Chosen, String> {
    let unusable = |path: &Path, error: &dyn std::error::Error| {
        let (path, cause) = (path.display(), chain(error));
        format!("cannot use {path}: {cause}; see `cert` and `key` in the [web] table")
    };
    // Often only root may read the files of an ACME client.
    let open = |path: &Path| readable::open(path).map_err(PemFileError::from);
    let certificates = open(cert).and_then(parse_certificates);
    let certificates = certificates.map_err(|error| unusable(cert, &error))?;
    let private = open(key).and_then(parse_key);
    let private = private.map_err(|error| unusable(key, &error))?;
    let pair = pair(certificates, private).map_err(|error| unusable(key, &error))?;
    Ok(Chosen {
        key: Arc::new(pair),
        signed: None,
    })
}

fn pair(
    chain: Vec<CertificateDer<'static>>,
    key: PrivateKeyDer<'static>,
) -> Result<CertifiedKey, rustls::Error> {
    CertifiedKey::from_der(chain, key, &identity::tls::crypto_provider())
}

#[cfg(test)]
mod tests {
    use super::*;
    use identity::uri_name::ClusterId;

    fn day(days: u64, is_set: bool) -> Time {
        let now = Timestamp::from_millis(1_796_083_200_000 + days * 24 * 60 * 60 * 1000);
        Time {
            now,
            is_set,
            is_starting: false,
        }
    }

    fn authority() -> Authority {
        Authority::new(ClusterId::from_u128(7), day(0, true).now).unwrap()
    }

    fn texts(words: &str) -> Vec<String> {
        words.split(' ').map(str::to_owned).collect()
    }

    #[test]
    fn a_certificate_is_replaced_at_half_its_life_and_for_other_names_or_issuers() {
        let (issuer, names) = (authority(), texts("10.0.0.1 ::1 attic.lan"));
        let old = renewed(None, &issuer, &names, day(10, true)).unwrap();
        let is_kept =
            |issuer, names: &[_], time| renewed(Some(&old), issuer, names, time).unwrap() == old;
        assert!(is_kept(&issuer, &names, day(208, true)));
        assert!(!is_kept(&issuer, &names, day(209, true)));
        assert!(!is_kept(&issuer, &names, day(9, true)));
        assert!(!is_kept(&issuer, &names[1..], day(10, true)));
        let starting = Time {
            is_starting: true,
            ..day(10, true)
        };
        assert!(is_kept(&issuer, &names[1..], starting));
        assert!(!is_kept(&authority(), &names, day(10, true)));
        let damaged = renewed(Some(&old[..100]), &issuer, &names, day(10, true));
        assert!(parse(&damaged.unwrap()).is_some());
    }

    #[test]
    fn after_a_boot_in_1970_a_certificate_is_kept_or_signed_again_when_the_clock_is_set() {
        let (issuer, names) = (authority(), texts("10.0.0.1"));
        let at = |old: Option<&str>, time| renewed(old, &issuer, &names, time).unwrap();
        let saved = at(None, day(500, true));
        assert_eq!(at(Some(&saved), day(0, false)), saved);
        let early = at(None, day(0, false));
        assert_eq!(at(Some(&early), day(0, false)), early);
        assert_ne!(at(Some(&early), day(1, true)), early);
    }

    #[test]
    fn a_name_outside_of_the_constraints_is_left_out_unless_the_address_is_public() {
        let configured = ["attic", "dns.lan"].map(|name| Hostname::parse(name).unwrap());
        let names = |own| all_names(texts(own), &configured, std::iter::empty()).join(" ");
        assert_eq!(
            names("10.0.0.1"),
            "10.0.0.1 127.0.0.1 ::1 dns.lan localhost"
        );
        assert_eq!(
            names("203.0.113.1"),
            "127.0.0.1 203.0.113.1 ::1 attic dns.lan localhost"
        );
    }
}
