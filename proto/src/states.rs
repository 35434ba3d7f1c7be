//! States and causes that nodes report as text.

use hosts::FollowedFrom;

impl crate::cluster::FollowedResolver {
    /// The resolver that this report of `node` is about.
    pub fn resolver<'a>(&'a self, node: &'a str) -> FollowedFrom<'a> {
        match self.router.as_str() {
            "" => FollowedFrom::Node(node),
            router => FollowedFrom::Router(router),
        }
    }
}

crate::text_enum! {
    /// Why a resolver answers a name otherwise than the cluster: `ComparedName.cause`.
    DifferenceCause {
        ResolverStopped = "RESOLVER_STOPPED",
        NoPort = "NO_PORT",
        NoZone = "NO_ZONE",
        NoLeases = "NO_LEASES",
        PathMissing = "PATH_MISSING",
        RebindProtection = "REBIND_PROTECTION",
        Validation = "VALIDATION",
        OwnRule = "OWN_RULE",
        PublicAnswer = "PUBLIC_ANSWER",
        LoopbackLine = "LOOPBACK_LINE",
        BlockList = "BLOCK_LIST",
        NoTarget = "NO_TARGET",
        AliasAtTop = "ALIAS_AT_TOP",
        Cached = "CACHED",
        OwnData = "OWN_DATA",
        NotServed = "NOT_SERVED",
        NotCompared = "NOT_COMPARED",
    }
}

crate::text_enum! {
    /// What a DHCP server does with a reservation: `ReservationServer.state`.
    ReservationState {
        Written = "written",
        Own = "own",
        Pending = "pending",
        Overridden = "overridden",
        HeldBack = "held_back",
        OtherNetwork = "other_network",
        NeedsRestart = "needs_restart",
        Failed = "failed",
        NotConnected = "not_connected",
        Unconfirmed = "unconfirmed",
        Unknown = "unknown",
    }
}

crate::text_enum! {
    /// The way on which names fail to reach the devices: `ResolverCheck.path`.
    CheckPath {
        Resolver = "resolver",
        HostsFile = "hosts file",
        SecondFile = "second file",
        DhcpServer = "DHCP server",
        Port = "port",
        Secondary = "secondary",
    }
}

impl crate::cluster::ResolverCheck {
    /// The first path that fails; `Other` if none does.
    pub fn failing_path(&self) -> CheckPath {
        self.path.as_str().into()
    }
}
