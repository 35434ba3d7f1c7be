//! Calls of `FailoverService`.

use super::Failover;
use crate::{CHANGE, Client, Committed, READ, Request, RequestKey};
use hosts::failover::{ExpectedList, FailoverCommand, Machine, Mode, SetFailover, Site};
use hosts::{Hostname, RecordName, Revision};
use proto::Reason;
use proto::cluster::CompareRequest;
use proto::convert::Consistency;
use proto::failover::{self as pb, change_failover_if_request::Change};
use reports::failover::{Effect, Explanation, FailoverChanged, FailoverPreview, Names, Probed};
use reports::failure::Failure;
use std::time::Duration;
use tokio::time::{Instant, sleep};

/// How long a resume waits for the verdict on an address that passes its check.
const VERDICT_TIME: Duration = Duration::from_secs(2);

impl Client {
    /// Changes failover names, and returns their new answers. If the request waits for the publication of a name with
    /// a check, or if the name is elected, it also waits for the first probes. With `expected`, a set or a deletion needs its list in that state.
    pub async fn change_failover(
        &mut self,
        command: FailoverCommand,
        expected: Option<ExpectedList>,
        request: &Request,
    ) -> Result<Committed<FailoverChanged>, Failure> {
        let answer = self.send_failover(&command, expected, &request.key).await?;
        // The report says what each name resolves to, and a script stops a drained server next.
        let request = request.awaiting_reloads();
        let mut done = self
            .finish(&request, Some(Revision::new(answer.revision)))
            .await?;
        let mut effect = Effect::from(answer);
        let mut moved = None;
        if let FailoverCommand::Set(set) = &command
            && set.check().is_some()
        {
            let waits = done.report.published.is_some() || set.mode() == Mode::Elected;
            moved = self
                .first_probes(&mut effect, set, waits.then(Instant::now))
                .await;
        } else if command.is_resume() {
            moved = self.verdicts_after_resume(&mut effect).await;
        }
        // The report has the new answer, so the nodes must have it, too.
        if let Some(moved) = moved {
            let waited = self.wait_for(moved, done.report.published.is_some()).await;
            done.waited = done.waited.and(waited.map(drop));
        }
        done.warnings.extend_from_slice(&effect.warnings);
        Ok(done.map(|done| FailoverChanged {
            command,
            effect,
            done,
        }))
    }

    /// Adds the state of the probes to `effect`, and waits for them if a wait `began`. Returns the revision at which
    /// they have moved the name.
    async fn first_probes(
        &mut self,
        effect: &mut Effect,
        set: &SetFailover,
        began: Option<Instant>,
    ) -> Option<Revision> {
        loop {
            let shown = self.show_failover(Some(set.name()), Consistency::Local);
            match effect.add_probes(shown.await, set, began.map(|it| it.elapsed())) {
                Probed::Not => sleep(Names::PAUSE).await,
                Probed::Same => return None,
                Probed::Moved(revision) => return Some(revision),
            }
        }
    }

    /// Waits until the resumed addresses of `effect` that pass their checks are up. Returns the revision at which they have
    /// moved a name.
    async fn verdicts_after_resume(&mut self, effect: &mut Effect) -> Option<Revision> {
        let end = Instant::now() + VERDICT_TIME;
        let mut moved = None;
        while effect.awaits_return() && Instant::now() < end {
            sleep(Names::PAUSE).await;
            // Without an answer, the report keeps the state of the change, which says that the address waits.
            let Ok(shown) = self.show_failover(None, Consistency::Linearizable).await else {
                break;
            };
            if let Probed::Moved(revision) = effect.update_names(shown) {
                moved = Some(revision);
            }
        }
        moved
    }

    async fn send_failover(
        &mut self,
        command: &FailoverCommand,
        expected: Option<ExpectedList>,
        key: &RequestKey,
    ) -> Result<pb::ChangeFailoverResponse, Failure> {
        let what = &operation(command);
        let answer = match command {
            FailoverCommand::Set(set) => {
                let message = pb::SetFailoverRequest::from(set);
                if let Some(expected) = expected {
                    return self
                        .send_if(what, Change::Set(message), expected, key)
                        .await;
                }
                self.change(what, key, CHANGE, message, Failover::set_failover)
            }
            FailoverCommand::Delete { name, site } => {
                let (name, site) = (name.to_string(), Site::text_of(site.as_ref()));
                let message = pb::DeleteFailoverRequest { name, site };
                if let Some(expected) = expected {
                    return self
                        .send_if(what, Change::Delete(message), expected, key)
                        .await;
                }
                self.change(what, key, CHANGE, message, Failover::delete_failover)
            }
            FailoverCommand::Drain { address } => {
                let address = address.to_string();
                let message = pb::DrainAddressRequest { address };
                self.change(what, key, CHANGE, message, Failover::drain_address)
            }
            FailoverCommand::Resume { address } => {
                let address = address.to_string();
                let message = pb::ResumeAddressRequest { address };
                self.change(what, key, CHANGE, message, Failover::resume_address)
            }
            FailoverCommand::DrainAll { machines } => {
                let message = pb::MachinesRequest::from(&machines[..]);
                self.change(what, key, CHANGE, message, Failover::drain_machines)
            }
            FailoverCommand::ResumeAll { machines } => {
                let message = pb::MachinesRequest::from(&machines[..]);
                self.change(what, key, CHANGE, message, Failover::resume_machines)
            }
            FailoverCommand::DrainName { name, machines } => {
                let message = pb::NameMachinesRequest::new(name, machines);
                self.change(what, key, CHANGE, message, Failover::drain_name)
            }
            FailoverCommand::ResumeName { name, machines } => {
                let message = pb::NameMachinesRequest::new(name, machines);
                self.change(what, key, CHANGE, message, Failover::resume_name)
            }
            FailoverCommand::Return { name } => {
                let name = name.to_string();
                let message = pb::ReturnFailoverRequest { name };
                self.change(what, key, CHANGE, message, Failover::return_failover)
            }
            FailoverCommand::ReturnList { name, site } => {
                let message = pb::ReturnFailoverListRequest {
                    name: name.to_string(),
                    site: Site::text_of(site.as_ref()),
                };
                self.change(what, key, CHANGE, message, Failover::return_failover_list)
            }
        };
        Ok(answer.await?.value)
    }

    async fn send_if(
        &mut self,
        what: &str,
        change: Change,
        expected: ExpectedList,
        key: &RequestKey,
    ) -> Result<pb::ChangeFailoverResponse, Failure> {
        let message = pb::ChangeFailoverIfRequest {
            change: Some(change),
            version: match expected {
                ExpectedList::Absent => String::new(),
                ExpectedList::Version(version) => version.to_string(),
            },
        };
        match self.change(what, key, CHANGE, message, Failover::change_failover_if).await {
            Ok(answer) => Ok(answer.value),
            Err(failure) if failure.reason == Reason::VersionMismatch => Err(failure
                .hint("read it again with `router-hosts failover show -f json`, and repeat with its version")),
            Err(failure) => Err(failure),
        }
    }

    /// Reads what `set` would take from the lists of other sites.
    pub async fn preview_failover(
        &mut self,
        set: &SetFailover,
    ) -> Result<FailoverPreview, Failure> {
        let what = format!("set the failover of {}", set.name());
        let message = pb::SetFailoverRequest::from(set);
        let answer = self.read(&what, READ, message, Failover::preview_failover);
        Ok(answer.await?.into())
    }

    /// Reads one name, or all that have a policy, with verdicts and the opinions of the observers.
    pub async fn show_failover(
        &mut self,
        name: Option<&Hostname>,
        consistency: Consistency,
    ) -> Result<Names, Failure> {
        let message = pb::ShowFailoverRequest {
            name: name.map(Hostname::to_string).unwrap_or_default(),
            consistency: consistency.to_wire(),
        };
        let what = "show failover names";
        let answer = self.read(what, READ, message, Failover::show_failover);
        Ok(answer.await?.into())
    }

    /// Reads the addresses that each node publishes for a name, why, and what its resolver answers.
    pub async fn explain(
        &mut self,
        name: &RecordName,
        consistency: Consistency,
    ) -> Result<Explanation, Failure> {
        let message = pb::ExplainRequest {
            records: true,
            name: name.to_string(),
            consistency: consistency.to_wire(),
        };
        let what = format!("explain {name}");
        let answer = self.read(&what, READ, message, Failover::explain);
        let answer = answer.await?;
        let compared = self.compare(CompareRequest {
            names: vec![name.to_string()],
            ..Default::default()
        });
        Ok(Explanation::new(name, answer, compared.await))
    }
}

fn operation(command: &FailoverCommand) -> String {
    match command {
        FailoverCommand::Set(set) => format!("set the failover of {}", set.name()),
        FailoverCommand::Delete { name, .. } => format!("delete the failover of {name}"),
        FailoverCommand::Drain { address } => format!("drain {address}"),
        FailoverCommand::Resume { address } => format!("resume {address}"),
        FailoverCommand::DrainAll { machines } => format!("drain {}", Machine::listed(machines)),
        FailoverCommand::ResumeAll { machines } => format!("resume {}", Machine::listed(machines)),
        FailoverCommand::DrainName { name, machines } => {
            format!("drain {} for {name}", Machine::listed(machines))
        }
        FailoverCommand::ResumeName { name, machines } => {
            format!("resume {} for {name}", Machine::listed(machines))
        }
        FailoverCommand::Return { name } | FailoverCommand::ReturnList { name, .. } => {
            format!("return {name}")
        }
    }
}
