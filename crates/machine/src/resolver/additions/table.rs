//! Sets one key of a table, or removes a table, in the text of a configuration, and keeps all other lines.

fn is_header(line: &str, name: &str) -> bool {
    line.split('#')
        .next()
        .is_some_and(|line| line.trim() == format!("[{name}]"))
}

pub(super) fn with_key(config: &str, name: &str, key: &str, value: &str) -> String {
    let (mut text, mut lines) = (String::new(), config.split_inclusive('\n'));
    for line in lines.by_ref() {
        text += line;
        if is_header(line, name) {
            text.extend((!value.is_empty()).then(|| format!("{key} = {value}\n")));
            break;
        }
    }
    while let Some(line) = lines.next() {
        if line.trim_start().starts_with('[') {
            text += line;
            break;
        }
        // A list may have several lines.
        let mut entry = line.to_owned();
        while entry.parse::<toml::Table>().is_err()
            && let Some(line) = lines.next()
        {
            entry += line;
        }
        if !entry
            .parse::<toml::Table>()
            .is_ok_and(|table| table.contains_key(key))
        {
            text += &entry;
        }
    }
    text.extend(lines);
    text
}

/// The text without the table that has `line`. Comments stay, because they record other additions.
pub(super) fn without(config: &str, line: &str) -> String {
    let lines = Vec::from_iter(config.split_inclusive('\n'));
    let tables = lines.chunk_by(|_, next| !next.starts_with('['));
    let kept = tables.flat_map(|table| {
        let stays = table.iter().all(|it| it.trim_end() != line);
        table.iter().filter(move |it| stays || it.starts_with('#'))
    });
    kept.copied().collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_key_of_this_table_is_replaced() {
        let config = "[node]\nlisten = 1\n[dns] # port\n# own\nlisten = [\n  \"[::1]:53\",\n]\nallow = []\n[web]\nlisten = 2\n";
        let expected =
            "[node]\nlisten = 1\n[dns] # port\nlisten = []\n# own\nallow = []\n[web]\nlisten = 2\n";
        assert_eq!(with_key(config, "dns", "listen", "[]"), expected);
        assert_eq!(
            with_key("[dns]\n", "dns", "zones", "[]"),
            "[dns]\nzones = []\n"
        );
    }
}
