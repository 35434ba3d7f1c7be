//! A resolver needs no upstream server at another site, although that server answers across the link.

use crate::support::Site;
use crate::support::namespaces::Machine;

const SETTINGS: &str = "cat /etc/dnsmasq.d/*";

#[test]
fn a_resolver_takes_no_settings_from_another_network_and_doctor_repairs_an_earlier_copy() {
    let [berlin, paris] = Site::berlin_and_paris();
    let a1 = berlin.add_machine("a1", 11);
    a1.run(
        "printf 'domain=berlin.lan\\nexpand-hosts\\nserver=/home/10.1.0.1\\n' >/etc/dnsmasq.conf
        systemctl restart dnsmasq; router-hosts init --connect --entries leave",
    );

    // No node has a site yet.
    let b1 = paris.add_machine("b1", 11);
    let joined = join(&b1, &a1, "");
    assert!(
        joined.contains("a1, which is in another network"),
        "{joined}"
    );
    let settings = b1.run(SETTINGS);
    assert!(
        !settings.contains("10.1.0.1") && !settings.contains("berlin"),
        "{settings}"
    );
    assert_eq!(paris.ask(11, "a.example.com"), paris.public_address);

    // These are the lines that version 0.8 has written.
    b1.run("router-hosts dns connect --apply --upstream 10.1.0.1");
    a1.run("router-hosts config set site berlin");
    b1.run("router-hosts config set site paris");
    paris.until_answer(11, "b.example.com", berlin.public_address);
    a1.until("router-hosts doctor -f csv | grep '^site berlin,.*,only your names'");
    let (examined, _) = a1.type_in("router-hosts doctor");
    let (_, advice) = examined
        .split_once("b1 asks only 10.1.0.1 at the site berlin")
        .expect(&examined);

    // The fault does not spread in Paris.
    let b2 = paris.add_machine("b2", 12);
    join(&b2, &a1, "--site paris");
    assert_eq!(paris.ask(12, "c.example.com"), paris.public_address);

    let command = advice.lines().nth(1).unwrap().replace("sudo ", "");
    let (shown, succeeded) = b1.type_keys(&command, "10.2.0.1\n");
    assert!(succeeded, "{command}: {shown}");
    let settings = b1.run(SETTINGS);
    assert!(!settings.contains("10.1.0.1"), "{settings}");
    a1.until(
        "router-hosts doctor -f table >/run/doctor || true
        grep '^site berlin .* stays' /run/doctor; test $(grep -c 'asks only' /run/doctor) = 0",
    );
    paris.cut_link();
    assert_eq!(paris.ask(11, "d.example.com"), paris.public_address);
}

/// Joins with a fresh dnsmasq. Returns what the command has printed.
fn join(machine: &Machine, member: &Machine, options: &str) -> String {
    let token = member.json("router-hosts invite")["token"].take();
    machine.run(&format!(
        "systemctl restart dnsmasq; router-hosts join {token} --connect --entries leave {options} -f table 2>&1"
    ))
}
