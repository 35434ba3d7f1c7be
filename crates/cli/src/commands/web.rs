//! Runs `router-hosts web`.

use crate::args::web::{Web, WebCommand};
use client::Client;
use client::failure::Failure;
use client::output::Output;

pub(super) async fn run(
    Web { node, command }: Web,
    client: &mut Client,
    output: &Output,
) -> Result<(), Failure> {
    match command {
        None => output.report(&client.sign_in_link(node.as_deref()).await?),
        Some(WebCommand::Trust { file }) => {
            super::login::trust(file.as_deref(), client, output).await
        }
    }
}
