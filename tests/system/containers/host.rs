//! A machine with a real Docker engine.

use std::fs;
use std::ops::Deref;
use std::path::Path;
use std::process::Command;

use tempfile::TempDir;
use test_support::needs;

use crate::support::Switch;
use crate::support::namespaces::Machine;

/// The directory of the user's compose file.
pub(super) const PROJECT: &str = "/run/disk/pihole";

pub(super) struct Host {
    machine: Machine,
    pub(super) address: String,
    /// Dropped after the machine, whose processes are in these groups.
    _groups: ControlGroups,
}

struct ControlGroups(TempDir);

impl Host {
    /// Starts the machine 192.168.1.`number`, and its engine.
    pub(super) fn boot(switch: &Switch, number: u8, name: &str) -> Self {
        needs::programs(&["busybox", "docker-compose", "iptables"]);
        let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..");
        let files = tempfile::Builder::new()
            .prefix("engine-")
            .tempdir_in(env!("CARGO_TARGET_TMPDIR"))
            .unwrap();
        let programs = [
            "dockerd",
            "docker",
            "docker-proxy",
            "docker-init",
            "containerd",
            "containerd-shim-runc-v2",
            "runc",
            "dnsmasq-newest",
        ];
        let scripts = [
            "tests/system/containers/engine",
            "tests/system/containers/start.sh",
            "dist/image.sh",
        ];
        for source in programs
            .map(needs::path_of)
            .into_iter()
            .chain(scripts.map(|it| root.join(it)))
        {
            let target = files.path().join(source.file_name().unwrap());
            fs::hard_link(&source, &target)
                .or_else(|_| fs::copy(&source, &target).map(drop))
                .unwrap();
        }
        let shared = format!(
            "/run/shared/{}",
            files.path().file_name().unwrap().display()
        );
        let host = Self {
            machine: switch.add_machine(number),
            address: format!("192.168.1.{number}"),
            _groups: ControlGroups(files),
        };
        // After the first release, the compose files name the image of a registry.
        let (_, image) = super::NODE_COMPOSE.split_once("image: ").unwrap();
        let (image, _) = image.split_once(':').unwrap();
        let version = env!("CARGO_PKG_VERSION");
        host.run(&format!(
            "hostname {name}; echo 127.0.1.1 {name} >>/etc/hosts; ip route add default via 192.168.1.1
            {shared}/engine {shared}; mkdir -p {PROJECT}; docker tag router-hosts:{version} {image}:{version}"
        ));
        host
    }

    /// Lets only root enter [`PROJECT`], as with a named volume or /root. The node then needs the root service for each path there.
    pub(super) fn close_project(&self) {
        self.run(&format!("chmod 700 {PROJECT}"));
    }

    /// Writes a file, with a path relative to [`PROJECT`].
    pub(super) fn write(&self, path: &str, text: &str) {
        self.in_project(&format!(
            "install -D -m 644 /dev/null {path}; cat >{path} <<'END'\n{text}\nEND"
        ));
    }

    #[track_caller]
    pub(super) fn in_project(&self, script: &str) -> String {
        self.run(&format!("cd {PROJECT}; {script}"))
    }

    /// Replaces the containers of the project by those of this compose file.
    #[track_caller]
    pub(super) fn up(&self, compose: &str) {
        self.in_project("[ ! -e compose.yaml ] || docker compose down -t 1");
        self.write("compose.yaml", compose);
        self.in_project("docker compose up -d");
    }
}

impl Deref for Host {
    type Target = Machine;

    fn deref(&self) -> &Machine {
        &self.machine
    }
}

impl Drop for ControlGroups {
    fn drop(&mut self) {
        let name = self.0.path().file_name().unwrap().display();
        let remove =
            format!("find /sys/fs/cgroup -depth -type d -path '*/{name}*' -exec rmdir {{}} +");
        if !Command::new("sh")
            .args(["-c", &remove])
            .status()
            .is_ok_and(|it| it.success())
        {
            eprintln!("the control groups {name} stay");
        }
    }
}
