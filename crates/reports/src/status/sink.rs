//! Clients that watch a node and write their own files (sinks).

use proto::cluster as pb;
use proto::convert::timestamp_from_wire;
use serde::Serialize;

use super::serialize_time;
use hosts::Timestamp;

/// The clients that watch a node.
#[derive(Serialize, Clone, PartialEq, Debug, Default, utoipa::ToSchema)]
pub struct Sinks {
    /// Number of open streams.
    pub watchers: u32,
    /// Number of sinks that have reported their state, including disconnected ones.
    pub known: u32,
    /// Number of sinks with an error.
    pub failing: u32,
    /// The first sinks, those with an error first.
    pub listed: Vec<Sink>,
}

/// One sink, as it reported itself.
#[derive(Serialize, Clone, PartialEq, Debug, utoipa::ToSchema)]
pub struct Sink {
    /// Role and name in its certificate.
    pub client: String,
    /// The name that it gives itself, else its address.
    pub instance: String,
    /// Whether its stream is open.
    pub connected: bool,
    /// Time of its last report.
    #[serde(serialize_with = "serialize_time")]
    #[schema(value_type = Option<String>)]
    pub heard_at: Option<Timestamp>,
    /// Whether its file has the node's current hosts.
    pub current: bool,
    /// Time of the last successful write.
    #[serde(serialize_with = "serialize_time")]
    #[schema(value_type = Option<String>)]
    pub last_success: Option<Timestamp>,
    /// Number of failed writes since the last success.
    pub consecutive_failures: u32,
    /// Whether its resolver could not be reloaded.
    pub reload_failed: bool,
    /// Time of the last successful reload.
    #[serde(serialize_with = "serialize_time")]
    #[schema(value_type = Option<String>)]
    pub last_reload_success: Option<Timestamp>,
    /// The version of the watch protocol that it uses.
    pub contract_version: String,
    /// The `change_id` of the hosts in its file.
    pub change_id: String,
}

impl Sink {
    /// The problem of the sink, if it has one.
    pub(crate) fn problem(&self) -> Option<String> {
        match (self.consecutive_failures, self.reload_failed) {
            (0, false) => None,
            (0, true) => Some("it cannot reload its resolver".to_owned()),
            (1, _) => Some("it could not write its file".to_owned()),
            (times, _) => Some(format!("it could not write its file {times} times")),
        }
    }
}

impl From<pb::Sink> for Sink {
    fn from(message: pb::Sink) -> Self {
        // An invalid time is shown as unknown, not as an error.
        let time = |time| timestamp_from_wire("time", time).ok();
        Self {
            client: message.client,
            instance: message.instance,
            connected: message.connected,
            heard_at: time(message.heard_at),
            current: message.current,
            last_success: time(message.last_success),
            consecutive_failures: message.consecutive_failures,
            reload_failed: message.reload_failed,
            last_reload_success: time(message.last_reload_success),
            contract_version: message.contract_version,
            change_id: message.change_id,
        }
    }
}
