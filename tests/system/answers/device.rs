//! The queries of a device to the resolver of a machine.

use crate::support::namespaces::Machine;

/// The result of a query without a response.
pub(super) const TIMEOUT: &str = "timeout";

/// Asks once for each name and type, over UDP. Returns the answers in the notation of `table.txt`, or [`TIMEOUT`].
pub(super) fn ask(machine: &Machine, queries: &[(&str, &str)]) -> Vec<String> {
    let line = |(name, kind): &(&str, &str)| format!("-q {name}. -t {kind}\n");
    let lines: String = queries.iter().map(line).collect();
    // dig ends with status 9 after a timeout.
    let printed = machine.run(&format!(
        "printf %s '{lines}' | dig @127.0.0.1 +tries=1 +time=5 +noedns +noadflag +noall +comments +question +answer -f - || [ $? = 9 ]"
    ));
    let answer = |(name, kind): &(&str, &str)| {
        let question = [&format!(";{name}."), "IN", kind];
        let is_question = |line: &str| line.split_whitespace().eq(question);
        let mut responses = printed.split("status: ").skip(1);
        let response = responses.find(|response| response.lines().any(is_question));
        response.map_or_else(|| TIMEOUT.to_owned(), |it| answer_in(it, kind))
    };
    queries.iter().map(answer).collect()
}

/// `response` is the output of dig from the response code on.
fn answer_in(response: &str, kind: &str) -> String {
    let records = response.lines().filter(|line| !line.starts_with(';'));
    let data: Vec<_> = records
        .filter(|line| line.split_whitespace().nth(3) == Some(kind))
        .map(|line| line.split_whitespace().last().unwrap())
        .map(|data| data.trim_matches(['"', '.']))
        .collect();
    match response.split_once(',').unwrap().0 {
        "NOERROR" if data.is_empty() => "-".to_owned(),
        "NOERROR" => data.join(","),
        "REFUSED" | "SERVFAIL" => "refused".to_owned(),
        code => code.to_owned(),
    }
}
