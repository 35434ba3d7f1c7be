//! A router that is the only upstream server of a node's resolver.

use super::{Router, first_node, until_answers};
use crate::support::Switch;
use test_support::script;

#[test]
fn the_commands_of_doctor_keep_all_names_without_the_router() {
    let switch = Switch::boot();
    let node = first_node(&switch);
    let [router, provider] = [2, 3].map(|number| Router::boot(&switch, number));
    router.run("ip address add fd00::2/64 dev eth0");
    node.run("ip address replace fd00::11/64 dev eth0 nodad");
    for server in [&router, &provider] {
        server.run("echo 'address=/#/198.18.0.1' >/etc/dnsmasq.conf; /etc/init.d/dnsmasq restart");
    }
    node.run("router-hosts host add radio 192.168.1.44");
    router.add(&node);
    node.until("dig @fd00::2 +tries=1 +time=1 www.example.com");
    node.run("router-hosts dns connect --apply --upstream 192.168.1.2 --upstream fd00::2");
    node.until("router-hosts doctor -f table | grep '^router.*only your names'");

    node.run("router-hosts doctor -f table | grep -e '--upstream IP' | sed 's/sudo //; s/IP/192.168.1.3/' | sh -e");

    // Only the router makes radio.lan of the host radio.
    node.until("router-hosts doctor -f table | grep '^router.*unknown'");
    node.run("router-hosts doctor -f table | grep -e --add-alias | sed 's/sudo //' | sh -e");
    node.until("router-hosts doctor -f table | grep '^router.*stays'");
    router.run("kill $(cat /var/run/dnsmasq*.pid /var/run/dnsmasq/*.pid 2>/dev/null)");
    node.until("! dig @192.168.1.2 +tries=1 +time=1 www.example.com");
    // dnsmasq tries its other servers when a query is repeated from the same port, as by glibc. dig would take a new port.
    until_answers(&node, 11, "-b 0.0.0.0#20053 www.example.com", "198.18.0.1");
    until_answers(&node, 11, "radio.lan", "192.168.1.44");
}

#[test]
fn each_command_warns_that_leads_to_a_name_that_only_the_router_completes() {
    let switch = Switch::boot();
    let node = first_node(&switch);
    node.needs(&["keepalived", "nft"]);
    let router = Router::boot(&switch, 2);
    node.run("router-hosts host add radio 192.168.1.44");
    let said = router.add(&node);
    assert!(said.contains("--add-alias radio.lan"), "{said}");

    node.run("router-hosts dns connect --undo");
    let said = router.add(&node);
    assert!(!said.contains("--add-alias"), "{said}");
    let said = node.run("router-hosts dns connect --apply 2>&1");
    assert!(said.contains("--add-alias radio.lan"), "{said}");
    node.until("router-hosts doctor | grep -e '--add-alias radio.lan'");

    let said = node.run("router-hosts vip add 192.168.1.53 --no-upstream-check 2>&1");
    assert!(said.contains("--add-alias radio.lan"), "{said}");

    let added = node.json("router-hosts host add tv 192.168.1.45");
    let warning = added["warnings"][0].as_str().unwrap_or_default();
    assert!(warning.starts_with("tv.lan stops resolving"), "{added}");
    let command = warning.split('`').nth(1);
    let said = node.run(command.unwrap());
    assert!(!said.contains("stops resolving"), "{said}");
    until_answers(&node, 53, "tv.lan", "192.168.1.45");

    node.run("echo expand-hosts >>/etc/dnsmasq.conf; systemctl restart dnsmasq");
    node.until(&script::lacks("router-hosts doctor", "add-alias"));
    let said = node.run("router-hosts host add lamp 192.168.1.46");
    assert!(!said.contains("stops resolving"), "{said}");
}
