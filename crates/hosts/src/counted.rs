//! A number with its noun, for messages.

use std::fmt::Display;

/// "1 host", "2 hosts". For nouns whose plural ends in a single added `s`.
pub fn counted(count: impl Display, noun: &str) -> String {
    match count.to_string().as_str() {
        "1" => format!("1 {noun}"),
        count => format!("{count} {noun}s"),
    }
}
