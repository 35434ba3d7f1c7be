//! The servers file and the aliases, on a machine with a real dnsmasq whose upstream servers are mocks on loopback.

use crate::support::namespaces::Machine;

const SERVERS: &str = "/etc/dnsmasq.router-hosts";
const SECOND_FILE: &str = "/run/router-hosts-leases/hosts";

/// Two upstream servers: the public one, and that of a company. They answer all names.
const UPSTREAM: &str = "mock='dnsmasq -C /dev/null -R -h -z -a 127.0.0.1 -u nobody --local=/#/'
$mock -x /run/public.pid -p 5401 -A /#/198.18.0.1 -A /#/2001:2::1 --mx-host=example.com,mx.example.com
$mock -x /run/corp.pid -p 5402 -A /#/198.18.0.2";

const SETTINGS: &str = "no-resolv\nserver=127.0.0.1#5401\nserver=/corp.example.net/127.0.0.1#5402\ndomain-needed\nbogus-priv";

/// A connected node with these hosts (`NAME ADDRESS`) and records (`NAME TYPE DATA`), separated by `;`.
fn with_rows(rows: &str) -> Machine {
    let machine = Machine::boot();
    machine.run(&format!(
        "{UPSTREAM}; echo '{SETTINGS}' >/etc/dnsmasq.conf; systemctl restart dnsmasq
        router-hosts cluster init --name attic --address 127.0.0.1:50051 --connect --entries leave"
    ));
    for row in rows.split(';') {
        let add = match row.split_whitespace().count() {
            2 => "host add --additional",
            _ => "record add",
        };
        machine.run(&format!("set -f; router-hosts {add} {row}"));
    }
    machine
}

/// Waits for each row `NAME TYPE CODE DATA…`, separated by `;`. A query that times out has no code.
#[track_caller]
fn answers(machine: &Machine, rows: &str) {
    for row in rows.split(';') {
        let words: Vec<_> = row.split_whitespace().collect();
        let (question, expected) = (words[..2].join(" "), words[2..].join(" "));
        machine.until(&format!(
            r#"found=$(dig +time=1 +tries=1 @127.0.0.1 {question} +noall +comments +answer |
                awk '/status:/ {{sub(",", "", $6); printf "%s", $6}} /^[^;]/ {{printf " %s", $NF}}')
            echo "$found" >&2; cat {SERVERS} >&2; test "$found" = '{expected}'"#
        ));
    }
}

#[test]
fn a_line_changes_only_the_answers_for_its_own_name() {
    let rows = "nas.lan 10.0.0.5; music.example.com 10.0.0.7; example.com 10.0.0.7; git.corp.example.net 10.0.0.11;\
                example.org TXT spf; 99.0.0.10.in-addr.arpa PTR nas.lan; _ipp._tcp.lan PTR p._ipp._tcp.lan;\
                files CNAME nas.lan; a.lan CNAME b.lan; b.lan CNAME a.lan; work.lan CNAME laptop.lan";
    let machine = with_rows(rows);
    answers(
        &machine,
        "work.lan CNAME NOERROR laptop.lan.; files A NOERROR 10.0.0.5; 5.0.0.10.in-addr.arpa PTR NOERROR nas.lan.;\
         music.example.com A NOERROR 10.0.0.7; music.example.com AAAA NOERROR; music.example.com HTTPS NOERROR;\
         cdn.music.example.com AAAA NOERROR 2001:2::1; git.corp.example.net AAAA NOERROR;\
         x.git.corp.example.net A NOERROR 198.18.0.2; example.com MX NOERROR mx.example.com.;\
         example.org TXT NOERROR \"spf\"; example.org A NOERROR 198.18.0.1; example.com AAAA NOERROR; www.example.org A NOERROR 198.18.0.1;\
         99.0.0.10.in-addr.arpa PTR NOERROR nas.lan.; _ipp._tcp.lan PTR NOERROR p._ipp._tcp.lan.;\
         x.nas.lan A NXDOMAIN; x.work.lan A NXDOMAIN",
    );
    // Neither a device nor the check of the node makes dnsmasq note that the target of a CNAME has no address.
    machine.run("router-hosts record add shop.lan CNAME shop.example.net --wait=published");
    answers(
        &machine,
        "shop.lan A NOERROR 198.18.0.1; shop.lan CNAME NOERROR shop.example.net.",
    );
    let target = "dig +short @127.0.0.1 shop.example.net | grep -x 198.18.0.1";
    machine.run(&format!(
        "{target}; systemctl restart dnsmasq; dig +tcp +short @127.0.0.1 shop.lan | grep -x 198.18.0.1; {target}
        echo neg-ttl=60 >>/etc/dnsmasq.conf; systemctl restart dnsmasq
        dig @127.0.0.1 shop.lan; router-hosts explain shop.lan | grep shop.example.net; {target}"
    ));
    // Nor does a router that forwards to this dnsmasq.
    machine.run(
        "dnsmasq -C /dev/null -R -h -z -a 127.0.0.1 -u nobody -x /run/router.pid -p 5403 -S 127.0.0.1#5401 -S /lan/127.0.0.1
        dig +short @127.0.0.1 -p 5403 shop.lan | grep -x 198.18.0.1
        dig +short @127.0.0.1 -p 5403 shop.example.net | grep -x 198.18.0.1",
    );
    // These options keep even a TTL of 0, which a CNAME has whose target gets no address.
    machine.run(
        "router-hosts record add gone.lan CNAME gone.example.net --wait=published
        printf '%s\\n' min-cache-ttl=60 use-stale-cache local=/gone.example.net/ >>/etc/dnsmasq.conf",
    );
    machine.until("dig +tcp @127.0.0.1 -p 5300 gone.lan | grep 'flags:.* tc'");
    machine.run("sed -i '/cache/d' /etc/dnsmasq.conf");
    let aliases = machine.run(&format!("sed '/^# The hosts/,$d; /^#/d' {SECOND_FILE}"));
    assert_eq!(aliases, "10.0.0.5 nas.lan files\n");

    // The file follows the settings without a change of hosts.
    machine.run("sed -i 's,^local=/lan/,server=/lan/127.0.0.1#5402,' /etc/dnsmasq.d/*; systemctl restart dnsmasq");
    answers(
        &machine,
        "x.work.lan A NOERROR 198.18.0.2; x.nas.lan A NOERROR 198.18.0.2; nas.lan A NOERROR 10.0.0.5",
    );
    machine.until(&format!("grep -x server=/nas.lan/ {SERVERS}"));

    // So it does after another program has emptied it.
    machine.run(&format!(": >{SERVERS}; systemctl restart dnsmasq"));
    answers(&machine, "example.org TXT NOERROR \"spf\"");
}

#[test]
fn a_host_with_the_address_of_a_wildcard_keeps_its_reverse_name_in_a_reload() {
    // `nas.lan` occurs twice, and dnsmasq puts 10.0.1.10 and 10.0.2.8 into one hash chain.
    let machine = with_rows("nas.lan 10.0.1.10; nas.lan 10.0.1.11; apps.lan 10.0.2.8");
    machine.run(
        "echo no-negcache >>/etc/dnsmasq.conf; systemctl restart dnsmasq
        router-hosts record add '*.apps.lan' A 10.0.2.8 --ttl 1s --wait=published",
    );
    answers(&machine, "x.apps.lan A NOERROR 10.0.2.8");
    let reverse = "8.2.0.10.in-addr.arpa";

    // A query for another type frees the expired answer.
    machine.run(
        "names=$(seq -f %g.apps.lan 50); dig @127.0.0.1 $names; sleep 2
        dig @127.0.0.1 $(printf '%s TXT ' $names); kill -HUP $(cat /run/dnsmasq/dnsmasq.pid)",
    );
    answers(&machine, &format!("{reverse} PTR NOERROR apps.lan."));

    // The freed answers outlast the wildcard and its line.
    machine.run("router-hosts record delete '*.apps.lan' A --wait=published");
    answers(&machine, &format!("{reverse} PTR NXDOMAIN"));
    // A node compares all reverse names after its start.
    machine.run("systemctl restart router-hosts");
    machine.until(&format!(
        "router-hosts status | grep '{reverse} .* restart the resolver'"
    ));
    machine.run("systemctl restart dnsmasq");
    answers(&machine, &format!("{reverse} PTR NOERROR apps.lan."));
}

#[test]
fn no_query_waits_for_a_port_that_is_closed() {
    let rows = "nas.lan 10.0.0.5; nas.lan TXT rack; tv.lan 10.0.0.6; backup.lan CNAME nas.lan; lan MX 10 nas.lan;\
                *.lan A 10.0.0.9";
    let machine = with_rows(rows);
    let hosts = "nas.lan A NOERROR 10.0.0.5; nas.lan AAAA NOERROR; tv.lan AAAA NOERROR; backup.lan A NOERROR 10.0.0.5";
    let running = format!("wiki.lan A NOERROR 10.0.0.9; nas.lan TXT NOERROR \"rack\"; {hosts}");
    // The hook empties the cache, which would answer otherwise.
    let parked = format!("wiki.lan A REFUSED; lan MX REFUSED; backup.lan AAAA NOERROR; {hosts}");
    let inode = || machine.run(&format!("stat -c %i {SERVERS}"));
    let before = inode();
    answers(&machine, &running);
    // A new root service leaves the lines of a running node.
    machine.run("systemctl restart router-hosts-root");
    answers(&machine, &running);

    machine.run("systemctl stop router-hosts");
    answers(&machine, &parked);
    machine.run("systemctl restart router-hosts");
    answers(&machine, &running);

    let kill = "kill -KILL $(cat /run/router-hosts.pid); rm /run/router-hosts.pid";
    machine.run(kill);
    answers(&machine, &parked);

    // Another program has the port, and would give a wrong answer.
    machine.until(
        "dnsmasq -C /dev/null -R -h -z -a 127.0.0.1 -x /run/other.pid -p 5300 -A /#/10.6.6.6",
    );
    machine.run("systemctl restart router-hosts");
    machine.until("router-hosts host add new.lan 10.0.0.7 --wait");
    answers(&machine, &format!("new.lan AAAA NOERROR; {parked}"));
    machine.run("kill $(cat /run/other.pid)");
    answers(&machine, &running);

    // The root service ends while it keeps the port for the next node.
    machine.run("systemctl stop router-hosts router-hosts-root");
    answers(&machine, &parked);
    machine.run("systemctl restart router-hosts");
    answers(&machine, &running);

    // After a power cut, the root service parks the lines of the last run.
    machine.run(&format!(
        "systemctl stop router-hosts-root; {kill}; grep '#5300$' {SERVERS}; systemctl restart router-hosts-root"
    ));
    answers(&machine, &parked);
    assert_eq!(inode(), before);
}

/// Asks for a new name below `web.lan` every 20 ms, once, until /run/enough exists. Writes each result to /run/asked.
const DEVICE: &str = r#"(while [ ! -e /run/enough ]; do
    dig @127.0.0.1 +tries=1 +time=5 +short "n$(date +%N).web.lan" | tail -n 1 | grep . || echo failed
    sleep 0.02
done >/run/asking; mv /run/asking /run/asked) </dev/null >/dev/null 2>&1 &"#;

#[test]
fn no_query_for_a_wildcard_cname_fails_during_ten_restarts_of_the_node() {
    let machine = with_rows("nas.lan 10.0.0.5; git.example.com 10.0.0.6; *.web.lan CNAME nas.lan");
    answers(&machine, "x.web.lan A NOERROR nas.lan. 10.0.0.5");
    // The new service gets the sockets from the running node.
    machine.run("systemctl restart router-hosts-root");
    machine.until("ss -Hulnp sport = 5300 | grep \"pid=$(cat /run/router-hosts-root.pid),\"");

    machine.run(DEVICE);
    for _ in 0..10 {
        machine.run("systemctl restart router-hosts");
        machine.until(&format!("grep '^server=/git.example.com/127' {SERVERS}"));
    }
    machine.run("touch /run/enough");
    machine.until("test -e /run/asked");
    let asked = machine.run("cat /run/asked");
    let is_right = asked.lines().all(|answer| answer == "10.0.0.5");
    assert!(is_right && asked.lines().count() > 10, "{asked}");
}

#[test]
fn a_change_sends_one_signal_and_the_hosts_outlast_an_edit_of_their_file() {
    let machine = Machine::boot();
    machine.run(&format!(
        "{UPSTREAM}; echo '{SETTINGS}\nlog-facility=/run/dnsmasq.log\ndhcp-range=10.0.0.100,10.0.0.200' >/etc/dnsmasq.conf
        mkdir /var/lib/misc; ip address add 10.0.0.1/24 dev lo; systemctl restart dnsmasq
        router-hosts cluster init --name attic --address 127.0.0.1:50051 --connect --entries leave
        router-hosts host add nas.lan 10.0.0.5 --wait=answering"
    ));
    // A last change shows that no signal for those before it is still due.
    let signals = || machine.run("grep -c 'read /etc/hosts' /run/dnsmasq.log");
    let before: usize = signals().trim().parse().unwrap();
    let changes = [
        "host add git.example.com 10.0.0.6",
        "host add tv.lan 10.0.0.7 --mac 00:00:5e:00:53:07",
        "record add files.lan CNAME nas.lan",
        "host update tv.lan --ip 10.0.0.8",
        "host add printer.lan 10.0.0.9",
    ];
    for change in changes {
        machine.run(&format!("router-hosts {change} --wait=answering"));
    }
    assert_eq!(signals().trim(), (before + changes.len()).to_string());

    // A deployment replaces the file, and reloads dnsmasq before the node can act.
    machine.run(
        "node=$(cat /run/router-hosts.pid); kill -STOP $node
        echo '127.0.0.1 localhost deployed' >/etc/hosts; kill -HUP $(cat /run/dnsmasq/dnsmasq.pid)",
    );
    answers(
        &machine,
        "deployed A NOERROR 127.0.0.1; nas.lan A NOERROR 10.0.0.5",
    );
    machine.run("kill -CONT $(cat /run/router-hosts.pid)");
    machine.until("grep printer.lan /etc/hosts");

    let undone = "an edit of printer.lan in the node.s block of /etc/hosts was undone";
    machine.run("sed -i 's/^10.0.0.9 /10.0.0.99 /' /etc/hosts");
    machine.until(&format!("router-hosts status -f table | grep '{undone}'"));
    machine.run("router-hosts host update printer.lan --ip 10.0.0.99 --wait=answering");
    answers(&machine, "printer.lan A NOERROR 10.0.0.99");
    machine.run(&test_support::script::lacks(
        "router-hosts status -f table",
        "undone",
    ));
}

#[test]
fn a_drain_waits_for_the_reload_of_dnsmasq() {
    let machine = with_rows("nas.lan 10.0.0.5");
    machine.run(
        r#"sed -i '0,/^\[\[hooks/s//[[hooks.on_success]]\nname = "slow"\ncommand = "sleep 1"\n&/' /etc/router-hosts/node.toml
        systemctl restart router-hosts"#,
    );
    machine.until("router-hosts failover set www.lan --to 10.0.0.21 --to 10.0.0.22");
    answers(&machine, "www.lan A NOERROR 10.0.0.21");
    let answer = machine.run(
        "router-hosts failover drain 10.0.0.21 --wait >/dev/null; dig +short @127.0.0.1 www.lan",
    );
    assert_eq!(answer.trim(), "10.0.0.22");
}

#[test]
fn a_hook_that_hangs_is_ended_at_a_stop_and_a_node_that_leaves_has_no_lines() {
    let machine = with_rows("*.apps.lan A 10.0.0.9; git.example.com 10.0.0.5");
    machine.run(
        r#"printf '[[hooks.on_success]]\nname = "slow"\ncommand = "test ! -e /run/hang || sleep 600"\ntimeout = "1s"\n' \
            >>/etc/router-hosts/node.toml
        systemctl restart router-hosts"#,
    );
    answers(&machine, "a.apps.lan A NOERROR 10.0.0.9");
    machine.run("touch /run/hang; systemctl stop router-hosts; rm /run/hang");
    machine.run("grep 'parked, but the hook `slow` failed' /var/lib/log; tail -n 1 /var/lib/log | grep stopped");
    answers(&machine, "a.apps.lan A REFUSED");

    // Without the service, the command leaves the settings of dnsmasq.
    machine.run(&format!(
        "router-hosts cluster leave --yes --drop-names --no-service; test -f {SERVERS} -a ! -s {SERVERS}"
    ));
    answers(&machine, "a.apps.lan A NXDOMAIN");
}
