//! Calls of `HostsService`, with the types of `hosts`.

use super::{Hosts, each, malformed, parsed};
use crate::{Answer, CHANGE, Call, Client, READ, RequestKey, STREAM};
use hosts::{Host, HostFields, HostId, HostPatch, HostRef, Hostname, Lifetime, Revision};
use hosts_formats::{Export, FileFormat};
use proto::convert::Consistency;
use proto::v1;
use reports::change::{Changed, CommitInfo, Outcome};
use reports::failure::Failure;
use reports::host::HostView;

/// Selects a part of the list of hosts.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Listing {
    /// Search terms, all of which must match; `None` for all hosts.
    pub filter: Option<String>,
    /// Maximum number of hosts; `None` for all.
    pub limit: Option<i32>,
    /// Number of hosts to skip first.
    pub offset: Option<i32>,
    /// The state to read.
    pub view: View,
}

/// The state that a read sees.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
pub struct View {
    /// How fresh the state must be.
    pub consistency: Consistency,
    /// The state after this revision; `None` for the current one.
    pub at: Option<Revision>,
}

impl View {
    pub(super) fn at_revision(self) -> Option<u64> {
        self.at.map(Revision::get)
    }
}

/// A host after a change.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ChangedHost {
    pub host: Host,
    /// Why the change may not be what was meant: one of its names has several addresses now.
    pub warnings: Vec<String>,
}

impl ChangedHost {
    /// Reads the answer to a change of a host or a record.
    pub fn new(entry: Option<v1::HostEntry>, warnings: Vec<v1::Warning>) -> Result<Self, Failure> {
        Ok(Self {
            host: host(entry)?,
            warnings: warnings.into_iter().map(|it| it.message).collect(),
        })
    }

    /// The report of the change of a host.
    pub fn report(self, outcome: Outcome, done: CommitInfo) -> Changed {
        Changed {
            warnings: self.warnings,
            ..Changed::new(outcome, HostView::as_host(&self.host), done)
        }
    }
}

impl Client {
    /// Adds a host and returns it.
    pub async fn add_host(
        &mut self,
        host: &HostFields,
        key: &RequestKey,
    ) -> Result<Answer<ChangedHost>, Failure> {
        self.add_expiring(host, None, key).await
    }

    /// As [`Client::add_host`]. With a `lifetime`, the leader deletes the host after it.
    pub async fn add_expiring(
        &mut self,
        host: &HostFields,
        lifetime: Option<Lifetime>,
        key: &RequestKey,
    ) -> Result<Answer<ChangedHost>, Failure> {
        let what = format!("add {} {}", host.data, host.hostname);
        let mut message = v1::AddHostRequest::from(host);
        message.expires_in_seconds = lifetime.map(Lifetime::seconds);
        message.edit_token = self.edit_token();
        let answer = self.change(&what, key, CHANGE, message, Hosts::add_host);
        let answer = answer.await?;
        answer.try_map(|added| ChangedHost::new(added.entry, added.warnings))
    }

    /// Reads the host with this id.
    pub async fn host(&mut self, id: HostId, view: View) -> Result<Answer<Host>, Failure> {
        let message = v1::GetHostRequest {
            id: id.to_string(),
            edit_token: self.edit_token(),
            consistency: view.consistency.to_wire(),
            at_revision: view.at_revision(),
        };
        let what = format!("get host {id}");
        let call = Call::read(&what, self.limit(READ));
        let answer = self.answer(call, message, Hosts::get_host).await?;
        answer.try_map(|found| host(found.entry))
    }

    /// Changes the parts of a host that `patch` names, and returns the host. With `expected`, only if the host has this
    /// version.
    pub async fn update_host(
        &mut self,
        host: &HostRef,
        patch: &HostPatch,
        expected: Option<Revision>,
        key: &RequestKey,
    ) -> Result<Answer<ChangedHost>, Failure> {
        let what = format!("update {host}");
        let message = v1::UpdateHostRequest {
            expected_version: expected.map(|version| version.to_string()),
            edit_token: self.edit_token(),
            ..v1::UpdateHostRequest::from((host, patch))
        };
        let answer = self.change(&what, key, CHANGE, message, Hosts::update_host);
        let answer = answer.await?;
        answer.try_map(|updated| ChangedHost::new(updated.entry, updated.warnings))
    }

    /// Renames hosts and their short aliases as one change, unless one of them has changed since it was read. Returns
    /// the revision.
    pub async fn rename_hosts(
        &mut self,
        hosts: &[Host],
        hostname: &Hostname,
        key: &RequestKey,
    ) -> Result<Option<Revision>, Failure> {
        let patch = HostPatch {
            hostname: Some(hostname.clone()),
            ..HostPatch::default()
        };

        // A session takes no list of edits, and is one change by itself.
        if self.edit_token().is_some() {
            let mut revision = None;
            for host in hosts {
                let part = key.part(&host.id.to_string())?;
                let staged = self
                    .update_host(&HostRef::Id(host.id), &patch, Some(host.version), &part)
                    .await?;
                self.consequences.extend(staged.value.warnings);
                revision = staged.revision;
            }
            return Ok(revision);
        }

        let edit = |host: &Host| v1::HostEdit {
            edit: Some(v1::host_edit::Edit::Update(v1::UpdateHostRequest {
                expected_version: Some(host.version.to_string()),
                ..v1::UpdateHostRequest::from((&HostRef::Id(host.id), &patch))
            })),
        };
        let message = v1::EditHostsRequest {
            edits: hosts.iter().map(edit).collect(),
            dry_run: false,
        };
        let answer = self.change("rename the host", key, CHANGE, message, Hosts::edit_hosts);
        Ok(answer.await?.revision)
    }

    /// Deletes a host, and returns its id and the warnings. With `expected`, only if the host has this version.
    pub async fn delete_host(
        &mut self,
        host: &HostRef,
        expected: Option<Revision>,
        key: &RequestKey,
    ) -> Result<Answer<(HostId, Vec<String>)>, Failure> {
        let what = format!("delete {host}");
        let message = v1::DeleteHostRequest {
            expected_version: expected.map(|version| version.to_string()),
            edit_token: self.edit_token(),
            ..v1::DeleteHostRequest::from(host)
        };
        let answer = self.change(&what, key, CHANGE, message, Hosts::delete_host);
        let answer = answer.await?;
        answer.try_map(|deleted| {
            let warnings = deleted.warnings.into_iter().map(|warning| warning.message);
            match (deleted.success, deleted.id.parse()) {
                (true, Ok(id)) => Ok((id, warnings.collect())),
                (true, Err(_)) => Err(malformed("the id of the host is not valid")),
                (false, _) => Err(malformed("the node did not delete the host")),
            }
        })
    }

    /// Lists hosts by address and then by name.
    pub async fn list_hosts(&mut self, listing: &Listing) -> Result<Answer<Vec<Host>>, Failure> {
        let message = v1::ListHostsRequest {
            filter: listing.filter.clone(),
            limit: listing.limit,
            offset: listing.offset,
            edit_token: self.edit_token(),
            consistency: listing.view.consistency.to_wire(),
            at_revision: listing.view.at_revision(),
            name: None,
            whole_names: false,
        };
        let add = each(|v1::ListHostsResponse { entry }| host(entry));
        let answer = self.collect("list hosts", STREAM, message, Hosts::list_hosts, add);
        answer.await
    }

    /// Lists the hosts with this whole hostname or alias, by address.
    pub async fn hosts_named(
        &mut self,
        name: &Hostname,
        view: View,
    ) -> Result<Answer<Vec<Host>>, Failure> {
        let message = v1::ListHostsRequest {
            name: Some(name.to_string()),
            // A node of version 0.10.0 ignores `name`. With this filter, it also sends the hosts with longer names.
            filter: Some(format!("name:{name}")),
            edit_token: self.edit_token(),
            consistency: view.consistency.to_wire(),
            at_revision: view.at_revision(),
            ..v1::ListHostsRequest::default()
        };
        let add = each(|v1::ListHostsResponse { entry }| host(entry));
        let what = "search for hosts";
        let mut found: Answer<Vec<Host>> = self
            .collect(what, STREAM, message, Hosts::list_hosts, add)
            .await?;
        found
            .value
            .retain(|host| host.names().any(|own| own == name));
        Ok(found)
    }

    /// Lists the hosts that match a query, by address and then by name.
    pub async fn search_hosts(
        &mut self,
        query: &str,
        view: View,
    ) -> Result<Answer<Vec<Host>>, Failure> {
        let message = v1::SearchHostsRequest {
            query: query.to_owned(),
            edit_token: self.edit_token(),
            consistency: view.consistency.to_wire(),
            at_revision: view.at_revision(),
        };
        let add = each(|v1::SearchHostsResponse { entry }| host(entry));
        let what = "search for hosts";
        let answer = self.collect(what, STREAM, message, Hosts::search_hosts, add);
        answer.await
    }

    /// Exports all hosts as the content of a file.
    pub async fn export_hosts(
        &mut self,
        format: FileFormat,
        view: View,
    ) -> Result<Answer<Vec<u8>>, Failure> {
        self.export(format.as_str(), view).await
    }

    /// Exports all hosts and records as one JSON file.
    pub async fn export_all(&mut self, view: View) -> Result<Answer<Vec<u8>>, Failure> {
        self.export(Export::ALL, view).await
    }

    async fn export(&mut self, format: &str, view: View) -> Result<Answer<Vec<u8>>, Failure> {
        let message = v1::ExportHostsRequest {
            format: format.to_owned(),
            edit_token: self.edit_token(),
            consistency: view.consistency.to_wire(),
            at_revision: view.at_revision(),
        };
        let add = |file: &mut Vec<u8>, v1::ExportHostsResponse { chunk }| {
            file.extend_from_slice(&chunk);
            Ok(())
        };
        let answer = self.collect("export hosts", STREAM, message, Hosts::export_hosts, add);
        answer.await
    }
}

/// The host in an answer.
pub(super) fn host(entry: Option<v1::HostEntry>) -> Result<Host, Failure> {
    parsed(entry.ok_or_else(|| malformed("a host is missing"))?)
}

/// The revision of a change.
///
/// # Errors
/// The answer has none; only other servers omit it.
pub fn required(revision: Option<Revision>) -> Result<Revision, Failure> {
    revision.ok_or_else(|| malformed("the revision is missing"))
}
