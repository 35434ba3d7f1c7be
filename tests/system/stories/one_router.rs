//! The recommended home: one machine without a resolver, and a dual-stack router that the devices ask.

use std::thread;

use super::lan::{Lan, PUBLIC_ADDRESS};
use crate::support::{Debian, wait_for};

#[test]
fn the_router_answers_a_wildcard_and_a_new_name_also_without_the_node() {
    let lan = Lan::boot();
    let _upstream = lan.add_upstream(2);
    let mut router = lan.add_debian("router", 1);
    let mut attic = lan.add_debian("attic", 11);
    router.write("/etc/dnsmasq.d/home.conf", ROUTER_SETTINGS);
    router.write("/etc/dnsmasq.d/names.conf", OWN_ENTRIES);
    router.run("echo 192.168.1.5 proxmox | sudo tee -a /etc/hosts");
    router.write("/var/lib/misc/dnsmasq.leases", LEASES);
    router.install("dnsmasq openssh-server");
    attic.install("openssh-client");
    attic.install_router_hosts();
    let key = attic.run("sudo ssh-keygen -q -t ed25519 -N '' -f /root/.ssh/id_ed25519; sudo cat /root/.ssh/id_ed25519.pub");
    router.write("/root/.ssh/authorized_keys", &key);
    attic.write(
        "/root/.ssh/config",
        "StrictHostKeyChecking accept-new\nLogLevel ERROR\n",
    );
    let created = attic.run("sudo router-hosts cluster init -f table 2>&1");
    assert!(created.contains("  sudo router-hosts "), "{created}");
    assert!(
        !created.contains("  router-hosts ") && !created.contains("`router-hosts "),
        "{created}"
    );

    without_warning(&attic, "router add 192.168.1.1 --kind dnsmasq");
    attic.until("sudo router-hosts host get proxmox.lan");
    assert_eq!(router.run("cat /etc/dnsmasq.d/names.conf"), OWN_ENTRIES);
    without_warning(&attic, "record add '*.apps.lan' A 192.168.1.9");
    lan.until_answer(&ROUTER, "wiki.apps.lan", "192.168.1.9");
    without_warning(
        &attic,
        "host add camera.lan 192.168.1.120 --alias camera --mac 00:00:5e:00:53:01",
    );
    without_warning(&attic, "host add nas.lan 192.168.1.8 --alias nas");
    without_warning(&attic, "host rename nas.lan files.lan");
    lan.until_answer(&ROUTER, "files.lan", "192.168.1.8");

    let gap = thread::scope(|scope| {
        let device = lan.device();
        let measured = scope.spawn(|| device.run(MEASURE_GAP));
        device.until("test -e /run/measuring");
        without_warning(&attic, "record update '*.apps.lan' A 192.168.1.10");
        measured.join().unwrap()
    });
    eprintln!("the longest time without an answer: {} ms", gap.trim());
    assert_answers(&lan);
    until_no_warning(&attic);

    attic.cut_power();
    assert_answers(&lan);
    router.reboot();
    assert_answers(&lan);
    attic.power_on();
    until_no_warning(&attic);

    let left = attic.run("sudo router-hosts cluster leave --yes -f table 2>&1");
    assert!(left.contains("no difference"), "{left}");
    router.run("test ! -e /etc/router-hosts-copy; sudo systemctl restart dnsmasq");
    assert_answers(&lan);
}

#[track_caller]
fn without_warning(machine: &Debian<'_>, command: &str) {
    let said = machine.run(&format!("sudo router-hosts {command} -f table 2>&1"));
    assert!(!said.contains("warning"), "{command}: {said}");
}

/// Waits until the check of all names has ended, and has found nothing.
#[track_caller]
fn until_no_warning(machine: &Debian<'_>) {
    machine.until("sudo router-hosts health");
    wait_for("the status has no problem", || {
        let status = machine.json("sudo router-hosts status -f json");
        let is_right =
            status["routers"][0]["state"] == "right" && status["dns"]["is_checking"] != true;
        if is_right && status["verdict"] == "healthy" && status["problems"][0].is_null() {
            return Ok(());
        }
        Err(format!("{} {}", status["problems"], status["routers"]))
    });
}

#[track_caller]
fn assert_answers(lan: &Lan) {
    for (question, expected) in [
        ("wiki.apps.lan", "192.168.1.10"),
        ("wiki.apps.lan AAAA", "NOERROR"),
        ("files.lan", "192.168.1.8"),
        ("files", "192.168.1.8"),
        ("proxmox", "192.168.1.5"),
        ("mobile.lan", "phone.lan. 192.168.1.121"),
        ("nas.lan", "NXDOMAIN"),
        ("nas", "NXDOMAIN"),
        ("camera.lan AAAA", "fd00::120"),
        ("phone.lan", "192.168.1.121"),
        ("example.com", PUBLIC_ADDRESS),
    ] {
        for server in ROUTER {
            assert_eq!(
                lan.ask(server, question),
                expected,
                "{question} at {server}"
            );
        }
    }
}

const ROUTER: [&str; 2] = ["192.168.1.1", "fd00::1"];

const ROUTER_SETTINGS: &str = "no-resolv
server=192.168.1.2
domain=lan
local=/lan/
expand-hosts
dhcp-range=192.168.1.101,192.168.1.199
dhcp-range=fd00::101,fd00::199
";

const OWN_ENTRIES: &str = "cname=mobile.lan,phone.lan
dhcp-host=00:00:5e:00:53:05,192.168.1.5,proxmox
dhcp-host=02:00:00:00:00:11,192.168.1.11
";

const LEASES: &str = "0 00:00:5e:00:53:01 192.168.1.120 camera *
0 02:00:00:00:00:02 192.168.1.121 phone *
duid 00:03:00:01:02:00:00:00:00:fe
0 1 fd00::120 camera 00:03:00:01:02:00:00:00:00:01
";

/// Asks the router every 5 ms until it has the new address, and prints the longest time between two answers, in ms.
const MEASURE_GAP: &str = r#"/usr/bin/python3 -c '
import socket, time
query = b"\0\1\1\0\0\1\0\0\0\0\0\0\4wiki\4apps\3lan\0\0\1\0\1"
device = socket.socket(type=socket.SOCK_DGRAM)
device.settimeout(0.005)
begun = last = time.monotonic()
gap, answer = 0, b""
open("/run/measuring", "w").close()
while not answer.endswith(socket.inet_aton("192.168.1.10")):
    assert time.monotonic() < begun + 60, answer
    device.sendto(query, ("192.168.1.1", 53))
    try:
        answer = device.recv(512)
    except TimeoutError:
        continue
    gap, last = max(gap, time.monotonic() - last), time.monotonic()
    time.sleep(0.005)
print(round(gap * 1000))'"#;
