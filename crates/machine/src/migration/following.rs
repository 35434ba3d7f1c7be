//! Where a migration meets a followed resolver (ADR 86): a setup offers following in its place, and a migration takes
//! the followed rows over.

use super::journal::{Journal, Phase};
use super::repeated::{self, Consent};
use super::report::Outcome;
use super::{Migrate, Migration, Place, Unconnected, cluster, own_directory, pihole, unconnected};
use crate::User;
use crate::following::{Source, known_faults, sentence};
use crate::resolver::local::LocalResolver;
use crate::sharing::pihole::rows::hide_list;
use crate::system::node_client::own_client;
use client::{Client, Release};
use dns_compare::Connecting;
use findings::faults::following::FollowFault;
use hosts::{Hostname, Owner, RecordType, counted};
use migrate::entries::own_rows;
use proto::cluster::NodeStatus;
use proto::convert::plan_to_wire;
use reports::escape_controls;
use reports::failure::{Failure, reasons};
use std::time::Duration;
use tokio::time::{Instant, sleep};

/// The step of `init` and `join` with `--follow`. With `share`, Pi-hole's list is shared first.
pub(crate) async fn follow_at_setup(
    share: bool,
    unconnected: Option<Unconnected>,
    user: &impl User,
) -> Result<(), Failure> {
    let source = Source::find(None)?;
    source.require_suitable(&mut own_client().await?).await?;
    if share && pihole::can_offer_sharing() {
        user.note(pihole::CONSEQUENCES);
    }
    if !source.is_followed() {
        user.note(&source.consequence());
    }
    share_and_follow(share, Consent::Follow, unconnected, user).await
}

/// Whether a setup asks about following. Otherwise it turns to the migration, which also continues an unfinished one,
/// and reports a journal or a node that cannot be used.
pub(crate) async fn can_offer_following() -> bool {
    let check = async {
        let (_, last) = Journal::read(&own_directory(), None)?;
        let source = Source::find(None)?;
        source.require_suitable(&mut own_client().await?).await?;
        Ok::<_, Failure>(last.is_none_or(|last| last.phase == Phase::Done))
    };
    check.await == Ok(true)
}

/// The question of `init` and `join`. It is silent without entries, and the answer no is no failure.
pub(crate) async fn offer_following_here(
    unconnected: Option<Unconnected>,
    user: &impl User,
) -> Result<(), Failure> {
    let source = Source::find(None)?;
    if source.is_followed() || !super::is_due(true).await? {
        return Ok(());
    }
    let share = pihole::can_offer_sharing();
    let place = LocalResolver::find()?;
    let offer = repeated::describe(&place, None, share, &mut own_client().await?).await?;
    let question = if share {
        user.tell(&format!("{}\n", pihole::CONSEQUENCES));
        "Share the list, and follow Pi-hole's other entries?".to_owned()
    } else {
        source.question()
    };
    let consent = repeated::ask(&question, offer, user).await?;
    if consent == Consent::Declined {
        note_declined(&source, &Migrate::default(), user);
        return Ok(());
    }
    share_and_follow(share, consent, unconnected, user).await
}

/// The same question for a router that `router add` has just given a copy.
pub(super) async fn offer_for_router(
    source: &Source,
    place: &impl Place,
    name: &str,
    mut unconnected: Option<Unconnected>,
    client: &mut Client,
    user: &impl User,
) -> Result<(), Failure> {
    if source.is_followed() || !cluster::entries_of(place, client, &[]).await?.are_movable() {
        return Ok(());
    }
    let offer = repeated::describe(place, Some(name), false, client).await?;
    let consent = repeated::ask(&source.question(), offer, user).await?;
    if consent == Consent::Declined {
        let arguments = Migrate {
            router: Some(name.to_owned()),
            ..Migrate::default()
        };
        note_declined(source, &arguments, user);
        return Ok(());
    }
    if consent == Consent::DisableAndFollow {
        repeated::disable(place, Some(name), unconnected.take(), client, user).await?;
    }
    follow(source, place, unconnected, client, user).await
}

fn note_declined(source: &Source, arguments: &Migrate, user: &impl User) {
    user.note(&format!(
        "To follow later: {}\nTo move the entries instead: {}",
        source.command(),
        arguments.command()
    ));
}

async fn share_and_follow(
    share: bool,
    consent: Consent,
    mut unconnected: Option<Unconnected>,
    user: &impl User,
) -> Result<(), Failure> {
    if share {
        let arguments = Migrate {
            yes: true,
            share: true,
            precedes_following: true,
            is_part_of_setup: true,
            ..Migrate::default()
        };
        super::at_setup(&arguments, unconnected.take(), user).await?;
    }
    if consent == Consent::DisableAndFollow {
        let place = LocalResolver::find()?;
        let mut client = own_client().await?;
        repeated::disable(&place, None, unconnected.take(), &mut client, user).await?;
    }

    // Both steps may have changed the node's settings.
    let source = Source::find(None)?;
    if source.is_followed() {
        return Ok(());
    }
    let place = LocalResolver::find()?;
    follow(&source, &place, unconnected, &mut own_client().await?, user).await
}

async fn follow(
    source: &Source,
    place: &impl Place,
    unconnected: Option<Unconnected>,
    client: &mut Client,
    user: &impl User,
) -> Result<(), Failure> {
    user.note(source.start(client, user).await?.text().trim_end());

    let entries = cluster::entries_of(place, client, &[]).await?;
    let owner = source.owner();
    let mut repeated = client.followed_rows().await?.value;
    repeated.retain(|row| entries.plan.shared.contains(&row.id) && !row.is_owned_by(&owner));
    if let Some(first) = repeated.iter().find_map(|row| row.followed_from()) {
        user.note(&format!(
            "It repeats {} of {first}, and would revive what you delete there. Unless you deploy the same entries to both, remove them here.",
            counted(repeated.len(), "name")
        ));
    }

    // What the connection has changed is reported, as by a migration.
    let Some(Unconnected {
        mut answers,
        dhcp_domain,
    }) = unconnected
    else {
        return Ok(());
    };
    answers.allow(Connecting {
        cluster_names: unconnected::cluster_names(client).await?,
        dhcp_domain,
        own_name: entries.own_name(),
    });
    let progress = user.progress("comparing the answers");
    let comparison = answers.compare(place.server(), &progress).await;
    drop(progress);
    for difference in &comparison.differences {
        user.warn(&escape_controls(&format!(
            "the setup has changed an answer: {difference}"
        )));
    }
    Ok(())
}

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
        if self.moves_only_list {
            self.separate_cnames(&owner).await?;
        }
        let key = cluster::new_key()?;
        self.client.release(Release::Owner(&owner), &key).await?;
        Ok(())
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
            Outcome::Migrated => {
                self.moves_only_list || self.only_repeated || !self.held.is_empty()
            }
            _ => false,
        };
        if has_entries {
            self.follow_again().await;
        }
    }

    /// Lets following begin again. A failure is a warning, because it loses no name.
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
            // The node adopts rows only while it has none.
            self.release_followed().await?;
            source.start(self.client, self.user).await?;
            cluster::until_loaded(self.client).await?;
        } else if let Some(name) = router
            && let Some(report) = self.client.router(name).await?.report
            && report.follows == Some(true)
        {
            self.user.note(&format!(
                "To follow its earlier entries again, run `router-hosts dns follow --router {0} --off` on the node that follows it, \
                 and then the same without --off.",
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
            let reported = match followed.router.as_str() {
                "" => Owner::of_resolver(&node.name),
                router => Owner::of_router(router),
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
