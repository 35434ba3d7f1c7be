//! A node, its list and a journal in memory. Any one call to them can fail.

use crate::migration::journal::Move;
use crate::sharing::adguard::rows::RewritesStart;
use crate::sharing::pihole::rows::ListStart;
use crate::sharing::{Layout, List, Node, Saved, Settings, Table};
use crate::system::Service;
use hosts::Host;
use node_config::config::SharedRewrites;
use proto::cluster::{NodeStatus, SharedList};
use reports::failure::Failure;
use resolver_control::Target;
use resolving::adguard::Row;
use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

pub(super) const CONFIG: &str = "/etc/router-hosts/node.toml";
pub(super) const URL: &str = "http://127.0.0.1:3000";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ListKind {
    PiHole,
    Rewrites,
}

/// How a call fails.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Fault {
    /// Without an effect.
    Refusal,
    /// After its effect.
    LostReply,
    /// No further call of this command has an effect.
    Kill,
}

/// All that outlasts a command, apart from the journal.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct State {
    pub(super) files: BTreeMap<PathBuf, String>,
    /// The configuration with which the node runs.
    pub(super) running: String,
    /// Each row as `ADDRESS NAME`.
    pub(super) rows: BTreeSet<String>,
    pub(super) has_login: bool,
}

pub(super) struct Machine {
    kind: ListKind,
    pub(super) layout: Layout,
    pub(super) state: RefCell<State>,
    /// The rows of the cluster.
    pub(super) published: RefCell<BTreeSet<String>>,
    pub(super) journal: RefCell<String>,
    /// The number of the call that fails, from 0.
    fault: Cell<Option<(usize, Fault)>>,
    calls: Cell<usize>,
}

impl Machine {
    pub(super) fn new(kind: ListKind, config: &str, rows: &[&str], published: &[&str]) -> Self {
        let owned = |rows: &[&str]| rows.iter().map(|row| (*row).to_owned()).collect();
        Self {
            kind,
            layout: Layout {
                config: CONFIG.into(),
                data_dir: "/var/lib/router-hosts".into(),
                service: Some(Service::Systemd),
            },
            state: RefCell::new(State {
                files: [(CONFIG.into(), config.to_owned())].into(),
                running: config.to_owned(),
                rows: owned(rows),
                has_login: false,
            }),
            published: RefCell::new(owned(published)),
            journal: RefCell::default(),
            fault: Cell::new(None),
            calls: Cell::new(0),
        }
    }

    pub(super) fn set_fault(&self, call: usize, fault: Fault) {
        self.calls.set(0);
        self.fault.set(Some((call, fault)));
    }

    /// Ends the fault, and returns whether its call was made.
    pub(super) fn end_fault(&self) -> bool {
        let fault = self.fault.take();
        fault.is_some_and(|(call, _)| call < self.calls.get())
    }

    pub(super) fn save(&self, record: &Move) -> Result<(), Failure> {
        self.call(|_| drop(self.journal.replace(serde_json::to_string(record).unwrap())))
    }

    pub(super) fn shares(&self) -> bool {
        self.has_table(&self.state.borrow().running)
    }

    fn has_table(&self, config: &str) -> bool {
        match self.kind {
            ListKind::PiHole => config.contains("[shared_list]"),
            ListKind::Rewrites => config.contains(URL),
        }
    }

    fn call<T>(&self, effect: impl FnOnce(&mut State) -> T) -> Result<T, Failure> {
        let number = self.calls.replace(self.calls.get() + 1);
        let failure = Failure::usage(format!("call {number} fails"));
        match self.fault.get() {
            Some((call, Fault::Refusal)) if number == call => Err(failure),
            Some((call, Fault::Kill)) if number >= call => Err(failure),
            Some((call, Fault::LostReply)) if number == call => {
                effect(&mut self.state.borrow_mut());
                Err(failure)
            }
            _ => Ok(effect(&mut self.state.borrow_mut())),
        }
    }

    fn published_pairs(&self) -> BTreeSet<pihole::rows::Pair> {
        let rows = self.published.borrow();
        rows.iter()
            .flat_map(|row| pihole::rows::pairs(row))
            .collect()
    }
}

impl Target for Machine {
    async fn read(&self, path: &Path) -> Result<Option<String>, Failure> {
        self.call(|state| state.files.get(path).cloned())
    }

    async fn write(&self, path: &Path, text: Option<&str>) -> Result<(), Failure> {
        self.call(|state| {
            state.files.remove(path);
            state
                .files
                .extend(text.map(|text| (path.to_owned(), text.to_owned())));
        })
    }

    async fn check(&self) -> Result<(), Failure> {
        let parsed = self.call(|state| state.files[Path::new(CONFIG)].parse::<toml::Table>())?;
        parsed.map(drop).map_err(Failure::usage)
    }

    /// With its table, the node gives the list the rows of the cluster and a marker.
    async fn restart(&self) -> Result<(), Failure> {
        self.call(|state| {
            state.running = state.files[Path::new(CONFIG)].clone();
            if !self.has_table(&state.running) {
                return;
            }
            let marker = match self.kind {
                ListKind::PiHole => pihole::rows::marker_row("1", "2"),
                ListKind::Rewrites => "0.0.0.0 1.2.shared-by.router-hosts.invalid".to_owned(),
            };
            state
                .files
                .insert(self.table().state_file(&self.layout), String::new());
            state.rows.clone_from(&self.published.borrow());
            state.rows.insert(marker);
        })
    }
}

impl Node for Machine {
    fn layout(&self) -> &Layout {
        &self.layout
    }

    fn exists(&self, path: &Path) -> bool {
        self.state.borrow().files.contains_key(path)
    }

    fn delete(&self, path: &Path) -> Result<(), Failure> {
        self.call(|state| drop(state.files.remove(path)))
    }

    async fn status(&self) -> Result<Option<NodeStatus>, Failure> {
        let list = self.shares().then(|| SharedList {
            url: URL.to_owned(),
            is_current: true,
            revision: 7,
            ..SharedList::default()
        });
        let mut status = NodeStatus::default();
        match self.kind {
            ListKind::PiHole => status.shared_list = list,
            ListKind::Rewrites => status.shared_rewrites.extend(list),
        }
        self.call(|_| Some(status))
    }
}

/// It has the real rules for the rows of its kind.
impl List for Machine {
    fn table(&self) -> Table {
        match self.kind {
            ListKind::PiHole => Table::PiHole,
            ListKind::Rewrites => Table::Rewrites(SharedRewrites {
                url: URL.to_owned(),
                login_file: None,
                is_resolver: true,
                short_names: dns::ShortNames::default(),
            }),
        }
    }

    fn prepare(&self) -> Result<Settings, Failure> {
        self.call(|state| state.has_login = true)?;
        Ok(match self.table() {
            Table::PiHole => Settings::of_pihole(Path::new("/etc/pihole")),
            Table::Rewrites(table) => Settings::of_rewrites(&table),
        })
    }

    async fn save_rows(&self, cluster: &[Host], _: u64) -> Result<Saved, Failure> {
        let rows = self.call(|state| state.rows.clone())?;
        let mut saved = Saved::default();
        if self.kind == ListKind::PiHole {
            saved.list_start = Some(ListStart {
                rows: rows.into_iter().collect(),
                published: self.published_pairs(),
            });
        } else {
            let short_names = dns::ShortNames::default();
            saved.rewrites_start = Some(RewritesStart::of(&rewrites(&rows), cluster, &short_names));
        }
        Ok(saved)
    }

    async fn save_first_write(&self, saved: &mut Saved) -> Result<(), Failure> {
        if let Some(start) = &mut saved.rewrites_start {
            start.add_first_write(&self.call(|state| rewrites(&state.rows))?);
        }
        Ok(())
    }

    async fn restore_rows(&self, saved: &Saved) -> Result<(), Failure> {
        assert!(!self.shares(), "only the node writes a shared list");
        self.call(|state| {
            if let Some(start) = &saved.list_start {
                let present = Vec::from_iter(state.rows.iter().map(String::as_str));
                let restored = start.restored(&present, &self.published_pairs());
                state.rows = restored.into_iter().collect();
            }
            if let Some(start) = &saved.rewrites_start {
                let restored = start.restored(&rewrites(&state.rows)).into_iter();
                state.rows = restored
                    .map(|row| format!("{} {}", row.answer, row.domain))
                    .collect();
            }
        })
    }

    fn revoke_access(&self) -> Result<(), Failure> {
        assert!(!self.shares(), "the node needs its login");
        self.call(|state| state.has_login = false)
    }
}

fn rewrites(rows: &BTreeSet<String>) -> Vec<Row> {
    let pairs = rows.iter().filter_map(|row| row.split_once(' '));
    pairs
        .map(|(answer, domain)| Row {
            domain: domain.to_owned(),
            answer: answer.to_owned(),
            enabled: true,
        })
        .collect()
}
