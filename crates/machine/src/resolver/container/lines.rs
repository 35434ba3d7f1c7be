//! Adds lines for dnsmasq to the settings in a container, and removes them.
//!
//! Pi-hole 6 has them in `misc.dnsmasq_lines`, beside those of the user. It watches pihole.toml, and restarts itself when they
//! change. Other containers get a file in their `conf-dir`, which they read at their next start.

use crate::resolver::files::unusable;
use crate::resolver::settings::{self, PIHOLE};
use publish::container::{COPIES, Container, Delivery, Directory, Originals};
use reports::failure::{Failure, reasons};
use reports::json_line;
use std::io::{self, ErrorKind};
use std::path::Path;
use std::time::{Duration, Instant};
use std::{fs, thread};
use toml::Spanned;

/// The file in a `conf-dir`.
pub(super) const FILE: &str = "router-hosts-connect.conf";

const TOML: &str = "pihole.toml";

/// How long Pi-hole may take to restart itself.
const RESTART_TIME: Duration = Duration::from_secs(30);

const PAUSE: Duration = Duration::from_millis(100);

/// How long a resolver has to read empty files before they are removed.
const RELOAD_TIME: Duration = Duration::from_millis(500);

/// Whether the resolver takes new lines without a restart of its container.
pub(in crate::resolver) fn restarts_itself(container: &Container) -> bool {
    container.options == [format!("conf-file={PIHOLE}")]
}

/// Makes these lines present or absent, and returns whether that has changed anything. Lines that [`by_hand`] names stay as
/// they are.
pub(in crate::resolver) fn set(
    container: &Container,
    lines: &[&str],
    is_present: bool,
) -> Result<bool, Failure> {
    let path = container.own_directory();
    let changed = Directory::open(&path).and_then(|directory| match restarts_itself(container) {
        true => set_in_pihole(&directory, lines, is_present),
        false => set_in_file(&directory, lines, is_present),
    });
    match changed {
        // The container was removed with its settings.
        Err(cause) if cause.kind() == ErrorKind::NotFound && !is_present => Ok(false),
        Err(cause) => Err(unusable(&path, cause)),
        Ok(true) if restarts_itself(container) => {
            until_generated(container, lines, is_present).map(|()| true)
        }
        Ok(is_changed) => Ok(is_changed),
    }
}

/// What the user must do to make these lines present or absent, if only the user can change the lines of Pi-hole.
pub(in crate::resolver) fn by_hand(
    container: &Container,
    lines: &[&str],
    is_present: bool,
) -> Option<String> {
    let directory = Directory::open(&container.own_directory())
        .ok()
        .filter(|_| restarts_itself(container))?;
    let setting = Setting::parse(&directory.read(TOML).ok()?).ok()?;
    setting.by_hand(&merged(&setting.lines, lines, is_present)?)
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

/// The lines after the change; `None` if they are the same.
fn merged(old: &[String], lines: &[&str], is_present: bool) -> Option<Vec<String>> {
    let mut new = old.to_vec();
    match is_present {
        true => new.extend(
            lines
                .iter()
                .map(|it| (*it).to_owned())
                .filter(|it| !old.contains(it)),
        ),
        false => new.retain(|it| !lines.contains(&it.as_str())),
    }
    (new != old).then_some(new)
}

fn set_in_file(directory: &Directory, lines: &[&str], is_present: bool) -> io::Result<bool> {
    let old = match directory.read(FILE) {
        Err(cause) if cause.kind() == ErrorKind::NotFound => String::new(),
        read => read?,
    };
    match merged(
        &Vec::from_iter(old.lines().map(str::to_owned)),
        lines,
        is_present,
    ) {
        None => return Ok(false),
        Some(new) if new.is_empty() => directory.remove(FILE)?,
        Some(new) => directory.publish(FILE, (new.join("\n") + "\n").as_bytes())?,
    }
    Ok(true)
}

fn set_in_pihole(directory: &Directory, lines: &[&str], is_present: bool) -> io::Result<bool> {
    let mut text = directory.read(TOML)?;
    let setting = Setting::parse(&text)?;
    let Some(new) =
        merged(&setting.lines, lines, is_present).filter(|new| setting.by_hand(new).is_none())
    else {
        return Ok(false);
    };
    text.replace_range(setting.span, json_line(&new).trim_end());
    directory.edit(TOML, &text).map(|()| true)
}

/// Waits until a running Pi-hole has generated the settings of its dnsmasq with or without these lines.
fn until_generated(container: &Container, lines: &[&str], is_present: bool) -> Result<(), Failure> {
    let generated = container.own_path(Path::new(PIHOLE)).unwrap_or_default();
    let runs = container.processes().is_ok_and(|all| !all.is_empty());
    // Pi-hole has some lines by itself, so only a new one, or one with our directory, shows the change.
    let mut signs = lines.to_vec();
    signs.retain(|line| is_present || line.contains(COPIES));
    let deadline = Instant::now() + RESTART_TIME;
    loop {
        let text = settings::text(&generated);
        if !runs
            || signs
                .iter()
                .all(|sign| text.lines().any(|line| line == *sign) == is_present)
        {
            return Ok(());
        }
        if Instant::now() >= deadline {
            let message = format!(
                "Pi-hole has not applied its changed {TOML} within {RESTART_TIME:?} (see the log of its container)"
            );
            return Err(Failure::of(reasons::RESOLVER_SETUP, message));
        }
        thread::sleep(PAUSE);
    }
}

/// `misc.dnsmasq_lines` in pihole.toml.
struct Setting {
    lines: Vec<String>,
    /// The bytes of the list.
    span: std::ops::Range<usize>,
    /// Whether a variable of the container fixes it. Pi-hole says so in a comment after the value.
    is_from_variable: bool,
    is_read_only: bool,
}

impl Setting {
    fn parse(text: &str) -> io::Result<Self> {
        #[derive(serde::Deserialize)]
        struct File {
            misc: Misc,
        }
        #[derive(serde::Deserialize)]
        struct Misc {
            dnsmasq_lines: Spanned<Vec<String>>,
            #[serde(default, rename = "readOnly")]
            read_only: bool,
        }
        let File { misc } = toml::from_str(text)
            .map_err(|cause| io::Error::other(format!("{TOML}: {}", cause.message())))?;
        let span = misc.dnsmasq_lines.span();
        let comment = text.get(span.end..).and_then(|rest| rest.lines().next());
        Ok(Self {
            lines: misc.dnsmasq_lines.into_inner(),
            span,
            is_from_variable: comment.is_some_and(|it| it.contains("### CHANGED (env)")),
            is_read_only: misc.read_only,
        })
    }

    /// What the user must do to give it the `new` value; `None` if this command may write that.
    fn by_hand(&self, new: &[String]) -> Option<String> {
        // Compose reads `$$` as `$`, and YAML `''` as `'`.
        let value = new.join(";").replace('$', "$$").replace('\'', "''");
        let why = match (self.is_from_variable, self.is_read_only) {
            (true, _) => "A variable of Pi-hole's container fixes its lines for dnsmasq",
            (false, true) => "The settings of Pi-hole are read-only",
            (false, false) => return None,
        };
        Some(format!(
            "{why}. Write this line under `environment:` in its compose file, and run `docker compose up -d`:\n  \
             FTLCONF_misc_dnsmasq_lines: '{value}'"
        ))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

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
        assert!(set(&container, &["local=/lan/"], true).unwrap());
        assert_eq!(
            read(),
            with(r#"["txt-record=a.lan,it's $5","local=/lan/"]"#)
        );
        assert!(!set(&container, &["local=/lan/"], true).unwrap());
        assert!(set(&container, &["local=/lan/"], false).unwrap());
        assert_eq!(read(), with(r#"["txt-record=a.lan,it's $5"]"#));
    }

    #[test]
    fn a_variable_is_printed_with_the_value_of_the_user() {
        let (dir, container, text) = pihole("### CHANGED (env), default = []");
        assert!(!set(&container, &["local=/lan/"], true).unwrap());
        assert_eq!(fs::read_to_string(dir.path().join(TOML)).unwrap(), text);
        let advice = by_hand(&container, &["local=/lan/"], true).unwrap();
        assert!(
            advice.ends_with(
                "\n  FTLCONF_misc_dnsmasq_lines: 'txt-record=a.lan,it''s $$5;local=/lan/'"
            ),
            "{advice}"
        );
        assert_eq!(by_hand(&container, &["local=/lan/"], false), None);
    }
}
