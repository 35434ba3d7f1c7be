//! Checks that all acknowledged writes exist.

use super::ack_log::{self, AckedWrite};
use crate::output::{LostWrite, VerifyReport};
use client::{Client, Listing, View};
use hosts::{Host, HostId};
use reports::failure::Failure;
use std::collections::HashMap;
use std::path::Path;

/// Compares the acknowledged writes in a file with the hosts of the cluster.
pub(crate) async fn run(path: &Path, client: &mut Client) -> Result<VerifyReport, Failure> {
    let acked = ack_log::read(path)?;
    let listing = Listing {
        filter: None,
        limit: None,
        offset: None,
        view: View::default(),
    };
    let found = client.list_hosts(&listing).await?;
    Ok(compare(&acked, found.value))
}

fn compare(acked: &[AckedWrite], found: Vec<Host>) -> VerifyReport {
    let found: HashMap<HostId, Host> = found.into_iter().map(|host| (host.id, host)).collect();
    let lost: Vec<LostWrite> = acked
        .iter()
        .filter_map(|acked| {
            let problem = problem(acked, found.get(&acked.id))?;
            Some(LostWrite {
                request_id: acked.request.to_string(),
                id: acked.id.to_string(),
                hostname: acked.hostname.to_string(),
                ip_address: acked.address.to_string(),
                revision: acked.revision.get(),
                problem,
            })
        })
        .collect();
    VerifyReport {
        acknowledged: acked.len(),
        found: acked.len() - lost.len(),
        lost,
    }
}

/// Describes how a host differs from its acknowledged write. Later changes of the comment are expected: load tests make
/// them.
fn problem(acked: &AckedWrite, found: Option<&Host>) -> Option<String> {
    let Some(found) = found else {
        return Some("missing".to_owned());
    };
    if found.hostname != acked.hostname || found.data != acked.address {
        return Some(format!("is {} {}", found.data, found.hostname));
    }
    if found.version < acked.revision {
        return Some(format!("is at revision {}", found.version));
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;
    use hosts::{Address, HostFields, Hostname, RequestId, Revision, Timestamp};

    fn acked(number: u64) -> AckedWrite {
        AckedWrite {
            request: RequestId::parse(&format!("r-{number}")).unwrap(),
            id: HostId::from_u128(number.into()),
            hostname: Hostname::parse(&format!("h{number}.test")).unwrap(),
            address: Address::parse(&format!("198.18.0.{number}")).unwrap(),
            revision: Revision::new(number),
        }
    }

    fn found(acked: &AckedWrite) -> Host {
        Host {
            id: acked.id,
            fields: HostFields::new(acked.address, acked.hostname.clone()),
            version: acked.revision,
            created: Timestamp::from_millis(0),
            updated: Timestamp::from_millis(0),
        }
    }

    #[test]
    fn missing_and_different_hosts_are_lost_and_later_changes_are_not() {
        let writes: Vec<AckedWrite> = (1..=5).map(acked).collect();
        let mut there: Vec<Host> = writes.iter().map(found).collect();
        assert_eq!(compare(&writes, there.clone()).lost, []);
        there[0].version = Revision::new(77);
        there[1].fields.data = Address::parse("10.0.0.7").unwrap().into();
        there[2].version = Revision::new(1);
        there.remove(3);
        let verified = compare(&writes, there);
        let lost: Vec<_> = verified
            .lost
            .iter()
            .map(|lost| (lost.hostname.as_str(), lost.problem.as_str()))
            .collect();
        assert_eq!(
            lost,
            [
                ("h2.test", "is 10.0.0.7 h2.test"),
                ("h3.test", "is at revision 1"),
                ("h4.test", "missing"),
            ]
        );
        assert_eq!((verified.acknowledged, verified.found), (5, 2));
    }
}
