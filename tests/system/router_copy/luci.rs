//! The sections of OpenWrt are followed and handed over, from a router with a copy and from one with a node.

use super::{Router, TYPING, dig, first_node, until_answers};
use crate::dns_connect::OPENWRT;
use crate::support::Switch;
use crate::support::namespaces::Machine;

#[test]
fn a_router_with_a_copy_hands_its_sections_over() {
    let switch = Switch::boot();
    let other = first_node(&switch);
    let router = Router::boot(&switch, 2);
    router.run(&format!("echo {RANGE} >/etc/ranges; {SECTIONS}"));
    router.trust_at(&other);
    other.run(&format!("{} --entries read-only", router.add_command()));

    let home = Home {
        on_router: &|script| router.run(script),
        admin: &other,
        other: &other,
    };
    home.reload_without_a_range("/etc/ranges");
    home.edit_entries();
    home.leave(&format!(
        "{TYPING} router-hosts router remove 192.168.1.2 --keep-names"
    ));
}

#[test]
fn a_router_with_a_node_hands_its_sections_over() {
    let switch = Switch::boot();
    let other = first_node(&switch);
    let router = switch.add_machine(2);
    router.run(&OPENWRT.replace("domain=home", "domain=lan"));
    let invitation = other.json("router-hosts cluster invite -f json");
    router.run(&format!(
        "printf '%s\n' no-resolv dhcp-leasefile=/run/leases {RANGE} >/etc/dnsmasq.conf; {SECTIONS}
        router-hosts cluster join {} --name hall --address 192.168.1.2 --entries read-only",
        invitation["token"]
    ));

    let home = Home {
        on_router: &|script| router.run(script),
        admin: &router,
        other: &other,
    };
    home.reload_without_a_range("/etc/dnsmasq.conf");
    home.edit_entries();
    home.leave("router-hosts cluster leave --yes --keep-names");
}

#[test]
fn a_removed_router_gets_one_row_for_each_name_that_it_lacks() {
    let switch = Switch::boot();
    let node = first_node(&switch);
    node.run(
        "router-hosts host add radio.lan 192.168.1.30 --alias music.lan
        router-hosts host add pump.lan 192.168.1.31 --alias www.lan",
    );
    let router = Router::boot(&switch, 2);
    router.run(SECTIONS);
    router.add(&node);
    node.run(&format!("{TYPING} router-hosts router remove 192.168.1.2"));

    let rows = router.run(r"grep 'option name' /etc/config/dhcp | grep -E 'radio|music|pump|www'");
    assert_eq!(
        rows,
        "option name radio.lan\n\toption name 'pump.lan'\n\toption name 'www.lan'\n"
    );
    router.run("sed -i s/1.30/1.32/ /etc/config/dhcp; /etc/init.d/dnsmasq restart");
    until_answers(&node, 2, "radio.lan www.lan", "192.168.1.32 192.168.1.31");
}

#[test]
fn a_router_whose_node_was_off_gives_up_a_name_and_takes_it_back() {
    let switch = Switch::boot();
    let other = first_node(&switch);
    let router = switch.add_machine(2);
    router.run(&OPENWRT.replace("domain=home", "domain=lan"));
    let invitation = other.json("router-hosts cluster invite -f json");
    router.run(&format!(
        "printf '%s\n' no-resolv stop-dns-rebind >/etc/dnsmasq.conf; {SECTIONS}
        router-hosts cluster join {} --name hall --address 192.168.1.2 --entries follow",
        invitation["token"]
    ));
    let home = Home {
        on_router: &|script| router.run(script),
        admin: &router,
        other: &other,
    };
    other.until("router-hosts host get git.lan -f json | grep resolver:movable");
    crate::following::until_no_problem(&other, "LEARNER");

    router.run("/etc/init.d/router-hosts stop");
    other.until("router-hosts cluster continue --yes");
    other.run(
        "router-hosts host update git.lan --ip 192.168.1.41 --move
        router-hosts record add '*.home.example.org' A 192.168.1.42",
    );
    router.run("/etc/init.d/router-hosts restart");
    until_answers(
        &other,
        2,
        "git.lan app.home.example.org",
        "192.168.1.41 192.168.1.42",
    );
    assert!(!home.sections().contains("git.lan"));

    home.edit("$a config domain\\noption name git.lan\\noption ip 192.168.1.43");
    home.until_both_answer("git.lan", "192.168.1.43");
    home.edit("s/1.43/1.44/");
    home.until_both_answer("git.lan", "192.168.1.44");
}

/// A followed router at 192.168.1.2, and a node at 192.168.1.11.
struct Home<'a> {
    on_router: &'a dyn Fn(&str) -> String,
    /// Runs the commands for the router.
    admin: &'a Machine,
    other: &'a Machine,
}

impl Home<'_> {
    /// OpenWrt generates no range at a boot, and has its next hosts file beside the present one during each reload.
    fn reload_without_a_range(&self, ranges: &str) {
        self.until_both_answer(NAMES, ANSWERS);
        let next_hosts = "/tmp/hosts/dhcp.main.4321";
        (self.on_router)(&format!(
            "sed -i /^dhcp-range/d {ranges}; echo 192.168.1.99 early.lan >{next_hosts}"
        ));
        self.edit("s/1.40/1.41/");
        until_answers(self.other, 11, "git.lan", "192.168.1.41");
        assert_eq!(dig(self.other, 11, "pc.lan early.lan"), "192.168.1.60");

        (self.on_router)(&format!(
            "rm {next_hosts}; echo {RANGE} >>{ranges}; /etc/init.d/dnsmasq restart"
        ));
    }

    fn edit_entries(&self) {
        self.edit("s/1.60/1.61/");
        until_answers(self.other, 11, "pc.lan", "192.168.1.61");
        self.edit("s/1.41/1.42/");
        self.until_both_answer("git.lan", "192.168.1.42");
        self.until_both_answer(NAMES, ANSWERS);
    }

    /// The router gets static leases that are followed, moved, and only in the cluster.
    fn leave(&self, leave: &str) {
        self.other.run(
            "router-hosts host update pc.lan --ttl 60 --move
            router-hosts host add cam.lan 192.168.1.70 --mac 02:00:00:00:00:70",
        );
        self.until_both_answer("cam.lan", "192.168.1.70");
        self.run_after_luci(leave);
        self.other
            .until("router-hosts host update git.lan --comment ours");
        self.until_both_answer(NAMES, ANSWERS);

        // A second entry would keep the old address when the user edits the first.
        let sections = self.sections();
        for (name, last) in [("nas", 8), ("git", 42), ("tv", 50), ("pc", 61), ("cam", 70)] {
            let address = format!("192.168.1.{last}");
            self.until_both_answer(&format!("{name}.lan"), &address);
            assert_eq!(sections.matches(&address).count(), 1, "{name}: {sections}");
        }
        assert_eq!(sections.matches("192.168.1.30").count(), 1, "{sections}");
    }

    /// The command must change nothing while rpcd has a saved edit, or may roll back. Applied edits leave an empty file.
    fn run_after_luci(&self, command: &str) {
        let before = (self.sections(), self.is_followed());
        for directory in ["/var/run/rpcd/uci-0123", "/var/run/rpcd/snapshot-files"] {
            (self.on_router)(&format!(
                "mkdir -p {directory}; echo dhcp.cfg06fe63.ip=192.168.1.51 >{directory}/dhcp"
            ));
            self.admin.fails(command, &["LuCI"]);
            assert_eq!((self.sections(), self.is_followed()), before);
            (self.on_router)(&format!(": >{directory}/dhcp"));
        }
        self.admin.run(command);
    }

    fn edit(&self, script: &str) {
        (self.on_router)(&format!(
            "sed -i '{script}' /etc/config/dhcp; /etc/init.d/dnsmasq restart"
        ));
    }

    fn sections(&self) -> String {
        (self.on_router)("grep -v '^#' /etc/config/dhcp")
    }

    fn is_followed(&self) -> bool {
        let host = self.other.run("router-hosts host get git.lan -f json");
        host.contains("applied-by:resolver=")
    }

    #[track_caller]
    fn until_both_answer(&self, names: &str, expected: &str) {
        for number in [2, 11] {
            // A CNAME becomes an alias in the cluster.
            let addresses = format!("{names} | sed '/lan.$/d'");
            until_answers(self.other, number, &addresses, expected);
        }
    }
}

const SECTIONS: &str = r"mkdir -p /etc/config
printf '%s\n' 'config dnsmasq' 'option domain lan' 'list address /apps.lan/192.168.1.20' 'config dhcp lan' 'option dhcpv6 server' \
    'config domain' 'option name radio.lan' 'option ip 192.168.1.30' 'config domain' 'option name git.lan' 'option ip 192.168.1.40' \
    'config cname' 'option cname music.lan' 'option target radio.lan' \
    'config host' 'option name tv' 'option mac 02:00:00:00:00:50' 'option ip 192.168.1.50' 'option dns 1' \
    'config host' 'option name pc' 'option mac 02:00:00:00:00:60' 'option ip 192.168.1.60' >/etc/config/dhcp
/etc/init.d/dnsmasq restart";

const RANGE: &str = "dhcp-range=192.168.1.100,192.168.1.199";

const NAMES: &str = "wiki.apps.lan radio.lan music.lan tv.lan";
const ANSWERS: &str = "192.168.1.20 192.168.1.30 192.168.1.30 192.168.1.50";
