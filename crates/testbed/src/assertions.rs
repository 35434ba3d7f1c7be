//! Assertions about a running cluster.
//!
//! Every node is queried directly: a node that is cut off reports another state than its peers report about it.

mod cluster_view;
pub(crate) mod junit;
#[cfg(feature = "dev")]
pub(crate) mod queried;
pub(crate) mod resolves;

use crate::bench;
use crate::output::{AssertionReport, VerifyReport};
use client::Client;
use client::settings::Settings;
use client::signals::Interrupt;
use cluster_view::{ClusterView, LocalFiles};
use reports::failure::{Failure, reasons};
use std::fmt;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

/// A condition to check.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Assertion {
    /// All nodes reach each other, follow one leader, have the same records and have written them to their hosts files.
    Converged,
    /// All nodes have the same records and equal hosts files.
    Equal,
    /// Every acknowledged write in this file exists.
    NoLostWrites(PathBuf),
    /// A DNS server answers these addresses.
    Resolves(resolves::Resolves),
    /// The proxy of `dev` has received this many queries.
    #[cfg(feature = "dev")]
    Queried(queried::Queried),
}

/// Checks an assertion, repeatedly for up to `within`. `local` is the directory of a `dev` cluster, whose hosts files
/// are compared as well.
///
/// # Errors
/// The result is unknown: no node answers, the file cannot be read, or a signal arrived.
pub(crate) async fn check(
    assertion: &Assertion,
    within: Duration,
    local: Option<&Path>,
    settings: Result<&Settings, Failure>,
    timeout: Option<Duration>,
) -> Result<AssertionReport, Failure> {
    let began = Instant::now();
    let (detail, problems) = match assertion {
        Assertion::NoLostWrites(file) => {
            let mut client = Client::new(settings?, timeout)?;
            compare_writes(&bench::verify::run(file, &mut client).await?)
        }
        Assertion::Converged | Assertion::Equal => {
            interruptible(compare_nodes(assertion, within, local, settings?, timeout)).await?
        }
        Assertion::Resolves(resolves) => interruptible(resolves.compare(within, timeout)).await?,
        #[cfg(feature = "dev")]
        Assertion::Queried(queried) => interruptible(queried.compare(within, timeout)).await?,
    };
    Ok(AssertionReport {
        assertion: assertion.command().to_owned(),
        holds: problems.is_empty(),
        took_ms: u64::try_from(began.elapsed().as_millis()).unwrap_or(u64::MAX),
        detail,
        problems,
    })
}

async fn interruptible<T>(work: impl Future<Output = Result<T, Failure>>) -> Result<T, Failure> {
    let mut interrupt = Interrupt::watch();
    tokio::select! {
        biased;
        () = interrupt.comes() => Err(Failure::of(reasons::INTERRUPTED, "interrupted before a result")),
        found = work => found,
    }
}

/// Polls all nodes until the assertion holds or the next poll would begin after `within`. Returns a summary and the
/// differences of the last poll.
async fn compare_nodes(
    assertion: &Assertion,
    within: Duration,
    local: Option<&Path>,
    settings: &Settings,
    timeout: Option<Duration>,
) -> Result<(String, Vec<String>), Failure> {
    let began = Instant::now();
    loop {
        let poll_began = Instant::now();
        let view = ClusterView::fetch(settings, timeout).await;
        // The next poll would begin too late.
        let last = poll_began.duration_since(began) + INTERVAL > within;
        match view {
            Ok(view) => {
                let problems = match assertion {
                    Assertion::Converged => view.not_converged(),
                    _ => view.not_equal(LocalFiles::read(local, &view)),
                };
                if problems.is_empty() || last {
                    return Ok((view.summary(), problems));
                }
            }
            Err(failure) if last => return Err(failure),
            Err(_) => {}
        }
        tokio::time::sleep(INTERVAL).await;
    }
}

/// Describes the result of a verification. An empty file fails, because it proves nothing.
fn compare_writes(verified: &VerifyReport) -> (String, Vec<String>) {
    let VerifyReport {
        acknowledged,
        found,
        lost,
    } = verified;
    let detail = format!("{found} of {acknowledged} acknowledged writes are there");
    if *acknowledged == 0 {
        let nothing = "the file holds no acknowledged write, so nothing is proved";
        return (detail, vec![nothing.to_owned()]);
    }
    let problems = lost.iter().map(|lost| {
        let (name, ip, revision) = (&lost.hostname, &lost.ip_address, lost.revision);
        format!(
            "{name} {ip}, acknowledged at revision {revision}: {}",
            lost.problem
        )
    });
    (detail, problems.collect())
}

impl Assertion {
    const fn command(&self) -> &'static str {
        match self {
            Self::Converged => "converged",
            Self::Equal => "equal",
            Self::NoLostWrites(_) => "no-lost-writes",
            Self::Resolves(_) => "resolves",
            #[cfg(feature = "dev")]
            Self::Queried(_) => "queried",
        }
    }
}

/// Its name in a JUnit file.
impl fmt::Display for Assertion {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(self.command())?;
        match self {
            Self::Resolves(resolves) => write!(out, " {}", resolves.name.as_str()),
            #[cfg(feature = "dev")]
            Self::Queried(queried) => write!(out, " {}", queried.filter.name),
            _ => Ok(()),
        }
    }
}

/// Between two polls.
const INTERVAL: Duration = Duration::from_millis(100);

#[cfg(test)]
mod tests {
    use super::*;
    use crate::output::LostWrite;

    #[test]
    fn lost_writes_are_listed_and_an_empty_file_fails() {
        let lost = LostWrite {
            request_id: "r-1".to_owned(),
            id: "01ARYZ6S41TSV4RRFFQ69G5FAV".to_owned(),
            hostname: "a.test".to_owned(),
            ip_address: "198.18.0.1".to_owned(),
            revision: 7,
            problem: "missing".to_owned(),
        };
        let mut verified = VerifyReport {
            acknowledged: 3,
            found: 2,
            lost: vec![lost],
        };
        let (detail, problems) = compare_writes(&verified);
        assert_eq!(detail, "2 of 3 acknowledged writes are there");
        assert_eq!(
            problems,
            ["a.test 198.18.0.1, acknowledged at revision 7: missing"]
        );
        (verified.found, verified.lost) = (3, Vec::new());
        assert_eq!(compare_writes(&verified).1, [""; 0]);
        (verified.acknowledged, verified.found) = (0, 0);
        assert!(compare_writes(&verified).1[0].contains("nothing is proved"));
    }
}
