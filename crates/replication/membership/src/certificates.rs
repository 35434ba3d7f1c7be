//! Keeps the certificates of a running node current.
//!
//! The files are read again when they have changed, which is checked once a minute, and when the operator asks for it
//! (SIGHUP). New files are checked as at the start of the node before they are used, and the old certificates stay if
//! they are invalid. New connections use the new certificates; no open one is closed.
//!
//! Certificates that the cluster has issued are renewed, at once if it has replaced their authority, or the node has
//! a new address or name. Connections of revoked ones are refused, and open ones are closed.

mod authorities;
mod authority_keys;
mod ca_file;
mod corrected_clock;
mod names;
mod pinned_keys;
mod renewal;
mod seen;

pub use authorities::{
    Authorities, AuthorityError, certificates, open_certificates, signing_certificate,
};
pub use authority_keys::{AuthorityKeyError, AuthorityKeys};
pub use names::{certified_names, member_names, wanted_names};
pub use pinned_keys::{PinnedKeys, authorities_after_rotation, pinned_keys_to_wire};
pub use seen::{Ends, SeenCertificates, keep_later};

use ca_file::CaFile;
use cluster::peers::Peers;
use cluster::tasks::PartResult;
use corrected_clock::{CorrectedClock, OtherNodes};
use hosts::error_chain::chain;
use hosts::{Actor, Role};
use identity::TlsFiles;
use identity::clock::Clock;
use identity::tls::{Tls, TlsError};
use identity::uri_name::Peer;
use identity::x509::Certificate;
use node_config::Environment;
use node_config::config::Config;
use raft_store::Applied;
use raft_store::blocking::run_blocking;
use raft_store::disk::Work;
use raft_store::raft::Member;
use std::fs;
use std::os::unix::fs::MetadataExt as _;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{Notify, watch};
use tokio::time::{Instant, MissedTickBehavior, interval_at, sleep_until};

/// The certificates of one node, and the task that replaces them.
#[derive(Debug)]
pub struct Certificates {
    own: Peer,
    files: TlsFiles,
    clock: Arc<CorrectedClock>,
    others: OtherNodes,
    pinned_keys: Arc<PinnedKeys>,
    keys: AuthorityKeys,
    /// The name and the present address of this node.
    member: Member,
    /// The state with its further names; `None` if the certificate does not follow them.
    applied: Option<watch::Receiver<Arc<Applied>>>,
    current: watch::Sender<Arc<Tls>>,
    /// The files as they were before they were last read.
    seen: FileMarks,
    /// The changed files are not valid at the present time: they are tried again although they stay the same.
    waits_for_date: bool,
    /// When the certificate may be renewed next.
    next_renewal: Instant,
    /// The pause after the next attempt to follow a new authority.
    rotation_pause: Duration,
    /// The pause after the last attempt to get a certificate for a new address.
    move_pause: Duration,
    /// When the node may ask for missing names next.
    next_names_attempt: Instant,
    /// The pause after the last such attempt.
    names_pause: Duration,
    /// `None` if the CA file is that of the user.
    ca_file: Option<CaFile>,
    reload: Arc<Notify>,
    work: Work,
}

/// Time between two checks whether the files have changed.
const CHECK_INTERVAL: Duration = Duration::from_secs(60);

impl Certificates {
    /// Reads the certificates of `config`. If they have ended by this machine's clock, the other nodes are asked for
    /// the time, because the clock may be wrong.
    ///
    /// # Errors
    /// The files cannot be used, or belong to another node.
    pub async fn load(config: &Config, environment: &Environment) -> Result<Self, TlsError> {
        let own = Peer {
            cluster: config.cluster,
            node: config.id,
        };
        let files = config.tls.clone();
        let clock = Arc::new(CorrectedClock::new(Arc::clone(&environment.clock)));
        let others = OtherNodes {
            own,
            files: files.clone(),
            members: config.initial.clone(),
            network: Arc::clone(&environment.network),
        };
        let pinned_keys = Arc::new(PinnedKeys::default());
        let seen = FileMarks::of(&files);
        let mut loaded = load(&files, own, &clock, &pinned_keys);
        if let Err(TlsError::Expired { not_after, .. }) = loaded
            && clock.correct_with(&others, not_after).await
        {
            loaded = load(&files, own, &clock, &pinned_keys);
        }
        let tls = loaded?;
        Ok(Self {
            own,
            files,
            clock,
            others,
            pinned_keys,
            keys: AuthorityKeys::new(&config.data_dir, config.cluster),
            member: Member {
                name: config.name.clone(),
                address: config.peer_address().to_owned(),
            },
            applied: None,
            current: watch::Sender::new(Arc::new(tls)),
            seen,
            waits_for_date: false,
            next_renewal: Instant::now(),
            rotation_pause: Duration::ZERO,
            move_pause: Duration::ZERO,
            next_names_attempt: Instant::now(),
            names_pause: Duration::ZERO,
            ca_file: CaFile::of(config),
            reload: Arc::clone(&environment.reload),
            work: environment.store.work,
        })
    }

    /// Renews the certificate from now on whenever it lacks one of the [`wanted_names`] in this state.
    pub fn follow_names(&mut self, applied: watch::Receiver<Arc<Applied>>) {
        self.applied = Some(applied);
    }

    /// The newest valid certificates.
    pub fn current(&self) -> watch::Receiver<Arc<Tls>> {
        self.current.subscribe()
    }

    /// The keys that count. They must be updated with the state of the cluster.
    pub fn pinned_keys(&self) -> Arc<PinnedKeys> {
        Arc::clone(&self.pinned_keys)
    }

    /// Returns a function that tells why a start could not use the files as they are then. It blocks on the disk.
    pub fn file_check(&self) -> impl FnMut() -> Option<String> + Send + use<> {
        let (files, own, mut valid) = (self.files.clone(), self.own, self.seen.clone());
        let (clock, pinned_keys) = (Arc::clone(&self.clock), Arc::clone(&self.pinned_keys));
        move || {
            let found = Some(FileMarks::of(&files)).filter(|it| *it != valid)?;
            let error = load(&files, own, &clock, &pinned_keys).err();
            if error.is_none() {
                valid = found;
            }
            error.map(|error| chain(&error))
        }
    }

    /// Replaces the certificates when their files change. Other nodes are asked for the time and for a new certificate:
    /// those that `peers` knows then.
    ///
    /// # Errors
    /// A thread that read the files panicked.
    pub async fn run(mut self, peers: Arc<Peers>) -> PartResult {
        let mut ticks = interval_at(Instant::now() + CHECK_INTERVAL, CHECK_INTERVAL);
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        loop {
            // Before the certificate is compared, so that no replacement is missed.
            let rotated = self.pinned_keys.next_rotation();
            let tls = Arc::clone(&self.current.borrow());
            let is_behind = tls.has_replaced_issuer();
            let own = Certificate::parse(tls.certificate())?;
            let has_moved = self.has_moved(&own);
            let retry = match is_behind {
                true => Instant::now() + self.rotation_pause,
                false => self.next_renewal,
            };
            let requested = tokio::select! {
                biased;
                () = rotated => false,
                () = sleep_until(retry), if is_behind || has_moved => false,
                () = self.until_names_are_due(&own) => false,
                _ = ticks.tick() => false,
                () = self.reload.notified() => true,
            };
            self.others.set_members(peers.members());
            self.check(requested).await?;
            self.renew_if_due().await?;
            self.add_missing_names().await?;
            if let Some(file) = self.ca_file.clone() {
                let tls = Arc::clone(&self.current.borrow());
                run_blocking(self.work, move || file.follow(&tls)).await?;
            }
            let not_after = self.current.borrow().not_after();
            if self.clock.now() > not_after {
                self.clock.correct_with(&self.others, not_after).await;
            }
        }
    }

    /// Reads the files if they have changed, or if that is `requested`.
    async fn check(&mut self, requested: bool) -> PartResult {
        let files = self.files.clone();
        // Before the files are read: a later change is found by the next check.
        let found = run_blocking(self.work, move || FileMarks::of(&files)).await?;
        let is_new = requested || found != self.seen;
        self.seen = found;
        if is_new || self.waits_for_date {
            self.read_again(is_new).await?;
        }
        Ok(())
    }

    /// Reads the files and uses them if they are valid. `reports_error`: an error has not been logged yet.
    async fn read_again(&mut self, reports_error: bool) -> PartResult {
        let (files, own) = (self.files.clone(), self.own);
        let (clock, pinned_keys) = (Arc::clone(&self.clock), Arc::clone(&self.pinned_keys));
        let loaded =
            run_blocking(self.work, move || load(&files, own, &clock, &pinned_keys)).await?;
        self.waits_for_date = matches!(&loaded, Err(error) if error.is_expiry_or_clock());
        match loaded {
            Ok(tls) => {
                tracing::info!(until = %tls.not_after(), "new connections use the certificates that were read now");
                self.current.send_replace(Arc::new(tls));
            }
            Err(error) if reports_error => {
                let error = chain(&error);
                tracing::warn!(
                    error,
                    "the old certificates stay in use: the files are invalid"
                );
            }
            Err(_) => {}
        }
        Ok(())
    }
}

/// Reads the files and checks that they belong to the node `own`.
fn load(
    files: &TlsFiles,
    own: Peer,
    clock: &Arc<CorrectedClock>,
    pinned_keys: &Arc<PinnedKeys>,
) -> Result<Tls, TlsError> {
    let (clock, pinned_keys) = (Arc::clone(clock), Arc::clone(pinned_keys));
    let tls = Tls::load_with(files, clock, pinned_keys)?;
    tls.check_identity(files, own)?;
    Ok(tls)
}

/// The marks of certificate, key and both CA files. Any change of content or permissions changes them.
#[derive(Clone, PartialEq, Eq, Debug)]
struct FileMarks([Option<FileMark>; 4]);

/// Device, inode, size and time of the last change, of the file itself if the path is a symbolic link.
#[derive(Clone, PartialEq, Eq, Debug)]
struct FileMark {
    file: (u64, u64),
    mode: u32,
    size: u64,
    changed: (i64, i64),
}

impl FileMarks {
    /// The present marks; a file that cannot be accessed has none. Blocks on the disk.
    fn of(files: &TlsFiles) -> Self {
        let TlsFiles {
            cert,
            key,
            ca,
            more_cas,
        } = files;
        let paths = [Some(cert), Some(key), Some(ca), more_cas.as_ref()];
        Self(paths.map(|path| path.and_then(|path| mark(path))))
    }
}

fn mark(path: &Path) -> Option<FileMark> {
    let found = fs::metadata(path).ok()?;
    Some(FileMark {
        file: (found.dev(), found.ino()),
        mode: found.mode(),
        size: found.size(),
        // Unlike the time of modification, programs cannot set this one.
        changed: (found.ctime(), found.ctime_nsec()),
    })
}

/// The id of a node, from its identity.
pub fn node_id(identity: &Actor) -> Option<u64> {
    let is_node = identity.role == Role::Node;
    identity.name.as_str().parse().ok().filter(|_| is_node)
}

#[cfg(test)]
mod tests;
