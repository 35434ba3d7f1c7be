//! Spells commands for the shell of a machine (ADR 55).

/// The programs of a machine on which the spelling of a command depends.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Shell {
    /// Without sudo, the user is expected to be root.
    pub has_sudo: bool,
    /// Whether the services are those of OpenWrt, not of systemd.
    pub has_procd: bool,
    /// The package manager.
    pub packages: Packages,
}

/// A package manager.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Packages {
    /// Debian and its relatives.
    #[default]
    Apt,
    /// OpenWrt before 25.12.
    Opkg,
    /// OpenWrt from 25.12 on, and Alpine.
    Apk,
}

/// What a command does.
#[derive(Clone, Copy, Debug)]
pub enum Task<'a> {
    /// Runs router-hosts with these arguments.
    Run(&'a [&'a str]),
    /// The same, as root.
    RunAsRoot(&'a [&'a str]),
    /// Starts or restarts a service.
    Restart(&'a str),
    /// Installs a package.
    Install(&'a str),
}

impl Shell {
    /// The shell of a machine. `exists` tells whether the machine has a path, which is relative to its root directory.
    pub fn find(exists: impl Fn(&str) -> bool) -> Self {
        let directories = ["bin", "sbin", "usr/bin", "usr/sbin", "usr/local/bin"];
        let has = |program| {
            directories
                .iter()
                .any(|it| exists(&format!("{it}/{program}")))
        };
        Self {
            has_sudo: has("sudo"),
            has_procd: has("procd"),
            packages: match (has("opkg"), has("apk")) {
                (true, _) => Packages::Opkg,
                (_, true) => Packages::Apk,
                _ => Packages::Apt,
            },
        }
    }

    /// The line that performs `task` on this machine.
    pub fn spell(self, task: Task<'_>) -> String {
        let sudo = if self.has_sudo { "sudo " } else { "" };
        match task {
            Task::Run(words) => {
                let words = words.iter().map(|it| word(it));
                format!("router-hosts {}", Vec::from_iter(words).join(" "))
            }
            Task::RunAsRoot(words) => format!("{sudo}{}", self.spell(Task::Run(words))),
            Task::Restart(name) if self.has_procd => {
                format!("{sudo}/etc/init.d/{} restart", word(name))
            }
            Task::Restart(name) => format!("{sudo}systemctl restart {}", word(name)),
            Task::Install(name) => {
                // OpenWrt keeps its lists of packages in memory.
                let install = match self.packages {
                    Packages::Apt => "apt install".to_owned(),
                    Packages::Opkg => format!("opkg update && {sudo}opkg install"),
                    Packages::Apk => format!("apk update && {sudo}apk add"),
                };
                format!("{sudo}{install} {}", word(name))
            }
        }
    }
}

/// The text as one word of a shell command, in quotes if it needs them. `printf` supplies control characters, which could
/// change the content of the terminal.
pub fn word(text: &str) -> String {
    let is_plain = |c: char| c.is_ascii_alphanumeric() || "/._-+,:@".contains(c);
    if !text.is_empty() && text.chars().all(is_plain) {
        return text.to_owned();
    }
    let quoted = text.chars().map(|c| match c {
        '\'' => r"'\''".to_owned(),
        _ if (c.is_control() && c != '\n') || is_invisible(c) => {
            let bytes = c.to_string().into_bytes();
            let octal: Vec<_> = bytes.iter().map(|byte| format!("\\{byte:03o}")).collect();
            format!("'\"$(printf '{}')\"'", octal.concat())
        }
        _ => c.to_string(),
    });
    format!("'{}'", quoted.collect::<String>())
}

/// Whether the character has no shape, or controls the direction of text. Joiners and variation selectors are not among
/// them: Persian, Indic scripts and emoji need those.
pub const fn is_invisible(c: char) -> bool {
    matches!(
        c,
        // Soft hyphen, Arabic letter mark, Mongolian vowel separator, zero width space, and direction marks.
        '\u{ad}' | '\u{61c}' | '\u{180e}' | '\u{200b}' | '\u{200e}' | '\u{200f}'
        // Line and paragraph separators, embeddings and overrides.
        | '\u{2028}'..='\u{202e}'
        // Word joiner, invisible operators, isolates, and deprecated format characters.
        | '\u{2060}'..='\u{206f}'
        // Byte order mark, annotations, and tag characters.
        | '\u{feff}' | '\u{fff9}'..='\u{fffb}' | '\u{e0000}'..='\u{e007f}'
    )
}

/// The directory of a node's configuration. Its `client.toml` is for root on that machine.
pub const SYSTEM_DIRECTORY: &str = "/etc/router-hosts";

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_command_names_only_programs_that_the_machine_has() {
        let tasks = [
            Task::RunAsRoot(&["backup", "schedule", "/my nas"]),
            Task::Restart("vip"),
            Task::Install("k"),
        ];
        let spelled = |paths: &[&str]| {
            let shell = Shell::find(|path| paths.contains(&path));
            tasks.map(|task| shell.spell(task)).join("; ")
        };
        let run = "router-hosts backup schedule '/my nas'";
        assert_eq!(
            spelled(&["usr/bin/sudo"]),
            format!("sudo {run}; sudo systemctl restart vip; sudo apt install k")
        );
        assert_eq!(
            spelled(&[]),
            format!("{run}; systemctl restart vip; apt install k")
        );
        assert_eq!(
            spelled(&["sbin/procd", "bin/opkg"]),
            format!("{run}; /etc/init.d/vip restart; opkg update && opkg install k")
        );
        assert_eq!(
            spelled(&["sbin/procd", "usr/bin/apk", "usr/bin/sudo"]),
            format!("sudo {run}; sudo /etc/init.d/vip restart; sudo apk update && sudo apk add k")
        );
    }
}
