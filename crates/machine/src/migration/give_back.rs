//! Gives the resolver its migrated entries back when the node goes away, and disables them when the node returns.
//!
//! This needs only the journal, and changes nothing in the cluster. Entries that cannot return are saved in a file that
//! outlasts a purge.

use super::job::journal::Journal as JobJournal;
use super::journal::{Journal, Move, migrated_routers};
use super::own_directory;
use super::restoration::{EditedFiles, present_settings};
use crate::User;
use crate::resolver::local::LocalResolver;
use client::client_files::unusable;
use dns_compare::SavedAnswers;
use migrate::entries::Edit;
use node_config::image::{is_image, system_directory};
use reports::failure::Failure;
use resolver_control::{Target as _, Transaction};
use rustix::fs::{Access, access};
use std::fs::OpenOptions;
use std::io::Write as _;
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{Path, PathBuf};

/// Enables the entries that the job and all migrations have disabled in this machine's resolver.
///
/// # Errors
/// Only a journal has them afterwards.
pub(crate) async fn enable_entries(user: &impl User) -> Result<(), Failure> {
    // An entry that returns first wins over another one with its name, and those of the job are usually newer.
    let of_job = enable_moved(user).await;
    enable_migrated(user).await.and(of_job)
}

async fn enable_moved(user: &impl User) -> Result<(), Failure> {
    let path = JobJournal::path();
    let mut journal = JobJournal::read()?;
    if journal.is_given_back || !path.exists() {
        return Ok(());
    }
    let moves = moves_of_job(&journal);
    journal.remainders = enable(&Vec::from_iter(&moves), "edits elsewhere", &path, user).await?;
    journal.is_given_back = true;
    journal.save()
}

async fn enable_migrated(user: &impl User) -> Result<(), Failure> {
    let Some((journal, mut last)) = open_journal()? else {
        return Ok(());
    };
    if last.is_given_back {
        return Ok(());
    }
    let moves = Vec::from_iter(journal.earlier().iter().chain([&last]));
    last.remainders = enable(&moves, "`migrate`", journal.path(), user).await?;
    last.is_given_back = true;
    journal.save(&last)
}

/// Returns the remainders. `mover` has disabled the entries, and `journal` is the path of its journal.
async fn enable(
    moves: &[&Move],
    mover: &str,
    journal: &Path,
    user: &impl User,
) -> Result<Vec<String>, Failure> {
    let Rewritten {
        files,
        mut obstacles,
        superseded_note,
        remainders,
    } = rewrite(moves, Direction::Enable, user).await;
    if !files.is_empty() {
        user.note(&format!(
            "The entries that {mover} had moved are back in {}, without later changes in the cluster.",
            files.join(", ")
        ));
    }
    if let Some(note) = &superseded_note {
        user.note(note);
    }

    // The user may have entered the manual ones again.
    let lacks = if obstacles.is_empty() {
        "may lack"
    } else {
        "lacks"
    };
    if moves.iter().any(|record| !record.manual.is_empty()) {
        obstacles.push("some were in settings that only you can change".to_owned());
    }
    if !obstacles.is_empty() {
        user.warn(&format!(
            "the resolver {lacks} entries that {mover} had moved ({}): copy them from {}",
            obstacles.join("; "),
            save_entries(journal, moves)?.display()
        ));
    } else if superseded_note.is_some() {
        user.note(&save_superseded(journal, moves)?);
    }
    Ok(remainders)
}

/// The reverse of [`enable_entries`]: an old entry would contradict a host that has changed since its migration.
pub(crate) async fn disable_entries(user: &impl User) -> Result<(), Failure> {
    // From each save on, a purge must not rely on the entries in the resolver.
    if let Some((journal, mut last)) = open_journal()?
        && last.is_given_back
    {
        last.is_given_back = false;
        journal.save(&last)?;
        let moves = Vec::from_iter(journal.earlier().iter().chain([&last]));
        disable(&moves, "migrated", user).await;
    }

    let mut journal = JobJournal::read()?;
    if journal.is_given_back {
        journal.is_given_back = false;
        journal.save()?;
        disable(&Vec::from_iter(&moves_of_job(&journal)), "moved", user).await;
    }
    Ok(())
}

/// `adjective` describes the entries.
async fn disable(moves: &[&Move], adjective: &str, user: &impl User) {
    let Rewritten {
        files, obstacles, ..
    } = rewrite(moves, Direction::Disable, user).await;
    if !files.is_empty() {
        user.note(&format!(
            "The {adjective} entries in {} are disabled again.",
            files.join(", ")
        ));
    }
    if !obstacles.is_empty() {
        user.warn(&format!(
            "the resolver may still have {adjective} entries ({}): correct that, then run `router-hosts migrate`",
            obstacles.join("; ")
        ));
    }
}

/// Each group that the job has disabled, as a migration that has imported nothing.
fn moves_of_job(journal: &JobJournal) -> Vec<Move> {
    let mut moves = Vec::new();
    for group in journal.groups() {
        let blank = Move::new(
            SavedAnswers::default(),
            Vec::new(),
            String::new(),
            String::new(),
        );
        moves.push(Move {
            edits: group.excerpts.clone(),
            ..blank
        });
    }
    if let Some(last) = moves.last_mut() {
        last.remainders.clone_from(&journal.remainders);
    }
    moves
}

/// Saves the migrated entries of all routers but those that have `kept` the names.
pub(crate) fn save_entries_of_routers(kept: &[String], user: &impl User) -> Result<(), Failure> {
    let directory = own_directory();
    for router in migrated_routers(&directory)? {
        if kept.contains(&router) {
            continue;
        }
        let (journal, last) = Journal::read(&directory, Some(&router))?;
        let moves = Vec::from_iter(journal.earlier().iter().chain(&last));
        user.note(&format!(
            "The entries that `migrate` had moved from the router {router} are saved in {}.",
            save_entries(journal.path(), &moves)?.display()
        ));
    }
    Ok(())
}

pub(super) fn open_journal() -> Result<Option<(Journal, Move)>, Failure> {
    let directory = own_directory();
    if !directory.exists() {
        return Ok(None);
    }
    let (journal, last) = Journal::lock(&directory, None)?;
    Ok(last.map(|last| (journal, last)))
}

#[derive(Default)]
struct Rewritten {
    /// The paths of the changed files.
    files: Vec<String>,
    /// Why other files are unchanged.
    obstacles: Vec<String>,
    superseded_note: Option<String>,
    remainders: Vec<String>,
}

/// What happens to the migrated entries.
#[derive(Clone, Copy)]
enum Direction {
    Enable,
    Disable,
}

async fn rewrite(moves: &[&Move], direction: Direction, user: &impl User) -> Rewritten {
    if moves.iter().all(|record| record.edits.is_empty()) {
        return Rewritten::default();
    }
    try_rewrite(moves, direction, user)
        .await
        .unwrap_or_else(|failure| Rewritten {
            obstacles: vec![failure.message],
            ..Rewritten::default()
        })
}

/// Changes each file that allows it, and restarts a running resolver. If that fails, the files get their texts back.
async fn try_rewrite(
    moves: &[&Move],
    direction: Direction,
    user: &impl User,
) -> Result<Rewritten, Failure> {
    let mut place = LocalResolver::find_during_removal()?;
    place.control.leave_stopped();
    let mut edited = EditedFiles::read(&place, moves).await;
    match direction {
        Direction::Enable => edited.enable(moves, present_settings(&place, user).await, user),
        Direction::Disable => edited.disable(moves),
    }

    let mut obstacles = Vec::from_iter(edited.obstacles.drain(..).map(|failure| failure.message));
    let mut writable = Vec::new();
    for edit in edited.edits() {
        match access(&edit.path, Access::WRITE_OK) {
            Ok(()) => writable.push(edit),
            Err(cause) => obstacles.push(format!("cannot change {}: {cause}", edit.path.display())),
        }
    }
    let transaction = Transaction::new(writable);
    if let Err(refusal) = place
        .control
        .refuse_pending_edits(&transaction.paths())
        .await
    {
        match direction {
            Direction::Disable => return Err(refusal),
            // The removal of the package cannot wait, and the resolver must not lose the names.
            Direction::Enable => user.warn(
                "pending edits in LuCI or `uci` may now change the wrong entries: revert them, and enter them again",
            ),
        }
    }
    if !transaction.is_empty() {
        transaction.apply(&place.control).await?;
    }
    Ok(Rewritten {
        files: transaction.paths(),
        obstacles,
        superseded_note: edited.superseded_note(),
        remainders: edited.remainders,
    })
}

/// Saves the original entries, and returns a note that says where. Pi-hole and `uci` keep no disabled ones.
pub(super) fn save_superseded(journal: &Path, moves: &[&Move]) -> Result<String, Failure> {
    let path = save_entries(journal, moves)?;
    Ok(format!(
        "All original entries are saved in {}.",
        path.display()
    ))
}

/// Appends the imported names and the original files to a private file, and returns its path.
fn save_entries(journal: &Path, moves: &[&Move]) -> Result<PathBuf, Failure> {
    let mut text = String::new();
    for record in moves {
        text.push_str("==> The names that router-hosts migrate has imported <==\n");
        for row in record.imports.iter().flat_map(|import| &import.rows) {
            text.extend([row.key.as_str(), "\n"]);
        }
        for Edit { path, before, .. } in &record.edits {
            text += &format!("\n==> {path} before that migration <==\n{before}\n");
        }
        // No file has the entries that the user has removed.
        if !record.manual.is_empty() {
            let details =
                serde_json::json!({ "imports": record.imports, "answers": record.answers });
            text += &format!(
                "\n==> The imported rows, and the answers before that migration <==\n{details:#}\n"
            );
        }
    }

    // Only root can write to /etc. OpenWrt has /var in memory, and a container keeps only its volume.
    let directory = if let Some(of_user) = journal.parent()
        && of_user != own_directory().as_path()
    {
        of_user
    } else if is_image() {
        system_directory()
    } else {
        Path::new("/etc")
    };
    let path = directory.join("entries-before-router-hosts.txt");
    let opened = OpenOptions::new()
        .append(true)
        .create(true)
        .mode(0o600)
        .open(&path);
    let written = opened.and_then(|mut file| {
        file.write_all(text.as_bytes())?;
        file.sync_all()
    });
    written.map_err(|cause| unusable(&path, &cause))?;
    Ok(path)
}
