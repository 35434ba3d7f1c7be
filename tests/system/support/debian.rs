//! A machine that boots Debian with its own systemd, under `systemd-nspawn`.

use std::ops::Deref;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::{env, fs};

use tempfile::TempDir;
use test_support::needs;
use test_support::process::run;

use super::namespaces::{Login, Machine};
use super::{Switch, chosen_program, wait_for};

/// A machine at a switch, with the addresses `prefix`.`number` and fd00::`number`. Number 1 is its gateway and its DNS
/// server. Scripts run as the user `owner`, who may use `sudo`. The disk outlasts reboots and power cuts.
pub(crate) struct Debian<'a> {
    switch: &'a Switch,
    number: u8,
    /// `None` while the machine is off.
    running: Option<Machine>,
    disk: TempDir,
}

impl<'a> Debian<'a> {
    /// Boots a new installation, which has neither a resolver nor router-hosts.
    pub(crate) fn boot(switch: &'a Switch, name: &str, number: u8) -> Self {
        needs::programs(&["systemd-nspawn"]);
        let disk = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap();
        let upper = disk.path().join("upper");
        let upper = upper.to_str().unwrap();
        run(&[
            "sh",
            "-euc",
            SETTINGS,
            "sh",
            upper,
            name,
            &number.to_string(),
            switch.prefix,
        ]);
        let mut machine = Self {
            switch,
            number,
            running: None,
            disk,
        };
        machine.power_on();
        machine
    }

    /// Installs packages with apt. `tests/setup/debian-root.sh` lists the available ones.
    #[track_caller]
    pub(crate) fn install(&self, packages: &str) {
        self.run(&format!(
            "sudo DEBIAN_FRONTEND=noninteractive apt-get install -qy {packages}"
        ));
    }

    /// Installs systemd-resolved. Its first run begins before D-Bus has its policy, so `resolvectl` would hang.
    #[track_caller]
    pub(crate) fn install_resolved(&self) {
        self.install("systemd-resolved");
        self.run("sudo systemctl reload dbus; sudo systemctl restart systemd-resolved");
    }

    /// Installs the package under test: `ROUTER_HOSTS_PACKAGE`, or a new one with the binary of the tests.
    #[track_caller]
    pub(crate) fn install_router_hosts(&self) {
        let out = tempfile::tempdir_in(&self.disk).unwrap();
        self.install_file(&self.package(out.path()));
    }

    /// The package under test. A new one is built in the empty directory `out`.
    #[track_caller]
    pub(crate) fn package(&self, out: &Path) -> PathBuf {
        if let Some(package) = env::var_os("ROUTER_HOSTS_PACKAGE") {
            return package.into();
        }
        let mut pack = Command::new(Path::new(REPOSITORY).join("dist/pack.sh"));
        pack.env("DEB_COMPRESSION", "none")
            .arg(chosen_program())
            .arg(self.run("dpkg --print-architecture").trim())
            .arg(out)
            .arg("deb");
        assert!(pack.status().unwrap().success(), "{pack:?}");
        fs::read_dir(out).unwrap().next().unwrap().unwrap().path()
    }

    /// Installs a `.deb` from outside of the machine.
    #[track_caller]
    pub(crate) fn install_file(&self, package: &Path) {
        fs::copy(package, self.path("/var/tmp/package.deb")).unwrap();
        self.install("--reinstall /var/tmp/package.deb");
    }

    /// Writes a file as root, and creates its directory.
    #[track_caller]
    pub(crate) fn write(&self, path: &str, text: &str) {
        let path = self.path(path);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, text).unwrap();
    }

    /// Where the test finds an absolute path of the running machine.
    pub(crate) fn path(&self, path: &str) -> PathBuf {
        format!("/proc/{}/root{path}", self.process()).into()
    }

    /// Runs scripts as root, until the next boot.
    pub(crate) fn log_in_as_root(&mut self) {
        self.running.as_mut().unwrap().login = Login::Debian("root");
    }

    /// Ends all processes at once, without a last packet. Data in the page cache is not lost.
    pub(crate) fn cut_power(&mut self) {
        self.switch.unplug(self.number);
        self.running = None;
    }

    /// Boots the machine, and waits until systemd has started all units.
    #[track_caller]
    pub(crate) fn power_on(&mut self) {
        assert!(self.running.is_none(), "the machine is on");
        let mut boot = Command::new(Path::new(REPOSITORY).join("tests/system/support/boot-debian"));
        boot.arg(root_file_system()).arg(self.disk.path());
        let machine = Machine::boot_with(&mut boot, Login::Debian("owner"));
        self.switch.plug(&machine, self.number);
        machine.until("systemctl is-system-running | grep -Ex 'running|degraded'");
        self.running = Some(machine);
    }

    /// Lets systemd stop all units, and boots again.
    #[track_caller]
    pub(crate) fn reboot(&mut self) {
        // The open namespace keeps the cable until it is unplugged.
        let _network = fs::File::open(format!("/proc/{}/ns/net", self.process())).unwrap();
        // The timer lets this script end before systemd kills it.
        self.run(
            "sudo systemd-run --on-active=1 --timer-property=AccuracySec=1ms systemctl reboot",
        );
        wait_for("the machine has shut down", || {
            if self.path("/").exists() {
                return Err("systemd runs".to_owned());
            }
            Ok(())
        });
        self.cut_power();
        self.power_on();
    }
}

impl Deref for Debian<'_> {
    type Target = Machine;

    #[track_caller]
    fn deref(&self) -> &Machine {
        self.running.as_ref().expect("the machine is on")
    }
}

/// The files of the suite in `ROUTER_HOSTS_DEBIAN`, or of Debian 13.
fn root_file_system() -> PathBuf {
    let suite = env::var("ROUTER_HOSTS_DEBIAN").unwrap_or_else(|_| "trixie".to_owned());
    let root = Path::new(env!("CARGO_TARGET_TMPDIR"))
        .with_file_name("debian")
        .join(&suite);
    let what = format!(
        "{}: `tests/setup/debian-root.sh {suite}` builds it",
        root.display()
    );
    needs::met(root.is_dir(), &what);
    root
}

const REPOSITORY: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../..");

/// Writes what Debian's installer would, below `$1`, for the machine with the name `$2` and the number `$3` in the network `$4`.
const SETTINGS: &str = r#"umask 022
mkdir -p "$1/etc/systemd/network" "$1/etc/systemd/system/multi-user.target.wants"
cd "$1/etc"
echo "$2" >hostname
tr -d - </proc/sys/kernel/random/uuid >machine-id
printf '%s\n' '127.0.0.1 localhost' "127.0.1.1 $2" '::1 localhost ip6-localhost ip6-loopback' >hosts
echo "nameserver $4.1" >resolv.conf
printf '%s\n' '[Match]' Name=eth0 '[Link]' "MACAddress=02:00:00:00:01:$(printf %02x "$3")" \
    '[Network]' "Address=$4.$3/24" "Address=fd00::$3/64" IPv6AcceptRA=no >systemd/network/lan.network
[ "$3" = 1 ] || printf '%s\n' "Gateway=$4.1" Gateway=fd00::1 >>systemd/network/lan.network
ln -s /lib/systemd/system/systemd-networkd.service /lib/systemd/system/systemd-networkd-wait-online.service \
    systemd/system/multi-user.target.wants"#;
