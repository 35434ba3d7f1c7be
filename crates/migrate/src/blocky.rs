//! The section `customDNS` of Blocky's configuration. It may be nested, as in the values of a Helm chart.

use std::net::IpAddr;

use hosts::Hostname;
use hosts::format::ParseFault;
use saphyr_parser::{Event, ScalarStyle};

use crate::records::{Records, WhyLeftOut};
use crate::text::statements;
use crate::yaml::{self, LIST, Level};
use crate::{unreadable, zone_file};

pub(crate) fn recognises(text: &str) -> bool {
    statements(text).any(|line| line.starts_with("customDNS:"))
}

pub(crate) fn records(text: &str) -> Result<Records, (u32, ParseFault)> {
    let (mut records, mut zone, mut has_section) = (Records::default(), (1, String::new()), false);
    yaml::walk(text, |levels, event, line| {
        let keys = levels.iter().map(|level| match level {
            Level::Mapping(key) => key.as_deref(),
            Level::Sequence => Some(LIST),
        });
        let is_section =
            |key: &Option<&str>| matches!(key, Some("customDNS" | "conditional" | "hostsFile"));
        // `None` at a key.
        let path: Option<Vec<_>> = keys.skip_while(|key| !is_section(key)).collect();
        let path = path.unwrap_or_default();
        has_section |= path == ["customDNS"];
        match (path.as_slice(), event) {
            (["customDNS"] | ["customDNS", "mapping" | "zone", ..], Event::Alias(_)) => {
                return Err(unreadable(line, yaml::NO_REFERENCES));
            }
            (["customDNS", "mapping", name, ..], Event::Scalar(list, ..)) => {
                mapping(&mut records, line, name, list)
            }
            (["customDNS", "mapping"] | ["customDNS"], Event::Scalar(text, ..))
                if text.contains('.') =>
            {
                records.leave_out(line, text, MISPLACED)
            }
            (["customDNS", name], Event::Scalar(..)) if name.contains('.') => {
                records.leave_out(line, name, MISPLACED)
            }
            (["customDNS", "zone"], Event::Scalar(text, style, ..)) => {
                // The text begins in the line after the `|`.
                zone = (
                    line + u32::from(*style == ScalarStyle::Literal),
                    text.to_string(),
                );
            }
            ([_, "rewrite", name], Event::Scalar(..)) => {
                records.leave_out(line, name, WhyLeftOut::Wildcard)
            }
            (["conditional", "mapping", name], Event::Scalar(..)) => {
                records.leave_out(line, name, WhyLeftOut::Forwarder)
            }
            (["hostsFile", "sources" | "filePath", ..], Event::Scalar(path, ..)) => {
                records.leave_out(line, path, WhyLeftOut::OtherFile)
            }
            _ => {}
        }
        Ok(())
    })?;
    if !has_section {
        return Err(unreadable(1, "it has no section `customDNS`"));
    }
    let (line, zone) = zone;
    // The lines of the zone keep their numbers.
    let zone: String = (1..line).map(|_| "\n").chain([zone.as_str()]).collect();
    zone_file::add_to(records, &zone)
}

/// Adds a name with its addresses. Blocky gives them to its subdomains, too.
fn mapping(records: &mut Records, line: u32, name: &str, addresses: &str) {
    // A longer name is invalid anyway, and would be copied for each address.
    let name = name.get(..name.floor_char_boundary(1024)).unwrap_or(name);
    let is_name = Hostname::parse(name).is_ok();
    for address in addresses.split(',').map(str::trim) {
        if records.is_rejected() {
            break;
        }
        records.host(line, address, &[name], None);
        if is_name && address.parse::<IpAddr>().is_ok() {
            records.leave_out(line, &format!("{name}: {address}"), WhyLeftOut::Subdomains);
            records.wildcard_instead(name, address);
        }
    }
}

const MISPLACED: WhyLeftOut =
    WhyLeftOut::Syntax("it is not `NAME: ADDRESS`, indented below `mapping:`");
