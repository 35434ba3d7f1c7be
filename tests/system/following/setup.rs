//! The ways into following: the questions of a setup, and a replacement.

use super::read_only::allows_edits;
use super::resolver::Resolver;
use super::{A, deploy, form, problems, until_addresses, until_two_machines, with_dnsmasq};
use crate::support::namespaces::Machine;
use crate::support::{Switch, wait_for};

#[test]
fn a_setup_in_a_terminal_follows_blank_resolvers_without_a_further_question() {
    let switch = Switch::boot();
    let a = with_dnsmasq(&switch, "a", 11);
    let shown = typed(&a, "router-hosts init", "\n\n");
    assert_eq!(shown.matches("[Y/n]").count(), 1, "{shown}");
    assert!(shown.contains("and follow its entries?"), "{shown}");
    assert!(allows_edits(&a));

    // The setup says why this entry stays behind.
    let b = with_dnsmasq(&switch, "b", 12);
    deploy(&b, "address=/dev.test/127.0.0.1");
    let shown = typed(&b, &format!("{} --connect", join(&a, "")), "\n\n");
    assert!(shown.contains("dev.test"), "{shown}");

    deploy(&a, "host-record=nas.lan,10.0.0.7");
    deploy(&b, "host-record=tv.lan,10.0.0.8");
    for machine in [&a, &b] {
        until_addresses(machine, "nas.lan tv.lan", "10.0.0.7 10.0.0.8");
    }

    // A further run respects the user's choice.
    deploy(&b, "");
    b.run("router-hosts dns follow --off");
    let shown = typed(&b, &join(&a, ""), "\n\n");
    assert!(!shown.contains("follow"), "{shown}");
}

#[test]
fn a_replacement_in_a_terminal_follows_again_and_names_the_lost_dhcp_server() {
    let switch = Switch::boot();
    let a = with_dnsmasq(&switch, "a", 11);
    a.run("mkdir -p /var/lib/misc");
    let dhcp = "dhcp-range=192.168.1.100,192.168.1.150 dhcp-host=00:00:5e:00:53:01,192.168.1.20,tv";
    deploy(&a, &format!("{A} {dhcp}"));
    let c = with_dnsmasq(&switch, "c", 13);
    form(&c, &[&a]);
    a.run("router-hosts dns follow --entries read-only");
    until_two_machines(&c);
    let doctor = "router-hosts doctor -f json || true";
    let danger = "none of its machines serves DHCP";
    assert!(!c.run(doctor).contains(danger));

    let command = join(&c, "--replaces a");
    c.until("router-hosts status -f table | grep -c -w -e voter -e leader | grep -x 2");
    drop(a);
    c.until("router-hosts cluster continue --yes");
    let new = with_dnsmasq(&switch, "new", 12);
    let shown = typed(&new, &command, "\n\n");
    assert_eq!(shown.matches("[Y/n]").count(), 1, "{shown}");
    assert!(
        shown.contains("put its files or its backup back"),
        "{shown}"
    );
    assert!(shown.contains(danger), "{shown}");
    assert!(allows_edits(&new));
    c.until(&format!("({doctor}) | grep '{danger}'"));

    deploy(&new, A);
    new.until("router-hosts host get nas.lan | grep applied-by:resolver=new");
    deploy(&new, "host-record=nas.lan,10.0.0.8");
    until_addresses(&c, "nas.lan files.lan", "10.0.0.8");
}

#[test]
fn doctor_misses_a_replaced_dhcp_server_that_had_no_static_lease() {
    let switch = Switch::boot();
    let a = with_dnsmasq(&switch, "a", 11);
    a.run("mkdir -p /var/lib/misc");
    deploy(&a, "dhcp-range=192.168.1.100,192.168.1.150");
    let c = with_dnsmasq(&switch, "c", 13);
    form(&c, &[&a]);
    until_two_machines(&c);
    let doctor = "ROUTER_HOSTS_NO_LAN_PROBE= router-hosts doctor -f json || true";
    let danger = "and no DHCP server answers";
    assert!(!c.run(doctor).contains(danger));

    let command = join(&c, "--replaces a");
    c.until("router-hosts status -f table | grep -c -w -e voter -e leader | grep -x 2");
    drop(a);
    c.until("router-hosts cluster continue --yes");
    let new = with_dnsmasq(&switch, "new", 12);
    typed(&new, &command, "\n\n");
    c.until("router-hosts log -f json | grep 'forget machine'");
    assert!(c.run(doctor).contains(danger));
}

#[test]
fn a_setup_names_the_zone_file_that_it_cannot_follow() {
    let switch = Switch::boot();
    let a = Resolver::Unbound.machine(&switch, "a", 11);
    a.run(
        r"cd /etc/unbound; printf '%s\n' '@ 60 SOA ns admin 1 60 60 60 60' 'nas 60 A 10.0.0.7' >home.zone
        printf '%s\n' auth-zone: 'name: home.example.com' 'zonefile: /etc/unbound/home.zone' >unbound.conf.d/zone.conf
        systemctl restart unbound",
    );
    let shown = typed(&a, "router-hosts init", "\n\n");
    assert!(shown.contains("unbound.conf.d/zone.conf:3"), "{shown}");
}

#[test]
fn the_followed_name_of_a_machine_keeps_its_reverse_name_and_gets_no_second_host() {
    let switch = Switch::boot();
    let a = with_dnsmasq(&switch, "attic", 11);
    a.run("echo 127.0.1.1 attic >>/etc/hosts; printf '192.168.1.11 %s\n' dns.lan attic.lan >/etc/more");
    deploy(&a, "addn-hosts=/etc/more");
    let b = with_dnsmasq(&switch, "b", 12);
    b.run("echo 127.0.1.1 b >>/etc/hosts; systemctl restart dnsmasq");
    let created = a.run("router-hosts init --entries read-only --vip 192.168.1.53 -f table 2>&1");
    let joined = b.run(&format!(
        "{} --entries read-only --vip 192.168.1.53 -f table 2>&1",
        join(&a, "")
    ));
    for printed in [created, joined] {
        assert!(
            !printed.contains("warning") && !printed.contains("not added"),
            "{printed}"
        );
    }

    for machine in [&a, &b] {
        until_addresses(
            machine,
            "attic attic.lan b.lan",
            "192.168.1.11 192.168.1.11 192.168.1.12",
        );
        machine.until("dig @127.0.0.1 +short -x 192.168.1.11 | grep -x dns.lan.");
    }
    let hosts = a.json("router-hosts host search name:attic.lan.");
    assert_eq!(hosts.as_array().unwrap().len(), 1, "{hosts}");
    let until_sound = || {
        wait_for("the status has no problem", || {
            // The test has no upstream server.
            let mut all = problems(&a);
            all.retain(|problem| problem["code"] != "VIP_UPSTREAM");
            all.is_empty().then_some(()).ok_or(format!("{all:?}"))
        });
    };
    until_sound();

    // The line that keeps the reverse name keeps no other answer.
    a.run("sed -i s/dns.lan/ns.lan/ /etc/more; systemctl restart dnsmasq");
    for machine in [&a, &b] {
        until_addresses(machine, "dns.lan ns.lan", "192.168.1.11");
    }
    a.run("router-hosts host add tv.lan 10.0.0.5 --wait=answering; systemctl restart router-hosts");
    a.until("router-hosts host update tv.lan --ip 10.0.0.6 --wait=answering");
    until_sound();
}

/// The command with which a machine joins the cluster of `member`, by an invitation with these `flags`.
pub(super) fn join(member: &Machine, flags: &str) -> String {
    let token = member.json(&format!("router-hosts invite {flags}"))["token"].take();
    format!("router-hosts join {token}")
}

#[track_caller]
pub(super) fn typed(machine: &Machine, command: &str, keys: &str) -> String {
    let (shown, succeeded) = machine.type_keys(command, keys);
    assert!(succeeded, "{shown}");
    shown
}
