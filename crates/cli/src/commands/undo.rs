//! Runs `router-hosts undo`.

use super::wait::Request;
use crate::args::history::Undo;
use client::failure::Failure;
use client::output::Output;
use client::{Answer, Client};
use reports::undo::{TriedUndo, Undone};

pub(super) async fn run(undo: Undo, client: &mut Client, output: &Output) -> Result<(), Failure> {
    let Undo {
        revision: undone,
        partial,
        dry_run,
        change,
    } = undo;
    // The history contains only committed changes.
    client.enter(None);
    if dry_run {
        let result = client.try_undo(undone, partial).await?;
        return output.report(&TriedUndo::new(undone, &result));
    }
    let request = Request::of(&change, client)?;
    let Answer { value, revision } = client.undo(undone, partial, &request.key).await?;
    let (done, waited) = request.finish(client, revision).await?;
    output.report(&Undone::new(undone, &value, done))?;
    waited
}
