//! Sets a key of the table `[node]` in the text of a configuration. Every other byte stays.

use serde::Deserialize;
use std::collections::BTreeMap;
use toml::{Spanned, Value};

#[derive(Deserialize)]
struct File {
    node: BTreeMap<String, Spanned<Value>>,
}

/// The text with this value; `None` if a new key has no place. An empty value needs no new key.
pub(super) fn with_value(text: &str, key: &str, value: &str) -> Option<String> {
    let find = |text: &str| Some(toml::from_str::<File>(text).ok()?.node.remove(key));
    let (quoted, mut new) = (Value::from(value).to_string(), text.to_owned());
    match find(text)? {
        Some(old) => new.replace_range(old.span(), &quoted),
        None if value.is_empty() => return Some(new),
        None => new.insert_str(after_header(text)?, &format!("{key} = {quoted}\n")),
    }
    // The header may have been a line of a long string.
    (find(&new)??.get_ref().as_str() == Some(value)).then_some(new)
}

/// The end of the line `[node]`.
fn after_header(text: &str) -> Option<usize> {
    let mut end = 0;
    text.split_inclusive('\n').find_map(|line| {
        end += line.len();
        (line.split('#').next()?.trim() == "[node]").then_some(end)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_value_changes() {
        let text = "# top\n[node] # own\n# the site\nsite = 'rome'  # why\n[dns]\nsite = 1\n";
        for (value, quoted) in [("berlin", "\"berlin\""), ("", "\"\"")] {
            let expected = text.replace("'rome'", quoted);
            assert_eq!(with_value(text, "site", value), Some(expected));
        }
        let added = text.replace("# own\n", "# own\nlisten = \"[::]:1\"\n");
        assert_eq!(with_value(text, "listen", "[::]:1"), Some(added));
        assert_eq!(with_value(text, "listen", "").as_deref(), Some(text));
    }

    #[test]
    fn a_key_is_added_only_to_the_real_table() {
        for text in [
            "node = { name = 'a' }\n",
            "[hook]\ncommand = '''\n[node]\n'''\n[node]\nname = 'a'\n",
        ] {
            assert_eq!(with_value(text, "site", "berlin"), None, "{text}");
        }
    }
}
