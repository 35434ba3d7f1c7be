//! A cluster follows the own entries of real resolvers: A and B are followed, and C is blank.

mod changed_answers;
mod job;
mod large;
mod lines;
mod moving;
mod other_resolvers;
mod pi_holes;
mod read_only;
mod released;
pub(crate) mod resolver;
mod setup;
mod two_sources;
mod way_back;

use crate::support::namespaces::Machine;
use crate::support::{Switch, wait_for};
use resolver::{Resolver, with_each_resolver};

const A: &str = "host-record=nas.lan,10.0.0.7 cname=files.lan,nas.lan address=/apps.lan/10.0.0.9";

#[test]
fn a_changed_address_arrives_while_the_files_keep_changing_but_only_once_it_is_answered() {
    let switch = Switch::boot();
    let a = with_dnsmasq(&switch, "a", 11);
    a.run("mkdir /etc/names; echo 10.0.0.7 nas.lan >/etc/names/nas");
    deploy(&a, "addn-hosts=/etc/names");
    form(&a, &[]);
    a.run("router-hosts dns follow --entries read-only");

    // No two readings are equal. The cluster takes none of these entries, so no hook reloads dnsmasq.
    a.run(
        "(n=0; while n=$((n + 1)); do echo 127.0.0.1 dev$n.lan >/etc/names/dev; sleep 0.3; done) >/dev/null 2>&1 &",
    );
    until_problem(&a, "FOLLOW_UNSUPPORTED", "/etc/names/dev");
    a.run("echo 10.0.0.8 nas.lan >/etc/new; mv /etc/new /etc/names/nas");
    until_problem(&a, "FOLLOW_WAITING", "nas.lan");
    a.run("router-hosts host get nas.lan | grep 10.0.0.7; systemctl restart dnsmasq");
    a.until("router-hosts host get nas.lan | grep 10.0.0.8");
}

#[test]
fn each_edit_of_dnsmasq_reaches_the_other_resolver_also_after_a_lost_quorum() {
    let switch = Switch::boot();
    let a = with_dnsmasq(&switch, "a", 11);
    a.run("echo 10.0.0.6 printer.lan >>/etc/hosts; mkdir -p /var/lib/misc");
    let dhcp = "dhcp-range=192.168.1.100,192.168.1.150";
    let lease = "dhcp-host=00:00:5e:00:53:01,192.168.1.20,tv";
    deploy(&a, &format!("{A} {dhcp} {lease}"));
    let c = with_dnsmasq(&switch, "c", 13);
    let voter = with_dnsmasq(&switch, "voter", 14);
    form(&a, &[&c, &voter]);
    let files = "cat /etc/dnsmasq.d/home.conf; grep -n printer /etc/hosts";
    let before = a.run(files);

    follow(&a);
    let names = "nas.lan files.lan wiki.apps.lan printer.lan tv.lan";
    until_addresses(
        &c,
        names,
        "10.0.0.7 10.0.0.7 10.0.0.9 10.0.0.6 192.168.1.20",
    );
    assert_eq!(
        addresses(&a, "nas.lan files.lan wiki.apps.lan"),
        "10.0.0.7 10.0.0.7 10.0.0.9"
    );
    assert_eq!(a.run(files), before);
    assert_eq!(commits(&a, "a"), 1);
    a.run("router-hosts host get tv.lan | grep 00:00:5e:00:53:01");
    a.fails(
        "router-hosts host update nas.lan --ip 10.0.0.1",
        &["the resolver on a"],
    );

    a.run("router-hosts record add backup.lan CNAME nas.lan");
    for machine in [&a, &c] {
        until_addresses(machine, "backup.lan", "10.0.0.7");
    }

    // A change, a new name, a rename and a deletion.
    let edited = "host-record=nas.lan,10.0.0.8 cname=share.lan,nas.lan address=/apps.lan/10.0.0.10";
    deploy(
        &a,
        &format!("{edited} {dhcp} {}", lease.replace(".20", ".21")),
    );
    let names = "nas.lan files.lan share.lan wiki.apps.lan backup.lan tv.lan";
    until_addresses(
        &c,
        names,
        "10.0.0.8 10.0.0.8 10.0.0.10 10.0.0.8 192.168.1.21",
    );
    a.run(
        "systemctl stop router-hosts; sed -i /printer/d /etc/hosts; systemctl restart router-hosts",
    );
    until_addresses(&c, "printer.lan", "");
    assert_eq!(commits(&a, "a"), 3);

    end_quorum(&a, [&c, &voter]);
    deploy(&a, "host-record=nas.lan,10.0.0.18");
    let names = "nas.lan share.lan wiki.apps.lan tv.lan";
    until_addresses(&a, names, "10.0.0.18");
    until_problem(&a, "FOLLOW_WAITING", "the resolver on a");
    c.run("systemctl restart router-hosts");
    until_addresses(&c, names, "10.0.0.18");
}

#[test]
fn a_waiting_edit_in_a_pair_arrives_after_the_confirmation() {
    let switch = Switch::boot();
    let [a, b] = [("a", 11), ("b", 12)].map(|(name, number)| with_dnsmasq(&switch, name, number));
    deploy(&a, "host-record=nas.lan,10.0.0.7");
    form(&a, &[&b]);
    follow(&a);
    until_addresses(&b, "nas.lan", "10.0.0.7");
    a.until("router-hosts status -f json | grep -c other_of_pair | grep -x 2");

    b.run("systemctl stop router-hosts");
    a.until("router-hosts status -f table | grep 'no quorum'");
    deploy(&a, "host-record=nas.lan,10.0.0.8");
    until_problem(&a, "FOLLOW_WAITING", "`router-hosts cluster continue`");
    a.run("router-hosts cluster continue --yes");
    a.until("router-hosts host get nas.lan | grep 10.0.0.8");
    b.run("systemctl restart router-hosts");
    until_addresses(&b, "nas.lan", "10.0.0.8");
}

#[test]
fn without_a_quorum_a_wildcard_answers_for_a_deleted_entry() {
    let switch = Switch::boot();
    let [a, b, c] =
        [("a", 11), ("b", 12), ("c", 13)].map(|(name, number)| with_dnsmasq(&switch, name, number));
    let hosts = "host-record=wiki.apps.lan,10.0.0.5 host-record=git.lab.lan,10.0.0.6";
    deploy(&a, &format!("{A} {hosts}"));
    form(&a, &[&b, &c]);
    follow(&a);
    a.run("router-hosts record add '*.lab.lan' A 10.0.0.10");
    let names = "wiki.apps.lan git.lab.lan other.lab.lan";
    a.until("router-hosts host get git.lab.lan");
    until_addresses(&a, names, "10.0.0.5 10.0.0.6 10.0.0.10");

    end_quorum(&a, [&b, &c]);
    // An answer from before the node has read the edit would stay in the cache for its TTL.
    deploy(&a, &format!("{A} cache-size=0"));
    until_addresses(&a, names, "10.0.0.9 10.0.0.10 10.0.0.10");
    a.until("dig +tcp +short @127.0.0.1 git.lab.lan | grep -x 10.0.0.10");
}

with_each_resolver!(the_status_says_what_stays_local_and_why_nothing_is_deleted);

fn the_status_says_what_stays_local_and_why_nothing_is_deleted(resolver: Resolver) {
    let switch = Switch::boot();
    let a = resolver.machine(&switch, "a", 11);
    let twenty = |domain: &str| -> String {
        let line = |number| format!("host-record=h{number}.{domain},10.0.1.{number} ");
        (1..=20).map(line).collect()
    };
    let rows = "router-hosts export | grep -c 10.0.1.";
    form(&a, &[]);
    a.run("router-hosts host add nas.lan 10.0.0.1; router-hosts record add www.lan TXT note");
    let (include, included) = match resolver {
        Resolver::Dnsmasq => ("addn-hosts", "10.0.0.30 radio.lan"),
        Resolver::Unbound => ("conf-file", r#"local-data: "radio.lan A 10.0.0.30""#),
    };
    a.run(&format!("echo '{included}' >/etc/more"));
    let odd = "host-record=nas.lan,10.0.0.7 cname=www.lan,phone.lan cname=blog.lan,example.com";
    resolver.deploy(&a, &format!("{odd} {include}=/etc/more {}", twenty("lan")));
    follow(&a);
    until_problem(
        &a,
        "FOLLOW_OUTDATED",
        &format!("nas.lan ({})", resolver.place(1)),
    );
    if resolver == Resolver::Dnsmasq {
        until_problem(
            &a,
            "FOLLOW_UNSUPPORTED",
            "www.lan (/etc/dnsmasq.d/home.conf:2)",
        );
        until_problem(
            &a,
            "FOLLOW_CNAME_LOCAL",
            "blog.lan (/etc/dnsmasq.d/home.conf:3)",
        );
    } else {
        // Unbound's CNAMEs give no row unless their target is a host of the same files.
        until_problem(&a, "FOLLOW_UNSUPPORTED", "home.conf:3) and 1 more");
    }
    a.until(&format!("{rows} | grep -x 20"));
    a.run("router-hosts host get nas.lan | grep 10.0.0.1");

    a.run("mv /etc/more /etc/less");
    until_problem(&a, "FOLLOW_INCOMPLETE", "/etc/more: it is missing");
    if resolver == Resolver::Dnsmasq {
        a.run("echo host-record=early.lan,10.0.0.31 >/etc/dnsmasq.d/home.conf");
        until_problem(&a, "FOLLOW_NOT_LOADED", "/etc/dnsmasq.d/home.conf");
    }
    resolver.deploy(&a, "host-record=early.lan,10.0.0.31");
    until_problem(&a, "FOLLOW_DELETION_HELD", "has lost 20 entries");
    resolver.deploy(&a, "");
    until_problem(&a, "FOLLOW_DELETION_HELD", "has lost 21 entries");
    assert_eq!(commits(&a, "a"), 1);

    resolver.deploy(&a, &twenty("home"));
    a.until("router-hosts export | grep -c 'h[0-9]*.home' | grep -x 20");
    assert_eq!(a.run(rows), "20\n");

    // Switched off, the names stay as ordinary hosts.
    a.run("sed -i '/^follow\\./d' /etc/router-hosts/node.toml; systemctl restart router-hosts");
    a.until("router-hosts host update h1.home --ip 10.0.1.100");
    assert_eq!(a.run(rows), "20\n");
}

#[test]
fn block_lists_are_not_followed_and_are_not_read_at_each_look() {
    let switch = Switch::boot();
    let a = with_dnsmasq(&switch, "a", 11);
    a.run(
        "seq -f '0.0.0.0 ad%.0f.test' 100000 >/etc/blocked; echo 10.0.0.30 radio.lan >>/etc/blocked
        seq -f 'address=/ad%.0f.example/#' 100000 >/etc/dnsmasq.d/blocked.conf",
    );
    deploy(&a, "addn-hosts=/etc/blocked");
    form(&a, &[]);
    follow(&a);
    a.until("router-hosts host get radio.lan");
    assert_eq!(
        a.json("router-hosts host list -f json")
            .as_array()
            .unwrap()
            .len(),
        1
    );

    // A deletion takes several looks at all files.
    a.run("echo 10.0.0.31 tv.lan >>/etc/hosts");
    a.until("router-hosts host get tv.lan");
    let before = bytes_read(&a);
    a.run("sed -i /tv.lan/d /etc/hosts");
    a.until("router-hosts host list -f json | grep -c tv.lan | grep -x 0");
    let bytes = bytes_read(&a) - before;
    assert!(bytes < 8_000_000, "{bytes}");
    assert_eq!(commits(&a, "a"), 3);
}

#[test]
fn a_boot_with_a_generated_hosts_file_deletes_no_name_and_an_undo_lasts() {
    let switch = Switch::boot();
    let a = with_dnsmasq(&switch, "a", 11);
    form(&a, &[]);
    let template = "/etc/cloud/templates/hosts.debian.tmpl";
    a.run(&format!(
        "mkdir -p /etc/cloud/templates
        printf '%s\n' '# manage_etc_hosts' '10.0.0.8 tv.lan' '10.0.0.9 pc.lan' | tee {template} >>/etc/hosts
        echo 10.0.0.7 nas.lan >>/etc/hosts; systemctl restart dnsmasq"
    ));
    a.run("router-hosts dns follow --entries read-only");

    a.run(&format!(
        "systemctl stop router-hosts; sed -i /pc.lan/d {template}; cat {template} >/etc/hosts
        systemctl restart dnsmasq; systemctl restart router-hosts"
    ));
    a.until("router-hosts host list -f json >/run/hosts; grep -c pc.lan /run/hosts | grep -x 0 && grep tv.lan /run/hosts");
    until_addresses(&a, "nas.lan tv.lan", "10.0.0.7 10.0.0.8");

    a.run("sed -i /tv.lan/d /etc/hosts; systemctl restart dnsmasq");
    a.until("router-hosts host list -f json >/run/hosts; grep -c tv.lan /run/hosts | grep -x 0 && grep nas.lan /run/hosts");
    let log = a.json("router-hosts log -f json");
    let changes = log.as_array().unwrap().iter();
    let deletion = changes
        .filter(|change| change.to_string().contains("tv.lan"))
        .filter_map(|change| change["revision"].as_u64())
        .max()
        .unwrap();
    a.run(&format!("router-hosts undo {deletion}"));
    until_addresses(&a, "tv.lan", "10.0.0.8");

    // A file from another machine lacks the comment of cloud-init, and the boot replaces it all the same.
    a.run("echo 10.0.0.6 octo.lan >/etc/hosts; systemctl restart dnsmasq");
    a.until("router-hosts host get octo.lan -f json | grep resolver=");
    a.run(&format!(
        "systemctl stop router-hosts; cat {template} >/etc/hosts
        systemctl restart dnsmasq; systemctl restart router-hosts"
    ));
    a.until("router-hosts host get octo.lan -f json >/run/host && ! grep resolver= /run/host");
    until_addresses(&a, "octo.lan", "10.0.0.6");
}

#[test]
fn a_replacement_prints_the_command_that_follows_again() {
    let switch = Switch::boot();
    let a = with_dnsmasq(&switch, "a", 11);
    deploy(&a, A);
    let c = with_dnsmasq(&switch, "c", 13);
    form(&c, &[&a]);
    a.run("router-hosts dns follow --entries read-only");

    until_two_machines(&c);
    let new = with_dnsmasq(&switch, "new", 12);
    let invited = c.json("router-hosts invite --replaces a -f json");
    let token = invited["token"].as_str().unwrap();
    let printed = new.run(&format!(
        "router-hosts join {token} --name new --address 192.168.1.12 --connect --entries leave -f table 2>&1"
    ));
    assert!(
        printed.contains("following has ended with the old machine a")
            && printed.contains("router-hosts dns follow\n"),
        "{printed}"
    );

    deploy(&new, A);
    new.run("router-hosts dns follow --entries read-only");
    deploy(&new, "host-record=nas.lan,10.0.0.8");
    until_addresses(&c, "nas.lan files.lan", "10.0.0.8");
}

/// Waits until the cluster remembers what its two machines have.
#[track_caller]
pub(crate) fn until_two_machines(machine: &Machine) {
    machine.until("router-hosts status -f json | grep -o replaced_by | wc -l | grep -x 2");
}

/// The bytes that the node has read since its start.
fn bytes_read(machine: &Machine) -> u64 {
    let script = "awk '/^rchar/ { print $2 }' /proc/$(cat /run/router-hosts.pid)/io";
    machine.run(script).trim().parse().unwrap()
}

fn machine(switch: &Switch, name: &str, number: u8) -> Machine {
    let machine = switch.add_machine(number);
    machine.run(&format!(
        "hostname {name}; echo 192.168.1.{number} >/run/address"
    ));
    machine
}

fn with_dnsmasq(switch: &Switch, name: &str, number: u8) -> Machine {
    let machine = machine(switch, name, number);
    machine.run("printf '%s\n' no-resolv domain=lan local=/lan/ expand-hosts >/etc/dnsmasq.conf; systemctl restart dnsmasq");
    machine
}

/// Replaces the user's file with these options, and restarts dnsmasq.
fn deploy(machine: &Machine, options: &str) {
    machine.run(&format!(
        "printf '%s\n' {options} >/etc/dnsmasq.d/home.conf; systemctl restart dnsmasq"
    ));
}

/// Forms a cluster, and connects the resolvers.
fn form(first: &Machine, others: &[&Machine]) {
    let place = "--name $(hostname) --address $(cat /run/address) --connect --entries leave";
    first.run(&format!("router-hosts cluster init {place}"));
    for other in others {
        let invited = first.json("router-hosts cluster invite -f json");
        let token = invited["token"].as_str().unwrap();
        other.run(&format!("router-hosts cluster join {token} {place}"));
    }
}

/// Stops the two `others` of three nodes.
fn end_quorum(machine: &Machine, others: [&Machine; 2]) {
    machine.until(
        "router-hosts status -f json >/run/status || true; grep -c learner /run/status | grep -x 0",
    );
    for other in others {
        other.run("systemctl stop router-hosts");
    }
    machine.until("router-hosts status -f table | grep -i 'no quorum'");
}

fn follow(machine: &Machine) {
    machine.run("sed -i '1i follow.resolver = true' /etc/router-hosts/node.toml; systemctl restart router-hosts");
    machine.until("router-hosts host list");
}

/// The number of changes in the history whose author is the resolver on `node`.
pub(crate) fn commits(machine: &Machine, node: &str) -> usize {
    let log = machine.json("router-hosts log -f json");
    let author = format!("\"admin:resolver.{node}\"");
    let changes = log.as_array().unwrap().iter();
    changes
        .filter(|change| change.to_string().contains(&author))
        .count()
}

/// The addresses that the resolver of `machine` gives `names`, separated by spaces.
fn addresses(machine: &Machine, names: &str) -> String {
    // dig ends with status 9 while the resolver restarts.
    let answers = machine.run(&format!(
        "dig @127.0.0.1 +short +time=2 {names} || [ $? = 9 ]"
    ));
    let lines = answers.lines().filter(|line| !line.ends_with('.'));
    lines.collect::<Vec<_>>().join(" ")
}

#[track_caller]
fn until_addresses(machine: &Machine, names: &str, expected: &str) {
    wait_for(&format!("{names} resolve to {expected}"), || {
        let found = addresses(machine, names);
        (found == expected).then_some(()).ok_or(found)
    });
}

/// The problems of the status, which exits with an error unless the cluster is healthy.
fn problems(machine: &Machine) -> Vec<serde_json::Value> {
    let status = machine.json("router-hosts status -f json || true");
    status["problems"].as_array().cloned().unwrap_or_default()
}

#[track_caller]
pub(crate) fn until_problem(machine: &Machine, code: &str, words: &str) {
    wait_for(&format!("the status has {code} with {words}"), || {
        let all = problems(machine);
        let mut with_code = all.iter().filter(|problem| problem["code"] == code);
        let is_found = with_code.any(|problem| problem.to_string().contains(words));
        is_found.then_some(()).ok_or(format!("{all:?}"))
    });
}

#[track_caller]
pub(crate) fn until_no_problem(machine: &Machine, code: &str) {
    wait_for(&format!("the status has no {code}"), || {
        let all = problems(machine);
        let is_gone = all.iter().all(|problem| problem["code"] != code);
        is_gone.then_some(()).ok_or(format!("{all:?}"))
    });
}
