//! The lines for dnsmasq, and the paths at which it finds the files of the node.

use super::Planner;
use crate::resolver::additions::{HOSTS_FILE, UsualFiles};
use crate::resolver::editors::pihole::file::INCLUDE;
use crate::resolver::line_store::{LineStore, RESTART_COMMENT};
use crate::resolver::settings::PIHOLE_FILES;
use crate::resolver::step::Step;
use dnsmasq::{SYSTEM_HOSTS, Settings};
use std::path::Path;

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
        let mut hosts = self.facts.node.config.hosts_path.as_path();
        if self.facts.unread_hosts_file() == Some(Path::new(SYSTEM_HOSTS)) {
            hosts = Path::new(HOSTS_FILE);
            self.hosts_instead(
                hosts,
                &format!("with no-hosts, the resolver ignores {SYSTEM_HOSTS}"),
            );
        }
        let copy = self
            .facts
            .delivery()
            .and_then(|delivery| delivery.own_path(&delivery.copy_of(hosts)?));
        let is_read =
            self.settings.reads(hosts) || copy.is_some_and(|copy| self.settings.reads(&copy));
        // The link of version 0.7 led to /dev/null then, and needs no successor.
        if is_read && self.facts.shares_files() && hosts == Path::new(SYSTEM_HOSTS) {
            return;
        }
        self.file_line("addn-hosts", hosts, is_read, "so it reads the hosts file");
    }

    /// The line with which dnsmasq reads a `file` of the node, unless that `is_read` by a line that stays.
    pub(super) fn file_line(
        &mut self,
        option: &str,
        file: &Path,
        is_read: bool,
        why: &'static str,
    ) {
        let copy = self
            .facts
            .delivery()
            .and_then(|delivery| delivery.copy_of(file));
        let line = path_line(option, copy.as_deref().unwrap_or(file));
        if !is_read {
            return self.line(line, why);
        }

        let files = self.facts.planned_files();
        let mut earlier =
            unconverted_lines().zip([files.hosts, files.leases, files.servers, files.reservations]);
        if self.is_removed(&path_line(option, file))
            || earlier.any(|(old, target)| target.as_deref() == Some(file) && self.is_removed(&old))
        {
            self.step(Step::MovedLine { line });
        }
    }

    /// Leaves only the constant line of ours in `misc.dnsmasq_lines`. [`Self::file_line`] replaces the lines with paths.
    pub(super) fn pihole_layout(&mut self) {
        let Some(present) = &self.target_installation.pihole_lines else {
            return;
        };
        let additions = &self.facts.additions;
        let setting = LineStore::of(self.target);
        let has = |line: &str| present.lines.iter().any(|other| other == line);

        // If a sync tool has brought the line, the step records it for `--undo`.
        let mut ours = additions.lines_in(setting);
        if !has(INCLUDE) || !ours.contains(&INCLUDE) {
            self.step(Step::PiHoleInclude { setting });
        }
        ours.retain(|line| *line != INCLUDE);
        if !has(INCLUDE) {
            // A conversion was interrupted, or waits for the user.
            let moved = additions.lines_in(LineStore::PiHoleFile);
            ours.extend(moved.into_iter().filter(|line| has(line)));
        }

        // These are ours even without a record: a sync tool has copied them from another node.
        let usual = UsualFiles::of(false);
        let known = unconverted_lines().chain([
            format!("servers-file={}", usual.servers),
            format!("addn-hosts={}", usual.leases),
            format!("dhcp-hostsfile={}", usual.reservations),
            RESTART_COMMENT.to_owned(),
        ]);
        for line in ours
            .iter()
            .map(ToString::to_string)
            .chain(known.filter(|line| has(line)))
        {
            if !self.is_removed(&line) {
                self.step(Step::RemoveLine { setting, line });
            }
        }

        ours.retain(|line| !FILE_OPTIONS.iter().any(|option| line.starts_with(option)));
        for line in ours.into_iter().map(str::to_owned) {
            if has(&line) {
                self.step(Step::MovedLine { line });
            } else if has(INCLUDE) {
                // A sync from a converted Pi-hole has removed it.
                self.rule(line, "which misc.dnsmasq_lines has lost");
            }
        }
    }

    fn is_removed(&self, wanted: &str) -> bool {
        self.plan
            .steps
            .iter()
            .any(|step| matches!(step, Step::RemoveLine { line, .. } if line == wanted))
    }
}

/// The options for the files of the node.
const FILE_OPTIONS: [&str; 4] = ["addn-hosts", "addn-hosts", "servers-file", "dhcp-hostsfile"];

/// The lines for those files in `misc.dnsmasq_lines` of a Pi-hole that is not converted (ADR 82). It works with them.
fn unconverted_lines() -> impl Iterator<Item = String> {
    let names = ["hosts", "leases", "servers", "reservations"];
    let files = FILE_OPTIONS.into_iter().zip(names);
    files.map(|(option, name)| format!("{option}={PIHOLE_FILES}/{name}"))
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
