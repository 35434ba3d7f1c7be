//! Adds lines for dnsmasq to the settings in a container, and removes them.
//!
//! Pi-hole 6 has one in `misc.dnsmasq_lines`, beside those of the user. It watches pihole.toml, and restarts itself when they
//! change. Other containers get a file in their `conf-dir`, which they read at their next start.

use crate::resolver::editors::pihole::lines::{PiHoleLines, with_lines};
use crate::resolver::editors::pihole::running;
use crate::resolver::line_store::LineEdit;
use crate::resolver::settings::PIHOLE;
use crate::system::files::unusable;
use publish::container::{COPIES, Container, Delivery, Directory, Originals};
use reports::failure::Failure;
use std::io::{self, ErrorKind};
use std::time::Duration;
use std::{fs, thread};

/// The file in a `conf-dir`.
pub(in crate::resolver) const FILE: &str = "router-hosts-connect.conf";

const TOML: &str = "pihole.toml";

/// How long a resolver has to read empty files before they are removed.
const RELOAD_TIME: Duration = Duration::from_millis(500);

/// Whether the resolver takes new lines without a restart of its container.
pub(in crate::resolver) fn restarts_itself(container: &Container) -> bool {
    container.options == [format!("conf-file={PIHOLE}")]
}

/// The lines in the place that gets ours; none if the container was removed with its settings.
pub(in crate::resolver) fn present(container: &Container) -> Result<Vec<String>, Failure> {
    let path = container.own_directory();
    let read = Directory::open(&path).and_then(|directory| {
        if restarts_itself(container) {
            Ok(PiHoleLines::parse(&directory.read(TOML)?)?.lines)
        } else {
            Ok(directory.read(FILE)?.lines().map(str::to_owned).collect())
        }
    });
    match read {
        Err(cause) if cause.kind() == ErrorKind::NotFound => Ok(Vec::new()),
        read => read.map_err(|cause| unusable(&path, cause)),
    }
}

/// The setting of a Pi-hole 6; `None` for other containers. [`present`] reports a file that cannot be read.
pub(in crate::resolver) fn of_pihole(container: &Container) -> Option<PiHoleLines> {
    if !restarts_itself(container) {
        return None;
    }
    let directory = Directory::open(&container.own_directory()).ok()?;
    PiHoleLines::with_variables(&directory.read(TOML).ok()?, &running::variables(container)).ok()
}

/// What the user must do for this edit, if only the user can change the lines of Pi-hole.
pub(in crate::resolver) fn by_hand(container: &Container, edit: &LineEdit) -> Option<String> {
    of_pihole(container)?.by_hand(edit)
}

/// Takes the copies of the node's files away. dnsmasq keeps the rules of a servers file that is missing at a reload.
pub(in crate::resolver) fn remove_copies(container: &Container) -> Result<(), Failure> {
    let copies = container.own_directory().join(COPIES);
    if !copies.exists() {
        return Ok(());
    }
    let emptied = Delivery {
        container: container.clone(),
        originals: Originals::default(),
    };
    match emptied.deliver() {
        Ok(()) => thread::sleep(RELOAD_TIME),
        Err(cause) => tracing::debug!(%cause, "the resolver has not read the empty copies"),
    }
    fs::remove_dir_all(&copies).map_err(|cause| unusable(&copies, cause))
}

/// Gives the place that gets our lines these lines.
pub(in crate::resolver) fn write(container: &Container, lines: &[String]) -> Result<(), Failure> {
    try_write(container, lines).map_err(|cause| unusable(&container.own_directory(), cause))
}

fn try_write(container: &Container, lines: &[String]) -> io::Result<()> {
    let directory = Directory::open(&container.own_directory())?;
    if restarts_itself(container) {
        directory.edit(TOML, &with_lines(&directory.read(TOML)?, lines)?)
    } else if lines.is_empty() {
        directory.remove(FILE)
    } else {
        directory.publish(FILE, (lines.join("\n") + "\n").as_bytes())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::resolver::editors::pihole::file::{INCLUDE, PiHoleFile};
    use crate::resolver::line_store::SharedStore;

    fn apply(container: &Container, edit: &LineEdit) -> Result<bool, Failure> {
        SharedStore::Container(container.clone()).apply(edit)
    }

    fn addition() -> LineEdit {
        LineEdit::between(&[], &["local=/lan/"])
    }

    #[test]
    fn the_reverse_of_an_edit_restores_the_lines_that_were_found() {
        let (_dir, container, _) = pihole("");
        apply(&container, &LineEdit::between(&[], &["kept", "old"])).unwrap();
        let found = present(&container).unwrap();

        let store = SharedStore::Container(container.clone());
        let edit = store
            .effective(LineEdit::between(&["old", "absent"], &["kept", "new"]))
            .unwrap();
        store.apply(&edit).unwrap();
        assert_eq!(present(&container).unwrap()[1..], ["kept", "new"]);
        store.apply(&edit.reversed()).unwrap();
        assert_eq!(present(&container).unwrap(), found);
    }

    #[test]
    fn an_earlier_servers_file_and_that_of_our_file_are_never_active_together() {
        const SERVERS: &str = "servers-file=/etc/pihole/router-hosts/servers";
        let (_dir, container, _) = pihole("");
        let file = PiHoleFile {
            container: Some(container.clone()),
        };
        let servers = LineEdit::between(&[], &[SERVERS]);
        let include = LineEdit::between(&[], &[INCLUDE]);
        apply(&container, &servers).unwrap();
        apply(&container, &include).unwrap();
        assert!(file.apply(&servers).unwrap_err().message.contains(SERVERS));
        assert!(file.lines().unwrap().is_empty());

        apply(&container, &include.reversed()).unwrap();
        assert_eq!(file.apply(&servers), Ok(false));
        apply(&container, &include).unwrap_err();
        apply(&container, &LineEdit::between(&[SERVERS], &[INCLUDE])).unwrap();
        assert_eq!(file.apply(&addition()), Ok(true));
    }

    fn pihole(comment: &str) -> (tempfile::TempDir, Container, String) {
        let dir = tempfile::tempdir().unwrap();
        let text = format!(
            "[misc]\n  # Example: dnsmasq_lines = [ \"a\" ]\n  dnsmasq_lines = [\n    \"txt-record=a.lan,it's $5\"\n  ] {comment}\n  nice = -10\n"
        );
        fs::write(dir.path().join(TOML), &text).unwrap();
        let container = Container {
            program: "no-such-program".into(),
            directory: "/etc/pihole".into(),
            mounts: [("/etc/pihole".into(), dir.path().into())].into(),
            options: vec![format!("conf-file={PIHOLE}")],
        };
        (dir, container, text)
    }

    #[test]
    fn the_lines_of_the_user_and_all_other_text_stay() {
        let (dir, container, _) = pihole("### CHANGED, default = []");
        let read = || fs::read_to_string(dir.path().join(TOML)).unwrap();
        let with = |list| {
            format!(
                "[misc]\n  # Example: dnsmasq_lines = [ \"a\" ]\n  dnsmasq_lines = {list} ### CHANGED, default = []\n  nice = -10\n"
            )
        };
        assert!(apply(&container, &addition()).unwrap());
        assert_eq!(
            read(),
            with(r#"["txt-record=a.lan,it's $5","local=/lan/"]"#)
        );
        assert!(!apply(&container, &addition()).unwrap());
        assert!(apply(&container, &addition().reversed()).unwrap());
        assert_eq!(read(), with(r#"["txt-record=a.lan,it's $5"]"#));
    }

    #[test]
    fn a_variable_is_printed_with_the_value_of_the_user() {
        let (dir, container, text) = pihole("### CHANGED (env), default = []");
        assert!(!apply(&container, &addition()).unwrap());
        assert_eq!(fs::read_to_string(dir.path().join(TOML)).unwrap(), text);
        let advice = by_hand(&container, &addition()).unwrap();
        assert!(
            advice.ends_with(
                "\n  FTLCONF_misc_dnsmasq_lines: 'txt-record=a.lan,it''s $$5;local=/lan/'\n\
                 If `environment:` is a list, write this line instead:\n  \
                 - 'FTLCONF_misc_dnsmasq_lines=txt-record=a.lan,it''s $$5;local=/lan/'"
            ),
            "{advice}"
        );
        assert_eq!(by_hand(&container, &addition().reversed()), None);
    }
}
