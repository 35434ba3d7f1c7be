//! Large imports and rollbacks: their times, and elections. A cluster on an idle machine should need none.

use std::time::Instant;

use crate::ours::Ours;
use crate::{head, percentile, row};

const ROUNDS: u64 = 5;

/// Imports many hosts and deletes them again by a rollback, several times.
pub(crate) fn elections() {
    head(
        "Elections during imports of new hosts and rollbacks that delete them",
        &[
            "hosts",
            "imports and rollbacks",
            "elections",
            "import, p50",
            "rollback, p50",
        ],
    );
    for hosts in [40_000, 100_000, 200_000] {
        let ours = Ours::start();
        let file = ours.generate(hosts);
        ours.run(&["snapshot", "create", "--name", "empty"]);
        let before = term(&ours);
        let (mut imports, mut rollbacks) = (Vec::new(), Vec::new());
        for _ in 0..ROUNDS {
            let began = Instant::now();
            ours.import(&file, &["--timeout", "60s"]);
            imports.push(began.elapsed().as_secs_f64());
            let began = Instant::now();
            let rollback = ["snapshot", "rollback", "empty", "--timeout", "60s"];
            ours.run(&rollback);
            rollbacks.push(began.elapsed().as_secs_f64());
        }
        row(&[
            hosts.to_string(),
            (2 * ROUNDS).to_string(),
            (term(&ours) - before).to_string(),
            format!("{:.1} s", percentile(&mut imports, 0.5)),
            format!("{:.1} s", percentile(&mut rollbacks, 0.5)),
        ]);
    }
}

/// The term of the leader. Each election raises it.
fn term(ours: &Ours) -> u64 {
    let status = ours.until_healthy();
    let nodes = status["nodes"].as_array().unwrap().iter();
    let terms = nodes.map(|node| node["term"].as_u64().unwrap());
    terms.max().unwrap()
}
