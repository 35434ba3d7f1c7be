//! The SHA-256 of the rendering in the hosts file.
//!
//! Only statuses and hooks need it, and with 100,000 hosts it takes longer than all other work for one change. So it is
//! calculated when it is first asked for.

use std::io;
use std::sync::{Arc, OnceLock};

use hosts_formats::RenderedText;
use hosts_formats::render::Header;
use raft_store::disk::Work;

use raft_store::blocking::run_on_thread;

/// The SHA-256 of a rendering, as `sha256sum` shows it for a whole file. Equal renderings have equal hashes.
#[derive(Clone, Debug)]
pub struct FileHash {
    /// The header of a complete rendering. It has the hash of all other lines, so it identifies the bytes.
    header: Option<Header>,
    source: Arc<Source>,
}

#[derive(Debug)]
enum Source {
    Known([u8; 32]),
    /// With the hash, if it was asked for. The rendering of the publisher shares most of the text.
    Text(RenderedText, OnceLock<[u8; 32]>),
}

impl FileHash {
    /// The hash of a rendering with this header.
    pub(super) fn of(header: Header, text: RenderedText) -> Self {
        Self {
            header: Some(header),
            source: Arc::new(Source::Text(text, OnceLock::new())),
        }
    }

    /// A known hash. `header` is that of the bytes, if they are a complete rendering.
    pub(super) fn known(sha256: [u8; 32], header: Option<Header>) -> Self {
        Self {
            header,
            source: Arc::new(Source::Known(sha256)),
        }
    }

    /// The hash. The first call for a large file takes long, so make it on a thread for blocking work.
    pub fn get(&self) -> [u8; 32] {
        match &*self.source {
            Source::Known(sha256) => *sha256,
            Source::Text(text, sha256) => *sha256.get_or_init(|| text.sha256()),
        }
    }

    /// The hash, which is calculated on a thread at the first call. A status needs it even while all
    /// threads for blocking work are busy, so that is a thread of its own.
    ///
    /// # Errors
    /// The thread cannot be started.
    pub async fn calculate(&self, work: Work) -> io::Result<[u8; 32]> {
        match &*self.source {
            Source::Text(_, sha256) if sha256.get().is_none() => {
                let hash = self.clone();
                run_on_thread(work, "file-hash", move || hash.get()).await
            }
            _ => Ok(self.get()),
        }
    }
}

impl From<[u8; 32]> for FileHash {
    fn from(sha256: [u8; 32]) -> Self {
        Self::known(sha256, None)
    }
}

/// Takes no time for renderings. Otherwise it calculates the hashes.
impl PartialEq for FileHash {
    fn eq(&self, other: &Self) -> bool {
        match (self.header, other.header) {
            (Some(one), Some(other)) => one == other,
            _ => Arc::ptr_eq(&self.source, &other.source) || self.get() == other.get(),
        }
    }
}

impl Eq for FileHash {}

#[cfg(test)]
mod tests {
    use super::*;
    use hosts::{Projection, RenderOptions, sha256};
    use hosts_formats::Rendering;

    #[test]
    fn the_hash_is_that_of_the_bytes_whether_it_was_known_or_not() {
        let rendering = Rendering::new(&Projection::new(), &RenderOptions::default());
        let (header, text) = (rendering.header(), rendering.text());
        let bytes = text.to_vec();
        let later = FileHash::of(header, text);
        let known = FileHash::known(sha256(&bytes), Some(header));
        assert_eq!((later.get(), later.get()), (known.get(), sha256(&bytes)));
        assert_eq!(later, known);
        assert_eq!(later, FileHash::from(sha256(&bytes)));
        assert_ne!(later, FileHash::from([7; 32]));
        assert_ne!(FileHash::from([8; 32]), FileHash::from([7; 32]));
    }
}
