//! The faults of one machine at a virtual address.

use crate::{AlarmKind, Code, Description, Machine, Obstacle, Remedy, Reporter};

/// A fault of the node that is the subject.
#[derive(Clone, Debug, PartialEq)]
pub enum VipMachineFault {
    /// The machine reports an obstacle.
    Blocked(Box<Blocked>),
    /// The machine answers fewer devices than `other`. The network may have no such devices.
    Narrower {
        address: String,
        holds: bool,
        other: String,
        why: Narrowness,
    },
    /// The resolver forwards in a loop. DHCP causes that when it gives the machines the DNS server of the devices.
    Loop {
        target: LoopTarget,
        machine: Machine,
    },
    /// The resolver gets no answers from its upstream server.
    NoPublicAnswers {
        /// Whether the machine holds a virtual IP, so that devices ask it.
        holds: bool,
        /// Whether another machine gets answers meanwhile. Otherwise the Internet may be down.
        is_own_fault: bool,
        /// Whether the resolver is stopped or hangs.
        is_resolver_silent: bool,
        /// The standbys of the site that get no answers either, and have no finding of their own.
        standbys: Vec<String>,
        /// The router that is an upstream server of the resolver, and answers no query.
        silent_router: Option<String>,
    },
}

/// An obstacle of one machine at one address.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Blocked {
    /// The machine.
    pub machine: Machine,
    /// The address; empty if the settings cannot be read.
    pub address: String,
    /// The second address; may be empty.
    pub ipv6: String,
    /// What the machine reports.
    pub obstacle: Obstacle,
    /// What follows from that.
    pub standing: Standing,
    /// Whether the resolver check finds the resolver stopped or hanging, which explains the obstacle.
    pub is_resolver_silent: bool,
}

/// What a machine with an obstacle does at its address.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Standing {
    /// It is not known.
    Unknown,
    /// It stands by, without a proof.
    Unproven,
    /// It cannot take the address.
    Unable,
    /// It holds the address although its rank is reduced, so no machine is better.
    HoldsAsBest,
    /// It holds the address, and its rank does not show the obstacle.
    Holds,
}

/// The setting by which a machine answers fewer devices than another one.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Narrowness {
    /// Its own address has a longer prefix.
    Prefix { own: u32, other: u32 },
    /// It has no own address in the network of the second address.
    NoOwnIpv6 { ipv6: String, interface: String },
    /// It has no default route.
    NoDefaultRoute,
    /// Its dnsmasq answers only its own networks.
    LocalService { interface: String },
}

/// Where a resolver forwards that gets its own queries back.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum LoopTarget {
    /// To this virtual address of its own machine.
    OwnAddress(String),
    /// To the node with this name, which forwards back.
    Member(String),
}

impl VipMachineFault {
    pub(crate) fn describe(&self, node: &str) -> Description {
        let alarm = (AlarmKind::Vip, node, Reporter::Leader);
        match self {
            Self::Blocked(blocked) => blocked.describe(node),
            Self::Narrower {
                address,
                holds,
                other,
                why,
            } => {
                let verb = if *holds { "answers" } else { "would answer" };
                let (setting, remedy) = why.setting_and_remedy();
                let fact =
                    format!("{node} {verb} fewer devices at {address} than {other} ({setting})");
                Code::VipNarrower
                    .remarks(fact, Remedy::ByHand(remedy))
                    .advised(": ")
            }
            Self::Loop { target, machine } => {
                let target = match target {
                    LoopTarget::OwnAddress(ip) => format!("its own virtual IP {ip}"),
                    LoopTarget::Member(name) => format!("{name}, which forwards back"),
                };
                let fact = format!(
                    "the resolver of {node} forwards to {target}, so public names can fail"
                );
                Code::VipLoop
                    .degrades(fact, machine.pin_upstream())
                    .advised(": ")
                    .announces(
                        alarm,
                        format!("The resolver of {node} forwards in no loop any more."),
                    )
                    .capitalized()
                    .about("loop")
            }
            Self::NoPublicAnswers {
                holds,
                is_own_fault,
                is_resolver_silent,
                standbys,
                silent_router,
            } => {
                let fact = if standbys.is_empty() {
                    format!("the resolver of {node} gets no answers from its upstream server")
                } else {
                    let mut nodes = vec![node];
                    nodes.extend(standbys.iter().map(String::as_str));
                    format!(
                        "the resolvers of {} get no answers from their upstream servers",
                        crate::listed(&nodes)
                    )
                };
                let described = if *is_own_fault {
                    let ends = format!(
                        "The resolver of {node} gets answers from its upstream server again."
                    );
                    Code::VipUpstream
                        .degrades(fact, Remedy::by_hand("check its settings and its route"))
                        .advised(": ")
                        .announces(alarm, ends)
                        .capitalized()
                        .about("upstream")
                } else if let Some(router) = silent_router
                    && !is_resolver_silent
                {
                    return Code::VipUpstream
                        .remarks(fact, Remedy::ByHand(format!("check the router {router}")))
                        .degrading_if(*holds)
                        .following(AlarmKind::Router, Some(router.as_str()));
                } else {
                    let remedy = Remedy::by_hand(
                        "check the connection to the Internet, and the upstream server",
                    );
                    Code::VipUpstream
                        .remarks(format!("{fact}: the Internet may be down"), remedy)
                        .degrading_if(*holds)
                };
                described.following(AlarmKind::ResolverWrong, is_resolver_silent.then_some(node))
            }
        }
    }
}

impl Blocked {
    fn describe(&self, node: &str) -> Description {
        let (obstacle, code, remedy) = (&self.obstacle, self.obstacle.code(), self.remedy(node));
        let address = match &*self.address {
            "" => "its virtual IPs",
            address => address,
        };
        let fact = match self.standing {
            Standing::Unknown => return code.remarks(format!("{node}: {obstacle}"), remedy),
            Standing::Unproven => {
                let fact = format!("{node} stands by for {address}, but {obstacle}");
                return code.remarks(fact, remedy).advised(": ");
            }
            Standing::Unable => format!("{node} cannot take {address}: {obstacle}"),
            Standing::HoldsAsBest => {
                format!("{node} holds {address}, but {obstacle}, and no machine is better")
            }
            Standing::Holds => format!("{node} holds {address}, but {obstacle}"),
        };
        let begins = if self.is_resolver_silent {
            format!("{fact}; {remedy}.")
        } else {
            format!("{fact}.")
        };
        let ends = format!("{node} can take {address} again.");
        code.degrades(fact, remedy)
            .raises((AlarmKind::Vip, node, Reporter::Node), begins, ends)
            .about(&self.address)
            .following(
                AlarmKind::ResolverWrong,
                self.is_resolver_silent.then_some(node),
            )
    }

    fn remedy(&self, node: &str) -> Remedy {
        let Self { address, ipv6, .. } = self;
        Remedy::ByHand(match &self.obstacle {
            _ if self.is_resolver_silent => format!("start the resolver of {node}"),
            Obstacle::ServiceStopped | Obstacle::ServiceHangs | Obstacle::ServiceOutdated => {
                return self.machine.restart_vip();
            }
            Obstacle::ServiceFails { .. } => {
                format!("correct that error on {node}; the log of the service has the details")
            }
            Obstacle::Lapsed | Obstacle::Leaving => return Remedy::Wait,
            Obstacle::AddressSilent { .. } => format!(
                "on {node}, let the resolver listen at all addresses (in a container: publish `53:53`), and let the \
                 firewall pass port 53 at {address}"
            ),
            Obstacle::Shared { .. } => {
                format!(
                    "if it runs your own keepalived, set up router-hosts there, which replaces that; otherwise give that device \
                     another address, and keep {address} out of the range of the DHCP server"
                )
            }
            Obstacle::Misrouted { .. } => {
                format!(
                    "on {node}, delete that route, or give its VPN or bridge addresses outside of the LAN"
                )
            }
            Obstacle::Ipv6Off { interface } => format!(
                "on {node}, set net.ipv6.conf.{interface}.disable_ipv6 to 0, also in /etc/sysctl.conf and /etc/sysctl.d"
            ),
            Obstacle::Deaf => format!("on {node}, {PERMIT_VRRP}"),
            Obstacle::Filtered { .. } => {
                format!("on {node}, {}", permit_before_rule(address, ipv6))
            }
            _ => format!("correct that on {node}"),
        })
    }
}

/// The remedy for [`Obstacle::Deaf`] on the machine itself.
pub const PERMIT_VRRP: &str =
    "permit IP protocol 112 to 224.0.0.18 in the firewall, as with `sudo ufw allow to 224.0.0.18`";

/// The remedy for [`Obstacle::Filtered`] on the machine itself. `ipv6` may be empty.
pub fn permit_before_rule(address: &str, ipv6: &str) -> String {
    let and = if ipv6.is_empty() { "" } else { " and " };
    format!("permit port 53 for the destination {address}{and}{ipv6} before that rule")
}

impl Narrowness {
    fn setting_and_remedy(&self) -> (String, String) {
        match self {
            Self::Prefix { own, other } => (
                format!("its own address has the prefix length /{own} instead of /{other}"),
                "give both the prefix length of the LAN".to_owned(),
            ),
            Self::NoOwnIpv6 { ipv6, interface } => (
                format!("it has no own address in the network of {ipv6}"),
                format!("give its {interface} one"),
            ),
            Self::NoDefaultRoute => (
                "without a default route, its answers reach no other network".to_owned(),
                "give it a default route".to_owned(),
            ),
            Self::LocalService { interface } => (
                "with `local-service`, its dnsmasq ignores other networks".to_owned(),
                format!(
                    "add `interface={interface}` to that dnsmasq and restart it (Pi-hole: the listening mode SINGLE), or limit both"
                ),
            ),
        }
    }
}
