//! The whole settings of a resolver: their entries can be disabled, and that edit can be taken back.

use entries::{Cluster, EntryGroups, SettingsFile, Syntax, own_rows, restored};
use hosts::HostFields;

/// Reads a text in each syntax as a follower does, and disables its entries as the job does.
pub(crate) fn run(bytes: &[u8]) {
    for syntax in [
        Syntax::Dnsmasq,
        Syntax::Hosts,
        Syntax::DhcpHosts,
        Syntax::Ethers,
        Syntax::PiHole,
        Syntax::Uci,
        Syntax::Unbound,
    ] {
        let file = SettingsFile {
            path: "/etc/settings".to_owned(),
            syntax,
            text: String::from_utf8_lossy(bytes).into_owned(),
            is_writable: true,
        };
        if let Ok(own) = own_rows(std::slice::from_ref(&file)) {
            assert!(own.rows.iter().all(|row| row.path == file.path));
        }
        let files = [file];
        let keys = |row: &HostFields| [row.name().to_string()];
        let Ok(groups) = EntryGroups::of(&files, Cluster::default(), keys, |_| String::new())
        else {
            continue;
        };
        let Ok(disabling) = groups.disable(&groups.keys().cloned().collect()) else {
            continue;
        };
        for edit in &disabling.edits {
            let later = format!("{}\n# later\n", edit.after);
            if let Ok(text) = restored(syntax, edit, &later) {
                assert!(text.contains("# later"), "{text}");
            }
        }
    }
}
