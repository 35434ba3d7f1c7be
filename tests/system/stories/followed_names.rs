//! An owner keeps editing the files of dnsmasq on attic. Unbound on cellar has the virtual IP, and entries of its own.

use std::thread;
use std::time::Instant;

use super::lan::Lan;
use super::two_machines::{UNBOUND_UPSTREAM, until_redundant};
use crate::following::resolver::Resolver;
use crate::support::Debian;

#[test]
fn each_edit_reaches_the_virtual_ip_and_outlasts_its_source_and_the_nodes() {
    let begun = Instant::now();
    let chapter = |title: &str| eprintln!("{:>4} s: {title}", begun.elapsed().as_secs());
    let lan = Lan::boot();
    let _router = lan.add_upstream(1);

    chapter("installation");
    let (mut attic, mut cellar) = thread::scope(|scope| {
        let attic = scope.spawn(|| install_attic(&lan));
        let cellar = install_cellar(&lan);
        (attic.join().unwrap(), cellar)
    });

    chapter("following");
    let token =
        attic.json("sudo router-hosts init --entries read-only -f json")["next"]["token"].take();
    cellar.run(&format!(
        "sudo router-hosts join {token} --entries read-only; sudo router-hosts vip add {VIP} --prefer"
    ));
    attic.run(&format!("sudo router-hosts vip add {VIP}"));
    until_redundant(&attic);
    until_holds_vip(&cellar);
    lan.until_answer(&[VIP], "printer.lan", "192.168.1.4");

    chapter("add, change, rename and delete");
    for (label, tens) in [("old", 2), ("old", 3), ("new", 3)] {
        deploy(&attic, &entries(label, tens));
        until_entries(&lan, label, tens);
    }
    until_gone(&lan, "old");
    deploy(&attic, "");
    until_gone(&lan, "new");

    chapter("a checkout in a closed home directory");
    attic.run(
        "sudo install -d -m 700 -o nobody /home/git
        echo host-record=git.lan,192.168.1.7 | sudo tee /home/git/names.conf
        sudo ln -s /home/git/names.conf /etc/dnsmasq.d/git.conf; sudo systemctl restart dnsmasq",
    );
    lan.until_answer(&[CELLAR], "git.lan", "192.168.1.7");

    chapter("an edit on the other machine");
    attic.run("sudo router-hosts dns follow --entries follow --yes");
    cellar.until("sudo router-hosts host update printer.lan --ip 192.168.1.14 --move");
    lan.until_answer(&[ATTIC, VIP], "printer.lan", "192.168.1.14");
    until_redundant(&attic);

    chapter("an edit without a quorum");
    deploy(&attic, &entries("last", 4));
    until_entries(&lan, "last", 4);
    cellar.cut_power();
    until_holds_vip(&attic);
    deploy(&attic, &entries("last", 6));
    // dnsmasq answers the name of its own static lease only while the device has that lease.
    lan.device().run(&format!(
        "ip link set eth0 address {MAC}
        busybox udhcpc -fqn -t 60 -T 1 -i eth0 -s /bin/true 2>&1 | grep 'lease of 192.168.1.63 '"
    ));
    until_entries(&lan, "last", 6);
    cellar.power_on();
    lan.until_answer(&[CELLAR], "last-nas.lan", "192.168.1.61");
    until_redundant(&cellar);

    chapter("power cut of the source");
    for machine in [&attic, &cellar] {
        machine.run("sudo systemctl mask router-hosts");
    }
    attic.cut_power();
    until_entries(&lan, "last", 6);

    chapter("Unbound boots alone, without its node");
    cellar.cut_power();
    boot_without_node(&mut cellar);
    until_entries(&lan, "last", 6);

    chapter("dnsmasq boots alone, without its node");
    cellar.cut_power();
    boot_without_node(&mut attic);
    for name in ["scanner.lan", "scans.lan"] {
        lan.until_answer(&[VIP], name, "192.168.1.5");
    }
    chapter("end");
}

pub(super) fn install_attic(lan: &Lan) -> Debian<'_> {
    let attic = lan.add_debian("attic", 11);
    attic.write("/etc/dnsmasq.d/lan.conf", DNSMASQ_SETTINGS);
    attic.install("dnsmasq keepalived");
    attic.install_router_hosts();
    attic
}

pub(super) fn install_cellar(lan: &Lan) -> Debian<'_> {
    let cellar = add_cellar(lan);
    cellar.install_router_hosts();
    cellar
}

/// A machine with Unbound, and still without the package.
pub(super) fn add_cellar(lan: &Lan) -> Debian<'_> {
    let cellar = lan.add_debian("cellar", 12);
    let own = "host-record=scanner.lan,192.168.1.5 cname=scans.lan,scanner.lan";
    cellar.write(Resolver::Unbound.file(), &Resolver::Unbound.text(own));
    cellar.write(
        "/etc/unbound/unbound.conf.d/lan.conf",
        &format!("{UNBOUND_OPEN}{UNBOUND_UPSTREAM}"),
    );
    cellar.install("unbound keepalived");
    cellar
}

/// A host, a CNAME, a wildcard and a static lease. Their names begin with `label`, and their numbers with `tens`.
fn entries(label: &str, tens: u8) -> String {
    format!(
        "host-record={label}-nas.lan,192.168.1.{tens}1
        address=/{label}-apps.lan/192.168.1.{tens}2
        dhcp-host={MAC},192.168.1.{tens}3,{label}-tv
        host-record=disk{tens}.lan,192.168.1.{tens}4
        cname={label}-files.lan,disk{tens}.lan"
    )
}

/// The names of [`entries`], in the order of their addresses.
fn names(label: &str) -> [String; 4] {
    [
        format!("{label}-nas.lan"),
        format!("wiki.{label}-apps.lan"),
        format!("{label}-tv.lan"),
        format!("{label}-files.lan"),
    ]
}

pub(super) fn deploy(attic: &Debian<'_>, options: &str) {
    attic.write(Resolver::Dnsmasq.file(), &Resolver::Dnsmasq.text(options));
    // The story restarts dnsmasq more often than systemd allows.
    attic.run("sudo systemctl reset-failed dnsmasq; sudo systemctl restart dnsmasq");
}

#[track_caller]
fn until_entries(lan: &Lan, label: &str, tens: u8) {
    for (units, name) in (1..).zip(names(label)) {
        test_support::wait_for(&format!("{name} has the number {tens}{units}"), || {
            let answer = lan.ask(VIP, &name);
            // Only the source gives the target of a CNAME, too.
            let addresses = answer.trim_start_matches(&format!("disk{tens}.lan. "));
            if addresses == format!("192.168.1.{tens}{units}") {
                return Ok(());
            }
            Err(answer)
        });
    }
}

#[track_caller]
fn until_gone(lan: &Lan, label: &str) {
    for name in names(label) {
        lan.until_answer(&[VIP, ATTIC], &name, "NXDOMAIN");
    }
}

#[track_caller]
pub(super) fn until_holds_vip(machine: &Debian<'_>) {
    machine.until(&format!("ip -brief address show eth0 | grep -F {VIP}"));
}

#[track_caller]
fn boot_without_node(machine: &mut Debian<'_>) {
    machine.power_on();
    assert_eq!(
        machine.run("systemctl show --value -p MainPID router-hosts"),
        "0\n"
    );
}

pub(super) const ATTIC: &str = "192.168.1.11";
pub(super) const CELLAR: &str = "192.168.1.12";
pub(super) const VIP: &str = "192.168.1.53";
pub(super) const MAC: &str = "00:00:5e:00:53:01";

const DNSMASQ_SETTINGS: &str = "domain=lan
local=/lan/
dhcp-range=192.168.1.101,192.168.1.199
host-record=printer.lan,192.168.1.4
";

const UNBOUND_OPEN: &str = "server:
    interface-automatic: yes
    access-control: 192.168.1.0/24 allow
";
