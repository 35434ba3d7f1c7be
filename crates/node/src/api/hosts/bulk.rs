//! Bulk add: each row adds one host, and is answered in the order of the rows.
//!
//! At most [`limits::BULK_ROWS_IN_FLIGHT`] rows are in progress or have an unread answer: a client that reads no
//! answers cannot send more rows. The request id of a row is that of the call plus the row number, so a repeated call
//! adds nothing twice and gets the same answers, as long as the requests of its rows are stored.

use super::HostsApi;
use crate::api::call::{Call, StreamResult, parsed, unexpected_outcome};
use crate::api::leader_proxy::LeaderProxy;
use crate::api::stream_limits::with_permit;
use crate::api::{grpc_status, metadata};
use cluster::forward::{FirstAttempt, WriteRequest};
use futures::future::{BoxFuture, Shared, join_all};
use futures::{FutureExt as _, Stream, StreamExt as _, stream};
use hosts::{Command, Data, HostFields, Hostname, Outcome, RequestId, sort};
use node_config::limits;
use proto::Reason;
use proto::convert::edit_token;
use proto::metadata::{REQUEST_ID, REQUEST_SINCE};
use proto::v1;
use proto::v1::hosts_service_client::HostsServiceClient;
use proto::v1::hosts_service_server::HostsServiceServer;
use std::collections::{BTreeSet, VecDeque};
use std::sync::Arc;
use tokio::sync::oneshot;
use tokio::time::Instant;
use tonic::{Code, Request, Status, Streaming};

impl HostsApi {
    /// Adds the hosts of a stream of rows.
    ///
    /// # Errors
    /// The call is invalid; no row was read.
    pub(super) async fn bulk_add(
        &self,
        call: Call,
        rows: Streaming<v1::BulkAddHostsRequest>,
    ) -> StreamResult<v1::BulkAddHostsResponse> {
        let began = Instant::now();
        let request = metadata::request_id(&call.metadata, &*self.clock)?;
        if row_id(&request, u32::MAX).is_none() {
            return Err(grpc_status::refused(
                Code::InvalidArgument,
                Reason::InvalidArgument,
                format!(
                    "the request id `{}` is too long: the numbers of the rows are appended to it",
                    request.as_str()
                ),
            ));
        }
        let (FirstAttempt::New(since) | FirstAttempt::Known(since)) = self.since(&call.metadata)?;
        let permit = self.stream_permit(&call).await?;
        let (api, closing) = (self.clone(), self.closing.clone());
        let rows = stream::unfold(Some(rows), move |rows| {
            let closing = closing.clone();
            async move {
                let mut rows = rows?;
                tokio::select! {
                    row = rows.message() => {
                        let row = row.map_err(grpc_status::bounded).transpose();
                        row.map(|row| (row, Some(rows)))
                    }
                    () = closing.cancelled() => Some((Err(grpc_status::stopping()), None)),
                }
            }
        });
        let call = Arc::new(call);
        let add = move |number, row: v1::AddHostRequest, host| {
            let (api, call) = (api.clone(), Arc::clone(&call));
            let request = row_id(&request, number);
            async move {
                let request = request.ok_or_else(|| grpc_status::too_large("too many rows"))?;
                match parsed(edit_token(row.edit_token.as_deref()))? {
                    None => api.add_row(&call, began, request, host).await,
                    Some(_) => api.stage_row(&call, began, &request, row).await,
                }
            }
        };
        let answers = with_permit(answers(rows, add).boxed(), permit);
        let mut response = self.respond(answers, &self.reads.local());
        // The client needs it to repeat the call safely.
        response
            .metadata_mut()
            .insert(REQUEST_SINCE, since.get().into());
        Ok(response)
    }

    /// Adds the host of one row, and returns its id.
    async fn add_row(
        &self,
        call: &Call,
        began: Instant,
        request: RequestId,
        host: HostFields,
    ) -> Result<String, Status> {
        let (metadata, (from, key)) = (&call.metadata, call.origin());
        let write_request = WriteRequest {
            command: Arc::new(Command::AddHost(host)),
            by: call.by.clone(),
            from,
            key,
            request,
            since: self.since(metadata)?,
            fingerprint: None,
        };
        let deadline = metadata::part_deadline(metadata, began, limits::CALL_TIME);
        let written = self.submit(call, write_request, deadline).await;
        let answer = written.map_err(|error| grpc_status::write_failed(&error))?;
        match &answer.outcome {
            Outcome::Added(host) => Ok(host.id.to_string()),
            _ => Err(unexpected_outcome("an add")),
        }
    }

    /// Stages the host of one row in its edit session, which another node may hold, and returns its id.
    async fn stage_row(
        &self,
        call: &Call,
        began: Instant,
        request: &RequestId,
        row: v1::AddHostRequest,
    ) -> Result<String, Status> {
        let service = HostsServiceServer::new(self.clone());
        let proxy = LeaderProxy::new(service, self);
        let deadline = metadata::part_deadline(&call.metadata, began, limits::CALL_TIME);
        let mut add = Request::new(row);
        add.set_timeout(deadline.saturating_duration_since(Instant::now()));
        add.extensions_mut().insert(call.connection.clone());
        let id = request.as_str().parse().map_err(grpc_status::internal)?;
        add.metadata_mut().insert(REQUEST_ID, id);
        let added = HostsServiceClient::new(proxy).add_host(add).await?;
        Ok(added.into_inner().id)
    }
}

/// The request id of the row `number`, unless it would be too long.
fn row_id(request: &RequestId, number: u32) -> Option<RequestId> {
    RequestId::parse(&format!("{}/{number}", request.as_str())).ok()
}

/// The answers to the rows, in order. An error in the stream of rows follows after all answers.
///
/// Rows are added concurrently, except those that share an address and a name: they are added in order.
fn answers<A>(
    rows: impl Stream<Item = Result<v1::BulkAddHostsRequest, Status>> + Send,
    add: impl Fn(u32, v1::AddHostRequest, HostFields) -> A + Send,
) -> impl Stream<Item = Result<v1::BulkAddHostsResponse, Status>> + Send
where
    A: Future<Output = Result<String, Status>> + Send + 'static,
{
    let mut in_flight = RowsInFlight::default();
    let mut number = 0_u32;
    rows.map(move |row| -> BoxFuture<'static, _> {
        let row = match row {
            Ok(row) => row,
            Err(status) => return futures::future::ready(Err(status)).boxed(),
        };
        number = number.saturating_add(1);
        let row = v1::AddHostRequest::from(row);
        let host = match HostFields::try_from(row.clone()) {
            Ok(host) => host,
            Err(error) => {
                let refused = refused(&grpc_status::invalid(&error));
                return futures::future::ready(Ok(refused)).boxed();
            }
        };
        let (earlier, done) = in_flight.add(&host);
        let added = add(number, row, host);
        async move {
            join_all(earlier).await;
            let answer = added.await;
            drop(done);
            Ok(match answer {
                Ok(id) => v1::BulkAddHostsResponse {
                    id: Some(id),
                    error: None,
                    reason: None,
                },
                Err(status) => refused(&status),
            })
        }
        .boxed()
    })
    .buffered(limits::BULK_ROWS_IN_FLIGHT)
}

fn refused(status: &Status) -> v1::BulkAddHostsResponse {
    v1::BulkAddHostsResponse {
        id: None,
        error: Some(status.message().to_owned()),
        reason: grpc_status::reason(status).map(String::from),
    }
}

/// The newest rows, which include all rows in progress.
#[derive(Default)]
struct RowsInFlight(VecDeque<Row>);

struct Row {
    address: Data,
    names: BTreeSet<Hostname>,
    done: RowDone,
}

/// Completes when the row is finished.
type RowDone = Shared<BoxFuture<'static, ()>>;

impl RowsInFlight {
    /// Registers a row. Returns the earlier rows that it must wait for, and a guard to drop when it is finished.
    fn add(&mut self, host: &HostFields) -> (Vec<RowDone>, oneshot::Sender<()>) {
        let HostFields {
            data,
            hostname,
            aliases,
            ..
        } = host;
        let names = sort::set(aliases.into_iter().chain([hostname]).cloned());
        let related = self
            .0
            .iter()
            .filter(|row| row.address == *data && !row.names.is_disjoint(&names));
        let earlier = related.map(|row| row.done.clone()).collect();
        let (done, waits) = oneshot::channel::<()>();
        self.0.push_back(Row {
            address: data.clone(),
            names,
            // No value is sent: dropping the sender signals the end.
            done: waits.map(drop).boxed().shared(),
        });
        if self.0.len() > limits::BULK_ROWS_IN_FLIGHT {
            self.0.pop_front();
        }
        (earlier, done)
    }
}

#[cfg(test)]
mod tests;
