//! The codes of findings, each with its effect on devices. A released code keeps its spelling and its meaning.

/// Defines [`Code`] from rows with the variant, its spelling, its [`Scope`] and its effect on devices.
macro_rules! codes {
    ($($variant:ident $spelling:literal $scope:ident $effect:literal)*) => {
        /// What kind of fault a finding has. `docs/monitoring.md` describes each.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
        pub enum Code {
            $(#[doc = $effect] $variant,)*
        }

        impl Code {
            /// All codes.
            pub const ALL: &[Self] = &[$(Self::$variant,)*];

            /// The spelling on the wire, in stored alarms and in JSON.
            pub const fn as_str(self) -> &'static str {
                match self {
                    $(Self::$variant => $spelling,)*
                }
            }

            /// What the fault means for devices, as a sentence.
            pub const fn effect(self) -> &'static str {
                match self {
                    $(Self::$variant => $effect,)*
                }
            }

            const fn scope(self) -> Scope {
                match self {
                    $(Self::$variant => Scope::$scope,)*
                }
            }
        }
    };
}

codes! {
    // The leader and the members
    NoMajority "NO_MAJORITY" Majority "Devices keep their names, but no name can be changed."
    NodeSilent "NODE_SILENT" Other "Devices that ask only this machine may get no answers, or old ones."
    AddressLost "ADDRESS_LOST" Majority "The other nodes, and devices that ask this machine at its old address, no longer reach it."
    NotFollowing "NOT_FOLLOWING" Other "Changes through this node wait for some seconds."
    CutOff "CUT_OFF" Other "Devices that ask this machine get the old names."
    Stalled "STALLED" Other "Devices that ask this machine get the old names."
    LeaderUncalled "LEADER_UNCALLED" Other "Names cannot be changed through this node."
    SlowLinks "SLOW_LINKS" Other "Devices keep their names, but changes may fail."
    Learner "LEARNER" Other "Devices notice nothing."
    // The third vote
    NodeAlone "NODE_ALONE" Other "Devices notice nothing now, but the next failure can stop changes of names."
    ThirdVoteHeld "THIRD_VOTE_HELD" Other "Devices notice nothing now, but the next failure can stop changes of names."
    ThirdVoteUnusable "THIRD_VOTE_UNUSABLE" Other "Devices notice nothing now, but the next failure can stop changes of names."
    ThirdVoteMissing "THIRD_VOTE_MISSING" Other "Devices notice nothing now, but the next failure can stop changes of names."
    ThirdVoteWaiting "THIRD_VOTE_WAITING" Other "Devices notice nothing."
    // Hosts files and hooks
    FileUnwritable "FILE_UNWRITABLE" Other "Devices that ask this machine get the old names."
    ServersUnwritable "SERVERS_UNWRITABLE" Other "Devices that ask this machine miss new wildcards and records."
    FileStale "FILE_STALE" Other "Devices that ask this machine get the old names."
    HookFails "HOOK_FAILS" Other "If the hook reloads the resolver, devices that ask this machine get the old names."
    AlarmHookFails "ALARM_HOOK_FAILS" Other "Devices notice nothing, but alarms do not arrive."
    HookOutdated "HOOK_OUTDATED" Other "A change of names can stop the resolver of this machine."
    // Resolvers
    ResolverWrong "RESOLVER_WRONG" Other "Devices that ask this machine get wrong answers, or none."
    ResolverStopped "RESOLVER_STOPPED" Dns "Devices that ask this machine get no answers."
    PortClosed "PORT_CLOSED" Other "Devices that ask this machine get hosts, but no wildcards and records."
    NamesDiffer "NAMES_DIFFER" Other "Devices may get other answers for these names than the cluster has."
    NamesMissing "NAMES_MISSING" Other "Devices that ask this resolver get no answers for these names, or wrong ones."
    NotLocalised "NOT_LOCALISED" Other "A device may get an address of this name that is in another network."
    NoUpstream "NO_UPSTREAM" Dns "Devices that ask this machine may not find names on the Internet."
    SettingsUnreadable "SETTINGS_UNREADABLE" Other "Devices notice nothing, but the cause of a wrong answer may stay unknown."
    StepMissing "STEP_MISSING" Other "Devices that ask this machine get a wrong answer for some name."
    ResolverUnchecked "RESOLVER_UNCHECKED" Other "It is not known whether devices that ask this machine get the names."
    SecondaryWrong "SECONDARY_WRONG" Other "Devices that ask this secondary get old names, or none."
    // Machines, clocks and data
    CertificateEnds "CERTIFICATE_ENDS" Other "When the certificate has expired, this machine gets no more changes."
    Suspended "SUSPENDED" Majority "Devices that ask this machine get the old names."
    MemoryFull "MEMORY_FULL" Other "Devices keep their names, but no name can be added."
    MemoryShort "MEMORY_SHORT" Other "After its next start, this machine gets no more changes."
    DiskStalled "DISK_STALLED" Other "Devices that ask this machine get the old names."
    SlowDisk "SLOW_DISK" Other "Changes reach devices later."
    FileAhead "FILE_AHEAD" Other "Devices that ask this machine get no changes until its node has caught up."
    NodeFault "NODE_FAULT" Other "This machine may miss changes."
    ClockWrong "CLOCK_WRONG" Other "Devices notice nothing now, but the next failure can stop changes of names."
    ClockUnset "CLOCK_UNSET" Other "Devices notice nothing now, but the next failure can stop changes of names."
    ClocksDiffer "CLOCKS_DIFFER" Other "Devices notice nothing, but changes may get wrong times."
    NoClock "NO_CLOCK" Other "Devices notice nothing, but changes get wrong times."
    WorkHeld "WORK_HELD" Other "Hosts that have expired stay a while longer."
    DataInMemory "DATA_IN_MEMORY" Other "After a reboot, this machine gets no more changes."
    FilesLost "FILES_LOST" Other "After its next start, this machine gets no more changes."
    CertificateFilesLost "CERTIFICATE_FILES_LOST" Other "After its next start, this machine gets no more changes."
    ServiceDisabled "SERVICE_DISABLED" Other "After a reboot, this machine lacks that service."
    StatesDiffer "STATES_DIFFER" Majority "Devices get different answers from different machines."
    HostsSaved "HOSTS_SAVED" Other "Devices lack the changes that are only in the saved file."
    FormerNode "FORMER_NODE" Other "Devices that ask the former node get other names than the cluster has."
    // Virtual addresses
    VipUnheld "VIP_UNHELD" Dns "Devices that ask the virtual address get no answers."
    VipStranger "VIP_STRANGER" Dns "Devices that ask the virtual address may get old names."
    VipHolders "VIP_HOLDERS" Dns "Devices reach either machine at the virtual address, and may miss answers."
    VipUnanswered "VIP_UNANSWERED" Dns "Devices that ask the virtual address may get no answers."
    VipNoTcp "VIP_NO_TCP" Dns "Devices get no long answers at the virtual address."
    VipClaimed "VIP_CLAIMED" Dns "Devices get answers now, but may get none when the address moves back."
    VipKept "VIP_KEPT" Dns "Devices that ask the virtual address may get old names."
    VipOptions "VIP_OPTIONS" Dns "Devices may lose answers when the virtual address moves."
    VipLoss "VIP_LOSS" Dns "Devices may miss some answers at the virtual address."
    VipNarrower "VIP_NARROWER" Dns "Some devices get no answers while this machine holds the virtual address."
    VipLoop "VIP_LOOP" Dns "Devices that ask this machine may not find names on the Internet."
    VipUpstream "VIP_UPSTREAM" Other "Devices that ask this machine may not find names on the Internet."
    VipAlone "VIP_ALONE" Other "Devices lose DNS when this machine fails."
    VipSites "VIP_SITES" Other "Devices get other answers when the virtual address moves."
    VipVacant "VIP_VACANT" Other "Devices that ask the virtual address get no answers."
    // The obstacles of one machine at a virtual address
    VipUnfit "VIP_UNFIT" Dns "This machine cannot serve the virtual address. Devices lose DNS if no other machine can."
    VipSettingsUnreadable "VIP_SETTINGS_UNREADABLE" Dns "This machine cannot serve the virtual address. Devices lose DNS if no other machine can."
    VipKeepalivedMissing "VIP_KEEPALIVED_MISSING" Dns "This machine cannot serve the virtual address. Devices lose DNS if no other machine can."
    VipServiceStopped "VIP_SERVICE_STOPPED" Dns "This machine cannot serve the virtual address. Devices lose DNS if no other machine can."
    VipServiceHangs "VIP_SERVICE_HANGS" Dns "The virtual address no longer moves away when this machine has a fault."
    VipServiceStarting "VIP_SERVICE_STARTING" Dns "It is not known whether this machine would serve the virtual address."
    VipServiceOutdated "VIP_SERVICE_OUTDATED" Dns "It is not known whether this machine would serve the virtual address."
    VipNoNetwork "VIP_NO_NETWORK" Dns "This machine cannot serve the virtual address. Devices lose DNS if no other machine can."
    VipNoLink "VIP_NO_LINK" Dns "This machine cannot serve the virtual address. Devices lose DNS if no other machine can."
    VipArpOff "VIP_ARP_OFF" Dns "This machine cannot serve the virtual address. Devices lose DNS if no other machine can."
    VipResolverSilent "VIP_RESOLVER_SILENT" Dns "This machine cannot serve the virtual address. Devices lose DNS if no other machine can."
    VipAddressSilent "VIP_ADDRESS_SILENT" Dns "This machine cannot serve the virtual address. Devices lose DNS if no other machine can."
    VipNotListening "VIP_NOT_LISTENING" Dns "This machine cannot serve the virtual address. Devices lose DNS if no other machine can."
    VipUnreached "VIP_UNREACHED" Dns "This machine cannot serve the virtual address. Devices lose DNS if no other machine can."
    VipSendsNothing "VIP_SENDS_NOTHING" Dns "This machine cannot serve the virtual address. Devices lose DNS if no other machine can."
    VipHearsNoHolder "VIP_HEARS_NO_HOLDER" Dns "This machine cannot serve the virtual address. Devices lose DNS if no other machine can."
    VipIpv6Off "VIP_IPV6_OFF" Dns "Devices get no answers over IPv6 while this machine holds the virtual address."
    VipIpv6Missing "VIP_IPV6_MISSING" Dns "Devices get no answers over IPv6 while this machine holds the virtual address."
    VipMisrouted "VIP_MISROUTED" Dns "Some devices get no answers while this machine holds the virtual address."
    VipShared "VIP_SHARED" Dns "Some queries to the virtual address reach the other device."
    VipFiltered "VIP_FILTERED" Dns "It is not known whether this machine would serve the virtual address."
    VipUntested "VIP_UNTESTED" Dns "It is not known whether this machine would serve the virtual address."
    VipCannotAsk "VIP_CANNOT_ASK" Dns "It is not known whether this machine would serve the virtual address."
    VipLapsed "VIP_LAPSED" Dns "It is not known whether this machine would serve the virtual address."
    VipLeaving "VIP_LEAVING" Dns "Devices notice nothing while another machine has the virtual address."
    // Sites, backups and destinations
    SiteVacant "SITE_VACANT" Other "No device gets the names of this site."
    SiteUnknown "SITE_UNKNOWN" Other "No device gets the names of this site."
    SiteMissing "SITE_MISSING" Other "Devices that ask this machine miss these names."
    BackupMissing "BACKUP_MISSING" Other "Devices notice nothing, but no backup has the newest names."
    BackupDirectoryMissing "BACKUP_DIRECTORY_MISSING" Other "Devices notice nothing, but the next backup will fail."
    DestinationFails "DESTINATION_FAILS" Other "Devices notice nothing, but alarms do not arrive."
    // Routers and reservations
    RouterWrong "ROUTER_WRONG" Dns "Devices that ask the router get wrong or old names."
    RouterSilent "ROUTER_SILENT" Dns "Devices that ask the router may get no answers."
    RouterUnattended "ROUTER_UNATTENDED" Dns "Devices that ask the router may get old names."
    ReservationsUnwritten "RESERVATIONS_UNWRITTEN" Other "A device may get another address than its reserved one."
    ReservationsUnread "RESERVATIONS_UNREAD" Other "A device may get another address than its reserved one."
    ReservationsOutdated "RESERVATIONS_OUTDATED" Other "A device may get another address than its reserved one."
    ReservationDiffers "RESERVATION_DIFFERS" Other "A device may get another address than its reserved one."
    ReservationLags "RESERVATION_LAGS" Other "A name leads to an address that its device does not have."
    ReservationTaken "RESERVATION_TAKEN" Other "A device may get another address than its reserved one."
    NodeAddressLeased "NODE_ADDRESS_LEASED" Other "Devices notice nothing now, but this machine can get another address and lose its cluster."
    // Failover names
    DecidesAlone "DECIDES_ALONE" Majority "Devices at this site may get other addresses than those at other sites."
    AnswerFails "ANSWER_FAILS" Other "Devices at this site get an address that they cannot reach."
    NameDown "NAME_DOWN" Other "Devices get no address of a service that works."
    NameMoved "NAME_MOVED" Other "Devices get the address of a standby."
    AddressDown "ADDRESS_DOWN" Other "Devices get another address, if the name has one."
    NameMixed "NAME_MIXED" Other "Devices may get an address whose service is down."
}

/// Why a finding matters while the cluster has no majority.
enum Scope {
    /// It can be why there is no majority, or follows from that. Nodes that have diverged may refuse each other as leader.
    Majority,
    /// It is about a resolver, a virtual address or a router, which devices use with or without a majority.
    Dns,
    /// It does not matter then.
    Other,
}

impl Code {
    /// The code with this [`Self::as_str`]; `None` for a code of a later version.
    pub fn parse(text: &str) -> Option<Self> {
        Self::ALL.iter().copied().find(|code| code.as_str() == text)
    }

    pub(crate) const fn matters_without_majority(self) -> bool {
        matches!(self.scope(), Scope::Majority | Scope::Dns)
    }
}
