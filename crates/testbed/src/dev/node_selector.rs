//! Selects nodes by name or role.
//!
//! A named node must be in a state that allows the action: killing a node that is down is an error, because the caller
//! is wrong about the state of the cluster. `all` selects only nodes that allow the action.

use serde::{Deserialize, Serialize};

use super::process::State;

/// An action on nodes.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum NodeAction {
    Kill,
    Restart,
    Pause,
    Resume,
    Partition,
    Delay,
    Drop,
    DiskFull,
    HookFail,
    /// A fault of the DNS proxy, which concerns no node.
    Dns,
    Heal,
    Status,
    /// Ends `dev` itself.
    Stop,
}

/// The name and the state of a node.
#[derive(Clone, Debug)]
pub(crate) struct Candidate {
    pub(crate) name: String,
    pub(crate) state: State,
}

/// The selectors match no node, or a node does not allow the action.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub(crate) enum SelectionError {
    #[error("no node `{selector}`: there are {known}, `leader`, `follower` and `all`")]
    Unknown { selector: String, known: String },
    #[error("name the nodes to {}", .verb.name())]
    Nothing { verb: NodeAction },
    #[error("{name} cannot be {}: it {is}", .verb.done())]
    Unfit {
        name: String,
        verb: NodeAction,
        is: &'static str,
    },
    #[error("no node can be {}: none {}", .verb.done(), .verb.needs())]
    NoneFit { verb: NodeAction },
    #[error("no follower runs")]
    NoFollower,
}

impl NodeAction {
    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Kill => "kill",
            Self::Restart => "restart",
            Self::Pause => "pause",
            Self::Resume => "resume",
            Self::Partition => "cut off",
            Self::Delay => "delay",
            Self::Drop => "drop packets of",
            Self::DiskFull => "fill the disk of",
            Self::HookFail => "fail the hook of",
            Self::Dns => "break the answers for",
            Self::Stop => "stop",
            Self::Heal => "heal",
            Self::Status => "show",
        }
    }

    /// The past participle for messages, such as `killed` in `killed n2`.
    pub(crate) fn done(self) -> &'static str {
        match self {
            Self::Kill => "killed",
            Self::Restart => "restarted",
            Self::Pause => "paused",
            Self::Resume => "resumed",
            Self::Partition => "cut off",
            Self::Delay => "delayed",
            Self::Drop => "dropping packets of",
            Self::DiskFull => "filled the disk of",
            Self::HookFail => "failed the hook of",
            Self::Dns => "broke the answers for",
            Self::Stop => "stopped",
            Self::Heal => "healed",
            Self::Status => "shown",
        }
    }

    fn needs(self) -> &'static str {
        match self {
            Self::Kill => "is up",
            Self::Pause => "runs",
            Self::Resume => "is paused",
            _ => "exists",
        }
    }

    fn fits(self, state: State) -> bool {
        match self {
            Self::Kill => matches!(state, State::Running | State::Paused),
            Self::Pause => state == State::Running,
            Self::Resume => state == State::Paused,
            _ => true,
        }
    }

    /// Whether an empty list selects all nodes.
    fn may_be_of_all(self) -> bool {
        matches!(self, Self::Status | Self::Heal)
    }
}

/// Whether the selectors need a known leader.
pub(crate) fn names_role(selectors: &[String]) -> bool {
    selectors
        .iter()
        .any(|selector| selector == "leader" || selector == "follower")
}

/// The indexes of the selected nodes, sorted and without duplicates. `leader` must be known if [`names_role`] holds.
pub(crate) fn select(
    selectors: &[String],
    verb: NodeAction,
    nodes: &[Candidate],
    leader: Option<usize>,
) -> Result<Vec<usize>, SelectionError> {
    let mut chosen = Vec::new();
    for selector in selectors {
        match selector.as_str() {
            "all" => chosen.extend(all(verb, nodes)?),
            "leader" => chosen.push(check_state(
                verb,
                nodes,
                leader.ok_or_else(|| unknown(selector, nodes))?,
            )?),
            "follower" => chosen.push(check_state(verb, nodes, follower(nodes, leader)?)?),
            name => {
                let index = nodes.iter().position(|node| node.name == name);
                chosen.push(check_state(
                    verb,
                    nodes,
                    index.ok_or_else(|| unknown(selector, nodes))?,
                )?);
            }
        }
    }
    if selectors.is_empty() {
        match verb.may_be_of_all() {
            true => chosen.extend(0..nodes.len()),
            false => return Err(SelectionError::Nothing { verb }),
        }
    }
    hosts::sort::ascending(&mut chosen);
    chosen.dedup();
    Ok(chosen)
}

fn all(verb: NodeAction, nodes: &[Candidate]) -> Result<Vec<usize>, SelectionError> {
    let fitting = nodes
        .iter()
        .enumerate()
        .filter(|(_, node)| verb.fits(node.state));
    let indexes: Vec<_> = fitting.map(|(index, _)| index).collect();
    if indexes.is_empty() {
        return Err(SelectionError::NoneFit { verb });
    }
    Ok(indexes)
}

fn follower(nodes: &[Candidate], leader: Option<usize>) -> Result<usize, SelectionError> {
    let runs = |(index, node): &(usize, &Candidate)| {
        Some(*index) != leader && node.state == State::Running
    };
    let first = nodes.iter().enumerate().find(runs);
    first
        .map(|(index, _)| index)
        .ok_or(SelectionError::NoFollower)
}

fn check_state(
    verb: NodeAction,
    nodes: &[Candidate],
    index: usize,
) -> Result<usize, SelectionError> {
    match nodes.get(index) {
        Some(Candidate { name, state }) if !verb.fits(*state) => Err(SelectionError::Unfit {
            name: name.clone(),
            verb,
            is: state.description(),
        }),
        _ => Ok(index),
    }
}

fn unknown(selector: &str, nodes: &[Candidate]) -> SelectionError {
    let names: Vec<_> = nodes
        .iter()
        .map(|node| format!("`{}`", node.name))
        .collect();
    SelectionError::Unknown {
        selector: selector.to_owned(),
        known: names.join(", "),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::dev::process::Down;

    const RUNNING: State = State::Running;
    const PAUSED: State = State::Paused;
    const KILLED: State = State::Down(Down::Killed);

    fn chosen(
        verb: NodeAction,
        selectors: &[&str],
        states: [State; 3],
        leader: Option<usize>,
    ) -> Result<Vec<usize>, SelectionError> {
        let nodes: Vec<_> = (1..)
            .zip(states)
            .map(|(n, state)| Candidate {
                name: format!("n{n}"),
                state,
            })
            .collect();
        let selectors: Vec<_> = selectors
            .iter()
            .map(|&selector| selector.to_owned())
            .collect();
        select(&selectors, verb, &nodes, leader)
    }

    const UP: [State; 3] = [RUNNING; 3];

    #[test]
    fn nodes_are_selected_by_name_or_role() {
        assert_eq!(
            chosen(NodeAction::Kill, &["n3", "n1", "n3"], UP, None),
            Ok(vec![0, 2])
        );
        assert_eq!(
            chosen(NodeAction::Kill, &["leader"], UP, Some(1)),
            Ok(vec![1])
        );
        assert_eq!(
            chosen(NodeAction::Kill, &["follower"], UP, Some(0)),
            Ok(vec![1])
        );
        assert_eq!(
            chosen(NodeAction::Kill, &["follower", "leader"], UP, Some(1)),
            Ok(vec![0, 1])
        );
        assert_eq!(
            chosen(NodeAction::Kill, &["all"], UP, None),
            Ok(vec![0, 1, 2])
        );
        assert_eq!(chosen(NodeAction::Status, &[], UP, None), Ok(vec![0, 1, 2]));
        assert_eq!(chosen(NodeAction::Heal, &[], UP, None), Ok(vec![0, 1, 2]));
    }

    #[test]
    fn a_selected_follower_runs() {
        let states = [KILLED, PAUSED, RUNNING];
        assert_eq!(
            chosen(NodeAction::Kill, &["follower"], states, Some(1)),
            Ok(vec![2])
        );
        assert_eq!(
            chosen(NodeAction::Kill, &["follower"], states, Some(2)),
            Err(SelectionError::NoFollower)
        );
        let error = chosen(NodeAction::Resume, &["follower"], states, Some(1)).unwrap_err();
        assert_eq!(error.to_string(), "n3 cannot be resumed: it runs");
    }

    #[test]
    fn all_selects_the_nodes_whose_state_allows_the_action() {
        let states = [KILLED, PAUSED, RUNNING];
        assert_eq!(
            chosen(NodeAction::Kill, &["all"], states, None),
            Ok(vec![1, 2])
        );
        assert_eq!(
            chosen(NodeAction::Pause, &["all"], states, None),
            Ok(vec![2])
        );
        assert_eq!(
            chosen(NodeAction::Resume, &["all"], states, None),
            Ok(vec![1])
        );
        assert_eq!(
            chosen(NodeAction::Restart, &["all"], states, None),
            Ok(vec![0, 1, 2])
        );
        assert_eq!(
            chosen(NodeAction::Resume, &["all"], UP, None),
            Err(SelectionError::NoneFit {
                verb: NodeAction::Resume
            })
        );
    }

    #[test]
    fn an_impossible_action_names_the_node_and_its_state() {
        for (verb, selector, expected) in [
            (NodeAction::Kill, "n1", "n1 cannot be killed: it was killed"),
            (NodeAction::Pause, "n2", "n2 cannot be paused: it is paused"),
            (NodeAction::Resume, "n3", "n3 cannot be resumed: it runs"),
            (
                NodeAction::Kill,
                "n4",
                "no node `n4`: there are `n1`, `n2`, `n3`, `leader`",
            ),
        ] {
            let error = chosen(verb, &[selector], [KILLED, PAUSED, RUNNING], None).unwrap_err();
            assert!(error.to_string().starts_with(expected), "{error}");
        }
        let error = chosen(NodeAction::Restart, &[], UP, None).unwrap_err();
        assert_eq!(error.to_string(), "name the nodes to restart");
    }
}
