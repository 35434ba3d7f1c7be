//! Runs `router-hosts record`.

mod export;

use super::host::{import, view};
use super::wait::Request;
use crate::args::host::Remark;
use crate::args::record::{Add, Delete, Record};
use client::output::Output;
use client::{Answer, ChangedHost, Client};
use hosts::{Data, HostFields, Tags};
use proto::convert::InvalidMessage;
use reports::failure::{Exit, Failure};
use reports::harmless;
use reports::record::{RecordAdded, RecordList, RecordsDeleted};

pub(super) async fn run(
    command: Record,
    client: &mut Client,
    output: &Output,
) -> Result<(), Failure> {
    match command {
        Record::Add(arguments) => add(arguments, client, output).await,
        Record::Delete(arguments) => delete(arguments, client, output).await,
        Record::Import(arguments) => {
            import::run(arguments, migrate::Take::Records, client, output).await
        }
        Record::Export {
            to,
            output: file,
            at,
            read,
        } => {
            let view = view(at, read, client).await?;
            export::run(file.as_deref(), to, view, client, output).await
        }
        Record::List {
            name,
            kind,
            at,
            read,
        } => {
            let view = view(at, read, client).await?;
            let found = client.list_records(name.as_ref(), kind, view).await?;
            output.report(&RecordList::of(&found.value))
        }
    }
}

async fn add(add: Add, client: &mut Client, output: &Output) -> Result<(), Failure> {
    let Add {
        name,
        kind,
        data,
        ttl,
        tag,
        comment,
        change,
    } = add;
    let parsed = HostFields::parse_record(&name.to_string(), &kind.to_string(), &data.join(" "));
    let record = HostFields {
        ttl,
        tags: Tags::new(tag).map_err(Failure::usage)?,
        comment: comment.and_then(|Remark(comment)| comment),
        ..parsed.map_err(Failure::usage)?
    };
    let request = Request::of(&change, client)?;
    let Answer { value, revision } = client.add_record(&record, &request.key).await?;
    let ChangedHost { host, warnings } = value;
    if !host.is_record() {
        output.note(&format!(
            "note: {name} is a host: `router-hosts host list` shows it"
        ));
    }
    for warning in &warnings {
        output.note(&harmless(&format!("warning: {warning}")));
    }
    let request = request.comparing(host.is_record());
    let (done, waited) = request.finish(client, revision, output).await?;
    output.report(&RecordAdded::new(&host, done, warnings))?;
    waited
}

async fn delete(delete: Delete, client: &mut Client, output: &Output) -> Result<(), Failure> {
    let Delete {
        name,
        kind,
        data,
        missing_ok,
        change,
    } = delete;
    if name.is_host(kind) {
        return Err(Failure::usage(InvalidMessage::HostAsRecord));
    }
    let data = (!data.is_empty()).then(|| Data::parse(kind, name.wildcard, &data.join(" ")));
    let data = data.transpose().map_err(Failure::usage)?;
    let data = data.map(|data| data.to_string());
    let request = Request::of(&change, client)?.comparing(true);
    let report = |deleted, done| {
        let (name, kind) = (name.to_string(), kind.to_string());
        output.report(&RecordsDeleted {
            name,
            kind,
            deleted,
            done,
        })
    };
    match client.delete_records(&name, kind, data, &request.key).await {
        Ok(Answer { value, revision }) => {
            let (done, waited) = request.finish(client, revision, output).await?;
            report(value, Some(done))?;
            waited
        }
        Err(failure) if missing_ok && failure.exit == Exit::NotFound => report(0, None),
        Err(failure) => Err(failure),
    }
}
