//! The top-level domains in which the Internet has no hosts. No warning about public answers applies to them.

/// Whether a host on the Internet may have `name`, which is in lower case and has no trailing dot.
pub fn has_public_top_level(name: &str) -> bool {
    name.rsplit_once('.')
        .is_some_and(|(_, last)| !PRIVATE.contains(&last))
}

const PRIVATE: [&str; 12] = [
    "arpa",
    "corp",
    "home",
    "internal",
    "intranet",
    "invalid",
    "lan",
    "local",
    "localdomain",
    "localhost",
    "private",
    "test",
];
