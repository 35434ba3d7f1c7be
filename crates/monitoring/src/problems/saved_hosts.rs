//! The problem of files with hosts and records that the cluster lacks.

use super::{AlarmKind, Cause, Problem, Reporter};
use proto::cluster::NodeStatus;

/// The prefix of a marker file, which says that a former node has saved its hosts. The name of that node follows.
pub const SAVED_ON: &str = "saved-hosts-on-";

pub(super) fn problem(status: &NodeStatus) -> Option<Problem<'_>> {
    let node = (!status.saved_hosts.is_empty()).then_some(&*status.name)?;
    let problem = Cause::HostsSaved.degrades(sentence(node, &status.saved_hosts));
    let ends = format!("The saved hosts of {node} were deleted.");
    Some(problem.announces((AlarmKind::HostsSaved, node, Reporter::Node), ends))
}

/// What to do with the `files` in the data directory of `node`.
fn sentence(node: &str, files: &[String]) -> String {
    let (mut own, mut sentences) = (Vec::new(), Vec::new());
    for file in files {
        match file.rsplit_once(SAVED_ON) {
            None => own.push(file.as_str()),
            Some((_, former)) => sentences.push(format!(
                "the former node {former} had changes that the cluster lacks, and has saved its hosts in saved-hosts-*.json \
                 in its data directory: copy that file, compare it with `router-hosts import --dry-run FILE`, import it, \
                 and delete {file} on {node}"
            )),
        }
    }
    if !own.is_empty() {
        sentences.push(format!(
            "{node} had changes that the cluster lacks, and has saved its hosts in {}: compare them with \
             `router-hosts import --dry-run FILE`, repeat what is missing, and delete the file",
            own.join(" and ")
        ));
    }
    sentences.join("; ")
}
