//! Comments lines out, and enables them again. All other bytes of the file stay.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use hosts_formats::block;

use super::{Edit, shown};

/// The beginning of each disabled line.
pub(crate) const MARK: &str = "# moved to router-hosts: ";

/// The text with these lines as comments. Lines are counted from 1.
pub(super) fn disabled(text: &str, numbers: &BTreeSet<u32>) -> String {
    let mut edited = String::with_capacity(text.len());
    for (number, line) in (1..).zip(text.split_inclusive('\n')) {
        if numbers.contains(&number) && is_statement(line) {
            edited.push_str(MARK);
        }
        edited.push_str(line);
    }
    edited
}

/// Enables the lines that `edit` has disabled. The error names a line that is gone.
pub(super) fn restored(edit: &Edit, current: &str) -> Result<String, String> {
    let mut pending = BTreeMap::<&str, usize>::new();
    for (before, after) in edit.before.lines().zip(edit.after.lines()) {
        if before != after {
            *pending.entry(before.trim()).or_default() += 1;
        }
    }
    for (_, line) in user_lines(current) {
        pending.remove(line.trim());
    }

    let mut text = String::with_capacity(current.len());
    for line in current.split_inclusive('\n') {
        if let Some(entry) = line.strip_prefix(MARK)
            && let Some(count @ 1..) = pending.get_mut(entry.trim())
        {
            *count -= 1;
            text.push_str(entry);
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
            .entry(before.trim())
            .or_default()
            .push_back(before != after);
    }
    let mut numbers = BTreeSet::new();
    for (number, line) in user_lines(current) {
        if was_disabled
            .get_mut(line.trim())
            .and_then(VecDeque::pop_front)
            == Some(true)
        {
            numbers.insert(number);
        }
    }
    disabled(current, &numbers)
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
