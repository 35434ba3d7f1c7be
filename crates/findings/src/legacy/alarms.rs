//! The text that is stored for the end of an alarm, and the objects of alarms that are phrases.

use super::template::{filled, gaps};
use crate::Code;

/// What the stored text for the end of an alarm says about that alarm.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StoredEnd<'a> {
    /// The text for people.
    pub text: &'a str,
    /// The object of an alarm of the whole cluster; empty if it has none.
    pub object: &'a str,
    /// The code, if the end needs other evidence than others of the same kind.
    pub code: Option<Code>,
    /// Whether the alarm follows from the own verdicts of a node.
    pub was_alone: bool,
}

/// Takes a stored text apart. It begins with its object, which `is_object` finds by the id of the alarm.
pub fn read_alarm_end(stored: &str, is_object: impl Fn(&str) -> bool) -> StoredEnd<'_> {
    let text = stored.strip_suffix(DECIDED_ALONE).unwrap_or(stored);
    let mut beginnings = text
        .match_indices([' ', ','])
        .filter_map(|(end, _)| text.get(..end));
    let fits =
        |code: &Code| end_template(*code).is_some_and(|template| gaps(template, text).is_some());
    StoredEnd {
        text,
        object: beginnings.find(|it| is_object(it)).unwrap_or_default(),
        code: [Code::VipUnanswered, Code::AnswerFails]
            .into_iter()
            .find(fits),
        was_alone: text != stored,
    }
}

/// The text to store for the end of an alarm. `text` is ours, and stays if earlier versions do not take it apart.
pub fn alarm_end(code: Code, object: &str, was_alone: bool, text: &str) -> String {
    // The object of a summary is no name, and begins no text.
    let template = end_template(code).filter(|_| !object.starts_with('('));
    let text = template.map_or_else(|| text.to_owned(), |it| filled(it, &[object]));
    if was_alone {
        return text + DECIDED_ALONE;
    }
    text
}

const fn end_template(code: Code) -> Option<&'static str> {
    Some(match code {
        Code::VipUnheld | Code::VipStranger | Code::VipHolders => "{} has one holder again.",
        Code::VipUnanswered | Code::VipNoTcp | Code::VipClaimed => {
            "{} has one holder, and no machine misses its answers."
        }
        Code::VipLoss => "{} loses no packets between its machines any more.",
        Code::VipVacant => "{} has a machine again.",
        Code::RouterWrong | Code::RouterSilent | Code::RouterUnattended => {
            "{} answers like the cluster again."
        }
        Code::NameDown => "{} has a healthy address again, or is no longer checked.",
        Code::NameMoved => "{} is no longer on a standby because of a failure.",
        Code::AddressDown => "{} is up again, or is no longer in use.",
        Code::AnswerFails => "{}, is up for that site again, or is no longer answered.",
        _ => return None,
    })
}

const DECIDED_ALONE: &str = " The node had decided alone.";

/// An entry of `failing_answers`. It is the object of an alarm, so its words are a part of the alarm's id for good.
pub fn failing_answer(address: &str, name: &str, site: &str) -> String {
    format!("{address}, the answer for {name} in {site}")
}

/// The site in a [`failing_answer`].
pub fn read_site_of_answer(answer: &str) -> &str {
    answer.rsplit_once(" in ").map_or("", |(_, site)| site)
}
