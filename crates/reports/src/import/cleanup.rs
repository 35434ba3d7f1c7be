//! The end of an import from another program: what to delete there, and what to keep.

use super::{Imported, Imports};
use hosts::{Address, WarningCode};
use importers::{Content, Means, Needed};
use serde::Serialize;

/// What the user should do with the imported file. An old entry would keep its address after a change in the cluster.
#[derive(Serialize, Clone, PartialEq, Eq, Debug, utoipa::ToSchema)]
pub struct Cleanup {
    /// The lines whose entries the cluster has whole. All other lines must stay.
    pub delete_lines: Vec<u32>,
    /// For OpenWrt and Pi-hole: the shell commands that delete those entries.
    pub commands: Vec<String>,
    /// The lines that reserve the address of a node's machine.
    pub node_lines: Vec<u32>,
    /// The steps in words, without the commands.
    pub steps: Vec<String>,
}

/// The first step before a deletion. The command does not know whose file it has read.
const CHECK_FIRST: &str = "The old entries would hide later changes from devices. Before you delete them, check that `router-hosts \
    status`\nlists their resolver or router; if not, run `router-hosts dns connect --apply` or `router-hosts router add`.";

const REPLACE_FALLBACKS: &str = "Do not delete `address=/DOMAIN/IP` yourself: it answers while router-hosts is stopped. But it would also answer\n\
    a name that you rename or delete. To keep it up to date, run `router-hosts dns follow` on its machine, or with `--router NAME`.";

const ADD_FALLBACKS: &str = "If the resolver is that of a node, run `router-hosts dns connect --apply` there after the deletion below.\n\
    Until then, the deleted wildcards resolve only while router-hosts runs.";

const NOT_COMPARED: &str = "The resolver's earlier answers are not compared. For a node's resolver or a router with a copy,\n\
    `router-hosts dns follow` takes the entries where they are, and needs none of the following steps.";

const SHARE_REWRITES: &str = "To keep its DNS rewrites equal to the names of the cluster, run `router-hosts dns follow` on its machine.\n\
    If that machine has no node, add `--url` with the address of its web UI, and run the command on a node.";

impl Imported {
    /// Adds what to delete in the file `name`, whose bytes are `original`. `nodes` are the addresses of the nodes' machines;
    /// `None` if they are unknown. `copy_lacks_records`: a router may have a copy without the records.
    #[must_use]
    pub fn with_cleanup(
        mut self,
        name: &str,
        content: &Content,
        original: &[u8],
        nodes: Option<&[Address]>,
        copy_lacks_records: bool,
    ) -> Self {
        let Imports::Done(done) = &self.at else {
            return self;
        };
        let name = if name == "-" { "the file" } else { name };
        let needed = Needed {
            addresses: nodes.unwrap_or_default(),
            reservations: nodes.is_none() || self.has_other_macs(),
            records: copy_lacks_records
                || self
                    .warnings
                    .iter()
                    .any(|it| it.warning_code() == WarningCode::UnknownTarget)
                || done
                    .resolver_warnings
                    .iter()
                    .any(|warning| warning.lacks_way() || warning.is_not_compared()),
        };
        self.cleanup =
            content
                .cleanup(original, needed)
                .map(|found| match self.obstacle_to_cleanup() {
                    Some(obstacle) if found.means != Means::Sharing => Cleanup {
                        delete_lines: Vec::new(),
                        commands: Vec::new(),
                        node_lines: found.for_nodes,
                        steps: vec![format!(
                            "Delete nothing in {name} yet: {obstacle}, and import the file again."
                        )],
                    },
                    _ => Cleanup::new(
                        name,
                        found,
                        needed,
                        self.content.reservations.read > 0,
                        copy_lacks_records,
                    ),
                });
        self
    }

    /// Why all old entries must stay, with the next step.
    pub fn obstacle_to_cleanup(&self) -> Option<&'static str> {
        if matches!(&self.at, Imports::Done(done) if done.staged_in.is_some()) {
            return Some("its names are only in an edit session. Finish the session");
        }
        let outside = [WarningCode::OutsideRouter, WarningCode::OutsideZones];
        if self
            .warnings
            .iter()
            .any(|it| outside.contains(&it.warning_code()))
        {
            return Some(
                "a resolver does not get all its names. Follow the warning about that resolver",
            );
        }
        if self.content.invalid.iter().any(super::is_clash) {
            return Some("some of its lines clash with other names. Correct the listed lines");
        }
        (self.left_out_total > 0).then_some("some of its lines differ from the existing hosts. Make them agree, as with `--conflict replace`")
    }
}

impl Cleanup {
    fn new(
        name: &str,
        found: importers::Cleanup,
        needed: Needed<'_>,
        has_reservations: bool,
        copy_lacks_records: bool,
    ) -> Self {
        let mut steps = Vec::new();
        if !found.for_nodes.is_empty() {
            steps.push(format!(
                "Keep {}: the machine of a node needs its reservation before the cluster runs.",
                lines(&found.for_nodes)
            ));
        }
        if has_reservations && needed.reservations {
            steps.push("Keep the reservations: it is not certain that the cluster can replace each of them.".to_owned());
        }
        if found.means == Means::Sharing {
            steps.push("Delete nothing in AdGuard Home.".to_owned());
        } else if copy_lacks_records {
            steps.push("If the file is that of the router, keep its wildcards and other records: its copy does not get them now. See `router-hosts status`.".to_owned());
        } else if needed.records {
            steps.push(
                "Keep the wildcards and other records for now. Follow the warnings about them, and import the file again."
                    .to_owned(),
            );
        } else if found.has_fallbacks {
            steps.push(REPLACE_FALLBACKS.to_owned());
        }
        if !found.lines.is_empty() {
            steps.push(NOT_COMPARED.to_owned());
        }
        if found.deletes_wildcards {
            steps.push(ADD_FALLBACKS.to_owned());
        }
        let mut commands = Vec::new();
        steps.push(match found.means {
            Means::Lines if !found.lines.is_empty() => format!(
                "{CHECK_FIRST}\nThen delete {} of {name}, and restart the resolver. Keep all other lines.",
                lines(&found.lines)
            ),
            Means::Commands(all) if !all.is_empty() => {
                commands = all;
                format!(
                    "{CHECK_FIRST}\nThen run these commands on the resolver's machine, for a container after `docker exec NAME`.\n\
                     They delete only the imported entries, unless the settings have changed since this file was saved:"
                )
            }
            Means::Lines | Means::Commands(_) if found.has_fallbacks => format!("Delete nothing in {name} yourself."),
            Means::Lines | Means::Commands(_) => format!("Keep all of {name}: the cluster replaces no whole entry."),
            Means::Sharing => SHARE_REWRITES.to_owned(),
            Means::Settings => format!(
                "{CHECK_FIRST}\nThen delete the imported {} in its settings. Keep the entries that the import has left out{}.",
                if needed.records { "hosts" } else { "names" },
                if has_reservations { ", and the reservations unless its DHCP server is dnsmasq or Pi-hole" } else { "" }
            ),
        });
        Self {
            delete_lines: found.lines,
            commands,
            node_lines: found.for_nodes,
            steps,
        }
    }

    pub(super) fn text(&self) -> String {
        let commands = self.commands.iter().map(|command| format!("  {command}\n"));
        self.steps
            .iter()
            .map(|step| format!("{step}\n"))
            .chain(commands)
            .collect()
    }
}

/// As in `lines 3-5, 9`.
pub(super) fn lines(numbers: &[u32]) -> String {
    let runs = numbers
        .chunk_by(|one, next| one + 1 == *next)
        .map(|run| match run {
            [first, .., last] => format!("{first}-{last}"),
            _ => String::from_iter(run.iter().map(u32::to_string)),
        });
    let noun = if numbers.len() == 1 { "line" } else { "lines" };
    format!("{noun} {}", Vec::from_iter(runs).join(", "))
}
