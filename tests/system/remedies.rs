//! Causes each problem that has a command, runs the command as the status prints it, and sees the problem end.
//!
//! Each call of [`Printed::of`] is a row of this table. A test in `monitoring` demands one for each such problem.

use std::collections::BTreeSet;
use std::thread;
use test_support::script;

use serde_json::Value;

use crate::support::namespaces::Machine;
use crate::support::{Switch, wait_for};

/// The command that the status prints for a problem.
pub(crate) struct Printed<'a> {
    cause: &'static str,
    words: &'static str,
    command: String,
    /// The machine that the remedy names.
    machine: &'a Machine,
}

impl<'a> Printed<'a> {
    /// Waits until the first of the `machines` has a command for the problem with these `words`.
    #[track_caller]
    pub(crate) fn of(cause: &'static str, words: &'static str, machines: &[&'a Machine]) -> Self {
        let remedy = wait_for(cause, || {
            let all = problems(machines[0]);
            let mut found = all
                .iter()
                .filter(|it| it["fact"].to_string().contains(words));
            let found = found.find(|it| it["remedy"]["kind"] == "run");
            found
                .map(|it| it["remedy"].clone())
                .ok_or(format!("{all:#?}"))
        });
        let command = remedy["command"].as_str().unwrap().to_owned();
        let table = machines[0].run("router-hosts status -f table || true");
        assert!(table.lines().any(|line| line.trim() == command), "{table}");
        let is_named = |it: &&&Machine| {
            machines.len() == 1 || remedy["node"] == it.run("cat /proc/sys/kernel/hostname").trim()
        };
        let machine = machines.iter().find(is_named).unwrap();
        Self {
            cause,
            words,
            command,
            machine,
        }
    }

    /// Agrees to the question of the command.
    fn confirmed(mut self) -> Self {
        self.command += " --yes";
        self
    }

    /// Runs the command, and waits until the problem is over. Returns the output.
    #[track_caller]
    pub(crate) fn ends_it(self) -> String {
        let Self {
            cause,
            words,
            command,
            machine,
        } = self;
        let before = match cause {
            "NoMajority" => possessions(machine, "--consistency local"),
            _ => possessions(machine, ""),
        };
        // The real sudo would not look into /run/tools.
        let output = machine.run(&format!("sudo() {{ \"$@\"; }}; {command}"));
        wait_for(&format!("the end of {cause} after `{command}`"), || {
            let all = problems(machine);
            // Without a majority, the status hides other problems.
            let is_open = |it: &Value| {
                [words, "election", "changed"]
                    .iter()
                    .any(|one| it["fact"].to_string().contains(one))
            };
            (!all.iter().any(is_open))
                .then_some(())
                .ok_or(format!("{all:#?}"))
        });
        let after = possessions(machine, "");
        assert_eq!(
            Vec::from_iter(before.difference(&after)),
            [""; 0],
            "`{command}` has deleted them"
        );
        output
    }
}

#[track_caller]
fn problems(machine: &Machine) -> Vec<Value> {
    let status = wait_for("a status", || {
        let text = machine.run("router-hosts status -f json 2>/dev/null || true");
        serde_json::from_str::<Value>(&text).map_err(|_| text)
    });
    status["problems"].as_array().cloned().unwrap_or_default()
}

/// The names of the cluster, and the files of a machine that are its settings or backups.
#[track_caller]
fn possessions(machine: &Machine, options: &str) -> BTreeSet<String> {
    let listed = machine.run(&format!(
        "router-hosts host list -f csv --timeout 60s {options} >/tmp/names; router-hosts record list -f csv {options} >>/tmp/names
        cut -d, -f1-3 /tmp/names; find /etc /var/lib/*backups* -type f ! -name '.*' 2>/dev/null || true",
    ));
    listed.lines().map(str::to_owned).collect()
}

/// A box with dnsmasq, whose node begins a cluster or joins that of `first`.
fn node(switch: &Switch, number: u8, first: Option<&Machine>, options: &str) -> Machine {
    let machine = new_box(switch, number);
    match first.map(|first| first.json("router-hosts invite")["token"].take()) {
        Some(token) => machine.run(&format!("router-hosts join {token} {options}")),
        None => machine.run(&format!(
            "router-hosts init {options}; router-hosts host add nas.lan 10.0.0.5"
        )),
    };
    machine
}

fn new_box(switch: &Switch, number: u8) -> Machine {
    let machine = switch.add_machine(number);
    machine.run(&format!(
        "echo n{number} >/proc/sys/kernel/hostname; mkdir /var/lib/misc
        echo no-resolv >/etc/dnsmasq.conf; systemctl restart dnsmasq"
    ));
    machine
}

const ADD: &str = "router-hosts vip add 192.168.1.53 --router-id 7 --no-upstream-check";

/// The groups mostly wait, so they run side by side, each in its own network.
#[test]
fn each_printed_command_ends_its_problem_and_deletes_nothing() {
    Machine::boot().needs(&["keepalived", "bindfs", "nft"]);
    let groups: [fn(&Switch); 15] = [
        disabled_units,
        foreign_entries,
        dropped_datagrams,
        a_private_hosts_file,
        optional_steps,
        the_own_name,
        resolvers,
        a_record,
        settings,
        addresses,
        a_stopped_service,
        vacancies,
        third_vote,
        two_confirmations,
        a_new_folder_and_a_lost_machine,
    ];
    thread::scope(|scope| {
        for group in groups {
            scope.spawn(move || group(&Switch::boot()));
        }
    });
}

fn resolvers(switch: &Switch) {
    let first = node(switch, 11, None, "--connect --entries leave");
    let second = node(switch, 12, Some(&first), "--no-connect");
    let both = [&first, &second];
    Printed::of("ResolverUnchecked", "no resolver is checked on n12", &both).ends_it();

    second.run("systemctl stop router-hosts-root");
    Printed::of("RootServiceStopped", "root service", &both).ends_it();

    // The record comes last: the job that adds its fallback line could bring the file back.
    second.run("rm /etc/dnsmasq.d/*; systemctl restart dnsmasq; systemctl restart router-hosts");
    first.run("router-hosts record add '*.apps.lan' A 10.0.0.6");
    Printed::of("ResolverWrong", "the resolver of n12", &both).ends_it();

    // Version 0.9 has connected a resolver without DHCP like this.
    second.run(
        "sed -i /^dhcp-hostsfile=/d /etc/dnsmasq.d/*
        echo dhcp-range=192.168.1.100,192.168.1.199 >>/etc/dnsmasq.conf; systemctl restart dnsmasq
        router-hosts host add tv.lan 192.168.1.20 --mac 00:00:5e:00:53:01",
    );
    Printed::of("ReservationsUnread", "n12 lacks 1 reservation", &both).ends_it();
}

/// The names do not change, and the check has another one as its sample. Then DHCP names the box itself as DNS server.
fn foreign_entries(switch: &Switch) {
    let only = node(switch, 11, None, "--connect --entries leave");
    only.run(
        "router-hosts host add tv.lan 10.0.0.6; router-hosts host add new.lan 10.0.0.7 --wait=answering
        echo host-record=nas.lan,10.0.0.70 >/etc/dnsmasq.d/old; echo 10.0.0.71 tv.lan >>/etc/hosts
        echo nameserver 192.168.1.11 >/etc/resolv.conf; echo >/etc/dnsmasq.conf; systemctl restart dnsmasq",
    );
    for words in [
        "nas.lan differs on n11: .* /etc/dnsmasq.d/old:1 gives",
        "tv.lan differs on n11: .* /etc/hosts:[0-9]* gives",
        "n11 has no upstream server",
    ] {
        only.until(&format!("router-hosts status | grep '{words}'"));
    }
    for command in ["status", "explain nas.lan"] {
        let table = only.run(&format!("router-hosts {command} -f table"));
        let claims = table.replace("if the entry is right", "");
        assert!(!claims.contains("right"), "{table}");
    }
}

fn dropped_datagrams(switch: &Switch) {
    let only = node(switch, 11, None, "--connect --entries leave");
    only.run("nft 'add table inet t; add chain inet t c { type filter hook input priority 0; }; add rule inet t c udp dport 5300 drop'");
    only.fails(
        "router-hosts record add w.lan TXT x --wait=answering",
        &["over UDP"],
    );
    only.until("router-hosts status -f table | grep '^degraded.*a test record.*over UDP'");
    only.run("nft flush ruleset");
    only.until("router-hosts status -f table | grep ^healthy");
}

#[test]
fn a_left_over_line_of_a_hosts_file_is_one_problem_with_one_remedy() {
    let switch = Switch::boot();
    let only = new_box(&switch, 11);
    only.run(
        "echo 10.0.0.8 nas.lan files.lan >>/etc/hosts; systemctl restart dnsmasq
        router-hosts init --connect --entries leave
        router-hosts dns follow --entries read-only
        router-hosts host update nas.lan --ip 10.0.0.18 --move",
    );
    let shown = |flags: &str| format!("script -qec 'router-hosts status {flags}' /dev/null");
    only.until(&format!("{} | grep '2 more problems'", shown("")));
    only.run(&format!(
        "{brief} | grep -c -e degraded -e warning -e remedy -e 'other lines' | grep -x 2
        {verbose} | grep -c -e 'as a result' -e 'other lines' | grep -x 3
        sed -i /^10.0.0.8/d /etc/hosts; systemctl restart dnsmasq",
        brief = shown(""),
        verbose = shown("-v"),
    ));
    only.until("router-hosts status -f table | grep ^healthy");
}

/// Pi-hole serves expired answers by default, and can lose its port if a TCP connection arrives while it restarts.
#[test]
fn the_check_opens_no_tcp_connection_and_sees_a_dead_port_behind_a_stale_cache() {
    let switch = Switch::boot();
    let only = new_box(&switch, 11);
    only.run(
        "nft 'add table inet t; add chain inet t c { type filter hook input priority 0; }; add rule inet t c tcp dport 53 counter'
        echo use-stale-cache=3600 >>/etc/dnsmasq.conf; systemctl restart dnsmasq
        router-hosts init --connect --entries leave
        router-hosts record add '*.apps.lan' 10.0.0.9 --wait=answering
        router-hosts host add tv.lan 10.0.0.6 --wait=answering
        nft add rule inet t c udp dport 5300 drop",
    );
    only.until("router-hosts status -f table | grep '^degraded.*a test record.*over UDP'");
    only.run("nft list ruleset | grep 'counter packets 0 '");
}

#[test]
fn a_resolver_that_hangs_is_restarted() {
    let switch = Switch::boot();
    let only = node(&switch, 11, None, "--connect --entries leave");
    only.run("kill -STOP $(cat /run/dnsmasq/dnsmasq.pid); router-hosts host add tv.lan 10.0.0.6");
    let remedy = Printed::of("ResolverWrong", "over UDP within", &[&only]);
    assert!(
        remedy.command.ends_with("systemctl restart dnsmasq"),
        "{}",
        remedy.command
    );
    // systemd continues a stopped process after its SIGTERM.
    only.run("pid=$(cat /run/dnsmasq/dnsmasq.pid); kill $pid; kill -CONT $pid");
    remedy.ends_it();
}

/// The file is the node's own: dnsmasq would answer a block in /etc/hosts from its copy.
fn a_private_hosts_file(switch: &Switch) {
    let options = "--connect --entries leave --hosts /var/lib/names";
    let only = node(switch, 11, None, options);
    only.run("router-hosts host add tv.lan 10.0.0.6 --wait=answering; chmod 600 /var/lib/names; systemctl restart dnsmasq");
    let remedy = Printed::of("ResolverWrong", "the mode of /var/lib/names", &[&only]);
    only.fails(
        "router-hosts dns connect --apply",
        &["chmod a+r /var/lib/names"],
    );
    remedy.ends_it();
    only.until("dig +short @127.0.0.1 tv.lan | grep 10.0.0.6");
}

/// The node checks its resolver, and has no DNS port for a record.
fn a_record(switch: &Switch) {
    let only = node(switch, 11, None, "--no-connect");
    only.run(
        r#"router-hosts record add '*.apps.lan' A 10.0.0.6 --wait; systemctl restart dnsmasq
        printf '\n[resolver]\naddress = "127.0.0.1:53"\n' >>/etc/router-hosts/node.toml; systemctl restart router-hosts"#,
    );
    Printed::of("NamesDiffer", "apps.lan differs", &[&only]).ends_it();
}

/// Debian's line is in the hosts file, as after an upgrade from version 0.3. Then the box gets another address.
fn the_own_name(switch: &Switch) {
    let only = node(switch, 11, None, "--connect --entries leave");
    only.run(
        "router-hosts host add www.lan 192.168.1.11 --wait; sed -i '1i 127.0.1.1 n11' /etc/hosts",
    );
    let remedy = Printed::of("StepMissing", "gives devices 127.0.1.1 for n11", &[&only]);
    only.until("router-hosts doctor -f table | grep -A1 'for n11' | grep 'dns connect --apply'");
    remedy.ends_it();
    let printed = only.run(
        "ip address del 192.168.1.11/24 dev eth0; ip address add 192.168.1.21/24 dev eth0
        router-hosts config set address 192.168.1.21",
    );
    assert!(
        printed.contains("host update www.lan --ip 192.168.1.21"),
        "{printed}"
    );
    only.until(r#"[ "$(dig +short @127.0.0.1 n11)" = 192.168.1.21 ]"#);
}

/// The box has no `local=`, and only a hook and a check that were written by hand.
fn optional_steps(switch: &Switch) {
    let only = node(switch, 11, None, "--no-connect");
    only.run(
        r#"printf '\n[resolver]\naddress = "127.0.0.1:53"\n' >>/etc/router-hosts/node.toml; systemctl restart router-hosts"#,
    );
    let advice = "router-hosts doctor -f table | tr -s '\n ' ' ' | grep -o 'The resolver lacks.*'";
    only.until(&format!("{advice} | grep local="));
    let printed = only.run(advice);
    for step in [
        "a hook",
        "a servers file",
        "DHCP names",
        "`local=/lan/`, which keeps lookups fast",
        "dns connect --apply",
    ] {
        assert!(printed.contains(step), "{printed}");
    }
    only.run("router-hosts dns connect --apply --no-local");
    only.until(&format!("{advice} | grep 'lacks `local=/lan/`'"));
    only.run("router-hosts dns connect --apply");
    only.until(&script::lacks(
        "router-hosts doctor -f table | tr -s '\n ' ' '",
        "'The resolver lacks'",
    ));
}

/// The resolver of the standby reloads 3 s late. The holder's must not read the large file before that.
#[test]
fn the_holder_writes_a_large_file_when_a_standby_answers_it() {
    Machine::boot().needs(&["keepalived"]);
    let switch = Switch::boot();
    let holder = node(&switch, 11, None, "--connect --entries leave");
    let standby = node(&switch, 12, Some(&holder), "--connect --entries leave");
    holder.run(&format!("{ADD} --prefer"));
    standby.run(&format!(
        r#"sed -i '0,/^\[\[hooks/s//[[hooks.on_success]]\nname = "slow"\ncommand = "sleep 3"\n&/' /etc/router-hosts/node.toml
        systemctl restart router-hosts; {ADD}"#
    ));
    holder.until("ip address | grep 192.168.1.53 && router-hosts doctor -f table | grep -E '^ *n11 .* stays'");
    holder.run(
        "seq 20000 | sed 's/.*/10.9.9.9 h&.lan/' >/tmp/many; router-hosts import /tmp/many --timeout 120s >/dev/null 2>&1 &",
    );
    holder.until("grep -q h20000.lan /etc/hosts");
    assert_eq!(
        standby.run("dig +short @127.0.0.1 h20000.lan").trim(),
        "10.9.9.9"
    );
}

fn disabled_units(switch: &Switch) {
    let first = node(switch, 11, None, "--connect --entries leave");
    let second = node(switch, 12, Some(&first), "--connect --entries leave");
    let until_backups = |outcome| {
        wait_for(outcome, || {
            let table = first.run("router-hosts doctor -f table || true");
            let has = table
                .lines()
                .any(|it| it.starts_with("n12 ") && it.ends_with(outcome));
            has.then_some(()).ok_or(table)
        });
    };
    // systemd has such a link for each service that runs.
    first.run(
        "mkdir /var/lib/saved /run/systemd/units; router-hosts backup schedule /var/lib/saved
        systemctl disable --now router-hosts-backup.timer; rm -f /etc/systemd/system/*/dnsmasq.service
        ln -s 0 /run/systemd/units/invocation:dnsmasq.service",
    );
    until_backups("unknown");
    for words in [
        "backup.timer is stopped or disabled",
        "dnsmasq.service does not start",
    ] {
        Printed::of("ServiceDisabled", words, &[&first, &second]).ends_it();
    }
    // A node asks about a timer that runs only at its start, and every 30 s.
    first.run("touch /run/router-hosts-backup.timer-stopped; systemctl restart router-hosts");
    Printed::of(
        "ServiceDisabled",
        "backup.timer is stopped",
        &[&first, &second],
    )
    .ends_it();
    until_backups("continue");
    first.run("rm -r /var/lib/saved");
    until_backups("unknown");
}

fn a_stopped_service(switch: &Switch) {
    let only = node(switch, 11, None, "--connect --entries leave");
    only.run("router-hosts backup create /tmp/home.backup");
    only.run(&format!("{ADD}; systemctl stop router-hosts-vip"));

    Printed::of("VipServiceStopped", "cannot take 192.168.1.53", &[&only]).ends_it();
    let settings = "/etc/router-hosts/vip.toml";
    for (old, new) in [(53, 54), (54, 53)] {
        only.run(&format!("sed -i 's/1\\.{old}/1.{new}/' {settings}"));
        Printed::of("VipServiceOutdated", "with earlier settings", &[&only]).ends_it();
    }

    let line = "router-hosts status -f table | tee /dev/stderr | head -1 | grep";
    only.until(&format!(
        "{line} '^DNS works at 192.168.1.53 for local names: n11 answers.$'"
    ));
    only.run("systemctl stop dnsmasq; router-hosts host add tv.lan 10.0.0.7");
    // The node has saved the settings of its machine, too.
    only.until("router-hosts status -f table | grep '; 1 change since$'");
    only.until(&format!("{line} '^DNS fails at 192.168.1.53'"));
    wait_for("two problems follow from one", || {
        let all = problems(&only);
        let follow = Vec::from_iter(all.iter().map(|it| it["follows"].as_u64()));
        (follow == [Some(1), None, Some(1)])
            .then_some(())
            .ok_or(format!("{all:#?}"))
    });
    Printed::of("ResolverStopped", "dnsmasq is stopped on n11", &[&only]).ends_it();
}

fn settings(switch: &Switch) {
    const SERVE: &str = r#"python3 -c '
import http.server as http
class Handler(http.BaseHTTPRequestHandler):
    def do_POST(self):
        self.rfile.read(int(self.headers["Content-Length"]))
        self.send_response(200)
        self.end_headers()
http.HTTPServer(("", 80), Handler).serve_forever()
' >/dev/null 2>&1 </dev/null &"#;
    let (only, server) = (
        node(switch, 11, None, "--no-connect"),
        switch.add_machine(99),
    );
    only.run(
        r#"ip address add 192.168.1.98/24 dev eth0; python3 -m http.server 80 -d /tmp >/dev/null 2>&1 </dev/null &
        router-hosts failover set www.lan --to 192.168.1.99 --to 192.168.1.98 --check tcp:80 --stay
        router-hosts alarm add http://192.168.1.99/ --name phone --after 1h || true
        cd /var/lib; mkdir "Ann's backups"; router-hosts backup schedule "Ann's backups" --keep 90
        for n in $(seq 15); do router-hosts host add h$n.lan 10.0.1.$n; router-hosts backup create "Ann's backups"; done
        mv "Ann's backups" away"#,
    );
    only.run(&script::refused(
        r#"router-hosts backup create "/var/lib/Ann's backups" --keep 90"#,
    ));
    only.run(r#"cd /var/lib; mv away "Ann's backups""#);
    Printed::of("BackupMissing", "the daily backup", &[&only]).ends_it();

    let fails = Printed::of("DestinationFails", "no node can send to phone", &[&only]);
    only.until("router-hosts status | grep 'www.lan has moved'");
    server.run(SERVE);
    server.until("curl -sd '' http://127.0.0.1/");
    fails.ends_it();
    Printed::of("NameMoved", "www.lan has moved", &[&only]).ends_it();
}

fn addresses(switch: &Switch) {
    let first = node(switch, 11, None, "--connect --entries leave");
    first.run(ADD);
    // With `--connect`, it would share the address at once.
    let second = node(switch, 12, Some(&first), "--no-connect");
    second.run("router-hosts dns connect --apply --entries leave");
    let both = [&first, &second];
    Printed::of("VipAlone", "only n11 can take", &both).ends_it();
    second.run("router-hosts config set site paris");
    Printed::of("VipSites", "have different sites", &both).ends_it();
    first.run("router-hosts config unset site");
    first.until("router-hosts status | grep 'config unset site` on n12'");
    second.run("router-hosts config unset site");
    first.until(r#"router-hosts status | grep '"explanation": "both nodes answer"'"#);
}

#[test]
fn the_status_names_an_entry_that_only_one_resolver_of_a_virtual_ip_has() {
    let switch = Switch::boot();
    let first = new_box(&switch, 11);
    first.needs(&["keepalived", "nft"]);
    first.run("echo '192.168.1.30 tv.lan' >>/etc/hosts; systemctl restart dnsmasq");
    first.run(&format!(
        "router-hosts init --connect --entries leave; {ADD}"
    ));
    let second = node(&switch, 12, Some(&first), "--connect --entries leave");
    second.run(ADD);

    Printed::of("NamesUnshared", "lacks (tv.lan)", &[&first, &second])
        .confirmed()
        .ends_it();
    second.until("dig @192.168.1.12 +short tv.lan | grep -x 192.168.1.30");
}

#[test]
fn the_status_names_both_ways_out_of_a_contradiction() {
    let switch = Switch::boot();
    let only = node(&switch, 11, None, "--connect --entries leave");
    only.run("router-hosts host add tv.lan 192.168.1.30 --wait");
    only.run("echo '192.168.1.31 tv.lan' >>/etc/hosts; systemctl restart dnsmasq");
    let update = "router-hosts host update tv.lan --ip 192.168.1.31";
    only.until(&format!(
        "router-hosts status | grep -F '{update}`; otherwise delete that'"
    ));
    only.run(update);
    only.until(r#"router-hosts status | grep '"verdict": "healthy"'"#);
}

#[test]
fn the_status_names_the_line_that_answers_a_deleted_wildcard() {
    let switch = Switch::boot();
    let machine = new_box(&switch, 11);
    machine.run(
        "echo address=/example.com/10.0.0.9 >/etc/dnsmasq.d/own.conf; systemctl restart dnsmasq
        router-hosts init --connect --entries leave; router-hosts import /etc/dnsmasq.d/own.conf",
    );
    let warned = machine.run("router-hosts record delete '*.example.com' A -f table 2>&1");
    assert!(warned.contains("/etc/dnsmasq.d/own.conf:1"), "{warned}");

    machine.until("router-hosts status -f json | grep 'own.conf:1: address=.*delete that entry'");
    machine.run(": >/etc/dnsmasq.d/own.conf; systemctl restart dnsmasq");
    machine.until(&script::lacks(
        "router-hosts status -f json",
        "DELETED_NAME_ANSWERED",
    ));
    let answers = machine.run("dig @127.0.0.1 +short example.com x.example.com");
    assert_eq!(answers, "10.0.0.9\n");
}

#[test]
fn all_resolvers_of_a_virtual_ip_know_the_names_of_its_machines() {
    let switch = Switch::boot();
    let first = new_box(&switch, 11);
    first.needs(&["keepalived", "nft"]);
    first.run(
        "echo '127.0.1.1 n11' >>/etc/hosts; printf 'domain=lan\\nexpand-hosts\\n' >>/etc/dnsmasq.conf
        systemctl restart dnsmasq; router-hosts init --connect --entries leave",
    );
    let printed = first.run(&format!("{ADD} 2>&1"));
    assert!(printed.contains("Added the host n11.lan"), "{printed}");
    let join_as_n12 = |number| {
        let machine = new_box(&switch, number);
        let token = first.json("router-hosts invite")["token"].take();
        machine.run(&format!(
            "echo n12 >/proc/sys/kernel/hostname; echo '127.0.1.1 n12' >>/etc/hosts
            router-hosts join {token} --no-connect; router-hosts dns connect --apply --entries leave"
        ));
        machine
    };
    let until_answers = |machine: &Machine, short: &str, number: u8| {
        for name in [short, &format!("{short}.lan")] {
            machine.until(&format!(
                "test \"$(dig @127.0.0.1 +short {name})\" = 192.168.1.{number}"
            ));
        }
    };
    let second = join_as_n12(12);
    second.run(ADD);
    for machine in [&first, &second] {
        until_answers(machine, "n11", 11);
        until_answers(machine, "n12", 12);
    }

    // The hosts of version 0.7 become one.
    let again = format!("{ADD} --if-not-exists");
    let hosts = || {
        first
            .json("router-hosts host list")
            .as_array()
            .unwrap()
            .len()
    };
    assert_eq!(hosts(), 2);
    first.run("router-hosts host add n12 192.168.1.12 --tag address-of-node:n12");
    assert_eq!(hosts(), 3);
    first.run(&again);
    assert_eq!(hosts(), 2);
    assert_eq!(
        first.json("router-hosts host get n12")["hostname"],
        "n12.lan"
    );

    // A file adopts one name, and leaves nothing to add.
    first.run("printf 'owner: git\\nhosts:\\n  n11.lan: 192.168.1.11\\n' | router-hosts apply -");
    assert_eq!(first.json(&again)["changed"], false);

    // As after an upgrade.
    first.run("router-hosts host delete n11");
    Printed::of(
        "MachineNameUnshared",
        "machine n11 (n11)",
        &[&first, &second],
    )
    .ends_it();
    until_answers(&second, "n11", 11);

    // A name that stands for another address stays as it is.
    first.run("router-hosts host delete n12.lan; router-hosts host add n12.lan 10.0.0.9");
    assert_eq!(second.json(&again)["changed"], false);
    first.run("router-hosts host delete n12.lan");
    assert_eq!(second.json(&again)["changed"], true);

    first.run("router-hosts snapshot create --name unmoved");
    let printed = second.run("ip address add 192.168.1.22/24 dev eth0; router-hosts config set address 192.168.1.22 2>&1");
    assert!(!printed.contains("host update"), "{printed}");
    until_answers(&first, "n12", 22);

    first.run("router-hosts snapshot rollback unmoved");
    second.until(
        "{ router-hosts status -f table || true; } | grep 'present address of the machine n12'",
    );
    second.run(ADD);
    until_answers(&first, "n12", 22);

    // A script that adds the machine itself keeps working.
    first.run("router-hosts host add n11 192.168.1.11 --alias dns.lan --if-not-exists");

    first.run("router-hosts cluster remove n12 --yes");
    drop(second);
    first.run("router-hosts host add gone.lan 192.168.1.13 --tag address-of-node:gone");
    let _replacement = join_as_n12(13);
    until_answers(&first, "n12", 13);
    first.run(&script::lacks("router-hosts host list", "gone.lan"));
}

fn vacancies(switch: &Switch) {
    let lost = node(switch, 11, None, "--connect --entries leave --site berlin");
    lost.run(&format!(
        "router-hosts host add tv.lan 10.0.0.7 --site berlin; {ADD}"
    ));
    let dir = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap();
    let backup = format!(
        "/run/shared/{}/home.backup",
        dir.path().file_name().unwrap().display()
    );
    lost.run(&format!("router-hosts backup create {backup}"));
    drop(lost);
    let new = new_box(switch, 21);
    new.run(&format!(
        "router-hosts init --restore {backup} --connect --entries leave"
    ));
    Printed::of("SiteVacant", "no node has the site berlin", &[&new]).ends_it();
    Printed::of("VipVacant", "no machine has 192.168.1.53", &[&new]).ends_it();
}

fn third_vote(switch: &Switch) {
    let dir = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap();
    let share = format!("/run/shared/{}", dir.path().file_name().unwrap().display());
    // Nodes refuse a folder on a disk of their machine.
    let mount =
        format!("mkdir /run/nas; bindfs -o attr_timeout=0,entry_timeout=0 {share} /run/nas");
    let first = new_box(switch, 11);
    first.run(&format!(
        "{mount}; router-hosts init --no-connect --vote /run/nas; router-hosts host add nas.lan 10.0.0.5"
    ));
    let second = node(switch, 12, Some(&first), "--no-connect");
    let missing = Printed::of(
        "ThirdVoteMissing",
        "the tiebreaker was not created",
        &[&first],
    );
    second.run(&format!(
        "{mount}; router-hosts cluster vote allow /run/nas"
    ));
    missing.ends_it();
    first.run(&format!("rm {share}/*"));
    Printed::of("ThirdVoteUnusable", "if a node fails now", &[&first]).ends_it();
}

/// Each node of a pair continues while the other one is off.
fn two_confirmations(switch: &Switch) {
    let first = node(switch, 11, None, "--no-connect");
    let second = node(switch, 12, Some(&first), "--no-connect");
    second.until("router-hosts status -f json | grep -c other_of_pair | grep -x 2");
    for (present, absent, numbers) in [(&first, &second, "1 2"), (&second, &first, "3")] {
        absent.run("systemctl stop router-hosts");
        present.run("systemctl restart router-hosts");
        Printed::of("NoMajority", "does not answer", &[present])
            .confirmed()
            .ends_it();
        present.run(&format!(
            "for n in {numbers}; do router-hosts host add h$n.lan 10.0.1.$n; done"
        ));
    }
    second.run("router-hosts snapshot create --name before-move");

    first.run("systemctl restart router-hosts");
    let words = "n11 and n12 both accepted changes alone. 1 change of n12 is missing";
    let merge = Printed::of("HostsSaved", words, &[&first, &second]);
    first.until("router-hosts status -f json | grep 'must be repeated: .*snapshot'");
    merge.ends_it();
    first.run("for n in 1 2 3; do router-hosts host get h$n.lan; done");
}

/// Two running nodes get a third vote by the advice of `doctor`. Then the machine with the daily backup is lost.
fn a_new_folder_and_a_lost_machine(switch: &Switch) {
    let dir = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap();
    let share = format!("/run/shared/{}", dir.path().file_name().unwrap().display());
    let mount =
        format!("mkdir /run/nas; bindfs -o attr_timeout=0,entry_timeout=0 {share} /run/nas");
    let first = node(switch, 11, None, "--no-connect");
    let second = node(switch, 12, Some(&first), "--no-connect");
    for machine in [&first, &second] {
        machine.run(&mount);
    }
    first.fails(
        "router-hosts cluster vote allow /etc",
        &["use a folder of a third machine"],
    );
    first.run("router-hosts failover set db.lan --to 127.0.0.7 --to 127.0.0.8 --check tcp:9");
    first.until("router-hosts doctor -f json | grep 'cluster vote add FOLDER'");
    first.run("router-hosts failover delete db.lan");
    let printed = wait_for("both nodes vote", || {
        let text = first.run(&script::refused(
            "router-hosts cluster vote add /run/nas -f table",
        ));
        text.contains("cluster vote allow")
            .then(|| text.clone())
            .ok_or(text)
    });
    let steps = Vec::from_iter(
        printed
            .lines()
            .skip_while(|it| !it.starts_with("hint:"))
            .skip(1),
    );
    let places = [
        ("run on n11:", &first),
        ("run on n12:", &second),
        ("then run:", &first),
    ];
    assert_eq!(steps.len(), 6, "{printed}");
    for (step, (place, machine)) in steps.chunks(2).zip(places) {
        assert_eq!(step[0].trim(), place);
        machine.run(&format!("sudo() {{ \"$@\"; }}; {}", step[1]));
    }
    first.until(r#"router-hosts status | grep '"spare_voters": 1'"#);
    first.restarts();
    first.run("router-hosts cluster vote allow /run/nas");
    assert_eq!(first.restarts(), "");
    let again = "router-hosts cluster vote add --if-not-exists /run/nas";
    assert_eq!(first.json(again)["changed"], false);
    first.fails(&format!("{again}/other"), &["/run/nas instead of"]);

    second.run("mkdir /run/nas/backups; router-hosts backup schedule /run/nas/backups");
    second.until("router-hosts status | grep /run/nas/backups");
    let again = "router-hosts backup schedule /run/nas/backups --if-not-exists";
    assert_eq!(second.json(again)["changed"], false);
    drop(second);
    let command = "router-hosts invite --replaces n12";
    let advice = format!("`{command}`, and the new one can take over the daily backup");
    for report in ["status", "doctor"] {
        first.until(&format!(
            "router-hosts {report} -f table | tr -s '\n ' ' ' | grep -F '{advice}'"
        ));
    }
    let (new, token) = (new_box(switch, 13), first.json(command)["token"].take());
    new.run(&format!(
        "{mount}; router-hosts join {token} --no-connect --vote /run/nas --take-over"
    ));
    first.until("router-hosts status -f table | grep '^healthy'");
    let status = first.json("router-hosts status");
    assert_eq!(status["backup"]["schedule"]["node"], "n13", "{status:#}");
    assert!(!Value::from(problems(&first)).to_string().contains("n12"));
}

#[test]
fn after_a_new_lease_the_first_remedy_on_both_nodes_is_about_the_address() {
    let switch = Switch::boot();
    let attic = node(&switch, 11, None, "");
    let cellar = node(&switch, 12, Some(&attic), "");
    for (leader, ip) in [("n11", "192.168.1.21"), ("n12", "192.168.1.31")] {
        attic.until(&format!("router-hosts cluster transfer-leader {leader}"));
        attic.until("router-hosts status -f table | grep '^healthy: both nodes answer$'");
        attic.until("grep -Fx $(hostname -I | cut -d' ' -f1) /var/lib/router-hosts/ADDRESS");
        attic.run(&format!(
            "ip -4 address flush dev eth0; ip address add {ip}/24 dev eth0"
        ));
        let command = format!("router-hosts config set address {ip}");
        for (machine, words) in [
            (&attic, &*command),
            (&cellar, "n11 may have got another address"),
        ] {
            machine.until(&format!(
                "router-hosts status -f table 2>&1 | tee /dev/stderr | grep -m1 -E 'remedy:|config set' | grep -F '{words}'"
            ));
        }
        attic.run(&command);
    }
}

#[test]
fn two_boxes_with_new_addresses_need_one_printed_command_each() {
    let switch = Switch::boot();
    let attic = node(&switch, 11, None, "");
    let cellar = node(&switch, 12, Some(&attic), "");
    attic.run("router-hosts host add tv.lan 10.0.0.6 --timeout 60s");
    // The router has been replaced by one with another network.
    for (machine, number) in [(&attic, 199), (&cellar, 200)] {
        machine.until("test -s /var/lib/router-hosts/ADDRESS");
        machine.run(&format!(
            "ip -4 address flush dev eth0; ip address add 192.168.178.{number}/24 dev eth0
            ip route add default via 192.168.178.1"
        ));
    }
    let command = "router-hosts config set address 192.168.178.199";
    attic.until(&format!("router-hosts status 2>&1 | grep -F '{command}'"));
    let printed = attic.run(&format!("{command} 2>&1"));
    assert!(printed.contains("at 192.168.178.200"), "{printed}");
    Printed::of("AddressLost", "has the new address", &[&attic, &cellar]).ends_it();
    for machine in [&attic, &cellar] {
        machine.until("router-hosts status -f table | grep ^healthy");
        machine.run("router-hosts host get tv.lan");
    }
}

#[test]
fn a_move_without_the_leader_warns_of_the_old_certificate() {
    let switch = Switch::boot();
    let attic = node(&switch, 11, None, "--no-connect");
    let cellar = node(&switch, 12, Some(&attic), "--no-connect");
    drop(attic);
    cellar.run("ip -4 address flush dev eth0; ip address add 192.168.178.2/29 dev eth0");
    let printed = cellar.run("router-hosts config set address 192.168.178.2 2>&1");
    assert!(
        printed.contains("clients cannot use this node yet"),
        "{printed}"
    );
}

#[test]
fn a_machine_can_leave_directly_after_all_addresses_have_changed() {
    let switch = Switch::boot();
    let attic = node(&switch, 11, None, "");
    let cellar = node(&switch, 12, Some(&attic), "");
    attic.run("router-hosts host add tv.lan 10.0.0.6 --timeout 60s");
    let moves = [(&attic, "192.168.178.1"), (&cellar, "192.168.178.2")];
    for (machine, ip) in moves {
        machine.run(&format!(
            "ip -4 address flush dev eth0; ip address add {ip}/29 dev eth0"
        ));
    }
    for (machine, ip) in moves {
        machine.run(&format!("router-hosts config set address {ip}"));
    }
    attic.until("router-hosts status -f table | grep ^healthy");
    cellar.run("router-hosts cluster leave --yes");
    let status = attic.json("router-hosts status");
    assert_eq!(status["nodes"].as_array().unwrap().len(), 1, "{status}");
}
