//! A router, with what the node that looks after it has found.

use super::{ResolverState, RouterCheck, some};
use crate::comparison::ComparedName;
use crate::table::{Table, or};
use diagnosis::dns::{Evidence, is_wrong, router_now};
use findings::{Doubt, listed};
use hosts::counted;
use hosts::trust::RouterKind;
use proto::{DifferenceCause, cluster as pb};
use serde::Serialize;

/// A resolver outside the cluster that devices ask, or an access point.
#[derive(Serialize, Clone, PartialEq, Eq, Debug, Default, utoipa::ToSchema)]
pub struct RouterState {
    /// Its name.
    pub name: String,
    /// Its IP address, with a port if its DNS port is not 53.
    pub address: String,
    /// `openwrt`, `dnsmasq`, `opnsense`, `pfsense`, `unifi`, `routeros`, `other` or `access-point`.
    pub kind: String,
    /// Its site.
    pub site: Option<String>,
    /// The domains that it transfers or forwards.
    pub domains: Vec<String>,
    /// The node that looks after it.
    pub node: Option<String>,
    /// `right`, `wrong`, `silent`, `unchecked` or `unknown`.
    #[schema(value_type = String)]
    pub state: RouterCheck,
    /// The state in a few words, as in the column DNS.
    pub summary: String,
    /// Whether it has been right, and a check of a change or of all names is still running.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    #[schema(required = false)]
    pub is_checking: bool,
    /// Whether it is `wrong` only because it lacks names outside its domains.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    #[schema(required = false)]
    pub is_right_in_domains: bool,
    /// Unless it is right: what it does, as the end of a sentence.
    pub detail: Option<String>,
    /// How long that node has found it in this state; 0 if only single names are wrong.
    pub seconds: u64,
    /// The newest revision whose check has ended.
    pub answered_revision: u64,
    /// The host that it has answered rightly last.
    pub answered_host: Option<String>,
    /// Its copy of the hosts file, or the lease file of an access point.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub copy: Option<RouterCopy>,
    /// At most 16 names that it answers otherwise than the cluster.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub differences: Vec<ComparedName>,
}

/// The copy of the hosts file on a router.
#[derive(Serialize, Clone, PartialEq, Eq, Debug, utoipa::ToSchema)]
pub struct RouterCopy {
    /// The revision of the file; 0 if there is none, or it is unknown.
    pub revision: u64,
    /// The leases that the router has sent.
    pub leases: u32,
    /// The devices that it has got for LuCI; absent if it gets none, as when it serves DHCP.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub devices: Option<u32>,
    /// Whether it is known to get wildcards and other records, too.
    #[serde(skip)]
    pub takes_records: bool,
    /// Why the copy gets no changes, as a code such as `HOST_KEY_CHANGED`.
    pub fault: Option<&'static str>,
    /// What does not prevent changes, such as leases that are left out.
    pub warning: Option<String>,
    /// The DNS servers that its DHCP server gives to devices; empty if it names only itself. Null if it serves no DHCP, or
    /// if its options are unknown.
    pub dhcp_dns_servers: Option<Vec<String>>,
}

/// Whether a router answers a change.
#[derive(Serialize, Clone, PartialEq, Eq, Debug, utoipa::ToSchema)]
pub struct RouterAnswer {
    /// Its name.
    pub name: String,
    /// The result of its check.
    pub state: ResolverState,
    /// What it does, if that is wrong.
    pub problem: Option<String>,
}

impl RouterState {
    /// The warning about its copy, after its name.
    pub fn warning(&self) -> Option<String> {
        let warning = self.copy.as_ref()?.warning.as_ref()?;
        Some(format!("router {}: {warning}", self.name))
    }

    /// Whether it is no resolver.
    pub fn is_access_point(&self) -> bool {
        RouterKind::parse(&self.kind) == Some(RouterKind::AccessPoint)
    }

    /// What LuCI gets, for a table. The state of an access point is that of these names.
    fn device_names(&self) -> String {
        if self.is_access_point() && self.state != RouterCheck::Right {
            return self.summary.clone();
        }
        let devices = self.copy.as_ref().and_then(|copy| copy.devices);
        or(devices.map(|count| counted(count, "device")), "")
    }

    /// The router, unless it is an access point.
    fn as_resolver(&self) -> Option<&Self> {
        (!self.is_access_point()).then_some(self)
    }

    /// A row for each router.
    pub fn table(routers: &[Self]) -> Table<'_, Self> {
        Table::of(routers)
            .fixed("ROUTER", |it| &it.name)
            // By default, the address is also the name.
            .spare("ADDRESS", |it| {
                or(Some(&it.address).filter(|ip| **ip != it.name), "")
            })
            .fixed("KIND", |it| &it.kind)
            .fixed("SITE", |it| or(it.site.as_ref(), ""))
            .fixed("NODE", |it| or(it.node.as_ref(), "-"))
            .flowing("DNS", |router| {
                or(router.as_resolver().map(|router| &router.summary), "")
            })
            .spare("LEASES", |router| {
                let copy = router.as_resolver().and_then(|router| router.copy.as_ref());
                or(copy.map(|copy| copy.leases), "")
            })
            .fixed("LUCI", Self::device_names)
            .without_empty_columns()
    }
}

impl From<pb::Router> for RouterState {
    fn from(message: pb::Router) -> Self {
        use pb::router_report::State;
        let now = router_now(&message);
        let report = message.report.unwrap_or_default();
        let has_pending_name = report.differences.iter().any(|name| name.is_pending);
        let is_right_in_domains = !now.is_seen()
            && !message.domains.is_empty()
            && report.state() == State::Right
            && report.differences.iter().all(|name| {
                !is_wrong(name) || DifferenceCause::from(&*name.cause) == DifferenceCause::NotServed
            });
        let mut router = Self {
            is_right_in_domains,
            summary: String::new(),
            is_checking: now.is_seen() && (report.is_checking || has_pending_name),
            name: message.name,
            address: message.address,
            kind: message.kind,
            site: some(message.site),
            domains: message.domains,
            node: some(message.node),
            state: match State::try_from(report.state) {
                Ok(State::Right) => RouterCheck::Right,
                Ok(State::Wrong) => RouterCheck::Wrong,
                Ok(State::Silent) => RouterCheck::Silent,
                Ok(State::Unchecked) => RouterCheck::Unchecked,
                Err(_) => RouterCheck::Unknown,
            },
            detail: some(report.detail),
            seconds: report.seconds,
            answered_revision: report.answered_revision,
            answered_host: some(report.answered_host),
            copy: report.copy.map(RouterCopy::from),
            differences: report.differences.into_iter().map(Into::into).collect(),
        };

        router.summary = match router.state {
            RouterCheck::Wrong | RouterCheck::Silent => {
                format!("{} for {} s", router.state, router.seconds)
            }
            _ if router.is_checking => "checking".to_owned(),
            state => state.to_string(),
        };
        if let Evidence::Failed(Doubt::RouterNames(_, names)) = now {
            router.state = RouterCheck::Wrong;
            router.seconds = 0;
            router.detail = Some(format!("gives wrong answers for {}", listed(&names)));
            "differs".clone_into(&mut router.summary);
        }
        router
    }
}

impl From<pb::RouterCopy> for RouterCopy {
    fn from(message: pb::RouterCopy) -> Self {
        let fault = pb::router_copy::Fault::try_from(message.fault);
        let code = fault.map_or("UNKNOWN", |it| {
            it.as_str_name().trim_start_matches("FAULT_")
        });
        Self {
            dhcp_dns_servers: message.dhcp_options.clone().map(|it| it.dns_servers),
            revision: message.revision,
            leases: message.leases,
            devices: message.devices,
            takes_records: message.takes_records,
            fault: (message.fault != 0).then_some(code),
            warning: some(message.detail).filter(|_| message.fault == 0),
        }
    }
}

impl From<pb::PublishOutcome> for RouterAnswer {
    fn from(message: pb::PublishOutcome) -> Self {
        Self {
            name: message.name,
            state: ResolverState::after_wait(message.resolver).unwrap_or(ResolverState::Unknown),
            problem: some(message.problem),
        }
    }
}
