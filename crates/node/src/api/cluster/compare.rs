//! `Compare`: each node compares the answers of its resolver with the cluster's.

use super::{ClusterApi, invalid};
use crate::api::auth::Permission;
use crate::api::call::{Call, CallResult};
use crate::api::{grpc_status, metadata};
use cluster::Handles;
use cluster::peers::ANSWER_GRACE;
use diagnosis::wire::{list_faults, set_difference};
use dns::compare::{Cause, Compared, NAMES_MAX};
use dns::samples::Records;
use findings::ListFault;
use findings::faults::resolver::Difference;
use futures::future::{try_join, try_join_all};
use hosts::{Host, Position, Projection, RecordName, Revision, Row};
use monitoring::StatusBoard;
use monitoring::cluster_status::StatusCollector;
use node_config::limits;
use proto::DifferenceCause;
use proto::cluster::{CompareRequest, CompareResponse, ComparedName, Comparison, FollowedResolver};
use proto::convert::planned_row_from_wire;
use publish::Published;
use resolving::resolver::compare::{Comparer, REPEAT_TIME};
use std::sync::Arc;
use std::time::Duration;
use tokio::task::JoinError;
use tokio::time::{Instant, timeout, timeout_at};
use tonic::{Request, Response, Status};

/// Timeout of a comparison, whose queries may wait for their turn and for an upstream server.
const COMPARE_TIME: Duration = Duration::from_secs(15);

/// The same for the Internet name, which has 2 s. `doctor` must not wait long for a node that has just failed.
const INTERNET_TIME: Duration = Duration::from_secs(5);

/// How long a comparison waits for a shared list. With a comparison before and after, it fits into [`COMPARE_TIME`].
const LIST_TIME: Duration = Duration::from_secs(6);

impl ClusterApi {
    pub(super) async fn compare_everywhere(
        &self,
        request: Request<CompareRequest>,
    ) -> CallResult<CompareResponse> {
        let permission = match request.get_ref().router.is_empty() {
            true => Permission::Read,
            false => Permission::Manage,
        };
        let (call, request) = Call::open(request, permission)?;
        names(&request)?;
        let caller = metadata::deadline(&call.metadata, limits::CALL_TIME_MAX);
        let time = if request.internet {
            INTERNET_TIME
        } else {
            COMPARE_TIME
        };
        let deadline = before(caller).min(Instant::now() + time);
        let _permit = self.hosts.stream_permit(&call).await?;
        let (handles, cluster, request) = (&self.handles, &self.cluster, &request);
        let members = handles.members.nodes();
        let silent = &cluster.board().view.borrow().unreachable.since();
        let all = members.iter().map(|(&id, member)| async move {
            let why = if id == handles.id {
                return compare_here(&self.comparer, handles, cluster, request, deadline).await;
            } else if silent.contains_key(&id) && !handles.peers.answers(id) {
                "it does not answer".to_owned()
            } else {
                match handles.peers.compare(id, request.clone(), deadline).await {
                    Ok(comparison) => return Ok(comparison),
                    Err(error) => error.to_string(),
                }
            };
            Ok(Comparison {
                id,
                name: member.name.clone(),
                not_compared: why,
                ..Comparison::default()
            })
        });
        let nodes = try_join_all(all).await?;
        Ok(Response::new(CompareResponse { nodes }))
    }
}

/// The comparison of this node, with those of its routers. It ends in time for an answer before `deadline`.
pub(in crate::api) async fn compare_here(
    comparer: &Comparer,
    handles: &Handles,
    cluster: &StatusCollector,
    request: &CompareRequest,
    deadline: Instant,
) -> Result<Comparison, Status> {
    let mut routers = comparer.of_routers();
    if !request.router.is_empty() {
        routers.retain(|it| it.router.iter().any(|row| row.name == request.router));
        return Ok(Comparison {
            id: handles.id,
            name: handles.members.own.name.clone(),
            routers: try_join_all(routers.iter().map(|it| examine(it, &request.router))).await?,
            ..Comparison::default()
        });
    }
    // The comparison that follows a change has no names. It must not wait for a silent router, or fill a cache.
    if request.names.is_empty() && !request.internet {
        routers.retain(|router| router.follows_changes() && !router.forwards());
    }
    let one = |comparer| compare_one(comparer, handles, cluster, request, deadline);
    let routers = try_join_all(routers.iter().map(|it| one(&**it)));
    let (own, routers) = try_join(one(comparer), routers).await?;
    Ok(Comparison { routers, ..own })
}

async fn examine(comparer: &Comparer, router: &str) -> Result<Comparison, Status> {
    let mut comparison = Comparison::default();
    router.clone_into(&mut comparison.name);
    match comparer.examine().await.map_err(grpc_status::internal)? {
        Ok(found) => {
            comparison.names = found.names.iter().map(|it| comparer.report(it)).collect();
            comparison.skipped = found.skipped as u64;
        }
        Err(wrong) => comparison.not_compared = wrong,
    }
    Ok(comparison)
}

async fn compare_one(
    comparer: &Comparer,
    handles: &Handles,
    cluster: &StatusCollector,
    request: &CompareRequest,
    deadline: Instant,
) -> Result<Comparison, Status> {
    let (names, revision) = (names(request)?, Revision::new(request.revision));
    let planned = planned(request)?;
    let mut comparison = Comparison::default();
    (comparison.id, comparison.name) = match &comparer.router {
        Some(router) => (0, router.name.clone()),
        None => (handles.id, handles.members.own.name.clone()),
    };
    if request.internet {
        let age_max = Duration::from_secs(request.age_seconds_max);
        let asked = timeout_at(before(deadline), comparer.upstream_answers(age_max)).await;
        comparison.upstream_answers = asked.ok().flatten();
        return Ok(comparison);
    }
    let published = &cluster.board().published;
    let is_witness = comparer.router.is_none() && published.borrow().path.as_os_str().is_empty();
    let compared = async {
        if is_witness && comparer.paths.records == Records::None {
            return Ok(Err("it serves no names"));
        }
        let mut applied = handles.applied.clone();
        let reached = applied.wait_for(|now| now.projection.revision() >= revision);
        if !timeout_at(Instant::now() + REPEAT_TIME, reached)
            .await
            .is_ok_and(|now| now.is_ok())
        {
            return Ok(Err("it does not have the change yet"));
        }
        if !names.is_empty() {
            return comparer
                .compare_now(names, request.revision > 0)
                .await
                .map(Ok);
        }
        let ((mut compared, why), left_over) = if let Some((rows, deleted)) = &planned {
            (
                (
                    comparer.forecast(rows, deleted),
                    "the change is only planned",
                ),
                Vec::new(),
            )
        } else {
            compare_change(comparer, cluster.board(), revision).await?
        };
        if comparer.router.is_some() {
            // The change itself warns of these.
            compared.retain(|it| !matches!(it.cause, Some(Cause::NoZone | Cause::OtherZone)));
        }
        compared.retain(|one| left_over.iter().all(|left| left.name != one.name));
        compared.extend(left_over);
        Ok(Ok((compared, why)))
    };
    let late = Ok(Err("the comparison has not ended in time"));
    let compared = timeout_at(before(deadline), compared).await.unwrap_or(late);
    let why = match compared.map_err(grpc_status::internal)? {
        Ok((compared, why)) => {
            comparison.names = compared.iter().map(|it| comparer.report(it)).collect();
            if request.names.is_empty() {
                let contradicted = match planned {
                    Some((rows, deleted)) => {
                        let revision = rows.revision();
                        comparer
                            .contradicted_in(Arc::new(rows), revision, deleted)
                            .await
                    }
                    None => comparer.contradicted(revision).await,
                };
                comparison
                    .names
                    .extend(contradicted.map_err(grpc_status::internal)?);
            }
            if comparer.router.is_none() {
                let late = late_list(cluster.board(), revision);
                replace_guesses(&mut comparison.names, &published.borrow(), late.as_deref());
            }
            let router = comparer.router.as_ref().map_or("", |row| &row.name);
            if let Some(followed) = cluster.board().following.borrow().get(router) {
                note_disabling(&mut comparison.names, followed);
            }
            why
        }
        Err(why) => why,
    };
    why.clone_into(&mut comparison.not_compared);
    Ok(comparison)
}

/// Compares the names that `revision` has changed, with the result of [`Comparer::compare_now`], and those that it has
/// deleted. The node writes a shared list only when its edits have paused, and the old rows answer until then.
async fn compare_change(
    comparer: &Comparer,
    board: &StatusBoard,
    revision: Revision,
) -> Result<((Vec<Compared>, &'static str), Vec<Compared>), JoinError> {
    let compare = || async {
        let names = comparer.select_changed(revision).await?;
        let changed = comparer.compare_now(names, revision.get() > 0);
        try_join(changed, comparer.left_over(revision)).await
    };
    let first = compare().await?;
    let ((changed, _), left_over) = &first;
    let mut all = changed.iter().chain(left_over);
    let has_guess = all.any(|one| one.cause == Some(Cause::OwnData));
    if !has_guess || comparer.router.is_some() || late_list(board, revision).is_none() {
        return Ok(first);
    }

    if timeout(LIST_TIME, until_listed(board, revision))
        .await
        .is_err()
    {
        return Ok(first);
    }
    compare().await
}

/// Returns when no list is [late](late_list), or the node stops.
async fn until_listed(board: &StatusBoard, revision: Revision) {
    let mut of_pihole = board.shared_list.clone();
    let mut of_adguard = board.shared_rewrites.clone();
    while late_list(board, revision).is_some() {
        tokio::select! {
            Ok(()) = of_pihole.changed() => {}
            Ok(()) = of_adguard.changed() => {}
            else => return,
        }
    }
}

/// The name of this node's resolver, if its list is shared and has yet to get `revision`.
fn late_list(board: &StatusBoard, revision: Revision) -> Option<String> {
    let of_pihole = board.shared_list.borrow().clone();
    let list = of_pihole.or_else(|| {
        let rewrites = board.shared_rewrites.borrow();
        rewrites.values().find(|list| list.is_resolver).cloned()
    })?;
    let is_stopped = list_faults(&list).iter().any(ListFault::stops_sharing);
    let has_revision = list.is_current && list.revision >= revision.get();
    (!is_stopped && !has_revision).then_some(list.program)
}

/// Gives a failed write or a late list as the cause of those differences for which the comparison can only guess one.
fn replace_guesses(names: &mut [ComparedName], file: &Published, late_list: Option<&str>) {
    let known = if let Some(failure) = file.error.as_ref().or(file.servers_error.as_ref()) {
        Difference::by_hand(failure, "see `router-hosts status`")
    } else if let Some(program) = late_list {
        Difference::by_hand(
            format!("the shared list of {program} is not up to date yet"),
            "wait until the edits there have paused for a few seconds",
        )
    } else {
        return;
    };
    for name in names {
        if DifferenceCause::from(name.cause.as_str()) == DifferenceCause::OwnData {
            set_difference(name, known.clone());
        }
    }
}

/// Replaces the cause of each difference whose entry is about to be disabled, so that no user deletes it or undoes the change.
fn note_disabling(names: &mut [ComparedName], followed: &FollowedResolver) {
    if !followed.allows_edits {
        return;
    }
    for name in names.iter_mut().filter(|name| !name.cause.is_empty()) {
        let mut outdated = followed.outdated.iter().map(|key| key.split(' ').next());
        if outdated.any(|outdated| outdated == Some(&name.name)) {
            let waiting = Difference::by_hand(
                "its old entry is not disabled yet",
                "wait some seconds; `router-hosts status` names any obstacle",
            );
            set_difference(name, waiting);
        }
    }
}

fn names(request: &CompareRequest) -> Result<Vec<RecordName>, Status> {
    if request.names.len() > NAMES_MAX {
        return Err(invalid(&format!(
            "at most {NAMES_MAX} names can be compared at once"
        )));
    }
    let parse = |name: &String| name.parse().map_err(|error| grpc_status::invalid(&error));
    request.names.iter().map(parse).collect()
}

/// A state with only the enabled planned rows of `request`, and the disabled ones, which the plan deletes.
fn planned(request: &CompareRequest) -> Result<Option<(Projection, Vec<Host>)>, Status> {
    if request.planned_rows.is_empty() {
        return Ok(None);
    }
    let mut position = Position::default();
    let mut rows = Vec::new();
    let mut deleted = Vec::new();
    for bytes in &request.planned_rows {
        let row = planned_row_from_wire(bytes)
            .ok_or_else(|| invalid("a planned row is no valid host or record"))?;
        if !row.enabled {
            deleted.push(row);
            continue;
        }
        position.revision = position.revision.max(row.version);
        position.last_stamp = position.last_stamp.max(row.updated);
        rows.push(Row::Host(Arc::new(row)));
    }
    let planned = Projection::restore(position, rows);
    planned
        .map(|rows| Some((rows, deleted)))
        .map_err(|error| grpc_status::invalid(&error))
}

/// Leaves time for an answer to arrive before `deadline`.
fn before(deadline: Instant) -> Instant {
    deadline - ANSWER_GRACE.min(deadline.saturating_duration_since(Instant::now()) / 2)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_entry_that_is_about_to_be_disabled_needs_only_a_wait() {
        let followed = FollowedResolver {
            allows_edits: true,
            outdated: vec!["nas.lan A 10.0.0.7".into()],
            ..FollowedResolver::default()
        };
        let mut names = ["nas.lan", "nas"].map(|name| ComparedName {
            name: name.into(),
            cause: "OWN_DATA".into(),
            fact: "as compared".into(),
            ..ComparedName::default()
        });
        note_disabling(&mut names, &followed);
        assert_eq!(
            names.map(|name| name.fact),
            ["its old entry is not disabled yet", "as compared"]
        );
    }

    #[test]
    fn a_failed_write_replaces_only_a_guessed_cause() {
        for (error, servers_error, expected) in [
            (None, None, "as compared"),
            (Some("no space"), None, "no space"),
            (None, Some("read-only"), "read-only"),
            (Some("no space"), Some("read-only"), "no space"),
        ] {
            let file = Published {
                error: error.map(str::to_owned),
                servers_error: servers_error.map(str::to_owned),
                ..Published::nothing("/etc/hosts".into())
            };
            let mut names = ["OWN_DATA", "BLOCK_LIST"].map(|cause| ComparedName {
                cause: cause.into(),
                fact: "as compared".into(),
                ..ComparedName::default()
            });
            replace_guesses(&mut names, &file, None);
            assert_eq!(names.map(|name| name.fact), [expected, "as compared"]);
        }
    }
}
