//! Runs `router-hosts edit`: opens all hosts in the user's editor and commits the changes as one.
//!
//! The edited text is never lost: after an invalid line, a conflict or a failed call, it is in the editor again or in a
//! file that the error message names.

mod commit;
mod editor;

use super::prompt::{Confirmation, Decision};
use super::{moving, wait};
use crate::args::edit::Edit;
use crate::args::host::Moves;
use crate::commands::new_request;
use crate::output::{Edited, difference};
use client::output::Output;
use client::signals::Interrupt;
use client::{Answer, Client, Listing, Prerequisites, RequestKey};
use commit::commit;
use editor::Editor;
use hosts::{Command, HostEdit, Revision};
use hosts_formats::editor_text as edits;
use hosts_formats::editor_text::EditableText;
use proto::Reason;
use reports::escape_controls;
use reports::failure::{Exit, Failure, FileLines, reasons};
use std::sync::Arc;

/// Maximum number of times that the editor is opened. More often, the editor is a program that repeats an error.
const ROUNDS_MAX: u32 = 100;

const HEAD: &str = "\
## Each line is a host: an address, names, mac:MAC for a reservation, tag:WORD for each tag, and a comment after a #.
## A # before the address disables the host. Delete a line to delete its host.
## Moving a line has no effect: hosts keep their order in the hosts file.
## The changes are shown when you leave the editor. Lines that begin with ## and a space are ignored.
";

/// What the command line permits without a question.
#[derive(Copy, Clone)]
struct Options {
    confirmation: Confirmation,
    may_delete_all: bool,
    moves: Moves,
}

/// The committed changes and their revision.
struct Committed {
    edits: Vec<edits::Edit>,
    revision: Revision,
}

pub(super) async fn run(
    arguments: Edit,
    client: &mut Client,
    output: &Output,
) -> Result<(), Failure> {
    let Edit {
        yes,
        delete_all,
        moves,
        waits,
    } = arguments;
    if client.session().is_some() {
        return Err(Failure::of(
            reasons::EDIT_IN_SESSION,
            "`edit` cannot be used in an edit session: it opens its own, and only one can be open",
        ));
    }
    let confirmation = Confirmation::new(yes)?;
    let options = Options {
        confirmation,
        may_delete_all: delete_all,
        moves,
    };
    let mut request = wait::request_with(new_request()?, waits)?;
    let mut editor = Editor::new(confirmation)?;
    // From here on, an interrupted command also reports where the edited text is.
    let mut interrupt = Interrupt::watch();
    let committed = edit(
        &mut editor,
        options,
        &mut request.key,
        &mut interrupt,
        client,
        output,
    );
    let committed = match committed.await {
        Ok(committed) => committed,
        Err(failure) => return Err(editor.keep_text(failure)),
    };
    editor.remove_file();
    let Some(Committed { edits, revision }) = committed else {
        return output.report(&Edited::of(&[], None));
    };
    let done = client.finish(&request, Some(revision)).await?;
    output.committed(done.map(|done| Edited::of(&edits, Some(done))))
}

/// Repeats editor, confirmation and commit until the changes are committed; `None` if the text has no changes.
async fn edit(
    editor: &mut Editor,
    options: Options,
    key: &mut RequestKey,
    interrupt: &mut Interrupt,
    client: &mut Client,
    output: &Output,
) -> Result<Option<Committed>, Failure> {
    let confirmation = options.confirmation;
    let start_key = new_request()?;
    let (mut draft, mut seen) = read(client).await?;
    let mut text = [HEAD, &draft.text()].concat().into_bytes();
    for _ in 0..ROUNDS_MAX {
        let typed = editor.edit(&text, interrupt).await?;
        if typed.trim_ascii().is_empty() {
            // Keeps the text of the previous round.
            editor.restore(&text)?;
            return Err(Failure::of(
                reasons::EMPTY_TEXT,
                "the edited file is empty; nothing was changed",
            ));
        }
        let edits = match draft.read(&typed) {
            Ok(edits) if edits.is_empty() => {
                if confirmation.is_interactive() && typed == text {
                    output.note(
                        "the text is unchanged: an editor with its own window must wait until that is closed, as \
                         `code --wait` does",
                    );
                }
                return Ok(None);
            }
            Ok(edits) => edits,
            // No user can fix the text, or the user has left the marked errors unchanged.
            Err(mistakes) if !confirmation.is_interactive() || typed == text => {
                let lines = FileLines::from(&mistakes);
                return Err(Failure::of(reasons::EDITED_TEXT, mistakes).lines(lines));
            }
            Err(mistakes) => {
                text = mistakes.marked(&typed);
                continue;
            }
        };
        let deleted = draft
            .all_deleted(&edits)
            .filter(|_| !options.may_delete_all);
        if let Some(hosts) = deleted {
            confirmation.can_ask_to_delete_all("the edited text", hosts, "host")?;
        }
        loop {
            difference(output, &edits, confirmation.is_interactive());
            // An earlier yes was about other edits.
            options.moves.give_to(client);
            let prerequisites = match prerequisites_of(&edits, client).await {
                // The user can edit the text again, or try the commit.
                Err(failure) if confirmation.is_interactive() && !is_final(&failure) => {
                    output.failure(&failure);
                    Prerequisites::default()
                }
                found => found?,
            };
            let mut decision = ask(confirmation, &prerequisites, interrupt).await?;
            if let (Decision::Commit, Some(hosts)) = (decision, deleted) {
                decision = confirmation
                    .ask_to_delete_all(hosts, "host", interrupt)
                    .await?;
            }
            match decision {
                Decision::Commit => {}
                Decision::Edit => {
                    text = typed;
                    break;
                }
                Decision::Cancel => {
                    return Err(Failure::of(reasons::DECLINED, "not committed"));
                }
            }
            if confirmation.is_interactive() {
                client.fulfil(prerequisites).await?;
            } else {
                client.confirm(prerequisites).await?;
            }
            let commands = edits::commands(&edits);
            match commit(&commands, seen, &start_key, key, interrupt, client).await {
                Ok(revision) => return Ok(Some(Committed { edits, revision })),
                Err(failure) if is_conflict(&failure) => {
                    let message =
                        format!("others changed these hosts meanwhile: {}", failure.message);
                    if !confirmation.is_interactive() {
                        return Err(Failure::of(reasons::EDIT_OVERTAKEN, message));
                    }
                    output.note(&message);
                    (draft, seen) = read(client).await?;
                    text = [HEAD.as_bytes(), &edits::reapply(&edits, &draft)].concat();
                    break;
                }
                // The user can try again.
                Err(failure) if confirmation.is_interactive() && !is_final(&failure) => {
                    output.failure(&failure);
                }
                Err(failure) => return Err(failure),
            }
        }
    }
    Err(Failure::of(
        reasons::EDITOR,
        format!("the text is still not valid after {ROUNDS_MAX} attempts"),
    ))
}

/// Asks whether to commit, unless the command has `--yes`.
async fn ask(
    confirmation: Confirmation,
    prerequisites: &Prerequisites,
    interrupt: &mut Interrupt,
) -> Result<Decision, Failure> {
    if !confirmation.is_interactive() {
        return Ok(Decision::Commit);
    }
    let question = prerequisites.question("Commit this?", "A yes commits this.");
    confirmation
        .answer(&escape_controls(&question), interrupt)
        .await
}

/// What all `edits` need together. The leader would judge them one by one, as they are staged.
async fn prerequisites_of(
    edits: &[edits::Edit],
    client: &mut Client,
) -> Result<Prerequisites, Failure> {
    let parts = edits.iter().map(|edit| match edit {
        edits::Edit::Add(host) => HostEdit::Add(host.clone()),
        edits::Edit::Update { old, new } => HostEdit::Replace {
            id: old.id,
            fields: new.clone(),
        },
        edits::Edit::Delete(old) => HostEdit::Delete {
            id: old.id,
            expected: None,
        },
    });
    let command = Command::Edits(parts.collect());
    let mut prerequisites = client.prerequisites().await?;
    moving::foresee(&mut prerequisites, client, |_| Some(command)).await?;
    Ok(prerequisites)
}

/// Reads all hosts and their revision.
async fn read(client: &mut Client) -> Result<(EditableText, Option<Revision>), Failure> {
    let all = Listing {
        filter: None,
        limit: None,
        offset: None,
        view: client.prerequisites().await?.view(),
    };
    let Answer { value, revision } = client.list_hosts(&all).await?;
    let draft = EditableText::of(value.into_iter().map(Arc::new).collect());
    Ok((draft, revision))
}

/// Whether the user interrupted the commit, or its outcome is unknown: the same text must not be committed again.
const fn is_final(failure: &Failure) -> bool {
    matches!(failure.exit, Exit::OutcomeUnknown | Exit::Interrupted)
}

/// Whether others have changed the same hosts since they were read.
fn is_conflict(failure: &Failure) -> bool {
    matches!(
        failure.reason,
        Reason::SessionConflicts | Reason::VersionMismatch | Reason::NotFound | Reason::Duplicate
    )
}
