//! A newcomer follows the README behind a provider's router: with an old dnsmasq, a blank machine and a laptop.

use super::lan::{Lan, PUBLIC_ADDRESS};
use super::two_machines::{holder_first, until_redundant};
use crate::support::Debian;
use crate::support::namespaces::Machine;

#[test]
fn a_laptop_keeps_its_names_after_one_command_on_each_machine() {
    let lan = Lan::boot();
    let router = lan.add_machine(1);
    router.run(
        "echo 0 >/proc/sys/net/ipv6/conf/eth0/accept_ra
        ip address add 2001:db8:1::1/64 dev eth0 nodad",
    );
    announce(&router, "192.168.1.11", ",[::]");
    let mut attic = lan.add_debian("attic", 11);
    let mut cellar = lan.add_debian("cellar", 12);
    let laptop = lan.add_debian("laptop", 101);

    attic.write("/etc/dnsmasq.d/home.conf", OLD_SETTINGS);
    attic.write("/etc/resolv.conf", FROM_DHCP);
    attic.install("dnsmasq");
    cellar.install_resolved();
    laptop.install_resolved();
    laptop.write(
        "/etc/systemd/network/lan.network",
        "[Match]\nName=eth0\n[Network]\nDHCP=ipv4\n",
    );
    laptop.run("sudo networkctl reload");
    for machine in [&mut attic, &mut cellar] {
        machine.write(
            "/etc/systemd/network/lan.network.d/provider.conf",
            "[Network]\nIPv6AcceptRA=yes\nDNS=192.168.1.11\n",
        );
        machine.run("sudo networkctl reload");
        machine.install_router_hosts();
        machine.log_in_as_root();
    }
    for machine in [&cellar, &laptop] {
        machine.until("resolvectl dns eth0 | grep 2001:db8:1::1");
    }
    let resolved = cellar.run(RESOLVED_STATE);

    // A script installs nothing unasked, and creates nothing.
    cellar.fails(
        "router-hosts init --connect",
        &["nothing was changed", "--install"],
    );
    cellar.run("test ! -e /etc/router-hosts/node.toml -a ! -e /etc/dnsmasq.d");

    let [init, join] = readme_commands();
    let created = type_briefly(&attic, init, "\n192.168.1.53\n");
    let invitation = created.split_whitespace().last().unwrap();
    let joined = type_briefly(&cellar, &join.replace("INVITATION", invitation), "\n\n");
    assert!(joined.contains("2001:db8:1::1, which lacks"), "{joined}");
    assert_eq!(cellar.run(RESOLVED_STATE), resolved);
    cellar.run("router-hosts host add camera 192.168.1.30 --wait=answering");

    announce(&router, "192.168.1.53", "");
    laptop.run("sudo networkctl down eth0; sudo networkctl up eth0");
    laptop.until("resolvectl dns eth0 | grep ': 192.168.1.53$'");
    until_redundant(&cellar);
    let (examined, _) = cellar.type_in(&format!("{WITH_PROBE} router-hosts doctor"));
    eprintln!("{examined}");
    assert!(
        examined.contains("announces 192.168.1.53") && !examined.contains("2001:db8"),
        "{examined}"
    );

    router.run(
        "ip address del 2001:db8:1::1/64 dev eth0
        ip address add 2001:db8:2::1/64 dev eth0 nodad",
    );
    laptop.until("ip address show eth0 | grep 2001:db8:2:");
    assert_names(&laptop);

    let (holder, survivor) = holder_first(&mut attic, &mut cellar);
    assert_eq!(holder.run("uname -n"), "attic\n");
    holder.cut_power();
    lan.until_answer(&["192.168.1.53"], "nas.lan", "192.168.1.8");
    assert_names(&laptop);

    // Names can be read and changed while that machine is off, and it catches up by itself.
    let listed = type_briefly(survivor, "router-hosts host list", "");
    assert!(listed.contains("this is the copy on cellar"), "{listed}");
    type_briefly(
        survivor,
        "router-hosts host update camera --ip 192.168.1.31",
        "y\n",
    );
    lan.until_answer(&["192.168.1.53"], "camera.lan", "192.168.1.31");
    holder.power_on();
    lan.until_answer(&["192.168.1.11"], "camera.lan", "192.168.1.31");
    until_redundant(survivor);
}

/// Restarts the router, which also plays the Internet, with these DNS servers for devices. `[::]` is its own address.
pub(super) fn announce(router: &Machine, ipv4: &str, ipv6: &str) {
    router.run("if [ -e /run/router.pid ]; then kill $(cat /run/router.pid); fi");
    router.until(&format!(
        "dnsmasq -C /dev/null -x /run/router.pid -l /run/leases -u nobody -Rh --domain=home --no-ping \
        '--local=/#/' --local=/example.com/ --address=/example.com/{PUBLIC_ADDRESS} \
        --dhcp-range=192.168.1.150,192.168.1.199 --dhcp-option=option:dns-server,{ipv4} \
        --enable-ra --ra-param=eth0,4,1800 --dhcp-range=::,constructor:eth0,ra-stateless '--dhcp-option=option6:dns-server{ipv6}'"
    ));
}

fn readme_commands() -> [&'static str; 2] {
    let readme = include_str!("../../../README.md");
    let (_, section) = readme
        .split_once("## From your resolver to a cluster")
        .unwrap();
    let block = section.split("```").nth(1).unwrap();
    Vec::from_iter(block.lines().skip(1)).try_into().unwrap()
}

/// Runs a command in a terminal, which must show a question for each line of `keys`, and at most 15 lines.
#[track_caller]
fn type_briefly(machine: &Debian<'_>, command: &str, keys: &str) -> String {
    let (shown, succeeded) = machine.type_keys(&format!("{WITH_PROBE} {command}"), keys);
    let is_question = |line: &&str| {
        ["[Y/n]", "[y/N]", "(Enter: none):"]
            .iter()
            .any(|end| line.ends_with(end))
    };
    let questions = shown.lines().filter(is_question).count();
    let lines = shown.lines().count();
    eprintln!("$ {command}\n{shown}({questions} questions, {lines} lines)");
    assert!(
        succeeded && questions == keys.lines().count() && lines <= 15,
        "{shown}"
    );
    shown
}

#[track_caller]
fn assert_names(laptop: &Debian<'_>) {
    laptop.run("sudo resolvectl flush-caches");
    for (name, address) in [
        ("nas.lan", "192.168.1.8"),
        ("files.lan", "192.168.1.8"),
        ("camera.lan", "192.168.1.30"),
        ("attic.lan", "192.168.1.11"),
        ("cellar.lan", "192.168.1.12"),
        ("laptop.home", "192.168.1.1[5-9][0-9]"),
        ("www.example.com", PUBLIC_ADDRESS),
    ] {
        laptop.run(&format!("resolvectl query -4 {name} | grep -w '{address}'"));
    }
}

pub(super) const WITH_PROBE: &str = "ROUTER_HOSTS_NO_LAN_PROBE=";

pub(super) const OLD_SETTINGS: &str = "domain=lan
expand-hosts
local=/lan/
server=/home/192.168.1.1
host-record=nas.lan,192.168.1.8
cname=files.lan,nas.lan
";

const FROM_DHCP: &str = "# Generated by dhcpcd\nnameserver 192.168.1.1\nnameserver 2001:db8:1::1\n";

const RESOLVED_STATE: &str = "systemctl show -p InvocationID systemd-resolved
    systemd-analyze cat-config systemd/resolved.conf; readlink /etc/resolv.conf";
