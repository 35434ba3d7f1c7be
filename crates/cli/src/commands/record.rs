//! Runs `router-hosts record`.

mod export;

use super::host::if_not_exists::{AddOptions, add_if_missing};
use super::host::patch::with_owner_tag;
use super::host::{import, read_first::earlier_attempt, view};
use super::{public_names, wait};
use crate::args::host::Remark;
use crate::args::record::{Add, Delete, Record, Update};
use client::output::Output;
use client::{Answer, ChangedHost, Client, Request, View};
use hosts::{Data, Host, HostFields, RecordName, RecordType, Tags, Ttl};
use proto::Reason;
use proto::convert::InvalidMessage;
use proto::records::UpdateRecordRequest;
use proto::v1::{TagsUpdate, TtlUpdate};
use reports::change::Outcome;
use reports::existing::WithChanged;
use reports::failure::{Exit, Failure, escaped, reasons};
use reports::record::{RecordAdded, RecordList, RecordsDeleted};

pub(super) async fn run(
    command: Record,
    client: &mut Client,
    output: &Output,
) -> Result<(), Failure> {
    match command {
        Record::Add(arguments) => add(arguments, client, output).await,
        Record::Update(arguments) => update(arguments, client, output).await,
        Record::Delete(arguments) => delete(arguments, client, output).await,
        Record::Import(arguments) => {
            import::run(arguments, importers::Take::Records, client, output).await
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
        first,
        data,
        ttl,
        tag,
        comment,
        if_not_exists,
        moves,
        change,
    } = add;
    let (kind, data) = first.with(data);
    let missing =
        || format!("the data is missing: write `router-hosts record add NAME {kind} DATA`");
    let data = data.ok_or_else(|| Failure::usage(missing()))?;
    let parsed = HostFields::parse_record(&name.to_string(), &kind.to_string(), &data);
    let record = HostFields {
        ttl,
        tags: Tags::new(tag).map_err(Failure::usage)?,
        comment: comment.and_then(|Remark(comment)| comment),
        ..parsed.map_err(Failure::usage)?
    };
    moves.of_addition(client, &record, if_not_exists);
    let request = wait::request(&change, client)?;
    let shown = public_names::confirm(&record, client).await?;
    let send = async |client: &mut Client| client.add_record(&record, &request.key).await;
    let (outcome, mut answer) = if if_not_exists {
        add_if_missing(&record, AddOptions::default(), client, send).await?
    } else {
        (Outcome::Added, send(client).await?)
    };
    answer.value.warnings.retain(|text| !shown.contains(text));
    if !record.is_record() {
        output.note(&format!(
            "note: {name} is a host: `router-hosts host list` shows it"
        ));
    }
    report(outcome, answer, request, client, output).await
}

async fn update(update: Update, client: &mut Client, output: &Output) -> Result<(), Failure> {
    let (kind, data) = update.first.map(|first| first.with(update.data)).unzip();
    let tags = update.tag.iter().map(ToString::to_string).collect();
    let seconds = update.ttl.map(Ttl::seconds);
    let comment = |Remark(comment)| reports::table::or(comment, "");
    let fields = UpdateRecordRequest {
        data: data.flatten(),
        ttl: (update.clear_ttl || seconds.is_some()).then_some(TtlUpdate { seconds }),
        tags: (update.clear_tags || !update.tag.is_empty()).then_some(TagsUpdate { values: tags }),
        comment: update.comment.map(comment),
        disabled: (update.enable || update.disable).then_some(update.disable),
        ..Default::default()
    };
    if fields == UpdateRecordRequest::default() {
        let message = "nothing to change: give new data, or an option such as --ttl";
        return Err(Failure::usage(message));
    }
    let mut request = wait::request(&update.change, client)?;
    let name = &update.name;
    if kind.is_some_and(|kind| name.is_host(kind)) {
        return Err(Failure::usage(InvalidMessage::HostAsRecord));
    }
    update.moves.of_rows(client, selector(name, kind));
    let listed = client.list_records(Some(name), kind, View::default());
    let Answer { value, revision } = listed.await?;
    request.key = request.key.after(revision);
    let old = update.old.as_deref();
    // `--old` is a condition: every version of a node checks that the record is still the one that had this data.
    let send = async |client: &mut Client, before: &Host| {
        let tags = with_owner_tag(&update.tag, before);
        let values = tags.iter().map(ToString::to_string).collect();
        let message = UpdateRecordRequest {
            id: before.id.to_string(),
            name: name.to_string(),
            r#type: before.data.kind().to_string(),
            expected_version: old.map(|_| before.version.to_string()),
            tags: fields.tags.is_some().then_some(TagsUpdate { values }),
            ..fields.clone()
        };
        let answer = client.update_record(message, &request.key).await;
        let answer = answer.map_err(|failure| match failure.reason {
            Reason::VersionMismatch => Failure {
                message: format!("{name} is not updated: another change of the record came first"),
                ..failure.hint("read it again with `router-hosts record list`")
            },
            _ => failure,
        });
        Ok::<_, Failure>((before.version, answer?))
    };
    let mut sent = async { send(client, select(&value, name, kind, old)?).await }.await;
    // After an earlier command with this request id, the record has other data or another version.
    let selects = |it: &Host| {
        kind.is_none_or(|kind| kind == it.data.kind())
            && select(std::slice::from_ref(it), name, kind, old).is_ok()
    };
    if update.change.request_id.is_some()
        && sent
            .as_ref()
            .is_err_and(|it| matches!(it.exit, Exit::Usage | Exit::NotFound))
        && let Some((before, _)) = earlier_attempt(client, &request.key, selects).await?
    {
        sent = send(client, &before).await;
    }
    let (version, answer) = sent?;
    let outcome = match answer.value.host.version == version {
        true => Outcome::Unchanged,
        false => Outcome::Updated,
    };
    report(outcome, answer, request, client, output).await
}

/// Selects the records with this name and, if given, this type.
fn selector(name: &RecordName, kind: Option<RecordType>) -> impl Fn(&Host) -> bool + use<> {
    let name = name.clone();
    move |row| {
        row.is_record() && row.name() == name && kind.is_none_or(|kind| row.data.kind() == kind)
    }
}

/// The only one of `records` that has this name and, if given, this data. `kind` is that of all of them.
fn select<'a>(
    records: &'a [Host],
    name: &RecordName,
    kind: Option<RecordType>,
    data: Option<&str>,
) -> Result<&'a Host, Failure> {
    let has = |record: &Host, text| {
        Data::parse(record.data.kind(), name.wildcard, text).is_ok_and(|it| it == record.data)
    };
    let fits = |it: &&Host| it.name() == *name && data.is_none_or(|text| has(it, text));
    let what = kind.map_or_else(|| "record".to_owned(), |kind| format!("{kind} record"));
    match records.iter().filter(fits).collect::<Vec<_>>()[..] {
        [only] => Ok(only),
        [] => {
            let data = data.map(|text| format!(" with the data `{}`", escaped(text)));
            let message = format!("{name} has no {what}{}", data.unwrap_or_default());
            Err(Failure::of(reasons::RECORD_NOT_FOUND, message))
        }
        ref several => {
            let message = format!("{name} has {} {what}s", several.len());
            let hint = "select one with its type and --old DATA: see `router-hosts record list`";
            Err(Failure::of(reasons::AMBIGUOUS, message).hint(hint))
        }
    }
}

async fn report(
    outcome: Outcome,
    Answer { value, revision }: Answer<ChangedHost>,
    request: Request,
    client: &mut Client,
    output: &Output,
) -> Result<(), Failure> {
    let ChangedHost { host, warnings } = value;
    output.warn(&warnings);
    let request = request.comparing(host.is_record());
    let done = client.finish(&request, revision).await?;
    output.committed(done.map(|done| WithChanged {
        report: RecordAdded {
            outcome,
            ..RecordAdded::new(&host, done, warnings)
        },
        changed: outcome != Outcome::Unchanged,
    }))
}

async fn delete(delete: Delete, client: &mut Client, output: &Output) -> Result<(), Failure> {
    let Delete {
        name,
        first,
        data,
        missing_ok,
        moves,
        change,
    } = delete;
    let (kind, data) = first.with(data);
    if name.is_host(kind) {
        return Err(Failure::usage(InvalidMessage::HostAsRecord));
    }
    let data = data.map(|text| Data::parse(kind, name.wildcard, &text));
    let data = data.transpose().map_err(Failure::usage)?;
    let data = data.map(|data| data.to_string());
    moves.of_rows(client, selector(&name, Some(kind)));
    let request = wait::request(&change, client)?.comparing(true);
    let report = |deleted, done| RecordsDeleted {
        name: name.to_string(),
        kind: kind.to_string(),
        deleted,
        done,
    };
    match client.delete_records(&name, kind, data, &request.key).await {
        Ok(Answer { value, revision }) => {
            let done = client.finish(&request, revision).await?;
            output.committed(done.map(|done| report(value, Some(done))))
        }
        Err(failure) if missing_ok && failure.exit == Exit::NotFound => {
            output.report(&report(0, None))
        }
        Err(failure) => Err(failure),
    }
}
