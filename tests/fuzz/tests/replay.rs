//! Replays the corpora and every input that failed before.

use std::collections::BTreeSet;
use std::fs;
use std::panic::catch_unwind;
use std::path::{Path, PathBuf};

use fuzz_targets::TARGETS;

#[test]
fn every_stored_input_passes() {
    let failed: Vec<String> = TARGETS
        .iter()
        .flat_map(|target| {
            let inputs = ["corpus", "regressions"].map(|kind| inputs(kind, target.name));
            inputs.into_iter().flatten().filter_map(|path| {
                let bytes = fs::read(&path).unwrap();
                let run = target.run;
                catch_unwind(|| run(&bytes))
                    .is_err()
                    .then(|| path.display().to_string())
            })
        })
        .collect();
    assert!(failed.is_empty(), "{}", failed.join("\n"));
}

#[test]
fn every_target_has_a_corpus_and_every_corpus_a_target() {
    let names: BTreeSet<_> = TARGETS
        .iter()
        .map(|target| target.name.to_owned())
        .collect();
    for target in &names {
        assert!(
            !inputs("corpus", target).is_empty(),
            "{target} has no corpus"
        );
    }
    for kind in ["corpus", "regressions"] {
        let directories = files(&root().join(kind));
        let unknown: Vec<_> = directories
            .iter()
            .filter(|path| !names.contains(path.file_name().unwrap().to_str().unwrap()))
            .collect();
        assert!(unknown.is_empty(), "{unknown:?}");
    }
}

fn inputs(kind: &str, target: &str) -> Vec<PathBuf> {
    files(&root().join(kind).join(target))
}

/// The files of a directory; none if it does not exist, because a target without a regression has no directory.
fn files(directory: &Path) -> Vec<PathBuf> {
    let Ok(entries) = fs::read_dir(directory) else {
        return Vec::new();
    };
    let mut files: Vec<_> = entries.map(|entry| entry.unwrap().path()).collect();
    files.sort();
    files
}

fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).to_owned()
}
