//! Arguments of `router-hosts apply`.

use super::host::Waits;
use clap::Args;
use std::path::PathBuf;

#[derive(Args, Debug)]
pub(crate) struct Apply {
    /// The YAML file; - is standard input
    #[arg(required_unless_present = "schema")]
    pub(crate) file: Option<PathBuf>,
    /// Print the plan, and change nothing
    #[arg(long, conflicts_with = "wait")]
    pub(crate) dry_run: bool,
    /// As --dry-run, and exit with status 3 if there is a difference
    #[arg(long, conflicts_with = "wait")]
    pub(crate) check: bool,
    /// Apply only the plan with this checksum
    #[arg(long, value_name = "HEX", value_parser = checksum)]
    pub(crate) checksum: Option<String>,
    /// Permit deleting many rows, or the last address of a failover name
    #[arg(long)]
    pub(crate) force: bool,
    /// Also reorder existing hosts, so that reverse names follow the file
    #[arg(long)]
    pub(crate) reorder: bool,
    /// Print the JSON Schema of the file, for editors
    #[arg(long, conflicts_with_all = ["file", "dry_run", "check", "checksum", "force", "reorder", "wait"])]
    pub(crate) schema: bool,
    #[command(flatten)]
    pub(crate) waits: Waits,
}

fn checksum(text: &str) -> Result<String, &'static str> {
    if text.len() != 32 || !text.bytes().all(|byte| byte.is_ascii_hexdigit()) {
        return Err("it must be the 32 hexadecimal digits that --dry-run prints");
    }
    Ok(text.to_ascii_lowercase())
}

pub(crate) const HELP: &str = "\
The file names its owner, and declares hosts, records and failover names. Afterwards these names
equal the file, and names that the owner no longer declares are deleted. Other names, drains and
health states stay. --dry-run and --check need only the viewer role.
The format is in docs/reference/apply-file.md.

Examples:
  router-hosts export --to yaml --owner office -o names.yaml
  router-hosts apply names.yaml --dry-run
  echo '{owner: lab, hosts: {bench-pi.lan: 10.0.0.55}}' | router-hosts apply -";
