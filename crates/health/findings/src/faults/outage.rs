//! The fault of an address whose failure has no more exact finding.

use crate::{Code, Description, Doubt, Remedy};

/// Devices get wrong answers, or none, from the virtual IP, node or router that is the subject.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OutageFault(pub Doubt);

impl OutageFault {
    pub(crate) fn describe(&self, subject: &str) -> Description {
        let Self(doubt) = self;
        let state = if doubt.is_total() {
            "fails"
        } else {
            "works in part"
        };
        let remedy =
            "follow the remedies of the other problems; if there are none, look again in 10 s";
        Code::DnsImpaired.degrades(
            format!("DNS {state} at {subject}: {doubt}"),
            Remedy::by_hand(remedy),
        )
    }
}
