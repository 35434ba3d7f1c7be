//! Runs `record export`: writes all records as lines of a zone file, or as JSON.

use crate::args::record::RecordFile;
use crate::commands::host::all_hosts;
use crate::commands::host::export::write;
use client::output::Output;
use client::{Answer, Client, View};
use hosts::{Host, Ttl};
use reports::failure::Failure;
use reports::record::RecordList;
use std::path::Path;

pub(super) async fn run(
    file: Option<&Path>,
    to: Option<RecordFile>,
    view: View,
    client: &mut Client,
    output: &Output,
) -> Result<(), Failure> {
    let Answer {
        value: records,
        revision,
    } = client.list_records(None, None, view).await?;
    let is_json = RecordFile::of(to, file) == RecordFile::Json;
    let text = match is_json {
        true => {
            // An import reads only `data`, and would ignore an edit of a second form.
            let mut list = RecordList::of(&records);
            list.0.iter_mut().for_each(|record| record.notation = None);
            reports::json(&list)
        }
        false => zone_lines(&records),
    };
    write(file, text.as_bytes(), revision, output)?;
    // The export is already written, so the note also stands for an error.
    if !output.is_quiet()
        && !all_hosts(Some(1), view, client)
            .await
            .is_ok_and(|hosts| hosts.is_empty())
    {
        output.note("left out: all hosts; `router-hosts export` writes hosts and records");
    }
    let lost = records
        .iter()
        .filter(|record| !record.enabled || !record.tags.is_empty())
        .count();
    if lost > 0 && !is_json {
        output.note(&format!(
            "records that are disabled or have tags: {lost}; a zone file has neither; use .json"
        ));
    }
    Ok(())
}

/// Names are absolute, and only a record with a TTL of its own has one.
fn zone_lines(records: &[Host]) -> String {
    let line = |record: &Host| {
        let ttl = record.ttl.map(|ttl| format!(" {ttl}")).unwrap_or_default();
        let comment = record
            .comment
            .as_ref()
            .and_then(hosts::Comment::for_file)
            .map(|text| format!(" ; {}", text.as_str()));
        format!(
            "{}.{ttl} IN {} {}{}\n",
            record.name(),
            record.data.kind(),
            record.data.notation(),
            comment.unwrap_or_default()
        )
    };
    let lines: String = records
        .iter()
        .filter(|record| record.enabled)
        .map(line)
        .collect();
    format!("$TTL {}\n{lines}", Ttl::DEFAULT)
}
