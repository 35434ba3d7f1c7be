//! The faults of routers. A router has one alarm, whatever its fault is. An access point has only a warning.
//!
//! No remedy is a command alone: `router add` asks for a password, or prints settings that the user must enter.

use super::resolver::{Difference, unshared_fact};
use crate::remedy::command;
use crate::{AlarmKind, Code, Description, Remedy, Reporter};
use hosts::trust::Router;

/// A fault of the router that is the subject. `detail` is what the router does, as the end of a sentence.
#[derive(Clone, Debug, PartialEq)]
pub enum RouterFault {
    /// The router answers wrongly, or its copy cannot be written.
    Wrong {
        detail: String,
        row: Row,
        broken: Broken,
    },
    /// The router does not answer.
    Silent { detail: String },
    /// No node can look after the router.
    Unattended { detail: String, lack: Lack },
    /// The lease file of an access point cannot be written.
    AccessPointStale {
        detail: String,
        row: Row,
        broken: Broken,
    },
    /// No node can look after an access point.
    AccessPointUnattended { detail: String, lack: Lack },
    /// The router answers `names` otherwise than the cluster.
    NamesDiffer {
        /// Whether devices get wrong answers.
        is_wrong: bool,
        names: Vec<String>,
        difference: Difference,
    },
    /// The router does not get `names`, and answers them rightly from entries of its own.
    OwnEntries {
        names: Vec<String>,
        difference: Difference,
    },
    /// The router has `names` in its own files that the cluster and another resolver of its site lack.
    NamesUnshared {
        names: Vec<String>,
        /// The node that looks after it, if that does not follow it yet.
        follower: Option<String>,
    },
    /// The router lacks data of `names`, although it gets those names.
    NamesMissing {
        names: Vec<String>,
        difference: Difference,
    },
}

/// The arguments with which a router was added.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Row {
    /// Its address.
    pub address: String,
    /// Its kind.
    pub kind: String,
    /// Its site; may be empty.
    pub site: String,
}

/// The part of a router's connection that does not work.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Broken {
    /// It has another SSH host key.
    HostKey,
    /// The `node` that looks after it cannot reach its SSH server.
    Ssh { node: String, port: u32 },
    /// The same for an access point, which may also be off.
    Link { node: String, port: u32 },
    /// The lease file of an access point belongs to its DHCP server.
    Dhcp,
    /// The lease file of an access point is in flash.
    Flash,
    /// The copy does not fit.
    Space,
    /// Another part of the copy.
    Copy,
    /// It transfers the zones.
    Transfer,
    /// It forwards queries.
    Forwarding,
}

/// What the nodes lack to look after a router.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Lack {
    /// The address of the router in `[checks] allow`.
    Permission,
    /// A client of SSH.
    SshClient,
    /// No node of the router's site answers. `silent` is a member that has that site.
    Node { silent: Option<String> },
}

impl RouterFault {
    pub(crate) fn describe(&self, router: &str) -> Description {
        let failing = |code: Code, detail: &str, remedy: String| {
            let ends = format!("{router} answers like the cluster again.");
            code.degrades(
                format!("the router {router} {detail}"),
                Remedy::ByHand(remedy),
            )
            .advised(": ")
            .announces((AlarmKind::Router, "", Reporter::Leader), ends)
            .capitalized()
            .about(router)
        };
        let stale = |detail: &str, remedy: String| {
            let fact = format!("the access point {router} {detail}");
            Code::AccessPointStale
                .remarks(fact, Remedy::ByHand(remedy))
                .advised(": ")
        };
        match self {
            Self::AccessPointStale {
                detail,
                row,
                broken,
            } => stale(detail, broken.remedy(router, row)),
            Self::AccessPointUnattended { detail, lack } => stale(detail, lack.remedy().to_owned()),
            Self::Wrong {
                detail,
                row,
                broken,
            } => failing(Code::RouterWrong, detail, broken.remedy(router, row)),
            Self::Silent { detail } => {
                let remedy = format!(
                    "check its power, its link, and that its resolver runs and answers over UDP; if it is gone, run `{}`",
                    command(&["router", "remove", router, "--drop-names"])
                );
                failing(Code::RouterSilent, detail, remedy)
            }
            Self::Unattended { detail, lack } => {
                let silent = match lack {
                    Lack::Permission | Lack::SshClient => None,
                    Lack::Node { silent } => silent.as_deref(),
                };
                failing(Code::RouterUnattended, detail, lack.remedy().to_owned())
                    .following(AlarmKind::NodeSilent, silent)
            }
            Self::NamesDiffer {
                is_wrong,
                names,
                difference,
            } => difference
                .describe(names, &format!("the router {router}"), None)
                .degrading_if(*is_wrong),
            Self::OwnEntries { names, difference } => {
                let fact = format!(
                    "the router {router} answers {} only from its own settings, and would miss a change: {}",
                    names.join(", "),
                    difference.fact
                );
                let remedy = format!(
                    "keep those entries, and change them in both places; or {}",
                    difference.by_hand
                );
                Description {
                    names: names.clone(),
                    ..Code::NamesDiffer
                        .remarks(fact, Remedy::ByHand(remedy))
                        .advised("; ")
                }
            }
            Self::NamesUnshared { names, follower } => {
                let fact = unshared_fact(&format!("the router {router}"), names, None);
                let follow = command(&["dns", "follow", "--router", router]);
                let remedy = match follower {
                    Some(node) => format!("run `{follow}` as root on {node}"),
                    None => super::resolver::ADD_UNFOLLOWED.to_owned(),
                };
                Code::NamesUnshared
                    .remarks(fact, Remedy::ByHand(remedy))
                    .advised(": ")
            }
            Self::NamesMissing { names, difference } => {
                let ends = format!("{router} answers like the cluster again.");
                difference
                    .describe_missing(names, &format!("the router {router}"), None)
                    .announces((AlarmKind::Router, "", Reporter::Leader), ends)
                    .capitalized()
                    .about(router)
            }
        }
    }
}

/// The command that adds `router` again, perhaps with one more domain.
pub fn add_command(router: &Router, domain: Option<&str>) -> String {
    let address = match router.address.port() {
        53 => router.address.ip().to_string(),
        _ => router.address.to_string(),
    };
    let kind = router.kind.to_string();
    let mut words = vec!["router", "add", &address, "--kind", &kind];
    if let Some(site) = &router.site {
        words.extend(["--site", site.as_str()]);
    }
    for domain in router.domains.iter().map(String::as_str).chain(domain) {
        words.extend(["--domain", domain]);
    }
    command(&words)
}

impl Lack {
    const fn remedy(&self) -> &'static str {
        match self {
            Self::Permission => {
                "add its address there in the configuration of a node, and restart that node"
            }
            Self::SshClient => "install ssh or dbclient on the machine of a node of its site",
            Self::Node { .. } => {
                "start such a node, or remove the router and add it with the site of a node"
            }
        }
    }
}

impl Broken {
    fn remedy(
        &self,
        router: &str,
        Row {
            address,
            kind,
            site,
        }: &Row,
    ) -> String {
        let mut words = vec!["router", "add", address, "--kind", kind];
        if !site.is_empty() {
            words.extend(["--site", site]);
        }
        let add = command(&words);
        let remove = command(&["router", "remove", router]);
        match self {
            Self::HostKey => format!("if you have reset or replaced it, run `{add}` in a terminal"),
            Self::Link { node, port } => format!(
                "check its power, its link, and that {node} reaches its SSH port {port}; if it is gone, run `{remove}`"
            ),
            Self::Dhcp => format!("switch its DHCP server off, or run `{remove}`"),
            Self::Flash => "delete the `leasefile` option in its /etc/config/dhcp".to_owned(),
            Self::Ssh { node, port } => {
                format!("start its SSH server, and let {node} reach its port {port}")
            }
            Self::Space => "free memory and flash on it, or delete hosts".to_owned(),
            Self::Copy => format!("run `{add}`"),
            Self::Transfer => format!("give its Unbound the settings that `{add}` prints"),
            Self::Forwarding => format!(
                "give it the settings that `{add}` prints, check the resolvers to which it forwards, and empty its cache"
            ),
        }
    }
}
