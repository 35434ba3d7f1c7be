//! Real resolvers as routers without SSH, with the settings that `router add` prints. Their network has no way out.

use serde_json::Value;

use crate::support::namespaces::Machine;
use crate::support::{Switch, wait_for};

const ADD: &str = "router-hosts router add 192.168.1.1 --name gate --timeout 60s -f json --kind";

/// A node with dnsmasq and the host nas.lan, and the machine of the router.
fn machines(switch: &Switch) -> [Machine; 2] {
    let node = switch.add_machine(10);
    node.run(
        "echo attic >/proc/sys/kernel/hostname; mkdir /var/lib/misc
        echo no-resolv >/etc/dnsmasq.conf; systemctl restart dnsmasq
        router-hosts init --connect --entries leave --address 192.168.1.10; router-hosts host add nas.lan 10.0.0.5 --wait=answering",
    );
    [node, switch.add_machine(1)]
}

/// Stores the router, and returns the lines of each step.
fn printed(node: &Machine, kind: &str) -> Vec<String> {
    let added = node.json(&format!("{ADD} {kind} --no-wait"));
    let steps = added["steps"].as_array().unwrap().iter();
    let lines = steps.filter_map(|it| it["lines"].as_str());
    lines.map(str::to_owned).collect()
}

/// Waits until the router has this state, and returns the status.
#[track_caller]
fn until_state(node: &Machine, state: &str) -> Value {
    wait_for(state, || {
        let status = node.json("router-hosts status -f json || true");
        let text = status.to_string();
        (status["routers"][0]["state"] == state)
            .then_some(status)
            .ok_or(text)
    })
}

fn ask(machine: &Machine, name: &str) -> String {
    machine
        .run(&format!("dig +short @192.168.1.1 {name}"))
        .trim()
        .to_owned()
}

#[test]
fn unbound_in_a_chroot_gets_the_zone_while_it_has_a_row() {
    let switch = Switch::boot();
    let [node, router] = machines(&switch);
    router.needs(&["unbound"]);
    let lines = printed(&node, "opnsense");
    let [open_port, clauses, _restart] = &lines[..] else {
        panic!("{lines:?}");
    };
    node.run(&format!("sudo() {{ \"$@\"; }}; {open_port}"));
    router.run(&format!(
        "install -d -o unbound /var/lib/unbound
        cat >/etc/unbound/unbound.conf <<END
server:
    interface: 192.168.1.1
    access-control: 192.168.1.0/24 allow
    chroot: /var/lib/unbound
    directory: /var/lib/unbound
    pidfile: /run/unbound.pid
    module-config: iterator
    private-address: 10.0.0.0/8
    local-zone: . refuse
{clauses}
END
        systemctl restart unbound"
    ));
    assert_eq!(node.json(&format!("{ADD} opnsense"))["answered"], "nas.lan");

    // The wait ends before Unbound's own refresh after 60 s, so only NOTIFY can make it succeed.
    for change in [
        "host update nas.lan --ip 10.0.0.6",
        "record add '*.apps.lan' A 10.0.0.9",
    ] {
        let done = node.run(&format!("router-hosts {change} --wait=answering -f table"));
        assert!(done.contains("router gate: answers the names"), "{done}");
    }
    assert_eq!(ask(&node, "wiki.apps.lan"), "10.0.0.9");
    let explained = node.json("router-hosts explain nas.lan -f json");
    assert_eq!(
        explained["routers"][0]["comparison"]["answers"][0]["resolver"],
        "10.0.0.6"
    );

    node.run("router-hosts host add git.home.example.com 10.0.0.8");
    let said = node.run("router-hosts record add g.lan CNAME git.home.example.com -f table 2>&1");
    assert!(
        said.contains("git.home.example.com is outside the zone lan"),
        "{said}"
    );
    node.until("(router-hosts status -f table || true) | grep -q 'in another zone'");

    node.run("systemctl stop router-hosts");
    router.run("systemctl restart unbound");
    assert_eq!(ask(&node, "nas.lan"), "10.0.0.6");
    node.run("systemctl restart router-hosts");

    let transfer = "dig @192.168.1.10 -p 5300 lan AXFR";
    router.until(&format!("{transfer} | grep -q 10.0.0.6"));
    node.run("router-hosts router remove gate");
    router.until(&format!("{transfer} | grep -q 'Transfer failed'"));
    node.run("router-hosts host update nas.lan --ip 10.0.0.7");
    node.run(&format!("{ADD} pfsense"));
    assert_eq!(ask(&node, "nas.lan"), "10.0.0.7");
}

#[test]
fn a_forwarder_with_rebind_protection_is_wrong_until_it_has_all_printed_lines() {
    let switch = Switch::boot();
    let [node, router] = machines(&switch);
    let lines = printed(&node, "other").concat();
    let configure = |lines: &str| {
        let own = "no-resolv\nstop-dns-rebind\nmin-cache-ttl=9";
        router.run(&format!(
            "echo '{own}\n{lines}' >/etc/dnsmasq.conf; systemctl restart dnsmasq"
        ));
    };
    configure(lines.lines().next().unwrap());
    let status = until_state(&node, "wrong");
    assert_eq!(status["verdict"], "degraded");
    let table =
        node.run("router-hosts status -f table || true; router-hosts doctor -f table || true");
    for words in [
        "gate    192.168.1.1  other  attic  wrong for",
        "the router gate answers nas.lan with no data instead of 10.0.0.5",
        "`router-hosts router add 192.168.1.1 --kind other`",
        "DNS AT 192.168.1.1",
    ] {
        assert!(table.contains(words), "{words}: {table}");
    }
    let change = "router-hosts host add tv.lan 10.0.0.8 --wait=answering --timeout 3s";
    node.fails(change, &["router gate: answers"]);

    configure(&lines);
    node.run(&format!("{ADD} other"));
    assert_eq!(until_state(&node, "right")["verdict"], "healthy");

    // The old answer stays in its cache for longer than a resolver may be wrong.
    assert_eq!(ask(&node, "nas.lan"), "10.0.0.5");
    node.run("router-hosts host update nas.lan --ip 10.0.0.6 --wait=answering --timeout 60s");
    assert_eq!(ask(&node, "nas.lan"), "10.0.0.6");
    let right_for = until_state(&node, "right")["routers"][0]["seconds"].as_u64();
    assert!(right_for >= Some(5), "it was wrong meanwhile");
}

#[test]
fn adding_a_router_again_asks_it_now_in_each_domain_and_lists_its_own_entries() {
    let switch = Switch::boot();
    let [node, router] = machines(&switch);
    node.run("router-hosts host add tv.lan 10.0.0.6; router-hosts host add db.internal 10.0.0.7");
    let lines = printed(&node, "other").concat();
    let configure = |lines: &str| {
        router.run(&format!(
            "echo 'no-resolv\n{lines}' >/etc/dnsmasq.conf; systemctl restart dnsmasq"
        ));
    };
    configure(&format!("{lines}\nhost-record=nas.lan,10.0.0.222"));
    let warnings = node.json(&format!("{ADD} other"))["warnings"].to_string();
    let old =
        "answers nas.lan with 10.0.0.222 instead of 10.0.0.5: the router has an entry of its own";
    assert!(warnings.contains(old), "{warnings}");

    // The status stays right until the next periodic check, and the newest host is still answered.
    configure("server=/internal/192.168.1.10");
    let again = ADD.replace("60s", "4s");
    node.fails(&format!("{again} other"), &["answers tv.lan with REFUSED"]);
    until_state(&node, "wrong");

    for change in [
        "router-hosts host add git.home.example.com 10.0.0.8",
        "echo 10.0.0.9 a.corp >/tmp/more; router-hosts import /tmp/more",
    ] {
        let said = node.run(&format!("{change} -f table 2>&1"));
        assert!(said.contains("the router gate does not get"), "{said}");
    }
    let said = node.run("router-hosts host add pc.lan 10.0.0.10 -f table 2>&1");
    assert!(!said.contains("does not get"), "{said}");
}
