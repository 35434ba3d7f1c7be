//! Makes the missing steps from the [`Facts`]. Nothing in this module or below it reads a file, a socket or a clock.
//!
//! The adapter of the resolver chooses and orders the parts that the modules below provide.

mod container;
mod dhcp;
mod dnsmasq;
mod fallbacks;
mod lines;
mod node;
pub(super) mod port;
mod records;
mod site;
#[cfg(test)]
mod tests;

use super::Connect;
use super::facts::{Facts, Installation, upstream::Upstream};
use super::find::Resolver;
use super::line_store::LineStore;
use super::report::{Connection, ConnectionState};
use super::step::Step;
use ::dnsmasq::Settings;
use dns::Zone;
use hosts::Hostname;
use reports::failure::Failure;
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::ops::Range;

/// The steps for one resolver, and how to check their result.
pub(super) struct Plan {
    pub(super) resolver: Resolver,
    /// Why the command cannot connect it, with the next step. There are no steps then.
    pub(super) obstacle: Option<String>,
    pub(super) steps: Vec<Step>,
    /// The positions of the steps that matter only once the resolver serves DHCP.
    for_later_dhcp: Range<usize>,
    /// Where the lines for dnsmasq go: to the resolver, or to a DHCP server beside it.
    pub(super) store: LineStore,
    /// The domains that the steps keep from the upstream servers of the resolver.
    pub(super) kept_local: Vec<Hostname>,
    /// What the steps do to its upstream servers.
    pub(super) upstream: Upstream,
    /// Whether the steps copy settings that only a new resolver takes from its site.
    pub(super) takes_site_settings: bool,
    /// Whether those settings are unknown, so that the next run must take them.
    pub(super) defers_site: bool,

    /// Where the command asks for a host.
    pub(super) address: SocketAddr,
    /// Whether this machine has no way to that address, although devices may have one.
    pub(super) is_unreachable: bool,
    /// The only zones that the resolver answers; `None` if it gets all hosts.
    pub(super) zones: Option<Vec<Zone>>,
    /// The zones that it must transfer.
    pub(super) transferred: Vec<Zone>,
    /// The query that shows whether it asks the DNS port.
    pub(super) sample: Option<Sample>,

    pub(super) notes: Vec<String>,
    /// Notes that need no step of the user. `init` and `join` show them only with `-v`.
    pub(super) details: Vec<String>,
    /// What the user must do after the steps, because this command cannot give the container its lines.
    pub(super) left_to_user: Option<String>,
    /// What to do if the program at port 53 does not pass on the answers of a dnsmasq behind it.
    pub(super) front: Option<String>,
}

/// A name that only the DNS port has.
pub(super) struct Sample {
    pub(super) name: Hostname,
    /// The resolver that is asked.
    pub(super) address: SocketAddr,
    /// What to do if the resolver lacks the name.
    pub(super) remedy: String,
}

/// A plan that is being made.
pub(crate) struct Planner<'a> {
    pub(super) facts: &'a Facts<'a>,
    pub(super) wanted: &'a Connect,
    pub(super) plan: Plan,
    /// The domains that no step may keep from the upstream servers.
    spared: &'a [Hostname],
    /// The program that gets the lines and the hook: a separate DHCP server, or else the resolver.
    target: &'a Resolver,
    target_installation: &'a Installation,
    /// The settings of that program, with the rules that the steps have added so far.
    settings: Settings,
    /// Whether the servers file will keep all queries for hosts from the upstream servers.
    keeps_hosts_local: bool,
}

impl Plan {
    /// No step keeps one of the `spared` domains from the upstream servers.
    ///
    /// # Errors
    /// The arguments do not fit the resolver or the machine.
    pub(super) fn new(
        facts: &Facts<'_>,
        wanted: &Connect,
        spared: &[Hostname],
    ) -> Result<Self, Failure> {
        Self::by(facts, wanted, spared, |planner| {
            facts.resolver.kind.adapter().plan(planner)?;
            planner.note_missing_source();
            planner.note_lost_rules();
            Ok(())
        })
    }

    /// A plan with only the steps that `add_steps` chooses.
    pub(super) fn by(
        facts: &Facts<'_>,
        wanted: &Connect,
        spared: &[Hostname],
        add_steps: impl FnOnce(&mut Planner<'_>) -> Result<(), Failure>,
    ) -> Result<Self, Failure> {
        let adapter = facts.resolver.kind.adapter();
        let (target, target_installation) = match &facts.dhcp_server {
            Some((server, installation)) => (server, installation),
            None => (&facts.resolver, &facts.installation),
        };
        let store = target_installation.store(target);
        let plan = Self {
            resolver: facts.resolver.clone(),
            obstacle: node::obstacle(facts)
                .or_else(|| adapter.obstacle(facts))
                .or_else(|| container::obstacle(facts)),
            steps: Vec::new(),
            for_later_dhcp: Range::default(),
            store,
            kept_local: Vec::new(),
            upstream: facts.remote.upstream.clone(),
            takes_site_settings: false,
            defers_site: false,
            address: facts.access.address,
            is_unreachable: facts.is_apart() && facts.access.is_open == Some(false),
            zones: None,
            transferred: Vec::new(),
            sample: None,
            notes: Vec::new(),
            details: Vec::new(),
            left_to_user: None,
            front: None,
        };
        if plan.obstacle.is_some() {
            return Ok(plan);
        }

        let settings = target.settings.clone();
        let mut planner = Planner {
            facts,
            wanted,
            plan,
            spared,
            target,
            target_installation,
            settings,
            keeps_hosts_local: false,
        };
        add_steps(&mut planner)?;
        planner.plan.left_to_user = container::left_to_user(facts, &planner.plan.steps, store);
        Ok(planner.plan)
    }

    /// Whether a step is missing, apart from the conversion of lines with which a Pi-hole works, the lines for wildcards, and
    /// the reservations of a resolver without DHCP.
    pub(super) fn lacks_connection(&self) -> bool {
        let converts = self
            .steps
            .iter()
            .any(|step| matches!(step, Step::MovedLine { .. }));
        self.steps.iter().enumerate().any(|(at, step)| match step {
            _ if self.for_later_dhcp.contains(&at) => false,
            Step::MovedLine { .. } | Step::RemoveLine { .. } => false,
            Step::PiHoleInclude { .. } => !converts,
            _ => !fallbacks::is_fallback(step),
        })
    }

    /// One sentence for each file of the user to which the steps add lines. A deployment of that file would remove them.
    pub(super) fn lines_to_keep(&self) -> Vec<String> {
        let mut places = BTreeMap::<_, Vec<_>>::new();
        for step in &self.steps {
            if let Some((place, line)) = step.line_for_user_file(self.store) {
                places.entry(place).or_default().push(format!("`{line}`"));
            }
        }
        let mut sentences = Vec::new();
        for (place, lines) in places {
            let pronoun = if lines.len() == 1 { "it" } else { "them" };
            let lines = lines.join(", ");
            sentences.push(format!("Connecting adds {lines} to {place}. Keep {pronoun}, also in any copy that you deploy."));
        }
        sentences
    }

    /// The report of a plan that was not performed.
    pub(super) fn report(&self) -> Connection {
        let kind = self.resolver.kind;
        let obstacle = self.obstacle.iter().map(|obstacle| format!("{obstacle}."));
        let notes = self
            .notes
            .iter()
            .chain(&self.details)
            .chain(&self.left_to_user);
        Connection {
            state: match self.obstacle {
                Some(_) => ConnectionState::Manual,
                None => ConnectionState::Planned,
            },
            resolver: kind.is_detected().then(|| kind.to_string()),
            steps: self
                .steps
                .iter()
                .map(|step| step.shown(self.store))
                .collect(),
            notes: obstacle
                .chain(self.lines_to_keep())
                .chain(notes.cloned())
                .collect(),
            restarted: Vec::new(),
            answer: None,
            is_confirmed: false,
            taken_back: Vec::new(),
            unsolved: Vec::new(),
            upstream_follows_dhcp: false,
        }
    }
}

impl Planner<'_> {
    pub(super) fn step(&mut self, step: Step) {
        self.plan.steps.push(step);
    }

    pub(super) fn note(&mut self, note: impl Into<String>) {
        self.plan.notes.push(note.into());
    }

    /// Sets a key of the node's configuration to a TOML value.
    pub(super) fn set_key(&mut self, table: &'static str, key: &'static str, value: String) {
        self.step(Step::Key { table, key, value });
    }

    fn remove_key(&mut self, table: &'static str, key: &'static str) {
        self.step(Step::RemoveKey { table, key });
    }

    /// The note for a key of a table that the user has written.
    fn ask_for_key(&mut self, table: &str, key: &str, value: &str) {
        let path = self.facts.node.path.display();
        self.note(format!(
            "Write `{key} = {value}` into your table [{table}] in {path}, and restart the node."
        ));
    }

    /// Notes that a step keeps `domain` from the upstream servers. Returns false if that step must not be taken.
    pub(super) fn keep_local(&mut self, domain: &str) -> bool {
        if self.spared.iter().any(|spared| spared.as_str() == domain) {
            return false;
        }
        self.plan.kept_local.extend(Hostname::parse(domain));
        true
    }

    /// For a resolver without a dnsmasq.
    pub(super) fn refuse_dnsmasq_flags(&self) -> Result<(), Failure> {
        let kind = self.facts.resolver.kind;
        if !self.wanted.local.is_empty() {
            return Err(Failure::usage(format!(
                "--local is a setting of dnsmasq, and none of {kind}: omit it"
            )));
        }
        if self.wanted.pin_upstream {
            return Err(Failure::usage(format!(
                "only dnsmasq gets upstream servers from this command: set them in {kind}"
            )));
        }
        Ok(())
    }
}
