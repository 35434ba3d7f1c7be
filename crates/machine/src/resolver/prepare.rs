//! Repeats our edits in an /etc/hosts that cloud-init has replaced, before the resolver reads it (ADR 89).

use super::additions::Additions;
use super::find::Resolver;
use super::withdraw::reload_resolver;
use crate::User;
use crate::system::files;
use crate::system::own_node::OwnNode;
use dnsmasq::SYSTEM_HOSTS;
use entries::{Edit, disabled_again};
use hosts_formats::block;
use node_config::config::Config;
use publish::own_name;
use reports::failure::{Failure, reasons};
use std::path::Path;

/// Returns the edits that have disabled entries in /etc/hosts. `job` is above this module, and has the journal.
pub type LastingEdits = fn() -> Result<Vec<Edit>, Failure>;

/// [`repeat_edits`] for `dns connect --apply`.
pub(super) async fn make_edits_last(
    node: &OwnNode,
    lasting_edits: LastingEdits,
    user: &impl User,
) -> Result<(), Failure> {
    let config = &node.config;
    if !repeat_edits(config, lasting_edits)? {
        return Ok(());
    }
    user.note(HOSTS_EDITED);
    if Resolver::find(None).is_some() {
        return reload_resolver(config, &config.name, user).await;
    }
    let copied = config
        .container()
        .map_or(Ok(()), |delivery| delivery.copy());
    copied.map_err(|error| Failure::of(reasons::RESOLVER_SETUP, error))
}

/// Gives a generated /etc/hosts the edits and the block that it has lost. Returns whether it has changed.
pub(crate) fn repeat_edits(config: &Config, lasting_edits: LastingEdits) -> Result<bool, Failure> {
    let path = Path::new(SYSTEM_HOSTS);
    // This also takes over the journal of a migration, which must happen on each machine.
    let edits = lasting_edits()?;
    let mut earlier = String::new();
    if keeps_last_hosts(config) {
        earlier = files::read(Path::new(LAST_HOSTS))?.unwrap_or_default();
    }
    // A template of the user may lack the comment.
    let was_replaced = has_block(&earlier) && !has_block(&files::read(path)?.unwrap_or_default());
    if !was_replaced && !files::has_generated_hosts() {
        return Ok(false);
    }
    let text = with_edits(
        files::read(path)?.unwrap_or_default(),
        Additions::read(&config.path)?.own_address(),
        &edits,
        &earlier,
    )?;
    files::write(path, Some(&text))
}

/// Copies /etc/hosts for the next boot, if it has the node's block and cloud-init may replace it.
pub(crate) fn keep_last_hosts(config: &Config) -> Result<(), Failure> {
    if keeps_last_hosts(config)
        && let Some(text) = files::read(Path::new(SYSTEM_HOSTS))?
        && has_block(&text)
    {
        files::write(Path::new(LAST_HOSTS), Some(&text))?;
    }
    Ok(())
}

/// Keeps the names from returning that a command has taken out of the hosts `file`.
pub(crate) fn forget_last_hosts(file: &Path) -> Result<(), Failure> {
    if file == Path::new(SYSTEM_HOSTS) {
        files::write(Path::new(LAST_HOSTS), None)?;
    }
    Ok(())
}

fn keeps_last_hosts(config: &Config) -> bool {
    config.hosts_path == Path::new(SYSTEM_HOSTS) && Path::new("/etc/cloud").exists()
}

fn has_block(text: &str) -> bool {
    matches!(block::find(text.as_bytes()), Ok(Some(_)))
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

const LAST_HOSTS: &str = "/var/lib/router-hosts-root/hosts";

pub(crate) const HOSTS_EDITED: &str =
    "repeated the edits of /etc/hosts, which cloud-init has replaced";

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
