//! The machines of docs/operate/recovery.md on one switch. They share `/mnt`, and the laptop is a client from the start.

use std::cell::RefCell;
use std::fs;

use serde_json::Value;
use tempfile::TempDir;

use crate::support::installed::directory;
use crate::support::namespaces::Machine;
use crate::support::{Switch, wait_for};

pub(super) const ATTIC: &str = "attic";
pub(super) const CELLAR: &str = "cellar";
pub(super) const NAS: &str = "nas";
pub(super) const SHED: &str = "shed";
const LAPTOP: &str = "laptop";

/// They have the addresses from 192.168.1.11 on.
const NAMES: [&str; 5] = [ATTIC, CELLAR, NAS, SHED, LAPTOP];

/// Where the nodes mount `/mnt/share`.
pub(super) const VOTE_FOLDER: &str = "/mnt/nas/home";

/// The command line on the laptop.
const AS_CLIENT: &str = "HOME=/var/lib router-hosts";

/// A code block of the page.
#[derive(Clone, Copy, Debug)]
pub(super) struct Block {
    pub(super) machine: &'static str,
    pub(super) text: &'static str,
}

pub(super) struct Home {
    machines: Vec<Machine>,
    /// The last one that a command has printed.
    invitation: RefCell<String>,
    _switch: Switch,
    _shared: TempDir,
}

/// What the laptop sees of a cluster.
pub(super) struct State {
    hosts: Value,
    snapshots: Value,
    log: Vec<Value>,
}

impl State {
    /// The revision of the newest change.
    pub(super) fn revision(&self) -> u64 {
        self.log.last().unwrap()["revision"].as_u64().unwrap()
    }
}

impl Home {
    /// A cluster of attic, cellar and nas, which all vote.
    pub(super) fn of_three() -> Self {
        let home = Self::boot();
        home.run(ATTIC, "router-hosts cluster init");
        for name in [CELLAR, NAS] {
            home.run(name, "router-hosts cluster join INVITATION");
        }
        home.fill();
        wait_for("any node may fail", || {
            let status = home.machine(ATTIC).json("router-hosts cluster status");
            let is_ready = status["spare_voters"] == 1;
            is_ready.then_some(()).ok_or_else(|| status.to_string())
        });
        home
    }

    /// A cluster of attic and cellar, with a third vote.
    pub(super) fn of_two() -> Self {
        let home = Self::boot();
        home.laptop().needs(&["bindfs"]);
        for (name, command) in [(ATTIC, "init"), (CELLAR, "join INVITATION")] {
            home.mount_share(name);
            let command = format!("router-hosts cluster {command} --vote {VOTE_FOLDER}");
            home.run(name, &command);
        }
        home.fill();
        home
    }

    fn boot() -> Self {
        let switch = Switch::boot();
        let shared = directory();
        for folder in ["nas/backups", "key", "nas/home", "share"] {
            fs::create_dir_all(shared.path().join(folder)).unwrap();
        }
        let folder = shared.path().file_name().unwrap().to_str().unwrap();
        let machines = (11..).zip(NAMES).map(|(number, name)| {
            let machine = switch.add_machine(number);
            machine.run(&format!(
                "echo {name} >/proc/sys/kernel/hostname; mount --bind /run/shared/{folder} /mnt"
            ));
            machine
        });
        Self {
            machines: machines.collect(),
            invitation: RefCell::default(),
            _switch: switch,
            _shared: shared,
        }
    }

    /// Makes the laptop a client, which adds a snapshot and hosts.
    fn fill(&self) {
        self.run(ATTIC, "router-hosts cluster invite --role editor alice");
        self.run(LAPTOP, &format!("{AS_CLIENT} cluster join INVITATION"));
        self.add("printer.lan");
        self.client("snapshot create --name first");
        self.add("tv.lan");
    }

    #[track_caller]
    pub(super) fn machine(&self, name: &str) -> &Machine {
        &self.machines[NAMES.iter().position(|known| *known == name).unwrap()]
    }

    pub(super) fn laptop(&self) -> &Machine {
        self.machine(LAPTOP)
    }

    /// Mounts the share through FUSE, like sshfs: nodes refuse a folder on a disk of their machine.
    #[track_caller]
    pub(super) fn mount_share(&self, name: &str) {
        let uncached = "-o attr_timeout=0,entry_timeout=0";
        self.run(name, &format!("bindfs {uncached} /mnt/share {VOTE_FOLDER}"));
    }

    /// Runs a block on its machine, and returns its standard output and then its standard error.
    #[track_caller]
    pub(super) fn follow(&self, block: Block) -> String {
        self.run(block.machine, block.text)
    }

    /// As [`Home::follow`], for a script of the test.
    #[track_caller]
    pub(super) fn run(&self, name: &str, script: &str) -> String {
        let script = script.replace("INVITATION", &self.invitation.borrow());
        let printed = self.machine(name).run(&script);
        let mut words = printed.split([' ', '"', '\n']);
        if let Some(invitation) = words.find(|word| word.starts_with("rh1-")) {
            self.invitation.replace(invitation.to_owned());
        }
        printed
    }

    #[track_caller]
    fn client(&self, command: &str) -> Value {
        self.laptop().json(&format!("{AS_CLIENT} {command}"))
    }

    /// Adds a host from the laptop, and returns the revision.
    #[track_caller]
    pub(super) fn add(&self, host: &str) -> u64 {
        let added = self.client(&format!("host add {host} 192.168.1.7 --timeout 60s"));
        added["revision"].as_u64().unwrap()
    }

    /// Adds lost.lan through cellar as soon as it has a majority, and returns the revision.
    #[track_caller]
    pub(super) fn add_lost_host(&self) -> u64 {
        let node = self.machine(CELLAR);
        let add =
            "router-hosts -s 192.168.1.12:50051 host add lost.lan 192.168.1.9 --request-id lost";
        node.until(add);
        node.until("grep -q lost.lan /etc/hosts");
        node.json(add)["revision"].as_u64().unwrap()
    }

    /// Unplugs a machine, and kills its node.
    #[track_caller]
    pub(super) fn lose(&self, name: &str) {
        self.run(
            name,
            "ip link set eth0 down; kill -KILL $(cat /run/router-hosts.pid); rm /run/router-hosts.pid",
        );
    }

    #[track_caller]
    pub(super) fn state(&self) -> State {
        State {
            hosts: self.client("host list --timeout 60s"),
            snapshots: self.client("snapshot list"),
            log: self.client("log").as_array().unwrap().clone(),
        }
    }

    /// Checks that the laptop still has access, and sees these hosts, snapshots and changes. Returns the later changes.
    #[track_caller]
    pub(super) fn assert_keeps(&self, before: &State) -> Vec<Value> {
        let mut now = self.state();
        assert_eq!(now.hosts, before.hosts);
        assert_eq!(now.snapshots, before.snapshots);
        let later = now.log.split_off(before.log.len());
        assert_eq!(now.log, before.log);
        later
    }

    /// Checks that the node `name` continues from `before`, without the revision `lost`. The log shows that as `action`.
    #[track_caller]
    pub(super) fn assert_continues(&self, name: &str, before: &State, lost: u64, action: &str) {
        let later = self.assert_keeps(before);
        let renewal = later.iter().find(|change| change["action"] == action);
        let renewal = renewal.unwrap()["revision"].as_u64().unwrap();
        assert!(renewal > lost, "{renewal}");
        assert!(self.add("after.lan") > renewal);
        let earlier = self.client(&format!("host list --at {}", before.revision()));
        assert_eq!(earlier, before.hosts);
        let at_lost = format!("{AS_CLIENT} host list --at {lost} -f json");
        self.laptop().fails(&at_lost, &["COMPACTED"]);
        self.until_published(name);
    }

    /// Waits until the hosts file of a node has the hosts from before and after the disaster, and not the lost one.
    #[track_caller]
    pub(super) fn until_published(&self, name: &str) {
        self.machine(name).until(
            "grep -q tv.lan /etc/hosts; grep -q after.lan /etc/hosts; ! grep -q lost.lan /etc/hosts",
        );
    }

    /// Starts lost machines again. Their nodes must stop with status 64, keep their hosts files, and get no new hosts.
    #[track_caller]
    pub(super) fn assert_stop_on_return(&self, names: &[&str]) {
        let serve = "setpriv --reuid router-hosts --regid router-hosts --clear-groups \
            router-hosts serve --config /etc/router-hosts/node.toml --root-service";
        for name in names {
            self.machine(name).run(&format!(
                "ip link set eth0 up; ({serve} || echo $? >/run/status) >>/var/lib/log 2>&1 &"
            ));
        }
        for name in names {
            let node = self.machine(name);
            node.until("test -s /run/status");
            assert_eq!(node.run("cat /run/status"), "64\n", "{name}");
            let hosts = node.run("cat /etc/hosts");
            let is_kept = hosts.contains("tv.lan") && !hosts.contains("after.lan");
            assert!(is_kept, "{name}: {hosts}");
        }
    }
}
