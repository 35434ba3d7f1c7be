//! Comments lines out, and enables them again. All other bytes of the file stay.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::UNIX_EPOCH;

use hosts_formats::{block, mark};

use super::{Edit, shown};

/// How lines become comments.
#[derive(Copy, Clone)]
pub(super) enum Mark {
    Number(u64),
    /// As in the journals of version 0.10.0. A repeated edit must have the mark by which the follower knows its entries.
    Old,
}

impl Mark {
    /// The mark for a new edit: the seconds since 1970. A counter would go back with a file that is deployed or restored.
    pub(super) fn next() -> Self {
        Self::Number(UNIX_EPOCH.elapsed().unwrap_or_default().as_secs())
    }

    /// The mark that `edit` has written.
    pub(super) fn of(edit: &Edit) -> Self {
        let lines = edit.before.lines().zip(edit.after.lines());
        let mut changed = lines.filter(|(before, after)| before != after);
        let number = changed.find_map(|(_, after)| mark::number(after));
        number.map_or(Self::Old, Self::Number)
    }
}

/// The text with these lines as comments. Lines are counted from 1.
pub(super) fn disabled(text: &str, numbers: &BTreeSet<u32>, new_mark: Mark) -> String {
    let mut edited = String::with_capacity(text.len());
    for (number, line) in (1..).zip(text.split_inclusive('\n')) {
        if !numbers.contains(&number) || !is_statement(line) {
            edited.push_str(line);
            continue;
        }
        let (entry, line_end) = split_line_end(line);
        match new_mark {
            Mark::Number(number) => edited += &mark::disabled(entry, number),
            Mark::Old => edited.extend([mark::OLD_PREFIX, mark::strip(entry)]),
        }
        edited.push_str(line_end);
    }
    edited
}

fn split_line_end(line: &str) -> (&str, &str) {
    line.split_at(line.trim_end_matches(['\r', '\n']).len())
}

/// What identifies a line, with or without a mark.
fn plain(line: &str) -> &str {
    mark::strip(line).trim()
}

/// Enables the lines that `edit` has disabled, and removes their marks. The error names a line that is gone.
pub(super) fn restored(edit: &Edit, current: &str) -> Result<String, String> {
    let mut pending = BTreeMap::<&str, usize>::new();
    for (before, after) in edit.before.lines().zip(edit.after.lines()) {
        if before != after {
            *pending.entry(plain(before)).or_default() += 1;
        }
    }
    for (_, line) in user_lines(current) {
        pending.remove(plain(line));
    }

    let mut text = String::with_capacity(current.len());
    for line in current.split_inclusive('\n') {
        let (comment, line_end) = split_line_end(line);
        if let Some(entry) = mark::disabled_text(comment)
            && let Some(count @ 1..) = pending.get_mut(entry.trim())
        {
            *count -= 1;
            text.extend([entry, line_end]);
        } else {
            text.push_str(line);
        }
    }
    match pending.iter().find(|(_, count)| **count > 0) {
        Some((line, _)) => Err(gone(line)),
        None => Ok(text),
    }
}

fn gone(line: &str) -> String {
    format!("the disabled line `{}` was changed or deleted", shown(line))
}

/// Disables the lines that `edit` has disabled, wherever they are now. A line that it has also left enabled, as in a
/// view of Unbound, is identified by its position among the equal ones.
pub(super) fn disabled_again(edit: &Edit, current: &str) -> String {
    let mut was_disabled = BTreeMap::<&str, VecDeque<bool>>::new();
    for ((_, before), (_, after)) in user_lines(&edit.before).zip(user_lines(&edit.after)) {
        was_disabled
            .entry(plain(before))
            .or_default()
            .push_back(before != after);
    }
    let mut numbers = BTreeSet::new();
    for (number, line) in user_lines(current) {
        if was_disabled
            .get_mut(plain(line))
            .and_then(VecDeque::pop_front)
            == Some(true)
        {
            numbers.insert(number);
        }
    }
    disabled(current, &numbers, Mark::of(edit))
}

/// The numbered lines outside the node's block, which can have an exact copy of a disabled line.
fn user_lines(text: &str) -> impl Iterator<Item = (u32, &str)> {
    let mut is_in_block = false;
    (1..).zip(text.lines()).filter(move |(_, line)| {
        is_in_block = line.trim() == block::BEGIN || (is_in_block && line.trim() != block::END);
        !is_in_block
    })
}

/// Whether a line is neither blank nor a comment.
pub fn is_statement(line: &str) -> bool {
    line.trim_start().starts_with(|first| first != '#')
}
