//! Parses what the shell of a router prints for one command: `MARK-begin`, the output, and `MARK-ok` or `MARK-failed`.

/// The result of one command.
#[derive(PartialEq, Eq, Debug)]
pub enum ShellReply {
    /// The output of a command that has succeeded.
    Output(Vec<u8>),
    /// The last line of a command that has failed, with at most [`CAUSE_CHARS_MAX`] characters.
    Failed(String),
}

/// The reply with this mark at the end of `received`; `None` until its last line has arrived.
pub fn parse(received: &[u8], mark: u64) -> Option<ShellReply> {
    if let Some(printed) = between_marks(received, mark, "ok") {
        return Some(ShellReply::Output(printed.to_vec()));
    }
    let printed = String::from_utf8_lossy(between_marks(received, mark, "failed")?);
    let last = printed.lines().last().unwrap_or("the command has failed");
    let cause = last.trim_start_matches("error: ").chars();
    Some(ShellReply::Failed(cause.take(CAUSE_CHARS_MAX).collect()))
}

fn between_marks<'a>(received: &'a [u8], mark: u64, result: &str) -> Option<&'a [u8]> {
    let rest = received.strip_suffix(format!("{mark}-{result}\n").as_bytes())?;
    let begin = format!("{mark}-begin\n");
    let at = rest
        .windows(begin.len())
        .position(|bytes| bytes == begin.as_bytes())?;
    rest.get(at + begin.len()..)
}

/// The length of a cause, which becomes part of a message.
pub const CAUSE_CHARS_MAX: usize = 300;
