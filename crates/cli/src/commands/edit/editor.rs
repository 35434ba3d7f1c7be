//! Runs the editor on a private file.

use crate::commands::prompt::Confirmation;
use crate::commands::request_id;
use client::atomic_file::replace;
use client::signals::Interrupt;
use reports::failure::{Failure, reasons};
use rustix::process::{Pid, Signal, kill_process};
use std::ffi::OsString;
use std::fs::{self, OpenOptions};
use std::io::{IsTerminal as _, Read as _};
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::PathBuf;
use std::process::{ExitStatus, Stdio};
use std::{env, io};
use tokio::process::Command;

/// Maximum size of the text, the limit of `EditableText::read`.
const TEXT_BYTES_MAX: usize = hosts::limits::TEXT_BYTES_MAX;

/// The user's editor and the temporary file that it edits.
pub(super) struct Editor {
    /// The command line of the editor.
    command: OsString,
    path: PathBuf,
    /// The first content of the file.
    original: Option<Vec<u8>>,
}

impl Editor {
    /// The editor in `VISUAL` or `EDITOR`, else `vi`.
    ///
    /// # Errors
    /// No editor is configured, and there is no terminal for `vi`.
    pub(super) fn new(confirmation: Confirmation) -> Result<Self, Failure> {
        let named = ["VISUAL", "EDITOR"].into_iter().filter_map(env::var_os);
        let command = match named.into_iter().find(|editor| !editor.is_empty()) {
            Some(editor) => editor,
            None if confirmation.has_terminal() => "vi".into(),
            None => {
                return Err(Failure::of(
                    reasons::EDITOR,
                    "no editor is configured, and vi needs a terminal",
                ));
            }
        };
        // Editors select syntax highlighting by the suffix.
        let name = format!("router-hosts-edit-{}.hosts", request_id(None)?);
        Ok(Self {
            command,
            path: env::temp_dir().join(name),
            original: None,
        })
    }

    /// Writes a text to the file again, without running the editor.
    pub(super) fn restore(&self, text: &[u8]) -> Result<(), Failure> {
        self.write(text).map_err(|cause| self.file_failure(&cause))
    }

    /// Runs the editor on a text, and returns the edited one.
    pub(super) async fn edit(
        &mut self,
        text: &[u8],
        interrupt: &mut Interrupt,
    ) -> Result<Vec<u8>, Failure> {
        self.write(text)
            .map_err(|cause| self.file_failure(&cause))?;
        self.original.get_or_insert_with(|| text.to_vec());
        let editor = self.command.to_string_lossy().into_owned();
        let failure = |what: String| Failure::of(reasons::EDITOR, format!("`{editor}` {what}"));
        let ended = self.run(interrupt).await;
        if interrupt.is_terminated() {
            return Err(Failure::of(reasons::INTERRUPTED, "interrupted"));
        }
        let status = ended.map_err(|cause| failure(format!("cannot be started: {cause}")))?;
        match status.success() {
            true => self.read().map_err(|cause| self.file_failure(&cause)),
            false => Err(failure(format!("has ended with {status}"))),
        }
    }

    /// Keeps the file if the user has changed it, and adds its path to the failure; otherwise removes it.
    pub(super) fn keep_text(self, failure: Failure) -> Failure {
        let is_unchanged = match (self.read(), &self.original) {
            (_, None) => true,
            (Ok(text), Some(original)) => text == *original,
            // A file that cannot be read may have changes.
            (Err(cause), _) => cause.kind() == io::ErrorKind::NotFound,
        };
        if is_unchanged {
            self.remove_file();
            return failure;
        }
        let path = self.path.display();
        Failure {
            message: format!("{}; your text is kept in {path}", failure.message),
            ..failure
        }
    }

    /// Removes the file.
    pub(super) fn remove_file(self) {
        if let Err(cause) = fs::remove_file(&self.path)
            && cause.kind() != io::ErrorKind::NotFound
        {
            tracing::info!(path = %self.path.display(), %cause, "cannot remove the edited text");
        }
    }

    /// Replaces the content of the file. If this fails, the previous text stays.
    fn write(&self, text: &[u8]) -> io::Result<()> {
        check_size(text)?;
        if self.original.is_none() {
            let mut options = OpenOptions::new();
            options.write(true).create_new(true).mode(0o600);
            options.open(&self.path)?;
        }
        // A temporary file need not survive a power cut, so a failed flush is no error.
        replace(&self.path, text).map(drop)
    }

    fn read(&self) -> io::Result<Vec<u8>> {
        let mut text = Vec::new();
        let file = fs::File::open(&self.path)?;
        file.take(TEXT_BYTES_MAX as u64 + 1)
            .read_to_end(&mut text)?;
        check_size(&text)?;
        Ok(text)
    }

    /// The failure if the file cannot be written or read.
    fn file_failure(&self, cause: &io::Error) -> Failure {
        let path = self.path.display();
        let reason = match cause.kind() {
            io::ErrorKind::FileTooLarge => reasons::EDITED_TOO_LARGE,
            _ => reasons::EDITED_FILE,
        };
        Failure::of(reason, format!("cannot use {path}: {cause}"))
    }

    /// Runs the editor through a shell, so that the command may have arguments. The editor handles Ctrl-C itself. A
    /// SIGTERM is forwarded, so that the editor can restore the terminal.
    async fn run(&self, interrupt: &mut Interrupt) -> io::Result<ExitStatus> {
        let mut line = self.command.clone();
        line.push(" \"$@\"");
        let mut editor = Command::new("/bin/sh");
        editor
            .arg("-c")
            .arg(line)
            .arg(&self.command)
            .arg(&self.path);
        if !io::stdout().is_terminal() {
            // Standard output is for the report only.
            editor.stdout(Stdio::from(io::stderr()));
        }
        let mut editor = editor.spawn()?;
        tokio::select! {
            status = editor.wait() => return status,
            () = interrupt.terminates() => {}
        }
        let id = editor.id().and_then(|id| i32::try_from(id).ok());
        if let Some(id) = id.and_then(Pid::from_raw) {
            // The process is not reaped yet, so the id is still its own. The signal fails only if it has ended.
            kill_process(id, Signal::TERM).ok();
        }
        editor.wait().await
    }
}

/// Rejects a text above the limit: a cut text would delete hosts.
fn check_size(text: &[u8]) -> io::Result<()> {
    if text.len() > TEXT_BYTES_MAX {
        let message = format!("it is larger than {} MiB", TEXT_BYTES_MAX >> 20);
        return Err(io::Error::new(io::ErrorKind::FileTooLarge, message));
    }
    Ok(())
}
