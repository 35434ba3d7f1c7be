//! Running nodes that do not reach each other.

use crate::{AlarmKind, Code, Description, Remedy, Reporter};

/// Calls fail between the two sites or nodes that are the subject, while other nodes reach both.
#[derive(Clone, Debug, PartialEq)]
pub struct LinkCut {
    /// One for two whole sites; otherwise those of single nodes.
    pub gaps: Vec<Gap>,
}

/// A site or a node whose calls to another one fail.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Gap {
    pub from: String,
    pub to: String,
    /// Whether the calls in the other direction fail, too.
    pub is_mutual: bool,
}

impl LinkCut {
    pub(crate) fn describe(&self, ends: &str) -> Description {
        let facts = Vec::from_iter(self.gaps.iter().map(Gap::fact));
        let remedy = Remedy::ByHand(format!(
            "repair the network, or the firewall, between {ends}"
        ));
        let fact = facts.join(", and ");
        let begins = format!("{fact}, although both run: {remedy}.");
        Code::LinkCut
            .degrades(fact, remedy)
            .raises(
                (AlarmKind::LinkCut, "", Reporter::Leader),
                begins,
                format!("{ends} reach each other again."),
            )
            .about(ends)
    }
}

impl Gap {
    fn fact(&self) -> String {
        let Self {
            from,
            to,
            is_mutual,
        } = self;
        if *is_mutual {
            return format!("{from} and {to} do not reach each other");
        }
        format!("{from} does not reach {to}")
    }
}
