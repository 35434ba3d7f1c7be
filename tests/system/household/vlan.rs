//! A second network behind the routers, with a domain of its own: each short name must get the domain of its network.

use super::expected::NO_ADDRESS;
use super::house::House;
use super::invariants::{all, ensure};
use super::model::Model;
use super::network::ask;
use super::routers::address;

/// The short name, the address and the domain of a host in each network.
const DEVICES: [(&str, &str, &str); 2] = [
    ("radio", "192.168.1.77", "lan"),
    ("sensor", "192.168.20.7", "iot.lan"),
];

impl Model {
    /// A rollback would delete the new hosts, and the model of followed files lacks them.
    pub(crate) fn permits_vlan(&self) -> bool {
        !self.has_vlan
            && self.faults.is_empty()
            && self.data.snapshot.is_none()
            && !self.following.has_begun
    }
}

impl House {
    /// The cluster gets the hosts, and the first router also has their short names in its own file. The status must not
    /// take these for names that the cluster lacks.
    pub(crate) fn add_vlan(&mut self) -> Result<(), String> {
        for (short, address, domain) in DEVICES {
            let add = format!("router-hosts host add {short}.{domain} {address} --alias {short}");
            self.on(0).run(&add)?;
            let own_line = format!("echo {address} {short} >>/etc/hosts");
            self.routers[0].system().run(&own_line);
        }
        for router in &mut self.routers {
            router
                .hardware
                .add_options("domain=iot.lan,192.168.20.0/24");
        }
        Ok(())
    }

    pub(crate) fn short_names_have_their_domains(&self) -> Result<(), String> {
        let model = &self.model;
        if !model.has_vlan || !model.faults.is_empty() {
            return Ok(());
        }
        let names = ["radio.lan", "sensor.iot.lan", "radio.iot.lan", "sensor.lan"];
        let right = [DEVICES[0].1, DEVICES[1].1, NO_ADDRESS, NO_ADDRESS];
        all((0..2).map(|gate| {
            let got = ask(&address(gate), &names);
            ensure(got == right, || {
                format!("at {}, {names:?} are {got:?}", address(gate))
            })
        }))
    }
}
