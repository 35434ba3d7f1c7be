//! The settings of dnsmasq, and of the dnsmasq in Pi-hole. Records have the directives that a router gets.

use crate::published::in_line_order;
use crate::{Loss, Losses};
use dns::local_domain::is_private;
use dns::routes::directives;
use dnsmasq::Settings;
use hosts::{Host, Projection, RecordType};
use std::collections::BTreeSet;

/// A file for the `conf-dir` of dnsmasq.
pub(crate) fn plain(
    published: &Projection,
    reserved: &[String],
    own_rules: &Settings,
    losses: &mut Losses,
) -> String {
    let mut text = DNSMASQ_HEADER.to_owned();
    for host in in_line_order(published) {
        if has_name_without_domain(host) {
            losses.add(Loss::ShortName, host);
        }
        let ttl = host
            .ttl
            .map(|ttl| format!(",{}", ttl.seconds()))
            .unwrap_or_default();
        // One line for each name: dnsmasq reads the rest of a long line as a new one.
        for name in host.names() {
            text += &format!("host-record={},{}{ttl}\n", name.as_str(), host.data);
        }
    }
    text.extend(
        record_lines(published, own_rules, losses)
            .into_iter()
            .map(|line| line + "\n"),
    );
    text.extend(reserved.iter().map(|pair| format!("dhcp-host={pair}\n")));
    text
}

/// The lists of `pihole.toml`. Hosts, CNAME records and reservations are in those that the web UI of Pi-hole edits.
pub(crate) fn pi_hole(published: &Projection, reserved: &[String], losses: &mut Losses) -> String {
    let mut hosts = Vec::new();
    for host in in_line_order(published) {
        if host.ttl.is_some() {
            losses.add(Loss::Ttl, host);
        }
        hosts.extend(
            host.names()
                .map(|name| format!("{} {}", host.data, name.as_str())),
        );
    }

    let mut cnames = Vec::new();
    let mut others = Vec::new();
    for line in record_lines(published, &Settings::default(), losses) {
        match line.strip_prefix("cname=") {
            Some(value) => cnames.push(value.to_owned()),
            None => others.push(line),
        }
    }
    format!(
        "{PI_HOLE_HEADER}[dns]\nhosts = {}\ncnameRecords = {}\n\n[dhcp]\nhosts = {}\n\n[misc]\ndnsmasq_lines = {}\n",
        toml_list(&hosts),
        toml_list(&cnames),
        toml_list(reserved),
        toml_list(&others),
    )
}

/// Whether a name of one label has no full name beside it.
fn has_name_without_domain(host: &Host) -> bool {
    let (full, short): (Vec<_>, Vec<_>) =
        host.names().partition(|name| name.as_str().contains('.'));
    short
        .iter()
        .any(|label| full.iter().all(|name| name.first_label() != label.as_str()))
}

/// The directives of the records, and those that hide the public addresses of local names.
fn record_lines(published: &Projection, own_rules: &Settings, losses: &mut Losses) -> Vec<String> {
    for record in published.records() {
        if record.data.kind() == RecordType::DHCID {
            losses.add(Loss::Dhcid, record);
        } else if let Some(why) = directives::obstacle(published, record) {
            losses.add(Loss::NoDirective(why), record);
        } else if record.ttl.is_some() {
            losses.add(Loss::Ttl, record);
        }
    }
    let files = directives::for_router(published, &assumed_settings(published, own_rules), true);
    let lines = files.records.lines().chain(files.servers.lines());
    lines
        .filter(|line| !line.starts_with('#'))
        .map(str::to_owned)
        .collect()
}

/// The `own_rules`, and all other private domains as local ones. These have no public answers to hide, and rules for
/// their names would override the user's own.
fn assumed_settings(published: &Projection, own_rules: &Settings) -> Settings {
    let mut domains = BTreeSet::new();
    for (name, _) in published.with_own_entries().zone_rows("") {
        if let Some((_, domain)) = name.as_str().split_once('.')
            && is_private(domain)
        {
            domains.insert(domain);
        }
    }
    for rule in own_rules.rules() {
        domains.remove(rule.domain.as_str());
    }
    let lines = domains
        .iter()
        .flat_map(|domain| ["local=/", *domain, "/\n"]);
    let mut settings = Settings::of_file(&lines.collect::<String>());
    settings.extend(own_rules.clone());
    settings
}

/// Each as `MAC,ADDRESS`.
pub(crate) fn reservations(published: &Projection) -> Vec<String> {
    let reserved = published.reservations(None);
    reserved
        .map(|(mac, address, _)| format!("{mac},{address}"))
        .collect()
}

/// No item has a character that TOML must escape.
fn toml_list(items: &[String]) -> String {
    let lines = items
        .iter()
        .flat_map(|item| ["  \"", item.as_str(), "\",\n"]);
    format!("[\n{}]", lines.collect::<String>())
}

const DNSMASQ_HEADER: &str = "\
# Exported by router-hosts, for dnsmasq 2.86 or later. Put this file into /etc/dnsmasq.d, and restart dnsmasq.
# First delete each dhcp-host and cname line that its settings have already: dnsmasq does not start with a duplicate.
";

const PI_HOLE_HEADER: &str = "\
# Exported by router-hosts, for Pi-hole 6. Stop Pi-hole, add the items that it lacks to the same lists in
# /etc/pihole/pihole.toml, and start it. Do not replace that file: it has all other settings, too.
";
