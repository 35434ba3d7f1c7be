//! Calls of `RecordService`.

use super::hosts::{changed, many};
use crate::{Answer, CHANGE, ChangedHost, Client, RequestKey, STREAM, View, request, revision_of};
use hosts::{FormatLevel, Host, HostFields, RecordName, RecordType};
use proto::records as pb;
use proto::records::record_service_client::RecordServiceClient as Service;
use reports::failure::{Failure, reasons};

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
        let call = async |channel, attempt| {
            let request = request(message.clone(), Some(&key.id), attempt)?;
            Service::new(channel).add_record(request).await
        };
        let answer = self
            .change(&what, key, Some(self.limit(CHANGE)), call)
            .await;
        let answer = self.naming_members_without_records(answer).await?;
        changed(answer, |pb::AddRecordResponse { entry, warnings }| {
            (entry, warnings)
        })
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
        let call = async |channel, attempt| {
            let request = request(message.clone(), Some(&key.id), attempt)?;
            Service::new(channel).delete_records(request).await
        };
        let answer = self
            .change(&what, key, Some(self.limit(CHANGE)), call)
            .await;
        let answer = self.naming_members_without_records(answer).await?;
        Ok(Answer {
            revision: revision_of(answer.metadata()),
            value: answer.into_inner().deleted,
        })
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
        let call = async |channel, attempt| {
            let request = request(message.clone(), None, attempt)?;
            let answer = Service::new(channel).list_records(request).await?;
            many(answer, |pb::ListRecordsResponse { entry }| entry).await
        };
        let answer = self.read("list records", self.limit(STREAM), call).await;
        self.naming_members_without_records(answer).await?
    }

    /// Checks that a record, a TTL or an end may be sent in a host or an import, which an earlier node would ignore.
    ///
    /// # Errors
    /// As [`Client::require_format`].
    pub async fn require_records(&mut self) -> Result<(), Failure> {
        self.require_format(FormatLevel::RECORDS, "records, TTLs and expiring hosts")
            .await
    }

    async fn naming_members_without_records<T>(
        &mut self,
        answer: Result<T, Failure>,
    ) -> Result<T, Failure> {
        if let Err(failure) = &answer
            && failure.reason == reasons::UNIMPLEMENTED.reason()
        {
            self.require_records().await?;
        }
        answer
    }
}
