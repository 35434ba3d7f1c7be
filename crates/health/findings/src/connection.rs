//! What a node knows about its resolver from its configuration. The remedies depend on it.

use crate::faults::resolver::FORWARD_ZONES;

/// The resolver of a node, as `dns connect` has recorded it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Connection {
    /// `None` if the configuration does not tell.
    pub kind: Option<ResolverKind>,
    /// Another program that has port 53, and forwards to the resolver. The node checks the answers of that program.
    pub front: Option<ResolverKind>,
    /// Whether the node delivers its files into a container. No service of the machine runs such a resolver.
    pub is_contained: bool,
    /// Why `dns connect` has left out the DNS port, and perhaps the resolver check.
    pub obstacle: Option<ConnectObstacle>,
}

impl Connection {
    /// The program that devices and the resolver check ask.
    pub fn asked(self) -> Option<ResolverKind> {
        self.front.or(self.kind)
    }

    /// The service that runs that program, if its name is known.
    pub fn service(self) -> Option<&'static str> {
        if self.is_contained || self.front.is_some() {
            return None;
        }
        self.kind?.service()
    }
}

/// The step that makes a resolver ask the DNS port; `None` if `dns connect` takes that step.
pub const fn manual_forwarding(kind: ResolverKind) -> Option<&'static str> {
    match kind {
        ResolverKind::Dnsmasq | ResolverKind::PiHole | ResolverKind::Unbound => None,
        ResolverKind::AdGuard => Some(
            "give AdGuard Home the upstream rule that `router-hosts dns connect` prints, and empty its cache; its DHCP server \
             needs a domain that is no zone of the node",
        ),
        ResolverKind::Other => Some(FORWARD_ZONES),
    }
}

/// The program that devices ask.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ResolverKind {
    /// dnsmasq, also on OpenWrt.
    Dnsmasq,
    /// Pi-hole.
    PiHole,
    /// Unbound.
    Unbound,
    /// AdGuard Home.
    AdGuard,
    /// A resolver that `dns connect` neither finds nor changes.
    Other,
}

impl ResolverKind {
    /// All kinds.
    pub const ALL: [Self; 5] = [
        Self::Dnsmasq,
        Self::PiHole,
        Self::Unbound,
        Self::AdGuard,
        Self::Other,
    ];

    /// The spelling in the configuration and on the wire.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Dnsmasq => "dnsmasq",
            Self::PiHole => "pihole",
            Self::Unbound => "unbound",
            Self::AdGuard => "adguard",
            Self::Other => "other",
        }
    }

    /// The name in a sentence about the program that devices ask.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Dnsmasq => "dnsmasq",
            Self::PiHole => "Pi-hole",
            Self::Unbound => "Unbound",
            Self::AdGuard => "AdGuard Home",
            Self::Other => "the program at port 53",
        }
    }

    /// Whether people run it to block ads.
    pub const fn blocks_ads(self) -> bool {
        matches!(self, Self::PiHole | Self::AdGuard)
    }

    /// The inverse of [`Self::as_str`].
    pub fn parse(text: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|kind| kind.as_str() == text)
    }

    /// The program that a hook of `dns connect` reloads. Versions before 0.7 have recorded the kind in no other way.
    pub fn of_hook(name: &str) -> Option<Self> {
        match name {
            "reload-dnsmasq" => Some(Self::Dnsmasq),
            "reload-pihole" => Some(Self::PiHole),
            _ => None,
        }
    }

    /// The name of the process and of the service, if all systems use the same one.
    pub const fn service(self) -> Option<&'static str> {
        match self {
            Self::Dnsmasq => Some("dnsmasq"),
            Self::PiHole => Some("pihole-FTL"),
            Self::Unbound => Some("unbound"),
            Self::AdGuard | Self::Other => None,
        }
    }

    /// The step that makes the resolver answer a name that is on a block list.
    pub const fn unblocking(self) -> &'static str {
        match self {
            Self::PiHole => "add it to the allowlist of Pi-hole",
            Self::AdGuard => "add it to the allowlist of AdGuard Home",
            Self::Dnsmasq | Self::Unbound | Self::Other => "remove it from that list",
        }
    }

    /// Whether users write its settings as options of dnsmasq. Pi-hole generates those.
    pub const fn has_dnsmasq_syntax(self) -> bool {
        match self {
            Self::Dnsmasq => true,
            Self::PiHole | Self::Unbound | Self::AdGuard | Self::Other => false,
        }
    }

    /// Whether the resolver is an Unbound, or contains one.
    pub const fn has_unbound(self) -> bool {
        match self {
            Self::Unbound => true,
            Self::Dnsmasq | Self::PiHole | Self::AdGuard | Self::Other => false,
        }
    }

    /// Whether the resolver is a dnsmasq, or contains one.
    pub const fn has_dnsmasq(self) -> bool {
        match self {
            Self::Dnsmasq | Self::PiHole => true,
            Self::Unbound | Self::AdGuard | Self::Other => false,
        }
    }
}

/// A limit that another run of `dns connect` does not remove.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ConnectObstacle {
    /// The container of the resolver is on no bridge of its engine, as with macvlan.
    SeparateNetwork,
}

impl ConnectObstacle {
    /// All obstacles.
    pub const ALL: [Self; 1] = [Self::SeparateNetwork];

    /// The spelling in the configuration and on the wire.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::SeparateNetwork => "separate-network",
        }
    }

    /// The inverse of [`Self::as_str`].
    pub fn parse(text: &str) -> Option<Self> {
        Self::ALL
            .into_iter()
            .find(|obstacle| obstacle.as_str() == text)
    }

    /// The obstacle as a clause.
    pub const fn fact(self) -> &'static str {
        match self {
            Self::SeparateNetwork => {
                "the container of the resolver is in a separate network, such as macvlan"
            }
        }
    }

    /// What the user can do.
    pub const fn remedy(self) -> &'static str {
        match self {
            Self::SeparateNetwork => {
                "keep wildcards and other records in the resolver's own settings, or move the container to a bridge or the \
                 host network and then connect it again"
            }
        }
    }
}
