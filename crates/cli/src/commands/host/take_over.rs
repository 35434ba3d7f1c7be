//! Runs `host take-over`: the hosts and records of a name end following their resolver.

use crate::args::host::TakeOver;
use crate::commands::wait;
use client::output::Output;
use client::{Client, Release, RequestKey};
use reports::change::TakenOver;
use reports::failure::{Failure, reasons};
use std::collections::BTreeSet;

pub(super) async fn run(
    TakeOver { name, waits }: TakeOver,
    client: &mut Client,
    output: &Output,
) -> Result<(), Failure> {
    if client.session().is_some() {
        let message = "a name cannot be taken over in an edit session";
        return Err(Failure::of(reasons::EDIT_IN_SESSION, message));
    }
    let request = wait::request_with(RequestKey::random()?, waits)?;
    let wanted = BTreeSet::from([name.clone()]);
    let released = client
        .release(Release::Names(&wanted), &request.key)
        .await?;
    let Some(source) = released.value.iter().find_map(|row| row.followed_from()) else {
        let message = format!("no host or record with the name {name} follows a resolver");
        return Err(Failure::of(reasons::NOT_FOUND, message));
    };

    let sets = released.value.iter().flat_map(|row| row.record_sets());
    let names = BTreeSet::from_iter(sets.map(|set| set.name.to_string()));
    let done = client.finish(&request, released.revision).await?;
    output.committed(done.map(|done| TakenOver {
        names: names.into_iter().collect(),
        source: source.to_string(),
        disables_entries: released.value.iter().all(|row| row.is_movable()),
        done,
    }))
}
