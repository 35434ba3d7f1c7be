//! Saves the answers of a resolver, and compares later answers with them.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use serde::{Deserialize, Serialize};
use tokio::time::{Instant, sleep};

use crate::asker::{Asker, SECOND_WAIT};
use crate::connecting::{Connecting, is_domain_added, is_shortened_to};
use crate::effect::{HarmlessChange, Outcome, is_cname_completed, is_forwarded_challenge, judge};
use crate::leases::StaticLeases;
use crate::questions::{ADDRESS_TYPES, PUBLIC_NAME, Question, is_reverse};
use crate::words::is_nowhere;
use crate::{
    Answer, Comparison, Difference, Effect, Origin, Progress, Questions, RecordType, Sample, Server,
};

/// The answers of a resolver before a change. A later process can load them and compare.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SavedAnswers {
    answers: Vec<SavedAnswer>,
    origins: Vec<Origin>,
    sample: Option<Sample>,
    /// The addresses in the files.
    addresses: BTreeSet<IpAddr>,
    #[serde(default)]
    leases: StaticLeases,
    /// Whether even a public name had the AA flag: dnsmasq passes on the flag of its upstream server.
    is_upstream_authoritative: bool,
    /// As in [`Questions`].
    #[serde(default)]
    domains: BTreeSet<String>,
    /// As in [`Connecting`].
    #[serde(default)]
    dhcp_domain: Option<String>,
    /// As in [`Connecting`].
    #[serde(default)]
    own_name: Option<String>,
    /// When this process has asked. Without a restart, the resolver still counts those queries during the comparison.
    #[serde(skip)]
    turns: VecDeque<Instant>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct SavedAnswer {
    question: Question,
    /// An index into the origins.
    origin: Option<usize>,
    answer: Answer,
    /// Whether connecting brings data of the cluster for this name.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    is_cluster_name: bool,
}

/// The resolver has ignored, refused or failed every question, so a comparison would prove nothing.
#[derive(Clone, Copy, Debug, thiserror::Error)]
#[error("the resolver at {address} answers no query of this machine")]
pub struct NoReply {
    pub address: SocketAddr,
}

type LaterAnswers = BTreeMap<Question, Answer>;

impl SavedAnswers {
    /// Asks the questions, or a sample if they are too many for the server.
    ///
    /// # Errors
    /// No question has got an answer.
    pub async fn ask(
        server: Server,
        questions: Questions,
        progress: Progress<'_>,
    ) -> Result<Self, NoReply> {
        Self::ask_up_to(DEFINED_PERCENT, Asker::new(server), questions, progress).await
    }

    /// As [`Self::ask`], with a sample that never has to wait for the rate limit. That limit may be a guess.
    ///
    /// # Errors
    /// No question has got an answer.
    pub async fn ask_briefly(
        server: Server,
        questions: Questions,
        progress: Progress<'_>,
    ) -> Result<Self, NoReply> {
        let asker = Asker::for_unknown_kind(server);
        Self::ask_up_to(SAMPLE_PERCENT, asker, questions, progress).await
    }

    async fn ask_up_to(
        defined_percent: usize,
        asker: Asker,
        questions: Questions,
        progress: Progress<'_>,
    ) -> Result<Self, NoReply> {
        let server = asker.server;
        let share = |percent| match server.rate_limit {
            Some(limit) => limit.percent(percent).min(QUESTIONS_MAX),
            None => QUESTIONS_MAX,
        };
        let (chosen, sample) = questions.choose(share(SAMPLE_PERCENT), share(defined_percent));
        let asked = Vec::from_iter(chosen.iter().map(|(question, _)| question));
        let answers = asker.ask_all(&asked, progress).await;
        if answers.iter().all(Answer::is_failure) {
            return Err(NoReply {
                address: server.address,
            });
        }

        let is_upstream_authoritative = asked.iter().zip(&answers).any(|(question, answer)| {
            let is_public =
                |address| !is_private(address) && !questions.addresses.contains(&address);
            question.name == PUBLIC_NAME && answer.is_local() && answer.addresses().any(is_public)
        });
        let mut saved = Self {
            answers: Vec::new(),
            origins: questions.origins,
            sample,
            addresses: questions.addresses,
            leases: questions.leases,
            is_upstream_authoritative,
            domains: questions.domains,
            dhcp_domain: None,
            own_name: None,
            turns: asker.into_turns(),
        };
        for ((question, reason), mut answer) in chosen.into_iter().zip(answers) {
            answer.is_relayed = saved.is_public(&question, &answer);
            saved.answers.push(SavedAnswer {
                question,
                origin: reason.origin,
                answer,
                is_cluster_name: false,
            });
        }
        Ok(saved)
    }

    /// Makes the intended changes of a connection harmless.
    pub fn allow(&mut self, connecting: Connecting) {
        for saved in &mut self.answers {
            let mut names = saved.answer.alias.iter().chain([&saved.question.name]);
            saved.is_cluster_name = names.any(|name| connecting.has_name(name, &self.domains));
        }
        self.dhcp_domain = connecting.dhcp_domain;
        self.own_name = connecting.own_name;
    }

    /// Asks again. It waits up to 20 s for a resolver that is starting, and up to 5 s for differences to end.
    pub async fn compare(&self, server: Server, progress: Progress<'_>) -> Comparison {
        let asker = Asker::new(server);
        let mut later = LaterAnswers::new();
        self.until_replying(&asker).await;
        let all = Vec::from_iter(self.answers.iter().map(|saved| &saved.question));
        // The few repetitions below do not wait for these turns.
        let paced = Asker::after(server, self.turns.clone());
        later.extend(self.ask_again(&paced, &all, progress).await);

        // A resolver that has just started may still lack its zones, or its upstream server.
        let deadline = Instant::now() + SETTLE_TIME;
        let mut pause = FIRST_PAUSE;
        loop {
            let differing = self
                .answers
                .iter()
                .filter(|saved| matches!(self.outcome(saved, &later), Outcome::Differs(_)));
            let differing = Vec::from_iter(differing.map(|saved| &saved.question));
            let time_left = deadline.saturating_duration_since(Instant::now());
            if differing.is_empty() || time_left.is_zero() {
                return self.comparison(&later);
            }
            sleep(pause.min(time_left)).await;
            pause *= 3;
            later.extend(self.ask_again(&asker, &differing, &|_, _| ()).await);
        }
    }

    /// The number of questions that were asked.
    pub const fn len(&self) -> usize {
        self.answers.len()
    }

    /// The number of questions that have got no reply.
    pub fn unanswered(&self) -> usize {
        let codes = self.answers.iter().map(|saved| saved.answer.code);
        codes.filter(Option::is_none).count()
    }

    /// Whether no question was asked.
    pub const fn is_empty(&self) -> bool {
        self.answers.is_empty()
    }

    /// The first target of the saved PTR answer for `name`.
    pub fn pointer(&self, name: &str) -> Option<&str> {
        let saved = self.answers.iter().find(|saved| {
            saved.question.name == name && saved.question.record_type == RecordType::PTR
        })?;
        saved.answer.data.first().map(String::as_str)
    }

    /// Keeps the answers of each name that has an answer for which `matters` is true. Failures are not kept.
    pub fn retain_names(&mut self, matters: impl Fn(&str, &Answer) -> bool) {
        let mattering = self
            .answers
            .iter()
            .filter(|saved| matters(&saved.question.name, &saved.answer));
        let names = BTreeSet::from_iter(mattering.map(|saved| saved.question.name.clone()));
        self.answers
            .retain(|saved| names.contains(&saved.question.name) && !saved.answer.is_failure());
    }

    async fn until_replying(&self, asker: &Asker) {
        let answered = self
            .answers
            .iter()
            .filter(|saved| !saved.answer.is_failure());
        // Local data does not depend on the upstream server.
        let Some(probe) = answered.min_by_key(|saved| !saved.answer.is_local()) else {
            return;
        };
        let deadline = Instant::now() + START_TIME;
        while asker.ask(&probe.question, SECOND_WAIT).await.code.is_none()
            && Instant::now() < deadline
        {
            sleep(FIRST_PAUSE).await;
        }
    }

    async fn ask_again(
        &self,
        asker: &Asker,
        questions: &[&Question],
        progress: Progress<'_>,
    ) -> LaterAnswers {
        let answers = asker.ask_all(questions, progress).await;
        let mut later = LaterAnswers::new();
        for (&question, mut answer) in questions.iter().zip(answers) {
            answer.is_relayed = self.is_public(question, &answer);
            later.insert(question.clone(), answer);
        }
        later
    }

    /// Whether the data may vary. The AA flag is not enough: local data lacks it if it is from another server of the home.
    fn is_public(&self, question: &Question, answer: &Answer) -> bool {
        let is_own = |address| is_private(address) || self.addresses.contains(&address);
        if !answer.has_data() || is_reverse(&question.name) || answer.addresses().any(is_own) {
            return false;
        }
        // The flag describes only the first record, which may be a local CNAME for a public name.
        let is_flag_misleading = self.is_upstream_authoritative || answer.alias.is_some();
        answer.is_relayed || (is_flag_misleading && ADDRESS_TYPES.contains(&question.record_type))
    }

    fn comparison(&self, later: &LaterAnswers) -> Comparison {
        let mut comparison = Comparison {
            sample: self.sample,
            ..Comparison::default()
        };
        for saved in &self.answers {
            match self.outcome(saved, later) {
                Outcome::Same => {}
                Outcome::Harmless(change) => {
                    comparison.harmless += 1;
                    let names = comparison.harmless_changes.entry(change).or_default();
                    names.insert(saved.question.name.clone());
                }
                Outcome::OfflineLease => {
                    comparison.harmless += 1;
                    comparison
                        .offline_leases
                        .insert(saved.question.name.clone());
                }
                Outcome::Unknown => comparison.unanswered += 1,
                Outcome::Differs(effect) => comparison.differences.push(Difference {
                    name: saved.question.name.clone(),
                    record_type: saved.question.record_type,
                    origin: saved
                        .origin
                        .and_then(|index| self.origins.get(index))
                        .cloned(),
                    before: saved.answer.clone(),
                    after: later.get(&saved.question).cloned().unwrap_or_default(),
                    effect,
                }),
            }
        }
        comparison.compared = self.len() - comparison.unanswered;
        comparison
            .differences
            .sort_by_key(|difference| difference.effect);
        comparison
    }

    fn outcome(&self, saved: &SavedAnswer, later: &LaterAnswers) -> Outcome {
        let before = &saved.answer;
        let question = &saved.question;
        let of_type = |record_type| {
            later.get(&Question {
                name: question.name.clone(),
                record_type,
            })
        };
        let addresses = Vec::from_iter(ADDRESS_TYPES.into_iter().filter_map(of_type));
        let no_reply = Answer::default();
        let after = later.get(question).unwrap_or(&no_reply);
        let outcome = judge(question.record_type, before, after, &addresses);
        let Outcome::Differs(effect) = outcome else {
            return outcome;
        };

        if is_forwarded_challenge(&question.name, question.record_type, effect) {
            return Outcome::Harmless(HarmlessChange::ChallengeForwarded);
        }
        if effect == Effect::Added && self.leases.explains(&question.name, after) {
            return Outcome::OfflineLease;
        }
        let of_name = |name: &str| {
            later.get(&Question {
                name: name.to_owned(),
                record_type: question.record_type,
            })
        };
        if is_cname_completed(before, after, of_name) {
            return Outcome::Harmless(HarmlessChange::CnameCompleted);
        }
        if saved.is_cluster_name && !before.is_local() && after.is_local() {
            return Outcome::Harmless(HarmlessChange::ClusterNameAdded);
        }
        if let Some(domain) = &self.dhcp_domain
            && is_domain_added(domain, question, before, after)
        {
            return Outcome::Harmless(HarmlessChange::DhcpDomainAdded);
        }
        if let Some(own_name) = &self.own_name
            && is_shortened_to(own_name, before, after)
        {
            return Outcome::Harmless(HarmlessChange::OwnReverseNameShortened);
        }
        outcome
    }
}

/// Whether the address is not reachable on the Internet. VPNs use 100.64.0.0/10 (RFC 6598).
const fn is_private(address: IpAddr) -> bool {
    match address {
        _ if is_nowhere(address) => true,
        IpAddr::V4(address) => {
            address.is_private()
                || address.is_link_local()
                || matches!(address.octets(), [100, 64..128, ..])
        }
        IpAddr::V6(address) => address.is_unique_local() || address.is_unicast_link_local(),
    }
}

/// The most questions of one comparison.
const QUESTIONS_MAX: usize = 10_000;

/// The size of a sample, as a part of the rate limit: the questions before and after a change fit into one interval.
const SAMPLE_PERCENT: usize = 30;

/// The same for the names that the lines define. They are worth a wait of two intervals.
const DEFINED_PERCENT: usize = 200;

const START_TIME: Duration = Duration::from_secs(20);
const SETTLE_TIME: Duration = Duration::from_secs(5);
const FIRST_PAUSE: Duration = Duration::from_millis(400);
