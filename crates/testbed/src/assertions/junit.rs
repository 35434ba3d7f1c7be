//! JUnit XML reports for CI systems.
//!
//! Every assertion, `chaos run`, command of `dev --run` and scenario of `dev --test` is a suite with one test, and all suites of a job share one file. The file is
//! replaced atomically, so it is complete at any time. A file that this module did not write is never changed.
//!
//! The XML is written directly: the available crates depend on a parser, a calendar and random ids, and the binary must
//! fit on a router.

use client::atomic_file::{directory, replace};
use reports::failure::{Failure, reasons};
use std::fs::{self, File};
use std::io;
use std::path::Path;
use std::time::Duration;

/// A test and its result.
#[derive(Clone, Debug)]
pub(crate) struct Case<'a> {
    /// `assert`, `chaos` or `dev`.
    pub(crate) command: &'static str,
    /// Identifies the test in CI systems.
    pub(crate) name: &'a str,
    pub(crate) time: Duration,
    /// The differences found, one per line; `None` if the result is unknown.
    pub(crate) problems: Option<&'a [String]>,
    pub(crate) verdict: &'a Result<(), Failure>,
}

/// Enters a test as unfinished, until [`add`] has its result. So a test that is killed, or outlasts its script, is an error.
///
/// # Errors
/// As [`add`], or the directory does not exist.
pub(crate) fn begin(path: &Path, command: &'static str, name: &str) -> Result<(), Failure> {
    check(path)?;
    change(path, |suites| suites + &unfinished(command, name))
}

fn unfinished(command: &'static str, name: &str) -> String {
    let message = "it has not ended: a script must `wait` for a test that it starts with &";
    test_suite(&Case {
        command,
        name,
        time: Duration::ZERO,
        problems: None,
        verdict: &Err(Failure::of(reasons::INTERRUPTED, message)),
    })
}

/// Checks that `path` is a report of this module or absent, and that its directory exists.
fn check(path: &Path) -> Result<(), Failure> {
    existing(path)?;
    let folder = directory(path);
    File::open(folder).map(drop).map_err(|cause| {
        let message = format!("cannot use the directory {}: {cause}", folder.display());
        Failure::usage(message).hint("name a --junit file in an existing directory")
    })
}

/// Removes the report of an earlier run.
///
/// # Errors
/// As [`check`], or the file cannot be removed.
#[cfg(feature = "dev")]
pub(crate) fn remove(path: &Path) -> Result<(), Failure> {
    check(path)?;
    match fs::remove_file(path) {
        Err(cause) if cause.kind() != io::ErrorKind::NotFound => {
            let message = format!(
                "cannot remove the earlier report {}: {cause}",
                path.display()
            );
            Err(Failure::of(reasons::OUTPUT_DIRECTORY, message))
        }
        _ => Ok(()),
    }
}

/// Fails if the report has a test that has not passed. [`add`] reports a file that cannot be read.
#[cfg(feature = "dev")]
pub(crate) fn require_passed(path: &Path) -> Result<(), Failure> {
    // In names and messages, `<` is escaped.
    if !existing(path).is_ok_and(|text| text.contains("<failure ") || text.contains("<error ")) {
        return Ok(());
    }
    let message = format!(
        "the command ended with exit status 0, but a test in {} has not passed",
        path.display()
    );
    Err(Failure::of(reasons::ASSERTION, message)
        .hint("read that report; with `set -e`, a script ends at its first failure"))
}

/// The suites in `path`, without the end of the file; only the head if there is no file.
///
/// # Errors
/// The file cannot be read or is not a report of this module.
fn existing(path: &Path) -> Result<String, Failure> {
    let text = match fs::read_to_string(path) {
        Ok(text) => text,
        Err(cause) if cause.kind() == io::ErrorKind::NotFound => return Ok(HEAD.to_owned()),
        Err(cause) => {
            return Err(Failure::usage(format!(
                "cannot read {}: {cause}",
                path.display()
            )));
        }
    };
    match text
        .strip_suffix(TAIL)
        .filter(|text| text.starts_with(HEAD))
    {
        Some(existing) => Ok(existing.to_owned()),
        None => Err(Failure::of(
            reasons::JUNIT_FOREIGN,
            format!(
                "{} is not a report of `router-hosts assert` or `chaos run`",
                path.display()
            ),
        )
        .hint("give --junit a file that no other program writes, or delete this one")),
    }
}

/// Adds a test to the report in `path`. The result of an interrupted test is unknown.
///
/// # Errors
/// The file cannot be read or written, or is not a report of this module. It is unchanged then.
pub(crate) fn add(path: &Path, case: &Case<'_>) -> Result<(), Failure> {
    let begun = unfinished(case.command, case.name);
    change(path, |suites| {
        suites.replacen(&begun, "", 1) + &test_suite(case)
    })
}

/// Adds a test that the user has left out. Fails as [`add`].
#[cfg(feature = "dev")]
pub(crate) fn add_skipped(
    path: &Path,
    command: &str,
    name: &str,
    reason: &str,
) -> Result<(), Failure> {
    let body = format!("    <skipped message=\"{}\"/>\n", escaped(reason));
    let counts = r#"failures="0" errors="0" skipped="1""#;
    change(path, |suites| {
        suites + &suite(command, name, Duration::ZERO, counts, &body)
    })
}

fn change(path: &Path, edit: impl FnOnce(String) -> String) -> Result<(), Failure> {
    let failed = |cause: io::Error| {
        let message = format!("cannot write {}: {cause}", path.display());
        Failure::of(reasons::OUTPUT_FILE, message)
    };
    // Serializes commands that add to the same report. Locks the directory, because the file itself is replaced.
    let lock = File::open(directory(path)).map_err(failed)?;
    lock.lock().map_err(failed)?;
    let text = edit(existing(path)?) + TAIL;
    // Not flushed: a CI report need not survive a power cut.
    replace(path, text.as_bytes()).map(drop).map_err(failed)
}

fn test_suite(case: &Case<'_>) -> String {
    let (failures, errors, body) = match (case.verdict, case.problems) {
        (Ok(()), _) => (0, 0, String::new()),
        (Err(Failure { message, .. }), Some(problems)) => {
            let (message, text) = (escaped(message), escaped(&problems.join("\n")));
            let body = format!("    <failure message=\"{message}\">{text}</failure>\n");
            (1, 0, body)
        }
        (Err(Failure { message, .. }), None) => {
            let message = escaped(message);
            (0, 1, format!("    <error message=\"{message}\"/>\n"))
        }
    };
    let counts = format!(r#"failures="{failures}" errors="{errors}" skipped="0""#);
    suite(case.command, case.name, case.time, &counts, &body)
}

/// A suite with one test. `counts` and `body` are XML.
fn suite(command: &str, name: &str, time: Duration, counts: &str, body: &str) -> String {
    let name = escaped(name);
    let time = format!("{:.3}", time.as_secs_f64());
    format!(
        "<testsuite name=\"router-hosts {command}\" tests=\"1\" {counts} time=\"{time}\">\n  \
         <testcase classname=\"router-hosts.{command}\" name=\"{name}\" time=\"{time}\">\n{body}  </testcase>\n</testsuite>\n"
    )
}

/// Escapes text for elements and attributes. XML 1.0 forbids most control characters; they are replaced.
fn escaped(text: &str) -> String {
    let mut out = String::with_capacity(text.len());
    for c in text.chars() {
        match c {
            '&' => out.push_str("&amp;"),
            '<' => out.push_str("&lt;"),
            '>' => out.push_str("&gt;"),
            '"' => out.push_str("&quot;"),
            '\n' => out.push_str("&#10;"),
            '\t' => out.push(c),
            c if c.is_control() || matches!(c, '\u{fffe}' | '\u{ffff}') => out.push('\u{fffd}'),
            c => out.push(c),
        }
    }
    out
}

const HEAD: &str =
    "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n<testsuites name=\"router-hosts\">\n";
const TAIL: &str = "</testsuites>\n";

#[cfg(test)]
mod tests {
    use super::*;
    use std::thread;

    /// Adds a test with this result.
    fn added(path: &Path, name: &str, problems: Option<&[String]>, verdict: Result<(), Failure>) {
        let case = Case {
            command: "assert",
            name,
            time: Duration::from_millis(1234),
            problems,
            verdict: &verdict,
        };
        add(path, &case).unwrap();
    }

    #[test]
    fn results_are_appended_to_the_report() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("report.xml");
        let failure = |message: &str| Err(Failure::of(reasons::ASSERTION, message));
        let problems = ["n2 < n1 & \"n3\"".to_owned(), "n3 \u{1b}[2J".to_owned()];
        added(&path, "converged", Some(&[]), Ok(()));
        added(&path, "equal", Some(&problems), failure("2 nodes differ"));
        added(&path, "kept", None, failure("nobody answers"));
        let stopped = Failure::of(reasons::INTERRUPTED, "stopped");
        added(&path, "stopped", None, Err(stopped));
        let written = fs::read_to_string(&path).unwrap();
        assert_eq!(written, include_str!("junit.golden.xml"));
    }

    #[cfg(feature = "dev")]
    #[test]
    fn a_test_that_has_begun_is_an_error_until_it_has_its_result() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("report.xml");
        begin(&path, "assert", "queried").unwrap();
        begin(&path, "assert", "queried").unwrap();
        added(&path, "queried", Some(&[]), Ok(()));
        assert!(require_passed(&path).is_err());
        added(&path, "queried", Some(&[]), Ok(()));
        require_passed(&path).unwrap();
        let written = fs::read_to_string(&path).unwrap();
        assert_eq!(written.matches("<testcase ").count(), 2);
    }

    #[test]
    fn concurrent_results_are_all_kept() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("report.xml");
        thread::scope(|scope| {
            for n in 0..16 {
                let path = &path;
                scope.spawn(move || added(path, &format!("test {n}"), Some(&[]), Ok(())));
            }
        });
        let written = fs::read_to_string(&path).unwrap();
        assert_eq!(written.matches("<testcase ").count(), 16, "{written}");
    }

    #[test]
    fn a_foreign_file_is_not_changed() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("report.xml");
        for text in ["", "<testsuites>\n</testsuites>\n", HEAD, "a letter\n"] {
            fs::write(&path, text).unwrap();
            let failure = check(&path).unwrap_err();
            assert_eq!(failure.exit as u8, 2, "{text}");
            assert_eq!(fs::read_to_string(&path).unwrap(), text);
        }
        assert!(check(dir.path()).is_err());
        assert!(check(&dir.path().join("missing/report.xml")).is_err());
    }
}
