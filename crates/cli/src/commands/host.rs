//! Runs `router-hosts host`.

mod change;
pub(super) mod export;
pub(super) mod if_not_exists;
pub(super) mod import;
pub(super) mod patch;
pub(super) mod read_first;
mod rename;
mod replace;
pub(super) mod resolve;
mod wildcard;

use super::lease;
use super::without_quorum::consistency_of;
use crate::args::history::{At, When};
use crate::args::host::{FileKind, Host, List, Read};
use client::output::Output;
use client::{Client, Listing, View};
use hosts::Query;
use importers::Take;
use reports::failure::{Failure, chain, reasons};
use reports::host::{HostView, Hosts, OneHost, wildcard_address};
use reports::reservation::ReservedHost;
use std::net::Ipv4Addr;

pub(super) async fn run(
    command: Host,
    client: &mut Client,
    output: &Output,
) -> Result<(), Failure> {
    match command {
        Host::Add(add) => change::add(add, client, output).await,
        Host::Update(update) => change::update(update, client, output).await,
        Host::Rename(rename) => rename::run(rename, client, output).await,
        Host::Delete(delete) => change::delete(delete, client, output).await,
        Host::Get { host, at, read } => {
            let view = view(at, read, client).await?;
            match resolve::host(client, &host, view).await {
                Ok(found) => show_host(&found.value, view, client, output).await,
                Err(failure) => Err(lease::with_hint(failure, &host, client, output).await),
            }
        }
        Host::List(list) => show_list(list, client, output).await,
        Host::History { host, read } => {
            let consistency = consistency_of(read, client).await?;
            super::history::of_host(host, consistency, client, output).await
        }
        Host::Search {
            query,
            wide,
            at,
            read,
        } => {
            let query = query.join(" ");
            if query.trim().is_empty() {
                return Err(Failure::of(reasons::EMPTY_QUERY, "the search has no terms"));
            }
            let terms = parse_query(&query)?;
            let view = view(at, read, client).await?;
            let hosts = client.search_hosts(&query, view).await?.value;
            let found = merged(hosts, wildcard::matching(Some(&terms), view, client).await?);
            if found.is_empty() && query.parse::<Ipv4Addr>().is_ok() {
                output.note(&format!(
                    "no host has {query}; `router-hosts host search '{query}*'` finds the addresses that begin with it"
                ));
            }
            output.wide(wide).report(&Hosts(found))
        }
        Host::Import(import) => import::run(import, Take::Hosts, client, output).await,
        Host::Export {
            to,
            output: file,
            at,
            read,
        } => {
            let format = FileKind::to_write(to, file.as_deref())
                .map_err(|error| Failure::of(reasons::UNKNOWN_SUFFIX, error))?;
            let view = view(at, read, client).await?;
            export::run(file.as_deref(), format, view, client, output).await
        }
    }
}

async fn show_list(list: List, client: &mut Client, output: &Output) -> Result<(), Failure> {
    let List {
        filter,
        limit,
        offset,
        wide,
        at,
        read,
    } = list;
    let terms = filter.as_deref().map(parse_query).transpose()?;
    let view = view(at, read, client).await?;
    let mut listing = Listing {
        filter,
        limit,
        offset,
        view,
    };
    let mut rows = client.list_hosts(&listing).await?.value;
    let wildcards = wildcard::matching(terms.as_ref(), view, client).await?;
    if !wildcards.is_empty() {
        // A node counts only hosts, so it cannot select the page. Wildcards only move hosts to later pages.
        if let Some(offset) = offset {
            listing.limit = limit.map(|limit| limit.saturating_add(offset));
            listing.offset = None;
            rows = client.list_hosts(&listing).await?.value;
        }
        let count =
            |number: i32| usize::try_from(number).expect("the flags take no negative number");
        let page = merged(rows, wildcards)
            .into_iter()
            .skip(offset.map_or(0, count));
        rows = page.take(limit.map_or(usize::MAX, count)).collect();
    }
    output.wide(wide).report(&Hosts(rows))?;
    if listing.filter.is_none() && listing.view.at.is_none() {
        lease::note_count(client, output).await;
    }
    Ok(())
}

/// The `hosts`, with each wildcard behind the hosts of its address.
fn merged(mut hosts: Vec<hosts::Host>, wildcards: Vec<hosts::Host>) -> Vec<hosts::Host> {
    if !wildcards.is_empty() {
        hosts.extend(wildcards);
        hosts.sort_by_key(|row| row.address().or(wildcard_address(row)));
    }
    hosts
}

/// The first `limit` hosts, or all.
pub(super) async fn all_hosts(
    limit: Option<i32>,
    view: View,
    client: &mut Client,
) -> Result<Vec<hosts::Host>, Failure> {
    let listing = Listing {
        filter: None,
        limit,
        offset: None,
        view,
    };
    Ok(client.list_hosts(&listing).await?.value)
}

/// The state to read. The cluster converts a time to a revision.
pub(super) async fn view(At { at }: At, read: Read, client: &mut Client) -> Result<View, Failure> {
    if at.is_some() && client.session().is_some() {
        let message = "--at cannot be used in an edit session, which shows staged changes";
        return Err(Failure::of(reasons::STAGED_AT, message));
    }
    let consistency = consistency_of(read, client).await?;
    let at = match at {
        None => None,
        Some(When::Revision(revision)) => Some(revision),
        Some(When::Time(time)) => Some(client.revision_at(time, consistency).await?),
    };
    Ok(View { consistency, at })
}

/// Reads a query, so that an invalid one fails without a call.
fn parse_query(query: &str) -> Result<Query, Failure> {
    Query::parse(query).map_err(|error| Failure::of(reasons::QUERY, chain(&error)))
}

/// Prints a host, and for a present one the state of its reservation.
async fn show_host(
    found: &hosts::Host,
    view: View,
    client: &mut Client,
    output: &Output,
) -> Result<(), Failure> {
    let host = OneHost(HostView::as_host(found));
    let state = match view.at.is_none() && !found.is_record() {
        true => client.reservation(found).await,
        false => Ok(None),
    };
    match state {
        Ok(Some(reservation)) => return output.report(&ReservedHost { host, reservation }),
        Ok(None) => {}
        Err(failure) => output.warn([failure.message]),
    }
    output.report(&host)
}
