//! Reports of commands about the third vote of two nodes.

use client::{FolderTest, NodeFolder};
use reports::status::ThirdVote;
use reports::table::records;
use reports::{Page, Report};
use serde::Serialize;

/// Report of `cluster vote add`.
#[derive(Serialize, Clone, PartialEq, Eq, Debug)]
#[serde(transparent)]
pub(crate) struct VoteAdded(pub(crate) FolderTest);

impl Report for VoteAdded {
    fn done(&self) -> Option<String> {
        Some("the third vote is added".to_owned())
    }

    fn table(&self, _: Page) -> String {
        format!(
            "{}Either node may fail now. Do not copy, rename or restore the file router-hosts-… there.\n",
            raced(&self.0)
        )
    }

    fn csv(&self) -> Vec<Vec<String>> {
        rows(&self.0.folders)
    }
}

/// Report of `cluster vote check`.
#[derive(Serialize, Clone, PartialEq, Debug)]
pub(crate) struct VoteChecked {
    #[serde(flatten)]
    pub(crate) test: FolderTest,
    /// Who has the third vote; `cluster status` has it in JSON.
    #[serde(skip)]
    pub(crate) third_vote: Option<ThirdVote>,
}

impl Report for VoteChecked {
    fn table(&self, _: Page) -> String {
        let held = self.third_vote.as_ref().and_then(|vote| {
            let holder = vote.held_by.as_ref()?;
            Some(format!(
                "{holder} has the third vote since {}.",
                vote.since?
            ))
        });
        let state = held.unwrap_or_else(|| "The third vote is free.".to_owned());
        format!("{}{state}\n", raced(&self.test))
    }

    fn csv(&self) -> Vec<Vec<String>> {
        rows(&self.test.folders)
    }
}

/// Report of `cluster vote remove`.
#[derive(Serialize, Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct VoteRemoved {
    /// None is left.
    folders: Vec<NodeFolder>,
}

impl Report for VoteRemoved {
    fn done(&self) -> Option<String> {
        Some("the third vote is removed".to_owned())
    }

    fn table(&self, _: Page) -> String {
        "The third vote is removed: changes need both nodes.\n".to_owned()
    }

    fn csv(&self) -> Vec<Vec<String>> {
        rows(&self.folders)
    }
}

/// The result of the race, as a line.
pub(super) fn raced(test: &FolderTest) -> String {
    let (folders, rounds) = (&test.folders, test.rounds);
    let (average_ms, slowest_ms) = (test.average_ms, test.slowest_ms);
    let names: Vec<&str> = folders.iter().map(|folder| &*folder.node).collect();
    let paths = match folders.as_slice() {
        [one, others @ ..] if others.iter().all(|other| other.path == one.path) => one.path.clone(),
        _ => {
            let paths = folders.iter();
            let paths = paths.map(|NodeFolder { node, path }| format!("{path} of {node}"));
            paths.collect::<Vec<_>>().join(" and ")
        }
    };
    format!(
        "{} raced {rounds} times for a file in {paths}: one winner each time, {average_ms} ms on average, \
         {slowest_ms} ms at most.\n",
        names.join(" and ")
    )
}

fn rows(folders: &[NodeFolder]) -> Vec<Vec<String>> {
    records(&["node", "path"], folders)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_race_names_each_folder_once() {
        let test = |other: &str| {
            let folder = |node: &str, path: &str| NodeFolder {
                node: node.into(),
                path: path.into(),
            };
            raced(&FolderTest {
                folders: vec![folder("attic", "/mnt/nas"), folder("cellar", other)],
                rounds: 200,
                average_ms: 14,
                slowest_ms: 31,
            })
        };
        let result = "one winner each time, 14 ms on average, 31 ms at most.";
        for (other, folders) in [
            ("/mnt/nas", "/mnt/nas"),
            ("/nas", "/mnt/nas of attic and /nas of cellar"),
        ] {
            assert_eq!(
                test(other),
                format!("attic and cellar raced 200 times for a file in {folders}: {result}\n")
            );
        }
    }
}
