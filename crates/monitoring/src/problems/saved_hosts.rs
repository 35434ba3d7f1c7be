//! Describes the files with hosts and records that the cluster lacks.

/// How the name of a note begins: the former node whose name follows has saved its hosts.
pub const SAVED_ON: &str = "saved-hosts-on-";

/// What to do with the `files` in the data directory of `node`.
pub(super) fn sentence(node: &str, files: &[String]) -> String {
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
