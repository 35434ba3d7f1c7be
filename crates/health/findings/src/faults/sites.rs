//! Sites that no member has (ADR 54), and members outside the sites.

use crate::{Code, Description, Machine, Remedy};

/// A fault of the site that is the subject, unless the variant says otherwise.
#[derive(Clone, Debug, PartialEq)]
pub enum SiteFault {
    /// Only removed machines had the site.
    Vacant { hosts: usize, vacancy: Vacancy },
    /// No machine ever had the site.
    Unknown { hosts: usize, others: OtherSites },
    /// The node that is the subject lacks names that only sites have.
    NodeOutside {
        /// The node's site, which has no hosts; may be empty.
        site: String,
        first_name: String,
        other_names: usize,
    },
}

/// The sites of the members, beside one that no member has.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum OtherSites {
    /// No member has a site.
    None,
    /// No site has a similar name.
    Unlike,
    /// This site differs in few characters.
    Similar(String),
}

/// The removed machines that had a site or a virtual address.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Vacancy {
    /// For each machine: its name, and the name or id by which `cluster remove` finds its row.
    pub machines: Vec<(String, String)>,
    /// The member that can take over.
    pub heir: Option<Machine>,
}

impl SiteFault {
    pub(crate) fn describe(&self, subject: &str) -> Description {
        let without_node = |hosts: usize| {
            let plural = if hosts == 1 { "" } else { "s" };
            format!("no node has the site {subject} with its {hosts} host{plural}")
        };
        let set = format!("run `router-hosts config set site {subject}` on a machine");
        match self {
            Self::Vacant { hosts, vacancy } => {
                let fact = format!("{}, which {} had", without_node(*hosts), vacancy.names());
                let advice = format!("{set}, or {}", vacancy.forget());
                let remedy = match &vacancy.heir {
                    Some(heir) => heir.set_site(subject).noting(&vacancy.instead()),
                    None => Remedy::by_hand(&advice),
                };
                Code::SiteVacant
                    .degrades(fact, remedy)
                    .adding(format!(": {advice}"))
            }
            Self::Unknown { hosts, others } => {
                let remedy = match others {
                    OtherSites::None => set,
                    OtherSites::Unlike => format!("{set} there, or correct the name"),
                    OtherSites::Similar(site) => {
                        format!("correct the name if you mean {site}, or {set}")
                    }
                };
                Code::SiteUnknown
                    .remarks(without_node(*hosts), Remedy::ByHand(remedy))
                    .advised(": ")
            }
            Self::NodeOutside {
                site,
                first_name,
                other_names,
            } => {
                let mut fact = match &**site {
                    "" => format!("{subject} has no site, so it lacks {first_name}"),
                    site => format!(
                        "{subject} has the site {site} without hosts, so it lacks {first_name}"
                    ),
                };
                if *other_names > 0 {
                    fact += &format!(" and {}", hosts::counted(*other_names, "other name"));
                }
                let remedy = format!(
                    "run `router-hosts config set site SITE` on {subject}, or add an address without a site"
                );
                Code::SiteMissing
                    .remarks(fact, Remedy::ByHand(remedy))
                    .advised(": ")
            }
        }
    }
}

impl Vacancy {
    pub(super) fn names(&self) -> String {
        Vec::from_iter(self.machines.iter().map(|(name, _)| name.as_str())).join(" and ")
    }

    /// The commands that delete the rows of the machines.
    pub(super) fn forget(&self) -> String {
        let commands = self
            .machines
            .iter()
            .map(|(_, row)| format!("`router-hosts cluster remove {row}`"));
        format!("forget it with {}", Vec::from_iter(commands).join(" and "))
    }

    pub(super) fn instead(&self) -> String {
        format!("if it is no longer needed, {} instead", self.forget())
    }
}
