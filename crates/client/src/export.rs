//! Exports all names as the settings of a resolver.

use crate::{Client, Listing, Observer, View};
use dnsmasq::Settings;
use hosts::failover::Site;
use hosts::{Host, HostFields, Projection, ResolverEntries, Revision};
use hosts_formats::{FileFormat, Invalid, parse};
use reports::failure::{Failure, reasons};
use resolver_export::{Export, Resolver};
use std::collections::BTreeSet;

/// The rows of a cluster, and the lines that one node publishes.
pub struct Names {
    pub(crate) rows: Vec<Host>,
    hosts_file: Vec<HostFields>,
    /// `None` in a session.
    pub revision: Option<Revision>,
}

impl Names {
    /// Asks the cluster.
    pub async fn read(mut view: View, client: &mut Client) -> Result<Self, Failure> {
        let hosts_file = client.export_hosts(FileFormat::Hosts, view).await?;
        // All three reads must see one state. A session has its own.
        if client.session().is_none() {
            view.at = view.at.or(hosts_file.revision);
        }
        let listing = Listing {
            view,
            ..Listing::default()
        };
        let mut rows = client.list_hosts(&listing).await?.value;
        rows.extend(client.all_records(view).await?);
        Ok(Self {
            rows,
            hosts_file: lines_of(&hosts_file.value)?,
            revision: hosts_file.revision,
        })
    }

    /// Those of a node at `site` that has this state.
    pub fn of(state: &Projection, site: Option<&Site>) -> Result<Self, Failure> {
        let file = hosts_formats::Export::new(state.visible(site), FileFormat::Hosts);
        let rows = state.hosts().chain(state.records());
        Ok(Self {
            rows: rows.map(|row| Host::clone(row)).collect(),
            hosts_file: lines_of(&Vec::from_iter(file.flatten()))?,
            revision: Some(state.revision()),
        })
    }

    /// Lets another `hosts_file` select among the hosts with a site or a failover.
    pub(crate) fn select_by(&mut self, hosts_file: &[u8]) -> Result<(), Failure> {
        let with_policy = self.rows.iter().filter(|row| row.policy.is_some());
        let selected = BTreeSet::from_iter(with_policy.map(|row| (row.address(), &row.hostname)));
        self.hosts_file
            .retain(|line| !selected.contains(&(line.address(), &line.hostname)));
        self.hosts_file.extend(lines_of(hosts_file)?);
        Ok(())
    }

    /// The settings with all names.
    pub fn render(self, resolver: Resolver) -> Result<Export, Failure> {
        self.render_beside(resolver, &Settings::default(), &ResolverEntries::default())
    }

    /// As [`Self::render`], without what `own_entries` answer.
    pub(crate) fn render_beside(
        self,
        resolver: Resolver,
        own_rules: &Settings,
        own_entries: &ResolverEntries,
    ) -> Result<Export, Failure> {
        resolver_export::render(
            resolver,
            self.rows,
            &self.hosts_file,
            own_rules,
            own_entries,
        )
        .map_err(unusable)
    }
}

fn lines_of(hosts_file: &[u8]) -> Result<Vec<HostFields>, Failure> {
    let parsed = parse(FileFormat::Hosts, hosts_file, Invalid::Skip).map_err(unusable)?;
    Ok(parsed.rows.into_iter().map(|row| row.host).collect())
}

/// Names the rows that the settings cannot express.
pub fn note_losses(export: &Export, observer: &impl Observer) {
    for (loss, rows) in export.losses.iter() {
        let shown: Vec<_> = rows.iter().take(SHOWN_MAX).map(String::as_str).collect();
        let mut line = format!("{loss}: {}", shown.join(", "));
        if rows.len() > SHOWN_MAX {
            line += &format!(
                ", and {} more at the end of the export",
                rows.len() - SHOWN_MAX
            );
        }
        observer.note(&line);
    }
}

fn unusable(cause: impl std::fmt::Display) -> Failure {
    let message = format!("cannot convert the hosts that the node has sent: {cause}");
    Failure::of(reasons::MALFORMED_ANSWER, message)
        .hint("use `router-hosts host export` and `router-hosts record export`")
}

/// The rows that one message names.
const SHOWN_MAX: usize = 8;
