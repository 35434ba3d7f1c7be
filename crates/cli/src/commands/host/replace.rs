//! Lets `host add` replace the address of an existing name, after a question on the terminal.

use super::patch::{aliases, tags};
use super::wildcard;
use crate::commands::moving;
use crate::commands::prompt::{self, Confirmation, agrees};
use client::output::Output;
use client::signals::Interrupt;
use client::{Client, View};
use hosts::{Command, Host, HostEdit, HostFields, HostPatch, Lifetime};
use proto::convert::Consistency;
use reports::escape_controls;
use reports::failure::{Failure, reasons};
use reports::host::wildcard_address;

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
    let mut prerequisites = client.prerequisites().await?;
    let old = match rivals(new, client).await?.as_slice() {
        [old] if is_replaceable(old, new, expires) => old.clone(),
        _ => return client.confirm(prerequisites).await.map(|()| None),
    };

    // Keeping both addresses needs the same move.
    let replacement = HostEdit::Replace {
        id: old.id,
        fields: HostFields {
            data: new.data.clone(),
            ..old.fields.clone()
        },
    };
    moving::foresee(&mut prerequisites, client, |_| {
        Some(Command::Edits(vec![replacement]))
    })
    .await?;
    let fact = format!("{} has the address {}.", new.name(), old.data);
    if prerequisites.is_empty() {
        let question = format!("{fact} Replace it? With no, it gets both.");
        let is_agreed = agrees(&output.page().letters(&question)).await?;
        return Ok(is_agreed.then_some(old));
    }

    // A no must refuse the prerequisites, so keeping both is a third answer.
    let question = prerequisites.question(
        &format!("{fact} Replace it?"),
        &format!("{fact} A yes replaces it."),
    );
    let question = escape_controls(&output.page().letters(&question));
    let choices = format!("{question} [y]es, yes but keep [b]oth addresses, [N]o: ");
    let answer = prompt::line(&choices, &mut Interrupt::watch()).await?;
    let replaced = match answer.trim().to_ascii_lowercase().as_str() {
        "y" | "yes" => Some(old),
        "b" | "both" => None,
        _ => return Err(Failure::of(reasons::DECLINED, "nothing was changed")),
    };
    client.fulfil(prerequisites).await?;
    Ok(replaced)
}

/// The rows that give the name of `new` an address of the same family, in the same site.
async fn rivals(new: &HostFields, client: &mut Client) -> Result<Vec<Host>, Failure> {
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
    let mut rivals = if new.is_record() {
        wildcard::named(&new.name(), view, client).await?.value
    } else {
        client
            .search_hosts(&format!("name:{name}"), view)
            .await?
            .value
    };
    rivals.retain(|host| {
        (host.enabled || host.data == new.data)
            && host.data.kind() == new.data.kind()
            && host.site() == new.site()
            && host.names().any(|held| held == name)
    });
    Ok(rivals)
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
        address: new.address().or(wildcard_address(new)),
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
