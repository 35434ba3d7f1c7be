//! The steps for Unbound: the include, the local data with its control socket, and the zones. All functions are pure.

use crate::resolver::container::table::mounts_value;
use crate::resolver::editors::unbound::conf::{self, Control, DIRECTORY, INCLUDE, SOCKET};
use crate::resolver::editors::unbound::mounted::MountedSettings;
use crate::resolver::facts::Facts;
use crate::resolver::plan::{Planner, port::PortTable};
use crate::resolver::step::Step;
use crate::toml_text::quoted;
use hosts::{Hostname, RecordName};
use node_config::config::DNS_ZONES_MAX;
use publish::container::COPIES;
use reports::failure::Failure;
use std::path::PathBuf;

const ONLY_ZONES: &str = "Unbound gets only the names in the zones, because it takes commands over TCP, and the node needs a \
    socket. For all names and reverse names, make `control-interface: /run/unbound.ctl` its only control interface, \
    restart it, and run this command again.";

const SOCKET_NAME: &str = "control";

/// The limit of `sun_path` in unix(7).
const SOCKET_PATH_BYTES_MAX: usize = 107;

/// An image may include our file in the middle of its `server` clause.
const BACK_TO_SERVER: &str = "server:\n";

/// Many users replace Debian's unbound.conf, and with it the line that includes unbound.conf.d.
pub(super) fn main_include(planner: &mut Planner<'_>) {
    let unbound = &planner.facts.installation.unbound;
    if unbound.reads_our_file {
        return;
    }
    let (file, line) = match &unbound.mounted {
        Some(mounted) => (mounted.start.display().to_string(), mounted.include()),
        None => (conf::CONFIG.to_owned(), conf::MAIN_INCLUDE.to_owned()),
    };
    planner.step(Step::UnboundInclude { file, line });
}

/// Adds the steps for local data, and returns whether Unbound gets any.
pub(super) fn local_data(planner: &mut Planner<'_>) -> bool {
    let facts = planner.facts;
    if let Some(mounted) = &facts.installation.unbound.mounted {
        local_data_in_container(planner, mounted);
        return true;
    }
    let present = facts.node.config.unbound.as_ref();
    let control = match (present, &facts.installation.unbound.control) {
        (Some(places), _) if !places.file.starts_with(DIRECTORY) => return true,
        (_, Control::Socket(path)) => path.clone(),
        (Some(places), Control::Tcp) => places.control.clone(),
        (None, Control::Tcp) => {
            planner.note(ONLY_ZONES);
            return false;
        }
        (_, Control::Off) => {
            planner.step(Step::Unbound {
                text: format!(
                    "\nremote-control:\n    control-enable: yes\n    control-interface: {SOCKET}\n"
                ),
                what: "a control socket, through which it gets each change without a reload"
                    .to_owned(),
            });
            SOCKET.into()
        }
    };

    let value = quoted(control.display());
    match present {
        None => planner.step(Step::Table {
            text: format!("[unbound]\nfile = \"{DIRECTORY}/local-data.conf\"\ncontrol = {value}\n"),
            what: "[unbound], so the node gives Unbound all hosts, records and reverse names"
                .to_owned(),
        }),
        Some(places) if places.control != control => planner.set_key("unbound", "control", value),
        Some(_) => {}
    }
    if !facts.additions.unbound_text().contains(INCLUDE) {
        planner.step(Step::Unbound {
            text: format!("\n{INCLUDE}\n"),
            what: format!(
                "the names in {DIRECTORY}, which it answers also while the node is stopped"
            ),
        });
    }
    true
}

/// Why the node could not use a control socket in the mounted directory, with the next step.
pub(super) fn container_obstacle(facts: &Facts<'_>) -> Option<String> {
    let unbound = &facts.installation.unbound;
    let Some(mounted) = &unbound.mounted else {
        // A container without a table has its own obstacle.
        facts.resolver.container_table()?;
        return Some("The container of Unbound has stopped: start it".to_owned());
    };
    if matches!(unbound.control, Control::Tcp) {
        return Some(
            "Unbound has a control interface for TCP, and the node needs a socket: remove the `remote-control` clause from its \
             settings, and run this command again. `unbound-control` in the container then uses that socket".to_owned(),
        );
    }
    let socket = mounted.data_directory().join(SOCKET_NAME);
    if socket.as_os_str().len() > SOCKET_PATH_BYTES_MAX {
        return Some(format!(
            "The path {} is too long for a socket: mount the settings of Unbound from a shorter path",
            socket.display()
        ));
    }
    None
}

fn local_data_in_container(planner: &mut Planner<'_>, mounted: &MountedSettings) {
    let facts = planner.facts;
    let own = mounted.data_directory();
    if facts.node.config.unbound.is_none() {
        planner.step(Step::Table {
            text: format!(
                "[unbound]\nfile = {}\ncontrol = {}\nsettings = {}\nmounts = {}\n",
                quoted(own.join("local-data.conf").display()),
                quoted(own.join(SOCKET_NAME).display()),
                quoted(mounted.start.display()),
                mounts_value(&mounted.container)
            ),
            what: "[unbound], so the node gives Unbound all hosts, records and reverse names"
                .to_owned(),
        });
    }
    if facts.additions.unbound_text().is_empty() {
        let theirs = mounted.container.directory.display();
        planner.step(Step::Unbound {
            text: format!(
                "\nremote-control:\n    control-enable: yes\n    control-interface: \"{theirs}/{COPIES}/{SOCKET_NAME}\"\n\
                 include-toplevel: \"{theirs}/router-host[s]/*.conf\"\n{BACK_TO_SERVER}"
            ),
            what: format!("a control socket and the names, both in {}", own.display()),
        });
    }
}

/// dnsmasq gets the marker from the node's DNS port.
pub(super) fn loop_marker(planner: &mut Planner<'_>) {
    use dns::loop_marker::{NAME, TEXT};
    if !planner.facts.additions.unbound_text().contains(NAME) {
        planner.step(Step::Unbound {
            text: format!("\nserver:\n    local-zone: \"{NAME}.\" static\n    local-data: \"{NAME}. 0 TXT {TEXT}\"\n"),
            what: "a record that reveals a forwarding loop".to_owned(),
        });
    }
}

/// With `interface: 0.0.0.0` alone, Unbound replies from the main address of the machine, and devices drop that reply.
pub(super) fn interface_automatic(planner: &mut Planner<'_>) {
    if planner.facts.installation.unbound.needs_interface_automatic {
        planner.step(Step::Unbound {
            text: "\nserver:\n    interface-automatic: yes\n".to_owned(),
            what: "interface-automatic: yes, so that it can answer at a virtual IP".to_owned(),
        });
    }
}

/// Unbound transfers each zone of the node's DNS port.
pub(super) fn zones(planner: &mut Planner<'_>, only_zones: bool) -> Result<(), Failure> {
    let facts = planner.facts;
    let present = facts.additions.unbound_text();
    let (_, end) = place_of_copies(facts);

    // A zone would compete with the user's own and with a forwarded one, and hosts in the local data need none.
    let mut avoided = facts.installation.unbound.own_zones.clone();
    let mut local = Vec::new();
    if !only_zones {
        let forwarded;
        (local, forwarded) = planner.unbound_site_rules(end);
        avoided.extend(forwarded);
    }
    let mut table = planner.port_table(if only_zones { &[] } else { &avoided })?;
    for domain in &local {
        if table.zones.len() < DNS_ZONES_MAX
            && !table
                .zones
                .iter()
                .any(|zone| zone.contains(domain.as_str()))
        {
            table.zones.push(domain.clone().into());
        }
    }
    planner.spare_upstream_names(&mut table, only_zones);
    planner.add_record_zones(&mut table, &avoided);
    table
        .zones
        .retain(|zone| conf::has_zone(present, zone) || planner.keep_local(zone.as_str()));
    transfer(planner, table, &local, only_zones)
}

/// Adds the zones for the `unreached` names that need no decision of the user, and no other step.
pub(in crate::resolver) fn further_zones(
    planner: &mut Planner<'_>,
    unreached: &[RecordName],
) -> Result<(), Failure> {
    let facts = planner.facts;
    // Only the user opens a port outside of loopback.
    if facts.node.config.dns.is_none() && facts.for_containers().is_some() {
        return Ok(());
    }
    let mut itself = facts.installation.unbound.own_zones.clone();
    itself.extend(conf::forwarded_zones(facts.additions.unbound_text()));
    let table = planner.table_with_zones_for(unreached, &itself)?;
    transfer(planner, table, &[], false)
}

/// The steps for the zones of `table`. The `local` ones stand for rules of the site.
fn transfer(
    planner: &mut Planner<'_>,
    mut table: PortTable,
    local: &[Hostname],
    only_zones: bool,
) -> Result<(), Failure> {
    let facts = planner.facts;
    let present = facts.additions.unbound_text();
    let secondary = facts.access.address;
    let (copies, end) = place_of_copies(facts);
    if table.zones.is_empty() && facts.node.config.dns.is_none() {
        return Ok(());
    }
    if !table.transfer.contains(&secondary) {
        table.transfer.push(secondary);
    }
    let Some(port) = planner.open_port(table, only_zones)? else {
        return Ok(());
    };

    for zone in &port.table.zones {
        if !zone.is_root() && !conf::has_zone(present, zone) {
            let mut text = conf::clauses(zone, port.server, secondary.ip(), &copies) + end;
            if local.iter().any(|domain| domain.as_str() == zone.as_str()) {
                text += &format!("{}{}\n", conf::LOCAL_DOMAIN, zone.as_str());
            }
            planner.step(Step::Unbound {
                text,
                what: format!("auth-zone {zone}, which it transfers from the node and answers without forwarding"),
            });
        }
    }
    if only_zones {
        planner.limit_to_zones(&port);
    }
    let served = planner.finish_port(&port);
    planner.plan.transferred = served.into_iter().filter(|zone| !zone.is_root()).collect();
    Ok(())
}

/// The directory in which Unbound keeps the zones, and the text that must end our clauses.
fn place_of_copies(facts: &Facts<'_>) -> (PathBuf, &'static str) {
    match &facts.installation.unbound.mounted {
        Some(mounted) => (mounted.container.directory.join(COPIES), BACK_TO_SERVER),
        None => (conf::COPIES.into(), ""),
    }
}
