//! Calls of the node's gRPC services in the name of the caller of a request.

use crate::App;
use crate::auth::Caller;
use crate::error::ApiError;
use crate::extract::{IDEMPOTENCY_KEY, Wait, parsed, text_of};
use axum::extract::FromRequestParts;
use axum::http::request::Parts;
use axum::http::{self, HeaderMap};
use futures::FutureExt as _;
use futures::future::BoxFuture;
use hosts::{RequestId, Revision};
use proto::access::access_service_client::AccessServiceClient;
use proto::certificates::certificate_service_client::CertificateServiceClient;
use proto::cluster::cluster_service_client::ClusterServiceClient;
use proto::cluster::{CompareRequest, Comparison, WaitPublishedRequest};
use proto::failover::failover_service_client::FailoverServiceClient;
use proto::history::history_service_client::HistoryServiceClient;
use proto::leases::lease_service_client::LeaseServiceClient;
use proto::metadata::{self, REQUEST_SINCE};
use proto::records::record_service_client::RecordServiceClient;
use proto::session::session_service_client::SessionServiceClient;
use proto::v1::hosts_service_client::HostsServiceClient;
use reports::change::CommitInfo;
use reports::failure::{Failure, chain};
use reports::status::Publication;
use std::convert::Infallible;
use std::sync::Arc;
use std::task::{Context, Poll};
use tonic::Request;
use tonic::body::Body;
use tonic::metadata::MetadataMap;

/// The gRPC services of a node, for one caller.
#[derive(Clone)]
pub struct Services(Arc<Answering>);

type Answering =
    dyn Fn(http::Request<Body>) -> BoxFuture<'static, http::Response<Body>> + Send + Sync;

impl Services {
    /// The services that `answer` implements.
    pub fn new(
        answer: impl Fn(http::Request<Body>) -> BoxFuture<'static, http::Response<Body>>
        + Send
        + Sync
        + 'static,
    ) -> Self {
        Self(Arc::new(answer))
    }
}

impl tower::Service<http::Request<Body>> for Services {
    type Response = http::Response<Body>;
    type Error = Infallible;
    type Future = BoxFuture<'static, Result<http::Response<Body>, Infallible>>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<(), Infallible>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, request: http::Request<Body>) -> Self::Future {
        (self.0)(request).map(Ok).boxed()
    }
}

/// A request of a known caller.
pub(crate) struct Call {
    pub(crate) app: Arc<App>,
    pub(crate) caller: Caller,
    pub(crate) services: Services,
    pub(crate) headers: HeaderMap,
    /// The id of its change: `Idempotency-Key`, or a random one.
    pub(crate) request_id: RequestId,
    /// If it is a retry, a log index from before the first attempt.
    pub(crate) since: Option<Revision>,
}

/// How long `wait` waits at most.
const WAIT_MS: u32 = 10_000;

impl FromRequestParts<Arc<App>> for Call {
    type Rejection = ApiError;

    async fn from_request_parts(parts: &mut Parts, app: &Arc<App>) -> Result<Self, ApiError> {
        let caller = parts.extensions.get::<Caller>();
        let caller = caller.ok_or_else(|| ApiError::internal("a public route needs a caller"))?;
        let id = text_of(&parts.headers, IDEMPOTENCY_KEY);
        let id = id.unwrap_or_else(|| format!("{:032x}", app.node.random()));
        let since = text_of(&parts.headers, REQUEST_SINCE);
        Ok(Self {
            app: Arc::clone(app),
            services: app.node.services(caller),
            caller: caller.clone(),
            headers: parts.headers.clone(),
            request_id: RequestId::parse(&id)
                .map_err(|cause| ApiError::invalid_field("Idempotency-Key", chain(&cause)))?,
            since: since
                .map(|since| parsed(REQUEST_SINCE, &since))
                .transpose()?,
        })
    }
}

impl Call {
    pub(crate) fn hosts(&self) -> HostsServiceClient<Services> {
        HostsServiceClient::new(self.services.clone())
    }

    pub(crate) fn records(&self) -> RecordServiceClient<Services> {
        RecordServiceClient::new(self.services.clone())
    }

    pub(crate) fn leases(&self) -> LeaseServiceClient<Services> {
        LeaseServiceClient::new(self.services.clone())
    }

    pub(crate) fn history(&self) -> HistoryServiceClient<Services> {
        HistoryServiceClient::new(self.services.clone())
    }

    pub(crate) fn sessions(&self) -> SessionServiceClient<Services> {
        SessionServiceClient::new(self.services.clone())
    }

    pub(crate) fn failover(&self) -> FailoverServiceClient<Services> {
        FailoverServiceClient::new(self.services.clone())
    }

    pub(crate) fn cluster(&self) -> ClusterServiceClient<Services> {
        ClusterServiceClient::new(self.services.clone())
    }

    pub(crate) fn access(&self) -> AccessServiceClient<Services> {
        AccessServiceClient::new(self.services.clone())
    }

    pub(crate) fn certificates(&self) -> CertificateServiceClient<Services> {
        CertificateServiceClient::new(self.services.clone())
    }

    /// The request for a change, which the cluster applies at most once. A read needs only its message.
    pub(crate) fn change<M>(&self, message: M) -> Request<M> {
        self.change_or_try(message, false)
    }

    /// As [`Self::change`], but a dry run is a read.
    pub(crate) fn change_or_try<M>(&self, message: M, dry_run: bool) -> Request<M> {
        let mut request = Request::new(message);
        if !dry_run {
            metadata::identify(request.metadata_mut(), &self.request_id, self.since);
        }
        request
    }

    /// The version in `If-Match`; `None` if any will do.
    pub(crate) fn if_match(&self) -> Result<Option<Revision>, ApiError> {
        let text = text_of(&self.headers, "if-match").filter(|text| text != "*");
        // A proxy that compresses makes an ETag weak.
        let version =
            |text: String| parsed("If-Match", text.trim_start_matches("W/").trim_matches('"'));
        text.map(version).transpose()
    }

    /// The commit of the change whose answer has this metadata, after the nodes have published it if `wait` says so.
    pub(crate) async fn commit(
        &self,
        answer: &MetadataMap,
        wait: Wait,
    ) -> Result<CommitInfo, ApiError> {
        self.commit_comparing(answer, wait, false).await
    }

    /// As [`Self::commit`]. With `is_compared`, the names of the change are compared without `wait=answering`, too.
    pub(crate) async fn commit_comparing(
        &self,
        answer: &MetadataMap,
        wait: Wait,
        is_compared: bool,
    ) -> Result<CommitInfo, ApiError> {
        let revision = revision(answer)?;
        let mut done = CommitInfo {
            revision,
            request_id: self.request_id.to_string(),
            asked_resolvers: wait == Wait::Answering,
            failover_warnings: metadata::warnings(answer),
            warnings: metadata::consequences(answer),
            ..CommitInfo::default()
        };
        if wait != Wait::Committed {
            done.published = self.wait_for(revision, done.asked_resolvers).await;
        }
        if is_compared || done.asked_resolvers {
            done.add_comparison(self.compare(Vec::new(), revision).await);
        }
        Ok(done)
    }

    /// Waits until the nodes have published a revision, or are `answering` it. `None` if that is unknown: the revision is
    /// committed, and an error would deny that.
    pub(crate) async fn wait_for(
        &self,
        revision: u64,
        answering: bool,
    ) -> Option<Vec<Publication>> {
        let message = WaitPublishedRequest {
            revision,
            timeout_ms: WAIT_MS,
            answering,
        };
        let answer = self.cluster().wait_published(message).await;
        let answer = answer.inspect_err(
            |status| tracing::debug!(%status, revision, "cannot wait for the publication"),
        );
        let nodes = answer.ok()?.into_inner().nodes;
        Some(nodes.into_iter().map(Publication::from).collect())
    }

    /// Compares the answers of the cluster and of each node's resolver for `names`, else for the names of `revision`.
    pub(crate) async fn compare(
        &self,
        names: Vec<String>,
        revision: u64,
    ) -> Result<Vec<Comparison>, Failure> {
        match self
            .cluster()
            .compare(CompareRequest { names, revision })
            .await
        {
            Ok(answer) => Ok(answer.into_inner().nodes),
            Err(status) => Err(*ApiError::from(status).failure),
        }
    }
}

/// The last change that an answer includes.
pub(crate) fn revision(answer: &MetadataMap) -> Result<u64, ApiError> {
    let revision = metadata::revision(answer).map(Revision::get);
    revision.ok_or_else(|| ApiError::internal("the answer has no revision"))
}

/// A part that every answer of this kind has.
pub(crate) fn required<T>(part: Option<T>) -> Result<T, ApiError> {
    part.ok_or_else(|| ApiError::internal("the answer is incomplete"))
}
