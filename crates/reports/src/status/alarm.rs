//! Alarms of a cluster.

use super::serialize_time;
use hosts::Timestamp;
use proto::cluster as pb;
use proto::convert::timestamp_from_wire;
use serde::Serialize;

/// A problem for which nodes run their alarm hooks.
#[derive(Serialize, Clone, PartialEq, Eq, Debug, utoipa::ToSchema)]
pub struct Alarm {
    /// The same for the same problem on every node.
    pub id: String,
    /// The kind of problem, such as `NODE_SILENT`.
    pub kind: String,
    /// The node that has it; for a problem of the whole cluster, the one that answered.
    pub node: String,
    /// One sentence with the problem and the next step.
    pub text: String,
    /// When the node that answered first saw it.
    #[serde(serialize_with = "serialize_time")]
    #[schema(value_type = Option<String>)]
    pub since: Option<Timestamp>,
}

impl From<pb::Alarm> for Alarm {
    fn from(message: pb::Alarm) -> Self {
        let pb::Alarm {
            id,
            kind,
            node,
            text,
            since,
        } = message;
        Self {
            id,
            kind,
            node,
            text,
            // An invalid time is shown as unknown, not as an error.
            since: timestamp_from_wire("since", since).ok(),
        }
    }
}
