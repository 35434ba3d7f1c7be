//! Calls of `HostsService`, with the types of `hosts`.

use crate::{Answer, CHANGE, Client, READ, RequestKey, STREAM, request, revision_of};
use hosts::format::FileFormat;
use hosts::{Host, HostFields, HostId, HostPatch, HostRef, Lifetime, Revision};
use proto::convert::{Consistency, InvalidMessage};
use proto::v1;
use proto::v1::hosts_service_client::HostsServiceClient as Service;
use reports::failure::{Failure, reasons};
use tonic::codec::Streaming;
use tonic::metadata::MetadataMap;
use tonic::transport::Channel;
use tonic::{Response, Status};

/// Selects a part of the list of hosts.
#[derive(Clone, PartialEq, Eq, Debug)]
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
    /// The host.
    pub host: Host,
    /// Why the change may not be what was meant: one of its names has several addresses now.
    pub warnings: Vec<String>,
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
        if host.ttl.is_some() || host.expires.is_some() || lifetime.is_some() {
            self.require_records().await?;
        } else if host.policy.is_some() {
            self.require_policies().await?;
        }
        let what = format!("add {} {}", host.data, host.hostname);
        let mut message = v1::AddHostRequest::from(host);
        message.expires_in_seconds = lifetime.map(Lifetime::seconds);
        message.edit_token = self.edit_token();
        let answer = self
            .change(
                &what,
                key,
                Some(self.limit(CHANGE)),
                async |channel, attempt| {
                    let request = request(message.clone(), Some(&key.id), attempt)?;
                    service(channel).add_host(request).await
                },
            )
            .await?;
        changed(answer, |message| {
            let v1::AddHostResponse {
                id: _,
                entry,
                warnings,
            } = message;
            (entry, warnings)
        })
    }

    /// Reads the host with this id.
    pub async fn host(&mut self, id: HostId, view: View) -> Result<Answer<Host>, Failure> {
        let token = self.edit_token();
        let what = format!("get host {id}");
        let answer = self
            .read(&what, self.limit(READ), async |channel, attempt| {
                let message = v1::GetHostRequest {
                    id: id.to_string(),
                    edit_token: token.clone(),
                    consistency: view.consistency.to_wire(),
                    at_revision: view.at_revision(),
                };
                service(channel)
                    .get_host(request(message, None, attempt)?)
                    .await
            })
            .await?;
        one(answer, |v1::GetHostResponse { entry }| entry)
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
        if patch.ttl.is_some() {
            self.require_records().await?;
        } else if patch.site.is_some() {
            self.require_policies().await?;
        }
        let what = format!("update {host}");
        let message = v1::UpdateHostRequest {
            expected_version: expected.map(|version| version.to_string()),
            edit_token: self.edit_token(),
            ..v1::UpdateHostRequest::from((host, patch))
        };
        let answer = self
            .change(
                &what,
                key,
                Some(self.limit(CHANGE)),
                async |channel, attempt| {
                    let request = request(message.clone(), Some(&key.id), attempt)?;
                    service(channel).update_host(request).await
                },
            )
            .await?;
        changed(answer, |message| {
            let v1::UpdateHostResponse { entry, warnings } = message;
            (entry, warnings)
        })
    }

    /// Deletes a host and returns its id. With `expected`, only if the host has this version.
    pub async fn delete_host(
        &mut self,
        host: &HostRef,
        expected: Option<Revision>,
        key: &RequestKey,
    ) -> Result<Answer<HostId>, Failure> {
        let what = format!("delete {host}");
        let message = v1::DeleteHostRequest {
            expected_version: expected.map(|version| version.to_string()),
            edit_token: self.edit_token(),
            ..v1::DeleteHostRequest::from(host)
        };
        let answer = self
            .change(
                &what,
                key,
                Some(self.limit(CHANGE)),
                async |channel, attempt| {
                    let request = request(message.clone(), Some(&key.id), attempt)?;
                    service(channel).delete_host(request).await
                },
            )
            .await?;
        let revision = revision_of(answer.metadata());
        match answer.into_inner() {
            v1::DeleteHostResponse { success: true, id } => Ok(Answer {
                value: id
                    .parse()
                    .map_err(|_| malformed("the id of the host is not valid"))?,
                revision,
            }),
            v1::DeleteHostResponse { success: false, .. } => {
                Err(malformed("the node did not delete the host"))
            }
        }
    }

    /// Lists hosts by address and then by name.
    pub async fn list_hosts(&mut self, listing: &Listing) -> Result<Answer<Vec<Host>>, Failure> {
        let token = self.edit_token();
        self.read(
            "list hosts",
            self.limit(STREAM),
            async |channel, attempt| {
                let Listing {
                    filter,
                    limit,
                    offset,
                    view,
                } = listing.clone();
                let message = v1::ListHostsRequest {
                    filter,
                    limit,
                    offset,
                    edit_token: token.clone(),
                    consistency: view.consistency.to_wire(),
                    at_revision: view.at_revision(),
                };
                let answer = service(channel)
                    .list_hosts(request(message, None, attempt)?)
                    .await?;
                many(answer, |v1::ListHostsResponse { entry }| entry).await
            },
        )
        .await?
    }

    /// Lists the hosts that match a query, by address and then by name.
    pub async fn search_hosts(
        &mut self,
        query: &str,
        view: View,
    ) -> Result<Answer<Vec<Host>>, Failure> {
        let token = self.edit_token();
        self.read(
            "search for hosts",
            self.limit(STREAM),
            async |channel, attempt| {
                let message = v1::SearchHostsRequest {
                    query: query.to_owned(),
                    edit_token: token.clone(),
                    consistency: view.consistency.to_wire(),
                    at_revision: view.at_revision(),
                };
                let answer = service(channel)
                    .search_hosts(request(message, None, attempt)?)
                    .await?;
                many(answer, |v1::SearchHostsResponse { entry }| entry).await
            },
        )
        .await?
    }

    /// Exports all hosts as the content of a file.
    pub async fn export_hosts(
        &mut self,
        format: FileFormat,
        view: View,
    ) -> Result<Answer<Vec<u8>>, Failure> {
        let token = self.edit_token();
        let (metadata, answers) = self
            .read(
                "export hosts",
                self.limit(STREAM),
                async |channel, attempt| {
                    let message = v1::ExportHostsRequest {
                        format: format.to_string(),
                        edit_token: token.clone(),
                        consistency: view.consistency.to_wire(),
                        at_revision: view.at_revision(),
                    };
                    let answer = service(channel)
                        .export_hosts(request(message, None, attempt)?)
                        .await?;
                    drain(answer).await
                },
            )
            .await?;
        let mut file = Vec::new();
        for v1::ExportHostsResponse { chunk } in answers {
            file.extend_from_slice(&chunk);
        }
        Ok(Answer {
            value: file,
            revision: revision_of(&metadata),
        })
    }
}

pub(super) fn service(channel: Channel) -> Service<Channel> {
    Service::new(channel)
}

fn one<M>(
    answer: Response<M>,
    entry: impl Fn(M) -> Option<v1::HostEntry>,
) -> Result<Answer<Host>, Failure> {
    let revision = revision_of(answer.metadata());
    let entry = entry(answer.into_inner()).ok_or_else(|| malformed("a host is missing"))?;
    Ok(Answer {
        value: Host::try_from(entry).map_err(|fault| unreadable(&fault))?,
        revision,
    })
}

pub(super) fn changed<M>(
    answer: Response<M>,
    parts: impl Fn(M) -> (Option<v1::HostEntry>, Vec<v1::Warning>),
) -> Result<Answer<ChangedHost>, Failure> {
    let (metadata, message, extensions) = answer.into_parts();
    let (entry, warnings) = parts(message);
    let answer = Response::from_parts(metadata, entry, extensions);
    let Answer {
        value: host,
        revision,
    } = one(answer, |entry| entry)?;
    let warnings = warnings.into_iter().map(|warning| warning.message);
    Ok(Answer {
        value: ChangedHost {
            host,
            warnings: warnings.collect(),
        },
        revision,
    })
}

/// Collects the hosts of a stream. Each message is converted at once, because messages need several times the memory.
pub(super) async fn many<M>(
    answer: Response<Streaming<M>>,
    entry: impl Fn(M) -> Option<v1::HostEntry>,
) -> Result<Result<Answer<Vec<Host>>, Failure>, Status> {
    let mut hosts = Vec::new();
    let mut fault = None;
    let metadata = each(answer, |message| {
        let host = entry(message)
            .ok_or_else(|| malformed("a host is missing"))
            .and_then(|entry| Host::try_from(entry).map_err(|fault| unreadable(&fault)));
        match host {
            Ok(host) => hosts.push(host),
            Err(failure) => fault = fault.take().or(Some(failure)),
        }
    })
    .await?;
    Ok(match fault {
        Some(failure) => Err(failure),
        None => Ok(Answer {
            value: hosts,
            revision: revision_of(&metadata),
        }),
    })
}

/// Collects all messages of a stream; an incomplete stream is an error.
pub(super) async fn drain<M>(
    answer: Response<Streaming<M>>,
) -> Result<(MetadataMap, Vec<M>), Status> {
    let mut messages = Vec::new();
    let metadata = each(answer, |message| messages.push(message)).await?;
    Ok((metadata, messages))
}

/// Calls `take` for every message of a stream, and returns the metadata.
pub(super) async fn each<M>(
    answer: Response<Streaming<M>>,
    mut take: impl FnMut(M),
) -> Result<MetadataMap, Status> {
    let (mut metadata, mut stream, _) = answer.into_parts();
    while let Some(message) = stream.message().await? {
        take(message);
    }
    // A revision that is known only at the end comes in the trailers.
    if let Some(trailers) = stream.trailers().await?
        && let Some(revision) = trailers.get(proto::metadata::REVISION)
    {
        metadata.insert(proto::metadata::REVISION, revision.clone());
    }
    Ok(metadata)
}

/// The failure for an answer that does not follow the protocol.
pub(super) fn malformed(problem: &str) -> Failure {
    Failure::of(
        reasons::MALFORMED_ANSWER,
        format!("the answer of the node is not valid: {problem}"),
    )
}

pub(super) fn unreadable(fault: &InvalidMessage) -> Failure {
    malformed(&reports::failure::chain(fault))
}

/// The revision of a change.
///
/// # Errors
/// The answer has none; only other servers omit it.
pub fn required(revision: Option<Revision>) -> Result<Revision, Failure> {
    revision.ok_or_else(|| malformed("the revision is missing"))
}
