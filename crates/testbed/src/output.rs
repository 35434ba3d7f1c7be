//! Reports of load tests, assertions, `dev` and `chaos`.

pub(crate) mod assertions;
pub(crate) mod bench;
#[cfg(feature = "dev")]
pub(crate) mod chaos;
#[cfg(feature = "dev")]
pub(crate) mod chaos_run;
#[cfg(feature = "dev")]
pub(crate) mod dev;
#[cfg(feature = "dev")]
pub(crate) mod dns_test;
#[cfg(feature = "dev")]
mod queries;
#[cfg(feature = "dev")]
mod ready;

pub(crate) use assertions::AssertionReport;
pub(crate) use bench::{
    BenchError, BenchReport, CleanReport, DiskReport, EndReason, Latency, LostWrite, VerifyReport,
};
#[cfg(feature = "dev")]
pub(crate) use chaos::{ChaosReport, FaultReport, NodeReport};
#[cfg(feature = "dev")]
pub(crate) use chaos_run::{ChaosFault, ChaosPlan, ChaosRun};
#[cfg(feature = "dev")]
pub(crate) use dev::{ClusterInfo, FileComparison, NodeFile, NodeOverview, Overview};
#[cfg(feature = "dev")]
pub(crate) use queries::{QueryList, QueryReport};
