//! The commands that make a resolver read its files again.

/// A resolver that gets SIGHUP by the process id in a file.
#[derive(Clone, Copy, Debug)]
pub struct Signalled {
    /// The name of the process.
    pub program: &'static str,
    /// The file in which the service writes the process id.
    pub pid_file: &'static str,
}

/// The service of Debian.
pub const DNSMASQ: Signalled = Signalled {
    program: "dnsmasq",
    pid_file: "/run/dnsmasq/dnsmasq.pid",
};

/// The service of Pi-hole.
pub const PIHOLE: Signalled = Signalled {
    program: "pihole-FTL",
    pid_file: "/run/pihole-FTL.pid",
};

impl Signalled {
    /// The command, as a TOML value.
    ///
    /// Pi-hole writes its process id long before it handles SIGHUP, which would end it. The last digit of `SigCgt` is
    /// odd once a process has that handler (proc(5)). A resolver without the handler has yet to read its files.
    pub fn command(self) -> String {
        let Self { program, pid_file } = self;
        format!(
            r#"'''
pid=$(grep -s . {pid_file}) || {{ echo "{program} is stopped"; exit 1; }}
grep -qsx "Name:.{program}" "/proc/$pid/status" || {{ echo "{program} is stopped, or hidden by ProtectProc"; exit 1; }}
if grep -q "^SigCgt:.*[13579bdf]$" "/proc/$pid/status"; then kill -HUP "$pid"; fi
'''"#
        )
    }
}

/// The command for OpenWrt, as a TOML value.
///
/// The service script and the jail of dnsmasq have its name, too, and a signal can end them. So only the program itself
/// gets one, and as in [`Signalled::command`] only while it has a handler. Its children ignore the signal, and may end.
pub const OPENWRT: &str = r#"'''
pids=$(pidof dnsmasq) || { echo "dnsmasq is stopped"; exit 1; }
for pid in $pids; do
  readlink "/proc/$pid/exe" | grep -q /dnsmasq || continue
  grep -qs "^SigCgt:.*[13579bdf]$" "/proc/$pid/status" || continue
  kill -HUP "$pid" || [ ! -e "/proc/$pid" ] || exit 1
done
'''"#;
