//! The steps for a resolver in a container: its obstacles, and the `[container]` table.

use super::Planner;
use crate::resolver::additions::HOSTS_FILE;
use crate::resolver::container::{Network, PUBLISH, RESTART_CONTAINER, lines, table};
use crate::resolver::facts::Facts;
use crate::resolver::line_store::{LineEdit, LineStore};
use crate::resolver::step::Step;
use dnsmasq::{SYSTEM_HOSTS, Switch};
use publish::container::{COPIES, Container};
use std::net::Ipv4Addr;
use std::path::Path;

const RECONNECT: &str =
    "run `router-hosts dns connect --undo`, then `router-hosts dns connect --apply`";

/// Why the container cannot be connected, with the next step.
pub(super) fn obstacle(facts: &Facts<'_>) -> Option<String> {
    let kind = facts.resolver.kind;
    let connected = facts
        .node
        .config
        .container()
        .map(|delivery| delivery.container.own_directory())
        .or_else(|| Some(facts.additions.mounted_unbound()?.container.own_directory()));
    let Some(container) = &facts.resolver.container else {
        let has_left = connected.is_some() && kind.is_detected();
        return has_left.then(|| {
            format!(
                "The node is connected to a container, but {kind} runs outside of one: {RECONNECT}"
            )
        });
    };
    if let Some(Err(obstacle)) = &container.table {
        return Some(obstacle.clone());
    }

    let directory = facts
        .resolver
        .container_table()
        .map(Container::own_directory);
    let has_native_unbound = connected.is_none() && !facts.additions.unbound_text().is_empty();
    let has_other = (has_native_unbound && kind.adapter().takes_local_data())
        || !facts.additions.reload_hooks().is_empty()
        || (connected.is_some() && connected != directory);
    if has_other && kind.is_detected() {
        return Some(format!(
            "The node is connected to another resolver than this container: {RECONNECT}"
        ));
    }

    match container.network {
        Network::Shared => None,
        _ if facts.access.machine.is_none() => Some(format!(
            "A container cannot reach the node at {}: run `router-hosts config set address IP` with the address of this machine",
            facts.node.config.peer_address()
        )),
        Network::Bridge => published_port_obstacle(facts),
        Network::Apart(_) if directory.is_some() => None,
        Network::Apart(ip) => Some(format!(
            "{}, so it may have no way to this machine: on another node, run `router-hosts dns connect other --apply --listen \
             IP:5300` with the address of that node, and let {kind} forward there",
            on_no_bridge(ip)
        )),
    }
}

fn published_port_obstacle(facts: &Facts<'_>) -> Option<String> {
    let kind = facts.resolver.kind;
    // The user may have yet to start a resolver that was only named.
    if facts.access.is_open == Some(false) && kind.is_detected() {
        return Some(format!(
            "{kind} runs in a container, and nothing answers at {}, where devices ask: {PUBLISH}, or name its address with \
             --address",
            facts.access.address
        ));
    }
    let remedy = kind.profile().dnsmasq?.local_service_remedy;
    let has_answered = facts.installation.version.is_some();
    if has_answered || !facts.resolver.settings.is_on(Switch::LocalService) {
        return None;
    }
    Some(format!(
        "{kind} answers only the network of its container, and no device: {remedy}, and recreate the container"
    ))
}

fn on_no_bridge(ip: Ipv4Addr) -> String {
    format!("The container has the address {ip}, which is on no bridge of Docker or Podman")
}

/// What the user must do after the steps, because this command cannot give the container its lines.
pub(super) fn left_to_user(facts: &Facts<'_>, steps: &[Step], store: LineStore) -> Option<String> {
    let mut edit = LineEdit::of(steps);
    edit.removed = LineEdit::of_setting(steps, store).removed;
    if lines::restarts_itself(facts.resolver.container_table()?) {
        let setting = facts.installation.pihole_lines.as_ref()?;
        let by_hand = setting.by_hand(&LineEdit::of_setting(steps, LineStore::Container));
        if by_hand.is_some() || !setting.is_locked() {
            return by_hand;
        }
    }
    let can_restart = facts.resolver.container.as_ref()?.engine.is_some();
    // Unbound opens its control socket only at its start. A signal makes it read all later clauses.
    let needs_socket =
        facts.installation.unbound.mounted.is_some() && facts.additions.unbound_text().is_empty();
    (!can_restart && (needs_socket || !edit.is_empty())).then(|| RESTART_CONTAINER.to_owned())
}

impl Planner<'_> {
    pub(super) fn note_separate_network(&mut self) {
        if let Network::Apart(ip) = self.facts.resolver.network() {
            self.note(format!(
                "{}, so it gets hosts, but no wildcards or other records.",
                on_no_bridge(ip)
            ));
        }
    }

    /// Keeps the names out of /etc/hosts if the container gets a copy of that file: the resolver would go on answering
    /// the addresses that the names had at its start.
    pub(super) fn avoid_system_hosts(&mut self) {
        let facts = self.facts;
        let Some(container) = &facts.resolver.container else {
            return;
        };
        if !container.copies_system_hosts
            || facts.resolver.kind.adapter().takes_local_data()
            || facts.node.config.hosts_path != Path::new(SYSTEM_HOSTS)
        {
            return;
        }
        self.hosts_instead(
            Path::new(HOSTS_FILE),
            &format!("the container would keep old names in its copy of {SYSTEM_HOSTS}"),
        );
        if container.engine.is_none() && !facts.names.is_empty() {
            self.note(format!("After these steps, restart the container, so that it drops the names in its copy of {SYSTEM_HOSTS}."));
        }
    }

    pub(super) fn container_table(&mut self) {
        let facts = self.facts;
        let Some(container) = facts.resolver.container_table() else {
            return;
        };
        let directory = container.own_directory();
        let is_in_block = facts.additions.container().is_some();
        if facts
            .node
            .config
            .container()
            .is_none_or(|present| is_in_block && present.container != *container)
        {
            self.remove_table("[container]");
            let what = format!(
                "[container], so the node copies its files into {}, and reloads the resolver",
                directory.join(COPIES).display()
            );
            self.step(Step::Table {
                text: table::text(container),
                what,
            });
        }
    }
}
