//! Failover names: their commands, their state, and their verdicts and moves in the history.

use super::policy::{
    check_keeping, invalid, kept_by, mode_from_wire, mode_to_wire, site_from_wire,
};
use super::table::convert;
use super::{InvalidMessage, timestamp_to_wire};
use crate::failover::change_failover_if_request::Change;
use crate::{failover as wire, v1};
use hosts::failover::{
    Candidate, Check, ExpectedList, FailoverCommand, Fault, Judgement, Machine, Move, Observation,
    Opinion, Probe, Selection, SetFailover, Site, Target, Verdict,
};
use hosts::limits::POLICY_NAME_HOSTS_MAX;
use hosts::{Address, Hostname, Projection};

impl From<&SetFailover> for wire::SetFailoverRequest {
    fn from(set: &SetFailover) -> Self {
        let pools = set.pools().iter().map(|pool| wire::Pool {
            addresses: texts(pool),
        });
        Self {
            name: set.name().to_string(),
            site: Site::text_of(set.site()),
            pools: pools.collect(),
            check: set.check().map(|check| check_keeping(check, set.kept())),
            mode: mode_to_wire(set.mode()),
        }
    }
}

impl TryFrom<wire::SetFailoverRequest> for FailoverCommand {
    type Error = InvalidMessage;

    fn try_from(
        wire::SetFailoverRequest {
            name,
            site,
            pools,
            check,
            mode,
        }: wire::SetFailoverRequest,
    ) -> Result<Self, InvalidMessage> {
        let pools = pools.iter().map(|wire::Pool { addresses }| list(addresses));
        let kept = check.as_ref().map(kept_by).unwrap_or_default();
        let set = SetFailover::new(
            hostname(&name)?,
            site_from_wire(&site)?,
            pools.collect::<Result<_, _>>()?,
            check.map(Check::try_from).transpose()?,
            mode_from_wire(mode)?,
        );
        Ok(Self::Set(set.map_err(invalid("pools"))?.keeping(kept)))
    }
}

convert!(wire::DeleteFailoverRequest => FailoverCommand::Delete { name, site });
convert!(wire::DrainAddressRequest => FailoverCommand::Drain { address });
convert!(wire::ResumeAddressRequest => FailoverCommand::Resume { address });
convert!(wire::ReturnFailoverRequest => FailoverCommand::Return { name });
convert!(wire::ReturnFailoverListRequest => FailoverCommand::ReturnList { name, site });

impl TryFrom<wire::ChangeFailoverIfRequest> for (FailoverCommand, ExpectedList) {
    type Error = InvalidMessage;

    fn try_from(
        wire::ChangeFailoverIfRequest { change, version }: wire::ChangeFailoverIfRequest,
    ) -> Result<Self, InvalidMessage> {
        let command = match change.ok_or(InvalidMessage::Missing { field: "change" })? {
            Change::Set(set) => set.try_into()?,
            Change::Delete(delete) => delete.try_into()?,
        };
        if version.is_empty() {
            return Ok((command, ExpectedList::Absent));
        }
        let version = version.parse().map_err(|_| InvalidMessage::Unknown {
            field: "version",
            known: "the versions that ShowFailover returns",
        })?;
        Ok((command, ExpectedList::Version(version)))
    }
}

impl From<&[Machine]> for wire::MachinesRequest {
    fn from(machines: &[Machine]) -> Self {
        let machines = machines.iter().map(Machine::to_string).collect();
        Self { machines }
    }
}

impl TryFrom<wire::MachinesRequest> for Vec<Machine> {
    type Error = InvalidMessage;

    fn try_from(
        wire::MachinesRequest { machines }: wire::MachinesRequest,
    ) -> Result<Self, InvalidMessage> {
        if !(1..=POLICY_NAME_HOSTS_MAX).contains(&machines.len()) {
            return Err(InvalidMessage::Machines);
        }
        let machines = machines
            .iter()
            .map(|it| it.parse().map_err(InvalidMessage::Machine));
        machines.collect()
    }
}

impl wire::NameMachinesRequest {
    /// The request for these `machines` of the failover name `name`.
    pub fn new(name: &Hostname, machines: &[Machine]) -> Self {
        Self {
            name: name.to_string(),
            machines: wire::MachinesRequest::from(machines).machines,
        }
    }
}

impl TryFrom<wire::NameMachinesRequest> for (Hostname, Vec<Machine>) {
    type Error = InvalidMessage;

    fn try_from(
        wire::NameMachinesRequest { name, machines }: wire::NameMachinesRequest,
    ) -> Result<Self, InvalidMessage> {
        Ok((
            hostname(&name)?,
            wire::MachinesRequest { machines }.try_into()?,
        ))
    }
}

/// Limits a list or a stream of changes to those with verdicts or moves.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum FailoverFilter {
    /// Of any name.
    All,
    /// Of this hostname.
    Name(Hostname),
}

impl FailoverFilter {
    /// The hostname; `None` for all.
    pub const fn name(&self) -> Option<&Hostname> {
        match self {
            Self::All => None,
            Self::Name(name) => Some(name),
        }
    }

    /// The value of the field `failover`.
    pub fn to_wire(&self) -> String {
        self.name().map(Hostname::to_string).unwrap_or_default()
    }
}

/// The messages of these hostnames, one for each site with hosts or an answer of its own. The candidates have no observations.
pub fn names_to_wire(hosts: &Projection, names: &[&Hostname]) -> Vec<wire::Name> {
    let last_moves = hosts.last_moves();
    let mut messages = Vec::new();
    for &name in names {
        let listed = hosts.sites_of(name);
        for site in hosts.answering_sites(name) {
            // A site without hosts has judged the list without a site.
            let list = if listed.contains(&site) { &site } else { &None };
            let site = site.as_ref();
            let selection = hosts.select(name, site);
            let candidates = selection.candidates.iter();
            let mut own: Vec<_> = candidates.filter(|it| it.priority.site == *list).collect();
            hosts::sort::by_key(&mut own, |it| it.priority.number.unwrap_or(u8::MAX));
            let moved = last_moves
                .get(&(name, site))
                .filter(|_| selection.own.is_none());
            messages.push(wire::Name {
                name: name.to_string(),
                site: Site::text_of(site),
                answer: Some((&selection).into()),
                since: moved.map(|change| timestamp_to_wire(change.time)),
                since_revision: moved.map_or(0, |change| change.revision.get()),
                version: hosts.list_version(name, site).to_string(),
                candidates: own.into_iter().map(Into::into).collect(),
            });
        }
    }
    messages
}

impl From<&Selection> for wire::Answer {
    fn from(selection: &Selection) -> Self {
        let decided = selection
            .own
            .as_ref()
            .map(|own| format!("decided by {} alone: ", own.name));
        let lost = selection
            .lost_family
            .map(|it| format!("; it has no healthy {it} address"));
        Self {
            addresses: texts(&selection.addresses()),
            why: selection.why.as_str().to_owned(),
            explanation: format!(
                "{}{}{}",
                decided.unwrap_or_default(),
                selection.why,
                lost.unwrap_or_default()
            ),
            lost_family: selection.lost_family.unwrap_or_default().to_owned(),
            decided_by: selection
                .own
                .as_ref()
                .map(|own| own.name.to_string())
                .unwrap_or_default(),
            last_known: false,
            is_failing: false,
            rival_primaries: Vec::new(),
        }
    }
}

impl From<&hosts::WeakenedList> for wire::WeakenedList {
    fn from(list: &hosts::WeakenedList) -> Self {
        Self {
            name: list.shared.hostname.to_string(),
            site: Site::text_of(list.site.as_ref()),
            address: list.shared.data.to_string(),
            loses_check: list.loses_check,
            loses_autonomy: list.loses_autonomy,
        }
    }
}

impl From<&Candidate> for wire::Candidate {
    fn from(candidate: &Candidate) -> Self {
        let Candidate {
            host,
            priority,
            judging_site: _,
            verdict,
            standing,
        } = candidate;
        let policy = host.policy.as_ref().map(|_| v1::Policy {
            site: Site::text_of(priority.site.as_ref()),
            failover: host
                .failover()
                .zip(priority.number)
                .map(|(failover, priority)| v1::Failover {
                    priority: priority.into(),
                    lists: Vec::new(),
                    ..failover.into()
                }),
        });
        Self {
            host_id: host.id.to_string(),
            address: host.data.to_string(),
            policy,
            standing: standing.as_str().to_owned(),
            target: candidate.target().as_ref().map(Into::into),
            verdict: verdict.as_deref().map(Into::into),
            observations: Vec::new(),
        }
    }
}

impl From<&Verdict> for wire::Verdict {
    fn from(verdict: &Verdict) -> Self {
        let Verdict {
            target: _,
            fault,
            since,
            up_since: _,
            falls,
        } = verdict;
        Self {
            up: fault.is_none(),
            since: Some(timestamp_to_wire(*since)),
            falls: *falls,
            reason: Fault::name_of(*fault).to_owned(),
        }
    }
}

impl From<&Target> for wire::Target {
    fn from(target: &Target) -> Self {
        let Target {
            address,
            probe,
            site,
            hostname,
        } = target;
        let [status, contains, host, send] = probe.option_texts();
        Self {
            address: address.to_string(),
            probe: probe.request(),
            status,
            contains,
            host,
            send,
            site: Site::text_of(site.as_ref()),
            hostname: hostname.as_ref().map_or(String::new(), Hostname::to_string),
        }
    }
}

impl TryFrom<wire::Target> for Target {
    type Error = InvalidMessage;

    fn try_from(
        wire::Target {
            address,
            probe,
            site,
            hostname,
            status,
            contains,
            host,
            send,
        }: wire::Target,
    ) -> Result<Self, InvalidMessage> {
        let probe = Probe::parse(&probe)
            .and_then(|probe| probe.with_options([&status, &contains, &host, &send]));
        Ok(Self {
            address: ip(&address)?,
            probe: probe.map_err(invalid("probe"))?,
            site: site_from_wire(&site)?,
            hostname: optional_hostname(&hostname)?,
        })
    }
}

impl From<&Observation> for wire::Observation {
    fn from(Observation { observer, opinion }: &Observation) -> Self {
        Self {
            observer: observer.clone(),
            opinion: opinion.as_str().to_owned(),
            reason: Fault::name_of(opinion.fault()).to_owned(),
            ..Self::default()
        }
    }
}

impl From<&Judgement> for wire::Judgement {
    fn from(judgement: &Judgement) -> Self {
        let Judgement {
            target,
            fault,
            observations,
        } = judgement;
        Self {
            target: Some(target.into()),
            up: fault.is_none(),
            reason: Fault::name_of(*fault).to_owned(),
            observations: observations.iter().map(Into::into).collect(),
        }
    }
}

impl TryFrom<wire::Judgement> for Judgement {
    type Error = InvalidMessage;

    /// Leaves out opinions that only later versions know.
    fn try_from(
        wire::Judgement {
            target,
            up,
            reason,
            observations,
        }: wire::Judgement,
    ) -> Result<Self, InvalidMessage> {
        let target = target.ok_or(InvalidMessage::Missing { field: "target" })?;
        let observations = observations.into_iter().filter_map(|observation| {
            let wire::Observation {
                observer,
                opinion,
                reason,
                status: _,
                failing_ms: _,
                down_after_ms: _,
            } = observation;
            let opinion = Opinion::from_name(&opinion, Fault::from_name(&reason))?;
            Some(Observation { observer, opinion })
        });
        Ok(Self {
            target: target.try_into()?,
            fault: (!up).then(|| Fault::from_name(&reason)),
            observations: observations.collect(),
        })
    }
}

convert!(wire::Move <=> Move { name, site, before, after });

/// Parses the field `name`.
///
/// # Errors
/// [`InvalidMessage::Name`].
pub fn hostname(text: &str) -> Result<Hostname, InvalidMessage> {
    Hostname::parse(text).map_err(InvalidMessage::Name)
}

/// Like [`hostname`]; `None` for an empty field.
///
/// # Errors
/// [`InvalidMessage::Name`].
pub fn optional_hostname(text: &str) -> Result<Option<Hostname>, InvalidMessage> {
    (!text.is_empty()).then(|| hostname(text)).transpose()
}

pub(super) fn ip(text: &str) -> Result<Address, InvalidMessage> {
    Address::parse(text).map_err(InvalidMessage::FailoverAddress)
}

fn list(texts: &[String]) -> Result<Vec<Address>, InvalidMessage> {
    texts.iter().map(|text| ip(text)).collect()
}

fn texts(addresses: &[Address]) -> Vec<String> {
    addresses.iter().map(Address::to_string).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use hosts::Absent;
    use hosts::failover::{Mode, Timing};

    #[test]
    fn a_request_sets_all_options_and_that_of_an_earlier_client_keeps_them() {
        let check = Check {
            probe: Probe::stored("http:80/ contains=ok").unwrap(),
            timing: Timing::new(None, None).unwrap(),
        };
        let (name, pools) = (
            hostname("db.lan").unwrap(),
            vec![vec![ip("10.0.0.7").unwrap()]],
        );
        let set = SetFailover::new(name, None, pools, Some(check), Mode::Failback).unwrap();
        let mut request = wire::SetFailoverRequest::from(&set);
        let received = FailoverCommand::try_from(request.clone());
        assert_eq!(received.unwrap(), FailoverCommand::Set(set));

        request.check = Some(v1::Check {
            probe: "http:80/".into(),
            ..Default::default()
        });
        let received = FailoverCommand::try_from(request).unwrap();
        let kept = Absent(Absent::OPTIONS);
        assert!(matches!(received, FailoverCommand::Set(set) if set.kept() == kept));
    }
}
