//! A router with a copy disables the entries that an edit elsewhere has replaced.

use super::disturbance::offer_after;
use super::{END_SESSION, HOME, Router, TYPING, dig, first_node, linux, until, until_answers};
use crate::following::{until_no_problem, until_problem};
use crate::support::Switch;
use crate::support::namespaces::Machine;

#[test]
fn a_name_of_openwrt_lives_where_it_was_last_edited() {
    let switch = Switch::boot();
    let node = first_node(&switch);
    let mut router = Router::boot(&switch, 2);
    router.run(SECTIONS);
    router.trust_at(&node);
    node.run(&format!("{} --entries follow", router.add_command()));
    until_movable(&node, "radio.lan");

    // A host leaves with its CNAME, once LuCI has no pending edit.
    router.run("mkdir -p /var/run/rpcd/uci-0123; echo edit >/var/run/rpcd/uci-0123/dhcp");
    let declined = "echo n | script -qec 'router-hosts host delete radio.lan' /dev/null";
    node.until(&format!("{declined} | grep -F 'is in /etc/config/dhcp'"));
    node.run("router-hosts host update radio.lan --ip 10.0.0.31 --move");
    until_problem(&node, "FOLLOW_OUTDATED", "Unsaved Changes");
    until_problem(&node, "FOLLOW_OUTDATED", "the entry is then disabled");
    assert!(sections(&router).contains("10.0.0.30"));
    router.run(
        "touch /tmp/applied-unchecked; cp -r /var/run/rpcd/uci-0123 /var/run/rpcd/snapshot-files
        : >/var/run/rpcd/uci-0123/dhcp",
    );
    until_addresses(&node, "radio.lan music.lan", "10.0.0.31 10.0.0.31");
    assert!(!sections(&router).contains("radio.lan"));

    // One restart exchanges a wildcard for its records, which are in flash at once.
    router.run(&format!("{FORGET_RESTART}; : >/tmp/starts"));
    node.run("router-hosts host update apps.lan --ip 10.0.0.21 --move");
    let names = "wiki.apps.lan wiki.b.lan radio.lan git.lan";
    let answers = "10.0.0.21 10.0.0.20 10.0.0.31 10.0.0.40";
    until_addresses(&node, names, answers);
    until(|| router.try_run(&format!("grep -F /apps.lan/b.lan/ {HOME}/disabled")));
    until_no_problem(&node, "FOLLOW_OUTDATED");
    assert_eq!(router.run("cat /tmp/starts"), "start\n");
    node.run("systemctl stop router-hosts");
    router.run("uci commit dhcp; grep -E 'router_hosts_marks .[0-9]+ [0-9]+.$' /etc/config/dhcp");
    router.power_off();
    router.power_on();
    until_addresses(&node, names, answers);
    router.run(&format!("grep 'option ip 10.0.0.30' {HOME}/disabled"));

    // A name that is typed again returns to LuCI, and then follows it.
    node.run("systemctl restart router-hosts");
    until_movable(&node, "git.lan");
    save_and_apply(
        &router,
        "'config domain' 'option name radio.lan' 'option ip 10.0.0.32'",
    );
    until_answers(&node, 11, "radio.lan", "10.0.0.32");
    until_addresses(&node, "radio.lan", "10.0.0.32");
    router.run("sed -i s/10.0.0.32/10.0.0.33/ /etc/config/dhcp; /etc/init.d/dnsmasq restart");
    until_answers(&node, 11, "radio.lan", "10.0.0.33");

    node.run(&format!(
        "{TYPING} router-hosts router remove 192.168.1.2 --keep-names"
    ));
    let answers = "10.0.0.21 10.0.0.20 10.0.0.33 10.0.0.40";
    until_addresses(&node, names, answers);
}

#[test]
fn a_router_that_was_off_gives_up_a_static_lease_and_takes_its_name_back() {
    let switch = Switch::boot();
    let node = first_node(&switch);
    let mut router = Router::boot(&switch, 2);
    router.run(&format!(
        "echo dhcp-range=192.168.1.100,192.168.1.199 >/etc/ranges; {SECTIONS}"
    ));
    router.trust_at(&node);
    node.run(&format!("{} --entries follow", router.add_command()));
    let lease = "'config host' 'option name tv' 'option mac 02:00:00:00:00:50' 'option dns 1'";
    let pool = "'config dhcp lan' 'option dhcpv6 server'";
    save_and_apply(&router, &format!("{pool} {lease} 'option ip 192.168.1.50'"));
    until_movable(&node, "tv.lan");

    let moved = node.run("router-hosts host update tv.lan --ip 192.168.1.51 --move -f table 2>&1");
    assert!(!moved.contains("its own entry"), "{moved}");
    let reservation = format!("grep 00:50,192.168.1.51 {HOME}/reservations/router-hosts");
    until(|| router.try_run(&reservation));
    assert!(!sections(&router).contains("config host"));

    router.power_off();
    node.run("router-hosts host update tv.lan --ip 192.168.1.52; router-hosts host delete git.lan --move");
    router.power_on();
    until_addresses(&node, "tv.lan git.lan", "192.168.1.52");

    let host = "'config domain' 'option name git.lan' 'option ip 10.0.0.41'";
    save_and_apply(&router, &format!("{lease} 'option ip 192.168.1.53' {host}"));
    until_answers(&node, 11, "tv.lan git.lan", "192.168.1.53 10.0.0.41");
    until_addresses(&node, "tv.lan git.lan", "192.168.1.53 10.0.0.41");
}

#[test]
fn the_receiver_disables_only_whole_entries_and_only_if_it_allows_edits() {
    let switch = Switch::boot();
    let node = first_node(&switch);
    let router = Router::boot(&switch, 2);
    router.run(&format!(
        "printf '%s\n' no-negcache address=/ads.test/0.0.0.0 local=/x.test/ dhcp-host=02:00:00:00:00:09,ignore \
            host-record=tv.lan,10.0.0.7 >/etc/dnsmasq.conf
        printf '%s\n' '127.0.0.1 localhost' '0.0.0.0 ads.lan' >/etc/hosts; {SECTIONS}"
    ));
    router.add(&node);
    node.run("systemctl stop router-hosts");
    let before = router.run(FILES);
    assert_eq!(disable(&router, "2:5"), "failed consent");

    router.run(&format!("touch {HOME}/allow-edits"));
    // Settings, a part of a section, blocking lines, and a line that does not exist.
    for places in [
        "1:1,1:2,1:3",
        "1:2",
        "1:4,1:5",
        "1:6",
        "2:1",
        "2:2",
        "2:3",
        "2:4",
        "2:5,3:1",
        "3:2",
        "2:9",
    ] {
        let reply = disable(&router, places);
        assert_eq!(reply, "rejected they are no plain entries", "{places}");
    }
    assert_eq!(disable(&router, "/etc/hosts:1"), "failed request");
    let edit = "sed -i '1i # new' /etc/dnsmasq.conf; touch -t 202001010000 /tmp/run/dnsmasq.pid";
    assert_eq!(disable_after(&router, edit, "2:5"), "waits unread");
    let edit = "sed -i 1d /etc/dnsmasq.conf; /etc/init.d/dnsmasq restart";
    assert_eq!(disable_after(&router, edit, "2:6"), "waits changed");
    assert_eq!(router.run(FILES), before);

    // This dnsmasq starts only with the entry. The attempt is not repeated.
    router.run("sed -i 's,^    dnsmasq -C,    ! grep -q ^host-record=tv /etc/dnsmasq.conf || dnsmasq -C,' /etc/init.d/dnsmasq");
    let rejection = "rejected dnsmasq has not started without them; see its log";
    assert_eq!(disable(&router, "1:3,2:5"), rejection);
    assert_eq!(router.run(FILES), before);
    assert_eq!(dig(&node, 2, "tv.lan a.apps.lan"), "10.0.0.7 10.0.0.20");
    let starts = router.run("cat /tmp/starts");
    assert_eq!(disable(&router, "1:3,2:5"), rejection);
    assert_eq!(router.run("cat /tmp/starts"), starts);

    assert_eq!(disable(&router, "1:3"), "ok");
    assert_eq!(dig(&node, 2, "tv.lan a.apps.lan"), "10.0.0.7");
    // A restart just before delays nothing.
    let restarted = format!("cut -d. -f1 /proc/uptime >{RUN}/restarted");
    assert_eq!(disable_after(&router, &restarted, "2:5"), rejection);
    assert_eq!(disable_after(&router, &restarted, "1:7,1:8,1:9"), "ok");
    until_addresses(&node, "git.lan radio.lan", "10.0.0.30");
}

#[test]
fn a_lost_connection_or_a_kill_leaves_dnsmasq_running() {
    let switch = Switch::boot();
    let node = first_node(&switch);
    let router = Router::boot(&switch, 2);
    router.run(SECTIONS);
    router.trust_at(&node);
    node.run(&format!("{} --entries follow", router.add_command()));
    until_movable(&node, "radio.lan");
    // dnsmasq stays stopped while /tmp/hold exists, and a start that has waited does nothing after /tmp/kill.
    router.run(
        "sed -i '/^start() /a [ ! -e /tmp/hold ] || { touch /tmp/held; while [ -e /tmp/hold ]; do usleep 20000; done; ! rm /tmp/kill || exit; }' \
            /etc/init.d/dnsmasq",
    );

    let kill = "touch /tmp/kill; for pid in $(pidof receiver); do kill -9 $pid || [ ! -e /proc/$pid ]; done";
    for (name, asked, end) in [
        ("radio.lan", "music.lan", END_SESSION),
        ("apps.lan", "wiki.apps.lan", kill),
    ] {
        router.run(&format!(
            "{FORGET_RESTART}; rm -f /tmp/held; touch /tmp/hold"
        ));
        node.run(&format!(
            "router-hosts host update {name} --ip 10.0.0.99 --move"
        ));
        until(|| router.try_run("test -e /tmp/held"));
        node.run("kill -STOP $(cat /run/router-hosts.pid)");
        router.run(&format!("{end}; rm /tmp/hold"));
        until_addresses(&node, asked, "10.0.0.99");
        node.run("kill -CONT $(cat /run/router-hosts.pid)");
        until_addresses(&node, asked, "10.0.0.99");
        until(|| {
            router.try_run(&format!(
                "grep {name} {HOME}/disabled; test ! -e {RUN}/disabling"
            ))
        });
    }

    // New records stay after a kill of the whole process group, unless dnsmasq does not start with them.
    router.run("sed -i 's,^    dnsmasq -C,    grep -qr bad.lan /tmp/dnsmasq.main.d || dnsmasq -C,' /etc/init.d/dnsmasq");
    for domain in ["more", "bad"] {
        router.run(&format!("{FORGET_RESTART}; rm /tmp/held; touch /tmp/hold"));
        node.run(&format!(
            "router-hosts record add '*.{domain}.lan' A 10.0.0.98"
        ));
        until(|| router.try_run("test -e /tmp/held"));
        node.run("kill -STOP $(cat /run/router-hosts.pid)");
        router.run(&format!(
            "kill -9 -$(cut -d' ' -f5 /proc/$(cat {RUN}/taking)/stat); rm /tmp/hold"
        ));
        until_addresses(&node, "a.more.lan a.bad.lan", "10.0.0.98");
        until(|| router.try_run(&format!("test ! -e {RUN}/taking")));
        node.run("kill -CONT $(cat /run/router-hosts.pid)");
    }
}

#[test]
fn a_cname_of_the_cluster_that_is_typed_in_luci_does_not_stop_dnsmasq() {
    let switch = Switch::boot();
    let node = first_node(&switch);
    let mut router = Router::boot(&switch, 2);
    node.run("router-hosts record add files.lan CNAME nas.lan");
    router.run(SECTIONS);
    router.add(&node);
    until(|| router.try_run(&format!("grep cname=files.lan {HOME}/records")));
    node.run("systemctl stop router-hosts");
    router.reboot();

    save_and_apply(
        &router,
        "'config cname' 'option cname files.lan' 'option target git.lan'",
    );
    assert_eq!(dig(&node, 2, "files.lan CNAME"), "git.lan.");
    // A node may offer its line again before OpenWrt has generated the new settings.
    router.run("printf '%s\n' 'config cname' 'option cname more.lan' 'option target git.lan' >>/etc/config/dhcp; : >/tmp/starts");
    let reply = offer_after(&router, "", "records", "cname=more.lan,nas.lan", "B 9");
    assert!(reply.contains("duplicate CNAME"), "{reply}");
    assert_eq!(router.run("cat /tmp/starts"), "");
}

#[test]
fn another_linux_disables_lines_and_starts_again_after_a_typed_cname() {
    let switch = Switch::boot();
    let node = first_node(&switch);
    let linux = linux(&switch, "");
    let deploy = "printf '%s\n' '# mine' '10.0.0.7 tv.lan' '10.0.0.8 pc.lan' >/etc/hosts; pkill -HUP -F /run/dnsmasq/dnsmasq.pid";
    linux.run(&format!(
        "mkdir -p /etc/dnsmasq.d; echo cname=docs.lan,nas.lan >/etc/dnsmasq.d/mine.conf
        echo 10.0.0.9 made.lan >/run/made; echo addn-hosts=/run/made >>/etc/dnsmasq.conf; systemctl restart dnsmasq; {deploy}"
    ));
    super::add_linux(&node, &linux);
    node.run("router-hosts dns follow --router 192.168.1.2 --entries read-only");
    node.fails("router-hosts host delete tv.lan", &["--entries follow"]);
    linux.run(&format!("touch {HOME}/allow-edits"));
    until_movable(&node, "tv.lan");
    node.fails("router-hosts host delete made.lan", &["generated"]);

    // A hosts file needs no restart. An old file that keeps returning is left to its owner.
    linux.restarts();
    node.run("router-hosts host update tv.lan --ip 10.0.0.17 --move");
    for _ in 0..5 {
        linux.until("grep -x '#10.0.0.7 tv.lan # router-hosts [0-9]*: to enable it, remove only the first #' /etc/hosts");
        until_addresses(&node, "tv.lan pc.lan", "10.0.0.17 10.0.0.8");
        linux.run(deploy);
    }
    until_problem(&node, "FOLLOW_OUTDATED", "keeps returning");
    assert_eq!(dig(&node, 11, "tv.lan"), "10.0.0.17");
    linux.run("sed -i /tv.lan/d /etc/hosts; pkill -HUP -F /run/dnsmasq/dnsmasq.pid");
    assert_eq!(linux.restarts(), "");

    node.run("router-hosts record update docs.lan CNAME pc.lan --move");
    until_answers(&node, 2, "docs.lan", "pc.lan. 10.0.0.8");
    assert_eq!(linux.restarts(), "dnsmasq");

    // The user restarts dnsmasq before a node has seen the line.
    node.run("kill -STOP $(cat /run/router-hosts.pid)");
    linux.run("echo cname=docs.lan,tv.lan >>/etc/dnsmasq.d/mine.conf; ! systemctl restart dnsmasq");
    node.run("kill -CONT $(cat /run/router-hosts.pid)");
    until_answers(&node, 2, "docs.lan", "tv.lan. 10.0.0.17");
    until_answers(&node, 11, "docs.lan | tail -n 1", "10.0.0.17");
}

#[test]
fn a_later_permission_replaces_an_earlier_receiver_and_ends_with_its_cluster() {
    let switch = Switch::boot();
    let node = first_node(&switch);
    let router = Router::boot(&switch, 2);
    router.run(SECTIONS);
    router.add(&node);
    let released = include_str!("../../released/receiver-0.10.0.sh");
    router.install_receiver(released);
    node.run("router-hosts dns follow --router 192.168.1.2 --entries read-only");
    node.run("router-hosts record add '*.more.lan' A 10.0.0.98");
    until_addresses(&node, "a.more.lan", "10.0.0.98");
    node.fails("router-hosts host delete git.lan", &["--entries follow"]);

    node.run(&format!(
        "{TYPING} router-hosts dns follow --router 192.168.1.2 --entries follow"
    ));
    until_movable(&node, "git.lan");
    assert!(router.run(&format!("cat {HOME}/receiver")) != released);
    router.add(&node);
    router.run(FORGET_RESTART);
    node.run("router-hosts host delete git.lan --move");
    until_addresses(&node, "git.lan radio.lan", "10.0.0.30");

    let other = super::machine(&switch, 12);
    other.run("router-hosts cluster init --name shed --address 192.168.1.12; router-hosts host add tv.lan 192.168.1.9");
    router.add(&other);
    router.run(&format!("test ! -e {HOME}/allow-edits"));
}

#[track_caller]
fn until_movable(node: &Machine, name: &str) {
    node.until(&format!(
        "router-hosts host get {name} -f json | grep resolver:movable"
    ));
}

/// Waits for these addresses at the router. A CNAME becomes an alias in the cluster.
#[track_caller]
fn until_addresses(node: &Machine, names: &str, expected: &str) {
    until_answers(node, 2, &format!("{names} | sed '/lan.$/d'"), expected);
}

fn sections(router: &Router) -> String {
    router.run("grep -v '^#' /etc/config/dhcp")
}

/// Adds these quoted lines, and then does what procd does.
fn save_and_apply(router: &Router, lines: &str) {
    router.run(&format!(
        "printf '%s\n' {lines} >>/etc/config/dhcp; sh /tmp/trigger; /etc/init.d/dnsmasq restart"
    ));
}

/// The reply to `disable` for these places of the present listing, without records.
fn disable(router: &Router, places: &str) -> String {
    disable_after(router, "", places)
}

/// As [`disable`], with a `script` between the listing and the request.
fn disable_after(router: &Router, script: &str, places: &str) -> String {
    let list = format!(
        r#"{FORGET_RESTART}; rm -f {RUN}/writer; echo entries >&3; listed=00
        while read -r tag rest && [ $tag != ok ] && [ $tag != failed ]; do [ $tag != listed ] || listed=$rest; done
        {script}"#
    );
    let order = format!("B 9 $listed {places}");
    offer_after(router, &list, "disable", "# none", &order)
}

/// Each start of dnsmasq adds a line to /tmp/starts.
const SECTIONS: &str = r"mkdir -p /etc/config
printf '%s\n' 'config dnsmasq' 'option domain lan' 'list address /apps.lan/b.lan/10.0.0.20' \
    'config domain' 'option name radio.lan' 'option ip 10.0.0.30' 'config domain' 'option name git.lan' 'option ip 10.0.0.40' \
    'config cname' 'option cname music.lan' 'option target radio.lan' >/etc/config/dhcp
sed -i '/^start() /a echo start >>/tmp/starts' /etc/init.d/dnsmasq
/etc/init.d/dnsmasq restart";

const FILES: &str = "cat /etc/config/dhcp /etc/dnsmasq.conf /etc/hosts";

const RUN: &str = "/var/run/router-hosts-copy";

/// Spares the test the 10 s between two restarts.
const FORGET_RESTART: &str = "rm -f /var/run/router-hosts-copy/restarted";
