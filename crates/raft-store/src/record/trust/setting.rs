//! Settings of the cluster: their rows, changes and answers.

use hosts::trust::{
    BackupSchedule, Destination, Machine, MachineAddress, Router, RouterKeyChange,
    RouterKeyChanged, RouterKind, RouterLogin, SecretUrl, Setting, SettingChange, SettingChanged,
    SettingRejection,
};

use crate::record::stored::Stored;
use crate::record::wire::FieldError;
use crate::record::{ACCESS_POINTS, MACHINES, ROUTER_KEYS, ROUTERS, SETTINGS, UPSTREAM_SERVERS};

/// The oldest format that supports a change of a setting.
pub(crate) fn setting_format(change: &SettingChange) -> u32 {
    match change {
        SettingChange::Put(Setting::Schedule(schedule)) if schedule.keep.is_some() => MACHINES,
        SettingChange::Put(Setting::Destination(it)) if it.summary => MACHINES,
        SettingChange::Put(Setting::Machine(row)) if !row.upstream.is_empty() => UPSTREAM_SERVERS,
        SettingChange::Put(Setting::Router(router)) if router.has_former_key() => ROUTER_KEYS,
        SettingChange::Put(Setting::Router(router)) if router.is_access_point() => ACCESS_POINTS,
        _ if change.changed().is_machine() => MACHINES,
        _ if change.changed().is_router() => ROUTERS,
        _ => SETTINGS,
    }
}

oneof! {
    SettingShape { kind: SettingKind } for Setting {
        1 Destination(_) as "destination": message(DestinationShape),
        2 Schedule(_) as "schedule": message(ScheduleShape),
        3 Machine(_) as "machine": message(MachineShape),
        4 Router(_) as "router": message(RouterShape),
    }
}

message! {
    DestinationShape for Destination {
        1 name: string,
        2 url: string,
        3 origin: string,
        // Milliseconds.
        4 after: uint64,
        5 is_heartbeat: bool,
        6 added: uint64,
        7 summary: bool,
    }
}

message! {
    MachineShape for Machine {
        1 node: uint64,
        2 name: string,
        3 site: string,
        4 checks_resolver: bool,
        5 addresses: repeated message(MachineAddressShape),
        6 upstream: repeated bytes,
    }
}

message! {
    MachineAddressShape for MachineAddress {
        1 address: bytes,
        2 router_id: uint32,
        3 prefer: bool,
        4 ipv6: optional bytes,
        5 no_upstream_check: bool,
    }
}

message! {
    RouterShape for Router {
        1 name: string,
        2 address: string,
        3 kind: uint32,
        4 site: string,
        5 login: optional message(RouterLoginShape),
        6 domains: repeated string,
    }
}

numbers! {
    RouterKind as "kind of router" {
        1 OpenWrt,
        2 Dnsmasq,
        3 OpnSense,
        4 PfSense,
        5 UniFi,
        6 RouterOs,
        7 Other,
        8 AccessPoint,
    }
}

message! {
    RouterLoginShape for RouterLogin {
        1 port: uint32,
        2 user: string,
        3 host_key: string,
        4 key: bytes,
        5 former_keys: repeated bytes,
    }
}

message! {
    RouterKeyChangeShape for RouterKeyChange {
        1 router: string,
        2 key: bytes,
        3 is_installed: bool,
    }
}

message! {
    RouterKeyChangedShape for RouterKeyChanged {
        1 router: string,
        2 is_installed: bool,
    }
}

message! {
    ScheduleShape for BackupSchedule {
        1 by: string,
        2 directory: string,
        // Milliseconds.
        3 within: uint64,
        4 keep: optional uint32,
    }
}

oneof! {
    SettingChangeShape { kind: ChangeKind } for SettingChange {
        1 Put(_) as "put": message(SettingShape),
        2 Remove(_) as "remove": string,
    }
}

message! {
    SettingChangedShape for SettingChanged {
        1 name: string,
        2 is_removed: bool,
    }
}

oneof! {
    SettingRejectionShape { kind: RejectionKind } for SettingRejection {
        1 Taken(_) as "taken": string,
        2 Unknown(_) as "unknown": string,
        3 TooMany,
        4 RouterTaken(_) as "router_taken": string,
        5 TooManyRouters,
    }
}

impl Stored<String> for SecretUrl {
    fn store(&self) -> String {
        self.0.clone()
    }

    fn load(_: &'static str, wire: String) -> Result<Self, FieldError> {
        Ok(Self(wire))
    }
}
