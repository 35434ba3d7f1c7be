//! Receives the chunks of an import within the limits of time and memory, and parses the file.

use super::errors::{too_many_imports, too_small, truncated, unreadable};
use super::{HostsApi, ImportFailure, ReceivedImport};
use crate::api::call::{Call, parsed};
use crate::api::grpc_status;
use hosts::limits::{FILE_BYTES_MAX, RECORDS_MAX};
use hosts::{Command, EditToken, HostFields, ImportRow, RecordImport, RecordRejection, Revision};
use hosts_formats::{Invalid, ParseFault, Parsed, Place};
use node_config::limits;
use proto::convert::{ImportOptions, ImportScope, InvalidMessage, edit_token, records_from_wire};
use proto::v1;
use raft_store::blocking::run_blocking;
use std::sync::Arc;
use tokio::task::yield_now;
use tokio::time::{Instant, timeout, timeout_at};
use tonic::{Status, Streaming};

/// Waits for a permit, and reads the file up to its last chunk or the end of the stream. Returns the parsed import with
/// its permit.
///
/// # Errors
/// There is no permit within half of the time until `deadline`; the stream ends early, is silent for too long or does
/// not end by `deadline`; or the file is too large or has invalid lines. Nothing is changed then.
pub(super) async fn receive(
    api: &HostsApi,
    call: &Call,
    chunks: Streaming<v1::ImportHostsRequest>,
    deadline: Instant,
) -> Result<ReceivedImport, ImportFailure> {
    // The other half of the time is for receiving the file.
    let left = deadline.saturating_duration_since(Instant::now());
    let permit = timeout_at(
        deadline - left / 2,
        Arc::clone(&api.imports).acquire_owned(),
    );
    let permit = match permit.await {
        Ok(permit) => permit.map_err(grpc_status::internal)?,
        Err(_) => return Err(too_many_imports(api.memory).into()),
    };
    let (mut file, mut records) = (Vec::new(), Vec::new());
    let room = api.import_room();
    let no_room = || too_small(call, room.refusal(&api.name));
    // Half of the room is for the rows.
    let bound = match room.file_bytes_max(2) {
        bytes @ ..FILE_BYTES_MAX => (bytes, no_room()),
        _ => (
            FILE_BYTES_MAX,
            grpc_status::too_large(format!(
                "an import may have at most {FILE_BYTES_MAX} bytes; nothing was imported"
            )),
        ),
    };
    let collected = collect_file(chunks, bound, &mut file, &mut records);
    let (token, options) = match timeout_at(deadline, collected).await {
        Ok(gathered) => gathered?,
        Err(_) => return Err(truncated(file.len(), "was cut off by the deadline").into()),
    };
    let ImportOptions {
        format,
        mode,
        invalid,
        delete_all,
        dry_run,
        list_changes,
        unchanged_since,
        scope,
        lists_macs,
    } = options;
    let skips_invalid = invalid == Invalid::Skip;
    let left = room.after_rows(records.len());
    let records = match scope {
        ImportScope::Hosts if records.is_empty() => None,
        ImportScope::Records if file.is_empty() => Some(RecordImport {
            rows: records,
            only: true,
        }),
        ImportScope::All => Some(RecordImport {
            rows: records,
            only: false,
        }),
        _ => return Err(grpc_status::invalid(&InvalidMessage::Scope).into()),
    };
    // The job keeps the permit if the call is cancelled meanwhile.
    let parsed = run_blocking(api.work, move || {
        let left = left.and_then(|left| left.after_file(&file, 1));
        let parsed = left.map(|left| hosts_formats::parse_within(format, &file, invalid, left));
        (permit, parsed.map(|parsed| parsed.map(places_and_rows)))
    });
    let (permit, parsed) = parsed.await.map_err(grpc_status::internal)?;
    let (places, versions, rows, parsed) = match parsed.ok_or_else(no_room)? {
        Ok(parsed) => parsed,
        Err(errors) if errors.shown.iter().any(|it| it.fault == ParseFault::NoRoom) => {
            return Err(no_room().into());
        }
        Err(errors) => return Err(unreadable(&errors)),
    };
    let (rows, without_macs) = api.with_permitted_macs(call, rows).await?;
    let Parsed {
        invalid,
        repeated,
        is_list,
        ..
    } = parsed;
    Ok(ReceivedImport {
        command: Arc::new(Command::ImportHosts {
            rows,
            mode,
            delete_all,
            records,
        }),
        token,
        dry_run,
        list_changes,
        unchanged_since,
        places,
        versions,
        invalid,
        skips_invalid,
        clashes: Vec::new(),
        fingerprint: None,
        repeated,
        is_list,
        lists_macs,
        without_macs,
        permit: Arc::new(permit),
    })
}

/// Splits a parsed file into the positions and versions of its rows, the rows, and all else.
fn places_and_rows(mut parsed: Parsed) -> (Vec<Place>, Arc<[Revision]>, Vec<ImportRow>, Parsed) {
    let places = parsed.rows.iter().map(|row| row.place).collect();
    let has_ids = parsed.rows.iter().any(|row| row.id.is_some());
    let versions = parsed.rows.iter().take_while(|_| has_ids);
    let versions = versions.map(|row| row.version).collect();
    // `collect` reuses the memory of the parsed rows.
    let rows = std::mem::take(&mut parsed.rows).into_iter();
    let rows = rows.map(ImportRow::from).collect();
    (places, versions, rows, parsed)
}

async fn collect_file(
    mut chunks: Streaming<v1::ImportHostsRequest>,
    (bytes_max, too_large): (usize, Status),
    file: &mut Vec<u8>,
    records: &mut Vec<HostFields>,
) -> Result<(Option<EditToken>, ImportOptions), Status> {
    let (mut options, mut record_bytes) = (None, 0);
    loop {
        let message = match timeout(limits::IMPORT_SILENCE, chunks.message()).await {
            Ok(message) => message?,
            Err(_) => return Err(truncated(file.len(), "stopped arriving")),
        };
        let Some(message) = message else {
            // Earlier clients end the stream without marking the last chunk, and have no edit sessions. A cancelled
            // call looks the same, but hyper drops it at the next await: yield once.
            yield_now().await;
            return match options {
                Some((None, options)) => Ok((None, options)),
                _ => Err(truncated(file.len(), "ended")),
            };
        };
        let options = match options {
            Some(known) => known,
            None => {
                let token = parsed(edit_token(message.edit_token.as_deref()))?;
                let read = ImportOptions::try_from(&message);
                *options.insert((token, read.map_err(|error| grpc_status::invalid(&error))?))
            }
        };
        let texts = message
            .records
            .iter()
            .flat_map(|it| it.tags.iter().chain(&it.comment).chain([&it.data]));
        record_bytes += texts.map(String::len).sum::<usize>();
        if file.len() + message.chunk.len() + record_bytes > bytes_max {
            return Err(too_large);
        }
        if records.len() + message.records.len() > RECORDS_MAX {
            return Err(grpc_status::rejected(&RecordRejection::TooMany.into()));
        }
        records.extend(
            records_from_wire(message.records).map_err(|error| grpc_status::invalid(&error))?,
        );
        file.extend_from_slice(&message.chunk);
        if message.last_chunk {
            return Ok(options);
        }
    }
}
