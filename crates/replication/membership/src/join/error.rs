//! Why a machine cannot be invited or admitted, or a certificate cannot be renewed.

use crate::certificates::AuthorityError;
use crate::members::MembershipError;
use cluster::forward::{ReadError, WriteError};
use hosts::Rejection;
use hosts::trust::{InvalidAuthorityLength, TrustRejection};
use identity::issue::PkiError;
use identity::pem_files::PemFileError;
use std::sync::Arc;
use tokio::task::JoinError;

/// Why a request about a new member, or for a certificate, failed. It can be repeated with the same key.
#[derive(Debug, thiserror::Error)]
pub enum EnrolError {
    /// The trust table was not changed, or not certainly.
    #[error(transparent)]
    Write(#[from] WriteError),
    /// The trust table cannot be read now.
    #[error(transparent)]
    Read(#[from] Arc<ReadError>),
    /// The members were not changed.
    #[error(transparent)]
    Membership(#[from] MembershipError),
    /// The sender has no certificate of this cluster.
    #[error(
        "this needs a certificate that the cluster accepts: join with a new invitation instead"
    )]
    NoCertificate,
    /// The node in the certificate was removed, or never added.
    #[error("this node is no member of the cluster: join with a new invitation")]
    NotAMember,
    /// The new node cannot read the hosts of this cluster.
    #[error("the cluster has a newer version than this machine: install that, then join again")]
    OldVersion,
    /// The new node runs a version that cannot be a member.
    #[error(
        "this machine runs version {version}, which is too old for this cluster: install version 0.10.0 or later, then join again"
    )]
    TooOld { version: String },
    /// Another node has the address.
    #[error(
        "{address} is the address of {node}: name that of the new machine with --address, or use an invitation from \
         `router-hosts invite --replaces {node}`"
    )]
    AddressTaken { address: String, node: String },
    /// The leader cannot connect to the new node.
    #[error(
        "{from} cannot connect to the new machine at {address} ({cause}): open this port in its firewall, or name another \
         address with --address"
    )]
    AddressUnreachable {
        address: String,
        from: String,
        cause: String,
    },
    /// The key of an authority cannot be used.
    #[error(transparent)]
    Authority(AuthorityError),
    /// The invitation of a client lacks a name.
    #[error(
        "name the client in its invitation, as in `router-hosts invite --role editor alice`: this cluster has \
         external certificates, and the client could choose the name of one"
    )]
    NoName,
    /// A new authority would lock out members.
    #[error(
        "the cluster does not know the key of {}, which a new CA would lock out: start or upgrade that node, or \
         remove it",
        nodes.join(", ")
    )]
    NoPinnedKey { nodes: Vec<String> },
    /// A new authority would lock out the certificates of a CA that the trust table lacks.
    #[error(
        "the CA of the leader's certificate was configured after the first invitation, so a new CA would lock it \
         out: create the cluster again (docs/reference/external-ca.md)"
    )]
    UnlistedAuthority,
    /// The file with the members cannot be written.
    #[error(
        "this node could form a second cluster after the loss of its data, because it cannot record which nodes join: let \
         its user write to the directory of its configuration"
    )]
    NotRecorded(#[source] identity::issue::WriteError),
    /// The system returns no random numbers.
    #[error("cannot create a key for a router")]
    RouterKey(#[source] std::io::Error),
    /// The CA file of this node cannot be read.
    #[error("cannot read the CA file of this node")]
    AuthorityFile(#[source] PemFileError),
    /// The certificate of an authority does not fit into the trust table.
    #[error(transparent)]
    Length(#[from] InvalidAuthorityLength),
    /// A certificate cannot be issued.
    #[error(transparent)]
    Certify(#[from] PkiError),
    /// A thread panicked.
    #[error("a thread has panicked")]
    Panicked(#[from] JoinError),
    /// The answer to a change does not fit, which is a bug.
    #[error("a change of the trust table had an unexpected answer")]
    UnexpectedAnswer,
}

impl From<TrustRejection> for EnrolError {
    fn from(rejection: TrustRejection) -> Self {
        Self::Write(WriteError::Rejected(Rejection::Trust(rejection)))
    }
}

impl From<AuthorityError> for EnrolError {
    fn from(error: AuthorityError) -> Self {
        match error {
            AuthorityError::Write(error) => Self::Write(error),
            error => Self::Authority(error),
        }
    }
}
