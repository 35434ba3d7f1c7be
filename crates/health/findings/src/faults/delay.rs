//! Why an outdated entry is not disabled yet, on a node's machine or on a router. Each cause has its own remedy.

use std::fmt;

/// A cause that the user can end, after which the entry is disabled.
///
/// A report has it as one text, which every version can show. [`Self::split`] finds the remedy in that text.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Delay {
    /// An edit in LuCI identifies its section by the position, which disabling would change.
    LuciEdits,
    UncommittedChanges,
    /// A restart would put the user's draft into force. It has the file, if that is known.
    Unloaded(Option<String>),
    /// The resolver would not start again. It has the error of the check.
    InvalidSettings(String),
    Stopped,
    Silent,
    OtherCommand,
    KeepsReturning,
    /// The router lacks space on this medium.
    LowSpace(String),
    Unwritable,
    /// A change has failed with this error, and is repeated only with other settings.
    TakenBack(String),
}

impl Delay {
    /// The cause and the remedy in the text of a delay. Any other text has no remedy.
    pub fn split(text: &str) -> (&str, Option<&str>) {
        match text.rsplit_once(SEPARATOR) {
            Some((cause, remedy)) => (cause, Some(remedy)),
            None => (text, None),
        }
    }

    /// The end of a sentence.
    fn cause(&self) -> String {
        match self {
            Self::LuciEdits => "LuCI has pending edits".to_owned(),
            Self::UncommittedChanges => "`uci changes dhcp` lists changes there".to_owned(),
            Self::Unloaded(None) => "the resolver has not loaded your last changes".to_owned(),
            Self::Unloaded(Some(path)) => {
                format!("the resolver has not loaded your changes in {path}")
            }
            Self::InvalidSettings(error) => format!("its settings have an error ({error})"),
            Self::Stopped => "the resolver does not run".to_owned(),
            Self::Silent => "the resolver does not answer".to_owned(),
            Self::OtherCommand => "another command of router-hosts is running there".to_owned(),
            Self::KeepsReturning => "it keeps returning".to_owned(),
            Self::LowSpace(medium) => format!("the router has too little free {medium}"),
            Self::Unwritable => "the router cannot write its files".to_owned(),
            Self::TakenBack(error) => format!("an attempt was taken back ({error})"),
        }
    }

    const fn remedy(&self) -> &'static str {
        match self {
            Self::LuciEdits => "apply or revert its \"Unsaved Changes\"",
            Self::UncommittedChanges => "commit or revert them",
            Self::Unloaded(_) => "restart the resolver, or take those changes back",
            Self::InvalidSettings(_) => "correct that error",
            Self::Stopped => "start the resolver",
            Self::Silent => "restart the resolver",
            Self::OtherCommand => "let that command end",
            Self::KeepsReturning => "remove it from the source of that file",
            Self::LowSpace(_) => "free some space on the router",
            Self::Unwritable => "make the router's files writable",
            Self::TakenBack(_) => "correct the settings of the resolver, and restart it",
        }
    }
}

impl fmt::Display for Delay {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "{}{SEPARATOR}{}", self.cause(), self.remedy())
    }
}

const SEPARATOR: &str = "; to end that, ";

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Machine;
    use crate::faults::following::{FollowFault, FollowingFault};

    #[test]
    fn an_outdated_entry_has_the_remedy_of_its_delay() {
        let why = Delay::InvalidSettings("unknown keyword 'verbosty'".to_owned()).to_string();
        let values = ["nas.lan", "/etc/hosts:4", "0", &why].map(str::to_owned);
        let fault = FollowingFault {
            fault: FollowFault::from_values(crate::Code::FollowOutdated, &values).unwrap(),
            is_router: false,
            machine: Machine::default(),
            awaited: None,
        };
        let description = fault.describe("attic");
        let remedy = "correct that error; the entry is then disabled";
        assert_eq!(description.remedy, crate::Remedy::by_hand(remedy));
    }
}
