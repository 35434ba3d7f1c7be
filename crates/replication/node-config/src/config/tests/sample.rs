//! Reads a sample config file of `deploy/` with its comments, including the tables and keys that are commented out.

use std::mem::take;

/// A table and the comment above it.
#[derive(Default)]
pub(super) struct SampleTable {
    /// With its brackets; empty for the keys at the top of a file.
    pub(super) header: String,
    pub(super) description: String,
    pub(super) keys: Vec<SampleKey>,
}

/// A key and the comment above it.
pub(super) struct SampleKey {
    pub(super) name: String,
    /// As TOML.
    pub(super) value: String,
    pub(super) description: String,
    pub(super) default: KeyDefault,
}

/// What applies if a key is omitted.
pub(super) enum KeyDefault {
    /// The comment ends with `Required.`
    Required,
    /// The comment ends with `Default: WORDS.`
    Described(String),
    /// The value in the sample.
    Shown,
}

/// The tables of a sample, in order. The first one has no header.
pub(super) fn read(sample: &str) -> Vec<SampleTable> {
    let mut tables = vec![SampleTable::default()];
    let mut comment = Vec::new();
    let mut lines = sample.lines().map(|line| line.trim_start_matches("# "));
    while let Some(line) = lines.next() {
        if line.is_empty() {
            comment.clear();
        } else if line.starts_with('[') && line.ends_with(']') {
            tables.push(SampleTable {
                header: line.to_owned(),
                description: take(&mut comment).join(" "),
                keys: Vec::new(),
            });
        } else if let Some((name, start)) = line.split_once(" = ")
            && !name.contains([' ', '`'])
        {
            let mut value = start.to_owned();
            while format!("key = {value}").parse::<toml::Table>().is_err() {
                value.push('\n');
                value.push_str(lines.next().expect(line));
            }
            let key = SampleKey::new(name, value, &take(&mut comment).join(" "));
            tables.last_mut().unwrap().keys.push(key);
        } else {
            comment.push(line);
        }
    }
    tables
}

impl SampleTable {
    /// The table as TOML, without comments.
    pub(super) fn toml(&self) -> String {
        let keys: String = self.keys.iter().map(SampleKey::toml).collect();
        format!("{}\n{keys}", self.header)
    }
}

impl SampleKey {
    fn new(name: &str, value: String, comment: &str) -> Self {
        assert!(!comment.is_empty(), "the key `{name}` needs a comment");
        let (description, default) = if let Some(description) = comment.strip_suffix(" Required.") {
            (description, KeyDefault::Required)
        } else if let Some((description, words)) = comment.split_once(" Default: ") {
            let words = words.trim_end_matches('.').to_owned();
            (description, KeyDefault::Described(words))
        } else {
            (comment, KeyDefault::Shown)
        };
        Self {
            name: name.to_owned(),
            value,
            description: description.to_owned(),
            default,
        }
    }

    pub(super) fn toml(&self) -> String {
        format!("{} = {}\n", self.name, self.value)
    }
}
