//! Fits the zones of an export to the user's own zones in Unbound.

use crate::resolver::editors::unbound::conf::LOCAL_DOMAIN;
use crate::system::files;
use dns::local_data::{LocalData, Source as _, lines_of};
use publish::unbound::{Places, settings::Settings};
use reports::failure::Failure;
use std::collections::{BTreeSet, HashSet};
use std::path::Path;

/// The lines for the names that the node has made of short ones, and that the export lacks.
pub(super) fn completed_names(places: &Places, export: &str) -> Result<String, Failure> {
    let (data, _) = LocalData::parse(&files::read(&places.file)?.unwrap_or_default());
    let (exported, _) = LocalData::parse(export);
    let names = data
        .0
        .keys()
        .flat_map(|name| places.short_names.full_names(name));
    let missing = BTreeSet::from_iter(names.filter(|name| !exported.0.contains_key(name)));
    Ok(missing
        .iter()
        .map(|name| lines_of(name, &data.records(name), true))
        .collect())
}

/// A static zone for each local domain of the site in the file of `dns connect`, unless the export has a zone of that name.
pub(super) fn local_domains(connect_text: &str, export: &str) -> String {
    connect_text
        .lines()
        .filter_map(|line| line.strip_prefix(LOCAL_DOMAIN))
        .map(|domain| format!("local-zone: \"{domain}.\" "))
        .filter(|start| !export.contains(start))
        .map(|start| start + "static\n")
        .collect()
}

/// The export without the transparent zones that would open a static zone in the settings at `main`, and with one for each
/// name that those settings have below a redirect zone of the export.
pub(super) fn fitted(export: &str, main: &Path) -> String {
    let mut names: HashSet<_> = export
        .lines()
        .filter_map(|line| zone(line, "transparent"))
        .collect();
    let redirects: Vec<_> = export
        .lines()
        .filter_map(|line| zone(line, "redirect"))
        .collect();
    names.extend(&redirects);
    let own = Settings::read(main, Some(&names));
    // Unbound does not start with data below the top of a redirect zone.
    let is_needed = |name: &str| {
        own.needs_zone(name) || redirects.iter().any(|domain| dns::is_within(name, domain))
    };
    let mut text: String = export
        .split_inclusive('\n')
        .filter(|line| zone(line.trim_end(), "transparent").is_none_or(is_needed))
        .collect();

    let mut below = BTreeSet::new();
    below.extend(
        redirects
            .iter()
            .flat_map(|domain| own.owners_within(domain)),
    );
    for name in below.iter().filter(|name| !names.contains(name.as_str())) {
        text += &format!("local-zone: \"{name}.\" transparent\n");
    }
    text
}

/// The name in a `local-zone` line of an export, if the zone has this type.
fn zone<'a>(line: &'a str, zone_type: &str) -> Option<&'a str> {
    line.strip_prefix("local-zone: \"")?
        .strip_suffix(zone_type)?
        .strip_suffix(".\" ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn own_data_below_a_wildcard_get_a_zone_unless_they_have_one() {
        let own = r#"server:
local-data: "own.example.com. A 10.0.0.1"
local-data: "own.example.com. TXT a"
local-data: "example.com. TXT a"
local-data: "nas.example.com. TXT a"
local-zone: "lab.example.com." static
local-data: "pc.lab.example.com. A 10.0.0.2"
local-data: "example.net. A 10.0.0.3"
"#;
        let export = r#"server:
local-zone: "example.com." redirect
local-data: "example.com. 60 IN A 10.0.0.9"
local-zone: "nas.example.com." transparent
"#;
        let main = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&main, own).unwrap();

        assert_eq!(
            fitted(export, main.path()),
            format!("{export}local-zone: \"own.example.com.\" transparent\n")
        );
    }
}
