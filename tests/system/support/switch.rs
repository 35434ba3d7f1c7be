//! A network that connects machines of a test, and nothing else.

use std::process::Command;

use super::namespaces::Machine;

/// A bridge in a machine of its own. The network has no gateway.
pub(crate) struct Switch {
    /// Has the interface `eth0` in the network, without an address: for devices such as DHCP clients.
    pub(crate) machine: Machine,
    /// The first three bytes of its IPv4 addresses.
    pub(crate) prefix: &'static str,
}

impl Switch {
    /// Starts the network 192.168.1.0/24.
    pub(crate) fn boot() -> Self {
        Self::boot_with_prefix("192.168.1")
    }

    pub(super) fn boot_with_prefix(prefix: &'static str) -> Self {
        let machine = Machine::boot();
        // Without its own MAC address, a bridge takes that of its lowest port, and a new cable outdates the ARP caches.
        machine.run(
            "ip link add lan address 02:00:00:00:ff:01 up type bridge
            ip link add port0 up master lan type veth peer name eth0
            ip link set eth0 up",
        );
        Self { machine, prefix }
    }

    /// Starts a machine whose `eth0` has the address `prefix`.`number`, and whose `/var/lib` is on a disk, so that its
    /// node can vote. The other end of its cable is the interface `port{number}` of the switch.
    #[track_caller]
    pub(crate) fn add_machine(&self, number: u8) -> Machine {
        let machine = Machine::boot();
        self.plug(&machine, number);
        machine.run(&format!(
            "ip address add {}.{number}/24 dev eth0
            ip link set eth0 up
            mount --bind /run/disk /var/lib",
            self.prefix
        ));
        machine
    }

    /// Gives a machine its `eth0`, with a cable to `port{number}`.
    #[track_caller]
    pub(super) fn plug(&self, machine: &Machine, number: u8) {
        let port = format!("port{number} up master lan");
        add_cable(&self.machine, &port, machine, "eth0");
    }

    /// Removes the cable of a machine, and its `eth0`.
    #[track_caller]
    pub(super) fn unplug(&self, number: u8) {
        self.machine.run(&format!("ip link delete port{number}"));
    }
}

/// Connects two machines. Each end is the name of a new interface, and can have options of `ip link add`.
#[track_caller]
pub(super) fn add_cable(one: &Machine, end: &str, other: &Machine, other_end: &str) {
    // Only the network of `one` is entered: both process ids are those outside of the machines.
    let cable = format!("link add {end} type veth peer name {other_end}");
    let mut add = Command::new("nsenter");
    add.args(["--net", "--target", one.process(), "ip"]);
    add.args(cable.split(' ')).args(["netns", other.process()]);
    assert!(add.status().unwrap().success(), "{add:?}");
}
