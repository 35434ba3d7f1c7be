//! The faults of programs that use the cluster, with a certificate or a DNS key.

use super::machine::rounded;
use crate::remedy::command;
use crate::{AlarmKind, Code, Description, Remedy, Reporter};
use hosts::Timestamp;
use hosts::dynamic_update::KeyObstacle;
use hosts::trust::KeyName;
use std::time::Duration;

/// A fault of a client.
#[derive(Clone, Debug, PartialEq)]
pub enum ClientFault {
    /// The certificate of the client that is the subject expires soon, or has expired.
    CertificateEnds {
        at: Timestamp,
        /// `None`: it has expired.
        left: Option<Duration>,
        /// Where its last connection came from.
        address: String,
        /// Whether the cluster has issued it.
        is_issued: bool,
    },
    /// A node refuses the updates of a DNS key again and again.
    KeyRefused { key: KeyName, cause: RefusalCause },
}

/// Why the updates of a DNS key are refused.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RefusalCause {
    /// The key may not change this name of its domain.
    NotOwned { name: String, obstacle: KeyObstacle },
    /// Another reason, in the words of the node.
    Other(String),
}

impl ClientFault {
    pub(crate) fn describe(&self, subject: &str) -> Description {
        let description = match self {
            Self::CertificateEnds {
                at,
                left,
                address,
                is_issued,
            } => certificate_ends(subject, address, *at, *left, *is_issued),
            Self::KeyRefused { key, cause } => key_refused(key, cause),
        };
        description.capitalized().about(subject)
    }
}

fn certificate_ends(
    client: &str,
    address: &str,
    at: Timestamp,
    left: Option<Duration>,
    is_issued: bool,
) -> Description {
    let end = match left {
        Some(left) => format!("expires at {}, in {}", at.short(), rounded(left)),
        None => format!("expired at {}, and its new connections fail", at.short()),
    };
    let fact = format!("the certificate of the client {client}, last used from {address}, {end}");

    // Only the user knows where the files of a client are, so no command can run as it is on a node.
    let renewal = if is_issued {
        let renew = command(&["cert", "renew", client]);
        format!("run `{renew}` with that client's configuration")
    } else {
        "renew it with your CA (docs/reference/external-ca.md, Renewal)".to_owned()
    };
    let remedy = format!(
        "{renewal}, and restart the program with the new certificate. If the client is gone for good, run `{}`",
        command(&["cert", "revoke", client])
    );

    let ends = format!("The expiring certificate of the client {client} is no longer in use.");
    Code::ClientCertificateEnds
        .remarks(fact, Remedy::ByHand(remedy))
        .degrading_if(left.is_none())
        .advised(": ")
        .announces((AlarmKind::ClientCertificate, "", Reporter::Leader), ends)
}

fn key_refused(key: &KeyName, cause: &RefusalCause) -> Description {
    let (why, correction) = match cause {
        RefusalCause::NotOwned { name, obstacle } => (
            format!(", because {name} {}", obstacle.fact()),
            obstacle.remedy(key),
        ),
        RefusalCause::Other(reason) => (format!(" ({reason})"), "correct that".to_owned()),
    };
    let fact = format!("updates with the DNS key {key} are refused again and again{why}");
    let remedy = format!("{correction}, or take the name out of the program that has the key");
    let ends = format!("No node keeps refusing updates with the DNS key {key} any more.");
    Code::KeyRefused
        .degrades(fact, Remedy::ByHand(remedy))
        .advised(": ")
        .announces((AlarmKind::KeyRefused, "", Reporter::Leader), ends)
}
