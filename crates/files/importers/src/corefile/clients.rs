//! Which lines of a Corefile hold for all clients, in spite of `view` and `bind`.
//!
//! A block with `view` is for some clients. One with `bind` is for all if no block with names listens on another address.
//! A line that all blocks with `bind` have is for all, too. A snippet has the clients of the blocks that import it.

use hosts::sort;
use std::collections::{BTreeMap, BTreeSet};

use super::blocks::{Block, Directive};

pub(super) struct Clients<'a> {
    /// Those of each block.
    reach: Vec<Reach>,
    /// The lines that each group has.
    common: BTreeSet<&'a [&'a str]>,
}

#[derive(Copy, Clone, PartialEq, Eq)]
enum Reach {
    All,
    /// The number of a group: the blocks that listen on the same addresses.
    Group(usize),
    Some,
}

/// What a block says itself, or by the snippets that it imports.
struct Scope<'a> {
    has_view: bool,
    has_names: bool,
    /// The arguments of `bind`, and the snippets that have some.
    addresses: BTreeSet<&'a str>,
}

impl<'a> Scope<'a> {
    fn of(block: &Block<'a>, snippets: &BTreeMap<&str, Self>) -> Self {
        let has = |name| block.uses(name).next().is_some();
        let mut scope = Self {
            has_view: has("view"),
            has_names: has("hosts") || has("template"),
            addresses: block.uses("bind").flatten().copied().collect(),
        };
        for &name in block.uses("import").flatten() {
            if let Some(snippet) = snippets.get(name) {
                scope.has_view |= snippet.has_view;
                scope.has_names |= snippet.has_names;
                let is_bound = !snippet.addresses.is_empty();
                scope.addresses.extend(is_bound.then_some(name));
            }
        }
        scope
    }
}

impl<'a> Clients<'a> {
    pub(super) fn of(blocks: &'a [Block<'a>]) -> Self {
        let snippets = blocks
            .iter()
            .filter_map(|block| Some((block.snippet()?, Scope::of(block, &BTreeMap::new()))));
        let snippets = sort::map(snippets);
        let scopes: Vec<_> = blocks
            .iter()
            .map(|block| Scope::of(block, &snippets))
            .collect();
        let mut groups = BTreeMap::new();
        for (block, scope) in blocks.iter().zip(&scopes) {
            if scope.has_names && !scope.has_view && block.snippet().is_none() {
                let number = groups.len();
                groups.entry(&scope.addresses).or_insert(number);
            }
        }
        let addresses = sort::set(groups.keys().copied().flatten());
        let has_unbound = groups.keys().any(|group| group.is_empty());
        let reach = scopes
            .iter()
            .map(|scope| match groups.get(&scope.addresses) {
                _ if scope.has_view => Reach::Some,
                Some(&group)
                    if !scope.addresses.is_empty()
                        && (has_unbound || scope.addresses.len() < addresses.len()) =>
                {
                    Reach::Group(group)
                }
                _ => Reach::All,
            });
        let reach: Vec<_> = reach.collect();
        let mut groups_of = BTreeMap::<_, BTreeSet<_>>::new();
        for (block, reach) in blocks.iter().zip(&reach) {
            if let Reach::Group(group) = reach {
                // The first line of a template says nothing about its answers.
                let imports = block.plugins.iter().map(|plugin| &plugin.head);
                let imports = imports.filter(|head| head.words.first() == Some(&"import"));
                for line in imports.chain(block.plugins.iter().flat_map(|plugin| &plugin.body)) {
                    groups_of
                        .entry(line.words.as_slice())
                        .or_default()
                        .insert(*group);
                }
            }
        }
        groups_of.retain(|_, having| having.len() == groups.len());
        let common = groups_of.into_keys().collect();
        let mut clients = Self { reach, common };
        clients.add_snippets(blocks);
        clients
    }

    fn add_snippets(&mut self, blocks: &[Block<'_>]) {
        let mut is_for_all = BTreeMap::<_, bool>::new();
        for (index, block) in blocks.iter().enumerate() {
            for plugin in &block.plugins {
                if let ["import", name, ..] = plugin.head.words.as_slice() {
                    *is_for_all.entry(*name).or_default() |= self.are_all(index, &plugin.head);
                }
            }
        }
        for (block, reach) in blocks.iter().zip(&mut self.reach) {
            if block.snippet().and_then(|name| is_for_all.get(name)) == Some(&false) {
                *reach = Reach::Some;
            }
        }
    }

    /// Whether a line of the block with this index holds for all clients.
    pub(super) fn are_all(&self, block: usize, line: &Directive<'_>) -> bool {
        match self.reach.get(block) {
            Some(Reach::All) => true,
            Some(Reach::Group(_)) => self.common.contains(line.words.as_slice()),
            Some(Reach::Some) | None => false,
        }
    }
}
