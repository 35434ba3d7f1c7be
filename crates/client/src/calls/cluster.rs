//! Calls of `ClusterService` for the status, for waiting, for the comparison and for settings.

use super::Cluster;
use crate::{Answer, CHANGE, Call, Client, READ, RequestKey};
use hosts::Revision;
use proto::cluster as pb;
use proto::cluster::change_setting_request::Change;
use reports::failure::Failure;
use reports::status::{Delivery, Destination, Publication, ResolverState, Status, Tested};
use std::time::Duration;

/// Maximum time that a node waits for its peers, whatever `--timeout` is. The protocol would permit 600 s.
const WAIT_MAX: Duration = Duration::from_secs(60);
/// Time that a node waits for its peers, without `--timeout`.
const WAIT: Duration = Duration::from_secs(30);
/// Further time for a resolver that forwards. It keeps an old answer for the default TTL of 60 s.
const CACHE_WAIT: Duration = Duration::from_secs(40);
/// Additional time of the client, so that the node's answer arrives.
const GRACE: Duration = Duration::from_secs(5);
/// Time for a test of destinations, which takes a node up to 13 s.
const TEST: Duration = Duration::from_secs(60);

impl Client {
    /// Reads the state of all nodes.
    pub async fn status(&mut self) -> Result<Status, Failure> {
        self.request_status(self.limit(READ), false).await
    }

    /// Reads the state of all nodes without the hashes of their hosts files, which take a node some time if it has many
    /// hosts.
    pub async fn status_without_hashes(&mut self) -> Result<Status, Failure> {
        self.request_status(self.limit(READ), true).await
    }

    /// Checks that all members read a record format, before a request with fields that an older node would ignore.
    /// `subject` is what needs the format, in the plural.
    ///
    /// # Errors
    /// `OLD_MEMBER`, with the names of the members that are not known to read it.
    pub async fn require_format(&mut self, format: u32, subject: &str) -> Result<(), Failure> {
        let status = self.status_without_hashes().await?;
        if status.usable_format >= format {
            return Ok(());
        }
        let old = status
            .nodes
            .iter()
            .filter(|node| node.newest_format < format);
        let names = Vec::from_iter(old.map(|node| node.name.as_str()));
        let message = format!(
            "{subject} need a newer version on {}: upgrade and start it, or remove it from the cluster",
            names.join(", ")
        );
        Err(Failure::of(reports::failure::reasons::OLD_MEMBER, message))
    }

    /// What each node reports about itself.
    pub(crate) async fn node_reports(&mut self) -> Result<Vec<pb::NodeStatus>, Failure> {
        Ok(self.status_message(self.limit(READ), true).await?.nodes)
    }

    async fn request_status(
        &mut self,
        limit: Duration,
        without_file_hash: bool,
    ) -> Result<Status, Failure> {
        Ok(self.status_message(limit, without_file_hash).await?.into())
    }

    async fn status_message(
        &mut self,
        limit: Duration,
        without_file_hash: bool,
    ) -> Result<pb::StatusResponse, Failure> {
        let message = pb::StatusRequest {
            without_file_hash,
            reads_codes: true,
        };
        let call = Call::status("ask for the status of the cluster", limit);
        let answer = self.answer(call, message, Cluster::status).await?.value;
        let addresses = answer.nodes.iter();
        let addresses = addresses.filter_map(|node| Some((node.id, node.address.parse().ok()?)));
        self.nodes = addresses.collect();
        Ok(answer)
    }

    /// Waits until every reachable node has written its hosts file at `revision` or later, or the time is over.
    pub async fn wait_published(
        &mut self,
        revision: Revision,
    ) -> Result<Vec<Publication>, Failure> {
        self.wait_for(revision, false).await
    }

    /// Compares the answers of the cluster and of each node's resolver.
    pub async fn compare(
        &mut self,
        message: pb::CompareRequest,
    ) -> Result<Vec<pb::Comparison>, Failure> {
        // The nodes repeat their queries for 3 s.
        let call = Call::read("ask the resolvers", self.limit(READ) + GRACE);
        Ok(self
            .answer(call, message, Cluster::compare)
            .await?
            .value
            .nodes)
    }

    /// Changes a destination of alarms, or the schedule of backups.
    pub async fn change_setting(
        &mut self,
        mut change: Change,
        key: &RequestKey,
    ) -> Result<Answer<pb::ChangeSettingResponse>, Failure> {
        if let Change::Add(new) | Change::Find(new) = &mut change {
            new.url = new.url.trim_start_matches('\u{feff}').trim().to_owned();
        }
        let message = pb::ChangeSettingRequest {
            change: Some(change),
        };
        self.change(
            "change a setting of the cluster",
            key,
            CHANGE,
            message,
            Cluster::change_setting,
        )
        .await
    }

    /// Tells the cluster the result of a probe of the LAN.
    pub async fn report_announced_dns(
        &mut self,
        announced: pb::AnnouncedDns,
    ) -> Result<(), Failure> {
        let call = Call::read("report the announced DNS servers", self.limit(READ));
        self.answer(call, announced, Cluster::report_announced_dns)
            .await?;
        Ok(())
    }

    /// Adds a destination of alarms, and lets every node test it. The destination stays also if no test arrives.
    pub async fn add_destination(
        &mut self,
        new: pb::NewDestination,
        key: &RequestKey,
    ) -> Result<Tested, Failure> {
        let answer = self.change_setting(Change::Add(new), key).await?;
        let added = answer.value.destination.map(Destination::from);
        let name = added.as_ref().map_or("", |it| &it.name);
        let tested = self.test_destinations(name, answer.revision).await;
        let hint = "the destination is added: run `router-hosts alarm test`";
        Ok(Tested {
            added,
            deliveries: tested.map_err(|failure| failure.hint(hint))?,
            hooks: Vec::new(),
        })
    }

    /// Lets every node send a test to the destination `name`, or to all if it is empty, after it has applied `revision`.
    pub async fn test_destinations(
        &mut self,
        name: &str,
        revision: Option<Revision>,
    ) -> Result<Vec<Delivery>, Failure> {
        let message = pb::TestDestinationsRequest {
            name: name.to_owned(),
            revision: revision.map_or(0, Revision::get),
        };
        let answer = self
            .read(
                "test the destinations",
                TEST,
                message,
                Cluster::test_destinations,
            )
            .await?;
        Ok(answer.deliveries.into_iter().map(Delivery::from).collect())
    }

    /// As [`Self::wait_published`]. With `answering`, it also waits for the resolvers of the nodes that check one.
    pub(crate) async fn wait_for(
        &mut self,
        revision: Revision,
        answering: bool,
    ) -> Result<Vec<Publication>, Failure> {
        let wait = self.limit(WAIT).min(WAIT_MAX);
        let nodes = self.wait_up_to(wait, revision, answering).await?;
        // A node reports a fault after 5 s, unless a cache can explain it.
        let may_cache = |node: &Publication| {
            let routers = node.routers.iter().map(|router| router.state);
            routers
                .chain(node.resolver)
                .any(|it| it == ResolverState::Checking)
        };
        if answering && self.timeout.is_none() && nodes.iter().any(may_cache) {
            return self.wait_up_to(CACHE_WAIT, revision, answering).await;
        }
        Ok(nodes)
    }

    /// The state of each node when all have published `revision`, or after `wait`. `answering` includes their resolvers.
    pub async fn wait_up_to(
        &mut self,
        wait: Duration,
        revision: Revision,
        answering: bool,
    ) -> Result<Vec<Publication>, Failure> {
        let what = format!("wait until revision {revision} is published");
        let message = pb::WaitPublishedRequest {
            revision: revision.get(),
            timeout_ms: u32::try_from(wait.as_millis()).unwrap_or(u32::MAX),
            answering,
        };
        let call = Call::read(&what, wait + GRACE);
        let answer = self.answer(call, message, Cluster::wait_published);
        let nodes = answer.await?.value.nodes;
        Ok(nodes.into_iter().map(Publication::from).collect())
    }
}
