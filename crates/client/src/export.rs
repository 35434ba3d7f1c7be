//! Exports all names as the settings of a resolver.

use crate::{Client, Listing, Observer, View};
use dnsmasq::Settings;
use hosts::failover::Site;
use hosts::limits::{FILE_BYTES_MAX, IMPORT_ROWS_MAX, RENDERED_LINE_BYTES_MAX};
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
    /// The names and aliases of all rows; for a wildcard, its domain.
    pub fn hostnames(&self) -> Vec<hosts::Hostname> {
        let names = self.rows.iter().flat_map(|row| row.names());
        names.cloned().collect()
    }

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

/// The hosts of a rendering, in the order of its lines. A cluster can have more than one import, so it is parsed in parts.
fn lines_of(hosts_file: &[u8]) -> Result<Vec<HostFields>, Failure> {
    let mut lines = hosts_file.split_inclusive(|byte| *byte == b'\n').peekable();
    // Only below the header does the parser keep names such as `localhost`.
    let header = lines.next_if(|line| line.starts_with(b"#"));
    let mut hosts = Vec::new();
    while lines.peek().is_some() {
        let part = Vec::from_iter(header.into_iter().chain(lines.by_ref().take(PART_LINES)));
        let parsed = parse(FileFormat::Hosts, &part.concat(), Invalid::Skip).map_err(unusable)?;
        hosts.extend(parsed.rows.into_iter().map(|row| row.host));
    }
    Ok(hosts)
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

/// The lines of a rendering that are parsed at once: within the limits of an import, even if all are full.
const PART_LINES: usize = IMPORT_ROWS_MAX / 2;
const _: () = assert!((1 + PART_LINES) * (RENDERED_LINE_BYTES_MAX + 1) <= FILE_BYTES_MAX);

#[cfg(test)]
mod tests {
    use super::*;
    use hosts::RenderOptions;
    use hosts_formats::render::render;

    #[test]
    fn a_hosts_file_with_more_hosts_than_one_import_is_read_completely() {
        let header = render(&Projection::new(), &RenderOptions::default());
        let mut file = String::from_utf8(header).unwrap();
        file.extend((0..IMPORT_ROWS_MAX).map(|number| format!("0.0.0.0 h{number}.lan\n")));
        file.push_str("127.0.0.1 localhost\n");

        let hosts = lines_of(file.as_bytes()).unwrap();
        assert_eq!(hosts.len(), IMPORT_ROWS_MAX + 1);
        let name = |line: usize| hosts[line].hostname.as_str();
        assert_eq!(
            [0, 100_000, 200_000].map(name),
            ["h0.lan", "h100000.lan", "localhost"]
        );
    }
}
