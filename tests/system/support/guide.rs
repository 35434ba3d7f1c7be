//! Follows a guide of the manual, and compares what the terminal shows with the output in the guide.
//!
//! A step is a block that names its machine after the language, as in `sh attic`. With `sh attic repeat`, the step is
//! repeated until its output is right, and may fail. A `text` block directly after the step has the output, with `…` for
//! any text.

use std::fmt::Write as _;
use std::fs;
use std::thread::sleep;
use std::time::{Duration, Instant};

use super::LIMIT;
use super::namespaces::Machine;
use super::small_router::TYPING;

pub(crate) struct Guide {
    text: String,
    /// The last printed invitation, which replaces the word `INVITATION`.
    invitation: String,
    differences: String,
}

struct Step<'a> {
    machine: &'a str,
    repeats: bool,
    script: &'a str,
    output: Option<&'a str>,
}

impl Guide {
    /// Reads a page below `docs`.
    pub(crate) fn open(page: &str) -> Self {
        let path = format!("{}/../../docs/{page}", env!("CARGO_MANIFEST_DIR"));
        Self {
            text: fs::read_to_string(path).unwrap(),
            invitation: String::new(),
            differences: String::new(),
        }
    }

    /// The content of the first block of code below `heading`.
    pub(crate) fn block(&self, heading: &str) -> &str {
        let block = section(&self.text, heading).split("```").nth(1).unwrap();
        block.split_once('\n').unwrap().1
    }

    /// Runs the steps below `heading`, up to the next heading. None may print a warning that the guide does not show.
    #[track_caller]
    pub(crate) fn follow(&mut self, heading: &str, machines: &[(&str, &Machine)]) {
        let text = self.text.clone();
        let steps = steps(section(&text, heading));
        assert!(!steps.is_empty(), "{heading} has no step");
        for step in steps {
            let named = machines.iter().find(|(name, _)| *name == step.machine);
            let (_, machine) = named.unwrap();
            self.take(&step, machine);
        }
    }

    #[track_caller]
    fn take(&mut self, step: &Step<'_>, machine: &Machine) {
        let output = step.output;
        let mut script = step.script.replace("INVITATION", &self.invitation);
        // That question follows a probe of the gateway.
        if output.is_some_and(|output| output.contains("Log in with SSH")) {
            script.insert_str(0, "export ROUTER_HOSTS_NO_LAN_PROBE=\n");
        }
        // In a function, `sudo` also finds the stand-ins of the machine.
        let script = format!("cd /tmp; export {TYPING}; sudo() {{ \"$@\"; }}\n{script}");
        let has_warning = |text: &str| text.to_lowercase().contains("warning: ");
        let is_right = |shown: &str| {
            output.is_none_or(|it| matches(it, shown))
                && has_warning(shown) == output.is_some_and(has_warning)
        };
        let began = Instant::now();
        let (mut shown, succeeded) = machine.type_in(&script);
        assert!(
            succeeded || step.repeats,
            "{}{shown}\n{}",
            step.script,
            self.differences
        );
        while step.repeats && !is_right(&shown) && began.elapsed() < LIMIT {
            sleep(Duration::from_secs(1));
            shown = machine.type_in(&script).0;
        }
        if let Some(token) = shown.split_whitespace().find(|it| it.starts_with("rh1-")) {
            token.clone_into(&mut self.invitation);
        }
        if !is_right(&shown) {
            writeln!(self.differences, "$ {}{shown}", step.script).unwrap();
        }
    }

    /// Fails if a step has had another output than the guide shows.
    #[track_caller]
    pub(crate) fn end(self) {
        let differences = self.differences;
        assert!(
            differences.is_empty(),
            "the guide has another output than these:\n{differences}"
        );
    }
}

fn section<'a>(text: &'a str, heading: &str) -> &'a str {
    let (_, rest) = text.split_once(&format!("\n{heading}\n")).unwrap();
    rest.split("\n##").next().unwrap()
}

fn steps(section: &str) -> Vec<Step<'_>> {
    section.split("```sh ").skip(1).map(step).collect()
}

/// The step at the start of `text`, which begins with the name of its machine.
fn step(text: &str) -> Step<'_> {
    let (place, rest) = text.split_once('\n').unwrap();
    let (script, rest) = rest.split_once("```\n").unwrap();
    let output = rest.strip_prefix("\n```text\n");
    Step {
        machine: place.trim_end_matches(" repeat"),
        repeats: place.ends_with(" repeat"),
        script,
        output: output.and_then(|text| text.split("```").next()),
    }
}

/// Whether `shown` is `pattern`, with any text for each `…`. Blanks at the ends of lines do not count.
fn matches(pattern: &str, shown: &str) -> bool {
    let lines = |text: &str| Vec::from_iter(text.trim_end().lines().map(str::trim_end)).join("\n");
    let (pattern, shown) = (lines(pattern), lines(shown));
    let mut parts = pattern.split('…');
    let mut rest = shown.strip_prefix(parts.next().unwrap());
    let Some(last) = parts.next_back() else {
        return rest == Some("");
    };
    for part in parts {
        rest = rest.and_then(|it| Some(it.split_once(part)?.1));
    }
    rest.is_some_and(|it| it.ends_with(last))
}

#[test]
fn an_ellipsis_stands_for_any_text_and_all_else_must_be_equal() {
    assert!(matches("a … c\n…\nf\n", "a b c  \nd\ne\nf"));
    for shown in ["x a b c\nd\nf", "a b d\ne\nf", "a b c\nd\nf g"] {
        assert!(!matches("a … c\n…\nf", shown), "{shown}");
    }
    assert!(!matches("a", "a b"));
}
