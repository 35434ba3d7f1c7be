//! The migration of a followed resolver (ADR 86): it takes the followed rows over, and gives them back.

use super::report::Outcome;
use super::{Migration, Place, Scope, cluster};
use crate::User;
use crate::following::{Edits, Source, known_faults, router_of, sentence};
use crate::sharing::pihole::rows::hide_list;
use client::Release;
use findings::faults::following::FollowFault;
use hosts::{Hostname, Owner, RecordName, RecordType};
use migrate::entries::own_rows;
use proto::cluster::NodeStatus;
use proto::convert::plan_to_wire;
use reports::failure::{Failure, reasons};
use std::collections::BTreeSet;
use std::time::Duration;
use tokio::time::{Instant, sleep};

impl<P: Place, U: User> Migration<'_, P, U> {
    /// Waits until the followed rows of this resolver have all edits of its files, or fails. The resolver gets a row
    /// once it is released, so an outdated one would bring a deleted name or an old address back.
    pub(super) async fn require_current_rows(&mut self) -> Result<(), Failure> {
        let Some(owner) = self.place.owner()? else {
            return Ok(());
        };
        let rows = self.client.followed_rows().await?.value;
        if !rows.iter().any(|row| row.is_owned_by(&owner)) {
            return Ok(());
        }

        let _spinner = self.user.spinner("following the last edits");
        let deadline = Instant::now() + CURRENT_TIME;
        let cause = loop {
            sleep(READING_TIME).await;
            let nodes = self.client.status_without_hashes().await?.answer.nodes;
            match why_outdated(&nodes, &owner) {
                None => return Ok(()),
                Some(cause) if Instant::now() >= deadline => break cause,
                Some(_) => {}
            }
        };

        let message = format!(
            "nothing was changed, because the cluster may have outdated names of {}: {cause}",
            self.place.name()
        );
        Err(Failure::of(reasons::MIGRATION_CONFLICT, message).hint(
            "correct that, then run the command again; or end following with `router-hosts dns follow --off` \
             (for a router with --router), and correct those names yourself",
        ))
    }

    /// Makes the followed rows of this resolver ordinary ones. Its node would otherwise delete them with their entries.
    pub(super) async fn release_followed(&mut self) -> Result<(), Failure> {
        let Some(owner) = self.place.owner()? else {
            return Ok(());
        };
        if self.scope == Scope::List {
            self.separate_cnames(&owner).await?;
        }
        let key = cluster::new_key()?;
        // The user removes the entries of a read-only file later, and a list to share is edited in another way.
        let is_edited_here = self.report.manual.is_empty() && !self.report.starts_sharing;
        if self.held.is_empty() || !is_edited_here {
            self.client.release(Release::Owner(&owner), &key).await?;
        } else {
            let names = self.names_to_move(&owner).await?;
            self.client.release(Release::Names(&names), &key).await?;
        }
        Ok(())
    }

    /// The names of the followed rows that lose an entry. The others stay followed: the resolver gets a released row,
    /// which would change the answers for which its entry is held.
    async fn names_to_move(&mut self, owner: &Owner) -> Result<BTreeSet<RecordName>, Failure> {
        let plan = self.entries().await?.plan;
        let mut files = self.place.settings_files().await?;
        for file in &mut files {
            if let Some(edit) = plan.edits.iter().find(|edit| edit.path == file.path) {
                file.text.clone_from(&edit.after);
            }
        }
        let own = own_rows(&files).map_err(|cause| Failure::of(reasons::RESOLVER_SETUP, cause))?;
        let staying = BTreeSet::from_iter(own.rows.iter().flat_map(|row| row.fields.record_sets()));

        let rows = self.client.followed_rows().await?.value;
        let owned = rows.iter().filter(|row| row.is_owned_by(owner));
        let sets = owned.flat_map(|row| row.record_sets());
        let moving = sets.filter(|set| !staying.contains(set));
        Ok(moving.map(|set| set.name).collect())
    }

    /// Turns the followed aliases that stand for CNAMEs into records, which can be followed without the hosts of the list.
    async fn separate_cnames(&mut self, owner: &Owner) -> Result<(), Failure> {
        let mut files = self.place.settings_files().await?;
        files.iter_mut().find_map(hide_list);
        let own = own_rows(&files).map_err(|cause| Failure::of(reasons::RESOLVER_SETUP, cause))?;
        let mut cnames = Vec::from_iter(own.rows.into_iter().map(|row| row.fields));
        cnames.retain(|row| row.data.kind() == RecordType::CNAME && !row.data.is_wildcard());

        let (rows, revision) = cluster::rows(self.client).await?;
        let mut edits = Vec::new();
        for row in rows.iter().filter(|row| row.is_owned_by(owner)) {
            let is_cname = |name: &Hostname| {
                *name != row.hostname && cnames.iter().any(|cname| cname.hostname == *name)
            };
            if let Some(mut host) = row.without_names(&is_cname)
                && host != row.fields
            {
                host.tags = row.tags_without_owner();
                edits.push((Some(row.id), host));
            }
        }
        if edits.is_empty() {
            return Ok(());
        }
        // An alias can be that of two hosts, one for each IP version.
        for cname in &cnames {
            let mut owned = rows.iter().filter(|row| row.is_owned_by(owner));
            if owned.any(|row| row.aliases.as_slice().contains(&cname.hostname)) {
                edits.push((None, cname.clone()));
            }
        }

        let edits = edits.iter().map(|(id, fields)| (*id, Some(fields)));
        let parts = plan_to_wire(edits, revision);
        let key = cluster::new_key()?;
        self.client.apply_plan(&parts, &key).await.map(drop)
    }

    /// Follows the entries again that a completed migration has left enabled.
    pub(super) async fn follow_remaining(&mut self) {
        let has_entries = match self.report.state {
            Outcome::Migrated if self.report.keeps_static_leases() => true,
            Outcome::Migrated => self.scope != Scope::All || !self.held.is_empty(),
            _ => false,
        };
        if has_entries {
            self.follow_again().await;
        }
    }

    /// Lets following begin again, which adopts all equal names. A failure is a warning, because it loses no name.
    pub(super) async fn follow_again(&mut self) {
        if let Err(failure) = self.try_follow_again().await {
            self.user.warn(&format!(
                "edits of the earlier entries may not be followed: {}; run `router-hosts dns follow` again",
                failure.message
            ));
        }
    }

    async fn try_follow_again(&mut self) -> Result<(), Failure> {
        if self.place.owner()?.is_none() {
            return Ok(());
        }
        let router = self.arguments.router.as_deref();
        // Any administrator can migrate a router, also from a machine that is no node.
        if let Some(source) = Source::find(router).ok().filter(Source::is_followed) {
            source
                .start(Edits::AsBefore, self.client, self.user)
                .await?;
            cluster::until_loaded(self.client).await?;
        } else if let Some(name) = router
            && let Some(report) = self.client.router(name).await?.report
            && report.follows == Some(true)
        {
            self.user.note(&format!(
                "To follow its earlier entries again, run `router-hosts dns follow --router {}` on the node that follows it.",
                hosts::shell::word(name)
            ));
        }
        Ok(())
    }
}

/// Why the rows of `owner` may differ from the files of its resolver; `None` if its node reports them as current.
fn why_outdated(nodes: &[NodeStatus], owner: &Owner) -> Option<String> {
    for node in nodes {
        for followed in &node.following {
            let reported = match router_of(followed) {
                None => Owner::of_resolver(&node.name),
                Some(router) => Owner::of_router(router),
            };
            if reported != *owner {
                continue;
            }

            // Current rows are those of the entries that the resolver has loaded, and a migration reads its files.
            let obstacle = known_faults(followed).find(|fault| match fault {
                FollowFault::NotLoaded { .. } => true,
                FollowFault::Skipped { .. } | FollowFault::Repeated { .. } => false,
                _ => !followed.is_current,
            });
            if let Some(fault) = obstacle {
                return Some(sentence(&node.name, followed, fault));
            }
            if followed.is_current {
                return None;
            }
        }
    }
    Some("no node reports that it has followed the last edits".to_owned())
}

/// The time in which a node notices an edit of its resolver. Until then, it reports the rows as current.
const READING_TIME: Duration = Duration::from_secs(1);

/// The longest wait for the last edits. A deletion needs two readings that are 2 s apart.
const CURRENT_TIME: Duration = Duration::from_secs(15);
