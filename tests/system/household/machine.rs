//! A box with power: namespaces for its network, mounts, name and processes, on a disk that outlasts them.

use std::io::{BufRead as _, BufReader};
use std::path::Path;
use std::process::{Child, Command, Stdio};

use serde_json::Value;

use super::network::shell;

pub(crate) struct Machine {
    name: String,
    unshare: Child,
}

/// What a script has printed.
pub(crate) struct Printed {
    pub(crate) succeeded: bool,
    /// The first value on standard output; null if there is none.
    pub(crate) json: Value,
    pub(crate) text: String,
}

impl Machine {
    /// Starts a box without its services. Its cable is the interface with its name, which is still down.
    pub(crate) fn boot(house: &Path, name: &str, lan: u8, address: &str) -> Self {
        let mut unshare = Command::new("unshare")
            .args(["--mount", "--net", "--uts", "--pid", "--fork"])
            .args(["--mount-proc", "sh", "-c", include_str!("boot"), "boot"])
            .args([&house.join(name), house, Path::new(name)])
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .unwrap();
        let mut lines = BufReader::new(unshare.stdout.take().unwrap()).lines();
        assert_eq!(lines.next().unwrap().unwrap(), "ready");
        let number: u8 = address.rsplit('.').next().unwrap().parse().unwrap();
        shell(&format!(
            "ip link add name {name} master lan{lan} type veth \
            peer name eth0 address 02:00:00:00:0{lan}:{number:02x} netns {}",
            unshare.id()
        ));
        let name = name.to_owned();
        let machine = Self { name, unshare };
        let routed = machine.output(&format!(
            "ip address add {address}/24 dev eth0; ip link set eth0 up
            ip route add default via 192.168.{lan}.1"
        ));
        assert!(routed.succeeded, "{}", routed.text);
        machine
    }

    pub(crate) fn output(&self, script: &str) -> Printed {
        let id = self.unshare.id().to_string();
        let output = Command::new("nsenter")
            .args(["--mount", "--net", "--uts", "--target", &id])
            .arg(format!("--pid=/proc/{id}/ns/pid_for_children"))
            .args(["timeout", "150", "sh", "-euc", script])
            .env_clear()
            .env("PATH", "/run/tools:/usr/sbin:/usr/bin:/sbin:/bin")
            .env("HOME", "/nonexistent")
            .output()
            .unwrap();
        let mut values = serde_json::Deserializer::from_slice(&output.stdout).into_iter();
        Printed {
            succeeded: output.status.success(),
            json: values.next().and_then(Result::ok).unwrap_or_default(),
            text: String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned(),
        }
    }

    /// Runs a script that must succeed, and returns its JSON.
    pub(crate) fn run(&self, script: &str) -> Result<Value, String> {
        let printed = self.output(script);
        let failure = || format!("on {}, `{script}` fails: {}", self.name, printed.text);
        printed.succeeded.then_some(()).ok_or_else(failure)?;
        Ok(printed.json)
    }
}

impl Drop for Machine {
    /// Cuts the power. The cable goes first, because the kernel would tell the other boxes of each closed connection.
    fn drop(&mut self) {
        shell(&format!("ip link delete dev {}", self.name));
        // This closes its standard input first.
        self.unshare.wait().unwrap();
    }
}
