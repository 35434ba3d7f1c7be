//! The real keepalived moves an address between two machines with dnsmasq, while a device asks for a name every 20 ms.
//!
//! The test prints the longest gap for each fault. `ROUTER_HOSTS_OUTAGES` sets how often each fault occurs.

use std::env;

use serde_json::json;

use crate::support::namespaces::Machine;
use crate::support::{Switch, wait_for};

pub(super) const ADD: &str = "router-hosts vip add 192.168.1.53";
pub(super) const HOLDS: &str = "ip -4 address show | grep -q 192.168.1.53/32";

/// Appends the time and the last byte of each answer to /tmp/answers.
pub(super) const DEVICE: &str = r#"python3 -uc '
import select, socket, time
query = b"id\1\0\0\1\0\0\0\0\0\0\3who\4test\0\0\20\0\1"
own = socket.socket(type=socket.SOCK_DGRAM)
while True:
    end = time.time() + 0.02
    try:
        own.sendto(query, ("192.168.1.53", 53))
    except OSError:
        pass
    while select.select([own], [], [], max(0, end - time.time()))[0]:
        print(time.time(), chr(own.recv(512)[-1]))
' >>/tmp/answers 2>&1 </dev/null &"#;

/// A machine whose dnsmasq answers `who.test` with the last digit of `number`, and has no upstream server.
pub(super) fn with_resolver(switch: &Switch, number: u8) -> Machine {
    let machine = switch.add_machine(number);
    machine.run(&format!(
        "echo n{number} >/proc/sys/kernel/hostname; mkdir /var/lib/misc
        printf 'no-resolv\\ntxt-record=who.test,{number}\\n' >/etc/dnsmasq.conf; systemctl restart dnsmasq"
    ));
    machine
}

/// A script that succeeds if the machine has this rank.
pub(super) fn has_rank(rank: u8) -> String {
    format!("grep -qx 'rank = {rank}' /run/router-hosts-vip/findings.toml")
}

/// Waits until exactly one of the machines has the address, and returns its place.
#[track_caller]
fn holder(machines: &[Machine; 2]) -> usize {
    wait_for("one machine holds the address", || {
        let held = machines
            .each_ref()
            .map(|it| it.run(&format!("{HOLDS} && echo yes || true")) == "yes\n");
        (held[0] != held[1])
            .then_some(usize::from(held[1]))
            .ok_or(format!("{held:?}"))
    })
}

/// Waits until the device gets its answers from the machine at `place`, and returns the longest gap since the last call.
#[track_caller]
pub(super) fn gap_until(device: &Machine, place: usize) -> f64 {
    device.until(&format!(
        "[ \"$(tail -n 15 /tmp/answers | grep -c ' {}$')\" = 15 ]",
        place + 1
    ));
    let longest = "awk 'NR > 1 && $1 - last > most { most = $1 - last } { last = $1 } END { print most }' /tmp/answers";
    device
        .run(&format!(
            "{longest}; : >/tmp/answers; until [ -s /tmp/answers ]; do sleep 0.02; done"
        ))
        .trim()
        .parse()
        .unwrap()
}

#[test]
fn the_address_moves_to_the_machine_that_answers() {
    let switch = Switch::boot();
    switch.machine.needs(&["keepalived"]);
    let (machines, device) = (
        [11, 12].map(|number| with_resolver(&switch, number)),
        switch.add_machine(99),
    );
    let [first, second] = &machines;
    first.run("router-hosts cluster init --connect --entries leave; router-hosts host add nas.lan 192.168.1.7");
    let invitation = first.json("router-hosts cluster invite")["token"].to_string();
    second.run(&format!(
        "router-hosts cluster join {invitation} --connect --entries leave"
    ));
    let added = first.json(&format!("{ADD} --no-prefer"));
    assert_eq!(added["missing_on"], json!(["n12"]));
    first.fails(
        "router-hosts vip remove 192.168.1.53",
        &["no other node", "gives it to devices is unknown"],
    );
    first.fails(
        "router-hosts cluster leave --yes",
        &["no other node", "vip remove 192.168.1.53`"],
    );
    first.run("router-hosts host add dns.lan 192.168.1.53");
    second.run(&format!("{ADD} --ipv6 fd00::53"));
    first.until("router-hosts status -f table | grep '^192.168.1.53: n11 holds it; n12 stands by'");
    let certificates = machines.each_ref().map(|machine| {
        machine.until("openssl x509 -in /var/lib/router-hosts/pki/page.pem -text | grep dns.lan | grep 192.168.1.53");
        machine.run("cat /var/lib/router-hosts/pki/page.pem")
    });
    let page =
        "curl -fsS --cacert /etc/router-hosts/client/ca.pem --resolve dns.lan:8053:192.168.1.53";
    second.run(&format!(
        "{page} https://dns.lan:8053/; {page} https://192.168.1.53:8053/"
    ));
    device.run(DEVICE);
    gap_until(&device, 0);

    let resolver = "$(cat /run/dnsmasq/dnsmasq.pid)";
    let (kill, hang, resume) = (
        format!("kill -KILL {resolver}"),
        format!("kill -STOP {resolver}"),
        format!("kill -CONT {resolver}"),
    );
    // A silence after a change is a reload. It is long enough to cover one round of queries.
    first.run(&format!(
        "router-hosts host add tv.lan 192.168.1.8 --wait=published; {hang}; sleep 1.8; {resume}"
    ));
    gap_until(&device, 0);
    assert_eq!(holder(&machines), 0, "a reload moves no address");

    let runs = env::var("ROUTER_HOSTS_OUTAGES").map_or(1, |it| it.parse().unwrap());
    for (name, fault, repair) in [
        ("cut", "ip link set eth0 down", "ip link set eth0 up"),
        (
            "killed resolver",
            &kill,
            "rm /run/dnsmasq/dnsmasq.pid; systemctl restart dnsmasq",
        ),
        ("hung resolver", &hang, &resume),
        (
            "stop",
            "systemctl stop router-hosts-vip",
            "systemctl restart router-hosts-vip",
        ),
    ] {
        let mut longest = 0.0_f64;
        for _ in 0..runs {
            let old = holder(&machines);
            gap_until(&device, old);
            machines[old].run(fault);
            longest = longest.max(gap_until(&device, 1 - old));
            machines[old].run(repair);
            // Neither machine has an upstream server.
            machines.iter().for_each(|it| it.until(&has_rank(156)));
            machines[old].run("sleep 2");
        }
        eprintln!("{name}: longest gap {longest:.2} s in {runs} runs");
    }
    for (machine, before) in machines.iter().zip(certificates) {
        assert_eq!(
            machine.run("cat /var/lib/router-hosts/pki/page.pem"),
            before,
            "a move signs no certificate"
        );
    }

    // Each side of a partition gets a holder, and one of them stays.
    let mut longest = 0.0_f64;
    for _ in 0..runs {
        switch.machine.run("ip link set port12 nomaster");
        machines.iter().for_each(|machine| machine.until(HOLDS));
        gap_until(&device, 0);
        switch.machine.run("ip link set port12 master lan");
        let place = holder(&machines);
        device.run("sleep 1");
        longest = longest.max(gap_until(&device, place));
    }
    eprintln!("healed partition: longest gap {longest:.2} s in {runs} runs");

    // The address returns to a machine that is preferred.
    let other = 1 - holder(&machines);
    let options = if other == 1 {
        "--prefer --ipv6 fd00::53"
    } else {
        "--prefer"
    };
    machines[other].run(&format!("{ADD} {options} --router-id 53"));
    machines[other].until(HOLDS);
    machines[other].fails(
        "router-hosts vip run --config /etc/router-hosts/vip.toml --clean-up",
        &["runs already"],
    );
    machines[other].run(&format!(
        "router-hosts vip check 192.168.1.53 --beside; {ADD} {}",
        options.replace("--prefer", "--no-prefer")
    ));

    // The address needs no node. A killed keepalived leaves it behind, and no keepalived outlives its `vip run`.
    for machine in &machines {
        machine.run("systemctl stop router-hosts router-hosts-root");
        machine.until(&has_rank(100));
    }
    for processes in ["/run/router-hosts-vip/*.pid", "/run/router-hosts-vip.pid"] {
        let old = holder(&machines);
        machines[old].run(&format!(
            "kill -KILL $(cat {processes}); rm /run/router-hosts-vip.pid"
        ));
        machines[1 - old].until(HOLDS);
        machines[old].until(&format!(
            "! {HOLDS} && ! grep -qs 'router-hosts\\|keepalived' /proc/*/comm"
        ));
        machines[old].run("systemctl restart router-hosts-vip");
        machines[old].until(&has_rank(100));
        gap_until(&device, holder(&machines));
    }

    // The address returns to an interface that was created again.
    first.run("systemctl restart router-hosts; router-hosts vip remove 192.168.1.53 --force");
    assert_eq!(holder(&machines), 1);
    second.run(
        "ip -6 address show | grep -q fd00::53; ip link delete eth0; sleep 1
        ip link add eth0 up type veth peer name other; ip link set other up; ip address add 192.168.1.12/24 dev eth0",
    );
    second.until(HOLDS);
    second.run(&format!(
        "router-hosts cluster leave --yes --force; ! {HOLDS} || exit 1; [ ! -e /etc/router-hosts/vip.toml ]"
    ));
}

#[test]
fn an_address_that_cannot_work_is_refused_and_nothing_changes() {
    let switch = Switch::boot();
    switch.machine.needs(&["keepalived"]);
    let (machine, device) = (with_resolver(&switch, 11), switch.add_machine(99));
    machine.run("ip address add fd00::11/64 dev eth0 nodad");
    device.run("ip address add fd00::99/64 dev eth0 nodad");
    let state =
        "ip -4 -o address; cat /proc/sys/net/ipv4/conf/eth0/arp_ignore; ls /etc/router-hosts";
    machine.run("router-hosts cluster init --connect --entries leave; router-hosts host add nas.lan 192.168.1.7");
    let before = machine.run(state);
    for (address, cause) in [
        ("192.168.2.53", "192.168.1.11 on eth0"),
        ("192.168.1.255", "no address of a device"),
        ("192.168.1.11", "an address of this machine"),
        ("192.168.1.7", "the host nas.lan has it"),
        ("192.168.1.99", "a device answers"),
        ("192.168.1.53 --ipv6 fd00::99", "fd00::99 is in use"),
    ] {
        machine.fails(&format!("router-hosts vip add {address}"), &[cause]);
    }
    for (settings, cause) in [
        ("dhcp-range=192.168.1.50,192.168.1.60", "dhcp-range"),
        ("bind-interfaces", "bind-dynamic"),
        ("listen-address=192.168.1.11", "listen-address=192.168.1.53"),
    ] {
        machine.run(&format!(
            "echo {settings} >/etc/dnsmasq.d/mine.conf; systemctl restart dnsmasq"
        ));
        machine.fails(ADD, &[cause]);
    }
    machine.run("rm /etc/dnsmasq.d/mine.conf; systemctl restart dnsmasq");
    machine.fails(
        &format!("unshare -m sh -c 'mount --bind /dev/null /usr/sbin/keepalived; {ADD}'"),
        &["apt install keepalived"],
    );
    machine.fails(
        &format!("unshare -m sh -c 'mount --bind -o ro /proc/sys /proc/sys; {ADD}'"),
        &["Read-only file system", "mount -o remount,rw /proc/sys"],
    );
    let file = "/etc/router-hosts/vip.toml";
    machine.run(&format!("printf '[[vip]]\\naddress = \"192.168.1.53\"\\nrouter_id = 1\\ninterface = \"a }}\"' >{file}"));
    for command in [ADD, &format!("router-hosts vip run --config {file}")] {
        machine.fails(command, &[file, "no valid name"]);
    }
    machine.until("router-hosts vip list | grep 'no valid name'");
    machine.run(&format!("rm {file}"));
    assert_eq!(machine.run(state), before);

    // The address needs no node, and no new node takes it for its own.
    machine.run(&format!("router-hosts cluster leave --yes; {ADD}; {HOLDS}"));
    machine.fails(
        "router-hosts cluster init --address 192.168.1.53:50051",
        &["virtual IP"],
    );
    assert_eq!(
        machine.json("router-hosts cluster init")["address"],
        "192.168.1.11:50051"
    );
}
