//! The codes of findings, each with its meaning and its effect on devices. A released code keeps its spelling and its meaning.

/// Defines [`Code`] from topics. Each row has the variant, its spelling, its [`Scope`], its meaning and its effect on devices.
macro_rules! codes {
    ($($topic:literal { $($variant:ident $spelling:literal $scope:ident $meaning:literal $effect:literal)* })*) => {
        /// What kind of fault a finding has. `docs/reference/problems.md` is generated from these rows.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
        pub enum Code {
            $($(#[doc = concat!("`", $spelling, "`")] $variant,)*)*
        }

        impl Code {
            /// All codes.
            pub const ALL: &[Self] = &[$($(Self::$variant,)*)*];

            /// The spelling on the wire, in stored alarms and in JSON.
            pub const fn as_str(self) -> &'static str {
                match self {
                    $($(Self::$variant => $spelling,)*)*
                }
            }

            /// The title of its section in the reference.
            pub const fn topic(self) -> &'static str {
                match self {
                    $($(Self::$variant => $topic,)*)*
                }
            }

            /// When a finding has this code, as Markdown.
            pub const fn meaning(self) -> &'static str {
                match self {
                    $($(Self::$variant => $meaning,)*)*
                }
            }

            /// What the fault means for devices, as a sentence.
            pub const fn effect(self) -> &'static str {
                match self {
                    $($(Self::$variant => $effect,)*)*
                }
            }

            const fn scope(self) -> Scope {
                match self {
                    $($(Self::$variant => Scope::$scope,)*)*
                }
            }
        }
    };
}

codes! {
    "The leader and the members" {
        NoMajority "NO_MAJORITY" Majority
            "No leader has quorum, which is a majority of the votes."
            "Devices keep their names, but no name can be changed."
        NodeSilent "NODE_SILENT" Other
            "A node does not answer."
            "Devices that ask only this machine may get no answers, or old ones."
        ContinuesAlone "CONTINUES_ALONE" Majority
            "An admin has let one node of a pair continue without the other one, which has not caught up yet."
            "Devices notice nothing, but new changes are on one disk only."
        AddressLost "ADDRESS_LOST" Majority
            "A machine has another address than its node, as after a reset of the router."
            "The other nodes, and devices that ask this machine at its old address, no longer reach it."
        NotFollowing "NOT_FOLLOWING" Other
            "The node that you have asked knows no leader yet."
            "Changes through this node wait for some seconds."
        LinkCut "LINK_CUT" Majority
            "Two sites, or two nodes, do not reach each other, while another node reaches both."
            "Devices may not reach the servers on the other side, and fewer nodes may fail before changes stop."
        CutOff "CUT_OFF" Other
            "The leader cannot reach a node that other nodes reach."
            "Devices that ask this machine get the old names."
        Stalled "STALLED" Other
            "The link to a node loses large packets, so changes do not arrive."
            "Devices that ask this machine get the old names."
        LeaderUncalled "LEADER_UNCALLED" Other
            "A node gets the messages of the leader, but its own calls to the leader fail."
            "Names cannot be changed through this node."
        SlowLinks "SLOW_LINKS" Other
            "The round trip from the leader to a majority exceeds `election_timeout`, by default 300 ms."
            "Devices keep their names, but changes may fail."
        Learner "LEARNER" Other
            "A node is new, and will get a vote."
            "Devices notice nothing."
        NodeTooOld "NODE_TOO_OLD" Other
            "A member runs a version before 0.10.0, which this version does not support."
            "Devices that ask this machine may get old answers, and changes through it may lose settings."
    }
    "The tiebreaker" {
        NodeAlone "NODE_ALONE" Other
            "One of two nodes continues alone, with the tiebreaker."
            "Devices notice nothing now, but the next failure can stop changes of names."
        ThirdVoteHeld "THIRD_VOTE_HELD" Other
            "One of two nodes keeps the tiebreaker while the other node catches up."
            "Devices notice nothing now, but the next failure can stop changes of names."
        ThirdVoteUnusable "THIRD_VOTE_UNUSABLE" Other
            "A node cannot use the tiebreaker file."
            "Devices notice nothing now, but the next failure can stop changes of names."
        ThirdVoteMissing "THIRD_VOTE_MISSING" Other
            "One of two nodes has a tiebreaker folder, but the file does not exist."
            "Devices notice nothing now, but the next failure can stop changes of names."
        ThirdVoteWaiting "THIRD_VOTE_WAITING" Other
            "The tiebreaker folder is slow to answer."
            "Devices notice nothing."
    }
    "Hosts files and hooks" {
        FileUnwritable "FILE_UNWRITABLE" Other
            "A node cannot write its hosts file."
            "Devices that ask this machine get the old names."
        ServersUnwritable "SERVERS_UNWRITABLE" Other
            "A node cannot write the file that tells dnsmasq which names to ask the node for."
            "Devices that ask this machine miss new wildcards and records."
        FileStale "FILE_STALE" Other
            "A hosts file has lacked a change for 30 s."
            "Devices that ask this machine get the old names."
        HookFails "HOOK_FAILS" Other
            "A hook that runs after a change of the hosts file has failed."
            "If the hook reloads the resolver, devices that ask this machine get the old names."
        AlarmHookFails "ALARM_HOOK_FAILS" Other
            "An alarm hook has failed."
            "Devices notice nothing, but alarms do not arrive."
    }
    "Resolvers" {
        ResolverWrong "RESOLVER_WRONG" Other
            "The resolver check has failed for 5 s."
            "Devices that ask this machine get wrong answers, or none."
        ResolverStopped "RESOLVER_STOPPED" Dns
            "The port of a resolver is closed."
            "Devices that ask this machine get no answers."
        ResolverLoopbackOnly "RESOLVER_LOOPBACK_ONLY" Dns
            "A resolver answers on loopback, and port 53 is closed at the LAN addresses of its machine. This is only a warning while another machine or a router may answer devices."
            "Devices that ask this machine get no answers."
        ResolverLanUnconfirmed "RESOLVER_LAN_UNCONFIRMED" Dns
            "At the LAN address of its machine, a resolver refuses the node's test query, ignores it, or gives another answer than on loopback."
            "Devices in that network probably do not get the names from this machine."
        PortClosed "PORT_CLOSED" Other
            "A node cannot open an address of its built-in DNS server."
            "Devices that ask this machine get hosts, but no wildcards and records."
        NamesDiffer "NAMES_DIFFER" Other
            "A resolver or a router has further data for single names, or has no way to get these names. This is only a warning unless data of the cluster is missing or contradicted."
            "Devices may get other answers for these names than the cluster has."
        NamesMissing "NAMES_MISSING" Other
            "A resolver or a router lacks a name that it should get."
            "Devices that ask this resolver get no answers for these names, or wrong ones."
        DnsImpaired "DNS_IMPAIRED" Other
            "DNS fails or works in part at an address, and no other problem explains that yet, as in the first 10 s of a fault at a virtual IP."
            "Devices that ask this address get wrong answers, or none."
        DeletedNameAnswered "DELETED_NAME_ANSWERED" Other
            "A wildcard or host was deleted in the cluster, and the resolver still has the `address=` line for it."
            "Devices that ask this resolver still get the address."
        AddressLineIgnored "ADDRESS_LINE_IGNORED" Other
            "An `address=` line of a resolver and the wildcard for its domain have different data, as after a change of only one of them."
            "Devices get the address of the cluster, and none while the node is stopped."
        NamesUnshared "NAMES_UNSHARED" Other
            "A resolver has names in its own files that the cluster lacks, as does another resolver of its site or its virtual IP."
            "Devices can lose these names when they ask another machine, or when the virtual IP moves."
        MachineNameUnshared "MACHINE_NAME_UNSHARED" Other
            "Only its own resolver answers the name of a machine of a virtual IP correctly, as after a rollback."
            "Devices can lose that name when the virtual IP moves."
        NotLocalised "NOT_LOCALISED" Other
            "`localise-queries` of dnsmasq hides an address at the machine's own address, but not at the virtual IP."
            "A device may get an address of this name that is in another network."
        NoUpstream "NO_UPSTREAM" Dns
            "A dnsmasq has no upstream server."
            "Devices that ask this machine may not find names on the Internet."
        SettingsUnreadable "SETTINGS_UNREADABLE" Other
            "The node cannot read a file with settings of dnsmasq."
            "Devices notice nothing, but the cause of a wrong answer may stay unknown."
        StepMissing "STEP_MISSING" Other
            "A line that `dns connect` writes is missing or outdated: the address of the machine in `/etc/hosts`, the domain of short names, or the fallback line of a wildcard."
            "Devices that ask this machine get a wrong answer for some name, now or while its node is stopped."
        ResolverUnchecked "RESOLVER_UNCHECKED" Other
            "Some nodes check a resolver, and another node with a hosts file does not, although its machine may have one; or a node cannot reach its resolver."
            "It is not known whether devices that ask this machine get the names."
        SecondaryWrong "SECONDARY_WRONG" Other
            "A secondary on another machine has been silent for 5 s, or has had another serial for 10 s."
            "Devices that ask this secondary get old names, or none."
    }
    "Shared lists" {
        ListEditRefused "LIST_EDIT_REFUSED" Other
            "An edit of a shared list needs the `admin` role, breaks a rule, or is about a name that the list cannot change."
            "An added row works only on this resolver, and a deleted one still works on the others."
        ListEditsWaiting "LIST_EDITS_WAITING" Majority
            "The cluster cannot take the edits of a shared list now. The node has stored them."
            "An added row works only on this resolver, and a deleted one still works on the others."
        ListDeletionRefused "LIST_DELETION_REFUSED" Other
            "More than 5 names, and more than half of all, were deleted from a shared list at once. The warning ends with the next edit, or after a day."
            "Devices notice nothing."
        ListEditWarning "LIST_EDIT_WARNING" Other
            "A CNAME that was added in AdGuard Home leads to no address of the cluster. The warning ends with the next edit, or after a day."
            "Devices that ask dnsmasq, Pi-hole or Unbound get this CNAME without an address."
        ListWildcardAnswers "LIST_WILDCARD_ANSWERS" Other
            "A name has only IPv4 or only IPv6 addresses, and a wildcard above it has the other kind. AdGuard Home matches rewrites for each type."
            "Devices that ask this resolver can reach the machine of the wildcard instead of the host."
        ListRowReturned "LIST_ROW_RETURNED" Other
            "A rewrite was deleted in AdGuard Home whose name the list cannot change. The warning ends with the next edit, or after a day."
            "The name was missing on this resolver for about 3 s."
        ListRowsReplaced "LIST_ROWS_REPLACED" Other
            "A restored, synced or newly shared list had rows that contradict the cluster or its history."
            "Devices get the answers of the cluster for these names."
        ListLocked "LIST_LOCKED" Other
            "An environment variable or read-only settings keep the node from writing a shared list."
            "Devices get the names of the cluster, and from this resolver also the rows of its list."
        ListTooLarge "LIST_TOO_LARGE" Other
            "A shared list would have more than 1,000 rows."
            "A new row works only on this resolver. Pi-hole still gets the changes of the cluster, but AdGuard Home does not."
        ListLoginRefused "LIST_LOGIN_REFUSED" Other
            "AdGuard Home refuses the node's login, or the node has none. A refused login is tried again every 5 minutes."
            "Devices that ask this resolver get no changes of the cluster."
        ListLoginBlocked "LIST_LOGIN_BLOCKED" Other
            "AdGuard Home blocks logins from the node's address, by default for 15 minutes after five wrong passwords. The node tries again each minute."
            "Devices that ask this resolver get no changes of the cluster."
        ListBusy "LIST_BUSY" Other
            "AdGuard Home shows its rewrites, but does not reply to a change. It makes one change at a time, and a requested update of its block lists is one."
            "Devices that ask this resolver get the changes of the cluster later."
        ListContested "LIST_CONTESTED" Other
            "Another node has replaced this node's marker five times in a row. This node leaves the list alone for 5 minutes."
            "Devices that ask this resolver get the names of the other node."
        ListUnusable "LIST_UNUSABLE" Other
            "A node cannot read or write a shared list, or the resolver does not load it."
            "Devices that ask this machine may still get deleted names and old addresses."
    }
    "Followed resolvers" {
        FollowIncomplete "FOLLOW_INCOMPLETE" Other
            "A file of a followed resolver is missing, unreadable or beyond a limit."
            "The other resolvers keep the names that were changed or deleted there, and while such an edit waits, they get no new ones."
        FollowNotLoaded "FOLLOW_NOT_LOADED" Other
            "A file of a followed resolver has entries that the resolver has not loaded."
            "No resolver answers these edits yet."
        FollowDeletionHeld "FOLLOW_DELETION_HELD" Other
            "The files of a followed resolver have lost more than 10 rows, and more than half of all."
            "The other resolvers keep these names, and get no further edit from there."
        FollowWaiting "FOLLOW_WAITING" Majority
            "The cluster cannot take the edits of a followed resolver now, or that resolver does not answer."
            "The other resolvers give the earlier answers."
        FollowConflict "FOLLOW_CONFLICT" Other
            "An entry of a followed resolver gives a name other data than its first writer has."
            "Devices can get other answers for this name at this resolver."
        FollowLeaseConflict "FOLLOW_LEASE_CONFLICT" Other
            "Another writer has the host, the MAC or the address of a static lease of a followed resolver."
            "The other DHCP servers lack this static lease."
        FollowOutdated "FOLLOW_OUTDATED" Other
            "An edit elsewhere has replaced an entry of a followed resolver, and the entry is not disabled."
            "This resolver can give the old answer, so it ranks lower for a virtual IP."
        FollowOldCopy "FOLLOW_OLD_COPY" Other
            "Within the last 10 minutes, the resolver has got an entry that is older than an edit elsewhere: by a deployment, a restore, a sync, or an edit without a quorum."
            "The entry has changed no name, and is no longer active."
        FollowNameStays "FOLLOW_NAME_STAYS" Other
            "Within the last 10 minutes, a user has deleted an entry whose name lives in another resolver."
            "All resolvers still answer the name."
        FollowRepeated "FOLLOW_REPEATED" Other
            "An entry of a resolver that is not followed repeats a name of the cluster."
            "If you delete or change that entry, the cluster keeps the name as it is."
        FollowCnameLocal "FOLLOW_CNAME_LOCAL" Other
            "A followed resolver has a CNAME to a public name, which the others would answer without an address."
            "Only this resolver answers the name."
        FollowUnsupported "FOLLOW_UNSUPPORTED" Other
            "The cluster cannot have an entry of a followed resolver, such as a CNAME beside another record."
            "Only this resolver answers the entry."
    }
    "Machines, clocks and data" {
        CertificateEnds "CERTIFICATE_ENDS" Other
            "The certificate of a node expires within 30 days, or has expired."
            "When the certificate has expired, this machine gets no more changes."
        Suspended "SUSPENDED" Majority
            "The hosts exceed the memory of a node, so the node has not loaded them."
            "Devices that ask this machine get the old names."
        MemoryFull "MEMORY_FULL" Other
            "A node has no memory for further hosts."
            "Devices keep their names, but no name can be added."
        MemoryShort "MEMORY_SHORT" Other
            "The hosts would not fit into the memory of a node at its next start."
            "After its next start, this machine gets no more changes."
        DiskStalled "DISK_STALLED" Other
            "The disk of a node has not answered for 5 s."
            "Devices that ask this machine get the old names."
        SlowDisk "SLOW_DISK" Other
            "The disk of a node needs 500 ms or more to store a change."
            "Changes reach devices later."
        DiskFull "DISK_FULL" Other
            "The file system with the data or the hosts file of a node has [little free space](limits.md#disk-space-of-a-node)."
            "Once the disk is full, devices that ask this machine get the old names, and its node stops."
        FileAhead "FILE_AHEAD" Other
            "The hosts file of a node is newer than the data of the node."
            "Devices that ask this machine get no changes until its node has caught up."
        NodeFault "NODE_FAULT" Other
            "A node of a later version reports a fault that this version does not know."
            "This machine may miss changes."
        ClockWrong "CLOCK_WRONG" Other
            "The clock of a node is wrong by more than 5 minutes."
            "Devices notice nothing now, but the next failure can stop changes of names."
        ClockUnset "CLOCK_UNSET" Other
            "The clock of a node is not set."
            "Devices notice nothing now, but the next failure can stop changes of names."
        ClocksDiffer "CLOCKS_DIFFER" Other
            "Two clocks differ by more than 5 minutes, and no third clock tells which one is right."
            "Devices notice nothing, but changes may get wrong times."
        NoClock "NO_CLOCK" Other
            "No node has the time."
            "Devices notice nothing, but changes get wrong times."
        WorkHeld "WORK_HELD" Other
            "Expiries or a scheduled snapshot wait until the clock of the leader is settled."
            "Hosts that have expired stay a while longer."
        DataInMemory "DATA_IN_MEMORY" Other
            "A node has its data in memory, although it has not joined with `--in-memory`."
            "After a reboot, this machine gets no more changes."
        FilesLost "FILES_LOST" Other
            "The log of a running node was deleted or replaced."
            "After its next start, this machine gets no more changes."
        CertificateFilesLost "CERTIFICATE_FILES_LOST" Other
            "The key or the certificate of a running node is gone."
            "After its next start, this machine gets no more changes."
        RootServiceStopped "ROOT_SERVICE_STOPPED" Other
            "The service `router-hosts-root`, which writes the files of the resolver for a node, is stopped or hangs."
            "The resolver of this machine keeps its old answers."
        ServiceDisabled "SERVICE_DISABLED" Other
            "A service does not start with its machine, or the timer of the daily backup is stopped."
            "After a reboot, this machine lacks that service."
        StatesDiffer "STATES_DIFFER" Majority
            "Two nodes have different hosts at the same revision."
            "Devices get different answers from different machines."
        HostsSaved "HOSTS_SAVED" Other
            "A node had changes that the leader lacks, and has saved its hosts in a file."
            "Devices lack the changes that are only in the saved file."
        FormerNode "FORMER_NODE" Other
            "A node that a recovery or a restore has left behind still runs."
            "Devices that ask the former node get other names than the cluster has."
    }
    "Virtual IPs" {
        VipUnheld "VIP_UNHELD" Dns
            "No node has held a virtual IP for 10 s, although all nodes answer."
            "Devices that ask the virtual IP get no answers."
        VipStranger "VIP_STRANGER" Dns
            "No node holds a virtual IP, but a standby hears another machine that holds it."
            "Devices that ask the virtual IP may get old names."
        VipHolders "VIP_HOLDERS" Dns
            "Two nodes of one site, or of one LAN, hold a virtual IP at the same time."
            "Devices reach either machine at the virtual IP, and may miss answers."
        VipUnanswered "VIP_UNANSWERED" Dns
            "A standby has got no answer at the virtual IP for 10 s."
            "Devices that ask the virtual IP may get no answers."
        VipNoTcp "VIP_NO_TCP" Dns
            "The virtual IP answers a standby only over UDP."
            "Devices get no long answers at the virtual IP."
        VipClaimed "VIP_CLAIMED" Dns
            "A standby has taken the virtual IP, because the holder did not answer there."
            "Devices get answers now, but may get none when the address moves back."
        VipKept "VIP_KEPT" Dns
            "A standby still hears the holder 8 s after the node of the holder has fallen silent."
            "Devices that ask the virtual IP may get old names."
        VipOptions "VIP_OPTIONS" Dns
            "The machines of a virtual IP differ in `--ipv6` or `--router-id`."
            "Devices may lose answers when the virtual IP moves."
        VipLoss "VIP_LOSS" Dns
            "A standby has missed over 5 % of the packets that the holder has sent in a minute."
            "Devices may miss some answers at the virtual IP."
        VipNarrower "VIP_NARROWER" Dns
            "A machine serves fewer devices than another one: it has a longer prefix or `local-service`, or lacks a default route or an IPv6 address."
            "Some devices get no answers while this machine holds the virtual IP."
        VipLoop "VIP_LOOP" Dns
            "A dnsmasq forwards to its own virtual IP, or two resolvers forward to each other."
            "Devices that ask this machine may not find names on the Internet."
        VipUpstream "VIP_UPSTREAM" Other
            "The upstream server of a machine is silent or refuses. If no other machine gets answers either, the Internet may be down, and there is no alarm."
            "Devices that ask this machine may not find names on the Internet."
        VipAlone "VIP_ALONE" Other
            "Only one node has a virtual IP, although another node of that site has a resolver."
            "Devices lose DNS when this machine fails."
        VipSites "VIP_SITES" Other
            "The machines of a virtual IP hear each other, but have different sites."
            "Devices get other answers when the virtual IP moves."
        VipVacant "VIP_VACANT" Other
            "Only machines that were removed had a virtual IP."
            "Devices that ask the virtual IP get no answers."
    }
    "One machine of a virtual IP" {
        VipUnfit "VIP_UNFIT" Dns
            "A machine cannot take a virtual IP, for a reason that this version does not know. This and the following faults are reported when they have lasted for 10 s in all, without 10 good seconds in a row."
            "This machine cannot serve the virtual IP. Devices lose DNS if no other machine can."
        VipSettingsUnreadable "VIP_SETTINGS_UNREADABLE" Dns
            "The file `vip.toml` is invalid."
            "This machine cannot serve the virtual IP. Devices lose DNS if no other machine can."
        VipKeepalivedMissing "VIP_KEEPALIVED_MISSING" Dns
            "keepalived is not installed."
            "This machine cannot serve the virtual IP. Devices lose DNS if no other machine can."
        VipServiceStopped "VIP_SERVICE_STOPPED" Dns
            "The `router-hosts-vip` service does not run."
            "This machine cannot serve the virtual IP. Devices lose DNS if no other machine can."
        VipServiceFails "VIP_SERVICE_FAILS" Dns
            "The `router-hosts-vip` service has ended with an error, and has not worked since. The problem quotes the last error."
            "This machine cannot serve the virtual IP. Devices lose DNS if no other machine can."
        VipServiceHangs "VIP_SERVICE_HANGS" Dns
            "The `router-hosts-vip` service has written nothing for 10 s. systemd starts it again after 15 s, and procd after 25 s."
            "The virtual IP no longer moves away when this machine has a fault."
        VipServiceStarting "VIP_SERVICE_STARTING" Dns
            "The `router-hosts-vip` service has just started, or keeps ending."
            "It is not known whether this machine would serve the virtual IP."
        VipServiceOutdated "VIP_SERVICE_OUTDATED" Dns
            "The `router-hosts-vip` service has not restarted since an upgrade, or since an edit of `vip.toml`."
            "It is not known whether this machine would serve the virtual IP."
        VipNoNetwork "VIP_NO_NETWORK" Dns
            "The interface has no address in the network of the virtual IP. keepalived waits."
            "This machine cannot serve the virtual IP. Devices lose DNS if no other machine can."
        VipNoLink "VIP_NO_LINK" Dns
            "The interface has no link. keepalived waits."
            "This machine cannot serve the virtual IP. Devices lose DNS if no other machine can."
        VipArpOff "VIP_ARP_OFF" Dns
            "ARP is off on the interface, so devices would not find the address there."
            "This machine cannot serve the virtual IP. Devices lose DNS if no other machine can."
        VipResolverSilent "VIP_RESOLVER_SILENT" Dns
            "The resolver does not answer its own machine. With `--ipv6`, it must also answer over IPv6."
            "This machine cannot serve the virtual IP. Devices lose DNS if no other machine can."
        VipAddressSilent "VIP_ADDRESS_SILENT" Dns
            "The resolver of the holder answers at its other addresses, but has missed four queries in a row at the virtual IP."
            "This machine cannot serve the virtual IP. Devices lose DNS if no other machine can."
        VipNotListening "VIP_NOT_LISTENING" Dns
            "The settings of dnsmasq or Pi-hole exclude the virtual IP."
            "This machine cannot serve the virtual IP. Devices lose DNS if no other machine can."
        VipUnreached "VIP_UNREACHED" Dns
            "The resolver answers none of the other nodes, as behind a firewall."
            "This machine cannot serve the virtual IP. Devices lose DNS if no other machine can."
        VipSendsNothing "VIP_SENDS_NOTHING" Dns
            "keepalived has neither heard nor sent a packet for 10 s. The service starts it again."
            "This machine cannot serve the virtual IP. Devices lose DNS if no other machine can."
        VipHearsNoHolder "VIP_HEARS_NO_HOLDER" Dns
            "The keepalived of a standby does not hear the holder."
            "This machine cannot serve the virtual IP. Devices lose DNS if no other machine can."
        VipIpv6Off "VIP_IPV6_OFF" Dns
            "The machine has `--ipv6`, but IPv6 is off on its interface."
            "Devices get no answers over IPv6 while this machine holds the virtual IP."
        VipIpv6Missing "VIP_IPV6_MISSING" Dns
            "keepalived has not set the IPv6 address on the holder. The service starts it again."
            "Devices get no answers over IPv6 while this machine holds the virtual IP."
        VipMisrouted "VIP_MISROUTED" Dns
            "A route of the machine leads a part of the LAN elsewhere. The service looks every 10 s."
            "Some devices get no answers while this machine holds the virtual IP."
        VipShared "VIP_SHARED" Dns
            "Another device has answered three ARP probes for the virtual IP, 3 s apart."
            "Some queries to the virtual IP reach the other device."
        VipDeaf "VIP_DEAF" Dns
            "The firewall of the machine drops incoming VRRP."
            "If its resolver fails, two machines hold the virtual IP, and some queries get no answer."
        VipFiltered "VIP_FILTERED" Dns
            "The firewall of the machine may block the virtual IP."
            "It is not known whether this machine would serve the virtual IP."
        VipUntested "VIP_UNTESTED" Dns
            "The firewall rules of the machine cannot be read."
            "It is not known whether this machine would serve the virtual IP."
        VipCannotAsk "VIP_CANNOT_ASK" Dns
            "The firewall of the machine drops its own queries to the virtual IP."
            "It is not known whether this machine would serve the virtual IP."
        VipLapsed "VIP_LAPSED" Dns
            "The proof of a standby is some seconds old. Only `vip list` has this code."
            "It is not known whether this machine would serve the virtual IP."
        VipLeaving "VIP_LEAVING" Dns
            "A command is giving the virtual IP up. Only `vip list` has this code."
            "Devices notice nothing while another machine has the virtual IP."
    }
    "Sites, backups and destinations" {
        SiteVacant "SITE_VACANT" Other
            "Hosts have a site that only removed machines had."
            "No device gets the names of this site."
        SiteUnknown "SITE_UNKNOWN" Other
            "Hosts have a site that no node has, as after a typo."
            "No device gets the names of this site."
        SiteMissing "SITE_MISSING" Other
            "A node lacks names that exist only for other sites."
            "Devices that ask this machine miss these names."
        BackupMissing "BACKUP_MISSING" Other
            "The daily backup has failed or is late, or its machine was removed."
            "Devices notice nothing, but no backup has the newest names."
        BackupDirectoryMissing "BACKUP_DIRECTORY_MISSING" Other
            "The directory of the daily backup does not exist."
            "Devices notice nothing, but the next backup will fail."
        DestinationFails "DESTINATION_FAILS" Other
            "No node can send to a destination of alarms."
            "Devices notice nothing, but alarms do not arrive."
    }
    "Clients and DNS keys" {
        ClientCertificateEnds "CLIENT_CERTIFICATE_ENDS" Other
            "A client uses a certificate that expires within 30 days, or has expired."
            "When the certificate has expired, the names that this client writes or copies go out of date."
        KeyRefused "KEY_REFUSED" Other
            "A node has refused three or more recent dynamic updates of a valid DNS key."
            "Devices get the old answers for all names in these updates."
    }
    "Routers and reservations" {
        AnnouncedDnsWrong "ANNOUNCED_DNS_WRONG" Other
            "At the last probe, DHCP or a router advertisement named a DNS server that lacks the names of the cluster. The warning stays until root runs `doctor` again, or `router add`."
            "Devices that change to this server lose the local names."
        RouterWrong "ROUTER_WRONG" Dns
            "A router has answered a host wrongly for 5 s, or its copy could not be reached or written for 10 s. A router that forwards may keep an old answer for 60 s more."
            "Devices that ask the router get wrong or old names."
        RouterSilent "ROUTER_SILENT" Dns
            "A router has not replied for 5 s, and no other node reaches it."
            "Devices that ask the router may get no answers."
        RouterUnattended "ROUTER_UNATTENDED" Dns
            "No node can look after a router. That needs a running node of its site, with the router's address in `[checks] allow`, and for a copy an SSH client."
            "Devices that ask the router may get old names."
        AccessPointStale "ACCESS_POINT_STALE" Other
            "The lease file of an access point could not be written for 10 s, or no node can look after it."
            "Devices notice nothing, but the LuCI of the access point lacks their names, or shows old ones."
        ReservationsUnwritten "RESERVATIONS_UNWRITTEN" Other
            "The file with the reservations cannot be written, on a node or on a router."
            "A device may get another address than its reserved one."
        ReservationsUnread "RESERVATIONS_UNREAD" Other
            "A dnsmasq serves DHCP without the reservations of the cluster."
            "A device may get another address than its reserved one."
        ReservationsOutdated "RESERVATIONS_OUTDATED" Other
            "A dnsmasq has settings that are newer than its process, and needs a restart."
            "A device may get another address than its reserved one."
        ReservationDiffers "RESERVATION_DIFFERS" Other
            "A DHCP server has a reservation of its own, which wins over that of a host."
            "A device may get another address than its reserved one."
        ReservationLags "RESERVATION_LAGS" Other
            "A device has a lease for another address than its reserved one."
            "A name leads to an address that its device does not have."
        ReservationTaken "RESERVATION_TAKEN" Other
            "Another device has a lease for a reserved address."
            "A device may get another address than its reserved one."
        DhcpRangesOverlap "DHCP_RANGES_OVERLAP" Other
            "The range of a DHCP server has an address that another server of that network can give, reserves, or has leased."
            "Two devices can get the same address."
        DhcpServersRace "DHCP_SERVERS_RACE" Other
            "Two authoritative DHCP servers of one network reply at the same time, and each refuses requests for the other's offer."
            "A device may get no address."
        NodeAddressLeased "NODE_ADDRESS_LEASED" Other
            "The address of a node is from a DHCP pool, or only the cluster reserves it."
            "Devices notice nothing now, but this machine can get another address and lose its cluster."
    }
    "Failover names" {
        DecidesAlone "DECIDES_ALONE" Majority
            "A node without quorum moves autonomous and elected names by its own probes."
            "Devices at this site may get other addresses than those at other sites."
        AnswerFails "ANSWER_FAILS" Other
            "All nodes of a site find an address down that they answer, while the majority finds it up."
            "Devices at this site get an address that they cannot reach."
        NameDown "NAME_DOWN" Other
            "A failover name has no healthy address, or none of one family. Without quorum, it is enough that all nodes that answer find its answer down."
            "Devices get no address of a service that works."
        TwoPrimaries "TWO_PRIMARIES" Majority
            "More than one server passes the check of a name with `--elected`. The name keeps its answer."
            "Devices may get a replica, or a former primary whose writes will be lost."
        NameMoved "NAME_MOVED" Other
            "A failover name is not on its first choice. A drain does not count, nor does a name with `--elected`."
            "Devices get the address of a standby."
        AddressDown "ADDRESS_DOWN" Other
            "The check of an address fails. That is normal for a name with `--elected`, and a drained address causes no alarm."
            "Devices get another address, if the name has one."
        NameMixed "NAME_MIXED" Other
            "A host outside the lists of a failover name has that name, too."
            "Devices may get an address whose service is down."
    }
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

    /// Whether such a fault can be why DNS fails or works in part.
    pub const fn can_impair_dns(self) -> bool {
        matches!(self.scope(), Scope::Dns)
            || matches!(
                self,
                Self::CutOff
                    | Self::Stalled
                    | Self::FileUnwritable
                    | Self::ServersUnwritable
                    | Self::FileStale
                    | Self::RootServiceStopped
                    | Self::ResolverWrong
                    | Self::PortClosed
                    | Self::NamesDiffer
                    | Self::NamesMissing
                    | Self::DnsImpaired
                    | Self::VipUpstream
                    | Self::VipVacant
            )
    }

    /// Whether a node can have such a fault only because its root service does not answer.
    pub const fn may_be_of_root_service(self) -> bool {
        matches!(
            self,
            Self::FileUnwritable
                | Self::ServersUnwritable
                | Self::FileStale
                | Self::HookFails
                | Self::ResolverWrong
                | Self::NamesDiffer
                | Self::NamesMissing
                | Self::DeletedNameAnswered
                | Self::SettingsUnreadable
                | Self::StepMissing
                | Self::ListUnusable
                | Self::FollowIncomplete
                | Self::FollowOutdated
                | Self::ReservationsUnwritten
        )
    }

    pub(crate) const fn matters_without_majority(self) -> bool {
        matches!(self.scope(), Scope::Majority | Scope::Dns)
    }
}
