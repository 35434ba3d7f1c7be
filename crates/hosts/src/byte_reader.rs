//! Reads fields from the start of a binary message, without allocating.

/// The bytes of a message that are not read yet. Each method returns `None` if too few are left. Numbers are big-endian.
#[derive(Debug)]
pub struct ByteReader<'a>(pub &'a [u8]);

// The DNS port calls these methods for each query, so they are inlined across crates.
impl<'a> ByteReader<'a> {
    /// Reads `len` bytes.
    #[inline]
    pub fn take(&mut self, len: usize) -> Option<&'a [u8]> {
        self.0.split_off(..len)
    }

    /// Reads `N` bytes.
    #[inline]
    pub fn array<const N: usize>(&mut self) -> Option<[u8; N]> {
        self.take(N)?.try_into().ok()
    }

    /// Reads a number of two bytes.
    #[inline]
    pub fn u16(&mut self) -> Option<u16> {
        self.array().map(u16::from_be_bytes)
    }

    /// Reads a number of four bytes.
    #[inline]
    pub fn u32(&mut self) -> Option<u32> {
        self.array().map(u32::from_be_bytes)
    }

    /// Reads a length of two bytes, and returns as many bytes after it.
    #[inline]
    pub fn counted(&mut self) -> Option<&'a [u8]> {
        let len = self.u16()?;
        self.take(len.into())
    }
}
