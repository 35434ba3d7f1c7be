//! A small router with its cable. Its network namespace outlasts its power.

use std::io::{BufRead as _, BufReader};
use std::process::{Child, Command, Stdio};

use super::network::shell;
use crate::support::small_router::SmallRouter;

pub(crate) struct Hardware {
    router: SmallRouter,
    /// The end of its cable in the house.
    cable: String,
    dhcp_settings: String,
    has_dnsmasq: bool,
    /// Keeps the namespace, until its standard input ends.
    _network: Child,
}

impl Hardware {
    pub(crate) fn new(cable: String, address: &str, dhcp_settings: String) -> Self {
        let mut network = Command::new("unshare")
            .args(["--net", "sh", "-c", "echo; exec cat"])
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .unwrap();
        let mut lines = BufReader::new(network.stdout.as_mut().unwrap()).lines();
        lines.next().unwrap().unwrap();
        let id = network.id();
        shell(&format!(
            "ip link add name {cable} up master lan1 type veth peer name eth0 netns {id}
            nsenter --net --target {id} sh -ec 'ip link set lo up; ip link set eth0 up; ip address add {address}/24 dev eth0'"
        ));
        let router = SmallRouter::boot(format!("/proc/{id}/ns/net"));
        serve_dhcp(&router, &dhcp_settings);
        Self {
            router,
            cable,
            dhcp_settings,
            has_dnsmasq: true,
            _network: network,
        }
    }

    pub(crate) fn system(&self) -> &SmallRouter {
        &self.router
    }

    /// The cable goes first, because the kernel would tell the box of each closed connection.
    pub(crate) fn switch(&mut self, on: bool) {
        self.plug(false);
        match on {
            true => self.router.power_on(),
            false => self.router.power_off(),
        }
        self.has_dnsmasq = on;
    }

    /// Adds options of dnsmasq, which the owner also enters after each reset.
    pub(crate) fn add_options(&mut self, options: &str) {
        self.dhcp_settings = format!("{} {options}", self.dhcp_settings);
        serve_dhcp(&self.router, &self.dhcp_settings);
    }

    pub(crate) fn reset(&mut self) {
        self.plug(false);
        self.router.reset();
        serve_dhcp(&self.router, &self.dhcp_settings);
        self.has_dnsmasq = true;
    }

    /// For a router with power.
    pub(crate) fn wire(&mut self, has_link: bool, has_dnsmasq: bool) {
        if std::mem::replace(&mut self.has_dnsmasq, has_dnsmasq) != has_dnsmasq {
            let verb = if has_dnsmasq { "start" } else { "stop" };
            self.router.run(&format!("/etc/init.d/dnsmasq {verb}"));
        }
        self.plug(has_link);
    }

    pub(crate) fn plug(&self, is_in: bool) {
        let state = if is_in { "up" } else { "down" };
        shell(&format!("ip link set dev {} {state}", self.cable));
    }
}

fn serve_dhcp(router: &SmallRouter, settings: &str) {
    router.run(&format!(
        "printf '%s\n' {settings} >/etc/dnsmasq.conf; /etc/init.d/dnsmasq restart"
    ));
}
