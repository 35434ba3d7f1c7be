//! The user's own lines keep their answers beside ours, and lose them to an edit by command.

use super::moving_in::{answers, status_with, with_dnsmasq, with_unbound};
use super::{APPLY, INIT, has};

#[test]
fn our_local_domain_changes_no_answer_of_a_later_address_line() {
    let machine = with_dnsmasq("");
    machine.run(&format!(
        "{INIT} --connect; grep -rx local=/lan/ /etc/dnsmasq.d"
    ));
    machine
        .run("echo address=/nas.lan/192.168.1.231 >>/etc/dnsmasq.conf; systemctl restart dnsmasq");
    answers(&machine, "nas.lan AAAA", "NOERROR");
    answers(&machine, "nas.lan", "192.168.1.231");

    machine.until("router-hosts host get nas.lan");
    machine.run("router-hosts cluster leave --yes; systemctl restart dnsmasq");
    answers(&machine, "nas.lan AAAA", "NOERROR");
}

#[test]
fn a_catch_all_keeps_lan_unless_the_user_asks_for_that_domain() {
    let machine = with_dnsmasq("");
    machine.run(&format!("{INIT} --connect"));
    machine.run("echo address=/#/192.168.1.5 >>/etc/dnsmasq.conf; systemctl restart dnsmasq");
    answers(&machine, "portal.lan", "192.168.1.5");
    machine.run(APPLY);
    answers(&machine, "portal.lan", "192.168.1.5");

    machine.run(&format!("{APPLY} --local lan; {APPLY}"));
    answers(&machine, "portal.lan", "NXDOMAIN");
    // No kept name needs the line.
    machine.run("router-hosts cluster leave --yes");
    answers(&machine, "portal.lan", "192.168.1.5");
}

#[test]
fn a_moved_name_loses_its_old_address_beside_a_static_lease_with_a_lease_time() {
    let machine = with_dnsmasq(
        "dhcp-host=02:00:00:00:00:12,192.168.1.12,nas,12h domain=lan expand-hosts \
        dhcp-range=192.168.1.101,192.168.1.200 dhcp-leasefile=/run/leases",
    );
    machine.run(&format!(
        "echo 192.168.1.12 nas >>/etc/hosts; systemctl restart dnsmasq; {INIT} --connect"
    ));
    machine.until("router-hosts host update nas --ip 192.168.1.232 --move");
    answers(&machine, "nas.lan", "192.168.1.232");
    status_with(
        &machine,
        "(/etc/dnsmasq.conf:3), because the cluster cannot store",
    );

    let said = machine.run("router-hosts cluster leave --yes -f table 2>&1");
    assert_eq!(said.matches("cannot disable").count(), 1, "{said}");
    has(&said, &["nas.lan (/etc/dnsmasq.conf:3)"]);
    answers(&machine, "nas.lan", "192.168.1.232");
}

#[test]
fn a_new_address_selects_the_host_of_its_family() {
    let machine = with_unbound(
        "local-data: \"portal.lan. A 192.168.1.240\"\nlocal-data: \"portal.lan. AAAA fd00::240\"",
    );
    let said = machine.run(&format!("{INIT} --connect -f table 2>&1"));
    assert!(
        !said.contains("no names") && !said.contains("Add a first name"),
        "{said}"
    );

    machine.until("router-hosts host update portal.lan --ip 192.168.1.232 --move");
    answers(&machine, "portal.lan", "192.168.1.232");
    answers(&machine, "portal.lan AAAA", "fd00::240");
    machine.run("router-hosts host update portal.lan --ip fd00::232");
    answers(&machine, "portal.lan AAAA", "fd00::232");
    machine.fails(
        "router-hosts host update portal.lan --comment x",
        &["2 hosts are named"],
    );
}

#[test]
fn a_moved_alias_loses_its_old_address_beside_a_static_lease_with_a_lease_time() {
    let machine = with_dnsmasq(
        "dhcp-host=02:00:00:00:00:11,192.168.1.11,pi1,2m dhcp-host=02:00:00:00:00:12,192.168.1.12,pi2,2m \
        domain=lan expand-hosts dhcp-range=192.168.1.101,192.168.1.200 dhcp-leasefile=/run/leases",
    );
    machine.run(&format!(
        "printf '192.168.1.11 pi pi1\\n192.168.1.12 pi pi2\\n' >>/etc/hosts; systemctl restart dnsmasq; {INIT} --connect"
    ));
    machine.until("router-hosts host update pi2 --ip 192.168.1.232 --move");
    answers(&machine, "pi2.lan", "192.168.1.232");

    // The node has now read the leases without the lines, and has taken neither for an edit.
    status_with(&machine, "because the cluster cannot store");
    answers(&machine, "pi2.lan", "192.168.1.232");
    answers(&machine, "pi1.lan", "192.168.1.11");
    machine.run("[ $(router-hosts host list -f table | grep -c '^192.* pi.lan ') = 2 ]");
}

#[test]
fn the_printed_command_gives_no_address_to_the_name_of_another_machine() {
    let machine = with_dnsmasq("domain=lan expand-hosts");
    machine.run(&format!(
        "hostname shed; ip address add 192.168.1.14/32 dev lo; echo 127.0.1.1 shed >>/etc/hosts; systemctl restart dnsmasq
        router-hosts cluster init --name shed --address 192.168.1.14:50051; {APPLY}
        router-hosts host add attic.lan 192.168.1.11 --wait
        sed -i 's/^192.168.1.14 shed/192.168.1.11 attic/' /etc/hosts; systemctl restart dnsmasq"
    ));
    status_with(&machine, "192.168.1.11 for attic from another machine");

    machine.run("router-hosts dns connect --apply");
    answers(&machine, "attic.lan", "192.168.1.11");
    answers(&machine, "shed.lan", "192.168.1.14");
    machine.until("router-hosts status >/run/status; ! grep STEP_MISSING /run/status");
}
