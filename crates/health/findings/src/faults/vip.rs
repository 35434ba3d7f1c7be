//! The faults of a virtual address as a whole. Most share one alarm, which so stays open while one follows the other.

use super::sites::Vacancy;
use crate::remedy::command;
use crate::{AlarmKind, Code, Description, Machine, Remedy, Reporter};
use hosts::shell::Task;

/// A fault of the virtual address that is the subject.
#[derive(Clone, Debug, PartialEq)]
pub enum VipFault {
    /// No node holds it.
    Unheld,
    /// No node holds it, but a standby hears a holder.
    Stranger,
    /// These nodes all hold it.
    Holders(Vec<String>),
    /// It does not answer the standby `asker`.
    Unanswered {
        asker: String,
        holder: Option<String>,
        /// The second address; may be empty.
        ipv6: String,
        /// Whether the resolver of the holder is stopped or hangs.
        is_resolver_silent: bool,
    },
    /// It did not answer a standby, which has claimed it.
    Claimed {
        claimer: Machine,
        /// The machines of which one has held it before.
        earlier: Vec<String>,
        /// The second address; may be empty.
        ipv6: String,
    },
    /// A standby hears a holder, which must be one of the `silent` nodes.
    Kept {
        silent: Vec<String>,
        standby: String,
        /// Whether the standby has no fault. The holder then has a claim, or a service that hangs.
        is_standby_sound: bool,
    },
    /// It answers `asker` only over UDP. Devices repeat a query over TCP if its answer is too long for UDP.
    NoTcp { asker: String, holder: String },
    /// The `receiver` has missed advertisements. Neither machine can tell whose link is bad.
    Loss {
        percent: u32,
        sender: Option<String>,
        receiver: String,
    },
    /// A machine has another second address or id than the `model`. That explains claims, and several holders.
    OtherOptions(Box<OtherOptions>),
    /// Only one node can take it, although the machine `other` has a resolver.
    Alone {
        node: String,
        options: Options,
        other: Machine,
    },
    /// Two of its machines are in one LAN, and have different sites.
    Sites {
        holder: String,
        other: String,
        /// `None` if neither machine can change its site.
        change: Option<Box<SiteChange>>,
    },
    /// Only removed machines had it.
    Vacant { options: Options, vacancy: Vacancy },
}

/// The options of `vip add`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Options {
    /// The second address; may be empty.
    pub ipv6: String,
    /// The id of VRRP.
    pub router_id: u32,
    /// Whether the rank ignores the upstream server.
    pub no_upstream_check: bool,
    /// Whether the machine that gets the command has `--prefer`, which is a property of one machine.
    pub prefer: bool,
}

/// A machine whose options differ from those of the others.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OtherOptions {
    /// The machine that must change, and its options.
    pub wrong: (Machine, Options),
    /// The name of a node that is right, and its options.
    pub model: (String, Options),
    /// Another node that has claimed the address.
    pub claimer: Option<String>,
}

/// How two machines get the same site.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SiteChange {
    /// The machine that gets the site.
    pub machine: Machine,
    /// The site.
    pub site: String,
    /// The other machine, if it could give up its site instead.
    pub may_unset: Option<Machine>,
}

impl VipFault {
    pub(crate) fn describe(&self, address: &str) -> Description {
        let with_alarm = |described: Description, ends: String| {
            described
                .announces((AlarmKind::Vip, "", Reporter::Leader), ends)
                .about(address)
        };
        let degrades = |code: Code, fact, remedy: &str| {
            code.degrades(fact, Remedy::by_hand(remedy)).advised(": ")
        };
        let has_one_holder = format!("{address} has one holder again.");
        let answers_again = format!("{address} has one holder, and no machine misses its answers.");
        match self {
            Self::Unheld => {
                let fact = format!("{address} is held by no node, so devices get no answers");
                with_alarm(
                    degrades(Code::VipUnheld, fact, "see `router-hosts vip list`"),
                    has_one_holder,
                )
            }
            Self::Stranger => {
                let fact = format!(
                    "{address} is held by a machine that is no node, so devices may get old names"
                );
                let remedy = "run `router-hosts cluster leave` on a removed machine, or `router-hosts vip remove IP` on another one";
                with_alarm(degrades(Code::VipStranger, fact, remedy), has_one_holder)
            }
            Self::Holders(holders) => {
                let fact = format!("{address} is held by {}", holders.join(" and "));
                let remedy = "permit VRRP, IP protocol 112, in the firewall";
                with_alarm(degrades(Code::VipHolders, fact, remedy), has_one_holder)
            }
            Self::Unanswered {
                asker,
                holder,
                ipv6,
                is_resolver_silent,
            } => {
                let fact = format!("{address} does not answer {asker}");
                let remedy = check_the_way(holder.as_deref().unwrap_or("its holder"), asker, ipv6);
                let silent = holder.as_deref().filter(|_| *is_resolver_silent);
                with_alarm(degrades(Code::VipUnanswered, fact, &remedy), answers_again)
                    .following(AlarmKind::ResolverWrong, silent)
            }
            Self::Claimed {
                claimer,
                earlier,
                ipv6,
            } => with_alarm(claimed(address, claimer, earlier, ipv6), answers_again),
            // No alarm: the silent node has its own.
            Self::Kept {
                silent,
                standby,
                is_standby_sound,
            } => {
                let names = silent.join(" or ");
                let restart = format!("restart the router-hosts-vip service on {names}");
                if *is_standby_sound {
                    let fact = format!(
                        "{names} keeps {address} without its node, so devices may get old names"
                    );
                    return degrades(
                        Code::VipKept,
                        fact,
                        &format!("check the firewall of {standby}, then {restart}"),
                    );
                }
                let fact = format!(
                    "{names} keeps {address} while its node does not answer, so devices may get old names"
                );
                let remedy = format!(
                    "start that node, or repair the network to it; if the node cannot run, {restart}"
                );
                degrades(Code::VipKept, fact, &remedy)
            }
            Self::NoTcp { asker, holder } => {
                let fact =
                    format!("{address} does not answer {asker} over TCP, so long answers fail");
                let remedy = format!("permit TCP port 53 in the firewall of {holder}");
                with_alarm(degrades(Code::VipNoTcp, fact, &remedy), answers_again)
            }
            Self::Loss {
                percent,
                sender,
                receiver,
            } => {
                let sender = sender.as_deref().unwrap_or("the holder");
                let fact = format!(
                    "{percent} % of the packets from {sender} to {receiver} are lost, so devices may miss answers at {address}"
                );
                let ends = format!("{address} loses no packets between its machines any more.");
                with_alarm(
                    degrades(
                        Code::VipLoss,
                        fact,
                        "check the cables and the switch ports of both",
                    ),
                    ends,
                )
            }
            Self::OtherOptions(options) => {
                let ends = format!("The machines of {address} have the same options again.");
                with_alarm(options.describe(address), ends)
            }
            Self::Alone {
                node,
                options,
                other,
            } => Code::VipAlone
                .remarks(
                    format!("only {node} can take {address}"),
                    options.add_on(other, address),
                )
                .adding(format!(
                    ": run `{}` on another machine",
                    options.add_command(address)
                )),
            Self::Sites {
                holder,
                other,
                change,
            } => {
                let fact = format!(
                    "{holder} and {other} share {address} and have different sites, so a move changes the answers"
                );
                let remedy = match change {
                    Some(change) => change.remedy(),
                    None => Remedy::by_hand("give both the same site, or each its own address"),
                };
                Code::VipSites.remarks(fact, remedy).advised(": ")
            }
            Self::Vacant { options, vacancy } => {
                let fact = format!("no machine has {address}, which {} had", vacancy.names());
                let advice = format!(
                    "run `{}` on a machine, or {}",
                    options.add_command(address),
                    vacancy.forget()
                );
                let remedy = match &vacancy.heir {
                    Some(heir) => options.add_on(heir, address).noting(&vacancy.instead()),
                    None => Remedy::by_hand(&advice),
                };
                let described = Code::VipVacant
                    .degrades(fact, remedy)
                    .adding(format!(": {advice}"));
                with_alarm(described, format!("{address} has a machine again.")).capitalized()
            }
        }
    }
}

fn claimed(address: &str, claimer: &Machine, earlier: &[String], ipv6: &str) -> Description {
    let node = &claimer.name;
    let earlier = match earlier {
        [] => "the earlier holder".to_owned(),
        names => names.join(" or "),
    };
    let fact = format!("{node} took {address} because it got no answer there from {earlier}");
    let check = check_the_way(&earlier, node, ipv6);
    Code::VipClaimed
        .degrades(
            fact,
            claimer.restart_vip().noting(&format!("first {check}")),
        )
        .adding(format!(
            ": {check}, then restart the router-hosts-vip service on {node}"
        ))
}

/// The machine that asks cannot tell where its queries are lost.
fn check_the_way(holder: &str, asker: &str, ipv6: &str) -> String {
    let also = match ipv6 {
        "" => String::new(),
        ip => format!(", also for {ip}"),
    };
    format!(
        "check the firewall and the listening addresses of {holder}{also}, and the network between it and {asker}"
    )
}

impl Options {
    /// The options as arguments of `vip add` on any machine.
    pub fn arguments(&self, address: &str) -> Vec<String> {
        let mut words = vec!["vip", "add", address];
        if !self.ipv6.is_empty() {
            words.extend(["--ipv6", &self.ipv6]);
        }
        let id = self.router_id.to_string();
        let is_default_id = address.rsplit('.').next() == Some(&id);
        if self.router_id != 0 && !is_default_id {
            words.extend(["--router-id", &id]);
        }
        if self.no_upstream_check {
            words.push("--no-upstream-check");
        }
        words.into_iter().map(str::to_owned).collect()
    }

    fn add_command(&self, address: &str) -> String {
        command(&Vec::from_iter(
            self.arguments(address).iter().map(String::as_str),
        ))
    }

    pub(super) fn add_on(&self, machine: &Machine, address: &str) -> Remedy {
        let arguments = self.arguments(address);
        let mut words = Vec::from_iter(arguments.iter().map(String::as_str));
        if self.prefer {
            words.push("--prefer");
        }
        let achieve = format!("run `{} --dir DIR --no-service`", command(&words));
        machine.run(Task::RunAsRoot(&words), &achieve)
    }
}

impl OtherOptions {
    fn describe(&self, address: &str) -> Description {
        let ((machine, wrong), (model, right)) = (&self.wrong, &self.model);
        let differing = |options: &Options| match &*options.ipv6 {
            _ if wrong.ipv6 == right.ipv6 => format!("--router-id {}", options.router_id),
            "" => "no --ipv6".to_owned(),
            ip => format!("--ipv6 {ip}"),
        };
        let node = &machine.name;
        let fact = format!(
            "for {address}, {node} has {} and {model} has {}",
            differing(wrong),
            differing(right)
        );
        let corrected = Options {
            ipv6: right.ipv6.clone(),
            router_id: right.router_id,
            ..wrong.clone()
        };
        let mut remedy = corrected.add_on(machine, address);
        if let Some(claimer) = &self.claimer {
            remedy = remedy.noting(&format!(
                "then restart the router-hosts-vip service on {claimer}, which ends its claim"
            ));
        }
        Code::VipOptions.degrades(fact, remedy).advised(": ")
    }
}

impl SiteChange {
    fn remedy(&self) -> Remedy {
        let set = self.machine.set_site(&self.site);
        let Some(other) = &self.may_unset else {
            return set;
        };
        let unset = other.run(
            Task::RunAsRoot(&["config", "unset", "site"]),
            "remove the site",
        );
        set.noting(&format!("if you need no sites, {unset} instead"))
    }
}

/// The warning that all machines of a virtual IP have their own addresses from DHCP, with its remedy.
pub fn dhcp_warning(address: &str) -> String {
    format!(
        "{address} depends on DHCP, because each of its machines gets its own address that way. If the DHCP server starts \
         late after a power cut, devices can be without DNS for minutes. Set a static address in the network settings of \
         at least one machine; a static lease is not enough"
    )
}

/// The line with which dnsmasq announces only `server` as the IPv6 DNS server, or none. `tag` limits it to one network.
pub fn ipv6_dns_option(tag: Option<&str>, server: Option<&str>) -> String {
    let tag = tag.map(|tag| format!("tag:{tag},")).unwrap_or_default();
    let server = server.map(|ip| format!(",[{ip}]")).unwrap_or_default();
    format!("dhcp-option={tag}option6:dns-server{server}")
}
