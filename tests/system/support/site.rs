//! Berlin and Paris: two networks with a link between their routers.

use super::namespaces::Machine;
use super::switch::add_cable;
use super::{Switch, wait_for};

/// A network with a router, which has the number 1, and a device.
pub(crate) struct Site {
    pub(crate) switch: Switch,
    /// It also plays the Internet's DNS, for both sites. Its interface `wan` leads to the other site.
    pub(crate) router: Machine,
    /// What the router answers for names below `example.com`. It differs between the sites, and so reveals who was asked.
    pub(crate) public_address: &'static str,
}

impl Site {
    /// Starts Berlin with 10.1.0.0/24, and Paris with 10.2.0.0/24.
    pub(crate) fn berlin_and_paris() -> [Self; 2] {
        let berlin = Self::boot("10.1.0", "198.18.0.1");
        let paris = Self::boot("10.2.0", "198.18.0.2");
        add_cable(&berlin.router, "wan", &paris.router, "wan");
        for (site, own, other) in [(&berlin, 1, 2), (&paris, 2, 1)] {
            site.router.run(&format!(
                "ip address add 10.0.0.{own}/24 dev wan; ip link set dev wan up
                ip route add 10.{other}.0.0/24 via 10.0.0.{other}"
            ));
        }
        [berlin, paris]
    }

    /// Starts a third place with 10.3.0.0/24, and a link of its own to each site. It forwards nothing between them.
    pub(crate) fn third_place(sites: [&Self; 2]) -> Self {
        let third = Self::boot("10.3.0", "198.18.0.3");
        for (site, number) in sites.into_iter().zip(1..) {
            add_cable(&site.router, "far", &third.router, &format!("far{number}"));
            site.router.run(&format!(
                "ip address add 10.0.{number}.1/24 dev far; ip link set dev far up
                ip route add 10.3.0.0/24 via 10.0.{number}.3"
            ));
            third.router.run(&format!(
                "ip address add 10.0.{number}.3/24 dev far{number}; ip link set dev far{number} up
                ip route add 10.{number}.0.0/24 via 10.0.{number}.1"
            ));
        }
        third
    }

    fn boot(prefix: &'static str, public_address: &'static str) -> Self {
        let switch = Switch::boot_with_prefix(prefix);
        switch
            .machine
            .run(&format!("ip address add {prefix}.100/24 dev eth0"));
        let router = switch.add_machine(1);
        router.run(&format!(
            "echo 1 >/proc/sys/net/ipv4/ip_forward
            dnsmasq -u nobody -Rh '--local=/#/' --local=/example.com/ --address=/example.com/{public_address}"
        ));
        Self {
            switch,
            router,
            public_address,
        }
    }

    /// Starts a machine that has the router as its gateway and DNS server.
    pub(crate) fn add_machine(&self, name: &str, number: u8) -> Machine {
        let machine = self.switch.add_machine(number);
        let prefix = self.switch.prefix;
        machine.run(&format!(
            "hostname {name}; ip route add default via {prefix}.1; echo nameserver {prefix}.1 >/etc/resolv.conf"
        ));
        machine
    }

    /// Drops all packets between the sites.
    pub(crate) fn cut_link(&self) {
        self.router.run(
            "nft 'add table ip cut; add chain ip cut incoming { type filter hook prerouting priority 0; }
            add rule ip cut incoming iifname wan drop
            add chain ip cut outgoing { type filter hook postrouting priority 0; }; add rule ip cut outgoing oifname wan drop'",
        );
    }

    pub(crate) fn repair_link(&self) {
        self.router.run("nft delete table ip cut");
    }

    /// The addresses that the device gets at its first try from the machine with this number.
    pub(crate) fn ask(&self, number: u8, name: &str) -> String {
        let prefix = self.switch.prefix;
        // dig ends with status 9 without a reply.
        let script = format!("dig @{prefix}.{number} +short +tries=1 +time=5 {name} || [ $? = 9 ]");
        self.switch.machine.run(&script).trim().to_owned()
    }

    /// Waits until the device gets this answer.
    #[track_caller]
    pub(crate) fn until_answer(&self, number: u8, name: &str, expected: &str) {
        wait_for(&format!("{name} resolves to {expected}"), || {
            let answer = self.ask(number, name);
            if answer == expected {
                Ok(())
            } else {
                Err(answer)
            }
        });
    }
}
