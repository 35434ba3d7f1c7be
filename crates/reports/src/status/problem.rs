//! A problem of the status, with its remedy.

use super::some;
use super::table::Style;
use crate::user_command;
use crate::wrap::{COMMAND_INDENT, by_clauses};
use findings::Code;
use proto::cluster as pb;
use serde::Serialize;

/// One problem in the explanation of a status.
#[derive(Serialize, Clone, PartialEq, Eq, Debug, Default, utoipa::ToSchema)]
pub struct ListedProblem {
    /// What kind of problem it is, such as `NODE_SILENT`. Later versions may have more codes.
    pub code: Option<String>,
    /// What has the problem; null without a code.
    pub subject: Option<Subject>,
    /// What it means for devices; null without a code.
    pub effect: Option<String>,
    /// With `NAMES_DIFFER`: the names.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub names: Vec<String>,
    /// Its part of the explanation.
    pub text: String,
    /// Whether the verdict is worse for it.
    pub degrades: bool,
    /// The id of the alarm that it raises if it lasts.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub alarm: Option<String>,
    /// The text without its advice.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub fact: Option<String>,
    /// What ends it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub remedy: Option<Remedy>,
    /// The index of the problem from which it follows. That one follows from none.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub follows: Option<usize>,
    /// If it stands for many problems of failover names or their addresses: at most 100 of them.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    #[schema(no_recursion, value_type = Vec<ListedProblem>)]
    pub members: Vec<Self>,
}

/// The thing that a problem or an alarm is about.
#[derive(Serialize, Clone, PartialEq, Eq, Debug, utoipa::ToSchema)]
pub struct Subject {
    /// `cluster`, `node`, `address`, `name`, `site`, `router`, `destination`, `client` or `key`.
    pub kind: String,
    /// Its name or address; empty for the cluster.
    pub name: String,
}

impl From<pb::Subject> for Subject {
    fn from(pb::Subject { kind, name }: pb::Subject) -> Self {
        Self { kind, name }
    }
}

/// What ends a problem.
#[derive(Serialize, Clone, PartialEq, Eq, Debug, utoipa::ToSchema)]
pub struct Remedy {
    /// `run`, `by_hand`, or `wait` for a problem that ends by itself.
    pub kind: &'static str,
    /// With `run`: a line for a shell.
    pub command: Option<String>,
    /// The node on whose machine the command must run; null if any client with access can run it.
    pub node: Option<String>,
    /// What to do by hand: beside the command, or without one.
    pub text: Option<String>,
}

impl From<pb::ListedProblem> for ListedProblem {
    fn from(message: pb::ListedProblem) -> Self {
        let remedy = message.remedy.map(|it| Remedy {
            kind: match (&*it.command, &*it.text) {
                ("", "") => "wait",
                ("", _) => "by_hand",
                _ => "run",
            },
            command: some(it.command),
            node: some(it.node),
            text: some(it.text),
        });
        Self {
            code: some(message.code),
            subject: message.subject.map(Subject::from),
            effect: some(message.effect),
            names: message.names,
            text: message.text,
            degrades: message.degrades,
            alarm: some(message.alarm),
            fact: some(message.fact),
            remedy,
            follows: message.follows.map(|index| index as usize),
            members: message.members.into_iter().map(Self::from).collect(),
        }
    }
}

impl ListedProblem {
    /// Whether it is a problem of this kind.
    pub fn has_code(&self, code: Code) -> bool {
        self.code.as_deref() == Some(code.as_str())
    }

    /// The problems that follow from no other one, each with those that follow from it.
    pub fn causes(all: &[Self]) -> impl Iterator<Item = (&Self, Vec<&Self>)> {
        let causes = all
            .iter()
            .enumerate()
            .filter(|(_, it)| it.follows.is_none());
        causes.map(|(index, cause)| {
            let effects = all.iter().filter(|it| it.follows == Some(index));
            (cause, effects.collect())
        })
    }

    fn sentence(&self) -> &str {
        self.fact.as_ref().unwrap_or(&self.text)
    }

    /// Whether it says more than its cause: the changes that only one disk has, or the way out for a new node.
    fn is_always_listed(&self) -> bool {
        self.has_code(Code::ContinuesAlone) || self.has_code(Code::Learner)
    }

    /// The problem on one line, and below it its `effects` and its remedy. A command has a line of its own, to be copied.
    pub(super) fn lines(&self, effects: &[&Self], style: Style) -> String {
        let mut lines = format!("{}\n", self.sentence());
        let (listed, counted): (Vec<&Self>, Vec<&Self>) = effects
            .iter()
            .partition(|effect| style.lists_effects || effect.is_always_listed());
        for effect in listed {
            lines += &format!("  as a result: {}\n", effect.sentence());
        }
        match counted.len() {
            0 => {}
            1 => lines += "  as a result: 1 more problem (-v lists it)\n",
            count => lines += &format!("  as a result: {count} more problems (-v lists them)\n"),
        }

        let Some(Remedy {
            command,
            node,
            text,
            ..
        }) = &self.remedy
        else {
            return lines;
        };
        let wait = command.is_none().then_some("wait; it ends by itself");
        if let Some(text) = text.as_deref().or(wait) {
            lines += &by_clauses(&format!("  remedy: {text}"), style.width);
            lines.push('\n');
        }
        if let Some(command) = command {
            // A command for a node is spelled for that machine already.
            let command = match node {
                Some(_) => command.clone(),
                None => user_command::spelled(command),
            };
            let place = node.iter().map(|node| format!(" on {node}"));
            lines += &format!(
                "  run{}:\n{COMMAND_INDENT}{command}\n",
                String::from_iter(place)
            );
        }
        lines
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::status::Verdict;
    use crate::status::{Brief, Status};
    use crate::{Page, Report as _};

    #[test]
    fn each_problem_has_a_line_with_its_remedy_below_and_no_command_is_broken() {
        let problem = |fact: &str, degrades, [command, node, text]: [&str; 3]| pb::ListedProblem {
            text: format!("{fact}: advice"),
            fact: fact.into(),
            degrades,
            remedy: Some(pb::Remedy {
                command: command.into(),
                node: node.into(),
                text: text.into(),
            }),
            ..Default::default()
        };
        let command = "router-hosts backup schedule '/mnt/nas/the  backups of all'";
        let problems = [
            problem(
                "no backup",
                true,
                [
                    command,
                    "attic",
                    "the directory must exist, and be writable",
                ],
            ),
            problem("shed is off", true, ["", "", "start it"]),
            problem("cellar is new", false, [""; 3]),
            pb::ListedProblem {
                follows: Some(1),
                ..problem("no vote", true, ["", "", "repair it"])
            },
        ];
        let mut status = Status {
            verdict: Verdict::Degraded,
            problems: problems.map(ListedProblem::from).into(),
            ..Status::default()
        };
        let table = |status: &Status| {
            let page = Page {
                width: Some(40),
                color: false,
            };
            let is_verbose = true;
            Brief { status, is_verbose }.table(page)
        };
        let warning = "warning: cellar is new\n  remedy: wait; it ends by itself\n";
        let expected = format!(
            "\ndegraded: no backup\n  remedy: the directory must exist, and\n    be writable\n  run on attic:\n      {command}\n\
             degraded: shed is off\n  as a result: no vote\n  remedy: start it\n{warning}"
        );
        assert!(table(&status).contains(&expected), "{}", table(&status));
        status.problems = vec![status.problems.remove(2)];
        (status.verdict, status.nodes) = (Verdict::Healthy, vec![Default::default(); 2]);
        assert!(table(&status).contains(&format!("\nhealthy: both nodes answer\n{warning}")));
    }

    #[test]
    fn consequences_are_counted_and_a_long_remedy_has_a_line_for_each_clause() {
        let remedy = "if the entry is right, run `router-hosts dns follow` there; otherwise delete that line, and \
                      restart the resolver";
        let problem = |fact: &str, follows| pb::ListedProblem {
            fact: fact.into(),
            degrades: true,
            follows,
            remedy: Some(pb::Remedy {
                text: remedy.into(),
                ..Default::default()
            }),
            ..Default::default()
        };
        let problems = [("a line", None), ("nas", Some(0)), ("files", Some(0))];
        let status = Status {
            verdict: Verdict::Degraded,
            problems: problems
                .map(|(fact, follows)| problem(fact, follows).into())
                .into(),
            ..Status::default()
        };
        let brief = Brief {
            status: &status,
            is_verbose: false,
        };
        let table = brief.table(Page {
            width: Some(100),
            color: false,
        });
        let expected = "
degraded: a line
  as a result: 2 more problems (-v lists them)
  remedy: if the entry is right, run `sudo router-hosts dns follow` there;
    otherwise delete that line, and restart the resolver
";
        assert!(table.contains(expected), "{table}");
    }
}
