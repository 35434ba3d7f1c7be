//! Writes hosts, records and reservations as the settings of dnsmasq, Pi-hole or Unbound, which then need no node.
//!
//! The settings have only validated names, addresses, numbers and hexadecimal digits, so no text of an editor can become
//! a directive. Each row that a resolver would answer otherwise than the cluster is reported as a [`Loss`].
#![forbid(unsafe_code)]

mod dnsmasq_settings;
pub mod kept;
mod loss;
mod published;
mod unbound_settings;

use hosts::{Host, HostFields, ResolverEntries, RestoreError};
pub use loss::{Loss, Losses};

/// The program that reads the settings.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Resolver {
    /// dnsmasq 2.86 or later.
    Dnsmasq,
    /// Pi-hole 6.
    PiHole,
    /// Unbound.
    Unbound,
}

/// The settings of a resolver, and what they cannot express.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Export {
    /// The file. Its last comments list all losses.
    pub text: String,
    pub losses: Losses,
}

/// Renders `rows`, which are all hosts and records. `hosts_file` has the lines that one node publishes: they select among
/// the hosts with a site or a failover, and their order gives the reverse names. `own_rules` are the rules for domains
/// in the dnsmasq that gets a plain export, as far as they are known; the export does not override them. It leaves
/// the followed names among `own_entries` to the resolver, where a CNAME still finds them (ADR 79).
///
/// # Errors
/// The rows contradict each other, so they are not those of one revision.
pub fn render(
    resolver: Resolver,
    rows: Vec<Host>,
    hosts_file: &[HostFields],
    own_rules: &dnsmasq::Settings,
    own_entries: &ResolverEntries,
) -> Result<Export, RestoreError> {
    let mut losses = Losses::default();
    let selected = published::select(rows, hosts_file, &mut losses)?;
    // A host whose name is left to the resolver still has its reservation.
    let reserved = dnsmasq_settings::reservations(&selected.reserving_for(own_entries));
    let published = selected.beside(own_entries);
    let mut text = match resolver {
        Resolver::Dnsmasq => dnsmasq_settings::plain(&published, &reserved, own_rules, &mut losses),
        Resolver::PiHole => dnsmasq_settings::pi_hole(&published, &reserved, &mut losses),
        Resolver::Unbound => unbound_settings::render(&published, &mut losses),
    };
    for (loss, rows) in losses.iter() {
        text += &format!("\n# {loss}:\n");
        text.extend(rows.iter().map(|row| format!("#   {row}\n")));
    }
    Ok(Export { text, losses })
}
