//! Runs `router-hosts cluster vote`.

use crate::args::cluster::Vote;
use crate::output::{VoteAdded, VoteChecked, VoteRemoved};
use client::output::Output;
use client::{Client, VoteFolder};
use hosts::shell::{Shell, Task};
use reports::existing::{Existing, Unchanged, WithChanged};
use reports::failure::Failure;
use reports::members::find;
use reports::status::{NodeStatus, Status, ThirdVote};

pub(super) async fn run(
    command: &Vote,
    client: &mut Client,
    output: &Output,
) -> Result<(), Failure> {
    match command {
        Vote::Add {
            folders,
            if_not_exists,
        } => {
            if *if_not_exists
                && let Some(found) = existing(client.status_without_hashes().await?, folders)?
            {
                return output.report(&found);
            }
            match client.add_third_vote(folders).await {
                Err(failure) if failure.data.is_read_only => {
                    match client.status_without_hashes().await {
                        Ok(status) => Err(failure.hint(steps(&status.nodes, folders))),
                        Err(_) => Err(failure),
                    }
                }
                test => output.report(&WithChanged::created(VoteAdded(test?))),
            }
        }
        #[cfg(feature = "node")]
        Vote::Allow { folder } => output.report(&machine::setup::allow_vote_folder(folder)?),
        Vote::Check => {
            let (test, third_vote) = client.check_third_vote().await?;
            output.report(&VoteChecked { test, third_vote })
        }
        Vote::Remove => {
            client.remove_third_vote().await?;
            output.report(&VoteRemoved::default())
        }
    }
}

/// The tiebreaker, if the cluster has one. Fails if a node reports another folder than the wanted one.
fn existing(
    status: Status,
    folders: &[VoteFolder],
) -> Result<Option<Unchanged<ThirdVote>>, Failure> {
    let Some(vote) = status.third_vote else {
        return Ok(None);
    };
    let mut existing = Existing::new("the tiebreaker");
    for folder in folders {
        let named = folder.node.as_deref().map(|name| find(&status.nodes, name));
        let id = named.transpose()?.map(|node| node.id);
        for node in &status.nodes {
            if id.is_none_or(|id| id == node.id) {
                let found = node.vote_folder.as_deref().unwrap_or("unknown");
                existing.compare(
                    &format!("folder of {}", node.name),
                    [found.trim_end_matches('/')],
                    [folder.path.trim_end_matches('/')],
                );
            }
        }
    }
    let hint = "omit --if-not-exists to change the folders; both nodes must run";
    existing.unchanged(vote, hint).map(Some)
}

/// All commands that lead to a third vote. They are for both machines, because a test ends at its first failure.
fn steps(nodes: &[NodeStatus], folders: &[VoteFolder]) -> String {
    let allow = nodes.iter().filter_map(|node| {
        let is_named = |name: &String| find(nodes, name).is_ok_and(|it| it.id == node.id);
        let given = folders
            .iter()
            .find(|it| it.node.as_ref().is_none_or(is_named));
        let folder = given.map(|it| &it.path).or(node.vote_folder.as_ref())?;
        let shell = Shell {
            has_sudo: node.has_sudo,
            ..Shell::default()
        };
        let command = shell.spell(Task::RunAsRoot(&["cluster", "vote", "allow", folder]));
        Some(format!("  run on {}:\n      {command}\n", node.name))
    });
    let arguments = Vec::from_iter(folders.iter().map(|VoteFolder { node, path }| match node {
        Some(node) => format!("{node}={path}"),
        None => path.clone(),
    }));
    let mut words = vec!["cluster", "vote", "add"];
    words.extend(arguments.iter().map(String::as_str));
    format!(
        "let both nodes write in the folder\n{}  then run:\n      {}",
        String::from_iter(allow),
        reports::user_command::spelled(&Shell::default().spell(Task::Run(&words)))
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_machine_gets_the_command_for_its_own_folder() {
        let nodes = [(1, "attic"), (2, "cellar")].map(|(id, name)| NodeStatus {
            id,
            name: name.to_owned(),
            has_sudo: id == 1,
            vote_folder: Some("/mnt/old".to_owned()),
            ..NodeStatus::default()
        });
        let expected = "let both nodes write in the folder
  run on attic:
      sudo router-hosts cluster vote allow /mnt/old
  run on cellar:
      router-hosts cluster vote allow '/my nas'
  then run:
      router-hosts cluster vote add '2=/my nas'";
        assert_eq!(steps(&nodes, &["2=/my nas".parse().unwrap()]), expected);
    }
}
