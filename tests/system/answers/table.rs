//! The rows of `table.txt`, with the cells that apply to one resolver.

/// A query, and what a device gets.
pub(super) struct Row {
    pub(super) name: &'static str,
    pub(super) kind: &'static str,
    /// While the node runs.
    pub(super) answer: &'static str,
    /// While the node is stopped or killed.
    pub(super) down: &'static str,
    /// The cause that `explain` prints, if the answer is not that of the cluster.
    pub(super) cause: Option<&'static str>,
    /// Whether `explain` knows the name: not if it is only public, or only the reverse name of a host.
    pub(super) is_known: bool,
}

/// The rows for a dnsmasq that meets these conditions.
pub(super) fn of_dnsmasq(conditions: &[&str]) -> Vec<Row> {
    let row = |cells: Vec<&'static str>| {
        let (answer, down) = match cells[5..] {
            [condition, answer, down] if conditions.contains(&condition) => (answer, down),
            [] | [_, _, _] => (cells[2], cells[3]),
            _ => panic!("{cells:?} has neither 5 nor 8 cells"),
        };
        Row::new(&cells, answer, down)
    };
    lines().map(row).collect()
}

pub(super) fn of_unbound() -> Vec<Row> {
    let row = |cells: Vec<&'static str>| {
        let answer = if cells[4] == "=" { cells[2] } else { cells[4] };
        Row::new(&cells, answer, "=")
    };
    lines().map(row).collect()
}

impl Row {
    fn new(cells: &[&'static str], answer: &'static str, down: &'static str) -> Self {
        let mut parts = answer.split('!');
        let answer = parts.next().unwrap();
        let is_upstream = answer.starts_with("198.18.") || answer.starts_with("2001:2:");
        let is_public = is_upstream && cells[4] == "=";
        Self {
            name: cells[0],
            kind: cells[1],
            answer,
            down: if down == "=" { answer } else { down },
            cause: parts.next(),
            is_known: !is_public && cells[0] != "5.0.0.10.in-addr.arpa",
        }
    }
}

fn lines() -> impl Iterator<Item = Vec<&'static str>> {
    let lines = include_str!("table.txt").lines();
    let rows = lines.filter(|line| !line.is_empty() && !line.starts_with('#'));
    rows.map(|line| line.split_whitespace().collect())
}
