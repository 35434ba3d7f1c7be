//! Runs `dns prepare`: makes the resolver's files right without the node, after a power cut and after cloud-init (ADR 89).

use super::additions::Additions;
use super::find::Resolver;
use super::withdraw::reload_resolver;
use crate::User;
use crate::system::own_node::OwnNode;
use crate::system::service::{boot, edits, read_access};
use crate::system::{Service, files, require_linux, require_root};
use dnsmasq::SYSTEM_HOSTS;
use entries::{Edit, disabled_again};
use hosts_formats::block;
use node_config::Environment;
use publish::own_name;
use reports::failure::{Failure, reasons};
use reports::{Csv, Page, Report};
use resolving::parking::{ParkError, Parking};
use serde::Serialize;
use std::os::unix::fs::MetadataExt as _;
use std::path::Path;

/// The result of `dns prepare`.
#[derive(Serialize)]
pub struct Prepared {
    /// Whether the servers file had lines to the port of a stopped node.
    parked: bool,
    /// Whether a generated /etc/hosts lacked edits.
    hosts_edited: bool,
}

/// Returns the edits that have disabled entries in /etc/hosts. `job` is above this module, and has the journal.
pub type LastingEdits = fn() -> Result<Vec<Edit>, Failure>;

/// Parks the routes of a stopped node, and repeats the edits of a generated /etc/hosts. With `install`, each boot does so, too.
pub async fn prepare(
    install: bool,
    lasting_edits: LastingEdits,
    user: &impl User,
) -> Result<Prepared, Failure> {
    require_linux("preparing a resolver")?;
    require_root(super::ONLY_ROOT)?;
    let node = OwnNode::find()?;
    if install {
        install_units(&node)?;
    }

    // A failure of one step must not prevent the other one.
    let parked = park(&node).await;
    let hosts_edited = repeat_edits(&node, lasting_edits);
    if matches!(parked, Ok(true)) || matches!(hosts_edited, Ok(true)) {
        deliver(&node, user).await?;
    }
    Ok(Prepared {
        parked: parked?,
        hosts_edited: hosts_edited?,
    })
}

/// The part of [`prepare`] that `dns connect --apply` performs.
pub(super) async fn make_edits_last(
    node: &OwnNode,
    lasting_edits: LastingEdits,
    user: &impl User,
) -> Result<(), Failure> {
    install_units(node)?;
    if repeat_edits(node, lasting_edits)? {
        user.note(HOSTS_EDITED);
        deliver(node, user).await?;
    }
    Ok(())
}

/// The units run as root, so they must not take paths and hooks from the file of another user.
fn install_units(node: &OwnNode) -> Result<(), Failure> {
    let config = node
        .path
        .metadata()
        .map_err(|cause| files::unusable(&node.path, cause))?;
    if node.service != Some(Service::Systemd) || config.uid() != 0 {
        return Ok(());
    }
    let mut is_changed = boot::install()?;
    // Version 0.9 has followed without it.
    if let Some((path, text)) = read_access::drop_in(node, node.config.follow.resolver)? {
        is_changed |= files::write(path, text)?;
    }
    if is_changed {
        Service::Systemd.reload()?;
    }
    edits::fit_to(&node.config)
}

async fn park(node: &OwnNode) -> Result<bool, Failure> {
    let Some(parking) = Parking::of(&node.config, &Environment::real()) else {
        return Ok(false);
    };
    match parking.without_hooks().park(None).await {
        Err(ParkError::NodeRuns) => Ok(false),
        parked => parked.map_err(|error| Failure::of(reasons::RESOLVER_SETUP, error)),
    }
}

/// At a boot, the resolver waits for this command, so no hook may wait for the resolver.
async fn deliver(node: &OwnNode, user: &impl User) -> Result<(), Failure> {
    if Resolver::find(None).is_some() {
        return reload_resolver(&node.config, &node.config.name, user).await;
    }
    if let Some(delivery) = node.config.container() {
        delivery
            .copy()
            .map_err(|error| Failure::of(reasons::RESOLVER_SETUP, error))?;
    }
    Ok(())
}

/// Returns whether /etc/hosts has changed.
fn repeat_edits(node: &OwnNode, lasting_edits: LastingEdits) -> Result<bool, Failure> {
    let path = Path::new(SYSTEM_HOSTS);
    let edits = lasting_edits()?;
    // The copy is valid only once: later, its names may be outdated.
    let earlier = files::read(Path::new(boot::EARLIER_HOSTS))?;
    files::write(Path::new(boot::EARLIER_HOSTS), None)?;

    // A template of the user may lack the comment.
    let was_replaced = earlier.is_some() && earlier != files::read(path)?;
    if !was_replaced && !boot::has_generated_hosts() {
        return Ok(false);
    }
    let text = with_edits(
        files::read(path)?.unwrap_or_default(),
        Additions::read(&node.path)?.own_address(),
        &edits,
        &earlier.unwrap_or_default(),
    )?;
    files::write(path, Some(&text))
}

/// The generated `text` with the machine's address, without the disabled entries, and with the block of the `earlier` file.
///
/// That is the order of a setup, so the same line gives each reverse name.
fn with_edits(
    mut text: String,
    own_address: Option<&str>,
    edits: &[Edit],
    earlier: &str,
) -> Result<String, Failure> {
    if own_address.is_some() {
        text = own_name::with_address(&text, own_address).unwrap_or(text);
    }
    for edit in edits {
        text = disabled_again(edit, &text)
            .map_err(|cause| Failure::of(reasons::RESOLVER_SETUP, cause))?;
    }

    // The node reports invalid markers.
    let (Ok(None), Ok(Some(block))) = (
        block::find(text.as_bytes()),
        block::find(earlier.as_bytes()),
    ) else {
        return Ok(text);
    };
    let text =
        String::from_utf8_lossy(&own_name::with_block(text.as_bytes(), block.inside)).into_owned();
    Ok(own_name::in_order_of(&text, earlier).unwrap_or(text))
}

impl Report for Prepared {
    const CSV: Csv = Csv::Keys(&["parked", "hosts_edited"]);

    fn table(&self, _: Page) -> String {
        match (self.parked, self.hosts_edited) {
            (false, false) => "the files of the resolver need no change\n".to_owned(),
            (false, true) => format!("{HOSTS_EDITED}\n"),
            (true, false) => format!("{PARKED}\n"),
            (true, true) => format!("{PARKED}\n{HOSTS_EDITED}\n"),
        }
    }
}

const PARKED: &str = "parked the servers file";
const HOSTS_EDITED: &str = "repeated the edits of /etc/hosts, which cloud-init has replaced";

#[cfg(test)]
mod tests {
    use super::*;
    use entries::Syntax;

    #[test]
    fn a_generated_file_gets_all_edits_once_and_keeps_its_other_entries() {
        let edits = [Edit {
            path: SYSTEM_HOSTS.into(),
            syntax: Syntax::Hosts,
            before: "10.0.0.8 nas\n".into(),
            after: "# moved to router-hosts: 10.0.0.8 nas\n".into(),
        }];
        let block = format!("{}\n10.0.0.9 nas\n{}\n", block::BEGIN, block::END);
        let expected = format!(
            "10.0.0.2 attic{}\n{}10.0.0.7 tv\n{block}",
            block::OWN_NAME_MARK,
            edits[0].after
        );
        for text in ["127.0.1.1 attic\n10.0.0.8 nas\n10.0.0.7 tv\n", &expected] {
            let edited = with_edits(text.to_owned(), Some("10.0.0.2"), &edits, &block);
            assert_eq!(edited.unwrap(), expected);
        }
    }

    #[test]
    fn an_own_line_below_the_block_returns_there() {
        let generated = "127.0.1.1 attic\n";
        let with_block = format!(
            "{generated}{}\n10.0.0.2 dns.lan\n{}\n",
            block::BEGIN,
            block::END
        );
        let earlier = own_name::with_address(&with_block, Some("10.0.0.2")).unwrap();
        let edited = with_edits(generated.to_owned(), Some("10.0.0.2"), &[], &earlier);
        assert_eq!(edited.unwrap(), earlier);
    }
}
