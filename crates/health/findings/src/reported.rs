//! The faults that a node reports about its own machine. They cross the wire as a code and a list of values.

use crate::Code;
use std::fmt;

/// Defines an enum of faults from rows with the variant, its values, its code and its fact. The facts are the display.
/// The values after a semicolon were appended later, and are empty if a node does not send them.
macro_rules! reported {
    (
        $(#[$doc:meta])* $name:ident:
        $($variant:ident $({ $($value:ident),* $(; $($later:ident),*)? })? $code:ident $fact:literal)*
    ) => {
        $(#[$doc])*
        #[derive(Clone, Debug, PartialEq, Eq)]
        pub enum $name {
            $(#[doc = concat!("`", $fact, "`")] $variant $({ $($value: String,)* $($($later: String,)*)? })?,)*
        }

        impl $name {
            /// The code of the fault.
            pub const fn code(&self) -> Code {
                match self {
                    $(Self::$variant { .. } => Code::$code,)*
                }
            }

            /// The data of the fault, in their order on the wire. A later version may only append values.
            pub fn values(&self) -> Vec<String> {
                match self {
                    $(Self::$variant $({ $($value,)* $($($later,)*)? })? => {
                        vec![$($($value.clone(),)* $($($later.clone(),)*)?)?]
                    })*
                }
            }

            /// The fault with this code and these values; `None` for another code, or if a value is missing.
            pub fn from_values(code: Code, values: &[String]) -> Option<Self> {
                let mut values = values.iter().cloned();
                match code {
                    $(Code::$code => Some(Self::$variant $({
                        $($value: values.next()?,)*
                        $($($later: values.next().unwrap_or_default(),)*)?
                    })?),)*
                    _ => None,
                }
            }
        }

        impl fmt::Display for $name {
            #[allow(unused_variables, reason = "a value may be only for the remedy")]
            fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
                match self {
                    $(Self::$variant $({ $($value,)* .. })? => write!(out, $fact),)*
                }
            }
        }
    };
}

reported! {
    /// Why a machine cannot take a virtual address, or why it is not known whether it can.
    Obstacle:
    SettingsUnreadable { why } VipSettingsUnreadable "{why}"
    KeepalivedMissing VipKeepalivedMissing "keepalived is not installed"
    ServiceStopped VipServiceStopped "the router-hosts-vip service does not run"
    ServiceFails { error } VipServiceFails "the router-hosts-vip service fails: {error}"
    ServiceHangs VipServiceHangs "the router-hosts-vip service hangs, or cannot write to /var/run"
    ServiceStarting VipServiceStarting "the router-hosts-vip service has just started, or keeps ending"
    ServiceOutdated VipServiceOutdated "the router-hosts-vip service runs with earlier settings or an earlier version: restart it"
    NoNetwork { interface } VipNoNetwork "{interface} has no address in that network"
    NoLink { interface } VipNoLink "{interface} has no link"
    ArpOff { interface } VipArpOff "ARP is off on {interface}"
    ResolverSilent { address } VipResolverSilent "the resolver does not answer at {address}"
    AddressSilent { address } VipAddressSilent "the resolver answers only at its other addresses, not at {address}"
    NotListening { why } VipNotListening "{why}"
    Unreached { asker, address } VipUnreached "{asker} gets no answers from it at {address}, so its firewall may block port 53"
    SendsNothing VipSendsNothing "its keepalived sends nothing"
    HearsNoHolder { interface } VipHearsNoHolder "its keepalived hears no holder on {interface}"
    Deaf VipDeaf "its firewall drops VRRP, so it would never give the address up"
    Ipv6Off { interface } VipIpv6Off "IPv6 is off on {interface}"
    Ipv6Missing { interface, address } VipIpv6Missing "{interface} lacks {address}"
    Misrouted { route } VipMisrouted "some devices get no answers from it, because of its route `{route}`"
    Shared { mac } VipShared "another device has that address, too, with the MAC {mac}"
    Filtered { rule } VipFiltered "it is not confirmed that devices would get answers, because the firewall has the rule `{rule}`"
    Untested { failure } VipUntested "it is not proven, because it {failure}"
    CannotAsk VipCannotAsk "it is not proven, because it cannot ask the address: its own firewall drops the queries"
    Lapsed VipLapsed "not proven for some seconds"
    Leaving VipLeaving "a command is giving up an address of this machine"
    Other { words } VipUnfit "{words}"
}

impl Obstacle {
    /// Whether the machine works as a standby, and only lacks the result of one of its tests.
    pub const fn is_only_untested(&self) -> bool {
        matches!(
            self,
            Self::Filtered { .. } | Self::Untested { .. } | Self::CannotAsk
        )
    }
}

reported! {
    /// Why a node cannot store changes, lead, or start again.
    NodeFault:
    DiskStalled DiskStalled "its disk does not answer"
    ClockUnset { shown } ClockUnset "its clock is not set and shows {shown}"
    ClockOff { seconds, direction } ClockWrong "its clock is {seconds} s {direction} the other nodes"
    FilesLost { path } FilesLost "it cannot start again: {path} was deleted or replaced"
    CertificateFilesLost { why } CertificateFilesLost "it cannot start again: {why}"
    FileAhead { revision } FileAhead "its hosts file has revision {revision}"
    MemoryShort { shortage } MemoryShort "{shortage}: it will not take part after its next start"
    Suspended { shortage, file } Suspended "it does not take part: {shortage}; {file}"
    Other { words } NodeFault "{words}"
}

reported! {
    /// Why a shared list differs from the cluster, or from what its user has typed. The subject of each fact is the list.
    ListFault:
    EditRefused { edit, why, command } ListEditRefused "cannot {edit}: {why}"
    EditsWaiting { why } ListEditsWaiting "has edits that wait for the cluster: {why}"
    DeletionRefused { names } ListDeletionRefused "lost {names} names at once, so the node has put them back"
    EditWarning { edit, why } ListEditWarning "has added a CNAME from {edit}, but {why}"
    WildcardAnswers { name, kind, wildcard } ListWildcardAnswers "answers {kind} queries for {name} from {wildcard}, because that name has no such address"
    RowReturned { edit, why } ListRowReturned "cannot {edit}: {why}. The node has put the row back"
    RowsReplaced { path; rows, command } ListRowsReplaced "had rows that the cluster has replaced; they are saved in {path}"
    Locked { setting } ListLocked "is not shared, because {setting} locks it"
    TooLarge { limit } ListTooLarge "is not shared, because it would have more than {limit} rows"
    LoginRefused { url } ListLoginRefused "is not shared, because the node has no valid login"
    LoginBlocked { minutes } ListLoginBlocked "is not shared, because logins from the node's address are blocked for {minutes} min after wrong passwords"
    Busy { seconds } ListBusy "has taken no change within {seconds} s, as while it updates its block lists"
    Contested { url } ListContested "is not shared, because another node writes it, too"
    Unusable { why } ListUnusable "is not shared: {why}"
}

impl ListFault {
    /// Whether the list no longer follows the cluster.
    pub const fn stops_sharing(&self) -> bool {
        matches!(
            self,
            Self::Locked { .. }
                | Self::TooLarge { .. }
                | Self::LoginRefused { .. }
                | Self::LoginBlocked { .. }
                | Self::Busy { .. }
                | Self::Contested { .. }
                | Self::Unusable { .. }
        )
    }
}
