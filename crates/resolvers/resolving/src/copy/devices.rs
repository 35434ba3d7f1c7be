//! Sends an OpenWrt without a DHCP server the lease file from which its LuCI names devices. An access point gets nothing else.

use super::reply::{LeaseFileUse, Reply};
use super::session::{Failure, Login, Retry, Session};
use super::{Copier, INTERVAL, Offer, STEADY_TIME, look};
use crate::leases::Shown;
use hosts::Revision;
use hosts::trust::Router;
use leases::Devices;
use proto::cluster::RouterCopy;
use proto::cluster::router_copy::Fault;
use raft_store::blocking::run_blocking;
use std::convert::Infallible;
use std::sync::Arc;
use tokio::sync::watch;
use tokio::time::{Instant, sleep};

/// The lease file of one router.
pub(super) struct DeviceFile<'a> {
    copier: &'a Copier,
    router: &'a Router,
    /// `None` without `[leases]`.
    leases: Option<watch::Receiver<Shown>>,
    last: Option<Arc<Rendered>>,
}

struct Rendered {
    revision: Revision,
    /// The version of the leases.
    version: Option<u64>,
    offer: Offer,
    count: u32,
}

/// The newest file, which the router has been offered.
pub(super) struct Delivery {
    revision: Revision,
    pub(super) count: u32,
    /// Whether the router had it at its last reply.
    is_confirmed: bool,
    /// Why the file does not fit.
    pub(super) refusal: Option<String>,
}

impl<'a> DeviceFile<'a> {
    pub(super) fn new(copier: &'a Copier, router: &'a Router) -> Self {
        Self {
            copier,
            router,
            leases: copier.leases.as_ref().map(|leases| leases.shown()),
            last: None,
        }
    }

    /// Sends the file, unless the router has it in this `state`.
    pub(super) async fn deliver(
        &mut self,
        session: &mut Session,
        state: &Reply,
    ) -> Result<Delivery, Failure> {
        let file = self.render().await?;
        Ok(Delivery {
            revision: file.revision,
            count: file.count,
            is_confirmed: state.sums.contains(&file.offer.sum),
            refusal: file.offer.deliver(session, &state.sums, &mut None).await?,
        })
    }

    async fn render(&mut self) -> Result<Arc<Rendered>, Failure> {
        let handles = &self.copier.handles;
        let hosts = Arc::clone(&handles.applied.borrow().projection);
        let shown = self.leases.as_ref().map(|leases| leases.borrow().clone());
        let revision = hosts.revision();
        let version = shown.as_ref().map(|shown| shown.version);
        if let Some(last) = &self.last
            && (last.revision, last.version) == (revision, version)
        {
            return Ok(Arc::clone(last));
        }

        let site = self.router.site.clone();
        let render = move || {
            let names = shown.map(|shown| shown.names).unwrap_or_default();
            let Devices { text, count } = Devices::of(&hosts, names.grants(), site.as_ref());
            Arc::new(Rendered {
                revision,
                version,
                offer: Offer::new("devices", text.into_bytes(), ""),
                count: u32::try_from(count).unwrap_or(u32::MAX),
            })
        };
        let rendered = run_blocking(handles.work, render).await?;
        self.last = Some(Arc::clone(&rendered));
        Ok(rendered)
    }

    /// One session with an access point. Its `report` has a revision only once the access point has shown that file.
    async fn connect(
        &mut self,
        login: &mut Option<Login>,
        report: &watch::Sender<RouterCopy>,
    ) -> Result<Infallible, Failure> {
        let login = match login {
            Some(login) => login,
            None => login.insert(self.copier.login(self.router).await?),
        };
        let mut session = Session::open(login).await?;
        let mut state = Reply::default();
        let mut was_confirmed = true;
        loop {
            let mut fault = None;
            if self.router.has_former_key() {
                fault = self.copier.install_key(self.router, &mut session).await?;
            }
            state = look(&mut session, state).await?;

            let mut pause = INTERVAL;
            if let Some(obstacle) = obstacle(&state) {
                fault = Some(obstacle);
            } else {
                let delivery = self.deliver(&mut session, &state).await?;
                if delivery.is_confirmed {
                    report.send_modify(|copy| {
                        copy.revision = delivery.revision.get();
                        copy.devices = Some(delivery.count);
                    });
                } else if was_confirmed {
                    pause = STEADY_TIME;
                }
                was_confirmed = delivery.is_confirmed;
                let refusal = delivery.refusal;
                fault = refusal
                    .map(|why| Failure::new(Fault::TooLarge, why))
                    .or(fault);
            }
            self.show(report, fault);
            sleep(pause).await;
        }
    }

    fn show(&self, report: &watch::Sender<RouterCopy>, failure: Option<Failure>) {
        let Failure { fault, detail } =
            failure.unwrap_or_else(|| Failure::new(Fault::None, self.warning()));
        let last = report.borrow().fault();
        if fault != last {
            let access_point = &self.router.name;
            match fault {
                Fault::None => tracing::info!(access_point, "the access point gets its file again"),
                // A step of `router add`.
                Fault::NotInstalled => {}
                _ => tracing::warn!(access_point, "the access point {detail}"),
            }
        }
        report.send_modify(|copy| {
            copy.set_fault(fault);
            copy.detail = detail;
        });
    }

    fn warning(&self) -> String {
        if self.leases.is_some() {
            return String::new();
        }
        let node = &self.copier.handles.members.own.name;
        format!(
            "it gets only the reservations; add the line `[leases]` to node.toml on {node}, and restart that node"
        )
    }
}

impl Copier {
    /// Keeps the lease file of an `access_point` current until the future is dropped, and logs in again after each failure.
    pub(crate) async fn supply(
        &self,
        access_point: &Router,
        report: &watch::Sender<RouterCopy>,
    ) -> Infallible {
        let mut file = DeviceFile::new(self, access_point);
        let mut retry = Retry::default();
        loop {
            let began = Instant::now();
            let Err(failure) = file.connect(&mut retry.login, report).await;
            let pause = retry.after(failure.fault, began);
            file.show(report, Some(failure));
            sleep(pause).await;
        }
    }
}

/// Why an access point takes no lease file.
fn obstacle(state: &Reply) -> Option<Failure> {
    let (fault, detail) = match state.lease_file {
        Some(LeaseFileUse::Free) => return None,
        Some(LeaseFileUse::Dhcp) => (
            Fault::ServesDhcp,
            "serves DHCP, so it gets no names of other devices",
        ),
        Some(LeaseFileUse::Flash) => (
            Fault::LeasesInFlash,
            "has its lease file in flash, so it gets no names of devices",
        ),
        None => (
            Fault::Receiver,
            "has no /etc/config/dhcp, so its LuCI reads no lease file",
        ),
    };
    Some(Failure::new(fault, detail))
}
