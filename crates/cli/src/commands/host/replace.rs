//! Decides what `host add` does with a name that has another address of the same family.

use super::patch::{aliases, tags};
use super::{read_first, wildcard};
use crate::args::host::Add;
use crate::commands::moving;
use crate::commands::prompt::{self, Confirmation, agrees};
use client::output::Output;
use client::signals::Interrupt;
use client::{Client, Prerequisites, RequestKey, View};
use hosts::{Command, Host, HostEdit, HostFields, HostPatch, Lifetime};
use proto::convert::Consistency;
use reports::escape_controls;
use reports::failure::{Failure, reasons};
use reports::host::wildcard_address;

/// The host that gets the address of `new`; `None` if `new` is to be added.
///
/// # Errors
/// The name has another address, and neither an option nor an answer says what to do with it.
pub(super) async fn target(
    add: &Add,
    new: &HostFields,
    key: &RequestKey,
    client: &mut Client,
    output: &Output,
) -> Result<Option<Host>, Failure> {
    // A retry has passed this check, and a failure must say that the outcome is unknown.
    let is_retry = add.change.request_since.is_some() && !add.replace;
    if add.additional || add.if_not_exists || is_retry {
        return Ok(None);
    }
    let prerequisites = client.prerequisites().await?;
    let rivals = rivals(new, client).await?;
    let is_duplicate = !add.replace && rivals.iter().any(|host| host.data == new.data);
    if rivals.is_empty() || is_duplicate {
        return client.confirm(prerequisites).await.map(|()| None);
    }

    // A repeated request must be the same as the first one.
    if add.change.request_id.is_some()
        && !prerequisites.is_paused()
        && let Some(before) = read_first::rows_before(client, key).await?
    {
        return Ok(before.into_iter().find(|row| is_rival(row, new)));
    }

    let old = match rivals.as_slice() {
        [old] if is_replaceable(old, new, add.expires.is_some()) => old.clone(),
        _ => return Err(undecided(new, &rivals, NOT_REPLACEABLE)),
    };
    if add.replace {
        return client.confirm(prerequisites).await.map(|()| Some(old));
    }
    if !Confirmation::given().has_terminal() {
        return Err(undecided(new, &rivals, REPLACE_OR_ADD));
    }
    ask(old, new, prerequisites, client, output).await
}

const REPLACE_OR_ADD: &str =
    "nothing was changed; use --replace to replace it, or --additional to keep both";
const NOT_REPLACEABLE: &str = "nothing was changed; use --additional for a further address, or change a host with \
    `router-hosts host update NAME@ADDRESS`";

fn undecided(new: &HostFields, rivals: &[Host], hint: &str) -> Failure {
    let addresses = Vec::from_iter(rivals.iter().map(|host| host.data.to_string()));
    let noun = if rivals.len() == 1 {
        "address"
    } else {
        "addresses"
    };
    let message = format!("{} has the {noun} {}", new.name(), addresses.join(", "));
    Failure::of(reasons::EXISTING_DIFFERS, message).hint(hint)
}

/// Returns `old` if the user wants to replace its address, and `None` for both addresses.
async fn ask(
    old: Host,
    new: &HostFields,
    mut prerequisites: Prerequisites,
    client: &mut Client,
    output: &Output,
) -> Result<Option<Host>, Failure> {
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

/// The rows beside which `new` would be a further address. Among the hosts of a failover name, the nodes select. Without
/// `--move`, the leader rejects each change of a name whose entry cannot be disabled.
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
        client.hosts_named(name, view).await?.value
    };
    rivals.retain(|host| {
        is_rival(host, new)
            && host.failover().is_none()
            && (host.followed_from().is_none() || host.is_movable() || client.may_move())
    });
    Ok(rivals)
}

/// Whether `host` gives the name of `new` an address of the same family, in the same site.
fn is_rival(host: &HostFields, new: &HostFields) -> bool {
    (host.enabled || host.data == new.data)
        && host.is_record() == new.is_record()
        && host.data.kind() == new.data.kind()
        && host.site() == new.site()
        && host.names().any(|held| *held == new.hostname)
}

/// An alias must not move its whole host, an address that `expires` must not end a permanent one, and a disabled host
/// would not answer.
fn is_replaceable(old: &HostFields, new: &HostFields, expires: bool) -> bool {
    old.hostname == new.hostname && old.enabled && (!expires || old.expires.is_some())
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
    use hosts::{Address, Hostname};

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
}
