//! Benchmarks of a three-node cluster through its API, compared with etcd where that is installed.
//!
//! `cargo bench -p router-hosts --bench cluster -- [SECTION…]` prints a Markdown table for each section; without an
//! argument, all sections run. The numbers depend on the machine and on its other load, so the section `load` also
//! measures the disk. The sections `turns`, `followers` and `kill` also measure the programs in
//! `ROUTER_HOSTS_EARLIER_PROGRAMS`, a list of paths like `PATH`. No number makes the benchmark fail.

#![expect(
    clippy::unwrap_used,
    clippy::indexing_slicing,
    clippy::print_stdout,
    clippy::print_stderr,
    reason = "a benchmark stops at the first error, and prints its results"
)]

// The load generator has the allocator of `router-hosts bench`.
#[cfg(jemalloc)]
#[path = "../../src/allocator.rs"]
mod allocator;
mod channel;
mod commands;
mod deleted;
mod dns_port;
mod elections;
mod etcd;
mod gaps;
mod idle_leader;
mod joined;
mod large;
mod load;
mod ours;
mod past;
mod quiet;
mod reading;
mod session;
mod watching;
mod writing;

type Section = (&'static str, fn());

const SECTIONS: [Section; 22] = [
    ("load", reading::load),
    ("turns", writing::at_leader),
    ("followers", writing::at_followers),
    ("full", writing::with_many_hosts),
    ("records", large::records),
    ("import", large::import),
    ("commands", commands::commands),
    ("publish", large::publish),
    ("session", session::finish),
    ("watch", watching::watch),
    ("rollback", past::rollback),
    ("elections", elections::elections),
    ("updates", past::updates),
    ("kill", gaps::kill),
    ("stop", gaps::stop),
    ("timings", gaps::timings),
    ("size", quiet::size),
    ("router", joined::router),
    ("witness", joined::witness),
    ("deleted", deleted::deleted),
    ("dns", dns_port::dns),
    ("idle", quiet::idle),
];

fn main() {
    // Cargo adds flags such as `--bench`.
    let requested: Vec<String> = std::env::args()
        .skip(1)
        .filter(|arg| !arg.starts_with('-'))
        .collect();
    let known = |arg: &&String| SECTIONS.iter().any(|(name, _)| name == arg);
    if let Some(unknown) = requested.iter().find(|arg| !known(arg)) {
        let names: Vec<&str> = SECTIONS.iter().map(|(name, _)| *name).collect();
        let names = names.join(", ");
        eprintln!("unknown section {unknown}; the sections are {names}");
        std::process::exit(2);
    }
    for (name, section) in SECTIONS {
        if requested.is_empty() || requested.iter().any(|arg| arg == name) {
            section();
        }
    }
}

/// A row of a Markdown table.
fn row(cells: &[String]) {
    println!("| {} |", cells.join(" | "));
}

fn head(title: &str, columns: &[&str]) {
    println!("\n## {title}\n");
    println!("| {} |", columns.join(" | "));
    println!("|{}", "---|".repeat(columns.len()));
}

fn ms(value: f64) -> String {
    match value {
        value if value < 10.0 => format!("{value:.2} ms"),
        value => format!("{value:.0} ms"),
    }
}

/// The percentile `share`, from 0 to 1, of `values`, which must not be empty. Sorts them.
fn percentile(values: &mut [f64], share: f64) -> f64 {
    values.sort_by(f64::total_cmp);
    let last = values.len() - 1;
    #[expect(
        clippy::cast_possible_truncation,
        clippy::cast_sign_loss,
        clippy::cast_precision_loss,
        reason = "a share of a small count"
    )]
    let at = (last as f64 * share).ceil() as usize;
    values[at.min(last)]
}
