//! Code fences of Markdown, which are copied with a text from a forum or a chat.

use entries::readers::limits::DETECTED_BYTES_MAX;

/// Removes a fence around the whole of a file. The lines keep their numbers.
pub(super) fn remove(file: &mut Vec<u8>) {
    let is_end = |byte: &u8| matches!(byte, b'\n' | b'\r');
    let text = file.trim_ascii_start();
    let Some(length) = text.iter().position(is_end).filter(|_| is_fence(text)) else {
        return;
    };
    let begin = file.len() - text.len();
    file.drain(begin..begin + length);
    let text = file.trim_ascii_end();
    if let Some(last) = text.rsplit(is_end).next().filter(|last| is_fence(last)) {
        file.truncate(text.len() - last.len());
    }
}

/// Whether one of the first lines is a fence.
pub(super) fn is_in(file: &[u8]) -> bool {
    let begin = file.get(..DETECTED_BYTES_MAX).unwrap_or(file);
    begin.split(|byte| *byte == b'\n').any(is_fence)
}

fn is_fence(line: &[u8]) -> bool {
    matches!(line.trim_ascii_start().get(..3), Some(b"```" | b"~~~"))
}
