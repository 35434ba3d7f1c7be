//! Makes the user's SSH client forget the host key that a router had before its reset.

use super::Destination;
use identity::ssh::Client;
use reports::failure::{Failure, reasons};
use std::{env, fs, io};
use tokio::process::Command;

/// Whether this error output of either client says that it knows another host key.
pub(super) fn reports_changed_key(said: &str) -> bool {
    said.contains("IDENTIFICATION HAS CHANGED") || said.contains("host key mismatch")
}

impl Destination {
    /// The next login then asks about the new key, as the first one did.
    pub async fn forget_host_key(&self) -> Result<(), Failure> {
        let address = self.address.ip();
        let is_dropbear = Client::find().is_some_and(|client| client.is_dropbear);
        let name = if is_dropbear || self.port == 22 {
            address.to_string()
        } else {
            format!("[{address}]:{}", self.port)
        };

        // Only OpenSSH's own program finds hashed names. On OpenWrt, that name belongs to Dropbear's, which fails.
        if !is_dropbear {
            let removal = Command::new("ssh-keygen").args(["-R", &name]).output();
            if removal.await.is_ok_and(|ended| ended.status.success()) {
                return Ok(());
            }
        }
        remove_lines(&name).map_err(|cause| {
            let message = format!("cannot edit ~/.ssh/known_hosts: {cause}");
            Failure::of(reasons::SSH_FAILED, message).hint(IN_OTHER_FILE)
        })
    }
}

fn remove_lines(name: &str) -> io::Result<()> {
    let home = env::home_dir().ok_or(io::ErrorKind::NotFound)?;
    let path = home.join(".ssh/known_hosts");
    let text = fs::read_to_string(&path)?;
    fs::write(&path, without(&text, name))
}

fn without(known_hosts: &str, name: &str) -> String {
    let is_other = |line: &&str| {
        let names = line.split_whitespace().next().unwrap_or_default();
        names.split(',').all(|known| known != name)
    };
    known_hosts.split_inclusive('\n').filter(is_other).collect()
}

/// The hint for a client that has the old key in another file than the usual one.
pub const IN_OTHER_FILE: &str = "delete the router's line in the file that your SSH client has named, then run the command again";

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_lines_of_that_address_are_removed() {
        let others = "10.0.0.11 ssh-ed25519 B\n[10.0.0.1]:2222 ssh-ed25519 C\n# 10.0.0.1\n";
        let text = format!("10.0.0.1 ssh-ed25519 A\n{others}hall,10.0.0.1 ssh-rsa D");
        assert_eq!(without(&text, "10.0.0.1"), others);
    }
}
