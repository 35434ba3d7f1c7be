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
    expires: bool,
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
    if !is_replaceable(old, new, expires) {
        return Ok(None);
    }

    let question = format!(
        "{name} has the address {}. Replace it? With no, it gets both.",
        old.data
    );
    let is_agreed = agrees(&output.page().letters(&question)).await?;
    Ok(is_agreed.then(|| old.clone()))
}

/// An alias must not move its whole host, and an address that `expires` must not end a permanent one. A followed
/// host that is not movable is edited in its resolver.
fn is_replaceable(old: &HostFields, new: &HostFields, expires: bool) -> bool {
    old.hostname == new.hostname
        && old.data != new.data
        && old.failover().is_none()
        && (old.followed_from().is_none() || old.is_movable())
        && (!expires || old.expires.is_some())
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

#[cfg(test)]
mod tests {
    use super::*;
    use hosts::{Address, Hostname, Owner};

    fn host(name: &str, address: &str) -> HostFields {
        HostFields::new(
            Address::parse(address).unwrap(),
            Hostname::parse(name).unwrap(),
        )
    }

    #[test]
    fn neither_an_alias_nor_a_temporary_address_replaces_a_permanent_host() {
        let mut old = host("nas.lan", "10.0.0.7");
        old.aliases = aliases(vec![Hostname::parse("files.lan").unwrap()]).unwrap();
        assert!(is_replaceable(&old, &host("nas.lan", "10.0.0.8"), false));
        assert!(!is_replaceable(&old, &host("nas.lan", "10.0.0.8"), true));
        assert!(!is_replaceable(&old, &host("files.lan", "10.0.0.8"), false));
    }

    #[test]
    fn a_followed_host_is_not_offered() {
        let mut old = host("nas.lan", "10.0.0.7");
        old.tags = tags(vec![Owner::of_resolver("attic").tag()]).unwrap();
        assert!(!is_replaceable(&old, &host("nas.lan", "10.0.0.8"), false));
    }
}
