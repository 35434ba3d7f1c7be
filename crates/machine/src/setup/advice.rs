//! Makes the messages whose commands change the node on this machine. Without flags, these would use the node of the system.

use client::output::shell_word;
use node_config::data_dir::FormationError;
use node_config::image::system_directory;
use node_config::node_flags::NodeFlags;
use std::error::Error;
use std::path::Path;

/// The flags for the node with the configuration at `path`. `--dir` finds only a file that is called node.toml.
pub fn node_flags(path: &Path) -> NodeFlags {
    let path = std::path::absolute(path).unwrap_or_else(|_| path.to_owned());
    match path.parent() {
        Some(directory) if path.ends_with("node.toml") && directory != system_directory() => {
            NodeFlags::in_directory(shell_word(&directory.to_string_lossy()))
        }
        _ => NodeFlags::default(),
    }
}

/// The `error` that has ended a node, with its causes, as one line. As in [`hosts::error_chain`], no cause is repeated.
pub fn last_message(error: &(dyn Error + 'static), flags: &NodeFlags) -> String {
    let mut parts: Vec<String> = Vec::new();
    for cause in std::iter::successors(Some(error), |&error| error.source()) {
        let message = match cause.downcast_ref::<FormationError>() {
            Some(error) => error.message(flags),
            None => cause.to_string(),
        };
        if !parts.iter().any(|part| part.contains(&message)) {
            parts.push(message);
        }
    }
    parts.join(": ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_command_of_the_advice_gets_the_flags() {
        let saved = " It has saved `cluster leave`.";
        let error = FormationError::Revoked {
            saved: saved.to_owned(),
        };
        let message = last_message(&error, &node_flags(Path::new("/srv/my node/node.toml")));
        let command = "`router-hosts join INVITATION --dir '/srv/my node' --no-service`";
        assert!(
            message.contains(command) && message.contains(saved),
            "{message}"
        );

        for path in [
            system_directory().join("node.toml"),
            "/srv/other.toml".into(),
        ] {
            assert_eq!(last_message(&error, &node_flags(&path)), error.to_string());
        }
    }
}
