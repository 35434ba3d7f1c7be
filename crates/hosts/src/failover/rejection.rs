//! Why a change of policies or verdicts is rejected.

use thiserror::Error;

use crate::limits::{
    HOST_LISTS_MAX, POLICY_HOSTS_MAX, POLICY_NAME_HOSTS_MAX, PROBES_PER_SECOND_MAX, TARGETS_MAX,
};
use crate::value::{Address, Hostname};

/// Why a change of policies or verdicts is rejected.
#[derive(Clone, PartialEq, Eq, Debug, Error)]
pub enum FailoverRejection {
    /// No host of the name, or of the name and the site, has a priority.
    #[error("{name} is not a failover name, or not in this site: list them with `failover show`")]
    UnknownName { name: Hostname },
    /// No host at the address has a priority.
    #[error("no failover name has the address {address}: list them with `failover show`")]
    UnknownAddress { address: Address },
    /// No address of a host name is in a failover name.
    #[error(
        "{name} is no host with an address of a failover name: list the addresses with `failover show`"
    )]
    UnknownMachine { name: Hostname },
    /// A failover name has no address of a machine.
    #[error(
        "{machine} is not among the addresses of {name}: list them with `failover show {name}`"
    )]
    NotListed {
        name: Hostname,
        machine: super::Machine,
    },
    /// The name has an enabled host without a policy that the command omits.
    #[error(
        "{name} also has the address {address}: add it to the addresses of the name, or delete that host"
    )]
    OtherAddress { name: Hostname, address: Address },
    /// The host of an address belongs to another site, or to none, and cannot be in a second list.
    #[error(
        "other sites use the host {address} {name}, and an address with --stay or --elected can be in only one list: \
         give the command the site of that host, or no site if the host has none"
    )]
    OtherSite { name: Hostname, address: Address },
    /// The change needs a host in one list, and it is in several.
    #[error(
        "the host {address} {name} is in the lists of several sites, and this needs a host in one: take it out of the \
         others with `failover set --site`, or end the failover at all sites"
    )]
    SeveralLists { name: Hostname, address: Address },
    /// The name is an alias of an enabled host, which would always be in the answer.
    #[error("{name} is an alias of the host {address} {hostname}: remove the alias from that host")]
    Alias {
        name: Hostname,
        address: Address,
        hostname: Hostname,
    },
    /// One host of the name has an alias that another lacks. It would not resolve while its host is hidden.
    #[error(
        "the host {address} {name} has the alias {alias}, which would not resolve while {name} has another address: \
         make {alias} a host of its own, or give all hosts of {name} the same aliases"
    )]
    DifferentAliases {
        name: Hostname,
        address: Address,
        alias: Hostname,
    },
    /// A name would lose its last healthy address, or its last address.
    #[error(
        "{name} has no other healthy address than {address}, which would be drained: add or resume another one first"
    )]
    LastAddress { name: Hostname, address: Address },
    /// The address of a target is unspecified, link-local, multicast or broadcast.
    #[error(
        "{address} cannot be checked, because it is an unspecified, link-local, multicast or broadcast address: give \
         the address of one machine"
    )]
    InvalidTarget { address: Address },
    /// The change adds a target, and the caller is no admin.
    #[error("this adds a check of {address}, which needs the admin role")]
    NeedsAdmin { address: Address },
    /// The caller of a verdict is no node.
    #[error("only nodes decide on verdicts")]
    NeedsNode,
    /// The target of a verdict is gone, or has got another verdict, since the change was decided.
    #[error("the check or the verdict of {address} has changed since this was decided")]
    Outdated { address: Address },
    /// A name with a policy would have too many hosts.
    #[error(
        "{name} has a site or failover, and would belong to more than {POLICY_NAME_HOSTS_MAX} hosts: delete some"
    )]
    TooManyAddresses { name: Hostname },
    /// The list has another version than the caller has read, or is gone.
    #[error("the failover of {name} has changed since it was read")]
    ListChanged { name: Hostname },
    /// The list that the caller wants to create exists.
    #[error("{name} has this failover list already")]
    ListExists { name: Hostname },
    /// Another site stays on the addresses without a site. No event can keep it there while one list returns.
    #[error(
        "another site answers {name} with the addresses without a site, and would return, too: return all sites, or \
         that one first"
    )]
    OtherSiteReturns { name: Hostname },
    /// Another limit would be exceeded.
    #[error(transparent)]
    Limit(FailoverLimit),
}

/// A limit of policies.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Error)]
pub enum FailoverLimit {
    /// The number of hosts with a policy.
    #[error("more than {POLICY_HOSTS_MAX} hosts would have a site or failover: delete some")]
    Hosts,
    /// The number of lists of one host.
    #[error(
        "an address would be in more than {HOST_LISTS_MAX} lists of its name: let some sites use the list without a site"
    )]
    Lists,
    /// The number of targets.
    #[error(
        "there would be more than {TARGETS_MAX} checked targets: delete some, or let names share one TCP check"
    )]
    Targets,
    /// The rate of probes.
    #[error(
        "a node would send more than {PROBES_PER_SECOND_MAX} probes per second: use longer intervals"
    )]
    Probes,
}

impl FailoverRejection {
    /// The reason code, stable across versions.
    pub const fn reason(&self) -> &'static str {
        match self {
            Self::UnknownName { .. }
            | Self::UnknownAddress { .. }
            | Self::NotListed { .. }
            | Self::UnknownMachine { .. } => "NO_FAILOVER",
            Self::OtherAddress { .. } | Self::Alias { .. } => "OTHER_ADDRESS",
            Self::OtherSite { .. } | Self::SeveralLists { .. } | Self::OtherSiteReturns { .. } => {
                "OTHER_SITE"
            }
            Self::ListChanged { .. } => "VERSION_MISMATCH",
            Self::ListExists { .. } => "FAILOVER_EXISTS",
            Self::DifferentAliases { .. } => "DIFFERENT_ALIASES",
            Self::LastAddress { .. } => "LAST_ADDRESS",
            Self::InvalidTarget { .. } => "INVALID_TARGET",
            Self::NeedsAdmin { .. } | Self::NeedsNode => "PERMISSION_DENIED",
            Self::Outdated { .. } => "MOVED",
            Self::TooManyAddresses { .. } | Self::Limit(_) => "FAILOVER_LIMIT",
        }
    }
}
