//! Spells printed commands for the user who reads them: with `sudo` if that user has started this process with it (ADR 55).
//!
//! A command on a line of its own goes through [`spelled`] when the line is made. A command within a message is in
//! backticks, and the output passes the message through [`in_message`]. It does not change JSON or CSV.

use std::env;

/// The command as this user must type it.
pub fn spelled(command: &str) -> String {
    Caller::of_process().spell(command)
}

/// The message with each command in backticks as this user must type it.
pub fn in_message(message: String) -> String {
    Caller::of_process().spell_quoted(message)
}

/// The message with `sudo` before each command in backticks that needs root, for machines that have sudo.
pub(crate) fn for_machines(message: &str) -> String {
    let mut spelled = message.to_owned();
    for words in NEED_ROOT {
        let command = format!("router-hosts {words}");
        spelled = spelled.replace(&format!("`{command}"), &format!("`sudo {command}"));
    }
    in_message(spelled)
}

/// The commands in remedies that only root can run. `doctor` is advised for its probe of the LAN.
const NEED_ROOT: [&str; 7] = [
    "backup schedule",
    "cluster leave",
    "cluster recover",
    "dns connect",
    "dns follow",
    "doctor",
    "vip add",
];

/// How the user has started this process.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
enum Caller {
    Direct,
    Sudo,
}

impl Caller {
    fn of_process() -> Self {
        let original = env::var("SUDO_USER").ok();
        let current = env::var("USER").ok();
        Self::of(original.as_deref(), current.as_deref())
    }

    /// `original` has called sudo to become `current`.
    fn of(original: Option<&str>, current: Option<&str>) -> Self {
        match (original, current) {
            (None | Some("" | "root"), _) => Self::Direct,
            (_, None | Some("root")) => Self::Sudo,
            _ => Self::Direct,
        }
    }

    fn spell(self, command: &str) -> String {
        if self == Self::Sudo && uses_files_of_root(command) {
            return format!("sudo {command}");
        }
        command.to_owned()
    }

    fn spell_quoted(self, message: String) -> String {
        if self == Self::Direct {
            return message;
        }
        let mut spelled = String::with_capacity(message.len());
        for line in message.split_inclusive('\n') {
            // A comment in a printed file or diff must stay equal to the one that is written.
            if line.trim_start_matches([' ', '+', '-']).starts_with('#') {
                spelled += line;
                continue;
            }
            for (index, part) in line.split_inclusive('`').enumerate() {
                if index % 2 == 1 {
                    spelled += &self.spell(part);
                } else {
                    spelled += part;
                }
            }
        }
        spelled
    }
}

/// Whether the command must use the same configuration or known hosts as this process.
fn uses_files_of_root(command: &str) -> bool {
    let mut words = command.trim_end_matches('`').split(' ');
    match (words.next(), words.next()) {
        // These find their test cluster in the environment, which sudo would clear.
        (Some("router-hosts"), Some("chaos" | "assert")) => false,
        (Some("router-hosts" | "ssh-keygen"), Some(_)) => true,
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use super::Caller;

    #[test]
    fn only_another_user_who_became_root_needs_sudo() {
        assert_eq!(Caller::of(Some("ann"), Some("root")), Caller::Sudo);
        assert_eq!(Caller::of(None, Some("root")), Caller::Direct);
        assert_eq!(Caller::of(Some("root"), Some("root")), Caller::Direct);
        assert_eq!(Caller::of(Some("ann"), Some("backup")), Caller::Direct);
    }

    #[test]
    fn commands_in_backticks_get_sudo_and_other_text_stays() {
        let message = "run `ssh-keygen -R 10.0.0.1`, then `router-hosts doctor`\n";
        assert_eq!(Caller::Direct.spell_quoted(message.into()), message);
        assert_eq!(
            Caller::Sudo.spell_quoted(message.into()),
            "run `sudo ssh-keygen -R 10.0.0.1`, then `sudo router-hosts doctor`\n"
        );
        for same in [
            "run `sudo router-hosts doctor`",
            "router-hosts runs as the user `router-hosts`",
            "run `router-hosts chaos heal`",
            "  + # `router-hosts dns connect --undo` removes these lines",
        ] {
            assert_eq!(Caller::Sudo.spell_quoted(same.into()), same);
        }
    }
}
