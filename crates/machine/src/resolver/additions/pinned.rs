//! Makes the pinned upstream servers the resolver's own, before it loses the other additions.
//!
//! DHCP may name this machine as the DNS server, now or with the next lease. Without these lines, public names would then fail.

use super::{Additions, DNSMASQ_FILE, RECORDED};
use crate::resolver::files::{read, write};
use crate::resolver::line_store::{LineEdit, LineStore, SharedStore};
use reports::failure::Failure;
use std::net::IpAddr;
use std::path::Path;

impl Additions {
    /// Returns a note for each place that keeps such lines. An interrupted call can be repeated.
    pub(in crate::resolver) fn release_upstream(&self) -> Result<Vec<String>, Failure> {
        let mut notes = Vec::from_iter(self.move_to_own_file()?);
        let mut config = self.config.clone();
        for (store, prefix) in RECORDED {
            let mut pinned = self.recorded(prefix);
            pinned.retain(|line| is_pinning(line));
            if pinned.is_empty() {
                continue;
            }
            if store == LineStore::PiHoleFile {
                notes.push(self.copy_to_pihole(&pinned));
                continue;
            }
            // A line without a record is the user's.
            for line in &pinned {
                config = config.replace(&format!("{prefix}{line}\n"), "");
            }
            notes.push(kept_note(&pinned, store.place()));
        }
        if config != self.config {
            write(&self.path, Some(&config))?;
        }
        Ok(notes)
    }

    fn move_to_own_file(&self) -> Result<Option<String>, Failure> {
        let lines = self.dnsmasq.as_deref().unwrap_or_default().lines();
        let (pinned, others): (Vec<_>, Vec<_>) = lines.partition(|line| is_pinning(line));
        if pinned.is_empty() {
            return Ok(None);
        }
        let path = Path::new(UPSTREAM_FILE);
        let mut text = read(path)?.unwrap_or_else(|| HEADER.to_owned());
        for line in &pinned {
            super::append(&mut text, line);
        }
        write(path, Some(&text))?;
        write(Path::new(DNSMASQ_FILE), Some(&(others.join("\n") + "\n")))?;
        Ok(Some(kept_note(&pinned, UPSTREAM_FILE)))
    }

    /// Pi-hole loses our whole file. A locked setting must not prevent that, so the note then has the step for the user.
    fn copy_to_pihole(&self, pinned: &[&str]) -> String {
        let setting = self
            .container()
            .map_or(SharedStore::PiHole, SharedStore::Container);
        let edit = LineEdit::between(&[], pinned);
        let why = match setting.apply(&edit).and_then(|_| setting.effective(edit)) {
            Ok(rest) if rest.is_empty() => return kept_note(pinned, LineStore::PiHole.place()),
            Ok(_) => "the command cannot change its settings".to_owned(),
            Err(failure) => failure.message,
        };
        format!(
            "Pi-hole loses {}: {why}. Check that it has an upstream server under Settings > DNS.",
            findings::listed(pinned)
        )
    }
}

/// Whether `--pin-upstream` writes such a line. A rule for a domain is none.
fn is_pinning(line: &str) -> bool {
    let server = line.strip_prefix("server=");
    line == "no-resolv" || server.is_some_and(|server| server.parse::<IpAddr>().is_ok())
}

fn kept_note(pinned: &[&str], place: &str) -> String {
    format!(
        "The resolver keeps {} in {place}, so that Internet names still resolve.",
        findings::listed(pinned)
    )
}

/// dist/purge.sh writes it, too.
const UPSTREAM_FILE: &str = "/etc/dnsmasq.d/upstream-servers.conf";

const HEADER: &str = "# Fixed upstream servers. dnsmasq needs them while DHCP names this machine as the DNS server.\n";
