//! Routers with dnsmasq on one switch, and devices that ask them for addresses with `udhcpc`.

use std::cell::Cell;

use serde_json::Value;

use crate::support::namespaces::Machine;
use crate::support::{Switch, wait_for};

/// The second hosts file, where `dns connect` puts it.
pub(super) const SECOND_FILE: &str = "/run/router-hosts-leases/hosts";

pub(super) const LEASE_FILE: &str = "/var/lib/misc/dnsmasq.leases";

pub(super) const RELOAD: &str = "kill -HUP $(cat /run/dnsmasq/dnsmasq.pid)";

/// The network, with the devices.
pub(super) struct House(Switch);

/// A machine on which dnsmasq runs, without an upstream server.
pub(super) struct Router<'a> {
    pub(super) machine: Machine,
    house: &'a House,
    name: &'static str,
    number: u8,
    /// Whether the test reloads dnsmasq after a write of the second file, and does not wait up to 5 s for the hook.
    pub(super) reloads_early: Cell<bool>,
}

impl House {
    pub(super) fn with(programs: &[&str]) -> Self {
        let switch = Switch::boot();
        switch.machine.needs(&[programs, &["busybox"]].concat());
        Self(switch)
    }

    /// A router at 192.168.1.`number` whose dnsmasq has these further settings.
    #[track_caller]
    pub(super) fn router(&self, name: &'static str, number: u8, settings: &str) -> Router<'_> {
        let machine = self.0.add_machine(number);
        machine.run(&format!(
            "mkdir /var/lib/misc
            printf '%s\n' no-resolv domain=lan {settings} >/etc/dnsmasq.conf
            systemctl restart dnsmasq"
        ));
        Router {
            machine,
            house: self,
            name,
            number,
            reloads_early: Cell::new(false),
        }
    }

    /// A router whose dnsmasq also serves DHCP. All have the same range; a device selects one by its vendor class.
    #[track_caller]
    pub(super) fn dhcp_router(&self, name: &'static str, number: u8, more: &str) -> Router<'_> {
        let settings = format!(
            "dhcp-range=192.168.1.100,192.168.1.199,1h dhcp-authoritative no-ping \
             dhcp-vendorclass=set:ours,{name} dhcp-ignore=tag:!ours {more}"
        );
        self.router(name, number, &settings)
    }
}

impl Router<'_> {
    /// Creates a cluster, and answers the question about the resolver with yes.
    #[track_caller]
    pub(super) fn init(&self) {
        self.set_up("init");
    }

    /// Joins the cluster of `other` in the same way.
    #[track_caller]
    pub(super) fn join(&self, other: &Self) {
        let invited = other.machine.json("router-hosts cluster invite -f json");
        self.set_up(&format!("join {}", invited["token"].as_str().unwrap()));
    }

    #[track_caller]
    fn set_up(&self, command: &str) {
        let Self { name, number, .. } = self;
        self.machine.run(&format!(
            "router-hosts cluster {command} --name {name} --address 192.168.1.{number} --connect --entries leave"
        ));
    }

    /// Lets a device ask this router for 192.168.1.`wanted`, and returns the last number of the address that it gets.
    /// `device` is the last byte of its MAC. With an empty name, it sends none.
    #[track_caller]
    pub(super) fn offers(&self, device: u8, name: &str, wanted: u8) -> u8 {
        let name = match name {
            "" => String::new(),
            name => format!("-x hostname:{name}"),
        };
        let printed = self.house.0.machine.run(&format!(
            "ip link set eth0 address {}
            busybox udhcpc -fqn -t 60 -T 1 -i eth0 -s /bin/true -V {} -r 192.168.1.{wanted} {name}",
            mac(device),
            self.name,
        ));
        let (_, rest) = printed.split_once("lease of 192.168.1.").unwrap();
        let (number, rest) = rest.split_once(' ').unwrap();
        let from = format!("obtained from 192.168.1.{},", self.number);
        assert!(rest.starts_with(&from), "{printed}");
        number.parse().unwrap()
    }

    /// The same, for a device that must get the address.
    #[track_caller]
    pub(super) fn leases(&self, device: u8, name: &str, wanted: u8) {
        assert_eq!(self.offers(device, name, wanted), wanted, "{name}");
    }

    /// The name of the lease of 192.168.1.`number` in the file of dnsmasq.
    #[track_caller]
    pub(super) fn name_of_lease(&self, number: u8) -> String {
        let script = format!("awk '$3 == \"192.168.1.{number}\" {{ printf $4 }}' {LEASE_FILE}");
        wait_for("dnsmasq has written the lease", || {
            let name = self.machine.run(&script);
            (!name.is_empty()).then_some(name).ok_or(script.clone())
        })
    }

    /// The data of the answers of dnsmasq, separated by spaces.
    #[track_caller]
    pub(super) fn dig(&self, questions: &str) -> String {
        let script = format!("dig @127.0.0.1 +short +tries=9 {questions}");
        self.machine.run(&script).trim().replace('\n', " ")
    }

    /// Waits until dnsmasq has these answers.
    #[track_caller]
    pub(super) fn until_dig(&self, questions: &str, expected: &str) {
        let what = format!("{} answers {questions} with {expected}", self.name);
        wait_for(&what, || {
            if self.reloads_early.get() {
                self.machine.run(&format!(
                    "cmp -s {SECOND_FILE} /tmp/seen || ! cp {SECOND_FILE} /tmp/seen || {RELOAD}"
                ));
            }
            let answers = self.dig(questions);
            if answers == expected {
                return Ok(());
            }
            let files = format!("tail -n 20 {SECOND_FILE} {LEASE_FILE} /var/lib/log || true");
            Err(format!("{answers}\n{}", self.machine.run(&files)))
        });
    }

    /// Waits until each of these names in `lan` has exactly the address with this last number.
    #[track_caller]
    pub(super) fn until_resolves(&self, names: &[(&str, u8)]) {
        let (names, addresses): (Vec<_>, Vec<_>) = names
            .iter()
            .map(|(name, number)| (format!("{name}.lan"), format!("192.168.1.{number}")))
            .unzip();
        self.until_dig(&names.join(" "), &addresses.join(" "));
    }

    /// The rows of `lease list`.
    #[track_caller]
    pub(super) fn listed(&self) -> Vec<Value> {
        let listed = self.machine.json("router-hosts lease list -f json");
        listed.as_array().unwrap().clone()
    }

    /// Kills the node, and leaves dnsmasq running.
    #[track_caller]
    pub(super) fn kill_node(&self) {
        self.kill("/run/router-hosts.pid");
    }

    /// Kills the process in this PID file, and waits until it has ended.
    #[track_caller]
    pub(super) fn kill(&self, file: &str) {
        let process = self.machine.run(&format!("cat {file}; rm {file}"));
        let process = process.trim();
        self.machine.run(&format!("kill -9 {process}"));
        self.machine.until(&format!("test ! -e /proc/{process}"));
    }
}

/// The MAC of a device.
pub(super) fn mac(device: u8) -> String {
    format!("02:00:00:00:00:{device:02x}")
}
