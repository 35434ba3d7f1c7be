//! Finds the calls of `router-hosts` in a shell script of the manual, without running it.

const PROGRAM: &str = "router-hosts";

/// The words of the manual that only a shell can expand, each with a possible value.
const VALUES: &[(&str, &str)] = &[
    ("$moved", "2020-01-31T12:00:00.123456789Z"),
    ("${patience}s", "60s"),
    (
        "$(sed -n 's/^checksum: //p' plan.txt)",
        "0123456789abcdef0123456789abcdef",
    ),
];

/// The arguments of each call, beginning with the name of the binary.
pub(super) fn calls_of_binary(script: &str) -> Vec<Vec<String>> {
    let script = script.replace("\\\n", " ");
    let mut calls = Vec::new();
    for line in script.lines() {
        // A call in a substitution may be within quotes.
        let substitutions = line.split("$(").skip(1);
        for text in substitutions.chain([line]) {
            calls.extend(commands(text).iter().filter_map(|words| call_in(words)));
        }
    }
    calls
}

/// The call at the start of `words`, or after a command such as `sudo`. The name is also that of a user, a service and a container.
fn call_in(words: &[String]) -> Option<Vec<String>> {
    let is_call = |index: &usize| {
        if words[*index] != PROGRAM {
            return false;
        }
        let Some(previous) = words[..*index].last() else {
            return true;
        };
        let next = words.get(index + 1).map_or("", String::as_str);
        !previous.starts_with('-') && next != PROGRAM && next.starts_with(char::is_alphabetic)
    };
    let start = (0..words.len()).find(is_call)?;
    Some(words[start..].iter().map(|word| expanded(word)).collect())
}

fn expanded(word: &str) -> String {
    let known = VALUES.iter().find(|(name, _)| *name == word);
    known.map_or(word, |(_, value)| value).to_owned()
}

/// Splits a line into commands at operators and redirections, and these into words without their quotes.
fn commands(line: &str) -> Vec<Vec<String>> {
    let mut commands = Vec::new();
    let mut words = Vec::new();
    let mut word = String::new();
    let mut quote = None;
    for character in line.chars().chain(['\n']) {
        match (quote, character) {
            (Some(open), _) if open == character => quote = None,
            (None, '\'' | '"') => quote = Some(character),
            (None, ' ' | '\n' | '#' | '|' | '&' | ';' | '(' | ')' | '<' | '>') => {
                if !word.is_empty() {
                    words.push(std::mem::take(&mut word));
                }
                if character != ' ' {
                    commands.push(std::mem::take(&mut words));
                }
                if character == '#' {
                    break;
                }
            }
            _ => word.push(character),
        }
    }
    commands
}

#[test]
fn calls_are_found_after_other_commands_and_in_substitutions() {
    let script = r#"sudo -u router-hosts router-hosts log 'a b' >file    # router-hosts comment
        eval "$(router-hosts session start)"
        echo a | docker exec router-hosts router-hosts import - && systemctl restart router-hosts"#;
    let calls = calls_of_binary(script);
    assert_eq!(
        Vec::from_iter(calls.iter().map(|call| call[1..].join(","))),
        ["log,a b", "session,start", "import,-"]
    );
}
