//! A box with power: namespaces for its network, mounts, name and processes, on a disk that outlasts them.

use std::io::{BufRead as _, BufReader};
use std::path::Path;
use std::process::{Child, Command, Stdio};
use test_support::script::checked;

use serde_json::Value;

use super::model::Model;
use super::network::shell;
use super::steps::{Fault, Place};

pub(crate) struct Machine {
    name: String,
    cables: Vec<String>,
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
    /// Starts a box without its services. Its cables are still down.
    pub(crate) fn boot(house: &Path, model: &Model, place: Place) -> Self {
        let name = model.name(place);
        let mut unshare = Command::new("unshare")
            .args(["--mount", "--net", "--uts", "--pid", "--fork"])
            .args(["--mount-proc", "sh", "-c", include_str!("boot"), "boot"])
            .args([&house.join(&name), house, Path::new(&name)])
            .arg(model.shape.to_string())
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .unwrap();
        let mut lines = BufReader::new(unshare.stdout.take().unwrap()).lines();
        assert_eq!(lines.next().unwrap().unwrap(), "ready");
        shell(&model.plug(place, unshare.id()));
        let cables = model.cables(Fault::Link(place));
        let machine = Self {
            name,
            cables,
            unshare,
        };
        let routed = machine.output(&model.configure(place, None));
        assert!(routed.succeeded, "{}", routed.text);
        machine.lease(model, place).unwrap();
        machine
    }

    pub(crate) fn command(&self, script: &str) -> Command {
        let id = self.unshare.id().to_string();
        let mut command = Command::new("nsenter");
        command
            .args(["--mount", "--net", "--uts", "--target", &id])
            .arg(format!("--pid=/proc/{id}/ns/pid_for_children"))
            .args(["timeout", "150", "sh", "-euc", checked(script)])
            .env_clear()
            .env("ROUTER_HOSTS_NO_LAN_PROBE", "1")
            .env("PATH", "/run/tools:/usr/sbin:/usr/bin:/sbin:/bin")
            .env("HOME", "/nonexistent");
        command
    }

    pub(crate) fn output(&self, script: &str) -> Printed {
        let output = self.command(script).output().unwrap();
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
        for cable in &self.cables {
            shell(&format!("ip link delete dev {cable}"));
        }
        // This closes its standard input first.
        self.unshare.wait().unwrap();
    }
}
