//! Runs `server health`, `server liveness` and `server readiness` of the earlier CLI.
//!
//! As there, the exit status is 0 if a node answers. Scripts search the output for the result, so it keeps its labels in
//! every format.

use crate::args::earlier_cli::ServerCheck;
use client::Client;
use client::services::Hosts;
use proto::v1;
use reports::escape_controls;
use reports::failure::Failure;

pub(super) async fn run(check: ServerCheck, client: &mut Client) -> Result<(), Failure> {
    let (mut text, reason) = match check {
        ServerCheck::Health => {
            let answer = client
                .send(None, v1::HealthRequest {}, Hosts::health)
                .await?;
            let reason = answer.database.unwrap_or_default().error;
            (format!("Healthy: {}\n", answer.healthy), reason)
        }
        ServerCheck::Liveness => {
            let answer = client
                .send(None, v1::LivenessRequest {}, Hosts::liveness)
                .await?;
            (format!("Alive: {}\n", answer.alive), String::new())
        }
        ServerCheck::Readiness => {
            let answer = client
                .send(None, v1::ReadinessRequest {}, Hosts::readiness)
                .await?;
            (format!("Ready: {}\n", answer.ready), answer.reason)
        }
    };
    if !reason.is_empty() {
        text.push_str(&format!("Reason: {}\n", escape_controls(&reason)));
    }
    client::output::bytes(text.as_bytes())
}
