//! The user's own lines keep their answers beside ours, and lose them to an edit by command.

use super::moving_in::{answers, with_dnsmasq};
use super::{APPLY, INIT};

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
