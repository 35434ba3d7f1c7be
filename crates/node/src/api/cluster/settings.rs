//! The calls about destinations of alarms, the schedule and the results of backups, and vacant rows.

use super::{ClusterApi, invalid};
use crate::api::auth::Permission;
use crate::api::call::{Call, CallResult};
use crate::api::grpc_status;
use cluster::Handles;
use hosts::trust::{
    BackupSchedule, Destination, SecretUrl, Setting, SettingChange, SettingRejection, TrustCommand,
};
use hosts::{Actor, Command, Rejection, Revision, Timestamp};
use monitoring::alarms::{ATTEMPT_TIME, Alarms, Url};
use monitoring::cluster_status::destinations::to_wire;
use monitoring::cluster_status::note_backup;
use node_config::limits::{ALARM_AFTER, ALARM_AFTER_MAX};
use proto::cluster::change_setting_request::Change;
use proto::cluster::{
    ChangeSettingRequest, ChangeSettingResponse, Delivery, NewDestination, NewSchedule,
    ReportBackupRequest, ReportBackupResponse, TestDestinationsRequest, TestDestinationsResponse,
};
use proto::concurrent::join_all;
use proto::convert::Consistency;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{Instant, timeout};
use tonic::{Request, Response, Status};

/// How long a change may be without a backup by default: one daily run may be missed.
const WITHIN: Duration = Duration::from_hours(48);

/// How long a node waits for the change that has added a destination.
const CATCH_UP_TIME: Duration = Duration::from_secs(2);

const NAME_CHARS_MAX: usize = 64;
const DIRECTORY_BYTES_MAX: usize = 4096;

impl ClusterApi {
    pub(super) async fn configure(
        &self,
        request: Request<ChangeSettingRequest>,
    ) -> CallResult<ChangeSettingResponse> {
        let (call, ChangeSettingRequest { change }) = Call::open(request, Permission::Manage)?;
        let mut response = ChangeSettingResponse::default();
        let change = match change.ok_or_else(|| invalid("the change is missing or unknown"))? {
            Change::Add(new) => {
                let destination = self.destination(new)?;
                response.destination = Some(to_wire(&destination, &[]));
                SettingChange::Put(Setting::Destination(Arc::new(destination)))
            }
            Change::Find(wanted) => return self.find_destination(&call, wanted).await,
            Change::Remove(text) => SettingChange::Remove(name(&text)?),
            Change::Schedule(new) => {
                SettingChange::Put(Setting::Schedule(schedule(new, &call.by)?))
            }
            Change::Unschedule(_) => SettingChange::Remove(String::new()),
            Change::ForgetMachine(node) => {
                if self.handles.members.nodes().contains_key(&node) {
                    return Err(invalid("the node is a member, so its row is not vacant"));
                }
                let view = self
                    .hosts
                    .view_reaching(&call.metadata, Consistency::Local, None);
                let hosts = Arc::clone(&view.await?.projection);
                match hosts.machines().into_iter().find(|row| row.node == node) {
                    Some(row) => row.removal(),
                    None => return Ok(self.hosts.respond_at(response, hosts.revision())),
                }
            }
        };
        let command = Command::Trust(TrustCommand::Configure(change));
        let answer = self.hosts.write(&call, command).await?;
        Ok(self.hosts.respond_at(response, answer.revision))
    }

    /// Compares a destination with the stored one. Only a node can do that, because no response has the URL.
    async fn find_destination(
        &self,
        call: &Call,
        wanted: NewDestination,
    ) -> CallResult<ChangeSettingResponse> {
        let wanted = self.destination(wanted)?;
        let view = self
            .hosts
            .view_reaching(&call.metadata, Consistency::Linearizable, None);
        let hosts = Arc::clone(&view.await?.projection);
        let stored = hosts.destinations().find(|one| one.name == wanted.name);

        if let Some(stored) = stored {
            let comparisons = [
                ("URL", stored.url == wanted.url),
                ("delay", stored.after == wanted.after),
                (
                    "heartbeat option",
                    stored.is_heartbeat == wanted.is_heartbeat,
                ),
                ("summary option", stored.summary == wanted.summary),
            ];
            if let Some((field, _)) = comparisons.iter().find(|(_, is_equal)| !is_equal) {
                let name = &wanted.name;
                return Err(Status::already_exists(format!(
                    "the destination {name} exists with another {field}: choose another name, or remove it first"
                )));
            }
        }
        let response = ChangeSettingResponse {
            destination: stored.map(|stored| to_wire(stored, &[])),
        };
        Ok(self.hosts.respond_at(response, hosts.revision()))
    }

    fn destination(&self, new: NewDestination) -> Result<Destination, Status> {
        let unusable =
            |cause| grpc_status::invalid_field("url", format!("the URL cannot be used: {cause}"));
        let url: Url = new.url.parse().map_err(unusable)?;
        self.alarms.courier.check(&url).map_err(unusable)?;
        let after = new
            .after_seconds
            .map_or(ALARM_AFTER, |it| Duration::from_secs(it.into()));
        if after > ALARM_AFTER_MAX {
            return Err(grpc_status::invalid_field(
                "after_seconds",
                "an alarm can wait for a day at most",
            ));
        }
        Ok(Destination {
            name: match new.name.as_str() {
                "" => name(
                    &url.bare_host()
                        .replace(':', "-")
                        .chars()
                        .take(NAME_CHARS_MAX)
                        .collect::<String>(),
                )?,
                typed => name(typed)?,
            },
            origin: url.origin(),
            is_heartbeat: new.heartbeat || url.host == "hc-ping.com",
            summary: new.summary,
            url: SecretUrl(new.url),
            after,
            added: Timestamp::default(),
        })
    }

    pub(super) async fn test_everywhere(
        &self,
        request: Request<TestDestinationsRequest>,
    ) -> CallResult<TestDestinationsResponse> {
        let (call, request) = Call::open(request, Permission::Manage)?;
        let _permit = self.hosts.stream_permit(&call).await?;
        let (request, tested) = (&request, &select(&self.alarms, &request).await?);
        let deadline = Instant::now() + CATCH_UP_TIME + ATTEMPT_TIME + Duration::from_secs(1);
        let members = self.handles.members.nodes();
        let all = members
            .iter()
            .filter(|_| !tested.is_empty())
            .map(|(&id, member)| async move {
                if id == self.handles.id {
                    return self.alarms.test(tested).await;
                }
                match self
                    .handles
                    .peers
                    .test_destinations(id, request.clone(), deadline)
                    .await
                {
                    Ok(answer) => answer.deliveries,
                    Err(error) => Vec::from_iter(tested.iter().map(|it| Delivery {
                        destination: it.name.clone(),
                        node: member.name.clone(),
                        error: format!("not tested: {error}"),
                    })),
                }
            });
        let deliveries = join_all(all).await.concat();
        Ok(Response::new(TestDestinationsResponse { deliveries }))
    }

    pub(super) async fn note_backup(
        &self,
        request: Request<ReportBackupRequest>,
    ) -> CallResult<ReportBackupResponse> {
        let (call, report) = Call::open(request, Permission::Manage)?;
        // A revision that does not exist would hide all later backups.
        let revision = Some(Revision::new(report.revision));
        let view = self
            .hosts
            .view_reaching(&call.metadata, Consistency::Local, revision)
            .await?;
        // This node may have joined a moment ago.
        let (gossip, Handles { applied, clock, .. }) = (&self.alarms.gossip, &self.handles);
        gossip.fetch().await;
        let newest = Arc::clone(&applied.borrow());
        note_backup(gossip, &newest.projection, &call.by, &report, clock.now());
        let hosts = &view.projection;
        Ok(Response::new(ReportBackupResponse {
            lacks_schedule: hosts
                .backup_schedule()
                .is_none_or(|it| hosts.is_revoked(&it.by)),
        }))
    }
}

/// The destinations that a test is for.
pub(in crate::api) async fn select(
    alarms: &Alarms,
    request: &TestDestinationsRequest,
) -> Result<Vec<Arc<Destination>>, Status> {
    let mut applied = alarms.handles.applied.clone();
    let reached = applied.wait_for(|now| now.projection.revision().get() >= request.revision);
    if timeout(CATCH_UP_TIME, reached).await.is_err() {
        return Err(Status::unavailable(
            "the node does not have the destination yet",
        ));
    }
    let mut all: Vec<_> = applied
        .borrow()
        .projection
        .destinations()
        .cloned()
        .collect();
    hosts::sort::by(&mut all, |a, b| a.name.cmp(&b.name));
    if !request.name.is_empty() {
        let name = name(&request.name)?;
        all.retain(|it| it.name == name);
        if all.is_empty() {
            return Err(grpc_status::rejected(&Rejection::Trust(
                SettingRejection::Unknown(name).into(),
            )));
        }
    }
    Ok(all)
}

/// The name of a destination. The error does not repeat the text, which may be the URL.
fn name(text: &str) -> Result<String, Status> {
    let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b"-_.".contains(&byte);
    match (1..=NAME_CHARS_MAX).contains(&text.len()) && text.bytes().all(is_plain) {
        true => Ok(text.to_ascii_lowercase()),
        false => Err(grpc_status::invalid_field(
            "name",
            "the name of a destination has 1 to 64 letters, digits, dots, hyphens or underscores",
        )),
    }
}

fn schedule(
    NewSchedule {
        directory,
        within_seconds,
        keep,
    }: NewSchedule,
    by: &Actor,
) -> Result<Arc<BackupSchedule>, Status> {
    if !(1..=DIRECTORY_BYTES_MAX).contains(&directory.len()) || directory.contains(char::is_control)
    {
        return Err(invalid(
            "the directory is empty, too long, or has a control character",
        ));
    }
    Ok(Arc::new(BackupSchedule {
        by: by.clone(),
        directory,
        within: match within_seconds {
            0 => WITHIN,
            seconds => Duration::from_secs(seconds.into()),
        },
        keep: (keep > 0).then_some(keep),
    }))
}
