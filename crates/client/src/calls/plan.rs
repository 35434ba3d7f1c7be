//! The calls of `apply`: reads all rows of one revision, and previews or commits a plan that was made from them.

use super::{Hosts, malformed, start};
use crate::{Call, Client, Listing, RequestKey, STREAM, View, required};
use hosts::{Host, Revision};
use proto::cluster::CompareRequest;
use proto::v1;
use reports::change::CommitInfo;
use reports::failure::Failure;

impl Client {
    /// All hosts and records of one revision, and that revision.
    pub async fn all_rows(&mut self, mut view: View) -> Result<(Vec<Host>, Revision), Failure> {
        let listing = Listing {
            view,
            ..Listing::default()
        };
        let hosts = self.list_hosts(&listing).await?;
        let revision = required(hosts.revision)?;
        let mut records = self.list_records(None, None, view).await?;
        if records.revision != hosts.revision && self.session().is_none() {
            view.at = Some(revision);
            records = self.list_records(None, None, view).await?;
        }
        let mut rows = hosts.value;
        rows.extend(records.value);
        Ok((rows, revision))
    }

    /// The warnings that the nodes would give for the apply of a plan.
    ///
    /// # Errors
    /// As [`Self::apply_plan`].
    pub async fn preview_plan(
        &mut self,
        parts: &[v1::ApplyPlanRequest],
    ) -> Result<Vec<String>, Failure> {
        let attempt = |transport, metadata| async move {
            let stream = tokio_stream::iter(Vec::from(parts));
            let answer = start(transport, metadata, stream, Hosts::preview_plan).await?;
            let (metadata, mut replies, _) = answer.into_parts();
            Ok((metadata, replies.message().await?))
        };
        let call = Call::read("preview the plan", self.limit(STREAM));
        let (metadata, preview) = self.call(call, attempt).await?;
        let v1::PreviewPlanResponse { planned_rows } =
            preview.ok_or_else(|| malformed("the result is missing"))?;

        self.note(metadata, true);
        let mut report = CommitInfo {
            failover_warnings: self.take_warnings(),
            warnings: std::mem::take(&mut self.consequences),
            ..CommitInfo::default()
        };
        if !planned_rows.is_empty() {
            let request = CompareRequest {
                planned_rows,
                ..CompareRequest::default()
            };
            report.add_comparison(self.compare(request).await);
        }
        Ok(report.warnings().map(str::to_owned).collect())
    }

    /// Commits the parts of a plan as one change, and returns its revision.
    ///
    /// # Errors
    /// `OVERTAKEN` if one of its names has changed since the plan was made.
    pub async fn apply_plan(
        &mut self,
        parts: &[v1::ApplyPlanRequest],
        key: &RequestKey,
    ) -> Result<Option<Revision>, Failure> {
        let attempt = |transport, metadata| async move {
            let stream = tokio_stream::iter(Vec::from(parts));
            let answer = start(transport, metadata, stream, Hosts::apply_plan).await?;
            let (metadata, mut replies, _) = answer.into_parts();
            Ok((metadata, replies.message().await?))
        };
        let call = Call {
            operation: "apply the file",
            key: Some(key),
            limit: self.timeout,
            is_status: false,
        };
        let (metadata, result) = self.call(call, attempt).await?;
        result.ok_or_else(|| malformed("the result is missing"))?;
        Ok(self.note(metadata, true))
    }
}
