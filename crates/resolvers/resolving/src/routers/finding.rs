//! Makes the state of a router from its check and from its copy.

use dns::check::Path;
use monitoring::resolver::ResolverState;
use monitoring::routers::CopiedRecords;
use proto::cluster::router_copy::Fault;
use proto::cluster::router_report::State;
use proto::cluster::{RouterCopy, RouterReport};
use std::time::Duration;
use tokio::time::Instant;

/// What this node has found since its turn began.
pub(super) struct Finding {
    state: (State, Instant),
    /// Since when the copy has had a fault.
    faulty: Option<Instant>,
}

/// How long a copy may have a fault while the answers are right: the SSH server of a router may restart.
const FAULT_TIME: Duration = Duration::from_secs(10);

impl Finding {
    pub(super) fn new() -> Self {
        Self {
            state: (State::Unchecked, Instant::now()),
            faulty: None,
        }
    }

    /// If the router `relays` queries, a missing reply is a wrong answer, and no silence.
    pub(super) fn update(
        &mut self,
        check: &ResolverState,
        copy: Option<RouterCopy>,
        relays: bool,
    ) -> RouterReport {
        let fault = copy.as_ref().filter(|it| it.fault() != Fault::None);
        let has_lasted = self.has_lasting_fault(fault.is_some());
        let has_host = check.answered_host.is_some();
        // Right answers can be those of an old copy, so the first ones count only with a session that works.
        let works = |it: &RouterCopy| fault.is_none() && (it.revision > 0 || !has_host);
        let counts = self.state.0 == State::Right || copy.as_ref().is_none_or(works);
        // `router add` ends with the first right result, and promises that the router has all names.
        let awaits_first_records = self.state.0 != State::Right
            && copy.as_ref().is_some_and(|copy| copy.revision > 0)
            && matches!(
                check.copied_records,
                CopiedRecords::Due | CopiedRecords::Unknown
            );
        let answered = if counts && !awaits_first_records {
            check.answered
        } else {
            None
        };
        let (state, detail) = match (check.wrong.first_key_value(), fault) {
            (Some((Path::Resolver, wrong)), _) if !relays => (State::Silent, &*wrong.answer),
            (wrong, Some(fault)) if wrong.is_some() || has_lasted => (State::Wrong, &*fault.detail),
            (Some((_, wrong)), _) => (State::Wrong, &*wrong.answer),
            _ if answered.is_none() => (State::Unchecked, "is being checked"),
            _ if has_host => (State::Right, ""),
            _ => (
                State::Unchecked,
                "was not asked: the cluster has no host for it",
            ),
        };
        let report = self.enter(state, detail);
        let host = check.answered_host.iter();
        RouterReport {
            answered_revision: answered.unwrap_or_default().get(),
            answered_host: host.map(|it| it.as_str()).collect(),
            differences: check.differences.clone(),
            is_checking: check.is_checking || check.is_asking_all || check.is_confirming,
            copy,
            ..report
        }
    }

    /// An access point is right once it has shown the newest lease file.
    pub(super) fn update_access_point(&mut self, copy: RouterCopy) -> RouterReport {
        let fault = copy.fault();
        let has_lasted = self.has_lasting_fault(fault != Fault::None);
        let has_file = fault == Fault::None && copy.revision > 0;
        let report = match fault {
            Fault::Unreachable if has_lasted => self.enter(State::Silent, &copy.detail),
            _ if has_lasted => self.enter(State::Wrong, &copy.detail),
            _ if has_file || self.state.0 == State::Right => self.enter(State::Right, ""),
            _ => self.enter(State::Unchecked, "is being checked"),
        };
        RouterReport {
            answered_revision: copy.revision,
            copy: Some(copy),
            ..report
        }
    }

    fn has_lasting_fault(&mut self, has_fault: bool) -> bool {
        self.faulty = has_fault.then(|| self.faulty.unwrap_or_else(Instant::now));
        self.faulty
            .is_some_and(|since| since.elapsed() >= FAULT_TIME)
    }

    /// Notes the present state, and returns the report with it.
    fn enter(&mut self, state: State, detail: &str) -> RouterReport {
        if state != self.state.0 {
            self.state = (state, Instant::now());
        }
        RouterReport {
            state: state.into(),
            detail: detail.to_owned(),
            seconds: self.state.1.elapsed().as_secs(),
            looks_after: true,
            ..RouterReport::default()
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use hosts::{Hostname, Revision};

    #[tokio::test(start_paused = true)]
    async fn right_answers_count_only_with_a_copy_that_works() {
        let mut check = ResolverState::new("10.0.0.1:53".parse().unwrap());
        check.answered = Some(Revision::new(7));
        check.answered_host = Some(Hostname::parse("nas.lan").unwrap());
        let mut finding = Finding::new();
        for records in [CopiedRecords::Unknown, CopiedRecords::Due] {
            check.copied_records = records;
            let copy = RouterCopy {
                revision: 7,
                ..RouterCopy::default()
            };
            for earlier in [State::Unchecked, State::Silent, State::Wrong] {
                finding.state.0 = earlier;
                let report = finding.update(&check, Some(copy.clone()), false);
                assert_eq!(report.state(), State::Unchecked, "after {earlier:?}");
            }
        }

        check.copied_records = CopiedRecords::At(Revision::new(7));
        let mut update = |revision, fault: Fault| {
            let copy = RouterCopy {
                revision,
                fault: fault.into(),
                ..RouterCopy::default()
            };
            let report = finding.update(&check, Some(copy), false);
            (report.state(), report.answered_revision)
        };
        assert_eq!(update(0, Fault::None), (State::Unchecked, 0));
        assert_eq!(update(7, Fault::Receiver), (State::Unchecked, 0));
        assert_eq!(update(7, Fault::None), (State::Right, 7));
        assert_eq!(update(0, Fault::Unreachable), (State::Right, 7));
        tokio::time::advance(FAULT_TIME).await;
        assert_eq!(update(0, Fault::LoginRefused).0, State::Wrong);
        assert_eq!(update(7, Fault::None), (State::Right, 7));
    }
}
