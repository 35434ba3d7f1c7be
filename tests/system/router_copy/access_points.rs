//! An OpenWrt without a DHCP server gets the lease file from which its LuCI names devices.

use test_support::script::lacks;

use super::{HOME, Router, dig, first_node, until, until_answers, until_fault};
use crate::support::namespaces::Machine;
use crate::support::{Switch, wait_for};

#[test]
fn an_access_point_has_the_devices_of_its_site_until_its_removal() {
    let switch = Switch::boot();
    let node = node_with_reservation(&switch);
    let gateway = Router::boot(&switch, 2);
    gateway.run(&format!(
        "mkdir /etc/config; echo config dnsmasq >/etc/config/dhcp; echo '{PHONE}' >{LEASES}; {SERVE_DHCP}"
    ));
    gateway.add(&node);
    let mut access_point = Router::boot(&switch, 3);
    access_point.become_access_point();
    let before = access_point.files();

    access_point.trust_at(&node);
    let shown = node.run(&format!("{} -f table", access_point.add_command()));
    assert!(
        shown.starts_with("Added 192.168.1.3 as an access point: it gets the names of devices"),
        "{shown}"
    );
    until_file(&access_point, &[NAS, PHONE]);
    assert_eq!(gateway.run(&format!("cat {LEASES}")).trim(), PHONE);

    // It is no resolver: nothing waits for its answers.
    let writes = access_point.writes();
    node.run("router-hosts host update nas.lan --clear-mac --wait=answering");
    until_file(&access_point, &[PHONE]);
    assert_eq!(access_point.writes(), writes);
    let status = node.json("router-hosts status -f json");
    assert_eq!(status["access_points"][0]["state"], "right", "{status}");
    assert_eq!(status["routers"].as_array().unwrap().len(), 1);
    node.until(
        "router-hosts status -f table | grep -E '^192.168.1.3 +access-point +attic +1 device$'",
    );

    access_point.reboot();
    until_file(&access_point, &[PHONE]);
    let again = node.json(&format!("{} --if-not-exists", access_point.add_command()));
    assert_eq!(again["changed"], false, "{again}");

    node.run("router-hosts router remove 192.168.1.3");
    assert_eq!(access_point.files(), before);
    access_point.run(&format!("test ! -e {LEASES}"));
}

#[test]
fn the_lease_file_of_a_dhcp_server_or_in_flash_is_not_touched() {
    let switch = Switch::boot();
    let node = node_with_reservation(&switch);
    let access_point = Router::boot(&switch, 3);
    let add = access_point
        .add_command()
        .replace("openwrt", "access-point");
    access_point.trust_at(&node);
    access_point.run(SERVE_DHCP);
    node.fails(&add, &["it serves DHCP"]);

    // The pool of a disabled dnsmasq does not count.
    access_point.become_access_point();
    access_point.run(
        "mkdir /etc/config; printf '%s\n' 'config dnsmasq' 'config dhcp lan' >/etc/config/dhcp",
    );
    node.run(&add);
    until_file(&access_point, &[NAS]);

    // dnsmasq rewrites the file for its first lease. Until then, it must not answer for a lease of the cluster.
    access_point.run("/etc/init.d/dnsmasq start");
    until_fault(&node, "SERVES_DHCP");
    assert_eq!(dig(&node, 3, "nas.lan"), "");
    access_point.run(&format!("echo '{PHONE}' >{LEASES}"));
    node.run("router-hosts host add tv.lan 192.168.1.9 --mac 02:00:00:00:00:09");
    until_warning(&node, "switch its DHCP server off");
    access_point.run(&format!(
        "echo devices 1 x | {HOME}/receiver | grep -x older; grep -xF '{PHONE}' {LEASES}"
    ));

    access_point.run("/etc/init.d/dnsmasq stop; touch /etc/leases; echo /etc/leases >/etc/leasefile; touch /etc/config/dhcp");
    until_warning(&node, "delete the `leasefile` option");
    access_point.run("test ! -s /etc/leases; rm /etc/leasefile; touch /etc/config/dhcp");
    until_file(
        &access_point,
        &[NAS, "0 02:00:00:00:00:09 192.168.1.9 tv *"],
    );
    node.until(&lacks("router-hosts status -f json", "ACCESS_POINT_STALE"));

    // Its key sets no DNS name, and writes only leases.
    node.run("systemctl stop router-hosts");
    let replies = access_point.run(&format!(
        "sum=$(echo conf-file=/x | sha256sum | cut -c-64)
        printf '%s\n' 'hosts 1 x A 1' entries | {HOME}/receiver
        cd /tmp; rm -f /var/run/router-hosts-copy/writer; mkfifo in
        {HOME}/receiver <in | {{
            exec 3>in; read -r _; read -r _
            echo devices 13 $sum >&3; read -r _
            echo conf-file=/x >&3; exec 3>&-; cat
        }}"
    ));
    assert_eq!(replies.matches("failed request").count(), 2, "{replies}");
    assert!(replies.ends_with("failed lines\n"), "{replies}");
}

#[test]
fn a_copy_without_dhcp_gets_the_devices_and_does_not_report_them_as_its_leases() {
    let switch = Switch::boot();
    let node = node_with_reservation(&switch);
    let router = Router::boot(&switch, 2);
    router.run("mkdir /etc/config; printf '%s\n' 'config dnsmasq' 'config dhcp lan' 'option ignore 1' >/etc/config/dhcp");
    router.trust_at(&node);
    let shown = node.run(&format!(
        "{} --entries leave -f table",
        router.add_command()
    ));
    assert!(shown.contains("its LuCI also gets the names"), "{shown}");
    until_file(&router, &[NAS]);

    router.run(SERVE_DHCP);
    node.until(&lacks("router-hosts router list -f json", "devices"));
    let listed = node.json("router-hosts router list -f json");
    assert_eq!(listed[0]["copy"]["leases"], 0, "{listed}");
    router.run(&format!("echo '{PHONE}' >{LEASES}"));
    until_answers(&node, 11, "phone.lan", "192.168.1.120");

    // A router with a copy becomes an access point only after its removal, also if that has not reached it.
    router.become_access_point();
    node.fails(&router.add_command(), &["dnsmasq does not run"]);
    let add = router.add_command().replace("openwrt", "access-point");
    node.fails(&add, &["router remove 192.168.1.2"]);
    router.run("sed -i s/ssh-ed25519/broken/ /etc/dropbear/authorized_keys");
    node.run("router-hosts router remove 192.168.1.2 --drop-names");
    router.run(&format!("test -e {HOME}/servers"));
    node.run(&router.add_command());
    until(|| {
        router.try_run(&format!(
            "test ! -e {HOME}/servers; test ! -e /etc/serversfile"
        ))
    });
    until_file(&router, &[NAS]);
}

fn node_with_reservation(switch: &Switch) -> Machine {
    let node = first_node(switch);
    node.run("router-hosts host update nas.lan --mac 02:00:00:00:00:08");
    node
}

#[track_caller]
fn until_file(router: &Router, lines: &[&str]) {
    let expected = format!("# router-hosts\n{}\n", lines.join("\n"));
    wait_for(&format!("the lease file is {expected}"), || {
        let text = router.try_run(&format!("cat {LEASES}"))?;
        (text == expected).then_some(()).ok_or(text)
    });
}

/// Waits for a warning about the access point, in a healthy cluster.
#[track_caller]
fn until_warning(node: &Machine, remedy: &str) {
    wait_for(&format!("the status says: {remedy}"), || {
        let status = node.json("router-hosts status -f json");
        let problems = status["problems"].to_string();
        let is_warned = problems.contains("ACCESS_POINT_STALE") && problems.contains(remedy);
        (is_warned && status["verdict"] == "healthy")
            .then_some(())
            .ok_or(problems)
    });
}

const LEASES: &str = "/tmp/dhcp.leases";
const NAS: &str = "0 02:00:00:00:00:08 192.168.1.8 nas *";
const PHONE: &str = "0 02:00:00:00:00:01 192.168.1.120 phone *";

const SERVE_DHCP: &str =
    "echo dhcp-range=192.168.1.100,192.168.1.199 >/etc/ranges; /etc/init.d/dnsmasq restart";
