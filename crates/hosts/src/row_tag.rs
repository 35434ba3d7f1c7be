//! The tag by which a host that lives in a static lease keeps the row of one name in Pi-hole's shared list (ADR 81).

use crate::limits::TAG_CHARS_MAX;
use crate::value::{Hostname, Tag};

impl Tag {
    /// The tag for the row of `name`. A long name is cut: the tag has to tell it only from the other names of its host.
    pub fn of_row(name: &Hostname) -> Self {
        let characters = ROW_PREFIX.chars().chain(name.as_str().chars());
        let text = String::from_iter(characters.take(TAG_CHARS_MAX));
        Self::parse(&text).expect("a tag can have all characters of a hostname")
    }

    /// Whether it is [`Self::of_row`] for any name.
    pub fn is_of_row(&self) -> bool {
        self.as_str().starts_with(ROW_PREFIX)
    }
}

const ROW_PREFIX: &str = "pihole-row:";
