//! Keeps a copy of the hosts and records on a router that has no node, and fetches its leases (ADR 59).
//!
//! `session` is the SSH client with the router's receiver behind it, and [`reply`] reads what that sends. The requests are
//! described in `crates/resolvers/resolver-control/receiver/receiver.sh`. Each router has its own process and future, so a silent one delays no other.

mod devices;
mod disabling;
pub mod ipv6;
mod key;
mod listing;
mod own_entries;
mod records;
pub mod reply;
mod session;
mod source;

use crate::following::readings::Readings;
use crate::following::{Followers, Target};
use crate::leases::{Leases, RouterLeases};
use crate::reservations::{report, with_result};
use crate::resolver::compare::Comparer;
use cluster::Handles;
use cluster::tasks::PartResult;
use devices::DeviceFile;
use disabling::{Disabler, Outcome};
use dns::ShortNames;
use dnsmasq::Switch;
use hosts::failover::{Own, Site};
use hosts::trust::{Router, RouterKind};
use hosts::{Owner, Projection, RenderOptions, ResolverEntries, Revision, hex, sha256};
use identity::ssh::Client;
use identity::uri_name::ClusterId;
use leases::{DhcpSettings, Server};
use monitoring::routers::CopiedRecords;
use proto::cluster::RouterCopy;
use proto::cluster::router_copy::Fault;
use raft_store::Applied;
use raft_store::blocking::run_blocking;
use reply::{End, LeaseFileUse};
use session::{Failure, Login, Retry, Session};
use source::RouterSource;
use std::collections::BTreeSet;
use std::convert::Infallible;
use std::future::pending;
use std::mem::replace;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;
use tokio::sync::watch;
use tokio::task::JoinError;
use tokio::time::{Instant, sleep, sleep_until};

/// What a node needs to keep copies.
pub struct Copier {
    pub handles: Handles,
    /// The verdicts of this node while it decides alone.
    pub own: watch::Receiver<Own>,
    /// `None` without `[leases]`.
    pub leases: Option<Arc<Leases>>,
    /// Commits all own entries of the routers that this node follows.
    pub followers: Followers,
    /// For the files of the SSH client; `None` if the node may start no real process.
    pub directory: Option<PathBuf>,
    /// Counts the directories in it.
    pub logins: AtomicU64,
}

/// Whether the node that looks after a router follows its own entries.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(crate) enum Following {
    Off,
    /// Its `[follow]` table has the router.
    Listed,
    /// The table of another node has it, which is off or does not reach the router.
    StandIn,
}

impl Copier {
    /// Why this node cannot keep copies, as the end of a sentence about it.
    pub fn obstacle(&self) -> Option<String> {
        let client = self.directory.as_ref().and_then(|_| Client::find());
        client.is_none().then(|| "has no SSH client".to_owned())
    }

    /// Keeps `router` current until the future is dropped, and logs in again after each failure.
    ///
    /// # Errors
    /// None: `report` has every failure.
    pub(crate) async fn run(
        &self,
        router: &Router,
        following: Following,
        comparer: &Comparer,
        report: &watch::Sender<RouterCopy>,
    ) -> PartResult {
        comparer.note_records(CopiedRecords::Due);
        let mut keeper = Keeper {
            copier: self,
            router,
            comparer,
            report,
            applied: self.handles.applied.clone(),
            own: self.own.clone(),
            entries: comparer.entries.subscribe(),
            leases: self.leases.clone().map(|it| RouterLeases::new(it, router)),
            hosts: None,
            rendered: None,
            disabler: Disabler::default(),
            devices: DeviceFile::new(self, router),
        };
        let mut retry = Retry::default();
        loop {
            let began = Instant::now();
            let (readings, writer) = self.follower(router, following, comparer).unzip();
            let writer = async {
                match writer {
                    Some(writer) => writer.await,
                    None => pending().await,
                }
            };
            let Err(failure) = tokio::select! {
                biased;
                ended = keeper.connect(&mut retry.login, readings) => ended,
                ended = writer => ended.map_err(Failure::from),
            };
            let pause = retry.after(failure.fault, began);
            if !matches!(comparer.copied_records(), CopiedRecords::Lacking(_)) {
                comparer.note_records(CopiedRecords::Unknown);
            }
            keeper.show(failure.fault, failure.detail);
            sleep(pause).await;
        }
    }

    /// Whether the `[follow]` table of this node has `router`.
    pub(crate) fn follows(&self, router: &Router) -> bool {
        router.login.is_some() && self.followers.routers.contains(&router.name)
    }

    /// The readings of one session with a followed router, and the future that commits them.
    fn follower(
        &self,
        router: &Router,
        following: Following,
        comparer: &Comparer,
    ) -> Option<(
        Readings,
        impl Future<Output = Result<Infallible, JoinError>>,
    )> {
        if following == Following::Off {
            return None;
        }
        let owner = Owner::of_router(&router.name);
        let readings = Readings::new(owner.clone(), comparer.entries.clone(), self.handles.work);
        let target = Target {
            owner,
            router: Some(crate::following::Router {
                name: router.name.clone(),
                host_key: router.login.as_ref()?.host_key.clone(),
                has_stand_in: following == Following::StandIn,
            }),
            site: router.site.clone(),
            address: router.address,
        };
        let writer = self.followers.write(target, &readings);
        Some((readings, writer))
    }

    /// Has the receiver remove itself, and everything that belongs to it.
    ///
    /// # Errors
    /// The end of a sentence about the router.
    pub async fn uninstall(&self, router: &Router) -> Result<(), String> {
        let removal = async {
            let login = self.login(router).await?;
            let mut session = Session::open(&login).await?;
            match session.ask_within(b"remove\n", REMOVAL_TIME).await?.end {
                End::Ok => Ok(()),
                other => Err(Failure::unexpected(&other)),
            }
        };
        removal.await.map_err(|failure: Failure| failure.detail)
    }

    async fn login(&self, router: &Router) -> Result<Login, Failure> {
        let login = router.login.clone().filter(|it| !it.host_key.is_empty());
        let login =
            login.ok_or_else(|| Failure::new(Fault::NotInstalled, "has no receiver yet"))?;
        let number = self.logins.fetch_add(1, Ordering::Relaxed);
        let directory = self
            .directory
            .as_ref()
            .map(|it| it.join(number.to_string()));
        let (address, work) = (router.address.ip(), self.handles.work);
        run_blocking(work, move || Login::new(directory, address, &login, work)).await?
    }
}

/// The work for one router.
struct Keeper<'a> {
    copier: &'a Copier,
    router: &'a Router,
    /// Learns which records the router has.
    comparer: &'a Comparer,
    report: &'a watch::Sender<RouterCopy>,
    applied: watch::Receiver<Arc<Applied>>,
    own: watch::Receiver<Own>,
    /// What the router has by itself.
    entries: watch::Receiver<ResolverEntries>,
    leases: Option<RouterLeases>,
    /// The last rendering, with the revision, the offset of the serial and the entries for which it was made.
    hosts: Option<((Revision, u32, ResolverEntries), Arc<Offer>)>,
    /// The last records and servers file.
    rendered: Option<Arc<records::Rendered>>,
    disabler: Disabler,
    devices: DeviceFile<'a>,
}

/// A file for the router.
struct Offer {
    request: String,
    /// The lineage and the revision; empty for the names of leases.
    order: String,
    sum: String,
    bytes: Vec<u8>,
}

impl Keeper<'_> {
    /// One session.
    async fn connect(
        &mut self,
        login: &mut Option<Login>,
        mut readings: Option<Readings>,
    ) -> Result<Infallible, Failure> {
        let login = match login {
            Some(login) => login,
            None => login.insert(self.copier.login(self.router).await?),
        };
        let mut session = Session::open(login).await?;
        let mut key_fault = None;
        let mut state = reply::Reply::default();
        let mut source = Arc::<RouterSource>::default();
        if let Some(readings) = &readings {
            self.disabler.begin(readings);
        }
        loop {
            if self.router.has_former_key() {
                key_fault = self.copier.install_key(self.router, &mut session).await?;
            }
            state = look(&mut session, state).await?;
            if !state.is_same {
                source = Arc::new(RouterSource::of(&state, self.router.kind));
            }
            if let Some(readings) = &mut readings {
                let handles = &self.copier.handles;
                self.disabler
                    .survey(&mut session, &state, &source, readings, handles)
                    .await?;
                readings.note(Arc::clone(&source.source)).await?;
            }
            self.name_devices(&mut session, &state).await?;
            let has_settled_leases = match &mut self.leases {
                Some(leases) => leases.read(&state).await?,
                None => true,
            };
            let is_settled = has_settled_leases && readings.iter().all(Readings::is_confirmed);
            if self.hosts.is_none() {
                publish::until_read(&self.entries).await;
            }
            let next = Instant::now() + if is_settled { INTERVAL } else { STEADY_TIME };
            // What the router has said about each newest file; it is asked again after each state.
            let (mut of_hosts, mut of_names, mut of_reservations, mut of_servers) =
                (None, None, None, None);
            let mut of_records = None;
            while Instant::now() < next || of_hosts.is_none() {
                // The files below are at least as new, so they have the rows that replace these entries.
                let outdated = readings.as_ref().map(|readings| {
                    let keys = Arc::clone(&readings.outdated().borrow());
                    (readings, keys)
                });
                let (revision, hosts) = self.hosts().await?;
                let mut refusal = hosts
                    .deliver(&mut session, &state.sums, &mut of_hosts)
                    .await?;
                // `router add` reads the completed names as soon as the report has the revision.
                let rendered = self.render(revision, &hosts, &state, &source).await?;
                if refusal.is_none() {
                    self.report.send_if_modified(|it| {
                        replace(&mut it.revision, revision.get()) != revision.get()
                    });
                }
                self.reserve(&mut session, &state, &mut of_reservations)
                    .await?;
                if let Some(names) = self.names().await? {
                    refusal = refusal.or(names
                        .deliver(&mut session, &state.sums, &mut of_names)
                        .await?);
                }
                if let Some(servers) = &rendered.servers {
                    refusal = refusal.or(servers
                        .deliver(&mut session, &state.sums, &mut of_servers)
                        .await?);
                }
                let mut disabling = Outcome::Idle;
                if let (Some((readings, keys)), None) = (outdated, &refusal) {
                    disabling = self
                        .disable(&mut session, &state, &rendered, readings, keys)
                        .await?;
                }
                if disabling == Outcome::Changed {
                    sleep(PAUSE).await;
                    break;
                }
                let rejection = self
                    .deliver_records(&mut session, &state, &rendered, &mut of_records, disabling)
                    .await?;
                match refusal
                    .map(|detail| Failure::new(Fault::TooLarge, detail))
                    .or(rejection)
                    .or_else(|| key_fault.clone())
                {
                    Some(failure) => self.show(failure.fault, failure.detail),
                    None => self.show(Fault::None, self.warning(&state)),
                }
                sleep(PAUSE).await;
                let is_due = self.comparer.copied_records() == CopiedRecords::Due;
                if is_due || disabling == Outcome::Soon {
                    self.change(next.min(Instant::now() + OFFER_INTERVAL)).await;
                } else {
                    self.change(next).await;
                }
            }
        }
    }

    /// Gives a router that serves no DHCP the lease file for its LuCI. One that lacks memory for it still needs its hosts.
    async fn name_devices(
        &mut self,
        session: &mut Session,
        state: &reply::Reply,
    ) -> Result<(), Failure> {
        let mut count = None;
        if state.lease_file == Some(LeaseFileUse::Free) {
            let delivery = self.devices.deliver(session, state).await?;
            count = delivery.refusal.is_none().then_some(delivery.count);
        }
        self.report
            .send_if_modified(|copy| replace(&mut copy.devices, count) != count);
        Ok(())
    }

    /// Has the router disable the entries with the `outdated` keys, and take the records that replace them.
    async fn disable(
        &mut self,
        session: &mut Session,
        state: &reply::Reply,
        rendered: &records::Rendered,
        readings: &Readings,
        outdated: Arc<BTreeSet<String>>,
    ) -> Result<Outcome, Failure> {
        let handles = &self.copier.handles;
        let Some(plan) = self.disabler.plan(outdated, readings, handles).await? else {
            return Ok(Outcome::Idle);
        };
        let settings = plan.settings_after(&state.settings);
        let records = self.records_for(rendered, settings).await?;
        self.disabler
            .send(&plan, &records, session, readings, handles)
            .await
    }

    /// Waits for something that may change a file, at most until `end`.
    async fn change(&mut self, end: Instant) {
        let leases = async {
            match &mut self.leases {
                Some(leases) => leases.changed().await,
                None => pending().await,
            }
        };
        tokio::select! {
            Ok(()) = self.applied.changed() => {}
            Ok(()) = self.own.changed() => {}
            Ok(()) = self.entries.changed() => {}
            () = leases => {}
            () = sleep_until(end) => {}
        }
    }

    /// The newest hosts, and their revision.
    async fn hosts(&mut self) -> Result<(Revision, Arc<Offer>), Failure> {
        let own = self.own.borrow_and_update().clone();
        let shared = Arc::clone(&self.applied.borrow_and_update().projection);
        let served = shared.served(&own);
        let entries = self.entries.borrow_and_update().clone();
        let revision = served.revision();
        let key = (revision, served.serial_offset(), entries.clone());
        if let Some((_, offer)) = self.hosts.take().filter(|(made_for, _)| *made_for == key) {
            return Ok((revision, Arc::clone(&self.hosts.insert((key, offer)).1)));
        }
        let Handles {
            peers,
            cluster,
            work,
            ..
        } = &self.copier.handles;
        let (lineage, site) = (
            peers.lineage().unwrap_or(*cluster),
            self.router.site.clone(),
        );
        let render = move || Offer::of_hosts(&served, site.as_ref(), &entries, lineage);
        let offer = Arc::new(run_blocking(*work, render).await?);
        self.hosts = Some((key, Arc::clone(&offer)));
        Ok((revision, offer))
    }

    /// Sends the reservations to a router that reads them, and reports their state and its options for DHCP. `last` is as for [`Offer::deliver`].
    async fn reserve(
        &self,
        session: &mut Session,
        state: &reply::Reply,
        last: &mut Option<(String, Option<String>)>,
    ) -> Result<(), Failure> {
        let mut now = None;
        if !state.dhcp.is_empty() {
            let (text, routes) = (state.dhcp.clone(), state.routes.clone());
            let shown = self.copier.leases.as_ref().map(|it| it.shown());
            let leases = shown.map(|it| Arc::clone(&it.borrow().names));
            let (leases, name) = (leases.unwrap_or_default(), self.router.name.clone());
            let applied = Arc::clone(&self.applied.borrow());
            let hosts = Arc::clone(&applied.projection);
            let (handles, site) = (&self.copier.handles, self.router.site.clone());
            let lineage = handles.peers.lineage().unwrap_or(handles.cluster);
            let revision = hosts.revision();
            let is_openwrt = self.router.kind == RouterKind::OpenWrt;
            let serves_dhcpv6 = state.ipv6.odhcpd_serves_dhcpv6();
            let entries = self.entries.borrow().clone();
            let find = move || {
                let server = Server {
                    name: &name,
                    site: site.as_ref(),
                    settings: DhcpSettings::parse(&text, &routes)
                        .on_openwrt(is_openwrt)
                        .beside_odhcpd(serves_dhcpv6),
                    leases: &leases,
                };
                let all = server.reservations_beside(&hosts, &entries);
                let order = format!("{lineage} {revision}");
                let offer = Offer::new("reservations", all.text.clone().into_bytes(), &order);
                (offer, report(&server, all, &applied))
            };
            let (offer, mut file) = run_blocking(handles.work, find).await?;
            file.is_unread = !state.reserves || file.settings.is_empty();
            file.needs_restart = state.needs_restart;
            let refusal = match state.reserves {
                true => offer.deliver(session, &state.sums, last).await?,
                false => None,
            };
            let problem = refusal.map(|it| format!("it {it}"));
            now = Some(with_result(file, revision.get(), problem));
        }
        self.report
            .send_if_modified(|it| replace(&mut it.reservations, now.clone()) != now);
        let options = match state.cut {
            None => state.ipv6.dhcp_options(&state.settings),
            Some(_) => None,
        };
        self.report
            .send_if_modified(|it| replace(&mut it.dhcp_options, options.clone()) != options);
        let has_all = state.cut.is_none() && state.settings.is_on(Switch::NoResolv);
        let upstream = state.settings.servers().filter(|_| has_all);
        let upstream = Vec::from_iter(
            upstream
                .take(UPSTREAM_SERVERS_MAX)
                .map(|it| it.ip().to_string()),
        );
        self.report
            .send_if_modified(|it| replace(&mut it.upstream_servers, upstream.clone()) != upstream);

        let ipv6 = state.ipv6.addresses();
        self.report
            .send_if_modified(|copy| replace(&mut copy.ipv6_addresses, ipv6.clone()) != ipv6);
        Ok(())
    }

    /// The second file; `None` until the leases are known.
    async fn names(&mut self) -> Result<Option<Offer>, Failure> {
        let entries = self.entries.borrow().clone();
        let text = match &mut self.leases {
            Some(leases) => leases.exchange(entries).await?,
            None => Some(leases::Names::default().file()),
        };
        Ok(text.map(|text| Offer::new("names", text.into_bytes(), "")))
    }

    fn warning(&self, state: &reply::Reply) -> String {
        let node = &self.copier.handles.members.own.name;
        if let Some(file) = &state.cut {
            return format!(
                "its file {file} is not read whole, so own reservations there are not known; the limit is 256 KiB, and 512 KiB for \
                 all: give each block list a file of its own"
            );
        }
        match &self.leases {
            _ if state.is_unsaved => {
                "it cannot save the hosts for a reboot; check that its flash is writable".to_owned()
            }
            Some(leases) => leases.warning().cloned().unwrap_or_default(),
            None => format!(
                "it shares no names of DHCP devices; add the line `[leases]` to node.toml on {node}, and restart that node"
            ),
        }
    }

    fn show(&self, fault: Fault, detail: String) {
        let last = self.report.borrow().clone();
        if fault != last.fault() {
            let router = &self.router.name;
            match fault {
                Fault::None => tracing::info!(router, "the router gets its copy again"),
                // A step of `router add`.
                Fault::NotInstalled => {}
                _ => tracing::warn!(router, "the router {detail}"),
            }
        }
        let leases = self.leases.as_ref().map_or(0, RouterLeases::count);
        let now = RouterCopy {
            leases: u32::try_from(leases).unwrap_or(u32::MAX),
            lease_limits: self.leases.as_ref().and_then(RouterLeases::limits),
            takes_records: matches!(
                self.comparer.copied_records(),
                CopiedRecords::At(_) | CopiedRecords::Due
            ),
            fault: fault.into(),
            detail,
            ..last
        };
        self.report
            .send_if_modified(|it| replace(it, now.clone()) != now);
    }
}

/// The present state of the router. `last` is the previous one of this session.
async fn look(session: &mut Session, last: reply::Reply) -> Result<reply::Reply, Failure> {
    let reply = session.ask(b"look\n").await?;
    if reply.is_same {
        return Ok(reply::Reply {
            time: reply.time,
            is_same: true,
            ..last
        });
    }
    // Before version 0.9, a receiver leaves out entries without saying so.
    if !reply.own_hosts.reports_gaps {
        return Err(Failure::new(
            Fault::Receiver,
            "has a receiver that is too old",
        ));
    }
    Ok(reply)
}

/// The most upstream servers in the report of a router.
const UPSTREAM_SERVERS_MAX: usize = 8;

impl Offer {
    fn new(verb: &str, bytes: Vec<u8>, order: &str) -> Self {
        let sum = hex(&sha256(&bytes));
        Self {
            request: format!("{verb} {} {sum} {order}\n", bytes.len()),
            order: order.to_owned(),
            sum,
            bytes,
        }
    }

    /// The hosts of `site` without their comments, and the aliases, which so survive a reboot, too. The receiver reads the
    /// first line. It has the last revision that affected the file, so all nodes make the same bytes.
    fn of_hosts(
        served: &Projection,
        site: Option<&Site>,
        entries: &ResolverEntries,
        lineage: ClusterId,
    ) -> Self {
        let options = RenderOptions::default();
        let order = format!("{lineage} {}", served.rendered(&options));
        let hosts = &served.for_resolver(site, entries);
        let mut bytes = format!("# router-hosts copy {order}\n").into_bytes();
        bytes.extend(hosts_formats::render::render(hosts, &options));
        for it in dns::routes::aliases(hosts, &ShortNames::default()) {
            bytes.extend(format!("{} {} {}\n", it.address, it.first, it.name).bytes());
        }
        Self::new("hosts", bytes, &order)
    }

    /// Sends the file, unless the router has it, and returns why it does not fit. `last` is the previous file of its kind
    /// since the state with `sums`, and its result.
    async fn deliver(
        &self,
        session: &mut Session,
        sums: &[String],
        last: &mut Option<(String, Option<String>)>,
    ) -> Result<Option<String>, Failure> {
        let end = match last {
            Some((sum, refusal)) if *sum == self.sum => return Ok(refusal.clone()),
            None if sums.contains(&self.sum) => End::Ok,
            _ => match session.ask(self.request.as_bytes()).await?.end {
                End::Send => session.ask(&self.bytes).await?.end,
                refused => refused,
            },
        };
        let refusal = match end {
            // Another node has sent a later revision, or writes now.
            End::Ok | End::Older => None,
            End::Full { medium, bytes_max } => Some(self.too_large(&medium, bytes_max)),
            other => return Err(Failure::unexpected(&other)),
        };
        *last = Some((self.sum.clone(), refusal.clone()));
        Ok(refusal)
    }

    /// The end of the sentence about a router that has no room for the file.
    fn too_large(&self, medium: &str, bytes_max: u64) -> String {
        format!(
            "has too little free {medium}: the file has {} KiB, and may have {}; the last one stays",
            self.bytes.len().div_ceil(1024),
            bytes_max / 1024
        )
    }
}

/// Time between two questions for the state and the leases.
const INTERVAL: Duration = Duration::from_secs(3);

/// The same while the leases change.
const STEADY_TIME: Duration = Duration::from_millis(200);

/// Time between two offers of records that wait for the next restart.
const OFFER_INTERVAL: Duration = Duration::from_millis(500);

/// The time for a removal, which waits up to 15 s for a running restart of dnsmasq, and then restarts it again.
const REMOVAL_TIME: Duration = Duration::from_secs(25);

/// The least time between two files.
const PAUSE: Duration = Duration::from_millis(100);
