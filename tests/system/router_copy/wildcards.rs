//! What the import and the status say about the wildcards and records of a router must be true for the devices.

use super::{Router, add_fallback_lines, dig, first_node, until_answers, until_no_problem};
use crate::support::Switch;
use test_support::script;

const STATUS: &str = "router-hosts status -f table";
const RESTART: &str = "/etc/init.d/dnsmasq restart";

#[test]
fn imported_records_are_right_before_and_after_their_lines_are_deleted() {
    let switch = Switch::boot();
    let node = first_node(&switch);
    let router = Router::boot(&switch, 2);
    let upstream = switch.add_machine(1);
    upstream.run("dnsmasq -C /dev/null -x /run/up.pid -u nobody -Rh -A /example.com/2001:db8::1 -Y _acme-challenge.cloud.example.com,token");
    let own = "address=/cloud.example.com/192.168.1.9\ncname=files.lan,nas.lan\n";
    router.run(&format!(
        "printf '{own}server=192.168.1.1\n' >/etc/dnsmasq.conf; {RESTART}"
    ));
    router.add(&node);
    node.run("router-hosts record add files.lan CNAME nas.lan");

    let imported = node.json(&format!(
        "printf '{own}' | router-hosts import - --wait=answering"
    ));
    assert_eq!(
        imported["cleanup"]["delete_lines"],
        serde_json::json!([2]),
        "{imported}"
    );
    let questions = "cloud.example.com AAAA a.cloud.example.com A _acme-challenge.cloud.example.com TXT files.lan CNAME";
    let answers = "192.168.1.9 \"token\" nas.lan.";
    assert_eq!(dig(&node, 2, questions), answers);
    crate::following::until_problem(&node, "FOLLOW_REPEATED", "repeats files.lan");
    add_fallback_lines(&node);
    let status = node.json("router-hosts status -f json");
    assert_eq!(status["routers"][0]["state"], "right", "{status}");
    assert!(status["problems"][1].is_null(), "{status}");

    // A time in the future keeps the receiver from restarting dnsmasq at the same moment.
    let stamp = "/var/run/router-hosts-copy/restarted";
    router.run(&format!(
        "echo 999999999 >{stamp}; sed -i 1,2d /etc/dnsmasq.conf; {RESTART}; rm {stamp}"
    ));
    until_answers(&node, 2, questions, answers);
    until_no_problem(&node);
}

#[test]
fn a_router_that_reads_no_records_gets_only_hosts_until_the_printed_command_repairs_it() {
    let switch = Switch::boot();
    let (node, router) = (first_node(&switch), Router::boot(&switch, 2));
    node.needs(&["keepalived"]);
    let own = "address=/apps.lan/192.168.1.6\nhost-record=tv.lan,192.168.1.7\n";
    router.run(&format!(
        "echo dhcp-range=192.168.1.100,192.168.1.199 >/etc/ranges; printf '{own}' >/etc/dnsmasq.conf; {RESTART}"
    ));
    router.add(&node);
    let receiver = router.run(&format!("cat {}/receiver", super::HOME));
    router.install_receiver(&receiver.replace("echo records $state", "echo records unread"));
    node.run("router-hosts host add pc.lan 192.168.1.5");
    until_answers(&node, 2, "pc.lan", "192.168.1.5");
    // The node notes that the receiver takes no records between the first hosts of a session and the next.
    node.run("router-hosts host add printer.lan 192.168.1.4 --wait=answering");

    let imported = node.json(&format!("printf '{own}' | router-hosts import -"));
    assert_eq!(imported["cleanup"]["delete_lines"], serde_json::json!([2]));
    node.until(&format!(
        "{STATUS} | grep -F 'answers *.apps.lan only from its own settings'"
    ));
    node.until(&format!("{STATUS} | grep -F 'DNS works at 192.168.1.11 and 192.168.1.2 for local names: attic and the router answer.'"));

    router.run(&format!(": >/etc/dnsmasq.conf; {RESTART}"));
    until_answers(&node, 2, "wiki.apps.lan", "");
    node.until(&format!(
        "{STATUS} | grep -F 'gives wrong answers for *.apps.lan'"
    ));

    node.until(&format!(
        "{STATUS} | grep -F 'router-hosts router add 192.168.1.2 --kind openwrt'"
    ));

    // Devices that ask the virtual IP do not miss the wildcard.
    add_fallback_lines(&node);
    node.run("router-hosts vip add 192.168.1.53 --no-upstream-check");
    let setting = "dhcp_option=6,192.168.1.53";
    node.until(&format!("router-hosts doctor | grep {setting}"));
    router.run(&format!(
        "echo dhcp-option=lan,6,192.168.1.53 >/etc/dnsmasq.conf; {RESTART}"
    ));
    node.until(&format!(
        "{STATUS} >/tmp/status; grep -q '^DNS works at' /tmp/status; ! grep apps.lan /tmp/status"
    ));
    node.run(&script::lacks("router-hosts doctor", setting));

    router.run(&format!(": >/etc/dnsmasq.conf; {RESTART}"));
    node.until(&format!("router-hosts doctor | grep {setting}"));
    assert!(router.add(&node).contains(setting));
    until_answers(&node, 2, "wiki.apps.lan", "192.168.1.6");
    node.until(&script::lacks(STATUS, "apps.lan"));
}

#[test]
fn a_cname_is_a_warning_only_until_its_target_exists() {
    let switch = Switch::boot();
    let (node, router) = (first_node(&switch), Router::boot(&switch, 2));
    router.add(&node);
    node.run("router-hosts record add wiki.lan CNAME tv.lan");
    node.until(&format!("{STATUS} | grep '^warning.*wiki.lan'"));
    node.run("router-hosts host add tv.lan 192.168.1.7");
    until_answers(&node, 2, "wiki.lan", "tv.lan. 192.168.1.7");
    node.until(&format!(
        "{STATUS} >/tmp/status; grep -q '^DNS works at' /tmp/status; ! grep wiki.lan /tmp/status"
    ));
    node.run(&script::lacks(
        "router-hosts explain wiki.lan",
        "NOT_SERVED",
    ));

    let removed = node.run("router-hosts router remove 192.168.1.2 --drop-names -f table");
    assert!(removed.contains("no longer answers the names"), "{removed}");
    node.run("router-hosts host export | grep '^192.168.1.7 tv.lan'");
}

#[test]
fn an_old_entry_that_a_lease_has_explained_is_reported_when_that_lease_ends() {
    let switch = Switch::boot();
    let (node, router) = (first_node(&switch), Router::boot(&switch, 2));
    router.run(&format!(
        "echo '0 02:00:00:00:00:01 192.168.1.120 tv *' >/tmp/dhcp.leases
        echo host-record=tv.lan,192.168.1.120 >/etc/dnsmasq.conf; {RESTART}"
    ));
    router.add(&node);
    node.run("router-hosts host add tv.lan 192.168.1.120");
    node.until("router-hosts lease list | grep 192.168.1.120");
    node.run(
        "router-hosts host update tv.lan --ip 192.168.1.7 --wait=answering --timeout 15s || true",
    );
    router.run("echo '0 02:00:00:00:00:01 192.168.1.7 tv *' >/tmp/dhcp.leases");
    node.until(&format!("{STATUS} | grep -F 'wrong answers for tv.lan'"));
}
