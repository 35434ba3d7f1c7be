//! A machine for commands that need root: its own network, host name, processes, `/etc`, `/run`, `/var/lib` and `/tmp`.

use std::fs;
use std::io::{BufRead as _, BufReader};
use std::os::unix::fs::symlink;
use std::path::Path;
use std::process::{Child, Command, Output, Stdio};

use serde_json::Value;
use tempfile::TempDir;
use test_support::script::checked;
use test_support::{needs, on_terminal};

use super::{chosen_program, wait_for};

/// Process 1 of the machine, with its files in `$1`. It ends with its standard input, and the kernel then ends all others.
/// The programs are in /run/tools, because the build directory may be below /tmp. /run/disk is on a real disk.
/// /run/shared is `CARGO_TARGET_TMPDIR`, for files that several machines use.
const BOOT: &str = r#"
cp -a /etc "$1/etc"
mount --bind "$1/etc" /etc
mount -t tmpfs tmpfs /var/lib
mount -t tmpfs -o mode=755 tmpfs /run
mkdir -p /run/tools /run/systemd/system /etc/systemd/system /run/disk /run/shared "$1/disk"
mount --bind "$1/.." /run/shared
mount --bind "$1/disk" /run/disk
cp "$2" /run/tools/systemctl
touch /run/tools/router-hosts
mount --bind "$1/program" /run/tools/router-hosts
mount -t tmpfs tmpfs /tmp
rm -rf /etc/resolv.conf /etc/dnsmasq.* /etc/router-hosts /etc/systemd/system/router-hosts.*
mkdir /etc/dnsmasq.d
touch /etc/resolv.conf /etc/dnsmasq.conf
echo "127.0.0.1 localhost" >/etc/hosts
ip link set lo up
echo ready
# `cat` as a child: the shell reaps orphans while it waits.
cat >/dev/null
exit"#;

const PATH: &str = "/run/tools:/usr/sbin:/usr/bin:/sbin:/bin";

/// The rights that no node has on any machine.
const ROOT_ONLY: &str = "read:/etc/shadow read:/etc/router-hosts/client/key.pem
    write:/etc/passwd write:/etc/hosts write:/etc/router-hosts/node.toml write:/etc/router-hosts/client.toml
    create:/etc create:/etc/router-hosts create:/etc/systemd/system create:/run create:/run/router-hosts-root";

const NAMESPACES: [&str; 6] = [
    "--mount",
    "--net",
    "--uts",
    "--pid",
    "--fork",
    "--mount-proc",
];

pub(crate) struct Machine {
    unshare: Child,
    /// The id of its process 1 outside of it.
    init: String,
    pub(super) login: Login,
    _dir: Option<TempDir>,
}

/// Who runs the scripts of a machine.
pub(super) enum Login {
    /// Root, with the programs of the host and a stub of `systemctl`.
    Root,
    /// This user of a [`Debian`](super::Debian).
    Debian(&'static str),
}

impl Machine {
    /// Starts a machine without a node or a resolver.
    pub(crate) fn boot() -> Self {
        needs::programs(&["dnsmasq", "dig"]);
        needs::namespaces(&NAMESPACES);
        let dir = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap();
        symlink(chosen_program(), dir.path().join("program")).unwrap();
        let stub =
            Path::new(env!("CARGO_MANIFEST_DIR")).join("../../tests/system/support/systemctl");
        let mut unshare = Command::new("unshare")
            .args(NAMESPACES)
            .args(["sh", "-euc", BOOT, "sh"])
            .args([dir.path(), &stub])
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
        Self {
            unshare,
            init: init.unwrap().file_name().into_string().unwrap(),
            login: Login::Root,
            _dir: Some(dir),
        }
    }

    /// Starts a machine with a command that prints the id of its process 1, and ends with its standard input.
    pub(super) fn boot_with(command: &mut Command, login: Login) -> Self {
        command.stdin(Stdio::piped()).stdout(Stdio::piped());
        let mut machine = Self {
            unshare: command.spawn().unwrap(),
            init: String::new(),
            login,
            _dir: None,
        };
        let mut printed = BufReader::new(machine.unshare.stdout.as_mut().unwrap());
        printed.read_line(&mut machine.init).unwrap();
        machine.init.pop();
        assert!(
            machine.init.parse::<u32>().is_ok(),
            "{command:?} has failed"
        );
        machine
    }

    /// Fails unless the machine has these programs.
    #[track_caller]
    pub(crate) fn needs(&self, programs: &[&str]) {
        for name in programs {
            let found = self.output(&format!("command -v {name}"));
            needs::met(found.status.success(), &needs::with_package(name));
        }
    }

    /// The id of its process 1 outside of it.
    pub(crate) fn process(&self) -> &str {
        &self.init
    }

    fn output(&self, script: &str) -> Output {
        self.shell(&["HOME=/nonexistent"], script).output().unwrap()
    }

    /// The command that runs a script with these variables. A user of Debian keeps the `HOME` of the account.
    fn shell(&self, variables: &[&str], script: &str) -> Command {
        let mut command = Command::new("nsenter");
        command.args(["--mount", "--net", "--uts", "--pid", "--target", &self.init]);
        match self.login {
            Login::Root => {
                command.args(["env", "-i", &format!("PATH={PATH}")]);
                command.args(variables);
            }
            Login::Debian(user) => {
                command.args(["--ipc", "--cgroup", "--root", "--wd", "/usr/bin/setpriv"]);
                command.args(["--reuid", user, "--regid", user, "--init-groups"]);
                command.args(["--reset-env", "env"]);
                command.args(variables.iter().filter(|text| !text.starts_with("HOME=")));
            }
        }
        // The probe takes 5 s. It runs again below `sudo`, which drops the variable.
        command.arg("ROUTER_HOSTS_NO_LAN_PROBE=1");
        command.args(["sh", "-euc", checked(script)]);
        command
    }

    /// Runs a script in a terminal of 100 columns, and presses Enter at each question. Returns what the terminal shows, and
    /// whether the script has succeeded.
    pub(crate) fn type_in(&self, script: &str) -> (String, bool) {
        self.type_keys(script, "\n\n\n\n")
    }

    /// As [`Self::type_in`], with these answers.
    pub(crate) fn type_keys(&self, script: &str, keys: &str) -> (String, bool) {
        // The terminal reports no size, so tables fit `COLUMNS`, and each sentence stays on its line.
        let command = self.shell(
            &["HOME=/root", "NO_COLOR=1", "TERM=dumb", "COLUMNS=100"],
            script,
        );
        let (shown, status) = on_terminal(&command, keys, 0);
        // The keys were pressed in advance, so the terminal has shown them first.
        let shown = shown.strip_prefix(keys).unwrap_or(&shown);
        let mut shown = shown.trim_start_matches('\n').to_owned();
        for end in ["[Y/n]", "[Y/k/n]", "[y/N]", "(Enter: none):"] {
            shown = shown.replace(&format!("{end} "), &format!("{end}\n"));
        }
        (shown, status == Some(0))
    }

    /// Runs a script, which must succeed. Returns its standard output, and after that its standard error.
    #[track_caller]
    pub(crate) fn run(&self, script: &str) -> String {
        let output = self.output(script);
        let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
        assert!(output.status.success(), "{script}: {text}{}", self.log());
        text
    }

    /// Runs a script that prints JSON.
    #[track_caller]
    pub(crate) fn json(&self, script: &str) -> Value {
        let text = self.run(script);
        let mut values = serde_json::Deserializer::from_str(&text).into_iter();
        values.next().unwrap().unwrap()
    }

    /// Runs a script that must fail with a message that has all of `words`.
    #[track_caller]
    pub(crate) fn fails(&self, script: &str, words: &[&str]) {
        let output = self.output(script);
        let text = String::from_utf8(output.stderr).unwrap();
        assert!(!output.status.success(), "{script}: {text}");
        assert!(
            words.iter().all(|words| text.contains(words)),
            "{script}: {text}"
        );
    }

    /// Waits until a script succeeds.
    #[track_caller]
    pub(crate) fn until(&self, script: &str) {
        wait_for(script, || match self.output(script) {
            ended if ended.status.success() => Ok(()),
            ended => Err(String::from_utf8_lossy(&ended.stderr).into_owned() + &self.log()),
        });
    }

    /// The services that were restarted since the last call.
    #[track_caller]
    pub(crate) fn restarts(&self) -> String {
        let listed =
            self.run("touch /var/lib/restarts; cat /var/lib/restarts; rm /var/lib/restarts");
        listed.trim().replace('\n', " ")
    }

    /// Keeps the job of the root service from changing the resolver, as a running command does.
    #[track_caller]
    pub(crate) fn pause_job(&self) {
        self.run(
            "setsid flock -s /etc/router-hosts sh -c 'touch /run/paused; while [ -e /run/paused ]; do sleep 0.05; done' >/dev/null 2>&1 &",
        );
        self.until("test -e /run/paused");
    }

    /// Ends [`Self::pause_job`].
    #[track_caller]
    pub(crate) fn resume_job(&self) {
        self.run("rm /run/paused");
    }

    /// Waits until the job has ended the change that it has begun.
    #[track_caller]
    pub(crate) fn until_job_rests(&self) {
        self.run("flock -s /etc/router-hosts true");
    }

    /// Fails if the running node has one of these rights, or one of [`ROOT_ONLY`]. rights.sh explains the words.
    #[track_caller]
    pub(crate) fn denies_node(&self, probes: &str) {
        self.denies_node_only(&format!("{ROOT_ONLY} {probes}"));
    }

    /// As [`Self::denies_node`], without the usual files of a machine.
    #[track_caller]
    pub(crate) fn denies_node_only(&self, probes: &str) {
        let sudo = match self.login {
            Login::Root => "",
            Login::Debian(_) => "sudo",
        };
        let script = include_str!("rights.sh");
        let probes = probes.replace('\n', " ");
        let printed = self.run(&format!("{sudo} sh -s {probes} <<'END'\n{script}END"));
        eprint!("{printed}");
    }

    fn log(&self) -> String {
        let script = match self.login {
            Login::Root => "tail -n 20 /var/lib/log",
            Login::Debian(_) => "sudo journalctl -n 40 -u 'router-hosts*' -u dnsmasq -u unbound",
        };
        String::from_utf8_lossy(&self.output(script).stdout).into_owned()
    }
}

impl Drop for Machine {
    fn drop(&mut self) {
        // This closes its standard input first.
        self.unshare.wait().ok();
    }
}
