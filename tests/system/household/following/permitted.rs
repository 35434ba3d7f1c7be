//! The steps with followed names whose result the manual promises.

use super::acts::{Act, CNAME, HOSTS, LEASE, NAMES, Source};
use crate::household::model::Model;
use crate::household::steps::{self, Fault, Mishap, Name, Shape, Step};

impl Model {
    /// Whether the edits of this resolver reach the cluster now.
    pub(super) fn is_read(&self, source: Source) -> bool {
        self.is_followed(source) && self.is_in_reach(source)
    }

    fn is_in_reach(&self, source: Source) -> bool {
        let has_link = match source {
            Source::Node(_) => true,
            Source::Router(gate) => self.feeds(gate),
        };
        let place = source.place();
        has_link && self.is_editable(source) && self.runs(place) && self.majority.contains(&place)
    }

    fn is_editable(&self, source: Source) -> bool {
        use Fault::*;
        match source {
            Source::Node(place) => {
                self.boxes[place].is_member
                    && self.is_on(place)
                    && !self.has_any(place, &[Resolver, Settings, Uninstalled])
            }
            Source::Router(gate) => {
                !self.has_mishap(gate, &[Mishap::Power, Mishap::Dnsmasq, Mishap::Reset])
            }
        }
    }

    /// Whether the followed names allow a step, and have no other result than the oracle's.
    pub(crate) fn files_permit(&self, step: Step) -> bool {
        let last = &self.data.last_edits;
        let waits = |source| !self.file(source).waiting.is_empty();
        let is_settled = |source| self.file(source).entries.is_empty() || self.is_read(source);
        match step {
            Step::On(source, act) => {
                self.following.is_possible
                    && self.following.files.contains_key(&source)
                    && self.is_meaningful(source, act)
                    && self.has_known_result(step)
            }
            Step::Edit(name) | Step::Withdraw(name) => {
                let is_released = matches!(step, Step::Withdraw(_)) && HOSTS.contains(&name);
                (is_released || self.following.knows_consent)
                    && self.desk().is_some()
                    && last.entries.contains_key(name)
                    && self.has_known_result(step)
            }
            // It is open whether the cluster takes a waiting edit of a resolver that has failed since.
            Step::Begin(
                Fault::Resolver(place) | Fault::Settings(place) | Fault::Uninstalled(place),
            ) => !self.shape.places().contains(&place) || !waits(Source::Node(place)),
            Step::Rollback => {
                last.at_snapshot == last.entries && Source::all(self.shape).all(is_settled)
            }
            _ => true,
        }
    }

    fn is_meaningful(&self, source: Source, act: Act) -> bool {
        let file = self.file(source);
        let has = |name| file.entries.contains_key(name);
        let can_edit = file.is_followed && self.is_editable(source);
        let has_new_data = |name| name != CNAME || self.next_target(source).is_some();
        let can_change = |name| has(name) && has_new_data(name);
        match act {
            // Only there do the resolvers serve DHCP.
            Act::Type(LEASE) if self.shape != Shape::Routers => false,
            Act::Type(name) => can_edit && !has(name) && has_new_data(name),
            Act::Change(name) => can_edit && can_change(name),
            Act::Delete(name) => can_edit && has(name),
            Act::Retype(name) => can_edit && !has(name) && file.former.contains_key(name),
            Act::Deploy(changed) => {
                let others = self.deployed_to(source);
                let differs = |&other: &Source| self.file(other).entries != file.entries;
                self.is_read(source)
                    && !others.is_empty()
                    && others.iter().all(|&other| self.is_read(other))
                    && changed.map_or(others.iter().any(differs), can_change)
            }
            Act::Revert => can_edit && file.before_edit.iter().any(|old| *old != file.entries),
            Act::Restore => {
                let is_blank = file.entries.is_empty() && file.before_loss.is_some();
                // Until `dns follow`, other data would be a difference that the cluster cannot see.
                let is_current = || self.are_last_edits(file.before_loss.iter().flatten());
                is_blank && self.is_editable(source) && (file.is_followed || is_current())
            }
            Act::LoadBackup => {
                let lacks_only_entries = file.before_edit.as_ref().is_some_and(|old| {
                    let is_kept = |(name, data)| file.entries.get(name) == Some(data);
                    old.len() < file.entries.len() && old.iter().all(is_kept)
                });
                matches!(source, Source::Router(_))
                    && self.is_read(source)
                    && lacks_only_entries
                    && self.are_last_edits(file.entries.iter())
            }
            Act::Redeploy => {
                let mut deployed = self.clone();
                deployed.deploy_returning_entries(source);
                let mut names = self.returning_entries(source).into_keys();
                self.has_consent(source)
                    && self.is_read(source)
                    && deployed.file(source).entries != file.entries
                    && deployed.cname_has_target()
                    && names.all(|name| self.can_warn_of(name))
            }
            Act::Follow => self.can_run_commands(source),
            Act::Allow => {
                self.following.knows_consent && !file.allows_edits && self.can_run_commands(source)
            }
            // Unbound answers its own CNAME without an address. Beside a name of the cluster, that rightly degrades the status.
            Act::Unfollow if self.shape == Shape::Unbound && has(CNAME) => false,
            Act::Unfollow => self.can_run_commands(source) && file.is_followed,
        }
    }

    /// These commands restart the node, which then needs the folder, and `dns follow` compares public answers, too.
    fn can_run_commands(&self, source: Source) -> bool {
        let place = source.place();
        self.is_in_reach(source)
            && self.has_folder(place)
            && self.has_upstream(place)
            && self.faults.iter().all(|fault| fault.place() != Some(place))
    }

    fn are_last_edits<'a>(
        &self,
        mut entries: impl Iterator<Item = (&'a Name, &'a String)>,
    ) -> bool {
        entries.all(|(name, data)| self.data.last_edits.entries.get(name) == Some(data))
    }

    fn has_known_result(&self, step: Step) -> bool {
        let mut after = self.clone();
        after.apply(step);

        let mut edited = Vec::new();
        for source in Source::all(self.shape).filter(|&source| self.is_followed(source)) {
            let entry = |model: &Self, name: Name| model.file(source).entries.get(name).cloned();
            let names = NAMES
                .into_iter()
                .filter(|&name| entry(self, name) != entry(&after, name));
            edited.extend(names.map(|name| (source, name)));
        }
        let is_known = match step {
            Step::Edit(name) | Step::Withdraw(name) => self.can_warn_of(name),
            _ => edited.iter().all(|&(source, name)| {
                self.is_only_here(source, name, &after)
                    || self.is_read(source) && self.can_warn_of(name)
            }),
        };
        if !is_known {
            return false;
        }
        // Unbound gives no address for a CNAME whose target its files lack. Such an entry is not followed, old or not.
        if self.shape == Shape::Unbound && !after.cname_has_target() {
            return false;
        }

        after.share_edits();
        after.correct_all();
        after.cname_has_target()
    }

    /// Whether an edit concerns no other writer, so that it can wait for the cluster.
    fn is_only_here(&self, source: Source, name: Name, after: &Self) -> bool {
        let file = self.file(source);
        let is_own = file.entries.contains_key(name) || file.waiting.contains(name);
        let is_new = !self.data.last_edits.entries.contains_key(name)
            && !self.keeps_outdated_name(source, name);
        let has_other_writer = |other| other != source && self.concerns(other, name);
        (is_own || is_new)
            && after.file(source).waiting.contains(name)
            && !after.following.displaced.contains_key(name)
            && !Source::all(self.shape).any(has_other_writer)
    }

    /// Whether a box that lags has given its resolver this name, and would leave it beside a new entry. A running node takes
    /// back only a followed name.
    fn keeps_outdated_name(&self, source: Source, name: Name) -> bool {
        let place = source.place();
        let known = &self.boxes[place].known.last_edits;
        let takes_it_back =
            source == Source::Node(place) && self.runs(place) && known.homes.contains_key(name);
        known.entries.contains_key(name) && !takes_it_back
    }

    /// Whether the cluster reads each resolver with this name, and the owner could run a remedy. One with consent may
    /// be down, unless it has a waiting edit: the order of two edits would be open.
    fn can_warn_of(&self, name: Name) -> bool {
        let mut concerned = Source::all(self.shape).filter(|&source| self.concerns(source, name));
        let catches_up = |source| {
            let is_near = |other| self.share_site(source, other);
            self.has_consent(source)
                && self.file(source).waiting.is_empty()
                && Source::all(self.shape).all(is_near)
        };
        self.desk().is_some()
            && !self.has(Fault::Folder)
            && concerned.all(|source| self.is_read(source) || catches_up(source))
    }

    pub(super) fn concerns(&self, source: Source, name: Name) -> bool {
        let file = self.file(source);
        file.entries.contains_key(name) || file.waiting.contains(name)
    }

    /// A CNAME without a local target is not followed. A file must have the target itself, so that it can wait as a whole.
    /// The cluster must still have it after the waiting edits.
    fn cname_has_target(&self) -> bool {
        let present = &self.data.last_edits.entries;
        let mut later = present.clone();
        for file in self.following.files.values() {
            for &name in &file.waiting {
                later.remove(name);
                later.extend(file.entries.get(name).map(|data| (name, data.clone())));
            }
        }

        let files = self.following.files.values().map(|file| &file.entries);
        let mut all = files.chain([present, &later]);
        all.all(|entries| {
            let target = entries.get(CNAME);
            target.is_none_or(|target| target == steps::HOSTS[0] || entries.contains_key(&**target))
        })
    }
}
