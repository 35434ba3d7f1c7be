//! Gives lists new items. Every other byte of the text stays.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use crate::{CNAME_RECORDS, DHCP_HOSTS, DNSMASQ_LINES, Document, HOST_RECORD, HOSTS, UnusableList};

impl Document<'_> {
    /// The text in which each key has these items. The caller checks the [`lock`](Self::lock).
    ///
    /// An equal list keeps its layout: Pi-hole does not react to a new layout, so the caller would wait in vain.
    ///
    /// # Errors
    /// A value has another type, or a missing key has no table header to follow.
    pub fn with_lists(&self, lists: &[(&str, Vec<&str>)]) -> Result<String, UnusableList> {
        let mut changes = BTreeMap::new();
        for (key, items) in lists {
            if *items != self.list(key) {
                let (span, new) = self.replacement(key, rendered(key, items))?;
                changes.insert((span.start, key), (span, new));
            }
        }

        // From the end, so that the earlier places stay valid.
        let mut text = self.text.to_owned();
        for (span, new) in changes.into_values().rev() {
            text.replace_range(span, &new);
        }
        Ok(text)
    }

    /// This text with the changes of the lists from `before` to `after`. What others have changed since `before` stays.
    ///
    /// # Errors
    /// As [`Self::with_lists`].
    pub fn with_changes(
        &self,
        before: &Document<'_>,
        after: &Document<'_>,
    ) -> Result<String, UnusableList> {
        let keys = [HOSTS, HOST_RECORD, DHCP_HOSTS, CNAME_RECORDS, DNSMASQ_LINES];
        self.with_lists(&keys.map(|key| {
            let mut items = self.list(key);
            if items == before.list(key) {
                return (key, after.list(key));
            }
            if key != HOST_RECORD {
                let old = BTreeSet::from_iter(before.list(key));
                let removed = &old - &BTreeSet::from_iter(after.list(key));
                let known = &old | &BTreeSet::from_iter(self.list(key));
                items.retain(|item| !removed.contains(item));
                items.extend(
                    after
                        .list(key)
                        .into_iter()
                        .filter(|item| !known.contains(item)),
                );
            }
            (key, items)
        }))
    }

    /// The text with these rows in `dns.hosts`, in Pi-hole's own layout. Pi-hole replaces a file with another layout,
    /// without a flush, and uses up one of its 15 backups for that.
    ///
    /// # Errors
    /// As [`Self::with_lists`].
    pub fn with_rows(&self, rows: &[String]) -> Result<String, UnusableList> {
        let line = |row: &String| format!("\n    {}", toml_of(&row.as_str().into()));
        let lines = Vec::from_iter(rows.iter().map(line)).join(",");
        let end = if rows.is_empty() { "" } else { "\n  " };
        let (span, new) = self.replacement(HOSTS, format!("[{lines}{end}]"))?;
        let mut text = self.text.to_owned();
        text.replace_range(span, &new);
        Ok(text)
    }

    fn replacement(
        &self,
        key: &str,
        value: String,
    ) -> Result<(Range<usize>, String), UnusableList> {
        self.check_list(key)?;
        if let Some(old) = self.get(key) {
            return Ok((old.span(), value));
        }
        let (table, name) = key.rsplit_once('.').unwrap_or_default();
        let end = self
            .header_line_end(table)
            .ok_or_else(|| UnusableList::NoTable {
                table: table.into(),
            })?;
        Ok((end..end, format!("\n{name} = {value}")))
    }

    /// `None` for a table that is inline, or only a part of other keys.
    fn header_line_end(&self, table: &str) -> Option<usize> {
        let start = self.offset(table)?;
        let line = self.text.get(start..)?.lines().next()?;
        line.starts_with('[').then_some(start + line.len())
    }
}

/// The value of a list, for the file and for `pihole-FTL --config`.
pub fn rendered(key: &str, items: &[&str]) -> String {
    let value = if key == HOST_RECORD {
        serde_json::Value::from(items.concat())
    } else {
        serde_json::Value::from(items)
    };
    toml_of(&value)
}

/// TOML reads the strings of JSON, but needs an escape for DEL.
fn toml_of(value: &serde_json::Value) -> String {
    value.to_string().replace('\u{7f}', "\\u007f")
}

/// Whether Pi-hole restarts itself when the lists in its pihole.toml change in this way. It ignores an invalid file.
pub fn restarts(before: &str, after: &str) -> bool {
    let (Ok(before), Ok(after)) = (Document::parse(before), Document::parse(after)) else {
        return false;
    };
    [HOST_RECORD, DHCP_HOSTS, CNAME_RECORDS, DNSMASQ_LINES]
        .iter()
        .any(|key| before.list(key) != after.list(key))
}
