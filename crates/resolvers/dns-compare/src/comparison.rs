//! The result of a comparison, and its sentences.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use serde::{Deserialize, Serialize};

use crate::{Answer, Effect, HarmlessChange, Origin, RecordType};

/// How the answers of a resolver have changed. The display is a summary without the differences.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Comparison {
    /// The number of answers that were compared.
    pub compared: usize,
    /// How many of them have changed without harm to a device.
    pub harmless: usize,
    /// The names of those answers by the kind of change, except for `offline_leases`.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub harmless_changes: BTreeMap<HarmlessChange, BTreeSet<String>>,
    /// The names of static leases that had no address before, and now have the reserved one.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub offline_leases: BTreeSet<String>,
    /// The questions that could not be compared, because they had no answer before the change.
    pub unanswered: usize,
    /// `None` if all questions were asked.
    pub sample: Option<Sample>,
    /// The harmful differences, the worst first.
    pub differences: Vec<Difference>,
}

/// The part of the questions that was asked.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Sample {
    pub asked: usize,
    /// All questions. A skipped name of a long list counts as one.
    pub questions: usize,
}

/// An answer that has changed in a way that a device can notice.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Difference {
    pub name: String,
    pub record_type: RecordType,
    /// `None` for a question that is from no file.
    pub origin: Option<Origin>,
    pub before: Answer,
    pub after: Answer,
    pub effect: Effect,
}

impl Comparison {
    /// Whether the change has made no harmful difference.
    pub const fn is_same(&self) -> bool {
        self.differences.is_empty()
    }
}

impl fmt::Display for Comparison {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let answers = counted(self.compared, "answer");
        let differences = counted(self.differences.len(), "difference");
        write!(out, "Compared {answers} before and after: {differences}")?;
        if self.is_same() && self.harmless > 0 {
            out.write_str(" that harms a device")?;
        }
        out.write_str(".")?;
        if let Some(Sample { asked, questions }) = self.sample {
            write!(
                out,
                " Only a sample was asked: {asked} of {questions} questions."
            )?;
        }
        if self.unanswered > 0 {
            let questions = counted(self.unanswered, "question");
            write!(
                out,
                " {questions} had no answer before the change, and could not be compared."
            )?;
        }
        for (change, names) in &self.harmless_changes {
            write_change(out, change, names)?;
        }
        write_change(
            out,
            "Static leases now resolve even while their device is offline",
            &self.offline_leases,
        )?;
        if !self.is_same() && self.harmless > 0 {
            // The caller lists the differences next, and they do not belong to the line above.
            out.write_str("\nThese changes can harm a device:")?;
        }
        Ok(())
    }
}

/// Writes a line with the first name that a change concerns; nothing without names.
fn write_change(
    out: &mut fmt::Formatter<'_>,
    change: impl fmt::Display,
    names: &BTreeSet<String>,
) -> fmt::Result {
    // The short and the full name of a device count as one.
    let names = Vec::from_iter(names.iter().filter(|name| {
        name.split_once('.')
            .is_none_or(|(short, _)| !names.contains(short))
    }));
    let Some(first) = names.first() else {
        return Ok(());
    };
    write!(out, "\n{change}: {first}")?;
    if names.len() > 1 {
        write!(out, " and {}", counted(names.len() - 1, "more name"))?;
    }
    out.write_str(".")
}

impl fmt::Display for Difference {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            out,
            "{} {}: {} before, {} after",
            self.name, self.record_type, self.before, self.after
        )?;
        if let Some(origin) = &self.origin {
            write!(out, " ({origin})")?;
        }
        Ok(())
    }
}

fn counted(count: usize, noun: &str) -> String {
    match count {
        0 => format!("no {noun}"),
        1 => format!("1 {noun}"),
        _ => format!("{count} {noun}s"),
    }
}
