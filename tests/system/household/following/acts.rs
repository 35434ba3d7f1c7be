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
    /// Adds an entry with other data than the name has.
    Type(Name),
    Change(Name),
    /// Saves two changes without a pause.
    ChangeTwice(Name),
    Delete(Name),
    /// Enters the data that this file has had before.
    Retype(Name),
    /// Removes the `#` of the last disabled entry.
    Enable(Name),
    /// Enters the data that the name has.
    Paste(Name),
    /// Moves an entry here from the file in which its name lives.
    PasteAndCut(Name),
    CutAndPaste(Name),
    /// Copies the file to all other followed resolvers; with a name, after a change of that entry.
    Deploy(Option<Name>),
    /// Puts the file back as it was before its last edit.
    Revert,
    /// Puts the file back that a replacement or a reset has taken.
    Restore,
    /// Restores a router's backup, from before its last edit.
    LoadBackup,
    /// Overwrites the file with all that the owner has put into it, so the disabled entries return.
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
/// These are few, so that they recur. No other host and no DHCP pool has one of them.
pub(super) const ADDRESSES: [&str; 4] = ["10.0.0.241", "10.0.0.242", "10.0.0.243", "10.0.0.244"];

/// All steps with these names.
pub(crate) fn steps() -> Vec<Step> {
    use Act::*;
    let mut acts = vec![Revert, Restore, Follow, Unfollow];
    acts.extend([Deploy(None), Redeploy, Allow, LoadBackup]);
    for name in NAMES {
        acts.extend([Type, Change, Delete, Retype, Enable].map(|act| act(name)));
        acts.extend([Paste, PasteAndCut, CutAndPaste].map(|act| act(name)));
        acts.push(Deploy(Some(name)));
    }

    let with_address = [HOSTS[0], HOSTS[1], WILDCARD, LEASE];
    acts.extend(with_address.map(ChangeTwice));
    let mut steps = Vec::from(NAMES.map(Step::Withdraw));
    steps.extend(with_address.map(Step::Edit));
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
            Self::ChangeTwice(name) => write!(f, "change-twice {name}"),
            Self::Enable(name) => write!(f, "enable {name}"),
            Self::Paste(name) => write!(f, "paste {name}"),
            Self::PasteAndCut(name) => write!(f, "paste-and-cut {name}"),
            Self::CutAndPaste(name) => write!(f, "cut-and-paste {name}"),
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
