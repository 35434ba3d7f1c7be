//! A router keeps its DHCP, its own changes and its processor, and gets only what a node sends.

use super::*;
use test_support::script;

const RANGE: &str = "dhcp-range=192.168.1.100,192.168.1.200";

/// The reply to one offer of a file, from a session of its own.
pub(super) fn offer(router: &Router, request: &str, text: &str, order: &str) -> String {
    offer_after(router, "", request, text, order)
}

/// As [`offer`], after a script that can send requests to descriptor 3, and read their replies.
pub(super) fn offer_after(
    router: &Router,
    script: &str,
    request: &str,
    text: &str,
    order: &str,
) -> String {
    router.run(&format!(
        "cd /tmp; rm -f in; mkfifo in; printf '{text}\\n' >file
        {HOME}/receiver <in | {{
            exec 3>in; read -r _; read -r reply
            {script}
            echo {request} $(wc -c <file) $(sha256sum <file | cut -c-64) {order} >&3; read -r reply
            [ \"$reply\" != send ] || {{ cat file >&3; read -r reply; }}
            printf %s \"$reply\"
        }}"
    ))
}

#[test]
fn the_installation_waits_for_a_dnsmasq_that_procd_starts_again() {
    let switch = Switch::boot();
    let node = first_node(&switch);
    let router = Router::boot(&switch, 2);
    router.run("/etc/init.d/dnsmasq stop; touch /tmp/respawn");
    router.add(&node);
    assert_eq!(dig(&node, 2, "nas.lan"), "192.168.1.8");
}

#[test]
fn the_installation_keeps_dhcp_and_the_staged_changes_of_the_user() {
    let switch = Switch::boot();
    let (node, router) = (first_node(&switch), Router::boot(&switch, 2));
    router.run(&format!(
        "echo {RANGE} >/etc/ranges; /etc/init.d/dnsmasq restart; touch /tmp/other-server"
    ));
    router.run("uci set 'dhcp.@dnsmasq[0].unfinished=1'");
    node.fails(&router.add_command(), &["not committed"]);
    router.run("test ! -e /etc/unfinished; rm /tmp/.uci/unfinished");

    // A restart would give way to the other server.
    router.add(&node);
    router.run("grep dhcp-range /var/etc/dnsmasq.conf.main");
    node.run("router-hosts router remove 192.168.1.2 --drop-names");
    router.run("grep dhcp-range /var/etc/dnsmasq.conf.main; rm /tmp/dhcp-check");
    node.fails(
        &router.add_command(),
        &["has switched DHCP off", "taken back"],
    );
    until(|| router.try_run(&format!("test ! -e /etc/serversfile; test ! -e {HOME}")));
}

#[test]
fn the_copy_follows_the_present_settings_of_its_own_instance() {
    let switch = Switch::boot();
    let (node, router) = (first_node(&switch), Router::boot(&switch, 2));
    router.run(&format!(
        "echo {RANGE} >/etc/ranges; printf '%s\n' dhcp-leasefile=/tmp/guest.leases dhcp-range=192.168.3.100,192.168.3.200 >/etc/guest
        echo '0 02:00:00:00:00:01 192.168.1.120 phone *' >/tmp/dhcp.leases; /etc/init.d/dnsmasq restart"
    ));
    router.add(&node);
    until_answers(&node, 11, "phone.lan", "192.168.1.120");
    node.run("router-hosts host add cam.lan 192.168.3.9 --mac 02:00:00:00:00:09");
    node.until("router-hosts host get cam.lan | grep other_network");

    router.run("echo /etc/leases >/etc/leasefile; echo '0 02:00:00:00:00:02 192.168.1.121 tablet *' >/etc/leases; /etc/init.d/dnsmasq reload");
    until_answers(&node, 11, "tablet.lan", "192.168.1.121");

    // The name has moved, and the device has not.
    let moved = node.run(
        "router-hosts host add tablet.lan 192.168.1.40 --mac 02:00:00:00:00:02 --wait -f table",
    );
    let words = "tablet.lan still has 192.168.1.121 instead of 192.168.1.40";
    assert!(
        moved.contains(&format!("{words}: connect the device again")),
        "{moved}"
    );
    node.run(&script::lacks(
        "router-hosts host get tablet.lan",
        "pending",
    ));
    node.until(&format!("router-hosts status | grep '{words}'"));

    router.run("seq 20000 | sed 's,.*,address=/ads&.example/,' >>/etc/dnsmasq.conf; sed -i 1idhcp-authoritative /etc/dnsmasq.conf");
    node.until("router-hosts status | grep '/etc/dnsmasq.conf is not read whole'");
    node.run("router-hosts host update tablet.lan --ip 192.168.1.41");
    until(|| {
        router.try_run(&format!(
            "grep 192.168.1.41 {HOME}/reservations/router-hosts"
        ))
    });
}

#[test]
fn a_private_host_hides_the_public_address_of_the_other_family() {
    let switch = Switch::boot();
    let (node, router) = (first_node(&switch), Router::boot(&switch, 2));
    let upstream = switch.add_machine(1);
    upstream.run("dnsmasq -C /dev/null -x /run/up.pid -u nobody -Rh --address=/example.com/2001:db8::1 --address=/example.com/198.18.0.1");
    router.run("echo server=192.168.1.1 >/etc/dnsmasq.conf; /etc/init.d/dnsmasq restart");
    router.add(&node);
    until_answers(&node, 2, "cloud.example.com AAAA", "2001:db8::1");
    node.run("router-hosts host add cloud.example.com 192.168.1.9");
    until_answers(
        &node,
        2,
        "cloud.example.com A cloud.example.com AAAA",
        "192.168.1.9",
    );
    assert_eq!(
        dig(&node, 2, "www.example.com a.cloud.example.com"),
        "198.18.0.1 198.18.0.1"
    );
}

#[test]
fn the_receiver_has_one_writer_and_takes_only_the_lines_of_a_node() {
    let switch = Switch::boot();
    let (node, router) = (first_node(&switch), Router::boot(&switch, 2));
    router.run(&format!(
        "echo {RANGE} >/etc/ranges; /etc/init.d/dnsmasq restart"
    ));
    router.add(&node);
    let names = || offer(&router, "names", "192.168.1.120 phone.lan", "");
    assert_eq!(names(), "older");
    node.run("systemctl stop router-hosts");
    until(|| {
        Some(names())
            .filter(|it| it == "ok")
            .ok_or("the node is still the writer".into())
    });
    for (request, line) in [
        ("reservations", "*:*:*:*:*:*,ignore"),
        ("servers", "dhcp-script=/bin/sh"),
        ("hosts", "a b"),
    ] {
        assert_eq!(
            offer(&router, request, line, "B 9"),
            "failed lines",
            "{line}"
        );
    }
}

#[test]
fn a_look_at_a_router_at_rest_starts_two_processes() {
    let switch = Switch::boot();
    let (node, router) = (first_node(&switch), Router::boot(&switch, 2));
    router.run(&format!(
        "echo {RANGE} >/etc/ranges; /etc/init.d/dnsmasq restart"
    ));
    router.add(&node);
    node.run("systemctl stop router-hosts");
    until(|| router.try_run(&format!("grep nas.lan {HOME}/hosts && ! pidof receiver")));
    // Process ids are given in order, and /proc/loadavg ends with the last one. The first looks read the files.
    let counted = router.run(&format!(
        "cd /tmp; rm -f in; mkfifo in
        {HOME}/receiver <in | {{
            exec 3>in; read -r _; read -r _
            look() {{ echo look >&3; read -r _; read -r first; reply=$first; while [ \"$reply\" != ok ]; do read -r reply; done; }}
            look; until [ \"$first\" = same ]; do usleep 200000; look; done
            read -r _ _ _ _ before </proc/loadavg
            for _ in 1 2 3 4 5 6 7 8 9 10; do look; done
            read -r _ _ _ _ after </proc/loadavg
            echo $((after - before))
        }}"
    ));
    assert_eq!(counted, "20\n");
}

#[test]
fn a_router_is_added_before_the_first_host_and_cleaned_by_the_last_node() {
    let switch = Switch::boot();
    let (node, router) = (machine(&switch, 11), Router::boot(&switch, 2));
    router.run(&format!(
        "echo {RANGE} >/etc/ranges; /etc/init.d/dnsmasq restart"
    ));
    let before = router.files();
    node.run(
        "router-hosts cluster init --name attic --address 192.168.1.11 --connect --entries leave",
    );
    assert!(router.add(&node).contains("router-hosts host add"));
    node.run("router-hosts host add nas.lan 192.168.1.8");
    until_answers(&node, 2, "nas.lan", "192.168.1.8");

    let advice = node.run(
        "router-hosts vip add 192.168.1.53 -f table; router-hosts vip remove 192.168.1.53 --force -f table 2>&1",
    );
    assert!(advice.contains("reconnect those devices"), "{advice}");
    assert!(
        advice.contains("uci add_list dhcp.lan.dhcp_option=6,192.168.1.53")
            && advice.contains("do not need this address"),
        "{advice}"
    );
    node.run("router-hosts cluster leave --yes --drop-names");
    assert_eq!(router.files(), before);
}

#[test]
fn the_last_released_receiver_works_and_one_that_is_too_old_is_one_problem() {
    let switch = Switch::boot();
    let (node, router) = (first_node(&switch), Router::boot(&switch, 2));
    router.add(&node);
    let released = include_str!("../../released/receiver-0.10.0.sh");
    router.install_receiver(released);
    node.run("router-hosts host add tv.lan 192.168.1.9");
    until_answers(&node, 2, "tv.lan", "192.168.1.9");

    router.install_receiver(&released.replace("echo named reports gaps", ""));
    let status = "{ router-hosts status -f json || true; }";
    node.until(&format!("{status} | grep 'receiver that is too old'"));
    node.run("router-hosts host add pc.lan 192.168.1.5");
    let status = node.json(status);
    let [problem] = status["problems"].as_array().unwrap().as_slice() else {
        panic!("{status:#}");
    };
    let remedy = "router-hosts router add 192.168.1.2 --kind openwrt";
    assert!(problem.to_string().contains(remedy), "{problem:#}");

    router.add(&node);
    until_answers(&node, 2, "pc.lan", "192.168.1.5");
    node.until(&script::lacks("router-hosts status", "'too old'"));
}
