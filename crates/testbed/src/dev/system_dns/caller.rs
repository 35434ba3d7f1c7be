//! The user who has called `sudo`, and as whom `dev` runs once its namespaces exist.

use std::process::Command;
use std::{env, io};

use rustix::process::{Gid, Uid, geteuid};
use rustix::thread::{
    set_keep_capabilities, set_thread_groups, set_thread_res_gid, set_thread_res_uid,
};

use reports::failure::{Failure, reasons};

/// An account other than root.
pub(super) struct Caller {
    pub(super) name: String,
    home: String,
    user: Uid,
    group: Gid,
    /// Such as `docker`.
    groups: Vec<Gid>,
}

impl Caller {
    /// `None` unless another user has become root by `sudo`.
    pub(super) fn of_sudo() -> Result<Option<Self>, Failure> {
        let user = env::var("SUDO_UID").ok();
        let Some(user) = user.filter(|user| geteuid().is_root() && user != "0") else {
            return Ok(None);
        };
        Self::look_up(&user).map(Some).ok_or_else(|| {
            let message =
                format!("`getent passwd` and `id` do not know the user {user:?} of SUDO_UID");
            Failure::of(reasons::SYSTEM_DNS, message)
                .hint("unset SUDO_UID to run the command as root")
        })
    }

    /// Asks the programs of the machine: a static program cannot load the modules of `nsswitch.conf`.
    fn look_up(user: &str) -> Option<Self> {
        let account = output_of("getent", ["passwd", "--", user])?;
        let fields: Vec<_> = account.split(':').collect();
        let [name, _, user, group, _, home, ..] = fields[..] else {
            return None;
        };
        let parse_group = |id: &str| id.parse().ok().map(Gid::from_raw);
        let groups = output_of("id", ["-G", "--", name])?;
        Some(Self {
            name: name.to_owned(),
            home: home.to_owned(),
            user: Uid::from_raw(user.parse().ok()?),
            group: parse_group(group)?,
            groups: groups
                .split_whitespace()
                .map(parse_group)
                .collect::<Option<_>>()?,
        })
    }

    /// Makes the only thread of this process one of the user. Its capabilities stay permitted, but not effective.
    pub(super) fn assume(&self) -> io::Result<()> {
        set_keep_capabilities(true)?;
        set_thread_groups(&self.groups)?;
        set_thread_res_gid(self.group, self.group, self.group)?;
        Ok(set_thread_res_uid(self.user, self.user, self.user)?)
    }

    /// The variables that `sudo` has set to the values of root.
    pub(super) fn variables(self) -> Vec<(&'static str, String)> {
        vec![
            ("HOME", self.home),
            ("USER", self.name.clone()),
            ("LOGNAME", self.name),
        ]
    }
}

fn output_of(program: &str, args: [&str; 3]) -> Option<String> {
    let output = Command::new(program).args(args).output().ok()?;
    String::from_utf8(output.stdout)
        .ok()
        .filter(|_| output.status.success())
}
