//! The rank with real keepalived and resolvers. A holds the address, and B stands by. Each scenario has its own network,
//! whose device is also the upstream server. The scenarios mostly wait, so they run side by side.

use std::thread;

use super::moves::{ADD, DEVICE, HOLDS, gap_until, has_rank, with_resolver};
use crate::remedies::Printed;
use crate::support::Switch;
use crate::support::namespaces::Machine;

const A: usize = 0;
const B: usize = 1;
const C: usize = 2;

const KILL_RESOLVER: &str =
    "kill -KILL $(cat /run/dnsmasq/dnsmasq.pid); rm /run/dnsmasq/dnsmasq.pid";
/// At the usual priority, the script takes seconds beside the other scenarios, and the address rightly moves.
const RESTART_RESOLVER: &str = "nice -n -15 systemctl restart dnsmasq";

/// Packets that a firewall drops.
const QUERIES: &str = "iifname eth0 udp dport 53";
const QUERIES_OF_MACHINES: &str = "ip saddr != 192.168.1.99 iifname eth0 udp dport 53";
const UPSTREAM: &str = "ip saddr 192.168.1.99 udp sport 53";
const NODES: &str = "iifname eth0 meta l4proto tcp";

/// Appends each alarm to /tmp/alarms, in one line.
const RECEIVER: &str = r#"python3 -uc '
import http.server as http
class Handler(http.BaseHTTPRequestHandler):
    def do_POST(self):
        print(self.headers.items(), self.rfile.read(int(self.headers["Content-Length"])))
        self.send_response(200)
        self.end_headers()
http.HTTPServer(("", 80), Handler).serve_forever()
' >/tmp/alarms 2>/dev/null </dev/null &"#;

struct Lan {
    machines: Vec<Machine>,
    device: Machine,
    _switch: Switch,
}

impl Lan {
    /// Machines with dnsmasq, which has these further settings.
    fn of(settings: &[&str]) -> Self {
        let switch = Switch::boot();
        let device = switch.add_machine(99);
        device.run(
            "mkdir /var/lib/misc; printf 'no-resolv\\naddress=/example.com/\\n' >/etc/dnsmasq.conf",
        );
        device.run(&format!("{RESTART_RESOLVER}; {DEVICE}"));
        let machines = settings.iter().zip(11..).map(|(settings, number)| {
            let machine = with_resolver(&switch, number);
            machine.run(&format!(
                "printf 'server=192.168.1.99\\n{settings}\\n' >>/etc/dnsmasq.conf; {RESTART_RESOLVER}
                nft 'add table ip test; add chain ip test input {{ type filter hook input priority 0; }}'
                ip -4 monitor address >>/tmp/addresses 2>&1 </dev/null &"
            ));
            machine
        });
        Self {
            machines: machines.collect(),
            device,
            _switch: switch,
        }
    }

    /// Starts the service on each machine without `vip add`, which would refuse some of the resolvers.
    fn start(&self) {
        self.start_with("");
    }

    /// The same with a further line in `vip.toml`.
    fn start_with(&self, line: &str) {
        for machine in &self.machines {
            machine.run(&format!(
                "mkdir /etc/router-hosts; file=/etc/router-hosts/vip.toml
                printf '[[vip]]\\naddress = \"192.168.1.53\"\\ninterface = \"eth0\"\\nrouter_id = 53\\n{line}\\n' >$file
                nice -n -10 router-hosts vip run --config $file >>/var/lib/log 2>&1 </dev/null &"
            ));
            until(machine, &has_rank(164));
            until(&self.machines[A], HOLDS);
        }
        self.moves();
    }

    /// Two machines without nodes, of which A answers.
    fn started(settings: &str) -> Self {
        let lan = Self::of(&[settings; 2]);
        lan.start();
        lan.answers_from(A);
        lan
    }

    /// A cluster with the host nas.lan and a wildcard.
    fn with_nodes(count: usize) -> Self {
        let lan = Self::of(&vec![""; count]);
        lan.run(
            A,
            "router-hosts cluster init --connect --entries leave; router-hosts host add nas.lan 10.0.0.49",
        );
        lan.run(A, "router-hosts record add '*.apps.lan' A 10.0.0.51");
        for machine in &lan.machines[B..] {
            let invitation =
                lan.machines[A].json("router-hosts cluster invite")["token"].to_string();
            machine.run(&format!(
                "router-hosts cluster join {invitation} --connect --entries leave"
            ));
        }
        for machine in &lan.machines {
            machine.run(&format!("{ADD} --no-prefer"));
            until(machine, &has_rank(220));
        }
        lan.answers_from(A);
        lan.moves();
        lan
    }

    #[track_caller]
    fn run(&self, place: usize, script: &str) -> String {
        self.machines[place].run(script)
    }

    fn block(&self, place: usize, packets: &str) {
        self.run(place, &format!("nft add rule ip test input {packets} drop"));
    }

    fn unblock(&self, place: usize) {
        self.run(place, "nft flush chain ip test input");
    }

    /// Replaces the dnsmasq of A by an Unbound with these further settings.
    fn use_unbound(&self, settings: &str) {
        self.run(A, &format!(
            "printf 'server:\\ninterface: 0.0.0.0\\nusername: \"\"\\nchroot: \"\"\\nmodule-config: iterator\\npidfile: /run/unbound.pid
            local-data: \"who.test TXT 11\"\\n{settings}\\nforward-zone:\\nname: .\\nforward-addr: 192.168.1.99\\n' >/etc/unbound/unbound.conf
            systemctl stop dnsmasq; systemctl restart unbound"
        ));
    }

    /// Waits until the device gets its answers from a machine, and returns the longest gap since the last call.
    #[track_caller]
    fn answers_from(&self, place: usize) -> f64 {
        until(&self.machines[place], HOLDS);
        gap_until(&self.device, place)
    }

    /// How often a machine has taken the address since the last call.
    fn moves(&self) -> usize {
        let taken = self
            .machines
            .iter()
            .map(|it| it.run("cat /tmp/addresses; : >/tmp/addresses"));
        taken
            .collect::<String>()
            .lines()
            .filter(|it| it.contains(".53/32 scope global") && !it.starts_with("Deleted"))
            .count()
    }

    /// The moves, after the time for a further claim.
    fn settled_moves(&self) -> usize {
        self.device.run("sleep 8");
        self.moves()
    }

    #[track_caller]
    fn until_status_has(&self, place: usize, text: &str) {
        until(
            &self.machines[place],
            &format!("sleep 1; router-hosts status -f json | grep -F '{text}'"),
        );
    }

    /// Lets the device also ask for the address of `name`, and append the last byte of each answer to /tmp/names.
    fn ask_for(&self, name: &str) {
        let script = DEVICE.replace(r"\3who\4test\0\0\20", &format!(r"{name}\0\0\1"));
        self.device
            .run(&script.replace("/tmp/answers", "/tmp/names"));
        until(&self.device, "[ -s /tmp/names ]");
    }

    fn last_bytes(&self) -> String {
        self.device.run("cut -d' ' -f2 /tmp/names | sort -u")
    }
}

/// Waits until a script succeeds, without a new process in the machine for each attempt.
#[track_caller]
fn until(machine: &Machine, script: &str) {
    machine.run(&format!(
        "n=0; until {script}; do [ $((n += 1)) -lt 360 ]; sleep 0.25; done"
    ));
}

fn side_by_side(scenarios: &[(&str, fn())]) {
    Machine::boot().needs(&["keepalived", "nft", "unbound"]);
    thread::scope(|scope| {
        for (name, run) in scenarios {
            thread::Builder::new()
                .name((*name).into())
                .spawn_scoped(scope, run)
                .unwrap();
        }
    });
}

macro_rules! named {
    ($($scenario:ident),* $(,)?) => { &[$((stringify!($scenario), $scenario)),*] };
}

mod changes;
mod evidence;
mod hand_over;
mod outside;
mod upstream;

#[test]
fn the_address_is_on_the_best_machine() {
    side_by_side(named![
        a_restart_of_the_resolver_moves_nothing_and_its_death_does,
        the_last_holder_keeps_the_address_until_a_resolver_returns,
        a_firewall_before_bind_dynamic_leads_to_a_claim,
        bind_interfaces_leads_to_a_claim,
        replies_from_another_address_lead_to_a_claim,
        an_unbound_that_refuses_the_lan_loses_the_address,
        an_outage_of_the_internet_moves_the_address_at_most_once_each_way,
        the_repaired_one_of_two_deaf_machines_gets_the_address,
        a_claim_is_reported_until_the_printed_remedy,
        a_missing_option_is_reported_until_the_printed_remedy,
        machines_that_block_each_other_take_turns_with_one_alarm,
        a_dead_upstream_server_moves_the_address_and_is_reported,
        a_node_that_stops_hands_over_first_also_to_a_failed_hook,
        the_address_follows_the_majority_and_current_names,
    ]);
}

fn a_restart_of_the_resolver_moves_nothing_and_its_death_does() {
    let lan = Lan::started("local-service");
    lan.run(A, RESTART_RESOLVER);
    assert_eq!(lan.settled_moves(), 0);
    lan.run(A, KILL_RESOLVER);
    lan.answers_from(B);
}

fn the_last_holder_keeps_the_address_until_a_resolver_returns() {
    let lan = Lan::started("");
    for place in [B, A] {
        lan.run(place, KILL_RESOLVER);
        until(&lan.machines[place], &has_rank(10));
    }
    lan.run(A, &format!("sleep 6; {HOLDS}"));
    lan.run(B, RESTART_RESOLVER);
    lan.answers_from(B);
    assert_eq!(lan.moves(), 1);
}

#[track_caller]
fn assert_claim(lan: &Lan) -> f64 {
    let gap = lan.answers_from(B);
    until(&lan.machines[B], &has_rank(240));
    lan.moves();
    assert_eq!(lan.settled_moves(), 0);
    gap
}

fn a_firewall_before_bind_dynamic_leads_to_a_claim() {
    let lan = Lan::started("bind-dynamic");
    lan.block(A, QUERIES);
    eprintln!("firewall: longest gap {:.2} s", assert_claim(&lan));
}

fn bind_interfaces_leads_to_a_claim() {
    let lan = Lan::of(&["bind-interfaces", ""]);
    lan.start();
    assert_claim(&lan);
}

fn replies_from_another_address_lead_to_a_claim() {
    let lan = Lan::of(&[""; 2]);
    lan.use_unbound("access-control: 192.168.1.0/24 allow");
    lan.start();
    assert_claim(&lan);
}

fn an_unbound_that_refuses_the_lan_loses_the_address() {
    let lan = Lan::of(&[""; 2]);
    lan.use_unbound("interface-automatic: yes\\naccess-control: 192.168.1.0/24 allow");
    lan.start();
    lan.answers_from(A);
    lan.use_unbound("interface-automatic: yes");
    lan.answers_from(B);
    assert_eq!(lan.settled_moves(), 1);
    lan.run(A, &has_rank(10));
    lan.machines[A].fails("router-hosts vip check 192.168.1.11", &["refuses"]);
}

fn an_outage_of_the_internet_moves_the_address_at_most_once_each_way() {
    let lan = Lan::started("");
    for (signal, rank) in [("STOP", 100), ("CONT", 164)] {
        lan.device
            .run(&format!("kill -{signal} $(cat /run/dnsmasq/dnsmasq.pid)"));
        lan.machines
            .iter()
            .for_each(|it| until(it, &has_rank(rank)));
        assert!(lan.moves() <= 1);
    }
}

fn the_repaired_one_of_two_deaf_machines_gets_the_address() {
    let lan = Lan::started("");
    lan.block(B, QUERIES);
    lan.block(A, QUERIES);
    until(&lan.machines[B], &has_rank(240));
    lan.unblock(A);
    lan.answers_from(A);
    assert_eq!(lan.settled_moves(), 2);
}

fn a_claim_is_reported_until_the_printed_remedy() {
    let lan = Lan::with_nodes(2);
    lan.block(A, QUERIES);
    eprintln!("firewall: longest gap {:.2} s", assert_claim(&lan));
    let both = Vec::from_iter(&lan.machines);
    let claim = Printed::of(
        "VipClaimed",
        "n12 took 192.168.1.53 because it got no answer there from n11",
        &both,
    );
    lan.unblock(A);
    claim.ends_it();
    lan.answers_from(A);
    lan.until_status_has(A, "\"healthy\"");
}

#[test]
fn the_ranks_count_while_no_new_file_can_be_written() {
    Machine::boot().needs(&["keepalived", "nft"]);
    let lan = Lan::started("local-service");
    // This fails each new file, as a full file system does.
    until(&lan.machines[A], "mkdir /run/router-hosts-vip/new");
    lan.run(A, KILL_RESOLVER);
    lan.answers_from(B);

    lan.run(A, RESTART_RESOLVER);
    lan.run(B, KILL_RESOLVER);
    lan.answers_from(A);
    lan.run(A, "test -d /run/router-hosts-vip/new");
}

#[test]
fn a_claim_during_a_slow_reload_ends_by_itself() {
    Machine::boot().needs(&["keepalived", "nft"]);
    let lan = Lan::with_nodes(2);
    // After a write, the holder keeps its rank for four silent rounds. The firewall lets the standby win that race.
    lan.block(A, QUERIES);
    lan.run(
        A,
        "touch /etc/hosts; kill -STOP $(cat /run/dnsmasq/dnsmasq.pid)",
    );
    until(&lan.machines[B], &has_rank(250));
    lan.run(A, "kill -CONT $(cat /run/dnsmasq/dnsmasq.pid)");
    lan.unblock(A);

    // With equal ranks, either machine may keep the address.
    for machine in &lan.machines {
        until(machine, &has_rank(220));
    }
    until(
        &lan.device,
        "dig +short @192.168.1.53 nas.lan | grep -x 10.0.0.49",
    );
    lan.until_status_has(A, "\"healthy\"");
}

fn a_missing_option_is_reported_until_the_printed_remedy() {
    let lan = Lan::with_nodes(2);
    lan.run(A, &format!("{ADD} --prefer"));
    lan.run(B, &format!("{ADD} --ipv6 fd00::53"));
    let both = Vec::from_iter(&lan.machines);
    Printed::of(
        "VipOptions",
        "n11 has no --ipv6 and n12 has --ipv6 fd00::53",
        &both,
    )
    .ends_it();
    until(&lan.machines[A], &has_rank(224));
}

fn machines_that_block_each_other_take_turns_with_one_alarm() {
    let lan = Lan::with_nodes(2);
    lan.device.run(RECEIVER);
    until(&lan.device, "curl -sd '' http://127.0.0.1/");
    lan.run(A, "router-hosts alarm add http://192.168.1.99/ --after 5s");
    lan.block(B, QUERIES_OF_MACHINES);
    lan.block(A, QUERIES_OF_MACHINES);
    lan.answers_from(B);
    lan.until_status_has(
        A,
        "192.168.1.53 does not answer n11: check the firewall and the listening addresses of n12",
    );
    lan.answers_from(A);
    lan.until_status_has(A, "192.168.1.53 does not answer n12");
    assert_eq!(
        (lan.moves(), &*lan.device.run("grep -c VIP /tmp/alarms")),
        (2, "1\n")
    );
}

fn a_dead_upstream_server_moves_the_address_and_is_reported() {
    let lan = Lan::with_nodes(2);
    lan.block(A, UPSTREAM);
    lan.answers_from(B);
    lan.until_status_has(
        A,
        "the resolver of n11 gets no answers from its upstream server: check",
    );
    lan.run(A, &format!("{ADD} --no-upstream-check"));
    until(&lan.machines[A], &has_rank(220));
    lan.until_status_has(A, "\"healthy\"");
}

fn a_node_that_stops_hands_over_first_also_to_a_failed_hook() {
    let lan = Lan::with_nodes(2);
    lan.run(B, "printf '[[hooks.on_success]]\\nname = \"own\"\\ncommand = \"false\"\\n' >>/etc/router-hosts/node.toml");
    lan.run(B, "systemctl restart router-hosts");
    until(&lan.machines[B], "router-hosts host get nas.lan");
    lan.run(B, "router-hosts host add tv.lan 10.0.0.9");
    until(&lan.machines[B], &has_rank(204));
    lan.answers_from(A);
    lan.ask_for(r"\1x\4apps\3lan");
    lan.run(A, "systemctl stop router-hosts");
    lan.answers_from(B);
    assert_eq!(lan.last_bytes(), "3\n");
}

fn the_address_follows_the_majority_and_current_names() {
    let lan = Lan::with_nodes(3);
    until(
        &lan.machines[A],
        "[ $(router-hosts status -f json | grep -c '\"role\": *\"voter\"') = 2 ]",
    );
    lan.run(
        A,
        "router-hosts cluster transfer-leader n13; router-hosts cluster transfer-leader n12",
    );
    lan.run(
        B,
        "kill -KILL $(cat /run/router-hosts.pid); rm /run/router-hosts.pid",
    );
    assert_eq!(lan.settled_moves(), 0, "an election");
    lan.run(B, "systemctl restart router-hosts");
    until(&lan.machines[B], &has_rank(220));

    // C is the worst machine from now on, and still has a vote.
    lan.run(C, KILL_RESOLVER);
    lan.run(A, &format!("{ADD} --prefer"));
    until(&lan.machines[A], &has_rank(224));
    lan.answers_from(A);
    lan.block(A, NODES);
    lan.answers_from(B);

    // A boots into the cut, with an old name.
    lan.run(
        A,
        "systemctl stop router-hosts-vip; systemctl stop router-hosts",
    );
    lan.run(B, "router-hosts host update nas.lan --ip 10.0.0.50");
    until(
        &lan.device,
        "dig +short @192.168.1.53 nas.lan | grep -qx 10.0.0.50",
    );
    lan.ask_for(r"\3nas\3lan");
    lan.moves();
    lan.run(
        A,
        "systemctl restart router-hosts; systemctl restart router-hosts-vip",
    );
    assert_eq!(lan.settled_moves(), 0, "old names");
    lan.unblock(A);
    lan.answers_from(A);
    assert_eq!(lan.last_bytes(), "2\n");

    lan.run(A, &format!("{ADD} --no-prefer"));
    until(&lan.machines[A], &has_rank(220));
    lan.moves();
    [A, B].into_iter().for_each(|place| lan.block(place, NODES));
    lan.machines[..C]
        .iter()
        .for_each(|it| until(it, &has_rank(212)));
    assert!(lan.settled_moves() <= 1, "the loss of the majority");
}
