//! Keeps the reservations of this node's site in the directory that its dnsmasq reads (ADR 60). It also reports a
//! dnsmasq that serves DHCP without them.

use crate::copy::ipv6::Ipv6Facts;
use crate::leases::routes;
use cluster::tasks::PartResult;
use hosts::failover::Site;
use leases::{DhcpSettings, Names, Reservations, Server};
use proto::cluster::{NodeLease, ReservationFile, ReservationLag};
use publish::resolver_settings::{
    ResolverSettings, dhcp_text, needs_restart, only_for_dhcp, reads_reservations,
};
use publish::tick;
use publish::{Files, Published, Work, reservation_file};
use raft_store::Applied;
use raft_store::blocking::run_blocking;
use std::mem::replace;
use std::net::{Ipv4Addr, SocketAddrV4};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, SystemTime};
use tokio::sync::{Mutex, Notify, watch};
use tokio::time::sleep;

/// The task.
#[derive(Clone)]
pub struct ReservationWriter {
    /// The directory of `dhcp-hostsfile`; `None` without `[reservations]`.
    pub directory: Option<PathBuf>,
    /// The name of this node.
    pub name: String,
    /// The directory with `proc`.
    pub kernel_files: Option<PathBuf>,
    /// The leases of all nodes.
    pub leases: watch::Receiver<Arc<Names>>,
    /// The second hosts file. It gets a text when the leases are known, or its sender is dropped.
    pub second_file: watch::Receiver<Option<String>>,
    /// The site of this node.
    pub site: Option<Site>,
    /// The file system.
    pub files: Arc<dyn Files>,
    /// Where reading and writing run.
    pub work: Work,
    /// The newest applied projection.
    pub applied: watch::Receiver<Arc<Applied>>,
    /// What the resolver has by itself.
    pub entries: watch::Receiver<hosts::ResolverEntries>,
    /// The state of the hosts file.
    pub published: watch::Receiver<Published>,
    /// The settings of dnsmasq. It gets a first value, or its sender is dropped.
    pub settings: watch::Receiver<Option<Arc<ResolverSettings>>>,
    /// Receives the last revision in the file. The hooks of the hosts file wait for it.
    pub reserved: watch::Sender<hosts::Revision>,
    /// Starts the hooks.
    pub run_hooks: Arc<Notify>,
    /// Receives the state for the status.
    pub status: watch::Sender<Option<ReservationFile>>,
}

impl ReservationWriter {
    /// Follows the hosts, the leases and the settings.
    ///
    /// # Errors
    /// A thread has panicked.
    pub async fn run(mut self) -> PartResult {
        // Without the settings, the file would override the user's own reservations.
        _ = self.settings.changed().await;
        // Without the leases, it would reserve addresses that other devices have.
        _ = self.second_file.wait_for(Option::is_some).await;
        publish::until_read(&self.entries).await;
        // An earlier process may have ended between its write and the hooks.
        let mut is_first = self.directory.is_some();
        let running = Arc::new(Mutex::new(None));
        loop {
            let applied = Arc::clone(&self.applied.borrow_and_update());
            let mut found = self.settings.borrow_and_update().clone();
            if let Some(root) = self.kernel_files.clone().filter(|_| found.is_none()) {
                found = run_blocking(self.work, move || only_for_dhcp(&root))
                    .await?
                    .map(Arc::new);
            }
            let leases = Arc::clone(&self.leases.borrow_and_update());
            let revision = applied.projection.revision();
            let has_dhcp = found.as_ref().is_some_and(|it| it.settings.has_dhcp());
            let (is_ahead, writer) = (self.published.borrow().ahead, self.clone());
            let mut running = Arc::clone(&running).lock_owned().await;
            let update =
                move || writer.update(&applied, found.as_deref(), &leases, is_ahead, &mut running);
            if self.directory.is_none() && !has_dhcp {
                self.status.send_replace(None);
            } else if let Some((is_written, now)) = run_blocking(self.work, update).await? {
                let is_due = replace(&mut is_first, false) || is_written;
                let writes_before = self.published.borrow().writes;
                self.reserved.send_replace(revision);
                if is_due && !self.has_later_write(revision, writes_before).await {
                    self.run_hooks.notify_one();
                }
                let problem = now.problem.clone();
                let last = self.status.send_replace(Some(now)).unwrap_or_default();
                if !problem.is_empty() && problem != last.problem {
                    tracing::error!(problem, "the DHCP server keeps its old reservations");
                }
            }
            sleep(PAUSE).await;
            tokio::select! {
                biased;
                Ok(()) = self.applied.changed() => {}
                Ok(()) = self.settings.changed() => {}
                Ok(()) = self.leases.changed() => {}
                Ok(()) = self.entries.changed() => {}
                () = tick(self.work, INTERVAL) => {}
            }
        }
    }

    /// Waits for the hosts file of `revision`, and returns whether it has had more than `writes`. Its hooks then deliver
    /// this file, too.
    async fn has_later_write(&mut self, revision: hosts::Revision, writes: u64) -> bool {
        let attempted = self.published.wait_for(|file| file.attempted >= revision);
        let is_later = async { attempted.await.is_ok_and(|file| file.writes > writes) };
        tokio::time::timeout(HOSTS_FILE_WAIT, is_later).await == Ok(true)
    }

    /// Returns whether the file was written, and its state; `None` while the node is behind what it has written before.
    fn update(
        &self,
        applied: &Applied,
        found: Option<&ResolverSettings>,
        leases: &Names,
        is_ahead: bool,
        running: &mut Option<(SystemTime, dnsmasq::Settings)>,
    ) -> Option<(bool, ReservationFile)> {
        let hosts = &applied.projection;
        let (directory, revision) = (self.directory.as_deref(), hosts.revision().get());
        let exists = |it| matches!(self.files.mark(&reservation_file::path(it)), Ok(Some(_)));
        if (is_ahead || revision == 0) && directory.is_some_and(exists) {
            return None;
        }
        let text = found.map(|it| dhcp_text(&it.settings, directory));
        let (text, routes) = (
            text.unwrap_or_default(),
            routes(self.kernel_files.as_deref()),
        );
        let root = self.kernel_files.as_deref();
        let ipv6 = root.map(Ipv6Facts::of_machine).unwrap_or_default();
        let server = Server {
            name: &self.name,
            site: self.site.as_ref(),
            settings: DhcpSettings::parse(&text, &routes)
                .on_openwrt(root.is_some_and(|root| root.join("etc/openwrt_release").exists()))
                .beside_odhcpd(ipv6.odhcpd_serves_dhcpv6()),
            leases,
        };
        let entries = self.entries.borrow().clone();
        let all = server.reservations_beside(hosts, &entries);
        let write = |it| reservation_file::write(&*self.files, it, &all.text);
        let written = directory.map_or(Ok(false), write);
        let known = found.filter(|it| it.problem.is_none());
        let is_read = |path| known.is_none_or(|it| reads_reservations(&it.settings, path));
        let is_written = written == Ok(true);
        let state = ReservationFile {
            is_unread: !directory.is_some_and(is_read),
            needs_restart: found.is_some_and(|it| needs_restart(it, running)),
            dhcp_options: known.and_then(|found| ipv6.dhcp_options(&found.settings)),
            ..report(&server, all, applied)
        };
        Some((is_written, with_result(state, revision, written.err())))
    }
}

/// What `server` does with `all`.
pub(crate) fn report(server: &Server<'_>, all: Reservations, applied: &Applied) -> ReservationFile {
    let (taken, taken_remedy) = all.taken.unwrap_or_default();
    let settings = server
        .settings
        .serves()
        .then(|| server.report(&all.addresses));
    let [lags, moved] = [all.lags, all.moved].map(|devices| {
        Vec::from_iter(devices.iter().map(|lag| ReservationLag {
            host: lag.host.to_string(),
            reserved: lag.reserved.to_string(),
            leased: lag.leased.to_string(),
        }))
    });
    ReservationFile {
        overridden: all.overridden.into(),
        held_back: all.held_back.into(),
        differences: all.differences,
        settings: settings.unwrap_or_default(),
        needed: all.needed,
        taken,
        taken_remedy,
        lags,
        moved,
        node_leases: node_leases(server, applied),
        ..ReservationFile::default()
    }
}

/// The addresses of nodes that depend on the pool of `server`, or on the cluster itself.
fn node_leases(server: &Server<'_>, applied: &Applied) -> Vec<NodeLease> {
    let nodes = applied.membership.nodes();
    let addresses = nodes.filter_map(|(_, node)| node.address.parse::<SocketAddrV4>().ok());
    let leased = addresses
        .map(|address| *address.ip())
        .filter(|ip| server.leases_without_entry(*ip));
    let lease = |ip: Ipv4Addr| {
        let mut reservations = applied.projection.reservations(server.site);
        let reserving = reservations.find(|(_, reserved, _)| *reserved == ip);
        NodeLease {
            address: ip.to_string(),
            host: reserving
                .map(|(.., host)| host.hostname.to_string())
                .unwrap_or_default(),
        }
    };
    leased.map(lease).collect()
}

/// The state of a file with `revision`, unless a `problem` has kept the old one.
pub(crate) fn with_result(
    state: ReservationFile,
    revision: u64,
    problem: Option<String>,
) -> ReservationFile {
    ReservationFile {
        revision: if problem.is_none() { revision } else { 0 },
        problem: problem.unwrap_or_default(),
        ..state
    }
}

/// The least time between two writes.
const PAUSE: Duration = Duration::from_millis(100);

/// How long the hooks for this file wait for the hosts file of the same change.
const HOSTS_FILE_WAIT: Duration = Duration::from_secs(1);

/// Time between two looks at the file, and at the user's files with reservations.
const INTERVAL: Duration = Duration::from_secs(3);
