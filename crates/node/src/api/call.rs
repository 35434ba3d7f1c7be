//! The call of a client, after the check of its permission.
//!
//! A handler checks the permission first, then the input, then the limits.

use super::auth::{self, Permission};
use super::streaming::AnswerStream;
use super::{grpc_status, metadata};
use cluster::accept::Connection;
use hosts::{Actor, EditToken, Sha256};
use identity::uri_name::Principal;
use node_config::limits;
use proto::convert::{InvalidMessage, edit_token};
use proto::metadata::CALLER;
use std::net::IpAddr;
use std::time::Duration;
use tokio::time::Instant;
use tonic::metadata::MetadataMap;
use tonic::{Extensions, Request, Response, Status};

/// The result of a call with one answer.
pub(super) type CallResult<T> = Result<Response<T>, Status>;

/// The result of a call with a stream of answers.
pub(super) type StreamResult<T> = CallResult<AnswerStream<T>>;

/// A request without its message.
#[derive(Debug)]
pub(super) struct Call {
    /// The caller; of a forwarded call, the original one.
    pub(super) by: Actor,
    /// The connection on which the call has arrived.
    pub(super) connection: Connection,
    pub(super) metadata: MetadataMap,
    /// The edit session that the call reads or changes.
    pub(super) token: Option<EditToken>,
    /// How long a step may take if the caller names no deadline.
    default_time: Duration,
}

impl Call {
    /// Returns the call and its message, if the caller has the permission `need`.
    pub(super) fn open<M>(request: Request<M>, need: Permission) -> Result<(Self, M), Status> {
        let (metadata, extensions, message) = request.into_parts();
        Ok((Self::permitted(metadata, extensions, need)?, message))
    }

    /// Like [`Self::open`], and parses the message.
    pub(super) fn parse<M, T>(request: Request<M>, need: Permission) -> Result<(Self, T), Status>
    where
        T: TryFrom<M, Error = InvalidMessage>,
    {
        let (call, message) = Self::open(request, need)?;
        Ok((call, parsed(message.try_into())?))
    }

    /// The part of [`Self::open`] that is compiled once.
    fn permitted(
        metadata: MetadataMap,
        mut extensions: Extensions,
        need: Permission,
    ) -> Result<Self, Status> {
        let connection = extensions.remove().ok_or_else(auth::no_identity)?;
        Ok(Self {
            by: auth::permitted(&connection, metadata.as_ref(), need)?,
            connection,
            metadata,
            token: None,
            default_time: limits::CALL_TIME,
        })
    }

    /// The call in the edit session with this token, if the message has one.
    pub(super) fn in_session(self, token: Option<&str>) -> Result<Self, Status> {
        let token = parsed(edit_token(token))?;
        Ok(Self { token, ..self })
    }

    /// Marks a call that can change all hosts. It has as much time as an import.
    pub(super) fn for_all_hosts(self) -> Self {
        Self {
            default_time: limits::IMPORT_TIME,
            ..self
        }
    }

    /// The address of the caller, and the hash of its public key. A node that forwards a call names them.
    pub(super) fn origin(&self) -> (Option<IpAddr>, Option<Sha256>) {
        let Self {
            connection,
            metadata,
            ..
        } = self;
        match connection.caller.principal {
            Principal::Node(_) if metadata.contains_key(CALLER) => (
                metadata::caller_address(metadata),
                metadata::caller_key(metadata),
            ),
            _ => (Some(connection.remote.ip()), connection.key),
        }
    }

    /// The deadline of a step that begins now.
    pub(super) fn deadline(&self) -> Instant {
        metadata::deadline(&self.metadata, self.default_time)
    }
}

pub(super) fn parsed<T>(result: Result<T, InvalidMessage>) -> Result<T, Status> {
    result.map_err(|error| grpc_status::invalid(&error))
}

/// Parses the token of a call that needs an edit session.
pub(super) fn required_token(text: &str) -> Result<EditToken, Status> {
    let missing = InvalidMessage::Missing {
        field: "edit_token",
    };
    parsed(edit_token(Some(text)).and_then(|token| token.ok_or(missing)))
}

pub(super) fn unexpected_outcome(what: &str) -> Status {
    grpc_status::internal(format!("{what} returned an outcome of another kind"))
}
