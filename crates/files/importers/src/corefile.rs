//! The names in a Corefile, the configuration of `CoreDNS`: lines of `hosts`, and fixed answers of `template`.

mod blocks;
mod clients;
mod order;
mod template;

use hosts::{Hostname, sort};
use hosts_formats::ParseFault;

use self::blocks::{Block, Directive, Plugin};
use self::clients::Clients;
use self::order::Order;
use entries::readers::known::Known;
use entries::readers::records::{Records, WhyLeftOut};
use entries::readers::text::statements;

/// Whether a text has a block, and a plugin that no other program has in this form.
pub(crate) fn recognises(text: &str) -> bool {
    let is_plugin = |line: &str| {
        let mut words = line.split_whitespace();
        matches!(
            (words.next(), words.next()),
            (Some("hosts"), _)
                | (Some("forward"), Some("."))
                | (Some("template"), Some("IN" | "ANY"))
                | (Some("." | ".:53"), Some("{"))
        )
    };
    text.contains('{') && statements(text).any(is_plugin)
}

pub(crate) fn records(text: &str) -> Result<Records, (u32, ParseFault)> {
    let mut records = Records::of_lines(text);
    if records.is_rejected() {
        return Ok(records);
    }
    let blocks = blocks::parse(text)?;
    let clients = Clients::of(&blocks);
    let order = Order::of(&blocks, text.len())?;
    let snippets = sort::set(blocks.iter().filter_map(Block::snippet));
    for (index, block) in blocks.iter().enumerate() {
        let is_root = block.zones().next().is_none() || block.zones().any(str::is_empty);
        let mut taken = Default::default();
        let is_unused = block
            .snippet()
            .is_some_and(|it| !order.imported.contains(it));
        for plugin in &block.plugins {
            if records.is_rejected() {
                return Ok(records);
            }
            let is_for_all = |line: &Directive<'_>| clients.are_all(index, line);
            let Directive { line, text, .. } = plugin.head;
            let why = match *plugin.head.words.as_slice() {
                [name, ..] if WITHOUT_NAMES.has(name) => continue,
                ["import", name, ..] if snippets.contains(name) => continue,
                ["forward" | "grpc", ".", ..] if is_root => continue,
                _ if is_unused => WhyLeftOut::Doubtful("no block of this file imports its snippet"),
                ["forward" | "grpc", ..] => WhyLeftOut::Forwarder,
                ["hosts", ..] => {
                    add_hosts(&mut records, plugin, &order, is_for_all);
                    continue;
                }
                _ if !is_for_all(&plugin.head) => WhyLeftOut::SomeClients,
                ["template", ..] => {
                    template::add(&mut records, block, plugin, &mut taken);
                    continue;
                }
                ["rewrite", "stop" | "continue", ref rule @ ..] | ["rewrite", ref rule @ ..] => {
                    match rule {
                        ["edns0" | "ttl" | "type" | "class" | "rcode", ..] => continue,
                        ["name", "exact", name, target] | ["name", name, target] => {
                            alias(name, target)
                        }
                        _ => WhyLeftOut::Computed,
                    }
                }
                ["file" | "auto" | "import", ..] => WhyLeftOut::OtherFile,
                [name, ..] if SOURCES.has(name) => WhyLeftOut::OtherSource,
                _ => WhyLeftOut::Unknown,
            };
            records.leave_out(line, text, why);
        }
    }
    Ok(records)
}

fn add_hosts(
    records: &mut Records,
    plugin: &Plugin<'_>,
    order: &Order<'_>,
    is_for_all: impl Fn(&Directive<'_>) -> bool,
) {
    let head = &plugin.head;
    let why = match is_for_all(head) {
        true => WhyLeftOut::OtherFile,
        false => WhyLeftOut::SomeClients,
    };
    match head.words.get(1) {
        Some(&"/dev/null") => {}
        Some(_) => records.leave_out(head.line, head.text, why),
        None => records.leave_out(head.line, "hosts, for /etc/hosts", why),
    }
    for entry in &plugin.body {
        match entry.words.as_slice() {
            []
            | [
                "ttl" | "reload" | "no_reverse" | "fallthrough" | "fallthrough_unsupported",
                ..,
            ] => {}
            _ if !is_for_all(entry) => {
                records.leave_out(entry.line, entry.text, WhyLeftOut::SomeClients)
            }
            [address, names @ ..] => {
                let mut free = Vec::new();
                for &name in names {
                    match order.hidden.get(&(entry.line, name)).cloned().flatten() {
                        Some(why) => {
                            records.leave_out(entry.line, &format!("{address} {name}"), why)
                        }
                        None => free.push(name),
                    }
                }
                if names.is_empty() || !free.is_empty() {
                    records.host(entry.line, address, &free, Some(entry.comment));
                }
            }
        }
    }
}

/// The reason for a `rewrite` of one name.
fn alias(name: &str, target: &str) -> WhyLeftOut {
    match (Hostname::parse(name), Hostname::parse(target)) {
        (Ok(name), Ok(target)) => WhyLeftOut::Rewritten(name, target),
        _ => WhyLeftOut::Computed,
    }
}

/// The plugins in `plugin.cfg` of `CoreDNS` that define no names of a network.
static WITHOUT_NAMES: Known = Known::new(
    "acl any autopath bind bufsize cache cancel chaos debug dns64 dnssec dnstap erratic errors geoip grpc_server header
    health https https3 loadbalance local log loop metadata minimal multisocket nsid on pprof prometheus proxyproto quic
    ready reload root sign timeouts tls trace transfer tsig view whoami",
);

/// The plugins that get names from another system.
static SOURCES: Known =
    Known::new("azure clouddns etcd k8s_external kubernetes nomad route53 secondary");
