//! Runs a command on a pseudo-terminal.

use std::io::{Read as _, Write as _};
use std::process::Command;

use pty_process::{Size, blocking};

/// Runs the program of `command`, with its arguments and variables, and types `input` and the end of the input. Returns what
/// the terminal shows, without carriage returns, and the exit status. With 0 `columns`, the terminal reports no size.
#[track_caller]
pub fn on_terminal(command: &Command, input: &str, columns: u16) -> (String, Option<i32>) {
    let (mut terminal, mut child) = spawn(command, columns);
    write!(terminal, "{input}{END_OF_INPUT}").unwrap();
    let mut shown = Vec::new();
    // Linux reports the end of the output as an error.
    if let Err(error) = terminal.read_to_end(&mut shown) {
        assert_eq!(
            error.raw_os_error(),
            Some(rustix::io::Errno::IO.raw_os_error())
        );
    }
    let shown = String::from_utf8_lossy(&shown).replace('\r', "");
    (shown, child.wait().unwrap().code())
}

/// Ctrl-D.
const END_OF_INPUT: char = '\x04';

/// Runs a program that does not end by itself, until the terminal shows `text`. Returns what it shows.
#[track_caller]
pub fn on_terminal_until(command: &Command, text: &str) -> String {
    let (mut terminal, mut child) = spawn(command, 0);
    let (mut shown, mut byte) = (Vec::new(), [0]);
    while !shown.ends_with(text.as_bytes()) && terminal.read_exact(&mut byte).is_ok() {
        shown.extend(byte);
    }
    child.kill().unwrap();
    child.wait().unwrap();
    String::from_utf8_lossy(&shown).into_owned()
}

#[track_caller]
fn spawn(command: &Command, columns: u16) -> (blocking::Pty, std::process::Child) {
    let (terminal, device) = blocking::open().unwrap();
    if columns > 0 {
        terminal.resize(Size::new(24, columns)).unwrap();
    }
    let variables = command.get_envs();
    let child = blocking::Command::new(command.get_program())
        .args(command.get_args())
        .envs(variables.filter_map(|(name, value)| Some((name, value?))))
        .spawn(device)
        .unwrap();
    (terminal, child)
}
