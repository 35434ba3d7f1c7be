//! The gRPC metadata: its names, and the parts that callers write and read.

use hosts::{RequestId, Revision};
use tonic::metadata::MetadataMap;

/// The client's id for a change. A request with the same id and content is applied once, however often it is sent.
pub const REQUEST_ID: &str = "router-hosts-request-id";
/// With a request id: a log index from before the first attempt, or 0 if unknown. Without it, the request is new. A
/// node returns it with an error if the outcome of a change is unknown.
pub const REQUEST_SINCE: &str = "router-hosts-request-since";
/// `true` in a call that changes hosts or records: followed names that it edits move to the cluster, in the same change.
pub const MOVE: &str = "router-hosts-move";
/// The name that a sink reports, which distinguishes it from others with the same certificate.
pub const INSTANCE: &str = "router-hosts-instance";
/// The original caller of a call that a node forwards, `editor:alice`. Ignored from other clients, which are
/// identified by their certificate.
pub const CALLER: &str = "router-hosts-caller";
/// The address of the original caller, `10.0.0.7`. Like [`CALLER`], ignored from other clients.
pub const FROM: &str = "router-hosts-from";
/// The SHA-256 of the public key in the certificate of the original caller, in hexadecimal digits. The leader
/// refuses a key that was replaced. Like [`CALLER`], ignored from other clients.
pub const KEY: &str = "router-hosts-key";
/// The site whose selection `WatchHosts` and exports as a hosts file return; empty for none. Without it, that of the
/// answering node. A node that forwards a call adds its own.
pub const SITE: &str = "router-hosts-site";
/// The revision of an answer: the last accepted change that it includes.
pub const REVISION: &str = "router-hosts-revision";
/// In the answer to a change, once for each sentence: a warning about its effect on failover names.
pub const WARNING: &str = "router-hosts-warning";
/// In the answer to a change whose message has no field `warnings`, once for each warning that is no [`WARNING`]: its
/// reason code, a blank and its sentence.
pub const CONSEQUENCE: &str = "router-hosts-consequence";
/// In the answer to a change if a node cannot query its resolver. Only `Compare` then finds a contradicting entry.
pub const COMPARE: &str = "router-hosts-compare";
/// A header of `/healthz`, present while the node passes a change to Unbound, which may then pause its answers.
pub const RESOLVER_LOADING: &str = "router-hosts-resolver-loading";

/// A header of `/healthz`: the virtual addresses whose claims this machine can end, separated by commas (ADR 49).
pub const NEEDLESS_CLAIMS: &str = "router-hosts-needless-claims";
/// A header of `/healthz`: the virtual addresses that prefer this machine, separated by commas (ADR 49).
pub const PREFERRED: &str = "router-hosts-preferred";
/// The log index the answering node had applied.
pub const APPLIED: &str = "router-hosts-applied";
/// The name of the answering node.
pub const NODE: &str = "router-hosts-node";
/// In answers to streams of appends: the node accepts an empty message as a repetition of the last heartbeat. Only 0.10 reads it.
pub const ACCEPTS_REPEATS: &str = "router-hosts-accepts-repeats";
/// In answers to forwarded commands: the node reads further commands from the stream. Only 0.10 reads it.
pub const ACCEPTS_MORE: &str = "router-hosts-accepts-more";

/// A key in the `ErrorInfo` of an error: the name whose present use is the cause.
pub const TAKEN_NAME: &str = "name";
/// A key in the `ErrorInfo` of `FOLLOWED_NAME`, if the call would succeed with [`MOVE`]: the question for its user.
pub const MOVE_QUESTION: &str = "move_question";
/// A key in the `ErrorInfo` of `VOTE_FOLDER`: `true` if the folder is read-only for the node, else `false`. It is absent
/// if that node or the leader is older than 0.7.
pub const READ_ONLY: &str = "read_only";
/// A key in the `ErrorInfo` of `NO_QUORUM`: `true` if the node hears its leader but cannot call it. Nodes before 0.7 do
/// not send it.
pub const LEADER_UNCALLED: &str = "leader_uncalled";
/// A key in the `ErrorInfo` of `NO_QUORUM`, if the node could continue alone: the name of the other node of its pair.
pub const ABSENT_NODE: &str = "absent_node";
/// A key beside [`ABSENT_NODE`]: the name of the node that has answered.
pub const PRESENT_NODE: &str = "present_node";

/// Marks a request as a change that the cluster applies at most once: see [`REQUEST_ID`] and [`REQUEST_SINCE`].
pub fn identify(request: &mut MetadataMap, id: &RequestId, since: Option<Revision>) {
    let id = id.as_str().parse().expect("a request id is visible ASCII");
    request.insert(REQUEST_ID, id);
    if let Some(since) = since {
        request.insert(REQUEST_SINCE, since.get().into());
    }
}

/// The [`REVISION`] of an answer.
pub fn revision(answer: &MetadataMap) -> Option<Revision> {
    log_index(answer, REVISION)
}

/// The [`WARNING`]s of an answer.
pub fn warnings(answer: &MetadataMap) -> Vec<String> {
    let all = answer.get_all(WARNING).into_iter();
    all.map(|it| String::from_utf8_lossy(it.as_bytes()).into_owned())
        .collect()
}

/// The sentences of the [`CONSEQUENCE`]s of an answer.
pub fn consequences(answer: &MetadataMap) -> Vec<String> {
    let all = coded_consequences(answer).into_iter();
    all.map(|(_, sentence)| sentence).collect()
}

/// The same, each with its code.
pub fn coded_consequences(answer: &MetadataMap) -> Vec<(hosts::WarningCode, String)> {
    let all = answer.get_all(CONSEQUENCE).into_iter();
    let parse = |text: &str| {
        let (code, sentence) = text.split_once(' ')?;
        Some((code.into(), sentence.to_owned()))
    };
    all.filter_map(|value| parse(&String::from_utf8_lossy(value.as_bytes())))
        .collect()
}

/// The sentences of both kinds, for the report of a dry run.
pub fn all_warnings(answer: &MetadataMap) -> Vec<String> {
    [consequences(answer), warnings(answer)].concat()
}

/// The [`REQUEST_SINCE`] of an error.
pub fn since(error: &MetadataMap) -> Option<Revision> {
    log_index(error, REQUEST_SINCE)
}

fn log_index(metadata: &MetadataMap, name: &str) -> Option<Revision> {
    metadata.get(name)?.to_str().ok()?.parse().ok()
}
