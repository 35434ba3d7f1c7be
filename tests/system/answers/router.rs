//! The table at a router with a copy, which gives the answers of a running node in all states of that node.

use test_support::needs;

use super::{COMMON, LEASES, NEWEST, OPENWRT, device, install_newest, table};
use crate::router_copy::{add_linux, linux};
use crate::support::namespaces::Machine;
use crate::support::{Switch, wait_for};

/// The cells beside the table in which dnsmasq cannot give the answer of a node: name, type, and its own answer.
const LIMITS: [(&str, &str, &str); 8] = [
    // Of the public records below a wildcard, only the ACME challenges of its domain and of its hosts stay.
    ("_acme-challenge.home.example.com", "TXT", "public"),
    ("_acme-challenge.git.home.example.com", "TXT", "public"),
    // A CNAME that is a wildcard, or leads into one, has only its addresses.
    ("x.web.lan", "CNAME", "-"),
    ("blog.lan", "CNAME", "-"),
    ("blog.lan", "A", "10.0.0.9"),
    // A wildcard also covers the names below a host.
    ("x.test.apps.lan", "A", "10.0.0.9"),
    // A wildcard has no other types, and does not follow a lease.
    ("x.notes.lan", "TXT", "NXDOMAIN"),
    ("x.dev.lan", "A", "NXDOMAIN"),
];

const RECORDS_OF_LIMITS: &str =
    "printf '%s\n' 'blog.lan. IN CNAME wiki.apps.lan.' '*.notes.lan. IN TXT x' \
    '*.dev.lan. IN CNAME laptop.lan.' '*.later.example.com. IN A 10.0.0.9' >/run/more.zone
    router-hosts record import /run/more.zone";

#[test]
fn a_router_gives_the_table_with_and_without_its_node() {
    needs::programs(&["knotd", NEWEST]);
    let switch = Switch::boot();
    let router = linux(&switch, "");
    router.run(include_str!("upstream.sh"));
    router.run(LEASES);
    // This house has no second DHCP server.
    router.run("echo '0 02:00:00:00:00:02 10.0.0.121 phone *' >>/var/lib/misc/dnsmasq.leases");
    let lines = format!("{COMMON} {OPENWRT}").replace(' ', "\n");
    router.run(&format!(
        "ip address add 10.0.0.1/24 dev eth0; echo '{lines}' >/etc/dnsmasq.conf; systemctl restart dnsmasq"
    ));
    let node = switch.add_machine(11);
    node.run("router-hosts cluster init --name attic --address 192.168.1.11");
    node.run(include_str!("data.sh"));
    node.run(RECORDS_OF_LIMITS);
    add_linux(&node, &router);
    until_right(&router);

    // The status names exactly the records that devices miss, and the name that also has a public answer.
    wait_for("the status has the differences", || {
        let listed = node.json("router-hosts router list -f json");
        let differences = listed[0]["differences"].as_array().into_iter().flatten();
        let found =
            Vec::from_iter(differences.map(|one| format!("{} {}", one["name"], one["cause"])));
        let found = found.join(", ").replace('"', "");
        if found
            == "*.dev.lan NOT_SERVED, *.notes.lan NOT_SERVED, docs.lan NO_TARGET, example.com PUBLIC_ANSWER, gone.lan NO_TARGET"
        {
            return Ok(());
        }
        Err(listed.to_string())
    });

    node.until("router-hosts explain example.com -f json | grep PUBLIC_ANSWER");

    node.run("systemctl stop router-hosts");
    until_right(&router);
    install_newest(&router);
    router.run("systemctl restart dnsmasq");
    until_right(&router);
}

fn until_right(router: &Machine) {
    let rows = table::of_dnsmasq(&["expand-hosts", "copy"]);
    let cells = Vec::from_iter(
        rows.iter()
            .map(|row| (row.name, row.kind, row.answer))
            .chain(LIMITS),
    );
    let queries = Vec::from_iter(cells.iter().map(|&(name, kind, _)| (name, kind)));
    wait_for("all answers of the router are right", || {
        let mut wrong = Vec::new();
        for ((name, kind, right), answer) in cells.iter().zip(device::ask(router, &queries)) {
            if answer != *right {
                wrong.push(format!("{name} {kind}: {answer} instead of {right}"));
            }
        }
        if wrong.is_empty() {
            return Ok(());
        }
        Err(wrong.join("\n"))
    });
}
