//! A user's settings and the expected plan. No test needs root, a file or a socket.

mod dnsmasq_settings;
mod fallbacks;
mod site;
mod unbound;

use super::*;
use crate::resolver::additions::Additions;
use crate::resolver::container::{Contained, Network, RESTART_CONTAINER};
use crate::resolver::editors::pihole::{file::INCLUDE, lines::PiHoleLines};
use crate::resolver::facts::{Access, Remote, System};
use crate::resolver::line_store::LineEdit;
use crate::resolver::{DNS_PORT, Kind};
use crate::system::{Service, own_node::OwnNode};
use findings::connection::{ConnectObstacle, ResolverKind};
use hosts::{Host, HostFields, Revision, Timestamp};
use node_config::config::Config;
use publish::container::Container;
use std::path::PathBuf;

const CONFIG: &str = r#"
[node]
name = "attic"
data_dir = "/var/lib/router-hosts"
[hosts]
path = "/etc/hosts"
[cluster]
id = "01JD8Q0000000000000000000A"
initial = [{ id = 1, name = "attic", address = "192.168.1.11:50051" }]
[tls]
cert = "cert.pem"
key = "key.pem"
ca = "ca.pem"
"#;

const DHCP: &str = "dhcp-range=192.168.1.50,192.168.1.99";

const PIHOLE_LINES: [&str; 4] = [
    "addn-hosts=/etc/pihole/router-hosts/hosts",
    "servers-file=/etc/pihole/router-hosts/servers",
    "addn-hosts=/etc/pihole/router-hosts/leases",
    "dhcp-hostsfile=/etc/pihole/router-hosts/reservations",
];

/// A node with the host `tv.lan`, as a service of systemd.
struct Home {
    node: OwnNode,
    additions: Additions,
}

impl Home {
    fn new() -> Self {
        Self::with(Additions::of_text(CONFIG))
    }

    fn with(additions: Additions) -> Self {
        let path = PathBuf::from("/etc/router-hosts/node.toml");
        let config = Config::parse(additions.config_text(), &path, |_| None).unwrap();
        let node = OwnNode {
            path,
            config,
            service: Some(Service::Systemd),
        };
        Self { node, additions }
    }

    fn after(&self, plan: &Plan) -> Self {
        assert_eq!(plan.obstacle, None);
        Self::with(self.additions.with(&plan.steps, plan.store))
    }

    fn native(&self, kind: Kind, settings: &str) -> Facts<'_> {
        let mut installation = Installation {
            takes_lines: kind.has_dnsmasq(),
            version: Some((2, 91)),
            ..Installation::default()
        };
        installation.unbound.has_main_file = true;
        Facts {
            node: &self.node,
            additions: self.additions.clone(),
            resolver: Resolver {
                kind,
                settings: Settings::of_file(settings),
                container: None,
            },
            installation,
            dhcp_server: None,
            access: Access {
                is_open: Some(true),
                ..Access::at(([127, 0, 0, 1], 53).into())
            },
            system: System::default(),
            names: vec![Hostname::parse("tv.lan").unwrap()],
            remote: Remote::default(),
        }
    }

    /// A container that has mounted only /etc/pihole, and whose engine the command may not use.
    fn contained(&self, kind: Kind, settings: &str, network: Network) -> Facts<'_> {
        let mut facts = self.native(kind, &format!("no-hosts\n{settings}"));
        let option = if kind == Kind::PiHole {
            "conf-file=/etc/pihole/dnsmasq.conf"
        } else {
            "conf-dir=/etc/pihole"
        };
        let table = Container {
            program: kind.profile().program.unwrap().into(),
            directory: "/etc/pihole".into(),
            mounts: [("/etc/pihole".into(), "/srv/dns".into())].into(),
            options: vec![option.into()],
        };
        let table = kind.has_dnsmasq().then_some(Ok(table));
        facts.resolver.container = Some(Contained {
            network,
            table,
            engine: None,
            copies_system_hosts: false,
            hostname: None,
        });
        if let Some(delivery) = facts.delivery() {
            facts.resolver.settings = facts
                .resolver
                .settings
                .with_paths(|path| delivery.own_path(path));
        }
        facts.access.address = ([192, 168, 1, 11], 53).into();
        facts.access.machine = Some(facts.access.address.ip());
        facts
    }

    /// A Pi-hole with these lines on the machine, and one in a container.
    fn piholes(&self, lines: &[&str]) -> [Facts<'_>; 2] {
        let settings = format!("domain=lan\nlocal=/lan/\n{DHCP}\n{}", lines.join("\n"));
        let mut both = [
            self.native(Kind::PiHole, &settings),
            self.contained(Kind::PiHole, &settings, Network::Bridge),
        ];
        for facts in &mut both {
            let setting = PiHoleLines::parse(&format!("[misc]\ndnsmasq_lines = {lines:?}"));
            facts.installation.pihole_lines = Some(setting.unwrap());
        }
        both
    }
}

fn plan(facts: &Facts<'_>) -> Plan {
    Plan::new(facts, &Connect::default(), &[]).unwrap()
}

/// The plan with `--zone` for each of these.
fn plan_with_zones(facts: &Facts<'_>, zones: &[&str]) -> Plan {
    let wanted = Connect {
        zone: zones
            .iter()
            .map(|zone| Hostname::parse(zone).unwrap())
            .collect(),
        ..Connect::default()
    };
    Plan::new(facts, &wanted, &[]).unwrap()
}

fn record(name: &str, kind: &str, data: &str) -> Host {
    Host {
        id: "01JD8Q0000000000000000000B".parse().unwrap(),
        fields: HostFields::parse_record(name, kind, data).unwrap(),
        version: Revision::default(),
        created: Timestamp::default(),
        updated: Timestamp::default(),
    }
}

#[track_caller]
fn assert_notes(plan: &Plan, words: &str) {
    let notes = plan.report().notes.join("\n");
    assert!(notes.contains(words), "no {words:?} in {notes}");
}

fn added(plan: &Plan) -> Vec<String> {
    LineEdit::of(&plan.steps).added
}

const DEBIAN_LINES: [&str; 4] = [
    "servers-file=/etc/dnsmasq.router-hosts",
    "local=/lan/",
    "addn-hosts=/run/router-hosts-leases/hosts",
    "dhcp-hostsfile=/etc/router-hosts-reservations",
];

#[test]
fn local_is_offered_neither_for_a_public_domain_nor_below_an_offered_one() {
    let home = Home::new();
    let mut facts = home.native(Kind::Dnsmasq, "");
    for name in ["home.example.com", "wiki.apps.lan"] {
        facts.names.push(Hostname::parse(name).unwrap());
    }
    facts.remote.served = vec![dns::local_domain::Served {
        server: ([192, 168, 1, 1], 53).into(),
        domain: Hostname::parse("lan").unwrap(),
    }];
    let details = plan(&facts).details.join("\n");
    assert!(details.contains("--local lan`"), "{details}");
    assert_eq!(details.matches("--local").count(), 1, "{details}");
}

#[test]
fn dnsmasq_gets_its_lines_once() {
    let home = Home::new();
    let first = plan(&home.native(Kind::Dnsmasq, ""));
    assert_eq!(added(&first), DEBIAN_LINES);

    let second = plan(
        &home
            .after(&first)
            .native(Kind::Dnsmasq, &DEBIAN_LINES.join("\n")),
    );
    assert_eq!(second.report().steps, []);
}

#[test]
fn a_dnsmasq_lacks_its_connection_without_the_reservations_only_if_it_serves_dhcp() {
    let home = Home::new();
    let mut earlier = plan(&home.native(Kind::Dnsmasq, ""));
    earlier.steps.drain(earlier.for_later_dhcp.clone());
    let home = home.after(&earlier);
    let lines = added(&earlier).join("\n");
    for (range, lacks_connection) in [("", false), (DHCP, true)] {
        let plan = plan(&home.native(Kind::Dnsmasq, &format!("{lines}\ndomain=lan\n{range}")));
        assert_eq!(added(&plan), DEBIAN_LINES[3..]);
        assert_eq!(plan.lacks_connection(), lacks_connection);
    }
}

#[test]
fn the_one_hostsfile_of_openwrt_stays_the_users_and_is_named_only_with_dhcp() {
    let home = Home::new();
    for (range, is_named) in [("", false), (DHCP, true)] {
        let plan = plan(&home.native(Kind::OpenWrt, &format!("dhcp-hostsfile=/etc/mine\n{range}")));
        assert!(!added(&plan).concat().contains("dhcp-hostsfile"));
        assert_eq!(plan.notes.concat().contains("/etc/mine"), is_named);
    }
}

#[test]
fn a_domain_stays_public_if_it_is_forwarded_or_spared() {
    let home = Home::new();
    let forwarded = plan(&home.native(Kind::Dnsmasq, "server=/lan/192.168.1.1"));
    let spared = Plan::new(
        &home.native(Kind::Dnsmasq, ""),
        &Connect::default(),
        &[Hostname::parse("lan").unwrap()],
    );
    for plan in [forwarded, spared.unwrap()] {
        assert_eq!(added(&plan), NATIVE_LINES);
    }
}

#[test]
fn a_dnsmasq_with_no_hosts_gets_a_file_of_ours() {
    let home = Home::new();
    let plan = plan(&home.native(Kind::Dnsmasq, "no-hosts"));
    assert_eq!(added(&plan)[0], "addn-hosts=/etc/hosts.router-hosts");
    assert_eq!(
        home.after(&plan).node.config.hosts_path.as_os_str(),
        "/etc/hosts.router-hosts"
    );
}

#[test]
fn the_current_leases_of_a_disabled_dhcp_server_are_named() {
    let home = Home::new();
    let mut facts = home.native(Kind::Dnsmasq, "");
    assert!(!plan(&facts).notes.concat().contains("serves no DHCP"));

    facts.system.leftover_leases = Some("/tmp/leases".into());
    assert_notes(&plan(&facts), "serves no DHCP, but /tmp/leases has leases");
}

#[test]
fn an_obstacle_leaves_no_steps() {
    let home = Home::new();
    let mut facts = home.native(Kind::Dnsmasq, "no-hosts");
    facts.installation.takes_lines = false;
    let plan = plan(&facts);
    assert!(plan.steps.is_empty());
    assert!(plan.obstacle.unwrap().contains("because it has no-hosts"));
}

#[test]
fn a_port_that_is_taken_gets_no_rules() {
    let home = Home::new();
    let mut facts = home.native(Kind::Dnsmasq, "");
    facts.system.bind_errors.insert(DNS_PORT, "in use".into());
    assert_eq!(added(&plan(&facts)), DEBIAN_LINES[1..]);
}

const NATIVE_LINES: [&str; 3] = [DEBIAN_LINES[0], DEBIAN_LINES[2], DEBIAN_LINES[3]];

/// The files of the two [`Home::piholes`].
const FILES: [&[&str]; 2] = [&NATIVE_LINES, &PIHOLE_LINES];

fn setting_edit(plan: &Plan) -> LineEdit {
    LineEdit::of_setting(&plan.steps, LineStore::of(&plan.resolver))
}

#[test]
fn each_pi_hole_gets_the_same_line_instead_of_those_of_earlier_versions() {
    for earlier in [&[][..], &NATIVE_LINES, &PIHOLE_LINES] {
        let lines = [&["no-negcache"], earlier].concat();
        for (facts, file) in Home::new().piholes(&lines).iter().zip(FILES) {
            let plan = plan(facts);
            let present = &facts.installation.pihole_lines.as_ref().unwrap().lines;
            assert_eq!(
                setting_edit(&plan).applied_to(present).unwrap(),
                ["no-negcache", INCLUDE]
            );
            assert_eq!(added(&plan), file);
        }
    }
}

#[test]
fn a_line_that_a_sync_tool_has_brought_is_recorded_and_gets_its_file() {
    let home = Home::new();
    let [native, _] = home.piholes(&[INCLUDE]);
    let home = home.after(&plan(&native));
    assert_eq!(home.additions.lines_in(LineStore::PiHole), [INCLUDE]);

    let [mut native, _] = home.piholes(&[INCLUDE]);
    let file = home.additions.lines_in(LineStore::PiHoleFile).join("\n");
    native.resolver.settings.extend(Settings::of_file(&file));
    assert_eq!(plan(&native).report().steps, []);
}

#[test]
fn a_conversion_keeps_typed_domains_and_no_connection_needs_it() {
    let home = Home::new();
    let [_, contained] = home.piholes(&[]);
    let mut earlier = plan(&contained);
    earlier.store = LineStore::Container;
    earlier
        .steps
        .retain(|step| !matches!(step, Step::PiHoleInclude { .. }));
    earlier.steps.push(Step::Line {
        line: "local=/example.org/".into(),
        why: "",
    });
    let home = home.after(&earlier);
    let old = home.additions.lines_in(LineStore::Container);
    let file = [&["local=/example.org/"][..], &PIHOLE_LINES].concat();

    let conversion = plan(&home.piholes(&old)[1]);
    let interrupted = plan(&home.after(&conversion).piholes(&old)[1]);
    for plan in [conversion, interrupted] {
        assert_eq!(added(&plan), file);
        assert_eq!(setting_edit(&plan).removed.len(), old.len());
        assert!(!plan.lacks_connection());
    }

    let after_sync = plan(&home.piholes(&[INCLUDE])[1]);
    assert_eq!(added(&after_sync), file);
    assert!(after_sync.lacks_connection());
}

#[test]
fn without_an_engine_only_locked_settings_leave_the_restart_of_pi_hole_to_the_user() {
    let home = Home::new();
    let [_, mut contained] = home.piholes(&[INCLUDE]);
    assert_eq!(plan(&contained).left_to_user, None);

    let locked = format!("[misc]\nreadOnly = true\ndnsmasq_lines = [{INCLUDE:?}]");
    contained.installation.pihole_lines = Some(PiHoleLines::parse(&locked).unwrap());
    assert_eq!(
        plan(&contained).left_to_user.as_deref(),
        Some(RESTART_CONTAINER)
    );
}

#[test]
fn the_servers_file_of_another_program_gets_no_second_one_even_outside_the_mounts() {
    let [native, contained] = Home::new()
        .piholes(&["servers-file=/etc/adblock"])
        .map(|facts| added(&plan(&facts)));
    assert_eq!(native, NATIVE_LINES[1..]);
    assert_eq!(
        contained,
        [PIHOLE_LINES[0], PIHOLE_LINES[2], PIHOLE_LINES[3]]
    );
}

#[test]
fn adguard_home_is_told_what_its_sync_tool_must_not_copy() {
    let notes = plan(&Home::new().contained(Kind::AdGuard, "", Network::Bridge))
        .notes
        .join("\n");
    assert!(notes.contains("[/lan/]192.168.1.11:5300"), "{notes}");
    assert!(
        notes.contains("FEATURES_DNS_SERVER_CONFIG=false"),
        "{notes}"
    );
}

#[test]
fn an_own_unbound_conf_gets_the_include() {
    let home = Home::new();
    for reads_our_file in [false, true] {
        let mut facts = home.native(Kind::Unbound, "");
        facts.installation.unbound.reads_our_file = reads_our_file;
        let has_step = plan(&facts)
            .steps
            .iter()
            .any(|step| matches!(step, Step::UnboundInclude { .. }));
        assert_eq!(has_step, !reads_our_file);
        let summary = plan(&facts).report().summary();
        assert_eq!(
            summary.contains("adds `include-toplevel: "),
            has_step,
            "{summary}"
        );
    }
}

#[test]
fn a_dhcp_server_beside_unbound_gets_only_the_reservations() {
    let home = Home::new();
    let server = home.native(Kind::Dnsmasq, &format!("port=0\n{DHCP}"));
    let mut facts = home.native(Kind::Unbound, "");
    facts.dhcp_server = Some((server.resolver, server.installation));
    let plan = plan(&facts);
    assert_eq!(
        added(&plan),
        ["dhcp-hostsfile=/etc/router-hosts-reservations"]
    );

    let home = home.after(&plan);
    assert_eq!(home.additions.reload_hooks(), ["reload-dnsmasq"]);
    assert_eq!(
        home.node.config.connection.kind,
        Some(ResolverKind::Unbound)
    );
}

#[test]
fn the_node_keeps_the_obstacle_of_macvlan_until_the_container_moves() {
    let home = Home::new();
    let mut facts = home.contained(Kind::Dnsmasq, "", Network::Apart([192, 168, 1, 53].into()));
    facts.access.is_open = Some(false);
    let home = home.after(&plan(&facts));
    let config = &home.node.config;
    assert_eq!(
        config.connection.obstacle,
        Some(ConnectObstacle::SeparateNetwork)
    );
    assert!(config.resolver.is_none() && config.dns.is_none());

    let moved = plan(&home.contained(Kind::Dnsmasq, "", Network::Bridge));
    let config = home.after(&moved).node.config;
    assert_eq!(config.connection.obstacle, None);
    assert_eq!(config.resolver, Some(moved.address));
}

#[test]
fn the_remedy_for_a_firewall_names_the_port() {
    let plan = plan(&Home::new().contained(Kind::Dnsmasq, "", Network::Bridge));
    assert!(plan.sample.unwrap().remedy.contains("port 5300"));
}

#[test]
fn the_restart_of_a_managed_container_is_left_to_the_user() {
    let plan = plan(&Home::new().contained(Kind::Dnsmasq, "", Network::Bridge));
    assert_eq!(plan.left_to_user.as_deref(), Some(RESTART_CONTAINER));
}

#[test]
fn other_is_remembered_unless_the_node_has_a_resolver() {
    let with_other = |home: &Home| home.after(&plan(&home.native(Kind::Other, ""))).node.config;
    let home = Home::new();
    assert_eq!(Kind::remembered(&with_other(&home)), Some(Kind::Other));

    let connected = home.after(&plan(&home.native(Kind::Dnsmasq, "")));
    assert_eq!(Kind::remembered(&with_other(&connected)), None);
}
