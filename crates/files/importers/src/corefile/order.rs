//! What the servers of a Corefile use. Each asks `rewrite` and `template` before `hosts`, in any order of its lines.

use std::collections::{BTreeMap, BTreeSet};

use hosts::{Hostname, sort};
use hosts_formats::ParseFault;

use super::blocks::{Block, Plugin};
use super::template::{self, Taken};
use entries::readers::limits::NAMES_MAX;
use entries::readers::records::{Records, WhyLeftOut};
use entries::readers::unreadable;

#[derive(Default)]
pub(super) struct Order<'a> {
    /// The snippets that a server imports, also through others.
    pub(super) imported: BTreeSet<&'a str>,
    /// For a line of `hosts` and a name, why no server answers from it; `None` if one does.
    pub(super) hidden: BTreeMap<(u32, &'a str), Option<WhyLeftOut>>,
}

impl<'a> Order<'a> {
    pub(super) fn of(blocks: &[Block<'a>], file_bytes: usize) -> Result<Self, (u32, ParseFault)> {
        let snippets = sort::map(blocks.iter().filter_map(|it| Some((it.snippet()?, it))));
        let (mut order, mut bytes_left) = (Self::default(), file_bytes + 8 * NAMES_MAX);
        for server in blocks.iter().filter(|it| it.snippet().is_none()) {
            let (mut open, mut plugins, mut seen) =
                (Vec::from_iter(&server.plugins), Vec::new(), BTreeSet::new());
            while let Some(plugin) = open.pop() {
                let lines = plugin.body.iter().chain([&plugin.head]);
                let bytes = lines.map(|it| 1 + it.words.concat().len()).sum();
                let too_many = || unreadable(plugin.head.line, "its snippet is imported too often");
                bytes_left = bytes_left.checked_sub(bytes).ok_or_else(too_many)?;
                match *plugin.head.words.as_slice() {
                    ["import", name, ..] if seen.insert(name) => {
                        open.extend(snippets.get(name).iter().flat_map(|it| &it.plugins))
                    }
                    _ => plugins.push(plugin),
                }
            }
            order.imported.extend(seen);
            order.add_server(server, &plugins);
        }
        Ok(order)
    }

    fn add_server(&mut self, server: &Block<'_>, plugins: &[&Plugin<'a>]) {
        let (mut queries, mut entries) = (<[Taken; 2]>::default(), Vec::new());
        for plugin in plugins {
            match *plugin.head.words.as_slice() {
                ["hosts", ..] => entries.extend(&plugin.body),
                // Only its queries count here.
                ["template", ..] => {
                    template::add(&mut Records::default(), server, plugin, &mut queries)
                }
                ["rewrite", .., "name", "exact", name, _] | ["rewrite", .., "name", name, _] => {
                    queries[0].add_name(name)
                }
                _ => {}
            }
        }
        let zones = Vec::from_iter(
            server
                .zones()
                .take(template::PARTS_MAX + 1)
                .map(template::zone),
        );
        for entry in entries {
            let is_ipv6 = entry.words.first().is_some_and(|it| it.contains(':'));
            let kind = if is_ipv6 { "AAAA" } else { "A" };
            for &word in entry.words.iter().skip(1) {
                let name = Hostname::parse(word).ok();
                let Some(name) = name.filter(|it| template::has_name(&zones, it.as_str())) else {
                    continue;
                };
                let why = match queries
                    .each_ref()
                    .map(|it| it.has(kind, name.as_str(), false))
                {
                    [true, _] => Some(TAKEN),
                    [_, true] => Some(POSSIBLE),
                    _ => None,
                };
                let earlier = self.hidden.entry((entry.line, word)).or_insert(Some(TAKEN));
                *earlier = earlier.take().and(why);
            }
        }
    }
}

const TAKEN: WhyLeftOut = WhyLeftOut::Unused("a `template` or `rewrite` takes its queries");
const POSSIBLE: WhyLeftOut = WhyLeftOut::Doubtful(
    "the pattern of a `template` may match it: if not, import the file without that",
);
