//! Runs `router-hosts web`.

use crate::args::web::Web;
use client::Client;
use client::failure::Failure;
use client::output::Output;

pub(super) async fn run(
    Web { node }: Web,
    client: &mut Client,
    output: &Output,
) -> Result<(), Failure> {
    output.report(&client.sign_in_link(node.as_deref()).await?)
}
