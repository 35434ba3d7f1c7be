//! What a line in a hosts file does to the leases of the installed dnsmasq. The form of the second file depends on it.

use super::house::{House, RELOAD, Router, mac};

#[test]
fn lines_with_full_names_and_the_node_first_change_no_lease() {
    let house = House::with(&[]);
    let reserved = format!("dhcp-host={},nas dhcp-host={},tv", mac(5), mac(6));
    let router = house.dhcp_router("attic", 1, &format!("addn-hosts=/run/lines {reserved}"));
    let mut lines = Lines(&router, 0);

    // The name and address of an own lease are no duplicate.
    router.leases(1, "phone", 101);
    lines.set("192.168.1.101 phone.lan");
    assert_eq!(router.dig("phone.lan"), "192.168.1.101");
    assert_eq!(router.dig("-x 192.168.1.101"), "phone.lan.");

    // With another address the file wins, until the line is gone.
    lines.set("192.168.1.151 phone.cellar.lan phone.lan");
    assert_eq!(router.dig("phone.lan"), "192.168.1.151");
    assert_eq!(router.name_of_lease(101), "phone");

    // A first name in the domain renames the device that gets the address.
    lines.set("192.168.1.102 tablet.lan\n192.168.1.103 radio.lan");
    assert_eq!(router.dig("phone.lan"), "192.168.1.101");
    let renew = || {
        router.leases(2, "printer", 102);
        router.leases(3, "", 103);
        [102, 103].map(|number| router.name_of_lease(number))
    };
    assert_eq!(renew(), ["tablet", "radio"]);
    lines.set("");
    assert_eq!(router.dig("printer.lan"), "");
    assert_eq!(renew(), ["printer", "radio"]);

    // A first name with the node does not.
    lines.set("192.168.1.104 tablet.cellar.lan tablet.lan");
    router.leases(4, "scanner", 104);
    assert_eq!(router.name_of_lease(104), "scanner");
    assert_eq!(router.dig("scanner.lan"), "192.168.1.104");

    // A reservation without an address gets that of a short name, and not that of a full one.
    lines.set("192.168.1.20 nas\n192.168.1.21 tv.cellar.lan tv.lan");
    assert_eq!(router.offers(5, "", 105), 20);
    assert_eq!(router.offers(6, "", 106), 106);
}

/// The hosts file of a router, and how often it was written.
struct Lines<'a>(&'a Router<'a>, u8);

impl Lines<'_> {
    /// Replaces the lines, and waits until dnsmasq has read them.
    #[track_caller]
    fn set(&mut self, lines: &str) {
        self.1 += 1;
        let Self(router, version) = self;
        let text = format!("{lines}\n10.0.0.{version} version.lan");
        let script = format!("echo '{text}' >/run/lines; {RELOAD}");
        router.machine.run(&script);
        router.until_dig("version.lan", &format!("10.0.0.{version}"));
    }
}
