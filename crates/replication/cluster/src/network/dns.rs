//! Cached name resolution on own threads.
//!
//! The system's resolver cannot be cancelled, and blocks for ten seconds or more if the nameserver is silent. Its
//! threads are separate from those for files and lists, which a few such lookups would block. Each address has at most
//! one running lookup. If it is slow or fails, the last successful result is used; the certificate at that address
//! shows whether it is still the right node.

use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::net::{SocketAddr, ToSocketAddrs as _};
use std::sync::Arc;
use std::time::Duration;
use std::{fmt, io, thread};
use tokio::sync::watch;
use tokio::time::{Instant, timeout_at};

/// Resolves a `HOST:PORT`. Blocks.
type Resolve = dyn Fn(&str) -> io::Result<Vec<SocketAddr>> + Send + Sync;

/// A cache of resolved names. Clones share it.
#[derive(Clone)]
pub(super) struct DnsCache {
    resolve: Arc<Resolve>,
    names: Arc<Mutex<BTreeMap<String, CachedName>>>,
}

/// The cached state of one `HOST:PORT`.
#[derive(Default)]
struct CachedName {
    /// The result of the last successful lookup.
    last_good: Option<Vec<SocketAddr>>,
    running: Option<Lookup>,
}

#[derive(Clone)]
struct Lookup {
    began: Instant,
    outcome: watch::Receiver<Option<Outcome>>,
}

/// The result of a lookup. The error is shared, because [`io::Error`] cannot be cloned.
type Outcome = Result<Vec<SocketAddr>, Arc<io::Error>>;

/// How long a lookup may take before the last successful result is used. A working nameserver answers sooner, and more
/// than half of the connection timeout of one second remains.
const FALLBACK_AFTER: Duration = Duration::from_millis(300);

/// Maximum number of cached names and running lookups: more than a cluster has nodes. At the limit, names without a
/// running lookup are dropped.
const NAMES_MAX: usize = 64;

impl DnsCache {
    /// Uses the system's resolver with its configuration: hosts file, DNS and others.
    pub(super) fn of_the_system() -> Self {
        Self::with(|address| Ok(address.to_socket_addrs()?.collect()))
    }

    fn with(resolve: impl Fn(&str) -> io::Result<Vec<SocketAddr>> + Send + Sync + 'static) -> Self {
        Self {
            resolve: Arc::new(resolve),
            names: Arc::default(),
        }
    }

    /// Resolves `address`, `HOST:PORT`. Without an earlier successful result it waits until the lookup ends.
    ///
    /// # Errors
    /// The lookup failed and no earlier one succeeded, or no thread can be started.
    pub(super) async fn find(&self, address: &str) -> io::Result<Vec<SocketAddr>> {
        if let Ok(literal) = address.parse() {
            return Ok(vec![literal]);
        }
        let (last_good, lookup) = self.lookup(address)?;
        let Lookup { began, mut outcome } = lookup;
        let answered = outcome.wait_for(Option::is_some);
        let answer = match &last_good {
            Some(_) => timeout_at(began + FALLBACK_AFTER, answered).await.ok(),
            None => Some(answered.await),
        };
        let failure = match answer {
            Some(Ok(outcome)) => match outcome.as_ref() {
                Some(Ok(found)) => return Ok(found.clone()),
                Some(Err(cause)) => io::Error::new(cause.kind(), Arc::clone(cause)),
                None => lookup_aborted(address),
            },
            Some(Err(_)) => lookup_aborted(address),
            None => io::ErrorKind::TimedOut.into(),
        };
        let Some(last_good) = last_good else {
            return Err(failure);
        };
        tracing::debug!(address, error = %failure, "name lookup failed; the last successful result is used");
        Ok(last_good)
    }

    /// Returns the last successful result and the running lookup. Starts one if none is running.
    fn lookup(&self, address: &str) -> io::Result<(Option<Vec<SocketAddr>>, Lookup)> {
        let mut names = self.names.lock();
        if names.len() >= NAMES_MAX && !names.contains_key(address) {
            names.retain(|_, name| name.running().is_some());
            if names.len() >= NAMES_MAX {
                return Err(io::Error::other(format!(
                    "{NAMES_MAX} names are already being looked up"
                )));
            }
        }
        let name = names.entry(address.to_owned()).or_default();
        let lookup = match name.running() {
            Some(lookup) => lookup.clone(),
            None => name.running.insert(self.start_lookup(address)?).clone(),
        };
        Ok((name.last_good.clone(), lookup))
    }

    /// Starts a lookup on a detached thread: it may block as long as the nameserver is silent, and must not delay the
    /// shutdown of the node.
    fn start_lookup(&self, address: &str) -> io::Result<Lookup> {
        let (sender, outcome) = watch::channel(None);
        let (dns, address) = (self.clone(), address.to_owned());
        thread::Builder::new()
            .name("lookup".to_owned())
            .spawn(move || {
                let found = (dns.resolve)(&address);
                let found = found.and_then(|found| match found.is_empty() {
                    true => Err(io::Error::other(format!("{address} has no address"))),
                    false => Ok(found),
                });
                if let Some(name) = dns.names.lock().get_mut(&address) {
                    name.running = None;
                    if let Ok(found) = &found {
                        name.last_good = Some(found.clone());
                    }
                }
                // The waiting calls may have been cancelled.
                sender.send_replace(Some(found.map_err(Arc::new)));
            })?;
        Ok(Lookup {
            began: Instant::now(),
            outcome,
        })
    }
}

impl CachedName {
    /// The running lookup, unless its thread has panicked.
    fn running(&self) -> Option<&Lookup> {
        let running = self.running.as_ref();
        running.filter(|lookup| lookup.outcome.has_changed().is_ok())
    }
}

fn lookup_aborted(address: &str) -> io::Error {
    io::Error::other(format!("the lookup of {address} was aborted"))
}

impl fmt::Debug for DnsCache {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Lookups").finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests;
