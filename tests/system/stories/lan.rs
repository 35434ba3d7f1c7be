//! The closed network of a story: 192.168.1.0/24 and fd00::/64, with a device and a mock of the Internet's DNS.

use crate::support::namespaces::Machine;
use crate::support::{Debian, Switch};

/// The address of `example.com` and of all names below it.
pub(super) const PUBLIC_ADDRESS: &str = "198.18.0.1";

pub(super) struct Lan {
    switch: Switch,
}

impl Lan {
    /// Starts a network that has only the device, with the number 100.
    pub(super) fn boot() -> Self {
        let switch = Switch::boot();
        switch.machine.run(
            "ip address add 192.168.1.100/24 dev eth0
            ip address add fd00::100/64 dev eth0 nodad",
        );
        Self { switch }
    }

    /// Starts the mock of the upstream DNS server. With the number 1, it plays the router. A story with a real router
    /// gives that number to a [`Debian`], which forwards to the mock.
    pub(super) fn add_upstream(&self, number: u8) -> Machine {
        let upstream = self.switch.add_machine(number);
        upstream.run(&format!(
            "ip address add fd00::{number}/64 dev eth0 nodad
            dnsmasq --user=nobody --no-resolv --no-hosts --local=/#/ --local=/example.com/ --address=/example.com/{PUBLIC_ADDRESS}"
        ));
        upstream
    }

    /// A machine with the programs of the machine that runs the tests.
    pub(super) fn add_machine(&self, number: u8) -> Machine {
        self.switch.add_machine(number)
    }

    pub(super) fn add_debian(&self, name: &str, number: u8) -> Debian<'_> {
        Debian::boot(&self.switch, name, number)
    }

    /// A laptop, with the programs of the machine that runs the tests.
    pub(super) fn device(&self) -> &Machine {
        &self.switch.machine
    }

    /// Asks for the IPv4 address of `name` from the device, over UDP. Returns the addresses, or else the response code,
    /// or `no reply`.
    pub(super) fn ask(&self, server: &str, name: &str) -> String {
        // dig ends with status 9 without a reply.
        let printed = self.device().run(&format!(
            "dig @{server} +tries=2 +time=2 +noall +comments +answer {name} || [ $? = 9 ]"
        ));
        let Some((_, response)) = printed.split_once("status: ") else {
            return "no reply".to_owned();
        };
        let records = printed.lines().filter(|line| !line.starts_with(';'));
        let addresses: Vec<_> = records
            .filter_map(|line| line.split_whitespace().nth(4))
            .collect();
        if addresses.is_empty() {
            return response.split_once(',').unwrap().0.to_owned();
        }
        addresses.join(" ")
    }

    /// Waits until the device gets this answer from each server.
    #[track_caller]
    pub(super) fn until_answer(&self, servers: &[&str], name: &str, expected: &str) {
        for server in servers {
            test_support::wait_for(&format!("{server} answers {name} with {expected}"), || {
                let answer = self.ask(server, name);
                if answer == expected {
                    Ok(())
                } else {
                    Err(answer)
                }
            });
        }
    }
}
