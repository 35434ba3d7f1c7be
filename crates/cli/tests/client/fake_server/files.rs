//! Imports and exports of the fake server.

use super::{Behavior, Service, alice, invalid, rejected};
use futures::stream::{self, BoxStream, StreamExt as _};
use hosts::{
    Answer, Change, Command, Decision, ImportCounts, ImportRow, Outcome, Preview, Projection,
    Rejection, Reply, RequestId, Revision, SessionError, Stamp, Timestamp, preview,
};
use hosts_formats::{Export, Place, parse};
use proto::convert::{ImportOptions, change_messages, file_format, import_line};
use proto::v1;
use tonic::{Request, Response, Status};

type Answers<M> = BoxStream<'static, Result<M, Status>>;

impl Service {
    pub(super) async fn import(
        &self,
        request: Request<tonic::Streaming<v1::ImportHostsRequest>>,
    ) -> Result<Response<Answers<v1::ImportHostsResponse>>, Status> {
        let id = self.enter("ImportHosts", &request).await?;
        let mut chunks = request.into_inner();
        let (mut file, mut options, mut last) = (Vec::new(), None::<ImportOptions>, false);
        let mut service = self.clone();
        while let Some(chunk) = chunks.message().await? {
            assert!(chunk.chunk.len() <= 64 * 1024 && !last);
            if options.is_none() {
                service = self.within(chunk.edit_token.as_deref())?;
                options = Some(ImportOptions::try_from(&chunk).map_err(|e| invalid(&e))?);
            }
            file.extend_from_slice(&chunk.chunk);
            last = chunk.last_chunk;
        }
        assert!(last, "the last chunk is marked");
        let ImportOptions {
            format,
            mode,
            invalid: skipped,
            delete_all,
            dry_run,
            list_changes,
            scope: _,
            lists_macs: _,
            unchanged_since: _,
        } = options.unwrap();
        let parsed = parse(format, &file, skipped).map_err(|e| invalid(&e))?;
        let places: Vec<Place> = parsed.rows.iter().map(|row| row.place).collect();
        let rows = parsed.rows.into_iter().map(ImportRow::from);
        let rows: Vec<_> = rows.collect();
        let command = Command::ImportHosts {
            rows: rows.clone(),
            mode,
            delete_all,
            records: None,
        };
        let line = |row: usize, reason: &str| import_line(places[row - 1], reason, "taken".into());
        let behavior = *self.0.behavior.lock().unwrap();
        let summary = |counts: &ImportCounts, before: &Projection, after: &Projection| {
            let second = super::consequences(before, after);
            let invalid = parsed.invalid.shown.iter().map(|error| {
                let fault = &error.fault;
                import_line(error.place, fault.reason(), fault.to_string())
            });
            let second_lines = second.shown.iter().map(|it| {
                let row = rows.iter().position(|row| row.host.data == it.row.data);
                import_line(places[row.unwrap()], it.reason.as_str(), it.message.clone())
            });
            let total = parsed.invalid.total + second.total();
            let left_out = counts.left_out.rows.iter();
            v1::ImportHostsResponse {
                lines: left_out
                    .map(|row| line(usize::try_from(*row).unwrap(), "LEFT_OUT"))
                    .collect(),
                warnings: invalid.chain(second_lines).collect(),
                warnings_total: i32::try_from(total).unwrap(),
                ..counts.into()
            }
        };
        let before = service.records()?;
        if dry_run {
            assert_eq!(id, None, "a dry run has no request id");
            let tried = try_import(&before, &command).map_err(|r| rejected(&r))?;
            let (counts, Preview { hosts, differences }) = tried;
            let summary = v1::ImportHostsResponse {
                dry_run: behavior != Behavior::Older,
                ..summary(&counts, &before, &hosts)
            };
            let listed = if list_changes {
                differences
            } else {
                Vec::new()
            };
            let messages = change_messages(listed).chain([summary]).map(Ok);
            return Ok(self.read(stream::iter(messages.collect::<Vec<_>>()).boxed()));
        }
        let decided = service.decide(id.clone(), self.since(), command.fingerprint(), &command);
        let answer = match decided {
            Err(SessionError::Rejected(rejection @ Rejection::ImportConflicts { .. })) => {
                let Rejection::ImportConflicts { shown, total } = &rejection else {
                    unreachable!("matched above");
                };
                let lines = v1::ImportHostsResponse {
                    lines: shown.iter().map(|c| line(c.row, "TAKEN")).collect(),
                    lines_total: i32::try_from(*total).unwrap(),
                    ..Default::default()
                };
                let refused = rejected(&rejection);
                return Ok(Response::new(
                    stream::iter([Ok(lines), Err(refused)]).boxed(),
                ));
            }
            _ => service.change(id, command).await?,
        };
        let Answer { revision, outcome } = answer;
        let Outcome::Imported(counts) = outcome else {
            panic!("{outcome:?}");
        };
        let summary = summary(&counts, &before, &service.records()?);
        Ok(self.answer(stream::iter([Ok(summary)]).boxed(), revision))
    }

    pub(super) async fn export(
        &self,
        request: Request<v1::ExportHostsRequest>,
    ) -> Result<Response<Answers<v1::ExportHostsResponse>>, Status> {
        self.enter("ExportHosts", &request).await?;
        let service = self.within(request.get_ref().edit_token.as_deref())?;
        let message = request.into_inner();
        let projection = service.at(message.at_revision.map(Revision::new))?;
        let format = file_format(&message.format).map_err(|e| invalid(&e))?;
        let file: Vec<u8> = Export::new(projection, format).flatten().collect();
        let chunks: Vec<_> = file.chunks(50).map(<[u8]>::to_vec).collect();
        Ok(self.read(
            stream::iter(chunks)
                .map(|chunk| {
                    Ok(v1::ExportHostsResponse {
                        chunk: chunk.into(),
                    })
                })
                .boxed(),
        ))
    }
}

/// The result that an import would have.
fn try_import(hosts: &Projection, command: &Command) -> Result<(ImportCounts, Preview), Rejection> {
    let stamp = Stamp {
        at: Timestamp::from_millis(1_795_197_600_000),
        clock: None,
        by: alice(),
        from: None,
        request: RequestId::parse("dry-run").unwrap(),
        since: None,
        fingerprint: command.fingerprint(),
        seed: 1,
    };
    let decision = hosts::decide(hosts, command, stamp)?;
    let counts = match &decision {
        Decision::Commit(Change {
            reply: Reply::Imported(counts),
            ..
        })
        | Decision::Unchanged(Answer {
            outcome: Outcome::Imported(counts),
            ..
        }) => counts.clone(),
        other => panic!("{other:?}"),
    };
    Ok((counts, preview(hosts, &decision)?))
}
