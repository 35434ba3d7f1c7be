//! A router with OpenWrt that is too small for a node. The script `small-router` has its files and its start.

use std::fs;
use std::io::{BufRead as _, BufReader};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};

use tempfile::TempDir;
use test_support::needs;
use test_support::process::run;
use test_support::script::checked;

/// Lets `ssh` on a machine with its own `/etc` trust every router, and type the password. `router add` then needs [`TYPING`].
pub(crate) const SSH_SETTINGS: &str = r"mount -t tmpfs tmpfs /root
mkdir -p /etc/ssh
printf '%s\n' 'UserKnownHostsFile /dev/null' 'StrictHostKeyChecking no' 'LogLevel ERROR' >/etc/ssh/ssh_config
printf '#!/bin/sh\necho $DROPBEAR_PASSWORD\n' >/etc/ssh/ask
chmod 755 /etc/ssh/ask";

/// The variables with which either client logs in.
pub(crate) const TYPING: &str =
    "DROPBEAR_PASSWORD=secret SSH_ASKPASS=/etc/ssh/ask SSH_ASKPASS_REQUIRE=force";

pub(crate) struct SmallRouter {
    network: PathBuf,
    flash: TempDir,
    /// While it is on: `unshare`, and the id of its process 1 outside of it.
    running: Option<(Child, String)>,
}

impl SmallRouter {
    /// Starts a new router in the network namespace at `network`, such as `/proc/ID/ns/net`, which has its addresses.
    pub(crate) fn boot(network: impl Into<PathBuf>) -> Self {
        needs::programs(&[
            "busybox",
            "dnsmasq",
            "dropbear",
            "dropbearkey",
            "dbclient",
            "ssh",
        ]);
        let mut router = Self {
            network: network.into(),
            flash: tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap(),
            running: None,
        };
        router.reset();
        router
    }

    /// Erases the flash, which gives it another host key, and starts it.
    pub(crate) fn reset(&mut self) {
        self.power_off();
        run(&[SCRIPT, "make", self.flash().to_str().unwrap()]);
        self.power_on();
    }

    /// Its root directory, without `/tmp`.
    pub(crate) fn flash(&self) -> &Path {
        self.flash.path()
    }

    pub(crate) fn power_on(&mut self) {
        assert!(self.running.is_none());
        let mut unshare = Command::new("nsenter")
            .arg(format!("--net={}", self.network.display()))
            .args(["unshare", "--mount", "--pid", "--fork", SCRIPT, "boot"])
            .arg(self.flash())
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .unwrap();
        let mut line = String::new();
        BufReader::new(unshare.stdout.take().unwrap())
            .read_line(&mut line)
            .unwrap();
        assert_eq!(line, "ready\n");
        let parent = format!("\nPPid:\t{}\n", unshare.id());
        let is_child = |process: &fs::DirEntry| {
            fs::read_to_string(process.path().join("status"))
                .is_ok_and(|text| text.contains(&parent))
        };
        let init = fs::read_dir("/proc").unwrap().flatten().find(is_child);
        self.running = Some((unshare, init.unwrap().file_name().into_string().unwrap()));
    }

    /// Cuts the power: `/tmp` is lost.
    pub(crate) fn power_off(&mut self) {
        if let Some((mut unshare, _)) = self.running.take() {
            // This closes its standard input first.
            unshare.wait().ok();
        }
    }

    /// Runs the scripts of a shutdown, and starts it again.
    pub(crate) fn reboot(&mut self) {
        self.run("for script in /etc/rc.d/K*; do [ ! -e $script ] || $script stop; done");
        self.power_off();
        self.power_on();
    }

    /// Disables dnsmasq, as OpenWrt's guide for an access point says.
    pub(crate) fn become_access_point(&self) {
        self.run("/etc/init.d/dnsmasq stop; rm /etc/rc.d/S19dnsmasq");
    }

    /// Unpacks its unchanged host key, as the restore of each backup does.
    pub(crate) fn restore_host_key(&self) {
        self.run("tar -czf /tmp/key.tgz -C / etc/dropbear/*_host_key; tar -xzf /tmp/key.tgz -C /");
    }

    /// Runs a script on it. Returns its standard output, or after a failure all output.
    pub(crate) fn try_run(&self, script: &str) -> Result<String, String> {
        let (_, init) = self.running.as_ref().unwrap();
        let output = Command::new(needs::path_of("nsenter"))
            .args([
                "--mount", "--net", "--pid", "--root", "--wd", "--target", init,
            ])
            .args(["/bin/sh", "-ec", checked(script)])
            .env_clear()
            .env("PATH", "/usr/bin:/bin")
            .output()
            .unwrap();
        let text = String::from_utf8_lossy(&output.stdout).into_owned();
        match output.status.success() {
            true => Ok(text),
            false => Err(text + &String::from_utf8_lossy(&output.stderr)),
        }
    }

    /// Runs a script, which must succeed.
    #[track_caller]
    pub(crate) fn run(&self, script: &str) -> String {
        match self.try_run(script) {
            Ok(text) => text,
            Err(text) => panic!("{script}: {text}"),
        }
    }
}

impl Drop for SmallRouter {
    fn drop(&mut self) {
        self.power_off();
    }
}

const SCRIPT: &str = concat!(
    env!("CARGO_MANIFEST_DIR"),
    "/../../tests/system/support/small-router"
);
