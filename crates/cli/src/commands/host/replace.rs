//! Lets `host add` replace the address of an existing name, after a question on the terminal.

use super::patch::{aliases, tags};
use crate::commands::prompt::{Confirmation, agrees};
use client::output::Output;
use client::{Client, View};
use hosts::{Host, HostFields, HostPatch, Lifetime};
use proto::convert::Consistency;
use reports::failure::Failure;

/// The host whose address the user wants to replace by that of `new`. A name that has several addresses gets no question.
pub(super) async fn ask(
    new: &HostFields,
    client: &mut Client,
    output: &Output,
) -> Result<Option<Host>, Failure> {
    if !Confirmation::given().has_terminal() {
        return Ok(None);
    }
    // This read needs no quorum. The update checks the version.
    let view = View {
        consistency: if client.session().is_some() {
            Consistency::Linearizable
        } else {
            Consistency::Local
        },
        at: None,
    };
    let name = &new.hostname;
    let mut rivals = client
        .search_hosts(&format!("name:{name}"), view)
        .await?
        .value;
    rivals.retain(|host| {
        (host.enabled || host.data == new.data)
            && host.data.kind() == new.data.kind()
            && host.site() == new.site()
            && host.names().any(|held| held == name)
    });
    let [old] = rivals.as_slice() else {
        return Ok(None);
    };
    if old.data == new.data || old.failover().is_some() {
        return Ok(None);
    }

    let subject = if old.hostname == *name {
        name.to_string()
    } else {
        format!("{name} is an alias of {}, which", old.hostname)
    };
    let question = format!(
        "{subject} has the address {}. Replace it? With no, it gets both.",
        old.data
    );
    let is_agreed = agrees(&output.page().letters(&question)).await?;
    Ok(is_agreed.then(|| old.clone()))
}

/// Gives `old` the address and the given options of `new`. It keeps its aliases and tags.
pub(super) fn patch(
    old: &Host,
    new: &HostFields,
    lifetime: Option<Lifetime>,
) -> Result<HostPatch, Failure> {
    let all_aliases = [old.aliases.as_slice(), new.aliases.as_slice()].concat();
    let all_tags = [old.tags.as_slice(), new.tags.as_slice()].concat();
    Ok(HostPatch {
        address: new.address(),
        aliases: Some(aliases(all_aliases)?),
        tags: Some(tags(all_tags)?),
        comment: new.comment.clone().map(Some),
        ttl: new.ttl.map(Some),
        mac: new.mac.map(Some),
        lifetime,
        ..HostPatch::default()
    })
}
