//! Makes the patch of an update from its flags.

use crate::args::host::{Fields, Remark};
use hosts::{Aliases, Host, HostPatch, Hostname, Tag, Tags};
use reports::failure::Failure;
use std::fmt::Display;

/// The requested update: new fields, and edits of the lists, which need the current host.
pub(super) struct Patch {
    pub(super) fields: HostPatch,
    aliases: ListEdit<Hostname>,
    tags: ListEdit<Tag>,
}

impl Patch {
    pub(super) fn of(fields: Fields) -> Result<Self, Failure> {
        let Fields {
            ip,
            hostname,
            add_alias,
            remove_alias,
            alias,
            clear_aliases,
            add_tag,
            remove_tag,
            tag,
            clear_tags,
            comment,
            site,
            clear_site,
            ttl,
            clear_ttl,
            expires,
            clear_expires,
            mac,
            clear_mac,
            enable,
            disable,
        } = fields;
        let fields = HostPatch {
            address: ip,
            hostname,
            aliases: (clear_aliases || !alias.is_empty())
                .then(|| aliases(alias))
                .transpose()?,
            tags: (clear_tags || !tag.is_empty())
                .then(|| tags(tag))
                .transpose()?,
            comment: comment.map(|Remark(comment)| comment),
            enabled: (enable || disable).then_some(enable),
            site: (clear_site || site.is_some()).then_some(site),
            ttl: (clear_ttl || ttl.is_some()).then_some(ttl),
            expires: clear_expires.then_some(None),
            lifetime: expires,
            record: None,
            mac: (clear_mac || mac.is_some()).then_some(mac),
        };
        Ok(Self {
            fields,
            aliases: ListEdit::new("alias", add_alias, remove_alias)?,
            tags: ListEdit::new("tag", add_tag, remove_tag)?,
        })
    }

    /// Whether the result depends on the current aliases or tags.
    pub(super) fn edits_lists(&self) -> bool {
        !self.aliases.is_empty() || !self.tags.is_empty()
    }

    /// Whether the update has `--tag`.
    pub(super) fn replaces_tags(&self) -> bool {
        self.fields
            .tags
            .as_ref()
            .is_some_and(|tags| !tags.is_empty())
    }

    /// The whole patch for this state of the host.
    pub(super) fn for_host(&self, host: &Host) -> Result<HostPatch, Failure> {
        let mut patch = self.fields.clone();
        if !self.aliases.is_empty() {
            // A short alias that the user removes does not come back under the new name.
            let removes_short = host
                .short_alias()
                .is_some_and(|short| self.aliases.remove.contains(short));
            let current = match &patch.aliases {
                None if removes_short => host.aliases.clone(),
                _ => patch.applied_to(host).aliases,
            };
            patch.aliases = Some(aliases(self.aliases.applied_to(current.as_slice()))?);
        }
        if let Some(new) = &self.fields.tags {
            patch.tags = Some(tags(with_owner_tag(new.as_slice(), host))?);
        }
        if !self.tags.is_empty() {
            patch.tags = Some(tags(self.tags.applied_to(&tags_as_typed(host)))?);
        }
        Ok(patch)
    }

    /// Warnings about values to remove that the host does not have: they may be misspelled.
    pub(super) fn absent_in(&self, host: &Host) -> Vec<String> {
        let aliases = self.aliases.absent_in(host.aliases.as_slice());
        let absent = [aliases, self.tags.absent_in(&tags_as_typed(host))].concat();
        let warning = |what| format!("{} has no {what}", host.name());
        absent.iter().map(warning).collect()
    }
}

pub(super) fn aliases(names: Vec<Hostname>) -> Result<Aliases, Failure> {
    Aliases::new(names).map_err(Failure::usage)
}

pub(super) fn tags(tags: Vec<Tag>) -> Result<Tags, Failure> {
    Tags::new(tags).map_err(Failure::usage)
}

/// Adds the `applied-by:` tag of `row` to its `new` tags, unless these name an owner or are empty (`--clear-tags`).
/// A movable row always keeps its home: the tags are hidden, and only the question moves it.
pub(in crate::commands) fn with_owner_tag(new: &[Tag], row: &Host) -> Vec<Tag> {
    let is_owner = |tag: &Tag| tag.owner().is_some();
    let mut tags = new.to_vec();
    if (row.is_movable() || !new.is_empty()) && !new.iter().any(is_owner) {
        let of_home = row
            .tags
            .iter()
            .filter(|tag| is_owner(tag) || tag.is_movable());
        tags.extend(of_home.cloned());
    }
    tags
}

/// The tags in the form of typed ones. An earlier version may have stored a letter and its marks separately.
fn tags_as_typed(host: &Host) -> Vec<Tag> {
    let typed = |tag: &Tag| Tag::parse(tag.as_str()).unwrap_or_else(|_| tag.clone());
    host.tags.iter().map(typed).collect()
}

/// Values to add to a list, and to remove from it.
struct ListEdit<T> {
    /// The word in the flags: `alias` or `tag`.
    what: &'static str,
    add: Vec<T>,
    remove: Vec<T>,
}

impl<T: Clone + PartialEq + Display> ListEdit<T> {
    fn new(what: &'static str, add: Vec<T>, remove: Vec<T>) -> Result<Self, Failure> {
        match add.iter().find(|value| remove.contains(value)) {
            Some(both) => Err(Failure::usage(format!(
                "{both} follows both --add-{what} and --remove-{what}: leave one of them out"
            ))),
            None => Ok(Self { what, add, remove }),
        }
    }

    const fn is_empty(&self) -> bool {
        self.add.is_empty() && self.remove.is_empty()
    }

    /// The new list, which may have repetitions.
    fn applied_to(&self, list: &[T]) -> Vec<T> {
        let kept = list.iter().filter(|value| !self.remove.contains(value));
        kept.chain(&self.add).cloned().collect()
    }

    fn absent_in(&self, list: &[T]) -> Vec<String> {
        let absent = self.remove.iter().filter(|value| !list.contains(value));
        absent
            .map(|value| format!("{} {value}", self.what))
            .collect()
    }
}
