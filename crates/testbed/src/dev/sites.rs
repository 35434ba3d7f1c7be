//! `dev --sites`: gives each node a site in its configuration.

use std::fs;
use std::str::FromStr;

use hosts::failover::{InvalidPolicy, Site};
use identity::issue::write_private;

use super::layout::{Layout, LayoutError};

/// An item of `--sites`. It is empty for a node without a site.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct NodeSite(Option<Site>);

impl FromStr for NodeSite {
    type Err = InvalidPolicy;

    fn from_str(text: &str) -> Result<Self, InvalidPolicy> {
        Site::parse_optional(text).map(Self)
    }
}

/// Sets the sites of the first nodes, by their ids. Other nodes and other settings are kept.
pub(super) fn set(layout: &Layout, sites: &[NodeSite]) -> Result<(), LayoutError> {
    for (id, NodeSite(site)) in (1..).zip(sites) {
        // The cluster may have removed the node.
        let Some(member) = layout.members().iter().find(|member| member.id == id) else {
            continue;
        };
        let path = layout.node(member).join("config.toml");
        let text = fs::read_to_string(&path).map_err(|cause| LayoutError::Read {
            path: path.clone(),
            cause,
        })?;
        let Some(text) = with_site(&text, site.as_ref()) else {
            let why = "it has no line `[node]` to put the site below".to_owned();
            return Err(LayoutError::Malformed { path, why });
        };
        write_private(&path, &text)?;
    }
    Ok(())
}

/// The configuration with this site instead of its own; `None` if it has no table `[node]`.
fn with_site(config: &str, site: Option<&Site>) -> Option<String> {
    let is_site = |line: &&str| line.split('=').next().map(str::trim) == Some("site");
    let mut lines: Vec<&str> = config.lines().filter(|line| !is_site(line)).collect();
    let table = lines.iter().position(|line| line.starts_with("[node]"))?;
    let line = site.map(|site| format!("site = \"{site}\""));
    if let Some(line) = &line {
        lines.insert(table + 1, line);
    }
    Some(lines.join("\n") + "\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_site_is_added_replaced_and_removed() {
        let site = |name| Site::parse(name).unwrap();
        let plain = "# note\n[node]\nname = \"site\"\n";
        let berlin = with_site(plain, Some(&site("berlin"))).unwrap();
        assert_eq!(
            berlin,
            "# note\n[node]\nsite = \"berlin\"\nname = \"site\"\n"
        );
        let paris = with_site(&berlin, Some(&site("paris"))).unwrap();
        assert_eq!(paris, berlin.replace("berlin", "paris"));
        assert_eq!(with_site(&paris, None).unwrap(), plain);
        assert_eq!(with_site("node.name = \"n1\"\n", None), None);
    }
}
