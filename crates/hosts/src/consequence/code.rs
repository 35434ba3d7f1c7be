//! The reason codes of warnings.

crate::text_enum! {
    /// What a warning about a change reports.
    WarningCode {
        AddressLeased = "ADDRESS_LEASED",
        AddressNotServed = "ADDRESS_NOT_SERVED",
        AddressOfMachine = "ADDRESS_OF_MACHINE",
        AliasStays = "ALIAS_STAYS",
        BlockingServer = "BLOCKING_SERVER",
        CnameLoop = "CNAME_LOOP",
        CoversSearchDomain = "COVERS_SEARCH_DOMAIN",
        DhcpNotRestarted = "DHCP_NOT_RESTARTED",
        /// A drained address is answered again.
        DrainEnds = "DRAIN_ENDS",
        /// A name has moved to the cluster, and the machine with its old entry does not answer.
        EntryRemains = "ENTRY_REMAINS",
        HiddenAlias = "HIDDEN_ALIAS",
        HidesDomain = "HIDES_DOMAIN",
        HidesName = "HIDES_NAME",
        HidesPublicRecords = "HIDES_PUBLIC_RECORDS",
        HidesWildcard = "HIDES_WILDCARD",
        /// A DNS key can no longer update one of its names.
        KeyLosesName = "KEY_LOSES_NAME",
        LeaseKeepsName = "LEASE_KEEPS_NAME",
        LeaseRenamed = "LEASE_RENAMED",
        LinkLocal = "LINK_LOCAL",
        LostAutonomy = "LOST_AUTONOMY",
        LostCheck = "LOST_CHECK",
        LostName = "LOST_NAME",
        LostTarget = "LOST_TARGET",
        MacDeleted = "MAC_DELETED",
        /// A host keeps a MAC address that the file of a DHCP server no longer has.
        MacKept = "MAC_KEPT",
        /// A host of an imported file has not got its MAC address.
        MacLeftOut = "MAC_LEFT_OUT",
        MulticastName = "MULTICAST_NAME",
        NameStays = "NAME_STAYS",
        /// A resolver answers a new record only while its node runs.
        NeedsNode = "NEEDS_NODE",
        NodeReservationEnds = "NODE_RESERVATION_ENDS",
        NotConfirmed = "NOT_CONFIRMED",
        NotCopied = "NOT_COPIED",
        NoAddress = "NO_ADDRESS",
        NoDhcpServer = "NO_DHCP_SERVER",
        NoPrefix = "NO_PREFIX",
        NoThirdVote = "NO_THIRD_VOTE",
        /// A router adds its domain to a short name, and the resolver of a node does not.
        OnlyAtRouter = "ONLY_AT_ROUTER",
        OtherFamily = "OTHER_FAMILY",
        /// A row of an imported file undoes a change that is later than its export.
        OutdatedRow = "OUTDATED_ROW",
        /// A host outside the lists of a failover name changes what the name does.
        OutsideList = "OUTSIDE_LIST",
        /// A router does not get a name, because that is outside its domains.
        OutsideRouter = "OUTSIDE_ROUTER",
        /// The resolver of a node does not get a host, because that is outside its zones.
        OutsideZones = "OUTSIDE_ZONES",
        /// The next `router-hosts apply`, or the node of a followed resolver, reverts the change.
        OwnedName = "OWNED_NAME",
        /// A DHCP server has an entry of its own for a reservation.
        OwnEntry = "OWN_ENTRY",
        RandomMac = "RANDOM_MAC",
        ReservationLags = "RESERVATION_LAGS",
        /// A row has got a tag whose spelling the product reserves.
        ReservedTag = "RESERVED_TAG",
        ReverseName = "REVERSE_NAME",
        /// A name has got a second address of the same family.
        SecondAddress = "SECOND_ADDRESS",
        SecondRecord = "SECOND_RECORD",
        SharedTarget = "SHARED_TARGET",
        SiteLosesName = "SITE_LOSES_NAME",
        /// A name that stays has moved, or has lost its memory of where it stayed.
        StayEnds = "STAY_ENDS",
        TargetInOtherZone = "TARGET_IN_OTHER_ZONE",
        /// dnsmasq answers a name with another TTL than its own.
        TtlIgnored = "TTL_IGNORED",
        UnknownSite = "UNKNOWN_SITE",
        /// A CNAME points to a name that the cluster does not have.
        UnknownTarget = "UNKNOWN_TARGET",
    }
}

impl WarningCode {
    /// Whether a resolver loses public answers that the change is not about.
    pub const fn hides_public_answers(&self) -> bool {
        matches!(
            self,
            Self::HidesDomain | Self::HidesName | Self::HidesPublicRecords
        )
    }

    /// Whether a list of a failover name loses its check or its autonomy.
    pub const fn is_loss(&self) -> bool {
        matches!(self, Self::LostCheck | Self::LostAutonomy)
    }
}
