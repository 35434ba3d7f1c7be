//! The words for a finding, and the steps from which the faults build them.

use crate::{AlarmKind, AlarmText, Code, Remedy, Reporter, Subject};

/// Everything that users get of one finding.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Description {
    /// What kind of fault it is.
    pub code: Code,
    /// What has the fault.
    pub subject: Subject,
    /// What it does to the verdict.
    pub severity: Severity,
    /// What is wrong.
    pub fact: String,
    /// What follows the fact in the explanation. It begins with its punctuation, and may be empty.
    pub advice: String,
    /// What ends it.
    pub remedy: Remedy,
    /// The hostnames whose answers differ.
    pub names: Vec<String>,
    /// For the move of a failover name: the nodes that cannot publish it.
    pub unpublished_on: Vec<String>,
    /// For an address that is down: whether only single sites say so, because they get no reply.
    pub is_unreached_by_sites: bool,
    /// Whether the status shows it while the cluster has no majority.
    pub matters_without_majority: bool,
    /// The [`Self::key`] of the finding that explains this one, if that finding holds, too.
    pub cause: Option<(AlarmKind, String)>,
    /// The entry of a resolver from which it comes. One entry can cause several findings.
    pub entry: Option<OwnEntry>,
    /// The alarm that it raises if it lasts.
    pub alarm: Option<AlarmText>,
}

/// What a finding knows of an entry in the files of a resolver.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum OwnEntry {
    /// It gives other answers than the cluster. The text is equal for all names of the entry.
    Contradicting(String),
    /// The cluster does not take this name from it.
    Unfollowed(String),
}

/// What a finding does to the verdict. The explanation has the sentences in this order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Severity {
    /// The verdict is "no quorum".
    Stops,
    /// The verdict is "degraded".
    Degrades,
    /// The verdict stays as it is.
    Remark,
    /// The status does not show it. It only begins an alarm.
    Hidden,
}

/// The kind of an alarm, its node, and its reporter.
pub(crate) type AlarmSource<'a> = (AlarmKind, &'a str, Reporter);

impl Code {
    /// A description without an alarm.
    pub(crate) fn described(self, severity: Severity, fact: String, remedy: Remedy) -> Description {
        Description {
            code: self,
            subject: Subject::cluster(),
            severity,
            fact,
            advice: String::new(),
            remedy,
            names: Vec::new(),
            unpublished_on: Vec::new(),
            is_unreached_by_sites: false,
            matters_without_majority: self.matters_without_majority(),
            cause: None,
            entry: None,
            alarm: None,
        }
    }

    pub(crate) fn degrades(self, fact: String, remedy: Remedy) -> Description {
        self.described(Severity::Degrades, fact, remedy)
    }

    pub(crate) fn remarks(self, fact: String, remedy: Remedy) -> Description {
        self.described(Severity::Remark, fact, remedy)
    }
}

impl Description {
    /// The finding's part of the explanation in the status.
    pub fn sentence(&self) -> String {
        format!("{}{}", self.fact, self.advice)
    }

    /// The kind of its alarm, with the object of that alarm, or else its node.
    pub fn key(&self) -> Option<(AlarmKind, &str)> {
        let alarm = self.alarm.as_ref()?;
        let mut names = [&alarm.object, &alarm.node].into_iter();
        Some((alarm.kind, names.find(|name| !name.is_empty())?))
    }

    /// Whether the remedy of this finding also ends `other`. Unlike [`Self::cause`], that has no effect on alarms.
    pub fn explains(&self, other: &Self) -> bool {
        match (self.code, other.code) {
            (Code::NoMajority, Code::FollowWaiting | Code::ListEditsWaiting) => return true,
            // The wildcard lacks a fallback line.
            (Code::StepMissing, Code::AddressLineIgnored) => return self.remedy == other.remedy,
            _ if self.subject != other.subject => return false,
            _ => {}
        }
        match (&self.entry, &other.entry) {
            (Some(OwnEntry::Contradicting(_)), Some(OwnEntry::Unfollowed(name))) => {
                self.names.contains(name)
            }
            (Some(OwnEntry::Contradicting(_)), _) => self.entry == other.entry,
            _ => false,
        }
    }

    /// The words after the number of a group, if many such findings are one entry of the status.
    pub fn plural(&self) -> Option<&'static str> {
        match self.code {
            Code::NameDown => Some("names have no healthy address"),
            Code::NameMoved if self.unpublished_on.is_empty() => Some("names have moved"),
            Code::NameMoved => Some("names should move, but a node cannot write its hosts file"),
            Code::AddressDown if self.remedy == Remedy::Wait => {
                Some("addresses are up again, and wait for their return")
            }
            Code::AddressDown if self.is_unreached_by_sites => {
                Some("addresses are not reached from a site")
            }
            Code::AddressDown => Some("addresses are down"),
            Code::NameMixed => Some("hosts outside the lists weaken failover names"),
            _ => None,
        }
    }

    /// Lists the finding below the one with an alarm of this `kind` about `subject`. No chain may lead in a circle.
    pub(crate) fn following(self, kind: AlarmKind, subject: Option<&str>) -> Self {
        let cause = subject.map(|name| (kind, name.to_owned()));
        Self { cause, ..self }
    }

    /// Lets a remark degrade the cluster if it `harms_devices`.
    pub(crate) const fn degrading_if(mut self, harms_devices: bool) -> Self {
        if harms_devices {
            self.severity = Severity::Degrades;
        }
        self
    }

    /// Continues the sentence with `advice`, which begins with its punctuation.
    pub(crate) fn adding(self, advice: String) -> Self {
        Self { advice, ..self }
    }

    /// Continues the sentence with `joint` and the remedy.
    pub(crate) fn advised(self, joint: &str) -> Self {
        let advice = format!("{joint}{}", self.remedy);
        self.adding(advice)
    }

    /// Adds an alarm with its own texts.
    pub(crate) fn raises(self, source: AlarmSource<'_>, begins: String, ends: String) -> Self {
        let (kind, node, reporter) = source;
        let alarm = Some(AlarmText {
            kind,
            node: node.to_owned(),
            object: String::new(),
            reporter,
            begins,
            ends,
        });
        Self { alarm, ..self }
    }

    /// Adds an alarm that begins with the sentence of the status.
    pub(crate) fn announces(self, source: AlarmSource<'_>, ends: String) -> Self {
        let begins = format!("{}.", self.sentence());
        self.raises(source, begins, ends)
    }

    /// Begins the text of the alarm with a capital letter. It is not for a text that begins with a name.
    pub(crate) fn capitalized(mut self) -> Self {
        if let Some(alarm) = &mut self.alarm
            && let Some(first) = alarm.begins.get_mut(..1)
        {
            first.make_ascii_uppercase();
        }
        self
    }

    /// Sets [`AlarmText::object`].
    pub(crate) fn about(mut self, object: &str) -> Self {
        if let Some(alarm) = &mut self.alarm {
            object.clone_into(&mut alarm.object);
        }
        self
    }
}
