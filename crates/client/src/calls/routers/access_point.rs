//! Waits until an access point has its lease file.

use super::{COPY_WAIT, FAULT_TIME, POLL_INTERVAL, StoredRouter, is_lasting, late};
use crate::Client;
use proto::cluster::router_copy::Fault;
use proto::cluster::router_report::State;
use reports::failure::{Failure, reasons};
use reports::router::RouterAdded;
use tokio::time::{Instant, sleep};

impl Client {
    /// As [`Self::wait_for_router`].
    pub(super) async fn wait_for_access_point(
        &mut self,
        stored: &StoredRouter,
        progress: impl Fn(&str),
    ) -> Result<RouterAdded, Failure> {
        let name = &stored.router.name;
        let began = Instant::now();
        let limit = self.limit(COPY_WAIT);
        loop {
            let access_point = self.router(name).await?;
            let report = access_point.report.clone().unwrap_or_default();
            let is_right = report.state() == State::Right;
            let file = report.copy.unwrap_or_default();
            let fault = file.fault();
            if is_right && fault == Fault::None && file.revision >= stored.revision {
                let mut warnings = stored.report.warnings.clone();
                warnings.extend(Some(file.detail).filter(|warning| !warning.is_empty()));
                return Ok(RouterAdded {
                    router: Some(access_point.into()),
                    warnings,
                    ..RouterAdded::default()
                });
            }

            let detail: &str = if access_point.node_id == 0 {
                &report.detail
            } else if fault == Fault::None {
                "has not got its lease file yet"
            } else {
                &file.detail
            };
            let sentence = format!("the access point {name} {detail}");
            if is_lasting(fault, false, true) && began.elapsed() >= FAULT_TIME.min(limit) {
                return Err(Failure::of(reasons::ROUTER_UNCHECKED, sentence));
            }
            if began.elapsed() >= limit {
                return Err(late(name, limit, detail, fault, true));
            }
            progress(&sentence);
            sleep(POLL_INTERVAL).await;
        }
    }
}
