//! Skips the lines of an import that clash with the cluster or with each other, if the caller skips invalid lines.
//!
//! This module has no rule of its own: it decides the import on the state of this node, takes out the rows that the
//! rejection names, and decides again.

use super::{NO_LINE, ReceivedImport};
use crate::api::call::Call;
use crate::api::grpc_status;
use crate::api::hosts::HostsApi;
use hosts::{
    Command, ConflictMode, HostFields, Projection, RecordName, RecordRejection, RecordType,
    Rejection, Stamp, decide, sort,
};
use proto::convert::{Consistency, import_line};
use proto::v1::ImportLine;
use raft_store::blocking::run_blocking;
use std::collections::BTreeMap;
use std::sync::Arc;
use tonic::Status;

/// The rows that all rounds together may decide: some seconds. A clash that remains then rejects the import.
const DECIDED_ROWS_MAX: usize = 1_000_000;

impl HostsApi {
    /// `import` without the rows that would have it rejected, if it skips invalid lines.
    pub(super) async fn without_clashes(
        &self,
        call: &Call,
        mut import: ReceivedImport,
    ) -> Result<ReceivedImport, Status> {
        if !import.skips_invalid {
            return Ok(import);
        }
        // Without a view the import fails later, and tells whether an earlier attempt may have been applied.
        let view = self.select_view(call, Consistency::Linearizable, None);
        let Ok(view) = view.await else {
            return Ok(import);
        };
        let stamp = self.stamp_of_trial(call.by.clone(), &view.projection);
        let whole = call.with_move(import.with_condition());
        let skip = move || {
            // A retry may skip other rows, and must count as the same request.
            import.fingerprint = Some(whole.fingerprint());
            drop(whole);
            import.skip_clashes(&view.projection, &stamp);
            import
        };
        let skipped = run_blocking(self.work, skip).await;
        skipped.map_err(grpc_status::internal)
    }
}

impl ReceivedImport {
    fn skip_clashes(&mut self, hosts: &Projection, stamp: &Stamp) {
        let Command::ImportHosts {
            rows,
            mode,
            records,
            ..
        } = &*self.command
        else {
            return;
        };
        let is_strict = *mode == ConflictMode::Strict;
        let mut rows_per_round = 1 + rows.len();
        rows_per_round += records.as_ref().map_or(0, |records| records.rows.len());
        if mode.is_exact() {
            rows_per_round += hosts.len();
        }

        for _ in 0..DECIDED_ROWS_MAX.div_ceil(rows_per_round) {
            let skipped = self.clashes.len();
            match decide(hosts, &self.command, stamp.clone()) {
                Err(Rejection::ImportConflicts { shown, .. }) if !is_strict => {
                    let lines = shown.iter().filter_map(|conflict| {
                        Some((conflict.row.checked_sub(1)?, self.conflict(conflict)?))
                    });
                    self.skip_hosts(sort::map(lines));
                }
                Err(Rejection::Record(RecordRejection::CnameNotAlone { name })) => {
                    self.skip_name(&name, hosts);
                }
                Err(Rejection::Record(RecordRejection::Localhost { name })) => {
                    self.skip_localhost(&name, hosts);
                }
                _ => {}
            }
            if self.clashes.len() == skipped {
                break;
            }
        }
        sort::by_key(&mut self.clashes, |clash| (clash.line, clash.record));
    }

    /// Skips the new CNAMEs at `name`. If there is none, the CNAME is that of the cluster, and the other rows yield.
    fn skip_name(&mut self, name: &RecordName, hosts: &Projection) {
        let cause = RecordRejection::CnameNotAlone { name: name.clone() };
        let line = |place| import_line(place, cause.reason(), cause.to_string());
        let has_name = |row: &HostFields| {
            row.data.is_wildcard() == name.wildcard
                && row.names().any(|held| *held == name.hostname)
        };
        let is_new = |row: &HostFields| hosts.owner_of(&row.data, &row.hostname).is_none();
        let is_cname = |row: &HostFields| row.data.kind() == RecordType::CNAME;

        if let Command::ImportHosts {
            records: Some(records),
            ..
        } = Arc::make_mut(&mut self.command)
        {
            let clashes = |row: &HostFields| has_name(row) && is_new(row);
            let has_cname = records.rows.iter().any(|row| clashes(row) && is_cname(row));
            let yields = |row: &mut HostFields| clashes(row) && (is_cname(row) || !has_cname);
            let skipped = records.rows.extract_if(.., yields);
            self.clashes.extend(skipped.map(|_| line(NO_LINE)));
            if has_cname {
                return;
            }
        }

        let rows = self.rows().iter().zip(&self.places).enumerate();
        let rows = rows.filter(|(_, (row, _))| has_name(&row.host));
        let lines = sort::map(rows.map(|(index, (_, place))| (index, line(*place))));
        self.skip_hosts(lines);
    }

    /// Skips the new rows that must not have `name`.
    fn skip_localhost(&mut self, name: &RecordName, hosts: &Projection) {
        let cause = RecordRejection::Localhost { name: name.clone() };
        let line = |place| import_line(place, cause.reason(), cause.to_string());
        let name = &name.hostname;
        let is_refused = |row: &HostFields| {
            row.names().any(|held| held == name)
                && row.takes_localhost(name)
                && hosts.owner_of(&row.data, name).is_none()
        };

        if let Command::ImportHosts {
            records: Some(records),
            ..
        } = Arc::make_mut(&mut self.command)
        {
            let skipped = records.rows.extract_if(.., |row| is_refused(row));
            self.clashes.extend(skipped.map(|_| line(NO_LINE)));
        }
        let rows = self.rows().iter().zip(&self.places).enumerate();
        let rows = rows.filter(|(_, (row, _))| is_refused(&row.host));
        let lines = sort::map(rows.map(|(index, (_, place))| (index, line(*place))));
        self.skip_hosts(lines);
    }

    /// Takes out the hosts at these indexes, and notes their lines.
    fn skip_hosts(&mut self, lines: BTreeMap<usize, ImportLine>) {
        if let Command::ImportHosts { rows, .. } = Arc::make_mut(&mut self.command) {
            remove_indexes(rows, &lines);
        }
        remove_indexes(&mut self.places, &lines);
        let mut versions = self.versions.to_vec();
        remove_indexes(&mut versions, &lines);
        self.versions = versions.into();
        self.clashes.extend(lines.into_values());
    }
}

fn remove_indexes<T>(items: &mut Vec<T>, lines: &BTreeMap<usize, ImportLine>) {
    let mut indexes = 0..;
    items.retain(|_| {
        indexes
            .next()
            .is_some_and(|index| !lines.contains_key(&index))
    });
}
