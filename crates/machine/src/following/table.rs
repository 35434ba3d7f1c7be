//! Writes the `[follow]` table of a node's configuration.

use crate::system::node_change::without_table;
use crate::toml_text::quoted;
use node_config::config::Follow;

/// `config` with these values. Without any, it has no such table, which earlier versions would reject.
///
/// Returns `None` if the old values are written in another way than as a plain table.
pub(super) fn with(config: &str, follow: &Follow) -> Option<String> {
    let mut text = without_table(config, HEADER);
    if text.lines().any(mentions_table) {
        return None;
    }
    text.truncate(text.trim_end().len());
    text.push('\n');
    if *follow == Follow::default() {
        return Some(text);
    }

    text += &format!("\n{HEADER}\n");
    if follow.resolver {
        text += "resolver = true\n";
    }
    if follow.allow_edits {
        text += "allow_edits = true\n";
    }
    if !follow.routers.is_empty() {
        let names = Vec::from_iter(follow.routers.iter().map(quoted));
        text += &format!("routers = [{}]\n", names.join(", "));
    }
    Some(text)
}

/// Whether `config` has the table, perhaps without an effect.
pub(super) fn is_in(config: &str) -> bool {
    config.lines().any(mentions_table)
}

fn mentions_table(line: &str) -> bool {
    let key = line.trim_start_matches([' ', '\t', '[']);
    key.strip_prefix("follow")
        .is_some_and(|rest| rest.starts_with([']', '.', ' ', '=']))
}

const HEADER: &str = "[follow]";

#[cfg(test)]
mod tests {
    use super::*;

    const CONFIG: &str = "[node]\nid = 1\n\n[resolver]\naddress = \"127.0.0.1\"\n";

    #[test]
    fn switching_on_and_off_leaves_the_file_as_it_was() {
        let both = Follow {
            resolver: true,
            allow_edits: true,
            routers: vec!["gw".into()],
        };
        let on = with(CONFIG, &both).unwrap();
        let table = "\n\n[follow]\nresolver = true\nallow_edits = true\nrouters = [\"gw\"]\n";
        assert!(on.ends_with(table));
        assert_eq!(with(&on, &both).unwrap(), on);
        assert_eq!(with(&on, &Follow::default()).unwrap(), CONFIG);
    }

    #[test]
    fn keys_outside_a_plain_table_are_not_left_in_force() {
        for written in [
            "follow.resolver = true\n",
            "[follow] # ours\nresolver = true\n",
        ] {
            assert_eq!(with(written, &Follow::default()), None, "{written}");
        }
    }
}
