//! Finds the host that the command line names.

use super::wildcard;
use crate::args::host::HostRef;
use client::output::shell_word;
use client::{Answer, Client, RequestKey, View};
use hosts::{Address, Host, Hostname, limits};
use reports::failure::{Exit, Failure, reasons};
use reports::host::wildcard_address;
use std::fmt::Display;

/// Reads the host. A name must be the host name or an alias of exactly one host.
pub(in crate::commands) async fn host(
    client: &mut Client,
    named: &HostRef,
    view: View,
) -> Result<Answer<Host>, Failure> {
    let address = match named {
        HostRef::At(_, address) => Some(*address),
        HostRef::Wildcard(name, address) => {
            return select(name, *address, wildcard::named(name, view, client).await?);
        }
        _ => None,
    };
    let read = async |client: &mut Client, host: &hosts::HostRef| match host {
        hosts::HostRef::Id(id) => client.host(*id, view).await,
        hosts::HostRef::Name(name) => select(name, address, client.hosts_named(name, view).await?),
    };
    call(client, named, read).await
}

/// Whether the command line may mean this host.
pub(in crate::commands) fn selects(named: &HostRef, host: &Host) -> bool {
    let has = |name: &Hostname| host.names().any(|held| held == name);
    match named {
        HostRef::Id(id) => host.id == *id,
        HostRef::Name(name) => has(name),
        HostRef::Either(id, name) => host.id == *id || has(name),
        HostRef::At(name, address) => host.data == *address && has(name),
        HostRef::Wildcard(name, address) => {
            let own = wildcard_address(host);
            host.name() == *name && own.is_some() && (address.is_none() || *address == own)
        }
    }
}

/// [`selects`] for any row.
pub(in crate::commands) fn selector(named: &HostRef) -> impl Fn(&Host) -> bool + use<> {
    let named = named.clone();
    let is_wildcard = matches!(named, HostRef::Wildcard(..));
    move |row| row.is_record() == is_wildcard && selects(&named, row)
}

/// Changes the host. The node resolves the name, so that a retry applies to the same host, even if that has been
/// renamed or deleted meanwhile. Nodes select neither by address nor a wildcard: those need [`super::read_first`].
pub(super) async fn change<T>(
    client: &mut Client,
    named: &HostRef,
    key: &RequestKey,
    change: impl AsyncFn(&mut Client, &hosts::HostRef, &RequestKey) -> Result<T, Failure>,
) -> Result<T, Failure> {
    let change = async |client: &mut Client, host: &hosts::HostRef| match (named, host) {
        // The request with the id was refused, so this one needs its own key.
        (HostRef::Either(..), hosts::HostRef::Name(_)) => {
            change(client, host, &key.part("name")?).await
        }
        _ => change(client, host, key).await,
    };
    match call(client, named, change).await {
        Err(failure) => Err(with_selection(failure, named, client).await),
        changed => changed,
    }
}

/// If a node has refused a name because several hosts have it, adds the hint that selects one of them.
pub(in crate::commands) async fn with_selection(
    failure: Failure,
    named: &HostRef,
    client: &mut Client,
) -> Failure {
    if failure.reason != reasons::AMBIGUOUS.reason() {
        return failure;
    }
    match host(client, named, View::default()).await {
        Err(read) if read.reason == failure.reason => Failure {
            hint: read.hint,
            ..failure
        },
        _ => failure.hint("select one by its address, with NAME@ADDRESS, or by its id"),
    }
}

/// Calls with the id or the name of the host; if the text may be both, first with the id.
async fn call<T>(
    client: &mut Client,
    named: &HostRef,
    call: impl AsyncFn(&mut Client, &hosts::HostRef) -> Result<T, Failure>,
) -> Result<T, Failure> {
    let (id, name) = match named {
        HostRef::Id(id) => return call(client, &hosts::HostRef::Id(*id)).await,
        HostRef::Name(name) | HostRef::At(name, _) => {
            return call(client, &by_its_name(name)).await;
        }
        HostRef::Either(id, name) => (id, name),
        HostRef::Wildcard(name, _) => {
            return Err(Failure::of(
                reasons::INTERNAL,
                format!("a node cannot select {name} as a host"),
            ));
        }
    };
    match call(client, &hosts::HostRef::Id(*id)).await {
        Err(failure) if failure.exit == Exit::NotFound => {
            let by_name = call(client, &by_its_name(name)).await;
            // If neither exists, the text was probably meant as an id.
            by_name.map_err(|by_name| match by_name.exit {
                Exit::NotFound => failure,
                _ => by_name,
            })
        }
        result => result,
    }
}

fn by_its_name(name: &Hostname) -> hosts::HostRef {
    hosts::HostRef::Name(name.clone())
}

/// The only one of the rows of a name, or the one with `address`.
fn select(
    name: &impl Display,
    address: Option<Address>,
    Answer {
        value: found,
        revision,
    }: Answer<Vec<Host>>,
) -> Result<Answer<Host>, Failure> {
    let is_selected =
        |row: &&Host| address.is_none() || address == row.address().or(wildcard_address(row));
    let mut selected = found.iter().filter(is_selected);
    match (selected.next(), selected.next(), address) {
        (Some(host), None, _) => Ok(Answer {
            value: host.clone(),
            revision,
        }),
        (Some(first), Some(second), _) => {
            let message = format!("{} hosts are named {name}:{}", found.len(), lines(&found));
            let [one, other] = [first, second].map(|row| format!("{name}@{}", row.data));
            let hint = if first.is_record() {
                format!(
                    "select one by its address, as in {} or {}",
                    shell_word(&one),
                    shell_word(&other)
                )
            } else {
                format!("select one by its address, as in {one} or {other}, or by its id")
            };
            Err(Failure::of(reasons::AMBIGUOUS, message).hint(hint))
        }
        (None, _, Some(address)) if !found.is_empty() => {
            let others = lines(&found);
            let message = format!("no host named {name} has the address {address}:{others}");
            Err(Failure::of(reasons::NOT_FOUND, message))
        }
        (None, ..) => Err(Failure::of(
            reasons::NOT_FOUND,
            format!("no host is named {name}"),
        )),
    }
}

/// The first hosts, each after a line end, and the number of the others.
fn lines(found: &[Host]) -> String {
    let mut text = String::new();
    for host in found.iter().take(limits::LISTED_MAX) {
        text.push_str(&format!("\n  {}  {}  {}", host.id, host.data, host.name()));
    }
    if let Some(more @ 1..) = found.len().checked_sub(limits::LISTED_MAX) {
        text.push_str(&format!("\n  and {more} more"));
    }
    text
}
