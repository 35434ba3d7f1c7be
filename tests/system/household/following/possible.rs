//! The steps with followed names that an owner can take, and the twins among them, which no test can judge.

use super::acts::{Act, CNAME, LEASE, Source};
use super::editing::Save;
use super::oracle::Entries;
use crate::household::model::Model;
use crate::household::steps::{self, Fault, Mishap, Shape, Step};

impl Model {
    /// Whether the edits of this resolver reach the cluster now.
    pub(super) fn is_read(&self, source: Source) -> bool {
        self.is_followed(source) && self.is_in_reach(source)
    }

    fn is_in_reach(&self, source: Source) -> bool {
        let has_quorum = self.majority.contains(&source.place());
        has_quorum && self.is_served(source) && self.is_editable(source)
    }

    /// Whether a node can change what the resolver has from the cluster.
    pub(super) fn is_served(&self, source: Source) -> bool {
        match source {
            Source::Node(place) => self.runs(place),
            Source::Router(gate) => self.feeds(gate),
        }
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

    /// The part of [`Self::permits`] for these names.
    pub(crate) fn files_permit(&self, step: Step) -> bool {
        let following = &self.following;
        let is_possible = match step {
            Step::On(source, act) => {
                following.is_possible
                    && following.files.contains_key(&source)
                    && self.can_act(source, act)
            }
            Step::Edit(name) | Step::Withdraw(name) => {
                following.can_disable
                    && self.desk().is_some()
                    && self.data.last_edits.entries.contains_key(name)
            }
            Step::Rollback => self.data.snapshot.is_some(),
            // The cluster may take a waiting edit of a failed resolver before or after its repair.
            Step::Begin(
                Fault::Resolver(place) | Fault::Settings(place) | Fault::Uninstalled(place),
            ) => {
                let file = following.files.get(&Source::Node(place));
                return file.is_none_or(|file| file.waiting.is_empty());
            }
            _ => return true,
        };
        if !is_possible {
            return false;
        }

        let mut after = self.clone();
        after.apply(step);
        !self.is_twin(step, &after) && after.has_sound_files()
    }

    fn can_act(&self, source: Source, act: Act) -> bool {
        let file = self.file(source);
        let last = &self.data.last_edits;
        let has = |name| file.entries.contains_key(name);
        let has_other_data = |name| name != CNAME || self.other_target(source).is_some();
        let is_new = |name, data: Option<_>| data.is_some() && data != file.entries.get(name);
        let has_edit = file.before_edit.iter().any(|old| *old != file.entered);
        match act {
            Act::Follow => self.can_run_commands(source),
            Act::Allow => {
                self.following.can_disable && !file.allows_edits && self.can_run_commands(source)
            }
            _ if !file.is_followed || !self.is_editable(source) => false,
            // Unbound answers its own CNAME without an address. Beside a name of the cluster, that rightly degrades the status.
            Act::Unfollow if self.shape == Shape::Unbound && has(CNAME) => false,
            Act::Unfollow => self.can_run_commands(source),
            // Only there do the resolvers serve DHCP.
            Act::Type(LEASE) if self.shape != Shape::Routers => false,
            Act::Type(name) => !has(name) && has_other_data(name),
            Act::Change(name) => has(name) && has_other_data(name),
            Act::ChangeTwice(name) | Act::Delete(name) => has(name),
            Act::Retype(name) => is_new(name, file.former.get(name)),
            Act::Enable(name) => is_new(name, file.last_disabled(name)),
            Act::Paste(name) => is_new(name, last.entries.get(name)),
            // Without a quorum, `paste` and `delete` do the same.
            Act::PasteAndCut(name) | Act::CutAndPaste(name) => {
                let has_home = matches!(last.homes(name), &[home] if self.is_read(home));
                has_home && !has(name) && self.is_read(source)
            }
            Act::Deploy(changed) => {
                let others = self.deployed_to(source);
                let differs = |&other: &Source| self.file(other).entries != file.entries;
                let can_change = |name| has(name) && has_other_data(name);
                self.is_read(source)
                    && !others.is_empty()
                    && others.iter().all(|&other| self.is_read(other))
                    && changed.map_or(others.iter().any(differs), can_change)
            }
            Act::Redeploy => file.entered != file.entries,
            Act::Revert => has_edit,
            Act::Restore => file.before_loss.is_some() && self.is_read(source),
            Act::LoadBackup => {
                matches!(source, Source::Router(_)) && has_edit && self.is_read(source)
            }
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

    /// Whether the nodes see the same as in a story with the opposite wish. Of the five such pairs, two need no rule here:
    /// no tool adds a disabled line again, and a name that is typed twice and deleted once is meant to stay.
    fn is_twin(&self, step: Step, after: &Self) -> bool {
        let Step::On(source, act) = step else {
            return false;
        };
        let last = &self.data.last_edits;
        let now = after.following.now;
        let is_edited = |source, name| after.file(source).waiting.get(name) == Some(&now);

        // An edit elsewhere, and then one at a machine that is cut off: only clocks could tell this from the reverse order.
        let file = self.file(source);
        let is_late = after.file(source).waiting.keys().any(|&name| {
            let waits_elsewhere = self.following.waits(name) && !file.waiting.contains_key(name);
            let is_missed = waits_elsewhere || last.has_changed_after(name, file.last_read);
            is_edited(source, name) && is_missed && !self.is_read(source)
        });

        // One save enters a disabled line and deletes its mark, as an unchanged deployment does.
        let deletes_mark = after.following.saves.iter().any(|save| {
            let &Save::Replace(target, ref new) = save else {
                return false;
            };
            let mut lines = self.file(target).disabled.iter();
            lines.any(|(name, data)| new.get(name) == Some(data) && is_edited(target, *name))
        });

        // An old file that is restored looks like the same entries on purpose. In a blank resolver, only an entry that is
        // still right tells them apart.
        let new = &after.file(source).entries;
        let is_right = |(name, data)| last.entries.get(name) == Some(data);
        let is_mixed = new.iter().any(is_right) && !new.iter().all(is_right);
        let is_ambiguous = match act {
            Act::Restore => !new.iter().any(is_right),
            Act::Revert => file.was_blank && is_mixed,
            // The node will read all typed lines at once.
            _ => file.was_blank && is_mixed && !self.is_served(source),
        };
        is_late || deletes_mark || is_ambiguous
    }

    /// Whether each CNAME has its target, now and after the waiting edits, and whether each resolver that the owner keeps
    /// from the cluster is still right. The manual promises nothing else for these.
    fn has_sound_files(&self) -> bool {
        let mut now = self.clone();
        now.share_edits();
        let mut later = now.clone();
        Source::all(self.shape).for_each(|source| later.share_edits_of(source));
        let last = &later.data.last_edits.entries;

        let is_sound = |source| {
            let file = self.file(source);
            let mut entries = file.entries.iter();
            let is_right = entries.all(|(name, data)| last.get(name) == Some(data));
            // Unbound gives no address for a CNAME whose target its files lack.
            let is_linked = has_target(&file.entries, &file.entries)
                || self.shape != Shape::Unbound && has_target(&file.entries, last);
            // router.md, "Records on the router": dnsmasq does not start until the copy has lost a repeated CNAME.
            let repeats_cname = matches!(source, Source::Router(_))
                && !self.is_served(source)
                && file.entries.contains_key(CNAME)
                && file.waiting.contains_key(CNAME)
                && self.data.last_edits.homes(CNAME) != [source];
            is_linked && !repeats_cname && (file.is_followed || is_right)
        };
        let present = &now.data.last_edits.entries;
        has_target(present, present)
            && has_target(last, last)
            && Source::all(self.shape).all(is_sound)
    }
}

/// Whether the CNAME of `entries`, if there is one, leads to one of `hosts` or to the host that is never deleted.
fn has_target(entries: &Entries, hosts: &Entries) -> bool {
    let target = entries.get(CNAME);
    target.is_none_or(|target| target == steps::HOSTS[0] || hosts.contains_key(&**target))
}
