//! Refuses a reservation of an address that no device can have. An import gets only a warning.

use super::NO_DEVICE;
use crate::api::grpc_status;
use crate::api::hosts::HostsApi;
use hosts::{Address, Command, HostEdit, HostFields, HostId, HostPatch, Projection};
use leases::DhcpSettings;
use proto::Reason;
use std::borrow::Cow;
use std::cell::LazyCell;
use std::net::IpAddr;
use std::sync::Arc;
use tonic::{Code, Status};

impl HostsApi {
    /// Checks each host whose address or MAC address `command` sets.
    pub(in crate::api) fn check_reservable(&self, command: &Command) -> Result<(), Status> {
        let hosts = Arc::clone(&self.reads.follow().borrow().projection);
        let reports = LazyCell::new(|| self.status.dhcp_servers(&hosts));
        let servers = LazyCell::new(|| {
            Vec::from_iter(reports.iter().map(|server| {
                (
                    server.site.clone(),
                    DhcpSettings::parse(server.settings(), ""),
                )
            }))
        });
        let check = |host: &HostFields| {
            let Some(IpAddr::V4(address)) = host.mac.and(host.address()).map(Address::ip) else {
                return Ok(());
            };
            let is_refused = servers.iter().any(|(site, settings)| {
                (host.site().is_none() || host.site() == site.as_ref())
                    && settings.is_of_no_device(address)
            });
            if !is_refused && !address.is_loopback() {
                return Ok(());
            }
            let name = &host.hostname;
            Err(grpc_status::refused(
                Code::FailedPrecondition,
                Reason::MacNotPossible,
                format!(
                    "{address} cannot be reserved for {name}: {NO_DEVICE}; choose another address"
                ),
            ))
        };

        match command {
            Command::AddHost(host) | Command::AddExpiring { host, .. } => check(host),
            Command::UpdateHost { id, patch, .. } => {
                patched(*id, patch, &hosts).as_ref().map_or(Ok(()), check)
            }
            Command::Edits(edits) => edits
                .iter()
                .filter_map(|edit| edited(edit, &hosts))
                .try_for_each(|host| check(&host)),
            Command::IfUnchanged { import, .. } => self.check_reservable(import),
            _ => Ok(()),
        }
    }
}

/// The host after `edit`; `None` if the edit makes no new reservation.
fn edited<'a>(edit: &'a HostEdit, hosts: &Projection) -> Option<Cow<'a, HostFields>> {
    match edit {
        HostEdit::Add(fields) | HostEdit::AddExpiring { host: fields, .. } => {
            Some(Cow::Borrowed(fields))
        }
        HostEdit::Update { id, patch, .. } => patched(*id, patch, hosts).map(Cow::Owned),
        HostEdit::Replace { id, fields } => {
            let is_new = fields.mac.is_some()
                && hosts
                    .host(*id)
                    .is_none_or(|old| old.mac != fields.mac || old.address() != fields.address());
            is_new.then_some(Cow::Borrowed(fields))
        }
        HostEdit::Delete { .. } => None,
    }
}

/// The host after `patch`; `None` if the patch sets neither its address nor its MAC address.
fn patched(id: HostId, patch: &HostPatch, hosts: &Projection) -> Option<HostFields> {
    if patch.mac.is_none() && patch.address.is_none() {
        return None;
    }
    Some(patch.applied_to(hosts.host(id)?))
}
