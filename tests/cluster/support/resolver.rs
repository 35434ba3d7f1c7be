//! A dnsmasq beside a node, and queries to it.

use std::io::{Write as _, stderr};
use std::net::{TcpListener, UdpSocket};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::{env, fs};

use super::cluster::Cluster;
use super::process::output_within;
use super::wait_for::{LIMIT, wait_for};

/// dnsmasq with the configuration of `deploy/dnsmasq`, on a free port.
pub(crate) struct Dnsmasq {
    child: Child,
    port: u16,
    pub(crate) node: String,
}

/// The answer of `dig` for one name.
#[derive(PartialEq, Eq, Debug)]
pub(crate) struct Answer {
    /// `NOERROR`, `NXDOMAIN` and so on; empty without an answer.
    pub(crate) status: String,
    pub(crate) addresses: Vec<String>,
}

/// If 1, a test that lacks dnsmasq or dig fails.
pub(super) const REQUIRED: &str = "ROUTER_HOSTS_REQUIRE_ROOT_TESTS";

/// The PID file of the example configuration.
const PID_FILE: &str = "/run/dnsmasq/dnsmasq.pid";

impl Dnsmasq {
    /// Whether dnsmasq and dig are installed. If not, prints `not run`, or fails if [`REQUIRED`] is set.
    #[track_caller]
    pub(crate) fn can_run() -> bool {
        let missing: Vec<_> = [("dnsmasq", "--version"), ("dig", "-v")]
            .into_iter()
            .filter(|(name, version)| !runs(name, version))
            .map(|(name, _)| name)
            .collect();
        if missing.is_empty() {
            return true;
        }
        assert!(
            env::var_os(REQUIRED).is_none_or(|required| required != "1"),
            "{REQUIRED} is set, and {missing:?} are missing"
        );
        // `eprintln` would be captured by the test harness if the test passes.
        let mut console = stderr();
        writeln!(console, "not run: needs dnsmasq and dig").unwrap();
        false
    }

    /// The `[[hooks…]]` section of the example, with the PID file beside the hosts file.
    pub(crate) fn hook() -> String {
        let text = fs::read_to_string(deploy("node.toml")).unwrap();
        let from = text.find("\n[[hooks").unwrap();
        let end = text[from..].find("\n\n").unwrap();
        let hook = &text[from..from + end];
        assert!(hook.contains(PID_FILE), "{hook}");
        hook.replace(PID_FILE, "${ROUTER_HOSTS_FILE%/*}/dnsmasq.pid") + "\n"
    }

    /// Starts dnsmasq with the hosts file of `node`, and waits until it answers.
    #[track_caller]
    pub(crate) fn start(cluster: &Cluster, node: &str) -> Self {
        Self::start_with(cluster, node, "")
    }

    /// The same, with further lines of configuration.
    #[track_caller]
    pub(crate) fn start_with(cluster: &Cluster, node: &str, lines: &str) -> Self {
        let dir = cluster.node_dir(node);
        let example = fs::read_to_string(deploy("dnsmasq.conf")).unwrap();
        for path in ["/tmp/hosts/router-hosts", PID_FILE] {
            assert!(example.contains(path), "{example}");
        }
        let text = example
            .replace("/tmp/hosts/router-hosts", &path(&dir, "hosts"))
            .replace(PID_FILE, &path(&dir, "dnsmasq.pid"));
        fs::write(dir.join("dnsmasq.conf"), text + lines).unwrap();
        // Another process may take the port before dnsmasq does, so this is repeated.
        wait_for(&format!("the resolver of {node} answers"), || {
            let mut resolver = Self::spawn(&dir, node);
            let started = wait_for("it answers or ends", || {
                match resolver.child.try_wait().unwrap() {
                    Some(_) => Ok(false),
                    None if resolver.answer("nobody.lan").status.is_empty() => {
                        Err("no answer".into())
                    }
                    None => Ok(true),
                }
            });
            match started {
                true => Ok(resolver),
                false => Err(fs::read_to_string(dir.join("dnsmasq.log")).unwrap()),
            }
        })
    }

    fn spawn(dir: &Path, node: &str) -> Self {
        let port = free_port();
        let log = fs::File::create(dir.join("dnsmasq.log")).unwrap();
        let mut command = Command::new(program("dnsmasq"));
        command
            .args(["--keep-in-foreground", "--log-facility=-", "--no-resolv"])
            .args(["--listen-address=127.0.0.1", "--bind-interfaces"])
            .arg(format!("--port={port}"))
            .arg(format!("--conf-file={}", path(dir, "dnsmasq.conf")));
        if rustix::process::geteuid().is_root() {
            // dnsmasq would switch to a user who cannot read the files of the test.
            command.args(["--user=root", "--group=root"]);
        }
        let child = command
            .stdin(Stdio::null())
            .stdout(log.try_clone().unwrap())
            .stderr(log)
            .spawn()
            .unwrap();
        Self {
            child,
            port,
            node: node.to_owned(),
        }
    }

    /// The table with which a node checks this resolver.
    pub(crate) fn table(&self) -> String {
        format!("[resolver]\naddress = \"127.0.0.1:{}\"\n", self.port)
    }

    /// Queries the IPv4 and IPv6 addresses of a name.
    #[track_caller]
    pub(crate) fn answer(&self, name: &str) -> Answer {
        let mut dig = Command::new(program("dig"));
        // Options before the first name apply to both queries.
        dig.args(["@127.0.0.1", "-p", &self.port.to_string()])
            .args(["+tries=1", "+timeout=2", "+noall", "+comments", "+answer"])
            .args([name, "A", name, "AAAA"]);
        let output = output_within(&mut dig, LIMIT);
        let text = String::from_utf8(output.stdout).unwrap();
        let status = text.rsplit_once("status: ").map(|(_, rest)| rest);
        let status = status.and_then(|rest| rest.split(',').next());
        let records = text
            .lines()
            .filter(|line| !line.starts_with(';') && !line.is_empty());
        let addresses = records.map(|line| line.split_whitespace().last().unwrap().to_owned());
        Answer {
            status: status.unwrap_or_default().to_owned(),
            addresses: addresses.collect(),
        }
    }

    /// Waits until a name has these addresses.
    #[track_caller]
    pub(crate) fn until_answers(&self, name: &str, addresses: &[&str]) {
        let what = format!(
            "the resolver of {} answers {addresses:?} for {name}",
            self.node
        );
        wait_for(&what, || {
            let answer = self.answer(name);
            match answer.status == "NOERROR" && answer.addresses == addresses {
                true => Ok(()),
                false => Err(format!("{answer:?}")),
            }
        });
    }

    /// Waits until a name does not exist.
    #[track_caller]
    pub(crate) fn until_unknown(&self, name: &str) {
        let what = format!("the resolver of {} does not know {name}", self.node);
        wait_for(&what, || {
            let answer = self.answer(name);
            match answer.status == "NXDOMAIN" {
                true => Ok(()),
                false => Err(format!("{answer:?}")),
            }
        });
    }
}

impl Drop for Dnsmasq {
    fn drop(&mut self) {
        self.child.kill().ok();
        self.child.wait().ok();
    }
}

fn deploy(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR"))
        .join("../../deploy/dnsmasq")
        .join(name)
}

fn path(dir: &Path, name: &str) -> String {
    dir.join(name).to_str().unwrap().to_owned()
}

/// The path of a program. dnsmasq is in a directory that only root has in `PATH`.
pub(super) fn program(name: &str) -> PathBuf {
    let path = env::var_os("PATH").unwrap_or_default();
    let places = env::split_paths(&path).chain(["/usr/sbin".into(), "/sbin".into()]);
    let mut found = places
        .map(|place| place.join(name))
        .filter(|path| path.is_file());
    found.next().unwrap_or_else(|| name.into())
}

fn runs(name: &str, version: &str) -> bool {
    let mut command = Command::new(program(name));
    command
        .arg(version)
        .stdout(Stdio::null())
        .stderr(Stdio::null());
    command.status().is_ok_and(|status| status.success())
}

/// A port that is free for both UDP and TCP.
fn free_port() -> u16 {
    wait_for("a port is free", || {
        let socket = UdpSocket::bind("127.0.0.1:0").map_err(|error| error.to_string())?;
        let address = socket.local_addr().unwrap();
        let free = TcpListener::bind(address).map_err(|error| error.to_string())?;
        drop(free);
        Ok(address.port())
    })
}
