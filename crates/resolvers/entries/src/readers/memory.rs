//! The memory that a node needs to convert the file of another program.
//!
//! The readers build trees and maps of many kinds, and none needs more than a fixed amount for each word of its text.
//! So the words are counted before a reader starts.

use hosts::memory::ImportRoom;
use hosts_formats::ParseFault;

/// A word: half of a host in the shortest format, in all its forms during the conversion.
const WORD_BYTES: u64 = 320;
/// Any other character but a blank: a token of TOML, or a node of XML.
const MARK_BYTES: u64 = 72;
/// A name that an alias adds to a host. An alias is one word, and belongs to every address of its target.
pub(crate) const ALIAS_NAME_BYTES: u64 = 256;
/// Copies of a file while it is read: the file, its plain text, and the part with its hosts.
pub const FILE_COPIES: u64 = 3;

/// The error for a file that does not fit.
pub(crate) const NO_ROOM: (u32, ParseFault) = (1, ParseFault::NoRoom);

/// The room that is left while `text` is converted.
pub fn after_text(room: ImportRoom, text: &str) -> Result<ImportRoom, (u32, ParseFault)> {
    let (mut words, mut marks, mut is_in_word) = (0, 0, false);
    for byte in text.bytes() {
        let is_letter = byte.is_ascii_alphanumeric() || matches!(byte, b'.' | b'-' | b'_' | 128..);
        words += u64::from(is_letter && !is_in_word);
        marks += u64::from(!is_letter && !matches!(byte, b' ' | b'\t'));
        is_in_word = is_letter;
    }
    let parts = (words * WORD_BYTES).max(marks * MARK_BYTES);
    room.after(parts + 2 * text.len() as u64).ok_or(NO_ROOM)
}
