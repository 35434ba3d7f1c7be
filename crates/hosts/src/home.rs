//! Where a row is edited. Tags store that, and only this module knows their spellings (ADR 86).

use crate::host::HostFields;
use crate::owner::{FollowedFrom, Owner};
use crate::trust::KeyName;
use crate::value::{Tag, Tags};

/// The writer that maintains a row.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Home<'a> {
    /// People edit it by command or in the web UI.
    Cluster,
    /// The file of `apply` with this owner.
    File(&'a str),
    /// The entries of a followed resolver.
    Resolver(FollowedFrom<'a>),
    /// The DNS key with this name.
    DnsKey(&'a str),
    /// It has the address of the node with this name (ADR 75).
    Machine(&'a str),
}

impl Home<'_> {
    /// A search term that finds all hosts of resolvers, and few others.
    pub const SEARCH_FOR_RESOLVERS: &'static str = RESOLVER_PREFIX;

    /// A search term that finds all hosts of machines, and few others.
    pub const SEARCH_FOR_MACHINES: &'static str = MACHINE_PREFIX;
}

impl HostFields {
    /// Its home. Among several tags, that of an [`Owner`] decides.
    pub fn home(&self) -> Home<'_> {
        let owner = self.tags.iter().find(|tag| tag.owner().is_some());
        let mut tags = owner.into_iter().chain(self.tags.iter());
        tags.find_map(Tag::home).unwrap_or(Home::Cluster)
    }

    /// The name of the [`Owner`] in its tags.
    pub fn applied_by(&self) -> Option<&str> {
        self.tags.iter().find_map(Tag::owner)
    }

    /// Whether it has the tag of `owner`.
    pub fn is_owned_by(&self, owner: &Owner) -> bool {
        self.applied_by() == Some(owner.as_str())
    }

    /// The resolver whose entries it follows, if any.
    pub fn followed_from(&self) -> Option<FollowedFrom<'_>> {
        match self.home() {
            Home::Resolver(source) => Some(source),
            _ => None,
        }
    }

    /// Whether it follows a resolver that disables its entries after an edit elsewhere.
    pub fn is_movable(&self) -> bool {
        self.followed_from().is_some() && self.tags.iter().any(Tag::is_movable)
    }

    /// The tags of the resolvers in which its name was typed, too. They inherit it from its home.
    pub fn also_in(&self) -> impl Iterator<Item = &Tag> {
        self.tags.iter().filter(|tag| tag.also_in().is_some())
    }

    /// Whether it has [`Owner::also_tag`].
    pub fn is_also_in(&self, owner: &Owner) -> bool {
        self.tags
            .iter()
            .any(|tag| tag.also_in() == Some(owner.as_str()))
    }

    /// Its tags without those that an [`Owner`] has set.
    pub fn tags_without_owner(&self) -> Tags {
        let mut tags = self.tags.as_slice().to_vec();
        tags.retain(|tag| tag.owner().is_none() && !tag.marks_following());
        Tags::new(tags).expect("the list has not grown")
    }
}

impl Tag {
    /// The home that it gives a row; `None` for any other tag.
    pub fn home(&self) -> Option<Home<'_>> {
        if let Some(owner) = self.owner() {
            return Some(home_of_owner(owner));
        }
        if let Some(key) = self.as_str().strip_prefix(KEY_PREFIX) {
            return Some(Home::DnsKey(key));
        }
        self.as_str()
            .strip_prefix(MACHINE_PREFIX)
            .map(Home::Machine)
    }

    /// The name of the [`Owner`] that it stands for: a file or a resolver.
    pub fn owner(&self) -> Option<&str> {
        self.as_str().strip_prefix(OWNER_PREFIX)
    }

    /// The name of the [`Owner`] whose [`Owner::also_tag`] it is.
    pub fn also_in(&self) -> Option<&str> {
        self.as_str().strip_prefix(ALSO_PREFIX)
    }

    /// The tag of a row that [`HostFields::is_movable`].
    pub fn movable() -> Self {
        Self::parse(MOVABLE).expect("it is short and plain")
    }

    /// Whether it is [`Self::movable`].
    pub fn is_movable(&self) -> bool {
        self.as_str() == MOVABLE
    }

    /// Whether it marks a followed row. People see the home of that row instead.
    pub fn marks_following(&self) -> bool {
        self.is_movable()
            || self.also_in().is_some()
            || matches!(self.home(), Some(Home::Resolver(_)))
    }

    /// The tag of the host with the address of `node`; `None` if that name does not fit into a tag.
    pub fn of_machine(node: &str) -> Option<Self> {
        Self::parse(&format!("{MACHINE_PREFIX}{node}")).ok()
    }

    /// Whether it is a claim: the tag by which a migration of a version up to 0.10 has marked a row that several resolvers had.
    pub fn is_claim(&self) -> bool {
        self.as_str().starts_with(CLAIM_PREFIX)
    }
}

fn home_of_owner(owner: &str) -> Home<'_> {
    if let Some(router) = owner.strip_prefix(ROUTER_PREFIX) {
        return Home::Resolver(FollowedFrom::Router(router));
    }
    match owner.strip_prefix(RESOLVER_PREFIX) {
        Some(node) => Home::Resolver(FollowedFrom::Node(node)),
        None => Home::File(owner),
    }
}

impl Owner {
    /// The tag of its rows.
    pub fn tag(&self) -> Tag {
        Tag::parse(&format!("{OWNER_PREFIX}{self}")).expect("an owner fits into a tag")
    }

    /// The tag of the rows that were typed in this resolver, and live in another one.
    pub fn also_tag(&self) -> Tag {
        Tag::parse(&format!("{ALSO_PREFIX}{self}")).expect("an owner fits into a tag")
    }

    /// The owner of the rows that follow the resolver beside this node: `resolver=NAME`.
    pub fn of_resolver(node: &str) -> Self {
        Self::of_machine(RESOLVER_PREFIX, node)
    }

    /// The same for a router with a copy: `resolver=router.NAME`. A node can have the name of a router.
    pub fn of_router(router: &str) -> Self {
        Self::of_machine(ROUTER_PREFIX, router)
    }
}

impl KeyName {
    /// The tag of the rows that it owns: `tsig:k8s.lan`.
    pub fn tag(&self) -> Tag {
        Tag::parse(&format!("{KEY_PREFIX}{self}")).expect("the name is short enough for a tag")
    }
}

/// Users already have tags such as `owner:alice`, which must not permit a deletion.
const OWNER_PREFIX: &str = "applied-by:";

/// No owner of `apply` can have `=`, so no applied row counts as followed.
const RESOLVER_PREFIX: &str = "resolver=";

const ROUTER_PREFIX: &str = "resolver=router.";
/// It is no longer than [`OWNER_PREFIX`].
const ALSO_PREFIX: &str = "typed-in:";

const MOVABLE: &str = "resolver:movable";
const KEY_PREFIX: &str = "tsig:";
const MACHINE_PREFIX: &str = "address-of-node:";
const CLAIM_PREFIX: &str = "migrated-";

#[cfg(test)]
mod tests {
    use super::*;
    use crate::value::{Address, Hostname};

    #[test]
    fn stored_tags_give_the_home_and_an_owner_comes_first() {
        for (tags, home) in [
            ("owner:alice migrated-attic-7", Home::Cluster),
            ("applied-by:git", Home::File("git")),
            ("tsig:k8s.lan", Home::DnsKey("k8s.lan")),
            ("address-of-node:attic", Home::Machine("attic")),
            ("address-of-node:attic applied-by:git", Home::File("git")),
            (
                "applied-by:resolver=attic",
                Home::Resolver(FollowedFrom::Node("attic")),
            ),
            (
                "applied-by:resolver=router.hall",
                Home::Resolver(FollowedFrom::Router("hall")),
            ),
        ] {
            let address = Address::parse("10.0.0.7").unwrap();
            let mut row = HostFields::new(address, Hostname::parse("nas.lan").unwrap());
            let parsed = tags.split(' ').map(|tag| Tag::parse(tag).unwrap());
            row.tags = Tags::new(parsed.collect()).unwrap();
            assert_eq!(row.home(), home, "{tags}");
        }
    }
}
