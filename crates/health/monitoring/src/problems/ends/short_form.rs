//! Reads the short form of a stored alarm, which has only the text of its end.
//!
//! Version 0.10.0 gossips that form while it has no report of a silent member. Its texts are frozen, so they can be
//! taken apart.

use findings::Code;

/// What is known of a stored alarm, in either form.
pub(super) struct StoredEnd<'a> {
    /// The text for people.
    pub(super) text: &'a str,
    /// The object of an alarm of the whole cluster; empty if it has none.
    pub(super) object: &'a str,
    /// The code, if the end needs other evidence than others of the same kind.
    pub(super) code: Option<Code>,
    /// Whether the alarm follows from the own verdicts of a node.
    pub(super) was_alone: bool,
}

/// Takes a stored text apart. It begins with its object, which `is_object` finds by the id of the alarm.
pub(super) fn read(stored: &str, is_object: impl Fn(&str) -> bool) -> StoredEnd<'_> {
    let text = stored.strip_suffix(DECIDED_ALONE).unwrap_or(stored);
    let mut beginnings = text
        .match_indices([' ', ','])
        .filter_map(|(end, _)| text.get(..end));
    let ending = ENDINGS.iter().find(|(_, words)| text.ends_with(words));
    StoredEnd {
        text,
        object: beginnings
            .find(|words| is_object(words))
            .unwrap_or_default(),
        code: ending.map(|(code, _)| *code),
        was_alone: text != stored,
    }
}

const ENDINGS: [(Code, &str); 2] = [
    (
        Code::VipUnanswered,
        " has one holder, and no machine misses its answers.",
    ),
    (
        Code::AnswerFails,
        ", is up for that site again, or is no longer answered.",
    ),
];

const DECIDED_ALONE: &str = " The node had decided alone.";
