//! Makes the fallback lines and the rebind exemptions of a connected dnsmasq current, for the job (ADR 79).
//!
//! The lines have validated names and addresses, and no other text. They are additions like those of `dns connect`, so
//! each disconnection removes them. The job checks the settings and restarts the resolver.

use super::additions::Additions;
use super::container::dnsmasq_version;
use super::control::Control;
use super::facts::{Installation, cluster};
use super::find::Resolver;
use super::line_store::{LineEdit, LineStore, SharedStore, restart_by_comment};
use super::step::Step;
use super::{Kind, not_found, settings};
use crate::system::own_node::OwnNode;
use dns::derived_lines::{Changes, exemption, unused_exemptions};
use dnsmasq::{Directive, PathOption, Target, Value};
use hosts::{Hostname, Owner};
use publish::container::Container;
use reports::failure::{Failure, reasons};
use std::fmt;

/// An edit of the lines. The display lists it.
pub(crate) struct Renewal {
    before: Additions,
    after: Additions,
    store: LineStore,
    edit: LineEdit,
    /// The part of `edit` that changes a store which also has settings of the user.
    shared: Option<(SharedStore, LineEdit)>,
    /// The container of a Pi-hole that only an edit of its settings restarts.
    without_engine: Option<Container>,
    is_urgent: bool,
}

impl Renewal {
    /// `None` if the lines are current, or the resolver asks no node for records. The caller is about to disable the
    /// user's `address=` lines for the `disabled` domains.
    ///
    /// # Errors
    /// The records are unknown, the resolver does not run, or only the user can make the change.
    pub(crate) async fn find(
        node: &OwnNode,
        disabled: &[Hostname],
    ) -> Result<Option<Self>, Failure> {
        let Some(port) = &node.config.dns else {
            return Ok(None);
        };
        let mut resolver = Resolver::find(Kind::connected(&node.config)).ok_or_else(not_found)?;
        let kind = resolver.kind;
        if !kind.has_dnsmasq() {
            return Ok(None);
        }
        if let Some(delivery) = resolver.delivery(node.config.originals()) {
            resolver.settings = settings::of_container(&delivery);
        }
        let settings = resolver
            .settings
            .only(|option| !gives_address(option, disabled));
        let mut installation = kind.adapter().inspect(&resolver);
        let control = Control::new(node, resolver);
        if control.resolver.container.is_some() {
            installation.version = dnsmasq_version(control.address).await;
        }

        let records = cluster::records().await?;
        let records = Vec::from_iter(records.iter().map(|row| &row.fields));
        let mut read = settings.paths_of(PathOption::ServersFile);
        let has_routes = read.any(|path| port.servers_file.iter().any(|(ours, _)| ours == path));
        let owner = Owner::of_resolver(&node.config.name);
        let changes = Changes::of(&settings, &records, Some(&owner), has_routes);
        if changes.is_empty() {
            return Ok(None);
        }
        if !changes.added.is_empty() && !installation.knows_wildcards() {
            return Err(manual("dnsmasq is not known to have version 2.86 or later"));
        }

        // An unused exemption is worth no restart of its own.
        let before = Additions::read(&node.path)?;
        let zones = Vec::from_iter(port.zones.iter().cloned());
        let unused = unused_exemptions(&settings, &zones, &records);
        let mut removed = Vec::from_iter(unused.iter().map(exemption));
        removed.retain(|line| before.has_line(line));
        removed.extend(changes.removed.iter().map(ToString::to_string));
        let mut added = Vec::from_iter(changes.exempted.iter().map(exemption));
        added.extend(changes.added.iter().map(ToString::to_string));
        let edit = LineEdit { added, removed };
        Self::new(before, edit, changes.is_urgent(), &control, &installation).map(Some)
    }

    fn new(
        before: Additions,
        edit: LineEdit,
        is_urgent: bool,
        control: &Control,
        installation: &Installation,
    ) -> Result<Self, Failure> {
        let mut without_engine = None;
        if control.lacks_engine() {
            let mut lines = installation.pihole_lines.iter();
            if !lines.any(|lines| !lines.is_locked()) {
                return Err(manual("only you can restart the container of the resolver"));
            }
            without_engine = control.resolver.container_table().cloned();
        }

        let store = installation.store(&control.resolver);
        let removed = edit.removed.iter().cloned();
        let removed = removed.map(|line| Step::RemoveLine {
            setting: store,
            line,
        });
        let added = edit.added.iter().cloned();
        let added = added.map(|line| Step::Line { line, why: "" });
        let after = before.with(&Vec::from_iter(removed.chain(added)), store);
        let mut shared = None;
        if let Some(store) = after.shared_store(store, &before)? {
            let effective = store.effective(edit.clone())?;
            shared = Some((store, effective));
        }

        // A restart that changes nothing would be repeated for ever.
        let has_effect = match &shared {
            Some((_, effective)) => !effective.is_empty(),
            None => after != before,
        };
        if !installation.takes_lines || !has_effect {
            let place = store.place();
            return Err(manual(&format!("no edit of {place} corrects them")));
        }
        Ok(Self {
            before,
            after,
            store,
            edit,
            shared,
            without_engine,
            is_urgent,
        })
    }

    /// As [`Changes::is_urgent`].
    pub(crate) const fn is_urgent(&self) -> bool {
        self.is_urgent
    }

    /// Whether it edits the file that has the entries, and so must come after a transaction on that file. Otherwise it comes
    /// first, because Pi-hole restarts itself for an edit of its entries.
    pub(crate) fn follows_entries(&self) -> bool {
        self.store == LineStore::Uci
    }

    /// Writes the lines and their records. After a failure, the caller takes them back.
    pub(crate) fn write(&self) -> Result<(), Failure> {
        self.after.replace(&self.before, self.shared.as_slice())?;
        self.restart_without_engine()
    }

    /// Restores what [`Self::write`] has changed.
    pub(crate) fn take_back(&self) -> Result<(), Failure> {
        let reversed = self
            .shared
            .as_ref()
            .map(|(store, edit)| (store.clone(), edit.reversed()));
        self.before.replace(&self.after, reversed.as_slice())?;
        self.restart_without_engine()
    }

    /// The restart of the job is only a signal there.
    fn restart_without_engine(&self) -> Result<(), Failure> {
        self.without_engine
            .as_ref()
            .map_or(Ok(()), restart_by_comment)
    }
}

impl fmt::Display for Renewal {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let removed = self
            .edit
            .removed
            .iter()
            .map(|line| format!("remove {line}"));
        let added = self.edit.added.iter().map(|line| format!("add {line}"));
        let changes = Vec::from_iter(removed.chain(added)).join(", ");
        write!(out, "{}: {changes}", self.store.place())
    }
}

fn manual(why: &str) -> Failure {
    let message = format!("the lines for wildcards are outdated, and {why}");
    Failure::of(reasons::RESOLVER_MANUAL, message)
}

/// Whether `option` is an `address=` line of the user for one of the `domains`.
fn gives_address(option: &Directive, domains: &[Hostname]) -> bool {
    let Value::Rule(rule) = option.value() else {
        return false;
    };
    let is_listed = |domain: String| domains.iter().any(|listed| listed.as_str() == domain);
    matches!(rule.target, Target::Address(_)) && rule.domains().any(is_listed)
}
