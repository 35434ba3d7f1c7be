//! The real household, and how its faults are caused and repaired.

use std::fs;
use std::os::unix::fs::{PermissionsExt as _, symlink};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use super::device::Device;
use super::gate::Hardware;
use super::machine::Machine;
use super::model::{Group, Model};
use super::network::{self, INTERNET, Phone, firewall, shell};
use super::routers::Router;
use super::steps::Fault::{self, *};
use super::steps::{Alteration, Place, Setup, Shape};
use super::trouble::Trouble;

pub(crate) struct House {
    pub(crate) model: Model,
    pub(crate) dir: PathBuf,
    /// The boxes that have the released program until their upgrade.
    pub(crate) outdated: Group,
    /// `None` without power.
    pub(crate) machines: Vec<Option<Machine>>,
    pub(crate) routers: Vec<Router>,
    pub(crate) access_point: Option<Hardware>,
    pub(crate) phone: Phone,
    pub(crate) device: Device,
    pub(crate) trouble: Option<Trouble>,
    /// A problem of this step that has asked for `dns connect --apply` on a box with `--entries follow`.
    pub(crate) needless_request: Option<String>,
    pub(crate) last_step_ended: Instant,
    /// The revision of the last change of names.
    pub(crate) revision: u64,
    /// The backups that the share has ever had, the oldest first.
    pub(crate) backups: Vec<PathBuf>,
    /// For each box, the last time at which it was in a majority with another one.
    pub(crate) last_contacts: Vec<Instant>,
    /// When all boxes have noticed the last change of an upstream server.
    pub(crate) upstream_noticed: Instant,
    /// For each web server: how often it may have fallen, and when it is back in use at the latest.
    falls: [(u32, Instant); 2],
}

impl House {
    /// A house without boxes. With a `released` program, the boxes begin with that one.
    pub(crate) fn new(setup: Setup, dir: &Path, program: &Path, released: Option<&Path>) -> Self {
        let shape = setup.shape;
        symlink(released.unwrap_or(program), dir.join("program")).unwrap();
        symlink(program, dir.join("upgrade")).unwrap();
        let systemctl = dir.join("systemctl");
        fs::write(&systemctl, include_str!("systemctl")).unwrap();
        fs::set_permissions(systemctl, fs::Permissions::from_mode(0o755)).unwrap();
        for folder in ["share/vote", "share/backups"] {
            fs::create_dir_all(dir.join(folder)).unwrap();
        }
        Self {
            model: Model::new(setup),
            dir: dir.to_owned(),
            outdated: shape.places().filter(|_| released.is_some()).collect(),
            machines: shape.places().map(|_| None).collect(),
            routers: Vec::new(),
            access_point: None,
            phone: network::build(shape),
            device: Device::default(),
            trouble: None,
            needless_request: None,
            last_step_ended: Instant::now(),
            revision: 0,
            backups: Vec::new(),
            last_contacts: shape.places().map(|_| Instant::now()).collect(),
            upstream_noticed: Instant::now(),
            falls: [(0, Instant::now()); 2],
        }
    }

    #[track_caller]
    pub(crate) fn on(&self, place: Place) -> &Machine {
        self.machines[place].as_ref().unwrap()
    }

    /// Makes power, cables, firewalls and mounts agree with the model.
    pub(crate) fn wire(&mut self) -> Result<(), String> {
        let model = &self.model;
        let places = model.shape.places();
        // The cables of all go first: no box lives to see a blackout. A node without its cable would take the vote file.
        for place in places.clone().filter(|&it| !model.is_on(it)) {
            if let Some(machine) = &self.machines[place] {
                machine.run("systemctl freeze router-hosts")?;
                for cable in model.cables(Link(place)) {
                    shell(&format!("ip link set dev {cable} down"));
                }
            }
        }
        let mut booted = Vec::new();
        for (place, machine) in self.machines.iter_mut().enumerate() {
            if !model.is_on(place) {
                *machine = None;
            } else if machine.is_none() {
                *machine = Some(Machine::boot(&self.dir, model, place));
                booted.push(place);
            }
        }
        let rules = model.faults.iter().filter_map(|&fault| match fault {
            Internet => Some(format!("ip daddr {INTERNET} th dport 53 drop")),
            Upstream(it) => Some(format!(
                "iifname lan{} ip saddr {} ip daddr {INTERNET} th dport 53 drop",
                model.shape.uplink(it),
                model.node_address(it)
            )),
            Web(it) => Some(format!("ip daddr {} drop", model.shape.web_address(it))),
            _ => None,
        });
        let without_gateway = model
            .lacks_gateway()
            .then(|| format!("ip daddr {INTERNET} th dport 53 drop"));
        let rules = rules.chain(without_gateway);
        let arriving: Vec<_> = rules.chain(self.drops(&[Tunnel]).concat()).collect();
        shell(&firewall("faults", &arriving, &[]));
        for place in places.filter(|&it| model.is_on(it)) {
            self.wire_box(place)?;
        }
        for place in booted {
            if self.model.is_altered(place, Alteration::Gateway) {
                self.on(place).run(EARLY_BOOT)?;
            }
            self.on(place).run("systemctl boot")?;
        }
        Ok(())
    }

    /// The rules for those of these faults of links that are present and plain: for arriving packets, and for leaving ones.
    fn drops(&self, faults: &[Fault]) -> [Vec<String>; 2] {
        [0, 1].map(|way| {
            let present = faults.iter().filter(|&&it| self.model.has_plain(it));
            let packets = present.flat_map(|&it| self.model.packets(it)[way].clone());
            packets.map(|it| it + " drop").collect()
        })
    }

    fn wire_box(&self, place: Place) -> Result<(), String> {
        let model = &self.model;
        let [arriving, leaving] = self.drops(&[Firewall(place), Port(place)]);
        // Nodes refuse a folder on a disk of their machine.
        let mount = match model.has_folder(place) {
            true => {
                "[ -d /mnt/nas/vote ] || bindfs -o attr_timeout=0,entry_timeout=0 /run/share /mnt/nas"
            }
            false => "[ ! -d /mnt/nas/vote ] || umount --lazy /mnt/nas",
        };
        self.on(place)
            .run(&(firewall("faults", &arriving, &leaving) + mount))?;
        let pulled = [Link(place), Cable(place)]
            .into_iter()
            .filter(|&it| model.has_plain(it));
        let pulled: Vec<_> = pulled.flat_map(|it| model.cables(it)).collect();
        for cable in model.cables(Link(place)) {
            let state = if pulled.contains(&cable) {
                "down"
            } else {
                "up"
            };
            shell(&format!("ip link set dev {cable} {state}"));
        }
        Ok(())
    }

    /// The file on the disk of a box that keeps a unit from starting.
    fn broken(&self, place: Place, unit: &str) -> PathBuf {
        let disk = self.dir.join(self.model.name(place));
        disk.join("lib/broken").join(unit)
    }

    pub(crate) fn begin(&mut self, fault: Fault) -> Result<(), String> {
        let script = match (fault, unit(self.model.shape, fault)) {
            (_, Some((place, unit))) => {
                fs::write(self.broken(place, unit), "").unwrap();
                format!("systemctl crash {unit}")
            }
            (Settings(_), _) => "find /etc/dnsmasq.d -mindepth 1 ! -name home.conf -delete; systemctl restart dnsmasq".to_owned(),
            (Uninstalled(_), _) => {
                let removal = package(include_str!("../../../dist/debian/prerm"), "remove");
                format!("touch {PACKAGE_UNITS}\n{removal}")
            }
            (Site, _) => "router-hosts config set site rome".to_owned(),
            _ => return self.wire(),
        };
        self.on(fault.place().unwrap()).run(&script).map(drop)
    }

    pub(crate) fn repair(&mut self, fault: Fault) -> Result<(), String> {
        let script = match (fault, unit(self.model.shape, fault)) {
            (_, Some((place, unit))) => {
                fs::remove_file(self.broken(place, unit)).unwrap();
                if !self.model.is_on(place) {
                    return Ok(());
                }
                format!("systemctl start {unit}")
            }
            // The status has to print the command.
            (Settings(_), _) if self.model.faults.is_empty() => return Ok(()),
            (Settings(_), _) => "router-hosts dns connect --apply".to_owned(),
            (Uninstalled(_), _) => format!("rm {PACKAGE_UNITS}\n{}", installation()),
            (Site, _) => "router-hosts config set site paris".to_owned(),
            _ => return self.wire(),
        };
        self.on(fault.place().unwrap()).run(&script).map(drop)
    }

    /// Counts the falls of the web servers that a fault may have caused. Each doubles the wait of 30 s.
    pub(crate) fn count_falls(&mut self, fault: Fault) {
        let model = &self.model;
        let servers = match fault {
            Web(it) => it..it + 1,
            Tunnel => 0..2,
            Link(_) if model.is_unsteady() => 0..2,
            // A box that decides without its cable finds both dead.
            Link(it) if model.shape == Shape::Sites || model.majority == [it].into() => 0..2,
            _ => 0..0,
        };
        for (falls, back) in &mut self.falls[servers] {
            *falls += if model.is_unsteady() { 6 } else { 1 };
            // The test itself waits for the first return.
            if *falls > 1 {
                let wait = (15 << (*falls).min(6)).min(600);
                *back = Instant::now() + Duration::from_secs(wait + 30);
            }
        }
    }

    pub(crate) fn waiting_servers(&self) -> [bool; 2] {
        self.falls.map(|(_, back)| Instant::now() < back)
    }
}

pub(crate) fn unit(shape: Shape, fault: Fault) -> Option<(Place, &'static str)> {
    match fault {
        Node(it) => Some((it, "router-hosts")),
        Resolver(it) => Some((it, shape.resolver())),
        Keepalived(it) => Some((it, "router-hosts-vip")),
        _ => None,
    }
}

/// What the .deb runs after an installation or an upgrade.
pub(crate) fn installation() -> String {
    package(include_str!("../../../dist/debian/postinst"), "configure")
}

/// A script of the .deb with its argument, as `dist/pack.sh` joins it.
fn package(script: &str, action: &str) -> String {
    let withdraw = include_str!("../../../dist/withdraw.sh");
    format!("set -- {action}\n{withdraw}{script}").replace("/usr/bin/router-hosts", "router-hosts")
}

/// What a gateway starts before its node.
const EARLY_BOOT: &str = "for unit in dnsmasq router-hosts-vip; do
    [ ! -e /var/lib/enabled/$unit ] || [ -e /var/lib/broken/$unit ] || systemctl start $unit
    done; sleep 5";

/// Without the package, these units do not start.
const PACKAGE_UNITS: &str = "/var/lib/broken/router-hosts /var/lib/broken/router-hosts-root /var/lib/broken/router-hosts-vip";
