//! DNS records and the requests of `RecordService`.

use super::host::{expected, host_id, remark, tag_list, texts, ttl_from_wire};
use super::table::{convert, unless_empty};
use super::{Consistency, InvalidMessage};
use crate::{failover, records, v1};
use hosts::{
    Comment, Data, Host, HostFields, HostId, HostPatch, RecordAnswer, RecordCommand, RecordCounts,
    RecordName, RecordType, Revision, Ttl,
};

impl TryFrom<v1::NewRecord> for HostFields {
    type Error = InvalidMessage;

    fn try_from(
        v1::NewRecord {
            name,
            r#type,
            data,
            ttl,
            comment,
            tags,
            disabled,
        }: v1::NewRecord,
    ) -> Result<Self, InvalidMessage> {
        let invalid = |cause| InvalidMessage::of_record(&name, &r#type, cause);
        Ok(Self {
            tags: tag_list(&tags)?,
            comment: comment.as_deref().map_or(Ok(None), remark)?,
            enabled: !disabled,
            ttl: ttl_from_wire(ttl)?,
            ..Self::parse_record(&name, &r#type, &data).map_err(invalid)?
        })
    }
}

impl From<&HostFields> for v1::NewRecord {
    /// The message has no fields for aliases, a policy or an end.
    fn from(record: &HostFields) -> Self {
        Self {
            name: record.name().to_string(),
            r#type: record.data.kind().to_string(),
            data: record.data.to_string(),
            ttl: record.ttl.map(Ttl::seconds),
            comment: record.comment.as_ref().map(Comment::to_string),
            tags: texts(&record.tags),
            disabled: !record.enabled,
        }
    }
}

/// Parses the records in a message of an import.
///
/// # Errors
/// The first one that is invalid.
pub fn records_from_wire(records: Vec<v1::NewRecord>) -> Result<Vec<HostFields>, InvalidMessage> {
    records.into_iter().map(HostFields::try_from).collect()
}

impl TryFrom<records::UpdateRecordRequest> for RecordCommand {
    type Error = InvalidMessage;

    fn try_from(
        records::UpdateRecordRequest {
            id,
            ttl,
            tags,
            comment,
            disabled,
            expected_version,
            data,
            name,
            r#type,
            edit_token: _,
        }: records::UpdateRecordRequest,
    ) -> Result<Self, InvalidMessage> {
        let new = data.map(|data| data_patch(&name, &r#type, &data));
        let new = new.transpose()?.unwrap_or_default();
        Ok(Self::Update {
            id: host_id(&id)?,
            patch: HostPatch {
                ttl: ttl.map(|it| ttl_from_wire(it.seconds)).transpose()?,
                tags: tags.map(|it| tag_list(&it.values)).transpose()?,
                comment: comment.as_deref().map(remark).transpose()?,
                enabled: disabled.map(|disabled| !disabled),
                ..new
            },
            expected: expected_version.map(expected),
        })
    }
}

/// The patch that gives a record with this name and type new data.
pub(super) fn data_patch(name: &str, kind: &str, data: &str) -> Result<HostPatch, InvalidMessage> {
    let new = HostFields::parse_record(name, kind, data)
        .map_err(|cause| InvalidMessage::of_record(name, kind, cause))?;
    Ok(HostPatch {
        record: Some(new.record().ok_or(InvalidMessage::HostAsRecord)?.clone()),
        hostname: Some(new.hostname),
        ..HostPatch::default()
    })
}

impl TryFrom<records::DeleteRecordsRequest> for RecordCommand {
    type Error = InvalidMessage;

    fn try_from(
        records::DeleteRecordsRequest {
            id,
            expected_version,
            name,
            r#type,
            data,
            edit_token: _,
        }: records::DeleteRecordsRequest,
    ) -> Result<Self, InvalidMessage> {
        if name.is_empty() {
            let (id, expected) = (host_id(&id)?, expected_version.map(expected));
            return Ok(Self::Delete { id, expected });
        }
        if !id.is_empty() {
            return Err(InvalidMessage::IdAndName);
        }
        if expected_version.is_some() {
            return Err(InvalidMessage::Missing { field: "id" });
        }
        let invalid = |cause| InvalidMessage::of_record(&name, &r#type, cause);
        let name: RecordName = name.parse().map_err(invalid)?;
        let kind = r#type.parse().map_err(invalid)?;
        if name.is_host(kind) {
            return Err(InvalidMessage::HostAsRecord);
        }
        let data = data.map(|text| Data::parse(kind, name.wildcard, &text));
        let data = data.transpose().map_err(invalid)?;
        let data = data.and_then(|data| data.record().cloned());
        Ok(Self::DeleteSet { name, kind, data })
    }
}

/// A request for records.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ListRecords {
    id: Option<HostId>,
    name: Option<RecordName>,
    kind: Option<RecordType>,
    /// The consistency of the read.
    pub consistency: Consistency,
    /// The state after this revision; `None` for the current one.
    pub at: Option<Revision>,
}

impl ListRecords {
    /// Whether it asks for this record.
    pub fn matches(&self, record: &Host) -> bool {
        let has_name = |name: &RecordName| match record
            .hostname
            .as_str()
            .strip_suffix(name.hostname.as_str())
        {
            _ if name.wildcard => record.name() == *name,
            above => above.is_some_and(|above| above.is_empty() || above.ends_with('.')),
        };
        self.id.is_none_or(|id| id == record.id)
            && self.kind.is_none_or(|kind| kind == record.data.kind())
            && self.name.as_ref().is_none_or(has_name)
    }
}

convert!(records::ListRecordsRequest => ListRecords {
    id with unless_empty,
    name with unless_empty,
    kind: r#type with unless_empty,
    consistency,
    at: at_revision,
} ignoring edit_token);

impl From<&RecordAnswer> for failover::Answer {
    /// The addresses are those of a wildcard.
    fn from(
        RecordAnswer {
            records,
            why,
            explanation,
        }: &RecordAnswer,
    ) -> Self {
        Self {
            addresses: texts(records.iter().filter_map(|row| row.record()?.ip())),
            why: why.to_string(),
            explanation: explanation.clone(),
            ..Self::default()
        }
    }
}

impl v1::RecordCounts {
    /// The message of these counts; none if no record was changed.
    pub fn of(counts: RecordCounts) -> Option<Self> {
        let RecordCounts {
            created,
            updated,
            deleted,
        } = counts;
        (counts.total() > 0).then_some(Self {
            created,
            updated,
            deleted,
        })
    }
}

impl From<v1::RecordCounts> for RecordCounts {
    fn from(
        v1::RecordCounts {
            created,
            updated,
            deleted,
        }: v1::RecordCounts,
    ) -> Self {
        Self {
            created,
            updated,
            deleted,
        }
    }
}
