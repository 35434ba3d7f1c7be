//! Makes the derived lines of a connected dnsmasq and the zones of Unbound current, for the job (ADR 79).
//!
//! The lines have validated names and addresses, and no other text. They are additions like those of `dns connect`, so
//! each disconnection removes them. The job checks the settings and restarts the resolver.

mod reversal;
mod zones;

pub(crate) use reversal::Reversal;

use super::additions::Additions;
use super::container::dnsmasq_version;
use super::control::Control;
use super::facts::{Installation, cluster};
use super::find::Resolver;
use super::line_store::{LineEdit, LineStore};
use super::step::Step;
use super::{Kind, not_found, settings};
use crate::system::own_node::OwnNode;
use dns::Zone;
use dns::derived_lines::{
    Changes, exemption, missing_trust_anchors, trust_anchor, unused_exemptions,
};
use dns::local_domain;
use dns::ways::private_zone_for;
use dnsmasq::{Directive, PathOption, Target, Value};
use hosts::{Hostname, Owner, RecordName};
use reports::failure::{Failure, reasons};

/// An edit of the lines.
pub(crate) struct Renewal {
    before: Additions,
    after: Additions,
    pub(crate) reversal: Reversal,
    /// The place and its changes, for the log.
    pub(crate) summary: String,
    /// Whether answers are wrong until then, also while the node runs.
    pub(crate) is_urgent: bool,
}

impl Renewal {
    /// `None` if there is nothing to renew. The caller is about to disable the user's `address=` lines for the `disabled`
    /// domains. The `unreached` names have no way to the resolver. `left` gets the private domains whose trust anchor or
    /// zone it does not add.
    ///
    /// # Errors
    /// The records are unknown, the resolver does not run, or only the user can make the change.
    pub(crate) async fn find(
        node: &OwnNode,
        disabled: &[Hostname],
        unreached: &[RecordName],
        left: &mut Vec<Zone>,
    ) -> Result<Option<Self>, Failure> {
        let resolver = Resolver::find(Kind::connected(&node.config)).ok_or_else(not_found)?;
        if resolver.kind == Kind::Unbound {
            return Box::pin(zones::renewal(node, resolver, unreached, left)).await;
        }
        left.extend(unreached.iter().filter_map(private_zone_for));
        Self::of_dnsmasq(node, resolver, disabled, left).await
    }

    async fn of_dnsmasq(
        node: &OwnNode,
        mut resolver: Resolver,
        disabled: &[Hostname],
        left: &mut Vec<Zone>,
    ) -> Result<Option<Self>, Failure> {
        let Some(port) = &node.config.dns else {
            return Ok(None);
        };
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
        let zones = Vec::from_iter(port.zones.iter().cloned());
        let mut anchored = missing_trust_anchors(&settings, &zones, &records);
        let store = installation.store(&control.resolver);
        let takes_anchor = |domain: &Zone| store.takes(&trust_anchor(domain));
        if !installation.validates_records() || !anchored.iter().all(takes_anchor) {
            left.append(&mut anchored);
        }
        if changes.is_empty() && anchored.is_empty() {
            return Ok(None);
        }
        if !changes.added.is_empty() && !installation.knows_wildcards() {
            return Err(manual("dnsmasq is not known to have version 2.86 or later"));
        }

        // An unused exemption is worth no restart of its own.
        let before = Additions::read(&node.path)?;
        let unused = unused_exemptions(&settings, &zones, &records);
        let mut removed = Vec::from_iter(unused.iter().map(exemption));
        removed.retain(|line| before.has_line(line));
        removed.extend(changes.removed.iter().map(ToString::to_string));
        for domain in &changes.hiding {
            removed.push(local_domain::added::line(domain));
        }
        let mut added = Vec::from_iter(changes.exempted.iter().map(exemption));
        added.extend(changes.added.iter().map(ToString::to_string));
        added.extend(anchored.iter().map(trust_anchor));
        let edit = LineEdit { added, removed };
        let is_urgent = changes.is_urgent() || !anchored.is_empty();
        Self::new(before, &edit, is_urgent, &control, &installation).map(Some)
    }

    fn new(
        before: Additions,
        edit: &LineEdit,
        is_urgent: bool,
        control: &Control,
        installation: &Installation,
    ) -> Result<Self, Failure> {
        if control.lacks_engine() {
            let mut lines = installation.pihole_lines.iter();
            if !lines.any(|lines| !lines.is_locked()) {
                return Err(manual("only you can restart the container of the resolver"));
            }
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
        let mut shared_edit = None;
        if let Some(store) = after.shared_store(store, &before)? {
            shared_edit = Some(store.effective(edit.clone())?);
        }

        // A restart that changes nothing would be repeated for ever.
        let has_effect = match &shared_edit {
            Some(effective) => !effective.is_empty(),
            None => after != before,
        };
        if !installation.takes_lines || !has_effect {
            let place = store.place();
            return Err(manual(&format!("no edit of {place} corrects them")));
        }
        Ok(Self {
            reversal: Reversal {
                before: before.saved(),
                after: after.saved(),
                store,
                shared_edit: shared_edit.unwrap_or_default(),
                lacks_engine: control.lacks_engine(),
                restarts_node: false,
            },
            before,
            after,
            summary: summary(store, edit),
            is_urgent,
        })
    }

    /// Whether it edits the file that has the entries, and so must come after a transaction on that file. Otherwise it comes
    /// first, because Pi-hole restarts itself for an edit of its entries.
    pub(crate) fn follows_entries(&self) -> bool {
        self.reversal.store == LineStore::Uci
    }

    /// Writes the lines and their records. After a failure, the caller takes them back.
    pub(crate) fn write(&self) -> Result<(), Failure> {
        let reversal = &self.reversal;
        let store = self.after.shared_store(reversal.store, &self.before)?;
        let shared = store.map(|store| (store, reversal.shared_edit.clone()));
        self.after
            .replace_settings(&self.before, shared.as_slice())?;
        reversal.restart_without_engine(&self.after)
    }
}

fn summary(store: LineStore, edit: &LineEdit) -> String {
    let removed = edit.removed.iter().map(|line| format!("remove {line}"));
    let added = edit.added.iter().map(|line| format!("add {line}"));
    let changes = Vec::from_iter(removed.chain(added)).join(", ");
    format!("{}: {changes}", store.place())
}

fn manual(why: &str) -> Failure {
    let message = format!("the lines for records are outdated, and {why}");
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
