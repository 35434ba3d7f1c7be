//! Line numbers of positions in a text.

/// Finds the line of a position by counting from the nearest of some known ones, so that many lookups are fast, and a
/// large text needs little memory.
pub struct Lines<'a> {
    text: &'a str,
    /// The line ends before each block of the text.
    before: Vec<u32>,
}

const BLOCK_BYTES: usize = 1024;

impl<'a> Lines<'a> {
    /// Counts the line ends of `text`.
    pub fn of(text: &'a str) -> Self {
        let mut lines = 0;
        let blocks = text.as_bytes().chunks(BLOCK_BYTES).map(|block| {
            let before = lines;
            lines += line_ends(block);
            before
        });
        let before = blocks.collect();
        Self { text, before }
    }

    /// The line of the byte at `offset`, counted from 1.
    pub fn at(&self, offset: usize) -> u32 {
        let block = offset / BLOCK_BYTES;
        let before = self.before.get(block).or(self.before.last());
        let rest = self.text.as_bytes().get(block * BLOCK_BYTES..offset);
        1 + before.copied().unwrap_or_default() + rest.map_or(0, line_ends)
    }
}

fn line_ends(bytes: &[u8]) -> u32 {
    // No overflow: a file has fewer bytes than `u32::MAX`.
    bytes.iter().map(|byte| u32::from(*byte == b'\n')).sum()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_is_the_number_of_line_ends_before_it() {
        let text = "a\n".repeat(BLOCK_BYTES);
        let lines = Lines::of(&text);
        for (line, offset) in (1..).zip((0..text.len()).step_by(2)) {
            assert_eq!((lines.at(offset), lines.at(offset + 1)), (line, line));
        }
        assert_eq!(Lines::of("").at(0), 1);
    }
}
