//! The steps that all kinds share: the `[resolver]` table, the tables of an earlier resolver, and the hook.

use super::Planner;
use crate::resolver::additions::hook_line;
use crate::resolver::facts::Facts;
use crate::resolver::step::Step;
use crate::toml_text::quoted;
use dnsmasq::SYSTEM_HOSTS;
use findings::connection::ConnectObstacle;
use publish::hooks::Event;
use publish::own_name;
use std::path::Path;

/// The obstacle of a node that the command cannot restart.
pub(super) fn obstacle(facts: &Facts<'_>) -> Option<String> {
    if facts.node.service.is_some() {
        return None;
    }
    if facts.system.is_image {
        return Some("The container of the node does not run: start it, and run `router-hosts dns connect --apply` in it".to_owned());
    }
    let config = facts.node.path.display();
    Some(format!(
        "The node is no service of systemd or procd: add [resolver] and the hook to {config} (docs/operate/resolvers.md)"
    ))
}

impl Planner<'_> {
    /// The `[resolver]` table. With `only_zones`, the resolver gets the hosts from the DNS port.
    pub(crate) fn resolver_table(&mut self, only_zones: bool) {
        let config = &self.facts.node.config;
        if self.plan.is_unreachable && config.resolver.is_none() {
            self.note("The node cannot check the answers of the resolver.");
        }
        if config.resolver.is_some() || config.connection.obstacle.is_some() {
            self.update_resolver_table(only_zones);
        } else {
            self.new_resolver_table(only_zones);
        }
    }

    fn new_resolver_table(&mut self, only_zones: bool) {
        let facts = self.facts;
        let kind = facts.resolver.kind;
        let address = facts.access.address;
        if !kind.is_detected()
            && self.wanted.address.is_none()
            && facts.access.is_open != Some(true)
        {
            return self.note(format!(
                "The node does not check the resolver, because nothing answers at {address}: run the command again with \
                 `--address IP:PORT`."
            ));
        }

        let mut text = "[resolver]\n".to_owned();
        let what = if self.plan.is_unreachable {
            "[resolver], so the node knows why it cannot reach the container".to_owned()
        } else {
            text += &format!("address = \"{address}\"\n");
            format!("[resolver], so the node checks the answers of {address}")
        };
        if only_zones {
            text += "only_zones = true\n";
        }
        text += &format!("kind = \"{}\"\n", kind.profile().config_kind.as_str());
        if let Some(front) = facts.access.front_kind {
            text += &format!("front = \"{}\"\n", front.as_str());
        }
        if let Some(obstacle) = self.lasting_obstacle() {
            text += &format!("obstacle = \"{}\"\n", obstacle.as_str());
        }
        self.step(Step::Table { text, what });
    }

    fn update_resolver_table(&mut self, only_zones: bool) {
        let facts = self.facts;
        let config = &facts.node.config;
        let address = facts.access.address;
        let is_in_block = facts.additions.table("resolver").is_some();
        let needs_address = config
            .resolver
            .map_or(!self.plan.is_unreachable, |present| present != address);
        if needs_address && is_in_block {
            self.set_key("resolver", "address", quoted(address));
        } else if needs_address {
            self.note(format!(
                "Devices ask {address}: write `address = \"{address}\"` into your table [resolver] in {}, and restart the node.",
                facts.node.path.display()
            ));
        }

        // `other` also opens the port of a node that has a resolver already.
        if !is_in_block || !facts.resolver.kind.is_detected() {
            return;
        }
        if config.resolver_gets_only_zones != only_zones {
            self.only_zones_key(only_zones);
        }
        self.kind_key();
        match facts.access.front_kind {
            same if same == config.connection.front => {}
            Some(front) => self.set_key("resolver", "front", quoted(front.as_str())),
            None => self.remove_key("resolver", "front"),
        }
        match self.lasting_obstacle() {
            same if same == config.connection.obstacle => {}
            Some(obstacle) => self.set_key("resolver", "obstacle", quoted(obstacle.as_str())),
            None => self.remove_key("resolver", "obstacle"),
        }
    }

    /// What the node must name as the cause, instead of proposing this command again.
    fn lasting_obstacle(&self) -> Option<ConnectObstacle> {
        self.facts
            .is_apart()
            .then_some(ConnectObstacle::SeparateNetwork)
    }

    fn only_zones_key(&mut self, is_set: bool) {
        if is_set {
            self.set_key("resolver", "only_zones", "true".to_owned());
        } else {
            self.remove_key("resolver", "only_zones");
        }
    }

    fn kind_key(&mut self) {
        let kind = self.facts.resolver.kind.profile().config_kind;
        if self.facts.node.config.connection.kind != Some(kind) {
            self.set_key("resolver", "kind", quoted(kind.as_str()));
        }
    }

    /// Removes the tables for a dnsmasq or Pi-hole whose port this resolver has taken. One that is only stopped keeps them.
    pub(crate) fn remove_earlier_dnsmasq(&mut self) {
        let facts = self.facts;
        if facts.system.idle_hooks.is_empty() || facts.access.is_open != Some(true) {
            return;
        }
        if !facts.resolver.kind.is_detected() {
            self.only_zones_key(true);
            self.kind_key();
        }
        for hook in &facts.system.idle_hooks {
            self.remove_table(&hook_line(hook));
        }
        if facts.resolver.kind.has_dnsmasq() {
            return;
        }

        // Only a dnsmasq reads these files.
        self.remove_table("[reservations]");
        for key in ["servers_file", "local_hosts"] {
            if facts.additions.has_key("dns", key) {
                self.remove_key("dns", key);
            }
        }
        if facts.additions.has_key("leases", "path") {
            self.set_key("leases", "path", quoted(""));
        }
    }

    /// Removes the tables for an Unbound whose address a resolver with a hosts file has taken.
    pub(crate) fn remove_earlier_unbound(&mut self) {
        let facts = self.facts;
        let has_left = facts.system.unbound_port != Some(facts.access.address.port());
        if has_left && facts.additions.block_has("[unbound]") {
            self.remove_table("[unbound]");
            self.remove_key("dns", "transfer");
        }
    }

    /// Removes the table with this line, if it is in the block.
    pub(super) fn remove_table(&mut self, line: &str) {
        if self.facts.additions.block_has(line) {
            self.step(Step::RemoveTable {
                line: line.to_owned(),
            });
        }
    }

    /// The steps around the hosts file: the machine's own line, the hook, and the place of the file.
    pub(crate) fn hosts_file_steps(&mut self) {
        self.own_line();
        if self.facts.dhcp_server.is_none() {
            self.reload_hook();
        }
        self.avoid_system_hosts();
    }

    /// Makes the node write its hosts into `file`.
    pub(super) fn hosts_instead(&mut self, file: &Path, why: &str) {
        let path = file.display();
        self.step(Step::Table {
            text: format!("[hosts.instead]\npath = {}\n\n", quoted(&path)),
            what: format!("[hosts.instead], so the node writes {path}: {why}"),
        });
    }

    /// The hook that makes dnsmasq read its files.
    pub(super) fn reload_hook(&mut self) {
        let Some(dnsmasq) = self.target.kind.profile().dnsmasq else {
            return;
        };
        let name = dnsmasq.hook;
        let has_hook = self.facts.node.config.hooks.iter().any(|hook| {
            let line = hook.line().unwrap_or_default();
            let has_sign = dnsmasq.hook_signs.iter().any(|sign| line.contains(sign));
            hook.event == Event::Success && (hook.name == name || has_sign)
        });

        // The `[container]` table has a hook of its own.
        if !has_hook && self.target.container_table().is_none() {
            let command = (dnsmasq.hook_command)();
            self.step(Step::Table {
                text: format!("[[hooks.on_success]]\nname = \"{name}\"\ncommand = {command}\ntimeout = \"10s\"\n"),
                what: format!("the hook {name}, which runs after each change"),
            });
        }
    }

    /// Debian gives the machine's name a loopback address in the hosts file.
    fn own_line(&mut self) {
        let facts = self.facts;
        let kind = facts.resolver.kind;
        let Some((present, name)) = own_name::find(&facts.system.hosts_text) else {
            return;
        };
        if !serves_own_line(facts, name) {
            return;
        }

        if facts.system.can_edit_hosts
            && let Some(address) = facts.node.lan_address()
        {
            if address.to_string() != present {
                self.step(Step::OwnAddress {
                    name: facts.system.name_instead.as_deref().unwrap_or(name).into(),
                    address,
                });
                let container = facts.resolver.container.as_ref();
                if container.is_some_and(|container| container.engine.is_none()) {
                    self.note(format!(
                        "After these steps, restart the container: its copy of {SYSTEM_HOSTS} has {present} for {name}."
                    ));
                }
            }
        } else if present == own_name::LOOPBACK {
            self.note(format!(
                "{kind} gives devices the address 127.0.1.1 for {name}, also beside the address of a host with that name: in \
                 {SYSTEM_HOSTS}, replace 127.0.1.1 with the address of this machine, and restart {kind}."
            ));
        }
    }
}

/// Whether the resolver answers `name`, that of the machine, with the address in its line of /etc/hosts.
fn serves_own_line(facts: &Facts<'_>, name: &str) -> bool {
    let profile = facts.resolver.kind.profile();
    if facts.system.is_image {
        return false;
    }
    let Some(container) = &facts.resolver.container else {
        return profile.serves_own_line && facts.resolver.settings.reads(Path::new(SYSTEM_HOSTS));
    };

    // Pi-hole has a built-in answer only for the host name of its container.
    let short = |name: &str| name.split('.').next().map(str::to_ascii_lowercase);
    let hostname = container.hostname.as_deref();
    profile.is_pihole
        && container.copies_system_hosts
        && hostname.is_some_and(|hostname| short(hostname) != short(name))
}
