//! Alarm hooks of real nodes.

use crate::support::{Cluster, added, until};
use std::fs;
use std::path::Path;
use std::time::Duration;

/// How long a problem lasts here before the hooks run: more than one poll has seen it.
pub(crate) const AFTER: Duration = Duration::from_secs(3);

/// Configures an alarm hook that appends each message to the file at `path`, as `KIND STATE NODE, as REPORTER knows`.
pub(crate) fn note_alarms(cluster: &mut Cluster, path: &Path) {
    let (path, after) = (path.display(), AFTER.as_secs());
    cluster.configure(&format!(
        "[[hooks.on_alarm]]\nname = \"note\"\nafter = \"{after}s\"\ncommand = \"\"\"\n\
         echo $ROUTER_HOSTS_ALARM $ROUTER_HOSTS_ALARM_STATE $ROUTER_HOSTS_ALARM_NODE, as $ROUTER_HOSTS_NODE knows \
         >>{path}\"\"\"\n"
    ));
}

/// Waits for a line that begins with `words` in the file at `path`, and returns the rest of it.
pub(crate) async fn until_noted(path: &Path, words: &str) -> String {
    let mut rest = None;
    until(async || {
        let notes = fs::read_to_string(path).unwrap_or_default();
        let found = notes.lines().find_map(|note| note.strip_prefix(words));
        rest = found.map(str::to_owned);
        rest.is_some()
    })
    .await;
    rest.unwrap()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_that_is_silent_is_reported_and_so_is_its_return_by_the_same_node() {
    let mut cluster = Cluster::planned(3);
    let notes = cluster.home(1).join("alarms");
    note_alarms(&mut cluster, &notes);
    for id in 1..=3 {
        cluster.start(id);
    }
    for id in 1..=3 {
        cluster.until_ready(id).await;
    }
    let lost = cluster.followers().await[0];
    cluster.lose(lost).await;
    let reporter = until_noted(&notes, &format!("NODE_SILENT begins n{lost}")).await;
    cluster.start(lost);
    until_noted(&notes, &format!("NODE_SILENT ends n{lost}{reporter}")).await;
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_reports_that_its_hook_fails_and_that_it_succeeds_again() {
    let mut cluster = Cluster::planned(1);
    let (notes, repaired) = (
        cluster.home(1).join("alarms"),
        cluster.home(1).join("repaired"),
    );
    note_alarms(&mut cluster, &notes);
    cluster.configure(&format!(
        "[[hooks.on_success]]\nname = \"reload\"\ncommand = \"test -e {}\"\n",
        repaired.display()
    ));
    cluster.start(1);
    cluster.until_ready(1).await;
    added(&mut cluster.editor(1), "10.0.0.7", "nas.lan").await;
    until_noted(&notes, "HOOK_FAILS begins n1, as n1 knows").await;
    fs::write(&repaired, "").unwrap();
    // A change runs the hook at once.
    added(&mut cluster.editor(1), "10.0.0.8", "tv.lan").await;
    until_noted(&notes, "HOOK_FAILS ends n1, as n1 knows").await;
    cluster.end().await;
}
