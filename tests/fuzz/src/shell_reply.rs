//! The replies of a router's shell: any output arrives unchanged, a cut reply is none, and a cause is one short line.

use resolver_control::ssh::reply::{CAUSE_CHARS_MAX, ShellReply, parse};

/// Takes the input as all that was received, and then as the output of the login and of a command.
pub fn run(bytes: &[u8]) {
    match parse(bytes, 7) {
        Some(ShellReply::Output(printed)) => {
            assert!(bytes.ends_with(&framed(&printed, 7, "ok")));
        }
        Some(ShellReply::Failed(_)) => assert!(bytes.ends_with(b"7-failed\n")),
        None => {}
    }

    // The real mark is random, so no output has it.
    if String::from_utf8_lossy(bytes).contains(&MARK.to_string()) {
        return;
    }
    let success = [bytes, &framed(bytes, MARK, "ok")].concat();
    assert_eq!(
        parse(&success, MARK),
        Some(ShellReply::Output(bytes.to_vec()))
    );
    assert_eq!(parse(&success, MARK + 1), None);
    for length in (0..success.len()).rev().take(64) {
        assert_eq!(parse(success.split_at(length).0, MARK), None);
    }

    let Some(ShellReply::Failed(cause)) = parse(&framed(bytes, MARK, "failed"), MARK) else {
        panic!("a failed command has no cause");
    };
    assert!(cause.chars().count() <= CAUSE_CHARS_MAX && !cause.contains('\n'));
}

fn framed(printed: &[u8], mark: u64, result: &str) -> Vec<u8> {
    let begin = format!("{mark}-begin\n");
    let end = format!("{mark}-{result}\n");
    [begin.as_bytes(), printed, end.as_bytes()].concat()
}

const MARK: u64 = 9_182_736_450_123_456_780;
