//! The whole settings of a resolver: the planned rows can be imported, and an edit can be taken back.

use migrate::entries::{
    Cluster, NewerEntries, Returned, SettingsFile, Syntax, own_rows, plan, restored,
};

/// Reads a text in each syntax as a follower does, and plans its migration.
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
        let Ok(plan) = plan(&[file], Cluster::default()) else {
            continue;
        };
        assert_eq!(plan.content().err(), None);
        for edit in &plan.edits {
            // A copy in another file supersedes the entries.
            let copy = SettingsFile {
                path: "/etc/copy".to_owned(),
                ..edit.file_with(&edit.before)
            };
            if let Ok(newer) = NewerEntries::find(&[copy], &plan.edits, &[])
                && let Ok(Returned {
                    text, superseded, ..
                }) = newer.restored(edit, &edit.after)
            {
                assert!(text == edit.before || !superseded.is_empty(), "{text}");
            }

            let later = format!("{}\n# later\n", edit.after);
            if let Ok(text) = restored(syntax, edit, &later) {
                assert!(text.contains("# later"), "{text}");
            }
        }
    }
}
