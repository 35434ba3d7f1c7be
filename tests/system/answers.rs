//! What a device gets from a real resolver: each row of `answers/table.txt`, in each state of the node.
//!
//! The options of OpenWrt and Pi-hole are given to plain dnsmasq. `tests/setup/newest-dnsmasq.sh` builds `dnsmasq-newest`.

mod device;
mod public_domain;
mod router;
mod table;

use std::collections::BTreeMap;
use std::fs;

use test_support::{needs, process};

use crate::support::namespaces::Machine;
use crate::support::wait_for;
use table::Row;

/// The configuration file of Debian has only comments; its service adds this option.
const DEBIAN: &str = "local-service";

/// What `/etc/init.d/dnsmasq` makes of the default `/etc/config/dhcp`.
const OPENWRT: &str = "dhcp-authoritative domain-needed localise-queries expand-hosts bind-dynamic local-service \
    cache-size=1000 edns-packet-max=1232 domain=lan local=/lan/ stop-dns-rebind rebind-localhost-ok bogus-priv \
    server=/bind/ server=/invalid/ server=/local/ server=/localhost/ server=/onion/ server=/test/";

/// What Pi-hole 6.4 generates from its default settings.
const PIHOLE: &str = "localise-queries bogus-priv cache-size=10000 use-stale-cache=3600 domain=lan local=/lan/ \
    local=/home.arpa/ local=/pi.hole/";

/// The options of each dnsmasq: the mocks of `upstream.sh`, a second local domain, and DHCP.
const COMMON: &str = "no-resolv server=127.0.0.1#5353 server=/corp.example.net/127.0.0.1#5354 local=/internal/ \
    dhcp-range=10.0.0.100,10.0.0.200";

/// A lease of dnsmasq, and two of ISC dhcpd.
const LEASES: &str = r#"mkdir -p /var/lib/misc /var/lib/dhcp
echo '0 02:00:00:00:00:01 10.0.0.120 laptop *' >/var/lib/misc/dnsmasq.leases
printf 'lease 10.0.0.121 {\n  ends never;\n  binding state active;\n  client-hostname "phone";\n}\n' >/var/lib/dhcp/dhcpd.leases
printf 'lease 10.0.0.122 {\n  ends never;\n  binding state active;\n  client-hostname "printer";\n}\n' >>/var/lib/dhcp/dhcpd.leases"#;

/// Forwards to the mocks, with rebind protection.
const UNBOUND: &str = r#"rm -rf /etc/unbound
mkdir -p /etc/unbound/unbound.conf.d /var/lib/unbound
chown unbound /var/lib/unbound
cat >/etc/unbound/unbound.conf <<'CONFIG'
include-toplevel: "/etc/unbound/unbound.conf.d/*.conf"
server:
    do-ip6: no
    do-not-query-localhost: no
    private-address: 10.0.0.0/8
forward-zone:
    name: "."
    forward-addr: 127.0.0.1@5353
forward-zone:
    name: "corp.example.net."
    forward-addr: 127.0.0.1@5354
CONFIG
systemctl restart unbound"#;

const INIT: &str =
    "router-hosts cluster init --name attic --address 127.0.0.1:50051 --connect --entries leave";
const NEWEST: &str = "dnsmasq-newest";

#[test]
fn debian() {
    with_dnsmasq("dnsmasq", DEBIAN);
}

#[test]
fn openwrt() {
    with_dnsmasq("dnsmasq", OPENWRT);
}

#[test]
fn pi_hole() {
    with_dnsmasq("dnsmasq", PIHOLE);
}

#[test]
fn debian_with_the_newest_dnsmasq() {
    with_dnsmasq(NEWEST, DEBIAN);
}

#[test]
fn openwrt_with_the_newest_dnsmasq() {
    with_dnsmasq(NEWEST, OPENWRT);
}

#[test]
fn pi_hole_with_the_newest_dnsmasq() {
    with_dnsmasq(NEWEST, PIHOLE);
}

#[test]
fn pi_hole_with_the_newest_dnsmasq_and_dnssec() {
    with_dnsmasq(NEWEST, &format!("{PIHOLE} dnssec"));
}

#[test]
fn unbound() {
    let machine = boot("unbound");
    machine.run(UNBOUND);
    set_up(
        &machine,
        "--zone home.example.com --zone 0.0.10.in-addr.arpa",
    );
    in_each_state(&machine, &table::of_unbound(), "/run/unbound.pid");
}

/// Checks the table with `program` as the machine's dnsmasq. `options` are separated by spaces.
fn with_dnsmasq(program: &str, options: &str) {
    let machine = boot(program);
    if program == NEWEST {
        install_newest(&machine);
    }
    let mut conditions: Vec<_> = options.split(' ').collect();
    let mut lines = format!("{COMMON} {options}").replace(' ', "\n");
    let validates = conditions.contains(&"dnssec");
    if validates {
        let digest = machine.run("dig @127.0.0.1 -p 5353 +short +nosplit . CDS");
        lines += &format!("\ntrust-anchor=.,{}", digest.replace(' ', ","));
    }
    machine.run(&format!(
        "echo '{lines}' >/etc/dnsmasq.conf; systemctl restart dnsmasq"
    ));
    if validates {
        machine.run("dig @127.0.0.1 . SOA | grep 'flags:.* ad[ ;]'");
    }
    let version = machine.run("dnsmasq --version | grep -om1 '2[.][0-9]*' | head -n 1");
    if version.trim()[2..].parse::<u32>().unwrap() >= 92 {
        conditions.push("2.92");
    }
    set_up(&machine, "");
    let rows = table::of_dnsmasq(&conditions);
    in_each_state(&machine, &rows, "/run/dnsmasq/dnsmasq.pid");
}

/// A machine with the upstream servers and the leases, for tests of `resolver`.
fn boot(resolver: &str) -> Machine {
    needs::programs(&["knotd", resolver]);
    let machine = Machine::boot();
    machine.run(include_str!("answers/upstream.sh"));
    machine.run(LEASES);
    machine.until("[ $(dig @127.0.0.1 -p 5353 +short . CDS com SOA net SOA org SOA | grep -c '^[0-9n]') = 4 ]");
    machine
}

/// Mounts the newest dnsmasq over the installed one.
fn install_newest(machine: &Machine) {
    // The machine has its own /tmp, where the program may be.
    let dir = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap();
    let program = process::run(&["sh", "-c", &format!("command -v {NEWEST}")]);
    fs::copy(program.trim(), dir.path().join(NEWEST)).unwrap();
    let dir = dir.path().file_name().unwrap().display();
    machine.run(&format!(
        "cp /run/shared/{dir}/{NEWEST} /run; mount --bind /run/{NEWEST} $(command -v dnsmasq)"
    ));
}

/// The commands of a user, who runs `dns connect` again for the domains of the imported names, but not for a later one.
fn set_up(machine: &Machine, zones: &str) {
    machine.run(INIT);
    machine.run(include_str!("answers/data.sh"));
    machine.run(&format!("router-hosts dns connect --apply {zones}"));
    machine.run("router-hosts record add '*.later.example.com' A 10.0.0.9");
}

/// Sends SIGKILL to the node, and waits for its end.
const KILL: &str = r#"node=$(cat /run/router-hosts.pid)
kill -KILL "$node"
while [ -e "/proc/$node" ]; do sleep 0.05; done"#;

/// Checks all rows in the four states of the node. `pid_file` is that of the resolver.
fn in_each_state(machine: &Machine, rows: &[Row], pid_file: &str) {
    let queries: Vec<_> = rows.iter().map(|row| (row.name, row.kind)).collect();
    for (state, command, runs) in [
        ("running", ":", true),
        ("stopped", "systemctl stop router-hosts", false),
        ("started again", "systemctl restart router-hosts", true),
        ("killed", KILL, false),
    ] {
        let check = || {
            let wrong = |(row, answer): (&Row, String)| {
                let (name, kind) = (row.name, row.kind);
                let right = if runs { row.answer } else { row.down };
                let is_right = right.split('|').any(|it| it == answer)
                    || (right == "?" && answer != device::TIMEOUT);
                (!is_right).then(|| format!("\n{name} {kind}: {answer} instead of {right}"))
            };
            let answers = rows.iter().zip(device::ask(machine, &queries));
            let wrong: String = answers.filter_map(wrong).collect();
            wrong.is_empty().then_some(()).ok_or(wrong)
        };
        machine.run(command);
        // Up to here, only the hooks of the node have reloaded the resolver.
        wait_for(&format!("all answers are right ({state})"), check);
        // The cache could have the answers of the previous state, so SIGHUP empties it. The second pass then gets the
        // cached answers of this state.
        machine.run(&format!("kill -HUP $(cat {pid_file})"));
        for pass in ["empty", "filled"] {
            check().unwrap_or_else(|wrong| panic!("{state}, with the cache {pass}:{wrong}"));
        }
        if state == "running" {
            check_causes(machine, rows);
        }
        if runs {
            // A name fails no path, and no health check. This cause concerns no data of the cluster.
            let mut causes = rows.iter().filter_map(|row| row.cause);
            let is_right = causes.all(|cause| cause == "NO_TARGET");
            let cell = if is_right { "right" } else { "differs" };
            machine.until(&format!(
                "router-hosts status -f table | tee /dev/stderr | grep -E '  {cell}( |$)' && router-hosts health"
            ));
            until_differences_match(machine, rows);
        }
    }
}

/// Waits until the status lists gone.lan, and no name for which the table has no cause.
fn until_differences_match(machine: &Machine, rows: &[Row]) {
    let has_cause = |name: &&str| {
        let asked = name.replace('*', "x");
        rows.iter()
            .any(|row| row.name == asked && row.cause.is_some())
    };
    wait_for("only names with a cause differ", || {
        let status = machine.json("router-hosts status -f json | cat");
        let resolver = &status["nodes"][0]["resolver"];
        let differences = resolver["differences"].as_array().into_iter().flatten();
        let names = Vec::from_iter(differences.filter_map(|one| one["name"].as_str()));
        if resolver["path"].is_null() && names.contains(&"gone.lan") && names.iter().all(has_cause)
        {
            return Ok(());
        }
        Err(resolver.to_string())
    });
}

/// Checks that `explain` prints the cause of the table for each name of the cluster, and otherwise none.
fn check_causes(machine: &Machine, rows: &[Row]) {
    let mut causes = BTreeMap::new();
    for row in rows.iter().filter(|row| row.is_known) {
        let cause: &mut Option<_> = causes.entry(row.name).or_default();
        *cause = cause.or(row.cause);
    }
    let wrong = |(name, cause)| {
        let explained = machine.json(&format!("router-hosts explain {name} -f json"));
        let node = &explained["nodes"][0];
        let is_compared = node["not_compared"].is_null() && node["comparison"]["name"] == name;
        let is_right = is_compared && node["comparison"]["cause"].as_str() == cause;
        (!is_right).then(|| {
            format!(
                "\n{name} must have the cause {cause:?}: {}",
                node["comparison"]
            )
        })
    };
    let wrong: String = causes.into_iter().filter_map(wrong).collect();
    assert!(wrong.is_empty(), "{wrong}");
}
