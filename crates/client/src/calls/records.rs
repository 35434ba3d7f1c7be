//! Calls of `RecordService`.

use super::hosts::host;
use super::{Hosts, Records, each, start};
use crate::{Answer, CHANGE, Call, ChangedHost, Client, READ, RequestKey, STREAM, View};
use hosts::{Host, HostFields, RecordName, RecordType, Revision};
use proto::{metadata, records as pb, v1};
use reports::failure::Failure;

impl Client {
    /// Adds a record and returns it. A and AAAA of a plain name add a host.
    pub async fn add_record(
        &mut self,
        record: &HostFields,
        key: &RequestKey,
    ) -> Result<Answer<ChangedHost>, Failure> {
        let what = format!("add {} {}", record.name(), record.data.kind());
        let message = pb::AddRecordRequest {
            record: Some(record.into()),
            edit_token: self.edit_token(),
        };
        let answer = self.change(&what, key, CHANGE, message, Records::add_record);
        let answer = answer.await?;
        answer.try_map(|added| ChangedHost::new(added.entry, added.warnings))
    }

    /// The warnings about the public answers that adding `row` would hide. It changes nothing.
    pub async fn preview_hidden(&mut self, row: &HostFields) -> Result<Vec<String>, Failure> {
        if !dns::local_domain::is_public(row.hostname.as_str()) {
            return Ok(Vec::new());
        }
        let edit = Some(v1::host_edit::Edit::AddRecord(row.into()));
        let message = v1::EditHostsRequest {
            edits: vec![v1::HostEdit { edit }],
            dry_run: true,
        };
        let what = format!("try to add {}", row.name());
        let call = Call::read(&what, self.limit(READ));
        let attempt = move |transport, metadata| {
            start(transport, metadata, message.clone(), Hosts::edit_hosts)
        };
        let answer = self.call(call, attempt).await?;

        let warnings = metadata::coded_consequences(answer.metadata()).into_iter();
        let hiding = warnings.filter(|(code, _)| code.hides_public_answers());
        Ok(hiding.map(|(_, sentence)| sentence).collect())
    }

    /// Changes the parts of a record that `message` names, and returns the record.
    pub async fn update_record(
        &mut self,
        mut message: pb::UpdateRecordRequest,
        key: &RequestKey,
    ) -> Result<Answer<ChangedHost>, Failure> {
        let what = format!("update {} {}", message.name, message.r#type);
        message.edit_token = self.edit_token();
        let answer = self.change(&what, key, CHANGE, message, Records::update_record);
        let answer = answer.await?;
        answer.try_map(|updated| ChangedHost::new(updated.entry, updated.warnings))
    }

    /// Deletes the records of a name and type, or only the one with `data`. Returns their number.
    pub async fn delete_records(
        &mut self,
        name: &RecordName,
        kind: RecordType,
        data: Option<String>,
        key: &RequestKey,
    ) -> Result<Answer<u32>, Failure> {
        let what = format!("delete {name} {kind}");
        let message = pb::DeleteRecordsRequest {
            name: name.to_string(),
            r#type: kind.to_string(),
            data,
            edit_token: self.edit_token(),
            ..Default::default()
        };
        let answer = self.change(&what, key, CHANGE, message, Records::delete_records);
        let answer = answer.await?;
        Ok(answer.map(|answer| answer.deleted))
    }

    /// Deletes one record, if it has this version. Returns the revision of the change.
    pub async fn delete_record(
        &mut self,
        record: &Host,
        version: Revision,
        key: &RequestKey,
    ) -> Result<Option<Revision>, Failure> {
        let what = format!("delete {} {}", record.name(), record.data.kind());
        let message = pb::DeleteRecordsRequest {
            id: record.id.to_string(),
            expected_version: Some(version.to_string()),
            edit_token: self.edit_token(),
            ..Default::default()
        };
        let answer = self.change(&what, key, CHANGE, message, Records::delete_records);
        Ok(answer.await?.revision)
    }

    /// Lists the records of a name and of the names below it, or all.
    pub async fn list_records(
        &mut self,
        name: Option<&RecordName>,
        kind: Option<RecordType>,
        view: View,
    ) -> Result<Answer<Vec<Host>>, Failure> {
        let message = pb::ListRecordsRequest {
            id: String::new(),
            name: name.map(ToString::to_string).unwrap_or_default(),
            r#type: kind.map(|kind| kind.to_string()).unwrap_or_default(),
            consistency: view.consistency.to_wire(),
            at_revision: view.at_revision(),
            edit_token: self.edit_token(),
        };
        let add = each(|pb::ListRecordsResponse { entry }| host(entry));
        let answer = self.collect("list records", STREAM, message, Records::list_records, add);
        answer.await
    }

    /// All DNS records.
    pub async fn all_records(&mut self, view: View) -> Result<Vec<Host>, Failure> {
        Ok(self.list_records(None, None, view).await?.value)
    }
}
