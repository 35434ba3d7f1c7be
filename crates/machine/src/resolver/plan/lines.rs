//! The lines for dnsmasq, and the paths at which it finds the files of the node.

use super::Planner;
use crate::resolver::additions::UsualFiles;
use crate::resolver::editors::pihole::links::{self, Links};
use crate::resolver::line_store::LineStore;
use crate::resolver::settings::PIHOLE_FILES;
use crate::resolver::step::Step;
use dnsmasq::{SYSTEM_HOSTS, Settings};
use std::path::{Path, PathBuf};

impl Planner<'_> {
    /// A line for dnsmasq; only a note if the command cannot write it.
    pub(super) fn line(&mut self, line: String, why: &'static str) {
        if !self.target_installation.takes_lines {
            let kind = self.target.kind;
            self.note(format!(
                "Add `{line}` to the settings of {kind} yourself, {why}."
            ));
        } else if !self.plan.store.takes(&line) {
            self.note(format!(
                "Add `{line}` to /etc/dnsmasq.conf yourself, and restart dnsmasq, {why}."
            ));
        } else {
            self.step(Step::Line { line, why });
        }
    }

    /// A line on which later steps depend.
    pub(super) fn rule(&mut self, line: String, why: &'static str) {
        self.settings.extend(Settings::of_file(&line));
        self.line(line, why);
    }

    /// The line for the hosts file.
    pub(super) fn hosts_line(&mut self) {
        let hosts = &self.facts.node.config.hosts_path;
        let copy = self
            .facts
            .delivery()
            .and_then(|delivery| delivery.own_path(&delivery.copy_of(hosts)?));
        let is_read =
            self.settings.reads(hosts) || copy.is_some_and(|copy| self.settings.reads(&copy));
        if is_read && self.uses_links() {
            self.file_line(
                "addn-hosts",
                hosts,
                false,
                "so a sync tool can copy the lines to a Pi-hole in a container",
            );
        } else {
            self.file_line("addn-hosts", hosts, is_read, "so it reads the hosts file");
        }
    }

    /// The line with which dnsmasq reads a `file` of the node, unless that `is_read` by a line that stays.
    pub(super) fn file_line(
        &mut self,
        option: &str,
        file: &Path,
        is_read: bool,
        why: &'static str,
    ) {
        let line = path_line(option, &self.path_for_resolver(file));
        let is_needed = if self.pihole_has(&line) {
            // A sync tool has brought the line. The step records it for `--undo`.
            !self.is_recorded(&line)
        } else {
            !is_read || self.is_removed(&path_line(option, file))
        };
        if is_needed {
            self.line(line, why);
        }
    }

    /// Gives a Pi-hole the paths that all Pi-holes have, and removes the lines that earlier versions wrote outside of containers.
    pub(super) fn pihole_layout(&mut self) {
        if self.target_installation.pihole_lines.is_none() {
            return;
        }
        if self.uses_links() {
            let mut links = self.files_by_name();
            if self.facts.node.config.hosts_path == Path::new(SYSTEM_HOSTS) {
                // Pi-hole reads that file anyway.
                links.insert("hosts", "/dev/null".into());
            }
            if links != *self.facts.additions.links() {
                self.step(Step::Links(links));
            }
        }

        // Lines with the usual paths are ours even without a record: a sync tool has copied them from another node.
        let usual = UsualFiles::of(false);
        let files = self.facts.planned_files();
        for (option, own, usual) in [
            ("addn-hosts", files.hosts, None),
            ("servers-file", files.servers, Some(usual.servers)),
            ("addn-hosts", files.leases, Some(usual.leases)),
            (
                "dhcp-hostsfile",
                files.reservations,
                Some(usual.reservations),
            ),
        ] {
            let recorded = own
                .map(|file| path_line(option, &file))
                .filter(|line| self.is_recorded(line));
            let copied = usual
                .map(|file| format!("{option}={file}"))
                .filter(|line| self.pihole_has(line));
            for line in recorded.into_iter().chain(copied) {
                if !self.is_removed(&line) {
                    self.step(Step::RemoveLine { line });
                }
            }
        }
    }

    /// The link to a file, its copy in a container, or else the file itself.
    fn path_for_resolver(&self, file: &Path) -> PathBuf {
        let other = if self.uses_links() {
            let link = self
                .files_by_name()
                .into_iter()
                .find(|(_, target)| target == file);
            link.map(|(name, _)| Path::new(PIHOLE_FILES).join(name))
        } else {
            self.facts
                .delivery()
                .and_then(|delivery| delivery.copy_of(file))
        };
        other.unwrap_or_else(|| file.to_owned())
    }

    fn files_by_name(&self) -> Links {
        let files = self.facts.planned_files();
        let named = links::NAMES.into_iter().zip([
            files.hosts,
            files.leases,
            files.servers,
            files.reservations,
        ]);
        named
            .filter_map(|(name, file)| Some((name, file?)))
            .collect()
    }

    fn uses_links(&self) -> bool {
        self.plan.store == LineStore::PiHole && self.target_installation.pihole_lines.is_some()
    }

    fn pihole_has(&self, line: &str) -> bool {
        let setting = self.target_installation.pihole_lines.as_ref();
        setting.is_some_and(|setting| setting.lines.iter().any(|other| other == line))
    }

    fn is_recorded(&self, line: &str) -> bool {
        self.facts
            .additions
            .lines_in(self.plan.store)
            .contains(&line)
    }

    fn is_removed(&self, wanted: &str) -> bool {
        self.plan
            .steps
            .iter()
            .any(|step| matches!(step, Step::RemoveLine { line } if line == wanted))
    }
}

fn path_line(option: &str, path: &Path) -> String {
    let path = path.to_string_lossy();
    if path
        .chars()
        .all(|c| c.is_ascii_alphanumeric() || "/._-".contains(c))
    {
        return format!("{option}={path}");
    }
    format!(
        "{option}=\"{}\"",
        path.replace('\\', r"\\").replace('"', "\\\"")
    )
}
