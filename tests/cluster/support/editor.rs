//! An edit session on the command line.

use crate::support::Cli;

/// A client with an open edit session.
pub(crate) struct Editor {
    client: Cli,
    token: String,
}

impl Editor {
    pub(crate) fn start(client: Cli) -> Self {
        let started = client.run(&["session", "start"]).json();
        let token = started["edit_token"].as_str().unwrap().to_owned();
        Self { client, token }
    }

    pub(crate) fn run(&self, words: &[&str]) -> crate::support::CommandOutput {
        self.client
            .run(&[&["--session", &self.token], words].concat())
    }

    #[track_caller]
    pub(crate) fn stage(&self, name: &str, ip: &str) {
        let add = ["session", "add", "--hostname", name, "--ip", ip];
        self.run(&add).json();
    }
}
