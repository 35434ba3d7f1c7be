//! What the owner does at a resolver, the names for that, and the notation.

use std::fmt;

use crate::household::steps::{Gate, Name, Place, Shape, Step, letter};

/// A resolver with a file that the owner edits.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Source {
    Node(Place),
    Router(Gate),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Act {
    /// Adds an entry with new data.
    Type(Name),
    Change(Name),
    Delete(Name),
    /// Adds the entry as this file has last had it.
    Retype(Name),
    /// Copies the file to all other followed resolvers; with a name, after a change of that entry.
    Deploy(Option<Name>),
    /// Puts the file back as it was before its last edit.
    Revert,
    /// Puts the file back that a replacement or a reset has taken.
    Restore,
    /// Restores a router's backup, which lacks the entries of its last edit.
    LoadBackup,
    /// Deploys the disabled entries once more, and then deletes them.
    Redeploy,
    /// `dns follow`.
    Follow,
    /// The same with `--entries follow`.
    Allow,
    /// `dns follow --off`.
    Unfollow,
}

/// The second name begins like the first machine.
pub(super) const HOSTS: [Name; 2] = ["cam.lan", "a1.proxy.lan"];
pub(super) const WILDCARD: Name = "*.dev.lan";
pub(super) const CNAME: Name = "files.lan";
pub(crate) const LEASE: Name = "phone.lan";
pub(super) const NAMES: [Name; 5] = [HOSTS[0], HOSTS[1], WILDCARD, CNAME, LEASE];

/// All steps with these names.
pub(crate) fn steps() -> Vec<Step> {
    use Act::*;
    let mut acts = vec![Revert, Restore, Follow, Unfollow];
    acts.extend([Deploy(None), Redeploy, Allow, LoadBackup]);
    for name in NAMES {
        acts.extend([Type, Change, Delete, Retype].map(|act| act(name)));
        acts.push(Deploy(Some(name)));
    }

    let mut steps = Vec::from(NAMES.map(Step::Withdraw));
    steps.extend([HOSTS[0], HOSTS[1], WILDCARD, LEASE].map(Step::Edit));
    for source in (0..3).map(Source::Node).chain((0..2).map(Source::Router)) {
        steps.extend(acts.iter().map(|&act| Step::On(source, act)));
    }
    steps
}

/// The kind of one of these names.
pub(crate) fn kind_of(name: &str) -> Option<&'static str> {
    match name {
        WILDCARD => Some("wildcard"),
        CNAME => Some("cname"),
        LEASE => Some("lease"),
        _ if HOSTS.contains(&name) => Some("host"),
        _ => None,
    }
}

/// Whether a row of the cluster comes from an entry. That of a wildcard also gives its domain an address.
pub(crate) fn is_typed(name: &str) -> bool {
    NAMES.iter().any(|typed| name.ends_with(stem(typed)))
}

/// A name without the star of a wildcard.
pub(super) fn stem(name: Name) -> &'static str {
    name.trim_start_matches("*.")
}

impl Source {
    pub(super) fn all(shape: Shape) -> impl Iterator<Item = Self> {
        let gates = if shape == Shape::Routers { 0..2 } else { 0..0 };
        gates
            .map(Self::Router)
            .chain(shape.places().map(Self::Node))
    }

    /// The box whose node follows it.
    pub(super) fn place(self) -> Place {
        match self {
            Self::Node(place) => place,
            Self::Router(_) => 0,
        }
    }
}

impl fmt::Display for Source {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match *self {
            Self::Node(place) => write!(f, "{}", letter(place)),
            Self::Router(gate) => write!(f, "router{}", gate + 1),
        }
    }
}

impl fmt::Display for Act {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match *self {
            Self::Type(name) => write!(f, "type {name}"),
            Self::Change(name) => write!(f, "change {name}"),
            Self::Delete(name) => write!(f, "delete {name}"),
            Self::Retype(name) => write!(f, "retype {name}"),
            Self::Deploy(Some(name)) => write!(f, "deploy {name}"),
            Self::Deploy(None) => f.write_str("deploy"),
            Self::Revert => f.write_str("revert"),
            Self::Restore => f.write_str("restore"),
            Self::LoadBackup => f.write_str("load-backup"),
            Self::Redeploy => f.write_str("redeploy"),
            Self::Follow => f.write_str("follow"),
            Self::Allow => f.write_str("allow"),
            Self::Unfollow => f.write_str("unfollow"),
        }
    }
}
