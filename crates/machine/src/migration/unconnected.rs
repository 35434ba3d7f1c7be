//! The answers of a resolver before `init`, `join` or `router add` connects it, for the migration that they then offer.

use super::{Entries, Place, cluster, entries_here};
use crate::User;
use client::Client;
use dns_compare::{Connecting, Questions, SavedAnswers, Server};
use hosts::Address;
use reports::escape_controls;
use reports::failure::Failure;
use std::collections::BTreeSet;
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;
use tokio::time::timeout;

/// A resolver before its connection. The default stands for one whose answers are unknown.
#[derive(Default, Debug)]
pub struct Unconnected {
    pub(super) answers: SavedAnswers,
    /// The result of `Place::missing_dhcp_domain`.
    pub(super) dhcp_domain: Option<String>,
}

impl Unconnected {
    /// Saves the answers if there are entries to migrate. It cannot fail, because the setup must go on: the comparison
    /// says that answers are missing. `own_address` is the one that will replace 127.0.1.1.
    pub async fn ask(
        server: Server,
        own_address: Option<IpAddr>,
        entries: &Entries,
        user: &impl User,
    ) -> Self {
        if !entries.are_movable() {
            return Self::default();
        }
        let mut questions = Questions::of(&entries.sources);
        if let Some(name) = entries.own_name() {
            questions.add_machine(&name, own_address);
        }

        let progress = user.progress("saving the answers");
        let asked = SavedAnswers::ask_briefly(server, questions, &progress);
        let Ok(Ok(answers)) = timeout(ASKING_TIME, asked).await else {
            return Self::default();
        };
        Self {
            answers,
            dhcp_domain: None,
        }
    }

    /// As [`Self::ask`], for the resolver beside the node at `address`.
    pub(crate) async fn ask_here(address: &str, user: &impl User) -> Self {
        let Some((place, entries)) = entries_here(address).await else {
            return Self::default();
        };
        let own_address = address.parse().ok().map(|node: SocketAddr| node.ip());
        Self {
            dhcp_domain: place.missing_dhcp_domain(),
            ..Self::ask(place.server(), own_address, &entries, user).await
        }
    }

    /// Warns of each answer that has changed since, if no migration compares them. The resolver has these `entries` now.
    pub(crate) async fn warn_of_changes(
        mut self,
        place: &impl Place,
        entries: &Entries,
        client: &mut Client,
        user: &impl User,
    ) -> Result<(), Failure> {
        self.answers.allow(Connecting {
            cluster_names: cluster_names(client).await?,
            dhcp_domain: self.dhcp_domain,
            own_name: entries.own_name(),
        });
        let progress = user.progress("comparing the answers");
        let comparison = self.answers.compare(place.server(), &progress).await;
        drop(progress);
        for difference in &comparison.differences {
            user.warn(&escape_controls(&format!(
                "the setup has changed an answer: {difference}"
            )));
        }
        Ok(())
    }
}

/// The names that a resolver gets by its connection: those of hosts, records and leases, and their reverse names.
pub(super) async fn cluster_names(client: &mut Client) -> Result<BTreeSet<String>, Failure> {
    let mut names = Vec::new();
    let (rows, _) = cluster::rows(client).await?;
    for row in rows.iter().filter(|row| row.enabled) {
        let prefix = if row.name().wildcard { "*." } else { "" };
        names.extend(row.names().map(|name| format!("{prefix}{}", name.as_str())));
        if let Some(address) = row.address() {
            names.push(address.reverse_name());
        }
    }

    let leases = client.leases(None).await?.unwrap_or_default();
    for lease in leases.into_iter().filter(|lease| lease.used) {
        if let Ok(address) = lease.ip_address.parse() {
            names.push(Address::new(address).reverse_name());
        }
        names.extend(lease.name.split('.').next().map(str::to_owned));
        names.push(lease.name);
    }
    Ok(names.iter().map(|name| name.to_ascii_lowercase()).collect())
}

/// The longest delay of a setup, as by a resolver or upstream server that does not reply.
const ASKING_TIME: Duration = Duration::from_secs(10);
