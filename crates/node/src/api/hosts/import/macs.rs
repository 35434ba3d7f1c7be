//! Leaves the MAC addresses out of an import that may not set them. Its hosts are imported as without them. Also
//! finds the reservations that an exact import keeps or ends although its file does not say so.

use crate::api::call::Call;
use crate::api::grpc_status;
use crate::api::hosts::HostsApi;
use hosts::{
    ConflictMode, Consequences, ImportRow, ImportedFile, Projection, Role, WarningCode, counted,
    sort,
};
use raft_store::blocking::run_blocking;
use tonic::Status;

impl HostsApi {
    /// The rows as this caller may import them, and a warning if a host would have got another MAC address.
    pub(super) async fn with_permitted_macs(
        &self,
        call: &Call,
        mut rows: Vec<ImportRow>,
    ) -> Result<(Vec<ImportRow>, Option<String>), Status> {
        let has_macs = rows
            .iter()
            .any(|row| row.host.mac.is_some() || row.clears_mac);
        if !has_macs || call.by.role == Role::Admin {
            return Ok((rows, None));
        }
        let hosts = self.hosts_here(call).await;
        let leave_out = move || {
            let changes = rows
                .iter_mut()
                .map(|row| leave_out(row, &hosts))
                .filter(|it| *it)
                .count();
            let what = match changes {
                1 => "address of 1 host is".to_owned(),
                _ => format!("addresses of {} are", counted(changes, "host")),
            };
            let warning = (changes > 0).then(|| {
                format!("the MAC {what} left out, because only an admin may change reservations")
            });
            (rows, warning)
        };
        run_blocking(self.work, leave_out)
            .await
            .map_err(grpc_status::internal)
    }
}

/// Makes `row` keep the MAC address of its host. Returns whether it would have changed that.
fn leave_out(row: &mut ImportRow, hosts: &Projection) -> bool {
    let (mac, clears) = (row.host.mac.take(), std::mem::take(&mut row.clears_mac));
    let by_name = || hosts.host(hosts.owner(row.host.address()?, &row.host.hostname)?);
    let host = row.id.and_then(|id| hosts.host(id)).or_else(by_name);
    (mac.is_some() || clears) && mac != host.and_then(|host| host.mac)
}

/// Adds the warnings of an exact import about reservations that its file lacks.
pub(super) fn add_unlisted(
    file: ImportedFile<'_>,
    mode: ConflictMode,
    lists_macs: bool,
    found: &mut Consequences,
) {
    if !mode.is_exact() || file.rows.is_empty() {
        return;
    }
    let listed = file.rows.iter().filter_map(|row| row.host.reservation());
    let listed = sort::set(listed);
    if listed.is_empty() && !file.rows.iter().any(|row| row.clears_mac) {
        let deleted = file
            .before
            .hosts()
            .filter(|it| it.mac.is_some() && file.after.host(it.id).is_none());
        for (host, (mac, address)) in deleted.filter_map(|it| Some((it, it.reservation()?))) {
            let message = format_args!(
                "the reservation of {address} for {mac} is deleted with this host. If the device has a new name or \
                 address, run `host update NAME --mac {mac}` after the import"
            );
            found.add(WarningCode::MacDeleted, host, message);
        }
    }
    if lists_macs {
        let hosts = file.rows.iter().filter(|row| row.host.mac.is_none());
        let hosts =
            hosts.filter_map(|row| file.after.owner(row.host.address()?, &row.host.hostname));
        for host in hosts.filter_map(|id| file.after.host(id)) {
            if let Some((mac, _)) = host.reservation().filter(|it| !listed.contains(it)) {
                let message = format_args!(
                    "{} keeps the MAC address {mac}, which the file does not give it: remove it with `host update {} \
                     --clear-mac`",
                    host.hostname, host.id
                );
                found.add(WarningCode::MacKept, host, message);
            }
        }
    }
}
