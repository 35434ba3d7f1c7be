//! An access point beside the two routers: its LuCI must have the name of each reserved device.

use super::dhcp::mac;
use super::gate::Hardware;
use super::house::House;
use super::invariants::{all, ensure};
use super::model::Model;
use super::steps::HOSTS;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Upkeep {
    Add,
    Restart,
    /// It loses the receiver and its host key. The owner sets it up, and adds it again.
    Reset,
    Remove,
}

impl Upkeep {
    pub(crate) const ALL: [Self; 4] = [Self::Add, Self::Restart, Self::Reset, Self::Remove];
}

const ADDRESS: &str = "192.168.1.4";

impl Model {
    pub(crate) fn permits_upkeep(&self, upkeep: Upkeep) -> bool {
        match upkeep {
            Upkeep::Add => !self.has_access_point && self.speaks(0),
            Upkeep::Restart => self.has_access_point,
            Upkeep::Reset | Upkeep::Remove => self.has_access_point && self.speaks(0),
        }
    }
}

impl House {
    pub(crate) fn keep_access_point(&mut self, upkeep: Upkeep) -> Result<(), String> {
        let hardware = self.access_point.get_or_insert_with(|| {
            let hardware = Hardware::new("loft".to_owned(), ADDRESS, String::new());
            hardware.system().become_access_point();
            hardware
        });
        let add = format!("router-hosts router add {ADDRESS} --kind openwrt --name loft");
        match upkeep {
            Upkeep::Add => self.log_in(&add),
            Upkeep::Restart => {
                hardware.switch(false);
                hardware.switch(true);
                hardware.plug(true);
                Ok(())
            }
            Upkeep::Reset => {
                hardware.reset();
                hardware.system().become_access_point();
                hardware.plug(true);
                self.log_in(&add)
            }
            Upkeep::Remove => self.on(0).run("router-hosts router remove loft").map(drop),
        }
    }

    /// While the node reaches it, the access point has the right file, and the status says so.
    pub(crate) fn access_point_has_devices(&self) -> Result<(), String> {
        let model = &self.model;
        let Some(hardware) = &self.access_point else {
            return Ok(());
        };
        if !model.speaks(0) {
            return Ok(());
        }
        let file = hardware.system().try_run("cat /tmp/dhcp.leases");
        let status = self.on(0).output("router-hosts status").json;
        let state = &status["access_points"][0]["state"];
        if !model.has_access_point {
            return ensure(file.is_err() && state.is_null(), || {
                format!("the removed access point is {state}, and has {file:?}")
            });
        }

        let file = file?;
        ensure(state == "right", || format!("the access point is {state}"))?;
        all(HOSTS.map(|name| {
            let entry = model.data.names.entries.get(name);
            let reserved = entry.filter(|entry| entry.has_mac);
            let label = name.trim_end_matches(".lan");
            let right =
                reserved.map(|entry| format!("0 {} {} {label} *", mac(name), entry.address()));
            let line = file.lines().find(|line| line.contains(&mac(name)));
            ensure(line == right.as_deref(), || {
                format!("the access point has {line:?} instead of {right:?}")
            })
        }))
    }
}
