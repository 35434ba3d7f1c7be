//! Finds a keepalived of the user that has a virtual IP, and replaces it by the service (ADR 49).
//!
//! Its files are never changed, so they also tell at a removal that the user can go back.

use super::process::{CONFIGURATION, runtime_file};
use super::{Settings, admission, arp};
use crate::User;
use crate::system::{Service, run};
use hosts::shell::Shell;
use publish::container::process::Process;
use reports::failure::{Failure, reasons};
use std::fs::File;
use std::io::{self, Read as _};
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};
use std::path::{Path, PathBuf};
use std::time::Duration;
use std::{panic, thread};
use vip::keepalived_conf::KeepalivedConf;
use vip::vrrp::Advertisement;
use vip::{Interfaces, Vip};

/// A configuration of the user.
pub(crate) struct UsersKeepalived {
    file: PathBuf,
    conf: KeepalivedConf,
    /// Whether a process uses it.
    is_running: bool,
}

impl UsersKeepalived {
    /// The configurations of the running processes, and the usual one.
    fn all() -> Vec<Self> {
        let processes = Process::all().into_iter().flatten();
        let mut running = Vec::from_iter(
            processes
                .filter(|process| process.runs(NAME) && !process.is_contained())
                .filter_map(|process| file_in(&process.text("cmdline"))),
        );
        running.retain(|file| *file != runtime_file(CONFIGURATION));

        let mut files = [running.clone(), vec![USUAL_FILE.into()]].concat();
        files.dedup();
        let read = |file: PathBuf| Self {
            conf: read_with_includes(&file),
            is_running: running.contains(&file),
            file,
        };
        files.into_iter().map(read).collect()
    }

    fn with(address: Ipv4Addr) -> Option<Self> {
        let mut all = Self::all().into_iter();
        all.find(|keepalived| keepalived.has(address.into()))
    }

    /// The one that has `address`, if it runs or starts with the machine.
    pub(crate) fn in_use(address: Ipv4Addr, service: Option<Service>) -> Option<Self> {
        let is_enabled = || service.is_some_and(|service| service.is_enabled(NAME));
        Self::with(address).filter(|keepalived| keepalived.is_running || is_enabled())
    }

    /// The virtual addresses of those that run.
    pub(crate) fn running_addresses() -> Vec<IpAddr> {
        let running = Self::all().into_iter().filter(|one| one.is_running);
        running.flat_map(|one| one.conf.addresses).collect()
    }

    pub(super) fn has(&self, ip: IpAddr) -> bool {
        self.conf.addresses.contains(&ip)
    }

    /// Its first IPv6 address, for `--ipv6`.
    pub(crate) fn ipv6(&self) -> Option<Ipv6Addr> {
        self.conf.addresses.iter().find_map(|ip| match ip {
            IpAddr::V6(ip) => Some(*ip),
            IpAddr::V4(_) => None,
        })
    }

    /// Whether `heard` is of its group, which ends when each machine has replaced it.
    pub(super) fn has_sent(&self, heard: &Advertisement) -> bool {
        self.conf.router_ids.contains(&heard.router_id)
            && heard.addresses.iter().any(|ip| self.has((*ip).into()))
    }

    /// Fails unless the service for `address` and `ipv6` does all its work, and `service` can stop it.
    pub(crate) fn check_replaceable(
        &self,
        address: Ipv4Addr,
        ipv6: Option<Ipv6Addr>,
        service: Option<Service>,
    ) -> Result<(), Failure> {
        let file = self.file.display();
        let refused = |why: &str, hint: String| {
            let message = format!("your keepalived has {address}, {why}; nothing was changed");
            Err(Failure::of(reasons::VIP_IN_USE, message).hint(hint))
        };
        let wanted = [Some(address.into()), ipv6.map(IpAddr::V6)];
        let mut others = self.conf.addresses.iter();
        match others.find(|ip| !wanted.contains(&Some(**ip))) {
            Some(other @ IpAddr::V6(_)) if ipv6.is_none() => {
                let hint = format!("run `router-hosts vip add {address} --ipv6 {other}`");
                return refused(&format!("and also {other}"), hint);
            }
            Some(other) => {
                let hint = format!(
                    "on each machine, remove {address} from {file}, reload keepalived, and run the command again"
                );
                return refused(&format!("and also {other}"), hint);
            }
            None => {}
        }
        if let Some(job) = &self.conf.other_job {
            let hint = format!(
                "if you can do without that, remove it from {file}, and run the command again"
            );
            return refused(&format!("and also `{job}`, which would end with it"), hint);
        }
        if service.is_none_or(|service| self.is_running && !service.is_active(NAME)) {
            let hint = "stop it, and run the command again".to_owned();
            return refused("and this command cannot stop it as a service", hint);
        }
        Ok(())
    }

    /// What the replacement does, as sentences.
    pub(crate) fn consequence(&self, address: Ipv4Addr) -> String {
        format!(
            "Your keepalived has {address}. router-hosts stops and disables it, and takes the address over. {} stays as it is.",
            self.file.display()
        )
    }

    /// Asks a user who is present, and fails unless the answer is yes.
    pub(crate) async fn confirm(&self, address: Ipv4Addr, user: &impl User) -> Result<(), Failure> {
        let question = format!("{}\nReplace your keepalived?", self.consequence(address));
        if !user.is_present() || user.agrees(&question).await? {
            return Ok(());
        }
        Err(Failure::of(reasons::DECLINED, "nothing was changed"))
    }
}

/// Stops the user's keepalived, and runs `start`, which starts the service. After a failure, the user's keepalived runs again.
/// `is_shared` tells that another node has `new`. Without one, devices may get no answers while the service starts.
pub(super) fn replace(
    settings: &Settings,
    service: Service,
    new: &Vip,
    is_shared: bool,
    start: impl FnOnce() -> Result<(), Failure>,
) -> Result<(), Failure> {
    let is_here = || Interfaces::list().have(new.address.into());
    let was_here = is_here();
    // keepalived gives the address up at once, and ends a second later.
    let stopped = thread::scope(|scope| {
        let stopping = scope.spawn(|| service.disable(NAME));
        while is_here() && !stopping.is_finished() {
            thread::sleep(POLL);
        }
        if was_here
            && !is_here()
            && let Err(cause) = keep_answering(new, is_shared)
        {
            tracing::warn!("devices may get no answers for some seconds: {cause}");
        }
        let ended = stopping.join();
        ended.unwrap_or_else(|cause| panic::resume_unwind(cause))
    });
    let Err(mut failure) = stopped.and_then(|()| start()) else {
        return Ok(());
    };

    let started = Settings {
        path: settings.path.clone(),
        all: [settings.without(new.address), vec![new.clone()]].concat(),
        service: Some(service),
    };
    if let Err(Failure { message, .. }) = started.replace(&settings.all) {
        failure.message += &format!("; {message}");
    }
    failure.message += &match service.enable(NAME) {
        Ok(()) => "; your keepalived is started again".to_owned(),
        Err(Failure { message, .. }) => format!("; your keepalived is off: {message}"),
    };
    Err(failure)
}

/// Serves the devices that have this machine's MAC for the address, which it has just lost.
fn keep_answering(new: &Vip, is_shared: bool) -> Result<(), String> {
    let Vip {
        address, interface, ..
    } = new;
    // The holder repeats its own announcement only every 5 s.
    if is_shared && let Some(holder) = admission::neighbour((*address).into(), interface) {
        return arp::announce(interface, *address, &holder).map_err(|cause| cause.to_string());
    }
    // The service removes this address at its start.
    let network = format!("{address}/32");
    run(&["ip", "address", "add", &network, "dev", interface]).map_err(|failure| failure.message)
}

/// Whether the user's keepalived runs with `address`, so that devices do not depend on the service.
pub(super) fn has_returned(address: IpAddr) -> bool {
    UsersKeepalived::running_addresses().contains(&address)
}

/// The command that starts the user's keepalived again, if that has `address` and does not run.
pub(super) fn return_command(address: Ipv4Addr) -> Option<String> {
    if UsersKeepalived::with(address)?.is_running {
        return None;
    }
    let shell = Shell::find(|path| Path::new("/").join(path).exists());
    let sudo = if shell.has_sudo { "sudo " } else { "" };
    if shell.has_procd {
        return Some(format!(
            "{sudo}/etc/init.d/{NAME} enable && {sudo}/etc/init.d/{NAME} start"
        ));
    }
    Some(format!("{sudo}systemctl enable --now {NAME}"))
}

/// Says how to go back to the user's keepalived, after this machine has given up `address`.
pub(crate) fn note_way_back(address: Ipv4Addr, user: &impl User) {
    if let Some(command) = return_command(address) {
        user.note(&format!(
            "To go back to your keepalived, run `{command}` here as soon as no node has {address}."
        ));
    }
}

/// The configuration of a keepalived with this `cmdline` of proc(5); `None` if it has ended, or only prints a text.
fn file_in(cmdline: &str) -> Option<PathBuf> {
    let mut words = cmdline.split_terminator('\0');
    words.next()?;
    while let Some(word) = words.next() {
        if ["--version", "--help"].contains(&word) {
            return None;
        }
        if ["-f", "--use-file"].contains(&word) {
            return words.next().map(PathBuf::from);
        }
        let attached = word.strip_prefix("--use-file=");
        if let Some(file) = attached.or_else(|| word.strip_prefix("-f")) {
            return Some(file.into());
        }
    }
    Some(USUAL_FILE.into())
}

/// A file that cannot be read may have any job.
fn read_with_includes(first: &Path) -> KeepalivedConf {
    let mut conf = KeepalivedConf::default();
    let mut unread = vec![first.to_owned()];
    let mut count = 0;
    while let Some(file) = unread.pop() {
        count += 1;
        match read_limited(&file) {
            Ok(text) if count <= FILES_MAX => conf.read(&text),
            _ => {
                conf.other_job = Some(format!("include {}", file.display()));
                break;
            }
        }
        for pattern in conf.includes.drain(..) {
            let pattern = file.with_file_name(pattern);
            match glob::glob(&pattern.to_string_lossy()) {
                Ok(files) => unread.extend(files.flatten().take(FILES_MAX)),
                Err(_) => unread.push(pattern),
            }
        }
    }
    conf
}

fn read_limited(file: &Path) -> io::Result<String> {
    let mut bytes = Vec::new();
    let opened = File::open(file)?;
    opened.take(FILE_BYTES_MAX).read_to_end(&mut bytes)?;
    if bytes.len() as u64 == FILE_BYTES_MAX {
        return Err(io::ErrorKind::FileTooLarge.into());
    }
    Ok(String::from_utf8_lossy(&bytes).into_owned())
}

/// The name of the process and of the service.
const NAME: &str = "keepalived";
const USUAL_FILE: &str = "/etc/keepalived/keepalived.conf";

const FILES_MAX: usize = 64;
const FILE_BYTES_MAX: u64 = 1 << 20;

const POLL: Duration = Duration::from_millis(10);

#[cfg(test)]
mod tests {
    use super::*;
    use std::fs;

    #[test]
    fn the_command_line_names_the_file() {
        for (cmdline, file) in [
            ("keepalived --dont-fork", Some(USUAL_FILE)),
            ("keepalived -n -f /tmp/own.conf", Some("/tmp/own.conf")),
            ("keepalived --use-file=/own", Some("/own")),
            ("keepalived --version", None),
            ("", None),
        ] {
            let found = file_in(&cmdline.replace(' ', "\0"));
            assert_eq!(found.as_deref(), file.map(Path::new), "{cmdline}");
        }
    }

    #[test]
    fn included_files_count_and_a_loop_of_them_ends() {
        let dir = tempfile::tempdir().unwrap();
        let first = dir.path().join("keepalived.conf");
        fs::write(&first, "include *.vrrp").unwrap();
        let instance = "virtual_ipaddress { 10.0.0.53 }";
        fs::write(dir.path().join("dns.vrrp"), instance).unwrap();
        let conf = read_with_includes(&first);
        assert_eq!(conf.addresses, [IpAddr::from([10, 0, 0, 53])]);
        assert_eq!(conf.other_job, None);

        fs::write(&first, "include keepalived.conf").unwrap();
        assert!(read_with_includes(&first).other_job.is_some());
    }
}
