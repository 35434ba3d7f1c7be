//! The walk through the files of a dnsmasq: which comes next. The caller reads them, and sets the limits.
//!
//! The order is that of dnsmasq, and decides answers: the first name of an address is its reverse name.

use crate::{Directive, Key, PathOption, SYSTEM_HOSTS, Settings, Switch, Value, is_included};
use std::collections::{BTreeSet, VecDeque};
use std::mem;
use std::path::{Path, PathBuf};

/// Yields the files with options, then the hosts files, then the files with reservations; each file once.
///
/// The main file comes first, so that it is within the limits of the caller. Its options count after the other
/// arguments, as in dnsmasq.
#[derive(Default)]
pub struct Walk {
    pending: VecDeque<Pending>,
    seen: BTreeSet<PathBuf>,
    /// The files whose includes are being read.
    open: Vec<PathBuf>,
    options: Settings,
    main_options: Settings,
}

/// What the caller does next. It skips a path that is missing or has another type.
#[derive(Debug, PartialEq, Eq)]
pub enum Step {
    /// Read this file, and give its options to [`Walk::include`].
    Read(PathBuf, Content),
    /// List this directory, and give its files to [`Walk::enter`].
    List(Directory),
    /// This file includes itself, and is not read again.
    Cycle(PathBuf),
}

/// What dnsmasq expects in a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Content {
    Options,
    /// The rules of a `servers-file`.
    Servers,
    Hosts,
    DhcpHosts,
    Ethers,
}

/// A directory that an option names.
#[derive(Debug, PartialEq, Eq)]
pub struct Directory {
    pub path: PathBuf,
    filters: Vec<String>,
    content: Content,
}

enum Pending {
    Option(Directive),
    Step(Step),
    EndOfFile,
    EndOfMainFile,
    EndOfOptions,
}

impl Walk {
    /// The walk of a dnsmasq with these arguments. Their first `conf-file` is the main file.
    pub fn new(arguments: &Settings) -> Self {
        let mut walk = Self::only_options(arguments);
        walk.pending.push_back(Pending::EndOfOptions);
        walk
    }

    /// The same without hosts files and reservations.
    pub fn only_options(arguments: &Settings) -> Self {
        let mut walk = Self::default();
        let mut others: Vec<_> = arguments.directives().cloned().collect();
        let is_file = |option: &Directive| option.key == Key::Path(PathOption::ConfFile);
        if let Some(index) = others.iter().position(is_file) {
            walk.pending.extend([
                Pending::Option(others.remove(index)),
                Pending::EndOfMainFile,
            ]);
        }
        walk.pending.extend(others.into_iter().map(Pending::Option));
        walk
    }

    /// Continues with the options of the file that was just read.
    pub fn include(&mut self, path: &Path, options: impl IntoIterator<Item = Directive>) {
        self.open.push(path.to_owned());
        self.put_first(
            options
                .into_iter()
                .map(Pending::Option)
                .chain([Pending::EndOfFile]),
        );
    }

    /// Continues with the files that the directory [includes](Directory::includes), by their names.
    pub fn enter(&mut self, directory: &Directory, files: impl IntoIterator<Item = PathBuf>) {
        let included: BTreeSet<_> = files
            .into_iter()
            .filter(|file| directory.includes(file))
            .collect();
        self.put_first(
            included
                .into_iter()
                .map(|file| Pending::Step(Step::Read(file, directory.content))),
        );
    }

    /// The options so far. Those of an included file follow the line that includes it.
    pub fn options(&self) -> Settings {
        let mut all = self.options.clone();
        all.extend(self.main_options.clone());
        all
    }

    fn put_first(&mut self, work: impl IntoIterator<Item = Pending>) {
        let waiting = self.pending.len();
        self.pending.extend(work);
        self.pending.rotate_left(waiting);
    }
}

impl Iterator for Walk {
    type Item = Step;

    fn next(&mut self) -> Option<Step> {
        loop {
            match self.pending.pop_front()? {
                Pending::Option(option) => {
                    self.put_first(included_by(&option).map(Pending::Step));
                    self.options.push(option);
                }
                Pending::Step(Step::Read(path, content)) => {
                    if self.seen.insert(path.clone()) {
                        return Some(Step::Read(path, content));
                    }
                    if self.open.contains(&path) {
                        return Some(Step::Cycle(path));
                    }
                }
                Pending::Step(step) => return Some(step),
                Pending::EndOfFile => drop(self.open.pop()),
                Pending::EndOfMainFile => self.main_options = mem::take(&mut self.options),
                Pending::EndOfOptions => {
                    let steps = hosts_and_reservations(&self.options());
                    self.put_first(steps.into_iter().map(Pending::Step));
                }
            }
        }
    }
}

impl Directory {
    /// Whether dnsmasq reads this file of the directory.
    pub fn includes(&self, file: &Path) -> bool {
        let filters: Vec<_> = self.filters.iter().map(String::as_str).collect();
        is_included(
            &file.file_name().unwrap_or_default().to_string_lossy(),
            &filters,
        )
    }
}

fn included_by(directive: &Directive) -> Option<Step> {
    if !matches!(directive.key, Key::Path(_)) || directive.is_unmounted() {
        return None;
    }
    match directive.value() {
        Value::Path {
            option: PathOption::ConfFile,
            path,
            ..
        } => Some(Step::Read(path.into(), Content::Options)),
        Value::Path {
            option: PathOption::ServersFile,
            path,
            ..
        } => Some(Step::Read(path.into(), Content::Servers)),
        Value::Path {
            option: PathOption::ConfDir,
            path,
            filters,
        } => Some(list(path, &filters, Content::Options)),
        _ => None,
    }
}

fn hosts_and_reservations(options: &Settings) -> Vec<Step> {
    let mut steps = Vec::new();
    if !options.is_on(Switch::NoHosts) {
        steps.push(Step::Read(SYSTEM_HOSTS.into(), Content::Hosts));
    }

    // dnsmasq reads the last option first, and directories after files. `addn-hosts` can name either.
    let last_first = |option| Vec::from_iter(options.paths_of(option)).into_iter().rev();
    steps.extend(
        last_first(PathOption::AddnHosts).map(|path| Step::Read(path.into(), Content::Hosts)),
    );
    for option in [PathOption::AddnHosts, PathOption::HostsDir] {
        steps.extend(last_first(option).map(|path| list(path, &[], Content::Hosts)));
    }

    for path in options.reservation_paths() {
        if path == Path::new("/etc/ethers") {
            steps.push(Step::Read(path.into(), Content::Ethers));
        } else {
            steps.push(Step::Read(path.into(), Content::DhcpHosts));
            steps.push(list(path, &[], Content::DhcpHosts));
        }
    }
    steps
}

fn list(path: &Path, filters: &[&str], content: Content) -> Step {
    Step::List(Directory {
        path: path.into(),
        filters: filters.iter().copied().map(str::to_owned).collect(),
        content,
    })
}

#[cfg(test)]
mod tests;
