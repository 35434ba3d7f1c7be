//! The lines that a dnsmasq needs for wildcards stay current, and in a read-only resolver the status names them.

use super::job::allow_edits;
use super::resolver::Resolver;
use super::{
    addresses, deploy, form, machine, problems, until_addresses, until_no_problem, until_problem,
    with_dnsmasq,
};
use crate::dns_connect::{OPENWRT, pihole};
use crate::remedies::Printed;
use crate::support::Switch;
use crate::support::namespaces::Machine;
use std::time::{Duration, Instant};

const OWN: &str = "host-record=nas.lan,10.0.0.7";
const LINES: &str = "/etc/dnsmasq.d/router-hosts-connect.conf";

#[test]
fn without_the_job_the_status_names_each_stale_line_and_its_remedy_ends_that() {
    let switch = Switch::boot();
    let a = with_dnsmasq(&switch, "a", 11);
    form(&a, &[]);
    a.run("router-hosts dns follow --entries read-only; router-hosts record add '*.dev.lan' A 10.0.0.9");
    Printed::of(
        "StepMissing",
        "no current fallback line for *.dev.lan",
        &[&a],
    )
    .ends_it();

    a.run("router-hosts record delete '*.dev.lan' A 10.0.0.9");
    Printed::of("StepMissing", "outdated fallback line for *.dev.lan", &[&a]).ends_it();
    answers_a_wildcard_that_is_typed_without_the_node(&a);
}

#[test]
fn a_deleted_wildcard_leaves_no_line_that_hides_the_next_entry() {
    let switch = Switch::boot();
    let a = with_dnsmasq(&switch, "a", 11);
    deploy(&a, &format!("{OWN} stop-dns-rebind"));
    form(&a, &[]);
    allow_edits(&a, "nas.lan");
    let connected = a.run(&format!("cat {LINES}"));

    adds_a_public_wildcard(&a);
    a.run("router-hosts record add '*.dev.lan' A 10.0.0.9");
    a.until(&format!("grep -F '*.dev.lan' {LINES}"));
    a.run(
        "router-hosts record delete '*.dev.lan' A 10.0.0.9
        router-hosts record delete '*.home.example.org' A 10.0.0.41",
    );
    a.until(&format!(
        "[ \"$(cat {LINES})\" = \"$(cat <<'END'\n{connected}END\n)\" ]"
    ));
    a.until_job_rests();
    answers_a_wildcard_that_is_typed_without_the_node(&a);
}

#[test]
fn a_line_that_is_due_without_a_quorum_needs_no_command() {
    let switch = Switch::boot();
    let a = with_dnsmasq(&switch, "a", 11);
    let b = with_dnsmasq(&switch, "b", 12);
    deploy(&a, OWN);
    form(&a, &[&b]);
    allow_edits(&a, "nas.lan");
    a.until("router-hosts status -f json | grep -c learner | grep -x 0");

    a.pause_job();
    a.run("router-hosts record add '*.dev.lan' A 10.0.0.9");
    b.run("systemctl stop router-hosts");
    a.until("router-hosts status -f table | grep -i 'no quorum'");
    a.resume_job();
    // The job makes a round at each start.
    a.run("rm /etc/router-hosts/edits.json; systemctl restart router-hosts-root");
    a.until(r#"grep '"leaves_lines":false' /etc/router-hosts/edits.json"#);
    a.run(&format!("! grep dev.lan {LINES}"));

    b.run("systemctl restart router-hosts");
    a.until(&format!("grep -F '*.dev.lan' {LINES}"));
}

#[test]
fn openwrt_gets_the_exemption_and_the_line_of_a_new_wildcard() {
    let switch = Switch::boot();
    let a = machine(&switch, "a", 11);
    a.run(OPENWRT);
    a.run(
        "printf '%s\n' 'config dnsmasq' 'config domain' 'option ip 192.168.1.8' 'option name nas.home' >/etc/config/dhcp
        echo no-resolv >/etc/dnsmasq.conf; /etc/init.d/dnsmasq restart",
    );
    form(&a, &[]);
    allow_edits(&a, "nas.home");

    adds_a_public_wildcard(&a);
    a.run("grep -x /home.example.org/ /run/rebind_domain");
    answers_without_the_node(&a);
    a.run("router-hosts dns connect --undo; ! grep -r example.org /run/rebind_domain /run/address_list /var/etc /etc/config");
}

#[test]
fn pi_hole_gets_the_line_of_a_new_wildcard() {
    let switch = Switch::boot();
    let a = machine(&switch, "a", 11);
    pihole::install(
        &a,
        &format!(r#"pihole-FTL --config misc.dnsmasq_lines '["{OWN}"]'"#),
    );
    form(&a, &[]);
    allow_edits(&a, "nas.lan");

    adds_a_public_wildcard(&a);
    a.until("grep -F '*.home.example.org' /etc/pihole/lines.router-hosts");
    answers_without_the_node(&a);
    a.run("router-hosts dns connect --undo; test ! -e /etc/pihole/lines.router-hosts");
}

#[test]
fn a_validating_pi_hole_gets_the_trust_anchor_of_a_new_domain() {
    let switch = Switch::boot();
    let a = machine(&switch, "a", 11);
    let own = format!(r#"pihole-FTL --config misc.dnsmasq_lines '["{OWN}"]'"#);
    pihole::install(&a, &format!("{own}; pihole-FTL --config dns.dnssec true"));
    form(&a, &[]);
    allow_edits(&a, "nas.lan");

    changes_without_a_command(&a, "record add note.home TXT hello");
    a.run("grep -x trust-anchor=home /etc/pihole/lines.router-hosts");
    a.until("dig @127.0.0.1 +short note.home TXT | grep hello");
    a.run("router-hosts dns connect -f table | grep 'No step is missing'");
}

#[test]
fn unbound_gets_a_zone_for_a_private_name_that_local_data_cannot_hold() {
    let switch = Switch::boot();
    let a = Resolver::Unbound.machine(&switch, "a", 11);
    // Beside this zone of the user, connecting opens no port.
    Resolver::Unbound.deploy(&a, &format!("local=/lan/ {OWN}"));
    form(&a, &[]);
    allow_edits(&a, "nas.lan");
    a.run("router-hosts host add apps.lan 10.0.0.8 --wait");

    changes_without_a_command(&a, "record add '*.apps.lan' A 10.0.0.9");
    let names = "apps.lan wiki.apps.lan nas.lan";
    until_addresses(&a, names, "10.0.0.8 10.0.0.9 10.0.0.7");
    a.until_job_rests();
    a.run("router-hosts record add www.internal CNAME nowhere.example.org");
    a.until("dig @127.0.0.1 +short www.internal CNAME | grep nowhere");

    // A zone for these would compete with that of the user, or hide public names.
    a.until_job_rests();
    a.run(
        "router-hosts record add www.lan CNAME nowhere.example.org
        router-hosts record add www.example.com CNAME nowhere.example.org",
    );
    a.until(r#"grep -F '"left_domains":["lan"]' /etc/router-hosts/edits.json"#);
    until_problem(&a, "NAMES_DIFFER", "--zone example.com");
    a.run(r#"grep -Fx 'zones = ["apps.lan", "internal"]' /etc/router-hosts/node.toml"#);
}

#[test]
fn a_zone_with_which_the_node_does_not_start_is_taken_back() {
    let switch = Switch::boot();
    let a = Resolver::Unbound.machine(&switch, "a", 11);
    Resolver::Unbound.deploy(&a, OWN);
    form(&a, &[]);
    allow_edits(&a, "nas.lan");
    let files =
        "cat /etc/router-hosts/node.toml /etc/unbound/unbound.conf.d/router-hosts-connect.conf";
    let connected = a.run(files);

    a.run(
        r#"echo '"internal"' >/run/router-hosts-rejects
        router-hosts record add www.internal CNAME nowhere.example.org"#,
    );
    a.until(r#"grep '"leaves_lines":true' /etc/router-hosts/edits.json"#);
    assert_eq!(a.run(files), connected);
    assert_eq!(addresses(&a, "nas.lan"), "10.0.0.7");
}

#[test]
fn the_lines_wait_for_a_hung_resolver_and_a_job_that_restarts_it_is_not_absent() {
    let switch = Switch::boot();
    let a = with_dnsmasq(&switch, "a", 11);
    deploy(&a, OWN);
    form(&a, &[]);
    allow_edits(&a, "nas.lan");

    a.run(
        "kill -STOP $(cat /run/dnsmasq/dnsmasq.pid)
        router-hosts record add '*.dev.lan' A 10.0.0.9",
    );
    a.until("grep 'does not answer' /etc/router-hosts/edits.json");
    a.run(&format!("! grep dev.lan {LINES}"));

    // The service manager kills it only after 60 s.
    a.run("router-hosts host update nas.lan --ip 10.0.0.17 --move");
    a.until("grep 'to enable it' /etc/dnsmasq.d/home.conf");
    a.run("router-hosts record add '*.web.lan' A 10.0.0.9");
    let begun = Instant::now();
    while begun.elapsed() < Duration::from_secs(35) {
        let all = format!("{:?}", problems(&a));
        assert!(!all.contains("fallback line"), "{all}");
        assert!(!all.contains("does not respond"), "{all}");
    }
    a.run("kill -CONT $(cat /run/dnsmasq/dnsmasq.pid)");
    a.until(&format!("grep web.lan {LINES}"));
}

/// Version 0.8 has left the line of a migrated wildcard active, as an import does.
#[test]
fn a_line_that_has_stayed_is_named_before_a_rename_and_disabled_by_it() {
    let switch = Switch::boot();
    let a = with_dnsmasq(&switch, "a", 11);
    deploy(&a, "address=/apps.lan/10.0.0.9");
    form(&a, &[]);
    a.run("router-hosts import /etc/dnsmasq.d/home.conf");
    until_problem(
        &a,
        "FOLLOW_REPEATED",
        "*.apps.lan (/etc/dnsmasq.d/home.conf:1)",
    );

    allow_edits(&a, "apps.lan");
    until_no_problem(&a, "FOLLOW_REPEATED");
    a.run(
        "router-hosts host update apps.lan --ip 10.0.0.19 --move
        router-hosts host rename apps.lan web.lan",
    );
    until_addresses(&a, "apps.lan web.lan", "10.0.0.19");
}

#[test]
fn a_new_record_says_whether_it_needs_the_node() {
    let switch = Switch::boot();
    let a = with_dnsmasq(&switch, "a", 11);
    deploy(
        &a,
        &format!("{OWN} address=/home.example.com/10.0.0.20 address=/apps.lan/10.0.0.9"),
    );
    form(&a, &[]);
    a.run("router-hosts dns follow --entries read-only");

    for (record, needs_node) in [
        ("'*.web.lan' CNAME nas.lan", true),
        ("note.lan TXT a", true),
        ("files.lan CNAME nas.lan", false),
    ] {
        let printed = a.run(&format!("router-hosts record add {record} -f json"));
        let is_warned = printed.contains("only while router-hosts runs");
        assert_eq!(is_warned, needs_node, "{printed}");
    }
}

/// Adds a wildcard outside the zones, and waits until it is answered.
#[track_caller]
fn adds_a_public_wildcard(machine: &Machine) {
    changes_without_a_command(machine, "record add '*.home.example.org' A 10.0.0.41");
    until_addresses(machine, "app.home.example.org", "10.0.0.41");
}

/// Makes the `change`, and waits for the restart. Nothing may ask for a command meanwhile.
#[track_caller]
fn changes_without_a_command(machine: &Machine, change: &str) {
    let added = machine.run(&format!("router-hosts {change} -f table 2>&1"));
    assert!(!added.contains("dns connect"), "{added}");
    crate::support::wait_for("the job has restarted the resolver", || {
        let all = format!("{:?}", problems(machine));
        assert!(!all.contains("dns connect"), "{all}");
        (!machine.restarts().is_empty()).then_some(()).ok_or(all)
    });
}

#[track_caller]
fn answers_without_the_node(machine: &Machine) {
    machine.until("grep -F '*a.home.example.org' /etc/dnsmasq.router-hosts");
    machine.run("systemctl stop router-hosts");
    until_addresses(machine, "other.home.example.org", "10.0.0.41");
}

#[track_caller]
fn answers_a_wildcard_that_is_typed_without_the_node(machine: &Machine) {
    machine.until("! grep -F dev.lan /etc/dnsmasq.router-hosts");
    machine.run("systemctl stop router-hosts");
    deploy(machine, "address=/dev.lan/10.0.0.30");
    assert_eq!(addresses(machine, "wiki.dev.lan"), "10.0.0.30");
}
