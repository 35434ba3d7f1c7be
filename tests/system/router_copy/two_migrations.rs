//! Two resolvers with equal entries, whose migrations share nothing but the cluster.

use super::*;

#[test]
fn the_undo_of_the_first_migration_keeps_the_names_of_the_second() {
    let switch = Switch::boot();
    let node = first_node(&switch);
    let routers = [2, 3].map(|number| {
        let router = Router::boot(&switch, number);
        router.run(&format!(
            r"printf '%s\n' '192.168.1.5 proxmox.lan' '192.168.1.2{number} only{number}.lan' >/etc/hosts
            printf '%s\n' local=/lan/ txt-record=note.lan,hello cname=mobile.lan,phone.lan >/etc/dnsmasq.conf
            echo '0 02:00:00:00:00:01 192.168.1.120 phone *' >/tmp/dhcp.leases
            printf '%s\n' domain=lan dhcp-range=192.168.1.1{number}0,192.168.1.1{number}9 >/etc/ranges
            /etc/init.d/dnsmasq restart"
        ));
        router.add(&node);
        router
    });
    let migrate = |number: u8, flags: &str| {
        node.run(&format!(
            "{TYPING} router-hosts migrate --router 192.168.1.{number} --yes {flags} -f table"
        ))
    };
    migrate(2, "");
    migrate(3, "");

    // The second journal could be on another machine.
    node.run("mv /etc/router-hosts/migration/router-*3.json /tmp");
    let shown = migrate(2, "--undo");
    routers[0].run("grep -x '192.168.1.5 proxmox.lan' /etc/hosts");
    until_answers(&node, 3, "only2.lan", "");
    for number in [2, 3] {
        until_answers(&node, number, "mobile.lan", "phone.lan. 192.168.1.120");
    }
    until_answers(
        &node,
        3,
        "proxmox.lan note.lan TXT",
        "192.168.1.5 \"hello\"",
    );
    assert!(
        shown.contains("keeps proxmox.lan, mobile.lan, note.lan for another migrated resolver"),
        "{shown}"
    );

    node.run("mv /tmp/router-*3.json /etc/router-hosts/migration");
    migrate(3, "--undo");
    let rows = node.run("router-hosts host list -f json; router-hosts record list -f json");
    assert!(
        !rows.contains("migrated-") && !rows.contains("only3"),
        "{rows}"
    );
}
